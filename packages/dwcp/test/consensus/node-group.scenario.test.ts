import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { type DwcpNode, formatAddress, type NodeOptions, startNode } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'

const QUICK = { electionTimeoutMs: 500, heartbeatMs: 50 }

async function home(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-node-group-'))
  onTestFinished(() => rm(directory, { recursive: true, force: true }))
  return directory
}

/**
 * Starts the nodes one after the other. Each gets the addresses of those before it; the earlier ones learn the later addresses over
 * their links.
 */
async function start(
  all: readonly Pick<NodeOptions, 'id' | 'dataDirectory' | 'group' | 'tls' | 'trust' | 'membership'>[],
): Promise<DwcpNode[]> {
  const started: DwcpNode[] = []
  for (const options of all) {
    const peers = Object.fromEntries(started.map(({ id, address }) => [id, formatAddress(address)]))
    const node = await startNode({ ...options, peers, ...(options.tls === undefined ? { plaintext: true } : {}) })
    onTestFinished(() => node.close())
    started.push(node)
  }
  return started
}

/** Returns the value that each node has under `key`. */
async function everywhere(nodes: readonly DwcpNode[], key: string): Promise<readonly (string | undefined)[]> {
  return Promise.all(
    nodes.map(async ({ kv }) => {
      const entry = await (await kv).get(key)
      return entry && new TextDecoder().decode(entry.value)
    }),
  )
}

test('nodes on loopback keep one store, also after all of them were started again', async () => {
  const root = await home()
  const members = ['a', 'b', 'c']
  const places = members.map((id) => ({ id, dataDirectory: join(root, id), group: { members, ...QUICK } }))
  const nodes = await start(places)
  for (const { id, kv } of nodes) await (await kv).put(`from/${id}`, id)
  for (const id of members) expect(await everywhere(nodes, `from/${id}`)).toEqual([id, id, id])
  await Promise.all(nodes.map((node) => node.close()))

  const again = await start(places)
  for (const id of members) expect(await everywhere(again, `from/${id}`)).toEqual([id, id, id])
})

test('nodes with identities of one cluster hear each other as members', async () => {
  const parties = await createCluster(60_000, 'b', 'c')
  const members = parties.map(({ identity }) => identity.nodeId)
  const nodes = await start(
    parties.map(({ home: membership, identity, trust }) => {
      return {
        id: identity.nodeId,
        dataDirectory: join(membership, 'node'),
        tls: identity,
        trust,
        membership,
        group: { members, ...QUICK },
      }
    }),
  )
  await (await nodes[0]?.kv)?.put('colour', 'red')
  expect(await everywhere(nodes, 'colour')).toEqual(['red', 'red', 'red'])
})

test('a node that is added later gets all that there is', async () => {
  const root = await home()
  const [first, second] = await start([
    { id: 'a', dataDirectory: join(root, 'a'), group: { members: ['a'], ...QUICK } },
    { id: 'b', dataDirectory: join(root, 'b'), group: { members: [], ...QUICK } },
  ])
  if (first === undefined || second === undefined) throw new RangeError('two')
  await (await first.kv).put('colour', 'red')
  await first.group.reconfigure({ add: ['b'] })
  expect(await everywhere([first, second], 'colour')).toEqual(['red', 'red'])
  expect(second.group.status().members.incoming).toEqual(['a', 'b'])
})

test('a node that cannot reach a majority closes in order, and tells who waits', async () => {
  const root = await home()
  const [node] = await start([{ id: 'a', dataDirectory: join(root, 'a'), group: { members: ['a', 'b', 'c'], ...QUICK } }])
  const waiting = node?.kv.catch((error: unknown) => error)
  await node?.close()
  expect(await waiting).toMatchObject({ code: 'ERR_ACP_CLOSED' })
})

/** Resolves when the node's workload is in `state`. */
async function until(node: DwcpNode, state: string): Promise<unknown> {
  const status = (): { readonly state: string } | undefined => node.workloads()[0]
  if (status()?.state !== state) for await (const _ of node.changes()) if (status()?.state === state) break
  return status()
}

