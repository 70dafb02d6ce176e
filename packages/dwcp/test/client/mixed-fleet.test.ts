// The variables below name builds of the last release, of abbbe3a3, of f9060e00, of 443ea252 and of 0cf2094, whose clients and nodes run in
// this process beside today's. Only `npm run test:long` builds 0cf2094.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { describe, expect, test, vi } from 'vitest'
import { type DwcpNode, type Feature, kv, loadWorkload, type NodeOptions } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'
import { counting } from '../durable/counting-program.ts'
import { holding } from '../durable/holding-program.ts'
import { Chain } from './chain.ts'
import { type Build, openStage } from './stage.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const FIFTH_RELEASE = process.env['DWCP_FIFTH_RELEASE'] ?? ''
const FOURTH_RELEASE = process.env['DWCP_FOURTH_RELEASE'] ?? ''
const THIRD_RELEASE = process.env['DWCP_THIRD_RELEASE'] ?? ''
const SECOND_RELEASE = process.env['DWCP_SECOND_RELEASE'] ?? ''
const loadReleased = (folder = RELEASED): Promise<Build> => import(pathToFileURL(join(folder, 'packages/dwcp/dist/index.js')).href)
const PATIENCE = { timeout: 60_000, interval: 50 }
/** A busy host cannot keep the default downtime. */
const MOVE = { exceedDowntime: true }

async function securities(kind: string, ...names: readonly string[]): Promise<readonly Partial<NodeOptions>[]> {
  if (kind === 'plaintext') return []
  const members = await createCluster(600_000, ...names)
  // Only the first one knows all the others.
  return members.map(({ identity }) => ({ tls: identity, ...(members[0] && { trust: members[0].trust }) }))
}

describe.skipIf(RELEASED === '').each(['plaintext', 'TLS'])('with the last release, in %s', { timeout: 180_000 }, (kind) => {
  test('a workload with open requests of all kinds of clients moves to a released node and back', async () => {
    const stage = openStage()
    const released = await loadReleased()
    const [op, old, app, former] = await securities(kind, 'old', 'app', 'former')
    const newer = await stage.node('op', op)
    const older = await stage.node('old', { ...old, join: [newer.address] }, released)
    await newer.run(await loadWorkload('kv'), { id: 'store' })
    const chains = [
      new Chain(await stage.client([older, newer], app), { open: 100 }),
      new Chain(await stage.client([newer], { ...former, id: 'former' }, released), { open: 2 }),
      new Chain(newer),
    ]
    for (let round = 0; round < 6; round++) {
      await Promise.all(chains.map((chain) => chain.advance()))
      await (round % 2 === 0 ? newer.migrate('store', 'old', MOVE) : older.migrate('store', 'op', MOVE))
    }
    await Promise.all(chains.map((chain) => chain.finish()))
  })

  test.runIf(SECOND_RELEASE)('the kill switch names a node of 0cf2094, which goes on answering and taking workloads', async () => {
    const stage = openStage()
    const released = await loadReleased(SECOND_RELEASE)
    const [op, old] = await securities(kind, 'old')
    const newer = await stage.node('op', op)
    const older = await stage.node('old', { ...old, join: [newer.address] }, released)
    await vi.waitUntil(() => newer.fleet.nodes().length === 2, PATIENCE)
    await newer.run(await loadWorkload('kv'), { id: 'store' })
    const chain = new Chain(newer)
    const nodes = [{ id: 'old', state: 'older' }, { state: 'obeys' }]
    expect(await newer.operations.call('flags.kill')).toMatchObject({ nodes })
    await newer.migrate('store', 'old', MOVE)
    await chain.advance()
    expect(older.fleet.nodes().map(({ capacity }) => capacity !== undefined)).toEqual([true, true])
    await chain.finish()
  })

  test('a released keeper takes over a workload with open requests, and a new one takes it back', async () => {
    const stage = openStage()
    const released = await loadReleased()
    const group = ['op', 'b', 'c']
    const members = await securities(kind, 'b', 'c', 'app')
    const ports = [await reservePort(), await reservePort(), await reservePort()]
    const peers = Object.fromEntries(group.map((id, at) => [id, `127.0.0.1:${ports[at]}`]))
    const start = (at: number, build?: Build) => {
      const { [group[at] ?? '']: _own, ...others } = peers
      return stage.node(
        group[at] ?? '',
        { ...members[at], peers: others, listen: { port: ports[at] ?? 0 }, group: { members: group } },
        build,
      )
    }
    const [owner, ...keepers] = await Promise.all([start(0), start(1, released), start(2, released)])
    const program = await loadWorkload('kv')
    await vi.waitFor(() => owner.run(program, { id: 'store', durable: { replicas: 2, takeOverMs: 500 } }), PATIENCE)
    const hasCopies = (): boolean => [owner, ...keepers].some((node) => node.workloads()[0]?.durable?.keepers.length === 3)
    await vi.waitUntil(hasCopies, PATIENCE)
    const client = await stage.client([owner], members[3])
    const chain = new Chain(client, { open: 100 })
    await chain.advance()
    await owner.close()
    await chain.advance()
    const { node: taker } = await client.request('store', kv.count())
    expect(['b', 'c']).toContain(taker)

    await start(0)
    await vi.waitFor(() => keepers.find(({ id }) => id === taker)?.migrate('store', 'op', MOVE), PATIENCE)
    await chain.finish()
  })
})

