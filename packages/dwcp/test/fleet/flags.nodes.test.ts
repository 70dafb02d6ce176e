import { randomFillSync } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { describe, expect, test } from 'vitest'
import { createNodePlacer } from '../../src/entries/placement.ts'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import type { FlagChanges } from '../../src/flags/flag-orders.ts'
import type { FleetFlags } from '../../src/fleet/flag-exchange.ts'
import type { DwcpNode, NodeOptions } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'
import { acquainted, TestNodes } from './nodes.ts'

const ALL = ['transport', 'compression', 'prediction', 'stateSync', 'consensus', 'placement']
const call = (node: DwcpNode, name: string, args = {}) => node.operations.call(name, args) as Promise<FleetFlags>
const set = (node: DwcpNode, flags: FlagChanges) => call(node, 'flags.set', { flags })
const isKilled = (node: DwcpNode): boolean => node.flags().flags.forceV1Mode

test('the kill switch needs no majority, names the silent node, and reaches that one when it is back', async () => {
  const nodes = new TestNodes()
  const group = { members: ['a', 'b', 'c', 'never', 'started'] }
  const [a, b, c] = await nodes.three({ group }, { group }, { group })
  await c.close()
  const { nodes: echoes, orders } = await call(b, 'flags.kill', { reason: 'a drill' })
  expect(echoes).toMatchObject([
    { id: 'a', state: 'obeys', v1: ALL },
    { id: 'b', state: 'obeys', v1: ALL },
    { id: 'c', state: 'silent' },
  ])
  expect(orders).toMatchObject([{ node: 'b', reason: 'a drill' }])
  expect(isKilled(a)).toBe(true)
  await b.close()
  const back = await nodes.start('c', { group, join: [a.address] })
  await eventually(() => expect(isKilled(back)).toBe(true))

  await Promise.all([a.close(), back.close()])
  const alone = await nodes.start('c', { group })
  expect(isKilled(alone)).toBe(true)
  await call(alone, 'flags.restore')
  expect(isKilled(alone)).toBe(false)
})

test('the fleet overrides a node’s own file, except for its kill switch, and can leave a flag to the file again', async () => {
  const nodes = new TestNodes()
  const own = join(nodes.home, 'own.json')
  const killed = join(nodes.home, 'killed.json')
  await writeFile(own, '{ "enableV3Compression": false }')
  await writeFile(killed, '{ "forceV1Mode": true }')
  const [a] = await nodes.three({}, { flags: own }, { flags: killed })
  const v1Of = ({ nodes: all }: FleetFlags) => all.map(({ v1 }) => v1)
  expect(v1Of(await call(a, 'flags'))).toEqual([[], ['compression'], ALL])
  expect(v1Of(await set(a, { enableV3Compression: true, forceV1Mode: false }))).toEqual([[], [], ALL])
  expect(v1Of(await set(a, { enableV3Compression: null, enableV3Placement: false }))).toEqual([
    ['placement'],
    ['compression', 'placement'],
    ALL,
  ])
  await expect(call(a, 'flags.set', { flags: { enableV3Compresion: false } })).rejects.toThrow('"flags.enableV3Compresion"')
  await expect(set(a, { v3RolloutPercentage: 101 })).rejects.toMatchObject({ code: 'ERR_CORE_OPERATION' })
  await expect(set(a, {})).rejects.toThrow('names no flag')
})

async function secured(...names: readonly string[]): Promise<readonly Partial<NodeOptions>[]> {
  return (await createCluster(3_600_000, ...names)).map((one) => ({ tls: one.identity, trust: one.trust, membership: one.home }))
}

test('a node outside the trusted domain obeys, and is not obeyed', async () => {
  const nodes = new TestNodes()
  const [first, second] = await secured('guest')
  const op = await nodes.start('op', first)
  await (await nodes.start('guest', second)).close()
  const orders = [{ serial: 1, node: 'op', flags: { forceV1Mode: true } }]
  await writeFile(join(nodes.home, 'guest', 'fleet-flags.json'), JSON.stringify({ fleet: 'lab', orders }))
  const guest = await nodes.start('guest', { ...second, join: [op.address] })
  await acquainted(op, guest)
  await expect(call(guest, 'flags.kill')).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  await call(guest, 'flags', { withCounts: true })
  await set(op, { enableV3Placement: false })
  expect([op.flags().fleet, guest.flags().flags.enableV3Placement]).toEqual([{ enableV3Placement: false }, false])
})

