import { expect, test, vi } from 'vitest'
import { inGroup, operate, says, soon } from './in-group.ts'
import { RUN_MS } from './products.ts'
import { withTrio } from './trio.ts'

vi.setConfig({ testTimeout: RUN_MS })

inGroup('a node whose disk hangs stops leading and gets nothing new, and what has no replica waits for it', async (fleet) => {
  const leaderOn = (on = fleet.first): string | undefined => on.peek(({ group }) => group.status().leader)
  const bad = fleet.named(leaderOn() ?? '')
  const good = fleet.nodes.find((node) => node !== bad) ?? expect.unreachable()
  await says(bad, 'start kv --id alone --durable --replicas 0', 0)
  const { epoch } = bad.peek((node) => node.workloads()[0]) ?? expect.unreachable()

  await fleet.simulation.sleep(3000)
  bad.host.disk.hangs = 'syncs'
  await fleet.simulation.sleep(30_000)
  expect(await operate(good, 'fleet')).toMatchObject({
    workloads: [{ id: 'alone', status: 'blocked', durable: { reason: expect.stringContaining('no sync for 10 s') } }],
    problems: expect.arrayContaining([expect.objectContaining({ kind: 'disk', node: bad.name })]),
  })
  expect(leaderOn(good) ?? bad.name).not.toBe(bad.name)
  expect(await operate(bad, 'status')).toMatchObject({ disks: [{ fault: 'failed', syncMs: expect.toSatisfy((ms) => ms >= 9000) }] })
  await expect(operate(good, 'run', { program: 'kv', id: 'new', on: bad.name })).rejects.toThrow('its disk has failed')
  await expect(operate(bad, 'run', { program: 'kv', id: 'new' })).rejects.toThrow('its disk has failed')
  const placed = await operate(good, 'run-durable', { program: 'kv', id: 'new', on: 'auto', replicas: 2 })
  expect(placed).toMatchObject({ status: 'degraded', reason: `${bad.name}: its disk has failed` })

  bad.host.disk.resume()
  await soon(fleet, () => says(good, 'fleet --check', 0))
  expect(bad.peek((node) => node.workloads().find(({ id }) => id === 'alone'))).toMatchObject({ status: 'running', epoch })
})

test.each([
  ['program', 'a'],
  ['program', 'b'],
  ['machine', 'a'],
  ['machine', 'b'],
] as const)('a %s answers again within 20 s after the syncs of "%s" have begun to hang', (kind, on) =>
  withTrio({ kind }, async (trio) => {
    trio.fault('hung syncs', on)
    await trio.isSilent(2000)
    await trio.answers(18_000)
  }),
)

test.each([
  ['program', 'hung syncs'],
  ['machine', 'hung syncs'],
  ['machine', 'hung guest'],
] as const)('a %s fails over after the fault "%s", although its replica was silent for a moment', (kind, fault) =>
  withTrio({ kind }, async (trio) => {
    // A leader whose disk hangs could not drop the replica anyway.
    await trio.a.call(({ group }) => Object(group).transferLeadership(trio.c.name))
    await trio.pass(1000)
    trio.fault(fault, 'a')
    trio.fault('cut replication', 'ba')
    await trio.pass(1800)
    trio.end('cut replication')
    await trio.until(40_000, () => trio.keepers('c')[0] === 'b')
    await trio.answers(25_000)
  }),
)