const FEATURES: readonly Feature[] = [
  'forwarded-orders',
  'holds',
  'levels',
  'awaited-shards',
  'copy-checks',
  'ordered-upgrades',
  'declared-images',
  'settings-of-sleepers',
  'named-modules',
]

for (const [release, folder, supported] of [
  ['0cf2094', SECOND_RELEASE, []],
  ['443ea252', THIRD_RELEASE, ['forwarded-orders', 'holds']],
  ['f9060e00', FOURTH_RELEASE, ['forwarded-orders', 'holds', 'levels', 'awaited-shards']],
  ['abbbe3a3', FIFTH_RELEASE, FEATURES.slice(0, FEATURES.indexOf('settings-of-sleepers'))],
  ['the last release', RELEASED, FEATURES],
] as const)
  test.runIf(folder)(`a node says what a node of ${release} supports`, { timeout: 180_000 }, async () => {
    const stage = openStage()
    const today = await stage.node('today', {})
    await stage.node('old', { join: [today.address] }, await loadReleased(folder))
    await vi.waitUntil(() => today.fleet.nodes().filter(({ capacity }) => capacity).length === 2, PATIENCE)
    const featuresOf = (id: string): readonly Feature[] => FEATURES.filter((feature) => today.fleet.supports(id, feature))
    expect([featuresOf('old'), featuresOf('today')]).toEqual([supported, FEATURES])
  })

test.runIf(SECOND_RELEASE)(
  'a node of 0cf2094 takes a module with later imports neither as a target nor as a keeper',
  { timeout: 180_000 },
  async () => {
    const stage = openStage()
    const members = ['new', 'old', 'older']
    const released = await loadReleased(SECOND_RELEASE)
    const count = async (): Promise<unknown> => (await owner.request('w', Buffer.from('count'))).payload[0]
    const ports = await Promise.all(members.map(() => reservePort()))
    const peers = Object.fromEntries(members.map((id, at) => [id, `127.0.0.1:${ports[at]}`]))
    const start = (id: string, at: number) =>
      stage.node(id, { peers, listen: { port: ports[at] ?? 0 }, group: { members } }, at === 0 ? undefined : released)
    const [owner] = (await Promise.all(members.map(start))) as [DwcpNode]
    const keepers = (): unknown => owner.workloads().find(({ id }) => id === 'w')?.durable?.keepers
    await eventually(() => owner.run(holding(), { id: 'plain' }))
    await expect(owner.migrate('plain', 'old')).rejects.toThrow('it requires abi 2; this node offers abi 1')

    await owner.run(counting(), { id: 'w', durable: { replicas: 1 } })
    await eventually(() => expect(keepers()).toHaveLength(2))
    await owner.upgrade('w', holding())
    expect([keepers(), await count()]).toEqual([['new'], 1])
    await expect(owner.migrate('w', 'old')).rejects.toThrow('it requires abi 2; this node offers abi 1')
    expect([keepers(), await count()]).toEqual([['new'], 2])
  },
)
