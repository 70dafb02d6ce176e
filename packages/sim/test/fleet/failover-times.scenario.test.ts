// A failover keeps its time whatever has happened before, and whichever time was chosen.
import { expect, test } from 'vitest'
import { inGroup, says, soon } from './in-group.ts'
import { RUN_MS } from './products.ts'
import { kill, restart } from './stores.ts'
import { withTrio } from './trio.ts'

const LONG = { timeout: RUN_MS }
/** The failover itself, and the next call of an application. */
const MARGIN_MS = 1500

test.each([
  ['isolate', 1],
  ['isolate', 2],
  ['freeze', 1],
])('after the fault "%s" on all hosts, %i times, the leader is replaced within its plain time', LONG, (fault, times) =>
  withTrio({}, async (trio) => {
    const nodes = [trio.a, trio.b, trio.c]
    const leader = () => nodes.find((node) => node.peek(({ group }) => group.status().role === 'leader'))
    for (let time = 0; time < times; time++) {
      trio.fault(fault, 'a', 'b', 'c')
      await trio.pass(3000)
      trio.end()
      await trio.pass(2000)
      await trio.answers(20_000)
    }
    await trio.until(10_000, leader)
    const switchOn = leader()?.cutPower()
    // Two timeouts, and as long again for a split vote.
    await trio.until(4000, leader)
    await switchOn?.()
  }),
)

test.each([1, 500, 1250, 2500, 10_000, 15_000])(
  'a failoverAfterMs of %i causes no failover at rest, and keeps its time',
  LONG,
  (takeOverMs) =>
    withTrio({ durable: { takeOverMs } }, async (trio) => {
      const { epoch } = trio.view ?? {}
      await trio.pass(5000)
      expect(trio.view?.epoch).toBe(epoch)
      trio.fault('isolate', 'a')
      // The owner has led the group, so an election comes first.
      await trio.answers(Math.max(takeOverMs, 2000) + MARGIN_MS)
      expect(trio.run.fleet.story.lines.some((line) => line.includes('a failover after'))).toBe(takeOverMs < 2500 || takeOverMs > 10_000)
    }),
)

inGroup('a start warns of a time for the failover that is out of order', async (_fleet, a) => {
  await says(a, 'start kv --id quick --durable --failover-after 1s', 0, 'below 2500 ms')
  expect(await says(a, 'start kv --id plain --durable', 0)).not.toContain('warning')
})

inGroup('a drain that a spec declares is undone only by that spec', async (fleet, a, b) => {
  const declare = async (drain: boolean): Promise<void> => {
    a.put('node.json', JSON.stringify({ kind: 'node', name: 'n1', drain }))
    await says(a, 'apply node.json --wait', 0)
  }
  await declare(true)
  await says(b, 'drain --undo', 1, 'the spec of n1 drains it')
  await declare(false)
  await soon(fleet, () => says(b, 'drain --undo', 0))
})

inGroup('a drain is undone on a node that has restarted without a majority', async (fleet, a, b, c) => {
  kill(a, b, c)
  await restart(fleet, a)
  await says(a, 'drain --undo', 0)
})

test('an idle client follows its workload while one node after the other gets a new address', LONG, () =>
  withTrio(
    { pauseMs: 3_600_000 },
    async (trio) => {
      const call = async (): Promise<void> => {
        // Only a call that begins later counts.
        const answered = trio.answers(10_000)
        await trio.pass(20)
        for (const caller of trio.run.callers) caller.hurry()
        await answered
      }
      await call()
      await trio.pass(1000)
      for (const node of [trio.a, trio.b, trio.c]) {
        const start = node.stop('SIGTERM')
        Object.defineProperty(node, 'address', { value: `${node.host.address}:7500` })
        await start()
        await trio.pass(10_000)
      }
      await call()
    },
    1,
    { identities: true },
  ),
)