test('a node whose stored orders are damaged starts, and learns them again', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  await call(a, 'flags.kill')
  await (await nodes.start('b')).close()
  await writeFile(join(nodes.home, 'b', 'fleet-flags.json'), '{"fleet":')
  const b = await nodes.start('b', { join: [a.address] })
  await eventually(() => expect(isKilled(b)).toBe(true))
  expect(nodes.warnings.join()).toContain('b: the stored flags cannot be read')
})

// The flag of state sync shows only in times, so flags.test.ts of @dwcp/sim has it.
describe('each flag by itself changes what the nodes do', () => {
  async function pair(options: Partial<NodeOptions> = {}): Promise<readonly [DwcpNode, DwcpNode]> {
    const nodes = new TestNodes()
    const a = await nodes.start('a', options)
    const b = await nodes.start('b', { ...options, join: [a.address] })
    await acquainted(a, b)
    return [a, b]
  }

  test('transport, compression and prediction', async () => {
    const [a, b] = await pair({ mode: 'hybrid' })
    const module = await loadWorkload('kv')
    const returnTrip = async (id: string): Promise<number> => {
      await a.run(module, { id })
      for (let n = 0; n < 40; n++) await a.request(id, kv.put(String(n), randomFillSync(new Uint8Array(20_000))))
      await a.migrate(id, 'b')
      for (let n = 0; n < 40; n++) await b.request(id, kv.put(String(n), Uint8Array.of(n)))
      return (await b.migrate(id, 'a')).wireBytes
    }
    const v3Bytes = await returnTrip('v3')
    await set(a, { enableV3Compression: false })
    expect(await returnTrip('v1')).toBeGreaterThan(2 * v3Bytes)
    expect(b.links('a')[0]?.streams).toBe(4)
    await set(a, { enableV3Transport: false })
    await eventually(() => expect(b.links('a')[0]?.streams).toBe(16))

    const source = (): string => b.forecast('a', { horizonMs: 1000 }).source
    expect(source()).not.toBe('last-value')
    await set(a, { enableV3Prediction: false })
    await eventually(() => expect(source()).toBe('last-value'))
    expect((await call(a, 'flags', { withCounts: true })).nodes[1]?.counts).toMatchObject({
      requests: 80,
      migrations: 2,
      failedMigrations: 0,
    })
  })

  test('placement', async () => {
    const [a, b] = await pair()
    const placer = createNodePlacer(b)
    const room = { cpuMilli: 4000, memoryBytes: 8e9 }
    const choose = () => {
      const fleet = placer.fleet()
      for (const [id, reputation] of Object.entries({ doubtful: 0.5, reliable: 1 }))
        fleet.upsert({ id, capacity: room, free: room, reputation, gpus: [], architecture: 'any', labels: {}, taints: [] })
      return placer.place({ id: 'task', demand: { cpuMilli: 500, memoryBytes: 1e8 }, tolerations: [], priority: 0 }, fleet)
    }
    expect(choose()).toMatchObject({ node: 'reliable' })
    await set(a, { enableV3Placement: false })
    expect(choose()).toMatchObject({ node: 'doubtful' })
  })

  test('consensus', async () => {
    const nodes = new TestNodes()
    const group = { members: ['a', 'b', 'c', 'd'], protocol: 'auto' } as const
    const a = await nodes.start('a')
    await set(a, { enableV3Consensus: false })
    await a.close()
    const kept = await nodes.start('a', { group })
    const free = await nodes.start('b', { group })
    // Under `auto`, a member has no epoch until it knows the domains of the others.
    expect([kept.group.status().epoch, free.group.status().epoch]).toEqual([1, 0])
    kept.operations.call('group.switch', { protocol: 'pbft' }).catch(() => undefined)
    await eventually(() => expect(nodes.warnings.join()).toContain('a: the flags keep this node’s consensus at v1'))
  })
})