test('a node that is declared dead and is not stops what it runs as soon as it hears of it', async () => {
  const root = await home()
  const members = ['a', 'b', 'c']
  const [a, b] = await start(members.map((id) => ({ id, dataDirectory: join(root, id), group: { members, ...QUICK } })))
  if (a === undefined || b === undefined) throw new RangeError('three')
  await b.run(await loadWorkload('hash-chain'), { id: 'w' })
  const workload = b.workload('w')
  expect(await a.ownership.declareNodeDead('b')).toBe(1)
  expect(await until(b, 'ended')).toMatchObject({ reason: '"b" was declared dead by "a"' })
  expect(await workload?.finished).toEqual({ kind: 'closed' })
  expect(await a.run(await loadWorkload('hash-chain'), { id: 'w' })).toMatchObject({ state: 'running', epoch: 2 })
})

test('workloads move inside a group, and neither into it nor out of it', async () => {
  const root = await home()
  const [a, other] = await start([
    { id: 'a', dataDirectory: join(root, 'a'), group: { members: ['a'], ...QUICK } },
    { id: 'other', dataDirectory: join(root, 'other') },
  ])
  if (a === undefined || other === undefined) throw new RangeError('two')
  await a.run(await loadWorkload('hash-chain'), { id: 'inside' })
  await other.run(await loadWorkload('hash-chain'), { id: 'outside' })
  await expect(a.migrate('inside', other.address)).rejects.toMatchObject({ code: 'ERR_CORE_NO_MEMBER' })
  await expect(other.migrate('outside', 'a')).rejects.toMatchObject({ details: { peerCode: 'ERR_CORE_NO_MEMBER' } })
  for (const node of [a, other]) expect(await until(node, 'running')).toMatchObject({ epoch: 1 })
})

test('a node that is cut off from its group ends with what it runs, and its next process tells the group', async () => {
  const root = await home()
  const members = ['a', 'b']
  const places = members.map((id) => ({ id, dataDirectory: join(root, id), group: { members, ...QUICK } }))
  const [a, b] = await start(places)
  await a?.run(await loadWorkload('hash-chain'), { id: 'w' })
  await b?.close()
  await a?.close()
  const again = await start(places)
  expect(await again[0]?.run(await loadWorkload('hash-chain'), { id: 'w' })).toMatchObject({ epoch: 2 })
})

test('a node without a group says so', async () => {
  const [node] = await start([{ id: 'a', dataDirectory: join(await home(), 'a') }])
  const refusal = expect.objectContaining({ code: 'ERR_CORE_NO_GROUP' })
  expect(() => node?.group).toThrow(refusal)
  expect(() => node?.kv).toThrow(refusal)
  expect(() => node?.ownership).toThrow(refusal)
})

test('members that were added find each other once the first one is gone, also after they were started again', async () => {
  const root = await home()
  const [a] = await start([{ id: 'a', dataDirectory: join(root, 'a'), group: { members: ['a'], ...QUICK } }])
  if (a === undefined) throw new RangeError('one')
  const startLater = async (id: string): Promise<DwcpNode> => {
    const peers = { a: formatAddress(a.address) }
    const node = await startNode({ id, dataDirectory: join(root, id), group: { members: [], ...QUICK }, peers, plaintext: true })
    onTestFinished(() => node.close())
    return node
  }
  const others = await Promise.all(['b', 'c'].map(startLater))
  await (await a.kv).put('colour', 'red')
  await a.group.reconfigure({ add: ['b', 'c'] })
  const book = (id: string): Promise<string> => readFile(join(root, id, 'ownership', 'addresses.json'), 'utf8')
  await expect.poll(() => book('b')).toContain('"c":')
  await expect.poll(() => book('c')).toContain('"b":')
  await a.close()
  expect(await everywhere(others, 'colour')).toEqual(['red', 'red'])
  await Promise.all(others.map((node) => node.close()))
  const again = await Promise.all(['b', 'c'].map(startLater))
  expect(await everywhere(again, 'colour')).toEqual(['red', 'red'])
})
