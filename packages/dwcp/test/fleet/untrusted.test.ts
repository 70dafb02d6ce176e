import { expect, test } from 'vitest'
import { connectClient, type DwcpNode, type NodeOptions } from '../../src/index.ts'
import { createAcquaintedCluster } from '../cluster.ts'
import { COUNT, counting } from '../durable/counting-program.ts'
import { acquainted, TestNodes } from './nodes.ts'

const program = counting()
const count = new Uint8Array(COUNT)

/** Starts "op" and the named nodes. Those whose names begin with "guest" are untrusted, and have the roles in their names. */
async function startFleet(names: readonly string[], optionsOf: (id: string) => Partial<NodeOptions> = () => ({})) {
  const nodes = new TestNodes()
  const members = await createAcquaintedCluster(...names)
  const started = new Map<string, DwcpNode>()
  for (const { home: membership, identity: tls, trust } of members) {
    const join = [...started.values()].slice(0, 1).map(({ address }) => address)
    started.set(tls.nodeId, await nodes.start(tls.nodeId, { tls, trust, membership, join, ...optionsOf(tls.nodeId) }))
  }
  await acquainted(...started.values())
  return { members, nodes, node: (id: string): DwcpNode => started.get(id) ?? expect.unreachable(id) }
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
  await node('guest').request('of-guest', count)

  for (const id of ['guest', 'guest-request']) await expect(node(id).migrate(`of-${id}`, 'op')).rejects.toThrow('admit it with --role send')
  await node('guest-send').migrate('of-guest-send', 'op')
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
