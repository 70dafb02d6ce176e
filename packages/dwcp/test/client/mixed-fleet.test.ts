// DWCP_RELEASED names a build of the last release, whose clients and nodes run in this process beside today's.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { reservePort } from '@dwcp/sim'
import { describe, expect, test, vi } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import type { Feature, NodeOptions } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'
import { Chain } from './chain.ts'
import { type Build, openStage } from './stage.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const loadReleased = (): Promise<Build> => import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href)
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

const FEATURES: readonly Feature[] = ['prepared-drains', 'jobs', 'disk-images']

test.runIf(RELEASED)('a node says what a node of the last release supports', { timeout: 180_000 }, async () => {
  const stage = openStage()
  const today = await stage.node('today', {})
  await stage.node('old', { join: [today.address] }, await loadReleased())
  await vi.waitUntil(() => today.fleet.nodes().filter(({ capacity }) => capacity).length === 2, PATIENCE)
  const featuresOf = (id: string): readonly Feature[] => FEATURES.filter((feature) => today.fleet.supports(id, feature))
  expect([featuresOf('old'), featuresOf('today')]).toEqual([[], FEATURES])
})
