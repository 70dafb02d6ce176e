// Real nodes and files. The cases that need exact timing are in keepers.nodes.test.ts of @dwcp/sim.
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { codeOf } from '@dwcp/base'
import { createHostingMemoryDriver, eventually } from '@dwcp/compliance'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { type DwcpNode, formatAddress } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'
import { Counter } from './counter.ts'
import { listCopies } from './file-faults.ts'

vi.setConfig({ testTimeout: 90_000 })
const program = await loadWorkload('kv')
const COPY_ATTEMPTS = 5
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

/** @returns the function that puts the directory back as it is now. */
function snapshotOfA({ home }: TestNodes): () => void {
  const disk = join(home, 'a')
  const snapshot = join(home, 'snapshot')
  // The node runs. It begins nothing during this copy, but its threads may finish a rename or a removal.
  for (let attempt = 1; attempt <= COPY_ATTEMPTS; attempt++) {
    try {
      cpSync(disk, snapshot, { recursive: true, filter: (path) => !/(lock|\.new|\.part)$/.test(path) })
      break
    } catch (error) {
      if (codeOf(error) !== 'ENOENT' || attempt === COPY_ATTEMPTS) throw error
      rmSync(snapshot, { recursive: true })
    }
  }
  return () => {
    rmSync(disk, { recursive: true })
    renameSync(snapshot, disk)
  }
}

test('no answer is lost when the owner comes back with an old copy of its disk', async () => {
  const { nodes, start, all } = await openGroup()
  const [a, ...others] = all
  await eventually(() => a.run(program, { id: 'store', durable: { takeOverMs: 30_000 } }))
  await vi.waitUntil(() => others.some(({ id }) => keepersOn(a).includes(id)), { timeout: 30_000 })
  const counter = await Counter.connect(all.map(({ address }) => formatAddress(address)))
  const restore = snapshotOfA(nodes)
  await counter.raise()
  // A keeper that closes says so while it still votes, and its owner would have the group drop it.
  await Promise.all(all.map(({ group }) => group.close()))
  for (const node of [...others, a]) await node.close()
  restore()
  await Promise.all(members.map((id) => start(id)))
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
  const back = await start('c')
  // It has no spec, and its last copy stays all the same, until an order gives it up.
  const notice = expect.stringContaining('deletes the copy that is left on c')
  await eventually(async () => expect(await a.operations.call('losses', { workload: 'ledger', step: 'end' })).toEqual({ notice }))
  const image = { lengthBytes: 8, stream: () => Readable.from([new Uint8Array(8)]) }
  const restoring = back.run({ kind: 'wasm', isCheckpoint: true, image }, { id: 'ledger', durable: true, on: 'c' })
  await expect(restoring).rejects.toMatchObject({ code: 'ERR_CORE_NO_ROOM', message: expect.stringContaining('dwcp revive ledger') })
  expect((await listCopies(back)).copies).toMatchObject([{ node: 'c', role: 'spare' }])
  await a.fleet.end('ledger')
  await eventually(async () => {
    const { copies } = await listCopies(a)
    expect(copies, JSON.stringify([copies, back.ownership.known('ledger'), nodes.warnings.at(-1)])).toEqual([])
  })
})

test.runIf(IS_WHOLE)('a leftover copy is deleted although its node has seen the epoch that gives it up before that ended', async () => {
  const { start, all } = await openGroup()
  const [a, , c] = all
  await eventually(() => c.run(program, { id: 'ledger', durable: { replicas: 0 } }))
  await c.close()
  await eventually(() => a.operations.call('group.bury', { node: 'c', force: true }))
  const back = await start('c')
  const reasons = async () => (await listCopies(back)).copies.map(({ reason }) => reason)
  await eventually(async () => expect(await reasons()).toEqual([expect.stringContaining('this copy is left')]))
  const grant = await a.ownership.create('ledger')
  await eventually(async () => expect(await reasons()).toEqual([undefined]))
  await a.ownership.end(grant, 'given up')
  await eventually(async () => expect(await reasons()).toEqual([]))
})

test.for(IS_WHOLE ? ['voter', 'learner'] : ['voter'])('a %s that was removed says so in its log and its status', async (role) => {
  const { nodes, all } = await openGroup()
  const leader = await vi.waitUntil(() => all.find(({ group }) => group.status().role === 'leader'), { timeout: 30_000 })
  const [removed = leader] = all.filter((node) => node !== leader)
  if (role === 'learner') await eventually(() => leader.group.reconfigure({ addLearners: [removed.id] }))
  if (role === 'learner') await eventually(() => expect(removed.group.status().members.learners).toEqual([removed.id]))
  await eventually(() => leader.group.reconfigure({ remove: [removed.id] }))
  const said = () => nodes.warnings.filter((line) => line.includes('was removed from the group'))
  await eventually(() => expect(said()).toEqual([expect.stringMatching(`^${removed.id}: `)]))
  const problems = expect.arrayContaining([expect.objectContaining({ kind: 'membership', node: removed.id })])
  expect(await removed.operations.call('status')).toMatchObject({ problems })
})

const OLD_COPY = {
  code: 'ERR_CORE_STORED_WORKLOAD',
  message: expect.stringContaining('is an old one, since a client has seen a later state'),
}

test('a client that has seen later answers keeps the only copy from going on, until the workload is revived', async () => {
  const nodes = new TestNodes()
  const options = { listen: { port: await reservePort() } }
  let a = await nodes.start('a', options)
  await a.run(program, { id: 'store', durable: true })
  const connect = () => Counter.connect([formatAddress(a.address)])
  const early = await connect()
  const late = await connect()
  const restore = snapshotOfA(nodes)
  await late.raise()
  await a.close()
  restore()
  a = await nodes.start('a', options)
  for (let count = 0; count < 5; count++) await early.raise()
  await expect(late.raise()).rejects.toMatchObject(OLD_COPY)
  await eventually(() => expect(readdirSync(join(nodes.home, 'a', 'durable')).join()).toMatch(/\.old(,|$)/))
  await a.close()
  a = await nodes.start('a', options)
  await expect(early.raise()).rejects.toMatchObject(OLD_COPY)
  await a.revive('store')
  await early.raise()
  await expect(late.raise()).rejects.toThrow('it was told 2, and the workload has "1"')
})
