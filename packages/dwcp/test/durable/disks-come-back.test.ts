// Real nodes and files. The cases that need exact timing are in keeper-storm.test.ts.
import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createHostingMemoryDriver } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { type DwcpNode, formatAddress } from '../../src/index.ts'
import { loadWorkload } from '../../src/samples.ts'
import { acquainted, eventually, TestNodes } from '../fleet/nodes.ts'
import { Counter } from './counter.ts'
import { hasTurn } from './turns.ts'

vi.setConfig({ testTimeout: 90_000 })
const program = await loadWorkload('kv')
const members = ['a', 'b', 'c']
const keepersOn = (node: DwcpNode) => node.workloads().find(({ id }) => id === 'store')?.durable?.keepers ?? []

async function openGroup() {
  const nodes = new TestNodes()
  const peers = Object.fromEntries(await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }])))
  const group = { members, electionTimeoutMs: 300, heartbeatMs: 50, ownership: { timeoutMs: 2000 } }
  const start = (id: string) =>
    nodes.start(id, { peers, listen: peers[id], group, drivers: [createHostingMemoryDriver({ host: new Map() })] })
  const all = await Promise.all([start('a'), start('b'), start('c')])
  await acquainted(...all)
  return { nodes, start, all }
}

test.runIf(hasTurn('old copy'))('no answer is lost when the owner comes back with an old copy of its disk', async () => {
  const { nodes, start, all } = await openGroup()
  const [a, ...others] = all
  await eventually(() => a.run(program, { id: 'store', durable: { takeOverMs: 30_000 } }))
  const keeper = await vi.waitUntil(() => others.find(({ id }) => keepersOn(a).includes(id)), { timeout: 30_000 })
  const counter = await Counter.connect(all.map(({ address }) => formatAddress(address)))
  const [disk, snapshot] = [join(nodes.home, 'a'), join(nodes.home, 'snapshot')]
  cpSync(disk, snapshot, { recursive: true, filter: (path) => !/(lock|\.new)$/.test(path) })
  await counter.raise()
  // In this order no majority is left to change the keepers.
  for (const node of [...others.filter((other) => other !== keeper), keeper, a]) await node.close()
  rmSync(disk, { recursive: true })
  renameSync(snapshot, disk)
  await Promise.all(members.map(start))
  await counter.raise()
})

test('bury and remove name what they would lose, and do it only by force', async () => {
  const { nodes, start, all } = await openGroup()
  const [a, b, c] = all
  await eventually(() => c.run(program, { id: 'ledger', durable: { replicas: 0 } }))
  await c.run({ kind: 'memory', id: 'machine', pages: 1 })
  await eventually(() => expect(a.fleet.workloads().map(({ id }) => id)).toEqual(['ledger', 'machine']))
  const refusal = (...workloads: string[]) => ({ code: 'ERR_CORE_DATA_AT_RISK', details: { workloads } })
  const remove = () => a.operations.call('group.reconfigure', { remove: ['c'] })
  await expect(remove()).rejects.toMatchObject(refusal('ledger', 'machine'))
  await c.close()
  await eventually(() => expect(a.operations.call('group.bury', { node: 'c' })).rejects.toMatchObject(refusal('ledger', 'machine')))
  await expect(remove()).rejects.toMatchObject(refusal('ledger'))
  await eventually(() => b.operations.call('group.bury', { node: 'c', force: true }))
  await start('c')
  await eventually(() => expect(nodes.warnings).toContain('c: the copy of the workload on this node was deleted'))
})
