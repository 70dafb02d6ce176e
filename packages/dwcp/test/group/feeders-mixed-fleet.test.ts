// DWCP_RELEASED names a build of the last release, whose nodes know no feeders. They run in this process beside today's.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test, vi } from 'vitest'
import type { DwcpNode } from '../../src/index.ts'
import { openStage } from '../client/stage.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const PATIENCE = { timeout: 60_000, interval: 50 }
const VOTERS = ['a', 'b']
const LEARNERS = ['l1', 'l2', 'l3', 'l4', 'l5']

test.runIf(RELEASED)('a group with more learners than its fan-out is upgraded node by node', { timeout: 240_000 }, async () => {
  const released = await import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href)
  const stage = openStage()
  const nodes = new Map<string, DwcpNode>()
  const node = (id: string): DwcpNode => nodes.get(id) as DwcpNode
  const start = async (id: string, isOlder: boolean): Promise<void> => {
    const before = nodes.get(id)
    await before?.close()
    const seeds = [...nodes.values()].filter((one) => one !== before).map(({ address }) => address)
    const group = { members: VOTERS.includes(id) ? VOTERS : [], ...(!isOlder && { fanOut: 2 }) }
    nodes.set(id, await stage.node(id, { group, join: seeds, ...(before && { listen: before.address }) }, isOlder ? released : undefined))
  }
  const lead = (id: string): Promise<void> =>
    vi.waitFor(async () => {
      const { leader } = node(id).group.status()
      if (leader !== undefined && leader !== id) await node(leader).group.transferLeadership(id)
      expect(node(id).group.status().role).toBe('leader')
    }, PATIENCE)
  let round = 0
  /** Each node writes, and each reads what the next has written. */
  const expectFed = async (fed: readonly string[]): Promise<void> => {
    const all = [...nodes.values()]
    round += 1
    await Promise.all(all.map(async (one) => (await one.kv).put(one.id, `${round}`)))
    const found = await Promise.all(all.map(async (one, at) => (await one.kv).get(all.at(at - 1)?.id ?? '')))
    expect(found.map((entry) => Buffer.from(entry?.value ?? []).toString())).toEqual(all.map(() => `${round}`))
    await vi.waitFor(() => expect(LEARNERS.filter((id) => node(id).group.status().feeder !== undefined)).toEqual(fed), PATIENCE)
  }

  for (const id of [...VOTERS, ...LEARNERS]) await start(id, true)
  await lead('a')
  await vi.waitFor(() => node('a').group.reconfigure({ addLearners: LEARNERS }), PATIENCE)
  await expectFed([])
  // A new leader with only older learners, and an older voter.
  await start('b', false)
  await lead('b')
  await expectFed([])
  for (const id of ['l1', 'l3', 'l4']) await start(id, false)
  await expectFed(['l1', 'l3', 'l4'])
  // An older leader with learners of both kinds.
  await lead('a')
  await expectFed([])
  await lead('b')
  for (const id of ['l2', 'l5']) await start(id, false)
  await expectFed(LEARNERS)
  // A feeder goes back to the release.
  const feeder = LEARNERS.find((id) => node(id).group.status().feeder === 'b') ?? ''
  await start(feeder, true)
  await expectFed(LEARNERS.filter((id) => id !== feeder))
})
