// A name may pass from one workload to the next. The uid does not.
import { setTimeout as wait } from 'node:timers/promises'
import { eventually } from '@dwcp/compliance'
import { loadWorkload } from '@dwcp/core/samples'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { DwcpNode, NodeOptions } from '../../src/index.ts'
import { acquainted, places, states, TestNodes } from './nodes.ts'

const program = await loadWorkload('kv')
const PATIENT = { timeout: 90_000 }
const SOON = { timeout: 30_000 }
const MOVE = { exceedDowntime: true }
const refusal = (reason: string): object => ({ code: 'ERR_OWNERSHIP_EPOCH', details: { reason } })
const order = (node: DwcpNode, name: string, args: object): Promise<unknown> => node.operations.call(name, { workload: 'job', ...args })

/** Waits until each node lists the workload with that uid on that node, both for its fleet and by its ownership. */
async function expectListed(nodes: readonly DwcpNode[], uid: string | undefined, node: string): Promise<void> {
  expect(uid).toMatch(/^[0-9a-f-]{36}$/)
  for (const one of nodes) await expect.poll(() => one.fleet.workloads(), SOON).toMatchObject([{ id: 'job', uid, node }])
  await expect.poll(() => nodes.find(({ id }) => id === node)?.workloads(), SOON).toMatchObject([{ id: 'job', uid }])
}

async function openGroup(nodes: TestNodes): Promise<{ all: [DwcpNode, DwcpNode, DwcpNode]; start(id: string): Promise<DwcpNode> }> {
  const members = ['a', 'b', 'c']
  const addresses = await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }] as const))
  const peers = Object.fromEntries(addresses)
  const start = (id: string): Promise<DwcpNode> => nodes.start(id, { peers, listen: peers[id], group: { members } } as Partial<NodeOptions>)
  const all = await Promise.all([start('a'), start('b'), start('c')])
  await acquainted(...all)
  return { all, start }
}

test.for([
  ['a program without a group', false, false],
  ['a durable program without a group', false, true],
  ['a program of a group', true, false],
  ['a durable program of a group', true, true],
] as const)('%s keeps its uid through moves, and an order for it misses its successor', PATIENT, async ([, isGroup, durable]) => {
  const nodes = new TestNodes()
  const all = isGroup ? (await openGroup(nodes)).all : await nodes.three()
  const [a, b, c] = all
  const { uid } = await a.run(program, { id: 'job', durable })
  await expectListed(all, uid, 'a')
  await order(c, 'fleet-migrate', { to: 'b', uid, expectedNode: 'a', ...MOVE })
  await expectListed(all, uid, 'b')
  for (const node of all) await expect(order(node, 'end', { uid, expectedNode: 'a' })).rejects.toMatchObject(refusal('other-node'))
  const { epoch } = b.workloads()[0] ?? {}
  await order(a, 'end', { uid, expectedNode: 'b' })

  const next = await c.run(program, { id: 'job', durable })
  expect(next.uid).not.toBe(uid)
  expect(next.epoch).toBeGreaterThan(epoch ?? Infinity)
  await expectListed(all, next.uid, 'c')
  for (const node of all)
    for (const name of ['end', 'stop', 'start', 'revive'])
      await expect(order(node, name, { uid })).rejects.toMatchObject({ ...refusal('other-uid'), details: { uid: next.uid } })
  await expect(order(a, 'end', { uid, dryRun: true })).rejects.toMatchObject(refusal('other-uid'))
  await expect(order(c, 'migrate', { to: 'a', uid })).rejects.toMatchObject(refusal('other-uid'))
  await order(c, 'migrate', { to: 'a', uid: next.uid, ...MOVE })
  await expectListed(all, next.uid, 'a')
})

test('a durable program keeps its uid through an upgrade, a revert and a restart', PATIENT, async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  const { uid } = await a.run(program, { id: 'job', durable: true })
  // An empty custom section makes it another module.
  const module = Buffer.concat([program, Uint8Array.of(0, 2, 1, 120)]).toString('base64')
  expect(await order(a, 'upgrade', { module, uid })).toMatchObject({ uid })
  expect(await order(a, 'revert', { uid })).toMatchObject({ uid })
  await a.close()
  await expectListed([await nodes.start('a')], uid, 'a')
})

