import { availableParallelism } from 'node:os'
import { startMembership } from '@dwcp/acp/swim'
import { createTransport } from '@dwcp/amst'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { decode, encode } from '@msgpack/msgpack'
import { describe, expect, test, vi } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { connectClient, type FleetChange, type FleetMember, formatAddress, type NodeOptions } from '../../src/index.ts'
import { chooseHost } from '../../src/links/advertised-address.ts'
import { createPeerList } from '../../src/links/peer-directory.ts'
import { chooseNode } from '../../src/scheduling/choose-node.ts'
import { createCluster } from '../cluster.ts'
import { openRelay } from '../group/relay.ts'
import { acquainted, places, states, TestNodes } from './nodes.ts'

vi.setConfig({ testTimeout: 90_000 })

const module = await loadWorkload('kv')
const MIB = 2 ** 20
const memory = (mebibytes: number): { readonly memoryBytes: number } => ({ memoryBytes: mebibytes * MIB })
const code = (expected: string): object => ({ code: expected })

describe('membership', () => {
  test('one address finds everybody, also nodes with peers; a node that closes is gone, and finds back without any address', async () => {
    const nodes = new TestNodes()
    const a = await nodes.start('a', { labels: { disk: 'ssd' }, capacity: memory(512) })
    const b = await nodes.start('b', { peers: { a: a.address }, mode: 'auto' })
    const changes: FleetChange[] = []
    const following = (async () => {
      for await (const change of b.fleet.changes()) changes.push(change)
    })()
    const c = await nodes.start('c', { join: [formatAddress(a.address)] })
    await acquainted(a, b, c)
    const capacity = { cpuMilli: 1000 * availableParallelism(), ...memory(512) }
    expect(c.fleet.nodes()[0]).toMatchObject({ address: a.address, mode: 'datacenter', capacity, free: capacity, labels: { disk: 'ssd' } })
    expect(c.fleet.nodes().map(({ version }) => version)).toEqual(Array(3).fill(expect.stringMatching(/^\d+\.\d+\.\d+/)))
    // Gossip alone causes neither probes nor parallel streams.
    expect(b.links('a')).toMatchObject([{ samples: 0, streams: 1 }])
    await eventually(() => expect(b.fleet.links()).toMatchObject([{ from: 'c', to: 'a' }]))

    await c.run(module, { id: 'store' })
    await eventually(() => expect(places(b)).toEqual(['store on c']))
    await c.close()
    await eventually(() => expect(states(b)).toBe('a alive, b alive, c gone'))
    expect(places(b)).toEqual([])
    expect(['a', 'b', 'c', 'unknown'].flatMap((id) => b.fleet.nodes(id))).toEqual(b.fleet.nodes())
    const again = await nodes.start('c', { listen: { port: await reservePort() } })
    await acquainted(a, b, again)
    await eventually(() => expect(places(b)).toEqual([]))
    for (const node of [a, b, again]) await node.close()
    await following
    expect(changes).toEqual(expect.arrayContaining(['nodes', 'workloads', 'links'].map((kind) => ({ kind, node: 'c' }))))
    expect(nodes.warnings).toEqual([])
  })

  test('a node joins one that starts later, and never one of another fleet', async () => {
    const nodes = new TestNodes()
    const listen = { host: '127.0.0.1', port: await reservePort() }
    const b = await nodes.start('b', { join: [listen] })
    const a = await nodes.start('a', { listen, join: [listen] })
    expect(nodes.warnings).toEqual([expect.stringContaining('b: could not join at')])
    const other = await nodes.start('other', { join: [listen], cluster: 'lab' })
    await acquainted(a, b)
    await eventually(() => expect(nodes.warnings).toContainEqual(expect.stringContaining('other: a is in the fleet "dwcp"')))
    expect([states(a), states(other)]).toEqual(['a alive, b alive', 'other alive'])
  })

  test('a node that is older than 3.4.0 is refused with the way through that version, until it is upgraded', async () => {
    const nodes = new TestNodes()
    const a = await nodes.start('a')
    await using old = await createTransport({
      self: 'old',
      plaintext: true,
      listen: { host: '127.0.0.1' },
      directory: createPeerList({ a: a.address }),
    })
    const room = { cpuMilli: 1000, memoryBytes: 2 ** 30 }
    const roles = { isDraining: false, isInGroup: false, hasJoined: true }
    const metadataOf = (level: number, version: string) => encode({ capacity: room, free: room, labels: {}, ...roles, level, version })
    const address = `127.0.0.1:${old.address?.port}`
    await using gossip = startMembership(old, { fleet: 'dwcp', address, metadata: metadataOf(45, '3.3.0') })
    gossip.join('a')
    old.send('a', 'fleet', Buffer.from('dwcp'))
    old.send('a', 'address', Buffer.from(address))
    const way = 'old runs 3.3.0, and this version works only with nodes of 3.4.0 and later. Upgrade all nodes to 3.4.0 first'
    await eventually(() => expect(nodes.warnings).toContainEqual(expect.stringContaining(way)))
    const refusal = { code: 'ERR_CORE_OLDER_NODE', message: expect.stringContaining(way) }
    await a.run(module, { id: 'w' })
    await expect(a.migrate('w', 'old')).rejects.toMatchObject(refusal)
    await expect(a.run(module, { on: 'old' })).rejects.toMatchObject(refusal)
    await expect(old.sendObject('a', 'images', new Uint8Array(1), { class: 'migration' })).rejects.toThrow(way)

    const answers: string[] = []
    old.receive('fleet-calls', (_from, bytes) => answers.push(Object(decode(bytes)).id))
    const ask = (id: string) => old.send('a', 'fleet-calls', encode({ kind: 'poll', id }))
    ask('before')
    gossip.update({ metadata: metadataOf(49, '3.4.0') })
    await eventually(() => expect(ask('after') && answers).toContain('after'))
    expect(answers).not.toContain('before')
  })

  test('options that cannot work are refused at the start', async () => {
    const nodes = new TestNodes()
    const wrong: readonly (readonly [Partial<NodeOptions>, string])[] = [
      [{ join: ['east'] }, 'is no address'],
      [{ advertise: '0.0.0.0' }, 'no other node can connect'],
      [{ capacity: { cpuMilli: -1 } }, 'capacity.cpuMilli is -1'],
      [{ labels: { a: 'x'.repeat(505) } }, 'at most 512 bytes'],
      [{ cluster: '' }, '1 to 255 bytes'],
    ]
    for (const [options, message] of wrong) await expect(nodes.start('a', options)).rejects.toThrow(message)
    const a = await nodes.start('a', { advertise: 'localhost', labels: { a: 'x'.repeat(504) } })
    expect(a.fleet.nodes()[0]?.address).toEqual({ host: 'localhost', port: a.address.port })
  })

  test('a node on all addresses announces the one near its contacts, or its only one, and knows when it guesses', () => {
    const interfaces = ['127.0.0.1', '192.0.2.1', '198.51.100.7'].map((address, at) => ({
      address,
      cidr: `${address}/24`,
      internal: at === 0,
    }))
    expect(chooseHost([{ host: '198.51.100.9', port: 1 }], interfaces)).toEqual({ host: '198.51.100.7', isGuess: false })
    expect(chooseHost([], interfaces.slice(0, 2))).toEqual({ host: '192.0.2.1', isGuess: false })
    expect(chooseHost([], interfaces)).toEqual({ host: '192.0.2.1', isGuess: true })
    expect(chooseHost([], [])).toEqual({ host: '127.0.0.1', isGuess: true })
  })
})

