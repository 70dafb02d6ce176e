import { eventually } from '@dwcp/compliance'
import { enroll } from '@dwcp/security'
import { expect, test } from 'vitest'
import { connectClient, type DwcpNode, type NodeOptions } from '../../src/index.ts'
import { createAcquaintedCluster } from '../cluster.ts'
import { COUNT, counting } from '../durable/counting-program.ts'
import { acquainted, places, TestNodes } from './nodes.ts'

const program = counting()
const count = new Uint8Array(COUNT)

/** Starts "op" and the named nodes. Those whose names begin with "guest" are untrusted, and have the roles in their names. */
async function startFleet(names: readonly string[], optionsOf: (id: string) => Partial<NodeOptions> = () => ({})) {
  const members = await createAcquaintedCluster(...names)
  const nodes = new TestNodes()
  const started = new Map<string, DwcpNode>()
  for (const { home: membership, identity: tls, trust } of members) {
    const join = [...started.values()].slice(0, 1).map(({ address }) => address)
    started.set(tls.nodeId, await nodes.start(tls.nodeId, { tls, trust, membership, join, ...optionsOf(tls.nodeId) }))
  }
  await acquainted(...started.values())
  return { members, node: (id: string): DwcpNode => started.get(id) ?? expect.unreachable(id) }
}

test('an untrusted peer sends requests and workloads only with the role of that name, or where anyone may', async () => {
  const open = { rights: { request: 'anyone', send: 'anyone' } } as const
  const { members, node } = await startFleet(['open', 'guest', 'guest-request', 'guest-send'], (id) => (id === 'open' ? open : {}))
  for (const id of ['op', 'open', 'guest', 'guest-request', 'guest-send']) await node(id).run(program, { id: `of-${id}` })
  const request = async (caller: string, host: string): Promise<unknown> => {
    const { identity: tls, trust } = members.find(({ identity }) => identity.nodeId === caller) ?? expect.unreachable()
    await using client = await connectClient({ nodes: [node(host).address], tls, trust })
    return await client.request(`of-${host}`, count)
  }
  for (const id of ['guest', 'guest-send']) await expect(request(id, 'op')).rejects.toThrow('admit it with --role request')
  await request('guest-request', 'op')
  await request('guest', 'open')
  await request('guest', 'guest')
  await node('guest').request('of-guest', count)

  for (const id of ['guest', 'guest-request']) await expect(node(id).migrate(`of-${id}`, 'op')).rejects.toThrow('admit it with --role send')
  await node('guest-send').migrate('of-guest-send', 'op')
  await node('op').env.setSecrets('door', { PASSWORD: 'open-sesame' })
  await node('guest-send').run(program, { id: 'door' })
  await expect(node('guest-send').migrate('door', 'op')).rejects.toThrow('would get the secrets that are stored under that name')
  await expect(node('op').env.setSecrets('door', { PASSWORD: 'other' })).rejects.toThrow('admit that with --role secrets')
  await node('guest').migrate('of-guest', 'open')
})

test('auto leaves the trusted domain only with a workload that may', async () => {
  const capacityOf = (id: string) =>
    id === 'guest' ? { cpuMilli: 64_000, memoryBytes: 2 ** 39 } : { cpuMilli: 1000, memoryBytes: 2 ** 30 }
  const { node } = await startFleet(['b', 'guest'], (id) => ({ capacity: capacityOf(id) }))
  const demand = { cpuMilli: 600, memoryBytes: 2 ** 28 }
  await node('op').run(program, { id: 'moved', demand })
  expect(await node('op').migrate('moved', 'auto')).toMatchObject({ to: 'b' })
  expect(await node('op').run(program, { id: 'placed', on: 'auto', demand })).toMatchObject({ owner: 'op' })
  await expect(node('op').run(program, { on: 'auto', demand })).rejects.toThrow('guest: it is not in the trusted domain')
  expect(await node('op').run(program, { on: 'auto', demand, domain: 'any' })).toMatchObject({ owner: 'guest' })
})

test('an untrusted node has the shared state only with the role state, and still tells what it runs', async () => {
  const members = await createAcquaintedCluster('guest-state', 'guest', 'guest2-state')
  const [op, granted, , demoted] = members
  if (!op || !granted || !demoted) throw new Error('the cluster is incomplete')
  // The last one does not hear that it has lost its role, so it holds nothing back itself.
  await enroll(op.home, await demoted.identity.request(), { roles: [] })
  await eventually(() => expect(op.trust.list().members.find(({ nodeId }) => nodeId === 'guest2-state')?.roles).toEqual([]))
  await granted.trust.accept(op.trust.statements())
  const nodes = new TestNodes()
  const started: DwcpNode[] = []
  for (const { identity: tls, trust } of members)
    started.push(await nodes.start(tls.nodeId, { tls, trust, join: started.slice(0, 1).map(({ address }) => address) }))
  await acquainted(...started)
  const node = (id: string): DwcpNode => started.find((one) => one.id === id) ?? expect.unreachable(id)
  expect(() => node('guest').state.map('prices')).toThrow('admit it with --role state')
  const guest = node('guest2-state')
  await guest.run(program, { id: 'theirs' })
  await eventually(() => expect(places(node('op'))).toEqual(['theirs on guest2-state']))

  guest.state.map('prices').set('rum', 0)
  await expect(guest.state.flush({ signal: AbortSignal.timeout(1000) })).rejects.toThrow('timeout')
  node('op').state.map('prices').set('tea', 3)
  node('guest-state').state.map('prices').set('milk', 1)
  for (const id of ['op', 'guest-state']) expect(await node(id).state.flush()).toEqual({ copies: 1 })
  for (const id of ['op', 'guest-state']) expect([...node(id).state.map('prices').keys()].sort()).toEqual(['milk', 'tea'])
  expect([...guest.state.map('prices').keys()]).toEqual(['rum'])
})

test('an untrusted member of a group writes no key of DWCP, and has replicas neither way', { timeout: 90_000 }, async () => {
  const group = { members: ['op', 'b', 'c', 'guest'], protocol: 'pbft', electionTimeoutMs: 1000 } as const
  const { node } = await startFleet(['b', 'c', 'guest'], () => ({ group }))
  const kv = await node('guest').kv
  for (const key of ['dwcp/tokens/mine', 'dwcp/control/live/specs/x', 'dwcp/secrets/door', 'election/dwcp%2Fcontrol/seat'])
    await expect(kv.put(key, 'x')).rejects.toMatchObject({ code: 'ERR_ACP_UNTRUSTED' })
  await kv.put('colour', 'red')
  await (await node('op').kv).put('dwcp/tokens/mine', 'x')

  await node('op').run(program, { id: 'ours', durable: { replicas: 3 } })
  await node('guest').run(program, { id: 'theirs', durable: { replicas: 1 } })
  await eventually(() => expect(node('op').ownership.known('ours')?.keepers?.toSorted()).toEqual(['b', 'c', 'op']))
  expect(node('guest').ownership.known('theirs')?.keepers).toEqual(['guest'])
})
