import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { checkEvidence } from '../../src/entries/consensus.ts'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { authoritySigner } from '../../src/entries/security.ts'
import { connectClient, type DwcpNode, formatAddress, type NodeGroupOptions, type NodeOptions, startNode } from '../../src/index.ts'
import { type ClusterMember, createCluster } from '../cluster.ts'
import { acquainted, states, TestNodes } from '../fleet/nodes.ts'

const QUICK = { electionTimeoutMs: 500, heartbeatMs: 50 }
const LIFETIME_MS = 3_600_000
const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)

/** Starts a member for each party. All join the first one, which has the authority. */
async function startAll(parties: readonly ClusterMember[], groupOf: (id: string) => NodeGroupOptions, options: Partial<NodeOptions> = {}) {
  const nodes = new TestNodes()
  const started = new Map<string, DwcpNode>()
  for (const { home: membership, identity: tls, trust } of parties) {
    const seeds = [...started.values()].slice(0, 1).map(({ address }) => address)
    started.set(
      tls.nodeId,
      await nodes.start(tls.nodeId, { ...options, tls, trust, membership, join: seeds, group: { ...groupOf(tls.nodeId), ...QUICK } }),
    )
  }
  await acquainted(...started.values())
  return (id: string): DwcpNode => started.get(id) ?? expect.unreachable(id)
}

async function cluster(...names: readonly string[]) {
  const parties = await createCluster(LIFETIME_MS, ...names)
  const [op = expect.unreachable()] = parties
  return { parties, op, members: ['op', ...names] }
}

test('members that do not trust each other share a store, locks, strong state and workloads', { timeout: 60_000 }, async () => {
  const { op, parties } = await cluster('guest1', 'guest2', 'guest3', 'visitor')
  const members = ['op', 'guest1', 'guest2', 'guest3']
  const visitor = parties[4] ?? expect.unreachable()
  const node = await startAll(parties.slice(0, 4), () => ({ members, protocol: 'auto' }), { rights: { send: 'anyone' } })
  const one = node('guest1')
  const two = node('guest2')
  const three = node('guest3')
  const lock = await (await one.kv).lock('turn')
  const next = (await two.kv).lock('turn')
  await (await one.kv).put('colour', 'red')
  await lock.release()
  expect((await next).token).toBeGreaterThan(lock.token)
  expect(text((await (await two.kv).get('colour'))?.value)).toBe('red')
  expect(two.group.status()).toMatchObject({ protocol: 'pbft', epoch: 1, evidence: [], primary: expect.any(String) })
  await one.state.map('prices').set('tea', 3, { consistency: 'strong' })
  expect(await three.state.map('prices').get('tea', { consistency: 'strong' })).toBe(3)

  await one.run(await loadWorkload('kv'), { id: 'store', durable: { replicas: 1, whenFewer: 'wait', takeOverMs: 500 } })
  await using client = await connectClient({
    nodes: members.map((id) => formatAddress(node(id).address)),
    tls: visitor.identity,
    id: 'visitor',
  })
  await client.request('store', kv.put('key', Buffer.from('kept')))
  await one.migrate('store', 'guest2')
  await client.request('store', kv.put('key', Buffer.from('moved')))
  await two.close()
  expect(text(kv.decode((await client.request('store', kv.get('key'), { timeoutMs: 40_000 })).payload).value)).toBe('moved')

  const sign = await authoritySigner(op.home, one.group.status().operators ?? [])
  const change = one.group.reconfigure({ protocol: 'raft', remove: ['guest2'] }, { sign })
  await expect(change).rejects.toThrow('Raft needs members of one trusted domain')
})

