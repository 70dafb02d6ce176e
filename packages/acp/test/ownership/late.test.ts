import { isDwcpError } from '@dwcp/interface'
import { IS_WHOLE, ManualClock, settled } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type GroupOwnership, ownershipOf } from '../../src/ownership/group-ownership.ts'
import { type Fate, MemoryGroup } from '../kv/memory-group.ts'
import { Keeper } from './keeper.ts'
import { LateLog, type LateMember } from './late-log.ts'
import { seeded } from './seeded.ts'
import { Stage } from './stage.ts'

const codeOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'none: it resolved',
    (error: unknown) => (isDwcpError(error) ? error.code : String(error)),
  )

function openLog(): {
  readonly log: LateLog
  readonly clock: ManualClock
  readonly late: { next: number }
  join(id: string): GroupOwnership
} {
  const late = { next: 0 }
  const clock = new ManualClock()
  const log = new LateLog(() => late.next-- > 0)
  return { log, clock, late, join: (id) => ownershipOf(log.join(), id, { clock, timeoutMs: 1000 }) }
}

test('a transfer that was given up on does not happen once the owner was told that it still owns', async () => {
  const { late, log, join } = openLog()
  const a = join('a')
  const b = join('b')
  const grant = await a.activate(await a.create('w'))
  const abort = new AbortController()
  late.next = 1
  const given = codeOf(a.transfer('w', 1, 'b', { signal: abort.signal }))
  await settled()
  abort.abort(new Error('enough'))
  expect(await given).toBe('ERR_OWNERSHIP_OUTCOME_UNKNOWN')
  expect(await a.current('w')).toEqual(grant)
  log.deliver()
  expect(await b.current('w')).toEqual(grant)
})

test('nor does one of a former life of the owner', async () => {
  const { late, log, join } = openLog()
  const a = join('a')
  const grant = await a.activate(await a.create('w'))
  late.next = 1
  void codeOf(a.transfer('w', 1, 'b'))
  await settled()
  const again = join('a')
  expect(await again.current('w')).toEqual(grant)
  log.deliver()
  expect(await again.current('w')).toEqual(grant)
})

test('what has happened by the time it is asked is told', async () => {
  const { late, log, join } = openLog()
  const a = join('a')
  await a.create('w')
  const abort = new AbortController()
  late.next = 1
  const given = codeOf(a.transfer('w', 1, 'b', { signal: abort.signal }))
  await settled()
  abort.abort(new Error('enough'))
  await given
  log.deliver()
  expect(await a.current('w')).toMatchObject({ owner: 'b', epoch: 2 })
  // The owner does not know the outcome and repeats the transfer, which has already happened.
  expect(await a.transfer('w', 1, 'b')).toMatchObject({ owner: 'b', epoch: 2 })
})

test('others of this node are not disturbed by one that was given up on', async () => {
  const { clock, late, join } = openLog()
  const a = join('a')
  await a.create('w')
  late.next = 1
  const given = codeOf(a.transfer('w', 1, 'b'))
  await settled()
  await clock.advance(1000)
  expect(await given).toBe('ERR_OWNERSHIP_OUTCOME_UNKNOWN')
  expect(await Promise.all(['x', 'y', 'z'].map((workload) => a.create(workload)))).toHaveLength(3)
})

test('what the log refuses or does not answer is said again, and done once', async () => {
  const clock = new ManualClock()
  const fates: Fate[] = ['done', 'refused', 'lost', 'refused', 'unanswered', 'done']
  const group = new MemoryGroup(clock, () => fates.shift() ?? 'refused')
  const a = ownershipOf(group.join(), 'a', { clock, timeoutMs: 1000 })
  const created = a.create('w')
  await clock.advance(500)
  expect(await created).toMatchObject({ epoch: 1, owner: 'a' })
  expect(group.entries).toHaveLength(2)
  // This transfer never reached the group, so the owner may continue at once.
  const given = codeOf(a.transfer('w', 1, 'b'))
  await clock.advance(1000)
  expect(await given).toBe('ERR_OWNERSHIP_REFUSED')
  const reason = new Error('enough')
  await expect(a.transfer('w', 1, 'b', { signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
  expect(await a.current('w')).toMatchObject({ epoch: 1, owner: 'a' })
})

const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const SEEDS = Number(process.env['DWCP_SEEDS'] ?? (IS_WHOLE ? 30 : 12))

test('two never run it, however late anything comes', async () => {
  for (let seed = FIRST; seed < FIRST + SEEDS; seed += 1) {
    const random = seeded(seed)
    const clock = new ManualClock()
    const log = new LateLog(() => random(4) === 0)
    const stage = new Stage()
    const members = new Map<string, LateMember>()
    const employ = (id: string): Keeper => {
      const member = log.join()
      members.set(id, member)
      return new Keeper(id, ownershipOf(member, id, { clock, timeoutMs: 100 }), stage)
    }
    const keepers = ['a', 'b', 'c'].map(employ)
    for (let step = 0; step < 100; step += 1) {
      const at = random(3)
      const keeper = keepers[at]
      const target = keepers[random(3)]
      if (!keeper || !target) continue
      if (random(2) === 0) members.get(target.id)?.catchUp()
      const dice = random(12)
      if (dice === 0) {
        keeper.kill()
        keepers[at] = employ(keeper.id)
      } else if (dice === 1) log.deliver(1 + random(2))
      else if (!keeper.isBusy && !keeper.isRunning) void keeper.settle()
      else if (!keeper.isBusy && target !== keeper && !target.isBusy)
        void keeper.give(target, { signal: new AbortController().signal, takesBack: random(3) === 0 })
      await clock.advance(random(60))
    }
    expect({ seed, broken: stage.broken }).toEqual({ seed, broken: [] })
    for (const keeper of keepers) keeper.kill()
  }
})
