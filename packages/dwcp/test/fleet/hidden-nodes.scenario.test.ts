import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createHostingMemoryDriver, eventually } from '@dwcp/compliance'
import { silentLogger } from '@dwcp/interface'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { type ClientOptions, connectClient, type DwcpClient, type DwcpNode, type NodeOptions } from '../../src/index.ts'
import { Chain } from '../client/chain.ts'
import { hidden, identities, MOVE } from './hidden-nodes.ts'
import { acquainted, TestNodes } from './nodes.ts'

vi.setConfig({ testTimeout: 300_000 })

const module = await loadWorkload('kv')

async function clientOf(node: DwcpNode, security: Partial<ClientOptions>): Promise<DwcpClient> {
  const client = await connectClient({ ...security, nodes: [node.address] })
  onTestFinished(() => client.close())
  return client
}

/** The homes that a node has saved in its address book. */
const savedHomes = async (nodes: TestNodes, id: string): Promise<unknown> =>
  JSON.parse(await readFile(join(nodes.home, id, 'ownership', 'addresses.json'), 'utf8')).homes

test('two hidden members run, move and keep a workload, also after their relay has restarted', async () => {
  const as = await identities('a', 'b', 'app')
  const nodes = new TestNodes()
  const listen = { host: '127.0.0.1', port: await reservePort() }
  const group = { members: ['op', 'a', 'b'] }
  const startRelay = (): Promise<DwcpNode> => nodes.start('op', { ...as('op'), listen, group })
  const startHidden = async (id: string): Promise<DwcpNode> => nodes.start(id, { ...as(id), ...(await hidden()), join: [listen], group })
  const [first, a, b] = await Promise.all([startRelay(), startHidden('a'), startHidden('b')])
  let relay = first
  await acquainted(relay, a, b)
  await eventually(() => a.run(module, { id: 'store', on: 'b', durable: { replicas: 2 } }))
  await eventually(() => expect(b.workloads()[0]?.durable?.keepers.toSorted()).toEqual(['a', 'b', 'op']))
  const client = await clientOf(relay, as('app'))
  const chains = [new Chain(client, { open: 4 }), new Chain(a, { open: 4 })]
  const advance = (): Promise<unknown> => Promise.all(chains.map((chain) => chain.advance()))
  // A keeper may have taken over meanwhile, so the move begins wherever the workload is.
  const moveTo = (target: string): Promise<void> =>
    eventually(async () => {
      const { node: owner } = await client.request('store', kv.count())
      if (owner !== target) await [relay, a, b].find(({ id }) => id === owner)?.migrate('store', target, MOVE)
      expect((await client.request('store', kv.count())).node).toBe(target)
    })
  await advance()
  await moveTo('a')
  await advance()

  await relay.close()
  relay = await startRelay()
  await advance()
  await moveTo('b')
  await Promise.all(chains.map((chain) => chain.finish()))
  expect(nodes.warnings.filter((warning) => /announces|cannot dial this one/.test(warning))).toEqual([])
})

test('a hidden node finds a second home, through which a client reaches it when the first is gone', async () => {
  const as = await identities('second', 'door', 'a', 'app')
  const nodes = new TestNodes()
  const first = await nodes.start('op', as('op'))
  const second = await nodes.start('second', { ...as('second'), join: [first.address] })
  const door = await nodes.start('door', { ...as('door'), join: [first.address], relay: false })
  const a = await nodes.start('a', { ...as('a'), ...(await hidden()), join: [first.address] })
  await acquainted(first, second, door, a)
  // The nodes that can be dialled have no homes.
  await eventually(async () => expect(await savedHomes(nodes, 'door')).toEqual({ a: ['op', 'second'] }))
  await a.run(module, { id: 'store' })
  await first.close()
  const client = await clientOf(door, as('app'))
  expect((await client.request('store', kv.count(), { timeoutMs: 60_000 })).node).toBe('a')
})