describe('placement', () => {
  test('auto starts and moves a workload where it fits, its demand moves along, and a client finds it through any node', async () => {
    const [a, b, c] = await new TestNodes().three({ capacity: memory(100) }, { capacity: memory(300) }, { capacity: memory(400) })
    c.fleet.setDraining(true)
    await eventually(() => expect(a.fleet.nodes()[2]?.isDraining).toBe(true))
    const { owner, placement } = await a.run(module, { id: 'store', on: 'auto', demand: memory(200) })
    expect(owner).toBe('b')
    expect(placement?.refused).toEqual({ a: 'it has 100 of the 200 MiB of memory needed', c: 'it is draining' })
    await using client = await connectClient({ nodes: [formatAddress(c.address)], plaintext: true })
    expect((await client.request('store', kv.put('key', Uint8Array.of(7)))).node).toBe('b')
    await expect(client.request('other', kv.get('key'))).rejects.toMatchObject(code('ERR_CORE_UNKNOWN_WORKLOAD'))
    for (const to of ['auto', 'a', 'c']) await expect(b.migrate('store', to)).rejects.toMatchObject(code('ERR_CORE_NO_ROOM'))
    await expect(a.fleet.migrate('store', 'nobody')).rejects.toMatchObject(code('ERR_CORE_UNKNOWN_NODE'))

    c.fleet.setDraining(false)
    await eventually(() => expect(b.fleet.nodes()[2]?.isDraining).toBe(false))
    expect(await a.fleet.migrate('store', 'auto')).toMatchObject({
      from: 'b',
      to: 'c',
      placement: { reason: expect.stringContaining('only node') },
    })
    await eventually(() => expect(a.fleet.nodes().map(({ free }) => free?.memoryBytes)).toEqual([100 * MIB, 300 * MIB, 200 * MIB]))
    await eventually(() => expect(a.fleet.workloads()).toMatchObject([{ id: 'store', node: 'c', from: 'b', demand: memory(200) }]))
    await eventually(() => expect(b.links('c')[0]?.streams).toBeGreaterThan(1))
    expect(kv.decode((await client.request('store', kv.get('key'))).payload)).toMatchObject({ value: Uint8Array.of(7) })

    // Gossip still names c, and the client remembers a higher epoch.
    await c.end('store')
    await a.run(module, { id: 'store' })
    expect((await client.request('store', kv.get('key'))).node).toBe('a')
  })

  test('runs at the same moment overbook no node and share no name', async () => {
    const all = await new TestNodes().three({ capacity: memory(0) }, { capacity: memory(150) }, { capacity: memory(150) })
    const [, b, c] = all
    const outcomes = async (runs: readonly Promise<{ readonly owner?: string }>[]): Promise<readonly string[]> =>
      (await Promise.allSettled(runs)).map((run) => String(run.status === 'fulfilled' ? run.value.owner : run.reason.code)).sort()
    expect(await outcomes(all.map((node) => node.run(module, { on: 'auto', demand: memory(100) })))).toEqual(['ERR_CORE_NO_ROOM', 'b', 'c'])
    expect(await outcomes([b, c].map((node) => node.run(module, { id: 'one' })))).toEqual(['ERR_OWNERSHIP_EPOCH', 'b'])
    await expect(b.run(module, { id: 'one', on: 'c' })).rejects.toThrow('it is on b')
  })

  test('a module that cannot run, a missing label and an unknown node are refused, and reserve nothing', async () => {
    const [a, b] = await new TestNodes().three({}, { wasm: { maxModuleBytes: 100 }, capacity: memory(10) })
    for (const bytes of [8, 100_000])
      await expect(a.run(new Uint8Array(bytes), { on: 'b', demand: memory(10) })).rejects.toMatchObject(code('ERR_MIGRATION_UNSUPPORTED'))
    expect(b.fleet.nodes()[1]?.free).toMatchObject(memory(10))
    await expect(a.run(module, { on: 'auto', nodeLabels: { disk: 'ssd' } })).rejects.toThrow('c: it lacks the label disk=ssd')
    await expect(a.run(module, { on: 'd' })).rejects.toMatchObject(code('ERR_CORE_UNKNOWN_NODE'))
    await expect(a.fleet.migrate('none', 'b')).rejects.toMatchObject(code('ERR_CORE_UNKNOWN_WORKLOAD'))
  })

  test('a workload starts once if the connection is cut while its module travels, and again before the answer', async () => {
    const nodes = new TestNodes()
    const b = await nodes.start('b')
    let cutAtBytes = Number.POSITIVE_INFINITY
    let cuts = 0
    const cut = (): void => {
      cutAtBytes = Number.POSITIVE_INFINITY
      cuts++
      relay.cut()
    }
    await using relay = await openRelay(b.address.port, () => relay.passedBytes > cutAtBytes && cut())
    // b is told an address at which nothing listens, so that all connections pass the relay.
    const a = await nodes.start('a', { peers: { b: `127.0.0.1:${relay.port}` }, advertise: `127.0.0.1:${await reservePort()}` })
    await acquainted(a, b)
    const started = (async () => {
      for await (const { kind } of b.changes()) if (kind === 'workload') return cut()
    })()
    cutAtBytes = relay.passedBytes + 100_000
    // This appends a custom section of 2 MiB.
    const long = Buffer.concat([module, Uint8Array.of(0, 0x80, 0x80, 0x80, 1), new Uint8Array(2 * MIB)])
    expect(await a.run(long, { id: 'store', on: 'b' })).toMatchObject({ owner: 'b', epoch: 1 })
    await started
    expect([cuts, b.workloads()]).toMatchObject([2, [{ id: 'store', state: 'running', epoch: 1 }]])
  })

  test('a name is refused while it is not known whether another node has started it', async () => {
    const [a, b] = await new TestNodes().three()
    const giveUp = new AbortController()
    const started = (async () => {
      for await (const { kind } of b.changes()) if (kind === 'workload') return giveUp.abort(new Error('too slow'))
    })()
    await expect(a.run(module, { id: 'store', on: 'b', signal: giveUp.signal })).rejects.toThrow('too slow')
    await started
    await b.close()
    await expect(a.run(module, { id: 'store', on: 'auto' })).rejects.toThrow('it was sent to b, which does not say whether it runs there')
  })

  test('other nodes see a migration while it is in progress', async () => {
    const nodes = new TestNodes()
    const a = await nodes.start('a', { peers: { away: `127.0.0.1:${await reservePort()}` } })
    const b = await nodes.start('b', { join: [a.address] })
    await a.run(module, { id: 'store' })
    await eventually(() => expect(places(b)).toEqual(['store on a']))
    const giveUp = new AbortController()
    const moving = a.migrate('store', 'away', { signal: giveUp.signal }).catch(() => undefined)
    await eventually(() => expect(b.fleet.workloads()[0]?.migration).toMatchObject({ to: 'away', phase: 'preparing' }))
    giveUp.abort()
    await moving
    await eventually(() => expect(b.fleet.workloads().map(({ migration }) => migration)).toEqual([undefined]))
  })

  test('a peer that is named auto gets what is sent to it', async () => {
    const nodes = new TestNodes()
    const auto = await nodes.start('auto')
    const a = await nodes.start('a', { peers: { auto: auto.address } })
    await a.run(module, { id: 'store' })
    const { to, placement } = await a.migrate('store', 'auto')
    expect([to, placement]).toEqual(['auto', undefined])
  })

  test('auto keeps workloads on their side of a group', async () => {
    const [a, b] = await new TestNodes().three(
      { group: { members: ['a'] }, capacity: memory(0) },
      { capacity: memory(0) },
      { capacity: memory(0) },
    )
    await expect(a.run(module, { on: 'auto' })).rejects.toThrow('a: it is full; b: it is not in the group')
    await expect(b.run(module, { on: 'auto' })).rejects.toThrow('a: it is in a group; b: it is full')
    await expect(a.run(module, { on: 'b' })).rejects.toMatchObject(code('ERR_CORE_NO_MEMBER'))
  })

  test('suspect and excluded nodes get nothing, and a good reputation wins', () => {
    const room = { cpuMilli: 1000, ...memory(100) }
    const plain = {
      state: 'alive',
      isSelf: false,
      gossips: true,
      capacity: room,
      free: room,
      labels: {},
      isDraining: false,
      reputation: 1,
    } as const
    const members: FleetMember[] = [
      { ...plain, id: 'a', state: 'suspect' },
      { ...plain, id: 'b', reputation: 0 },
      { ...plain, id: 'c', reputation: 0.5 },
      { ...plain, id: 'd' },
    ]
    const choice = chooseNode({ placesOf: () => [] }, { workload: 'w', needs: { demand: room, nodeLabels: {} } }, members, () => undefined)
    expect(choice).toMatchObject({ node: 'd', refused: { a: 'it is suspect', b: 'it is excluded' } })
  })
})

test('over TLS, nodes that never met find each other, and only those of the trusted domain give orders', async () => {
  const members = await createCluster(7 * 24 * 3_600_000, 'a', 'guest')
  const nodes = new TestNodes()
  const [first, second, third] = members.map(({ home, identity, trust }) => ({ tls: identity, trust, membership: home }))
  await expect(nodes.start('op', { ...first, cluster: 'other' })).rejects.toThrow('the trust store names the fleet "lab"')
  const op = await nodes.start('op', { ...first, rights: { send: 'anyone' } })
  const a = await nodes.start('a', { ...second, join: [op.address] })
  const guest = await nodes.start('guest', { ...third, join: [op.address] })
  await acquainted(op, a, guest)
  expect(guest.fleet.name).toBe('lab')
  await a.run(module, { id: 'store', on: 'guest' })
  await a.fleet.migrate('store', 'op')
  await eventually(() => expect(places(a)).toEqual(['store on op']))
  await expect(guest.run(module, { on: 'a' })).rejects.toMatchObject(code('ERR_CORE_DENIED'))
  await expect(guest.fleet.migrate('store', 'guest')).rejects.toMatchObject(code('ERR_CORE_DENIED'))
  expect(a.workloads()).toEqual([])
})