test('leases, strong state and workloads outlast switches, and the authority orders the one to Raft', { timeout: 60_000 }, async () => {
  const { members, op, parties } = await cluster('b', 'c', 'd')
  const node = await startAll(parties, () => ({ members, protocol: 'auto' }))
  const b = node('b')
  const c = node('c')
  const lock = await (await b.kv).lock('turn', { ttlMs: 30_000 })
  expect(b.group.status().protocol).toBe('raft')
  await b.run(await loadWorkload('kv'), { id: 'store', durable: { replicas: 1 } })
  await b.state.map('prices').set('tea', 3, { consistency: 'strong' })

  await Promise.all([c.group.reconfigure({ protocol: 'pbft' }), b.migrate('store', 'c')])
  expect(await c.state.map('prices').get('tea', { consistency: 'strong' })).toBe(3)
  await c.state.map('prices').set('tea', 4, { consistency: 'strong' })
  await expect(c.group.reconfigure({ protocol: 'raft' })).rejects.toMatchObject({ code: 'ERR_ACP_ORDER_NEEDED' })
  const sign = await authoritySigner(op.home, c.group.status().operators ?? [])
  await Promise.all([c.group.reconfigure({ protocol: 'raft' }, { sign }), c.migrate('store', 'd')])

  expect(await b.state.map('prices').get('tea', { consistency: 'strong' })).toBe(4)
  expect(b.group.status()).toMatchObject({ protocol: 'raft', epoch: 3 })
  expect(node('d').workloads()).toMatchObject([{ id: 'store', state: 'running' }])
  expect(lock.signal.aborted).toBe(false)
  expect((await (await c.kv).range({ prefix: 'lock/turn/' })).entries).toHaveLength(1)
})

test.runIf(IS_WHOLE)('under auto, a new member of the untrusted domain brings PBFT', { timeout: 60_000 }, async () => {
  const { parties } = await cluster('b', 'c', 'guest')
  const members = ['op', 'b', 'c']
  const node = await startAll(parties, () => ({ members, protocol: 'auto' }))
  await (await node('b').kv).put('colour', 'red')
  await node('b').group.reconfigure({ add: ['guest'] })
  expect(text((await (await node('guest').kv).get('colour'))?.value)).toBe('red')
  expect(node('guest').group.status()).toMatchObject({ protocol: 'pbft', members: { incoming: ['b', 'c', 'guest', 'op'] } })
})

test.runIf(IS_WHOLE)(
  'a member that is restored from an old copy contradicts itself, and the others exclude it',
  { timeout: 60_000 },
  async () => {
    const nodes = new TestNodes()
    const group = { members: ['a', 'b', 'c', 'd'], protocol: 'pbft', ...QUICK } as const
    const a = await nodes.start('a', { group })
    const options: Partial<NodeOptions> = { group, join: [a.address] }
    const others = await Promise.all(['b', 'c', 'd'].map((id) => nodes.start(id, options)))
    await Promise.all(others.map(async (node) => (await node.kv).put('colour', node.id)))
    await Promise.all(others.map((node) => node.close()))
    const log = join(nodes.home, 'd', 'consensus')
    const copy = join(nodes.home, 'copy')
    await cp(log, copy, { recursive: true })
    // Without a quorum, "a" keeps the requests of one start, and the next start signs others under the same numbers.
    while (a.group.status().evidence?.length === 0) {
      await rm(log, { recursive: true })
      await cp(copy, log, { recursive: true })
      await using d = await nodes.start('d', options)
      await d.group.startNextEpoch(group.members, { reason: crypto.randomUUID(), signal: AbortSignal.timeout(700) }).catch(() => undefined)
    }
    const { proof, key } = a.group.status().evidence?.[0] ?? expect.unreachable()
    const [b] = await Promise.all(['b', 'c', 'd'].map((id) => nodes.start(id, { group, peers: { a: a.address } })))
    expect(checkEvidence(proof)).toMatchObject({ member: 'd', key })
    await eventually(() => expect([a, b].map((node) => node && states(node))).toEqual(Array(2).fill('a alive, b alive, c alive')))
    await a.state.map('prices').set('tea', 3, { consistency: 'strong' })
    expect(await b?.state.map('prices').get('tea', { consistency: 'strong' })).toBe(3)
  },
)

test('PBFT with three members is refused, with the reason', async () => {
  const group = { members: ['a', 'b', 'c'], protocol: 'pbft' } as const
  const start = startNode({ id: 'a', dataDirectory: new TestNodes().home, plaintext: true, group })
  await expect(start).rejects.toThrow('at least 4 members')
})