test('a hidden node is known as such although it learns that while it still starts', async () => {
  const as = await identities('a')
  const nodes = new TestNodes()
  const relay = await nodes.start('op', as('op'))
  // A node lists the disks of its drivers after gossip has begun. Its group dials the relay meanwhile.
  const homes = Promise.withResolvers<void>()
  const disks = { list: () => homes.promise.then(() => []), find: async () => undefined }
  const logger = { ...silentLogger, info: (_: unknown, text: string) => void (text.includes('reached through') && homes.resolve()) }
  const drivers = [{ ...createHostingMemoryDriver({ host: new Map() }), disks } as never]
  await nodes.start('a', {
    ...as('a'),
    ...(await hidden()),
    peers: { op: relay.address },
    group: { members: ['a', 'op'] },
    drivers,
    logger,
  })
  await eventually(() => expect(relay.fleet.nodes()[0]).toMatchObject({ id: 'a', state: 'alive', isHidden: true }))
})

test('a group of hidden members finds together from its address books', async () => {
  const as = await identities('a', 'b')
  const nodes = new TestNodes()
  const relay = await nodes.start('op', as('op'))
  const options = { a: { ...as('a'), ...(await hidden()) }, b: { ...as('b'), ...(await hidden()) } }
  const start = (more: Partial<NodeOptions>): Promise<DwcpNode[]> =>
    Promise.all(Object.entries(options).map(([id, own]) => nodes.start(id, { ...own, group: { members: ['a', 'b'] }, ...more })))
  const former = await start({ join: [relay.address] })
  await eventually(async () => expect([await savedHomes(nodes, 'a'), await savedHomes(nodes, 'b')]).toEqual([{ b: ['op'] }, { a: ['op'] }]))
  await Promise.all([...former, relay].map((node) => node.close()))

  await nodes.start('op', { ...as('op'), listen: relay.address })
  const [a, b] = await start({})
  await (await a?.kv)?.put('key', 'value')
  expect(await (await b?.kv)?.get('key')).toBeDefined()
})

test('a relay serves only those who keep the right', async () => {
  const as = await identities('a', 'app', 'guest-request')
  const nodes = new TestNodes()
  const relay = await nodes.start('op', { ...as('op'), rights: { relay: 'trusted' } })
  const a = await nodes.start('a', { ...as('a'), ...(await hidden()), join: [relay.address] })
  await a.run(module, { id: 'store' })
  expect((await (await clientOf(relay, as('app'))).request('store', kv.count())).node).toBe('a')
  const guest = await clientOf(relay, as('guest-request'))
  await eventually(() => expect(guest.request('store', kv.count(), { timeoutMs: 1000 })).rejects.toThrow('"op" does not relay to "a"'))
})

test.each<readonly [string, Partial<NodeOptions> | undefined]>([
  ['a relay needs TLS', undefined],
  ['it reaches no relay', { relay: false }],
  ['it reaches no relay', { rights: { relay: 'nobody' } }],
])('a hidden node is told that %s, if its seed has %j', async (reason, options) => {
  const as = options ? await identities('a') : () => ({})
  const nodes = new TestNodes()
  const seed = await nodes.start('op', { ...as('op'), ...options })
  await nodes.start('a', { ...as('a'), ...(await hidden()), join: [seed.address] })
  const warning = new RegExp(`^a: other nodes cannot dial this one at 127.0.0.1:\\d+, and ${reason}`)
  await eventually(() => expect(nodes.warnings).toContainEqual(expect.stringMatching(warning)))
})

test('a node whose name is a loopback address on its host says so, also once it has a home', async () => {
  const as = await identities('a')
  const nodes = new TestNodes()
  const relay = await nodes.start('op', as('op'))
  // To the resolver this is a name of 127.0.0.1.
  const a = await nodes.start('a', { ...as('a'), ...(await hidden()), listen: { host: '127.1', port: 0 }, join: [relay.address] })
  await eventually(async () => expect(await savedHomes(nodes, 'op')).toHaveProperty('a'))
  const problem = expect.objectContaining({ message: expect.stringMatching(/^a: 127\.1 is the loopback address/) })
  await eventually(async () => expect(await a.operations.call('status')).toMatchObject({ problems: [problem] }))
})
