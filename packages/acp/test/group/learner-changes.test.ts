import { eventually } from '@dwcp/compliance'
import { type Clock, systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { TestGroup } from './test-group.ts'

const names = (prefix: string, length: number): readonly string[] => Array.from({ length }, (_, at) => `${prefix}${at}`)

/** A group of one voter, whose time passes only by `skip` once it leads. */
async function lead(learners: number) {
  let stoppedMs: number | undefined
  const clock: Clock = { ...systemClock, monotonicMs: () => stoppedMs ?? systemClock.monotonicMs() }
  const testGroup = new TestGroup(['a'], { clock })
  await testGroup.join('a')
  const { group, log, transport } = await testGroup.leader()
  await log.read(new Uint8Array())
  const startMs = Math.ceil(clock.monotonicMs())
  stoppedMs = startMs
  await group.reconfigure({ addLearners: names('first', learners) })
  return { group, log, transport, skipTo: (ms: number) => void (stoppedMs = startMs + ms) }
}

test('changes of learners that come together share entries, and none is refused', async () => {
  const { group } = await lead(1)
  const { commitIndex } = group.status()
  await Promise.all([
    ...names('new', 10).map((one) => group.reconfigure({ addLearners: [one] })),
    group.reconfigure({ remove: ['first0'] }),
  ])
  expect(group.status()).toMatchObject({ commitIndex: commitIndex + 1, members: { learners: names('new', 10) } })
})

test('a large group collects them for 1 ms per member, and leaves out one that was cancelled', async () => {
  const { group, log, skipTo } = await lead(39)
  const { commitIndex } = group.status()
  const cancel = new AbortController()
  const cancelled = group.reconfigure({ addLearners: ['cancelled'] }, { signal: cancel.signal })
  const made: Promise<void>[] = []
  for (const ms of [0, 20, 39]) {
    skipTo(ms)
    made.push(group.reconfigure({ addLearners: [`at${ms}`] }))
    // A read takes as many turns as a change that is not held back.
    for (let reads = 0; reads < 3; reads++) await log.read(new Uint8Array())
    expect(group.status().members.learners).toHaveLength(39)
  }
  cancel.abort(new Error('cancelled'))
  await expect(cancelled).rejects.toThrow('cancelled')
  skipTo(40)
  await Promise.all(made)
  const learners = ['at0', 'at20', 'at39', ...names('first', 39)].sort()
  expect(group.status()).toMatchObject({ commitIndex: commitIndex + 1, members: { learners } })
})

test('a change that is being collected fails when its member stops', async () => {
  const { group } = await lead(39)
  let failure: unknown
  group.reconfigure({ addLearners: ['late'] }).catch((error: unknown) => (failure = error))
  await group.close()
  await eventually(() => expect(failure).toMatchObject({ code: expect.stringMatching(/^ERR_ACP_(CLOSED|NOT_LEADER)$/) }))
})

test('members whose names would fit into no message are refused, and the group goes on', async () => {
  const { group, transport } = await lead(0)
  const many = names('x'.repeat(1000), Math.ceil(transport.maxMessageBytes / 1000))
  await expect(group.reconfigure({ addLearners: many })).rejects.toMatchObject({ code: 'ERR_ACP_PROTOCOL' })
  await group.reconfigure({ addLearners: ['b'] })
  expect(group.status().members.learners).toEqual(['b'])
})