test('a durable program keeps its uid through a failover, and lists drop what has ended with a node', PATIENT, async () => {
  const { all, start } = await openGroup(new TestNodes())
  const [a, b, c] = all
  const { uid } = await a.run(program, { id: 'job', durable: { replicas: 2 } })
  await a.run(program, { id: 'brief' })
  await expect.poll(() => places(b), SOON).toEqual(['brief on a', 'job on a'])
  const seen = new Set<string>()
  const looking = setInterval(() => b.fleet.workloads().map((one) => seen.add(`${one.id} ${one.id === 'job' ? one.uid : one.status}`)), 1)
  try {
    await a.close()
    const again = await start('a')
    for (const node of [again, b, c]) await expect.poll(() => node.fleet.workloads(), SOON).toMatchObject([{ uid, status: 'running' }])
  } finally {
    clearInterval(looking)
  }
  expect([...seen].filter((one) => one.startsWith('job') || one === 'brief ended')).toEqual([`job ${uid}`])
})

test('a name does not pass to another workload while an order that was checked is under way', PATIENT, async () => {
  const a = await new TestNodes().start('a')
  const { uid } = await a.run(program, { id: 'job' })
  const { end } = a
  const reached = Promise.withResolvers<void>()
  const released = Promise.withResolvers<void>()
  // The order is held up between its check and its work.
  Object.assign(a, { end: (id: string) => (reached.resolve(), released.promise.then(() => end(id))) })
  const late = order(a, 'end', { uid })
  await reached.promise
  await end('job')
  const next = a.run(program, { id: 'job' })
  await Promise.race([next, wait(1000)])
  released.resolve()
  await expect(late).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  await next
  expect(a.workloads()).toMatchObject([{ id: 'job', state: 'running' }])
})

test('a reused name moves to a node that its predecessor has left, but a namesake does not', PATIENT, async () => {
  const nodes = new TestNodes()
  // Fleets of different names share no news, so a has to ask.
  const [a, b, c, d] = await Promise.all(['a', 'b', 'c', 'd'].map((id) => nodes.start(id, { cluster: id })))
  if (!a || !b || !c || !d) throw new Error('a node has not started')
  await a.run(program, { id: 'job' })
  await a.migrate('job', b.address, MOVE)
  await b.migrate('job', d.address, MOVE)
  await c.run(program, { id: 'job' })
  await expect(c.migrate('job', a.address, MOVE)).rejects.toThrow('there is another one')
  await d.end('job')
  expect(await c.migrate('job', a.address, MOVE)).toMatchObject({ to: 'a' })
})

test('the first node of a workload learns of its end, so the name is free while the others are down', PATIENT, async () => {
  const [a, b, c] = await new TestNodes().three()
  await a.run(program, { id: 'job' })
  await a.fleet.migrate('job', 'b', MOVE)
  await a.fleet.migrate('job', 'c', MOVE)
  await a.fleet.end('job')
  await eventually(() => expect(a.workloads()).toMatchObject([{ state: 'ended' }]))
  await Promise.all([b.close(), c.close()])
  expect(await a.run(program, { id: 'job' })).toMatchObject({ state: 'running' })
})

test('a move that is refused joins no fleets, also after a restart, and one that succeeds does', PATIENT, async () => {
  const nodes = new TestNodes()
  let [a, e] = await Promise.all([nodes.start('a'), nodes.start('e')])
  const [b, f] = await Promise.all([nodes.start('b', { join: [a.address] }), nodes.start('f', { join: [e.address] })])
  const { uid } = await a.run(program, { id: 'job', durable: true })
  const other = await e.run(program, { id: 'job', durable: true })
  await expect(a.migrate('job', e.address, MOVE)).rejects.toMatchObject({ code: 'ERR_MIGRATION_REFUSED' })
  await wait(1000)
  await Promise.all([a.close(), e.close()])
  ;[a, e] = await Promise.all([nodes.start('a'), nodes.start('e')])
  await Promise.all([acquainted(a, b), acquainted(e, f)])
  await wait(1000)
  expect([a, f].map(states)).toEqual(['a alive, b alive', 'e alive, f alive'])

  await a.run(program, { id: 'other' })
  await a.migrate('other', e.address, MOVE)
  await acquainted(a, b, e, f)
  await expect.poll(() => places(b).toSorted(), SOON).toEqual(['job on a', 'job on e', 'other on e'])
  await expect(order(b, 'end', {})).rejects.toMatchObject({ details: { reason: 'ambiguous' } })
  await order(b, 'stop', { uid: other.uid })
  await order(a, 'start', { expectedNode: 'e' })
  await order(a, 'end', { uid: other.uid })
  await expect.poll(() => b.fleet.workloads(), SOON).toMatchObject([{ uid, node: 'a' }, { id: 'other' }])
})
