import { createHash } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type AmstTransport, createTransport } from '@dwcp/amst'
import { type ByteSource, type PeerTrust, silentLogger } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import { StatementIndex } from '../src/certificates/statement-index.ts'
import { loadWorkload } from '../src/entries/samples.ts'
import { enroll, openIdentity, revokeMember, rotateAuthority } from '../src/entries/security.ts'
import { type DwcpNode, formatAddress, type NodeOptions, startNode } from '../src/index.ts'
import type { Health } from '../src/workloads/health-types.ts'
import { admitCrowd, type ClusterMember, createAcquaintedCluster, createCluster } from './cluster.ts'

async function node({ home, identity, trust }: ClusterMember, more: Partial<NodeOptions> = {}): Promise<DwcpNode> {
  const started = await startNode({
    id: identity.nodeId,
    dataDirectory: join(home, 'node'),
    tls: identity,
    trust,
    membership: home,
    ...more,
  })
  onTestFinished(() => started.close())
  return started
}

/** Starts a node in a fleet of its own, so that gossip connects it to nobody. */
async function loner({ home, identity, trust }: ClusterMember): Promise<DwcpNode> {
  const unnamed: PeerTrust = { authenticate: (...chain) => trust.authenticate(...chain), changes: () => trust.changes() }
  return node({ home, identity, trust }, { trust: unnamed, cluster: identity.nodeId })
}

/** Connects as a member whose messages the test writes itself. */
async function stranger({ identity, trust }: ClusterMember, at: DwcpNode): Promise<AmstTransport> {
  const directory = { lookup: () => [at.address], async *changes(): AsyncGenerator<string> {} }
  const transport = await createTransport({ self: identity.nodeId, directory, tls: identity, trust })
  onTestFinished(() => transport.close())
  return transport
}

const members = ({ trust }: ClusterMember): readonly string[] => trust.list().members.map(({ nodeId }) => nodeId)
const revoked = ({ trust }: ClusterMember): readonly string[] => trust.list().revoked.map(({ nodeId }) => nodeId)
const DAY_MS = 24 * 3600 * 1000
const POLL = { timeout: 10_000, interval: 20 }

test('who is admitted, revoked or a new authority is known to nodes that never met the operator, and the revoked are cut off', {
  timeout: 60_000,
}, async () => {
  const [op, a, b, c] = await createCluster(7 * DAY_MS, 'a', 'b', 'c')
  if (!op || !a || !b || !c) throw new RangeError('four')
  expect(members(a)).toEqual(['op', 'a'])
  const first = await node(op)
  const second = await node(a)
  const third = await loner(b)
  await first.run(await loadWorkload('kv'), { id: 'w' })
  await first.migrate('w', second.address)
  await vi.waitFor(() => expect(members(a)).toEqual(['op', 'a', 'b', 'c']), POLL)
  await second.migrate('w', third.address)
  await vi.waitFor(() => expect(members(b)).toContain('c'), POLL)
  const met = await stranger(c, third)
  expect(met.send('b', 'hello', Uint8Array.of(1))).toBe(true)
  await vi.waitFor(() => expect(third.links().find(({ peer }) => peer === 'c')).toMatchObject({ up: true }), POLL)

  await revokeMember(op.home, 'c')
  await vi.waitFor(() => expect(revoked(b)).toEqual(['c']), POLL)
  await vi.waitFor(() => expect(third.links().find(({ peer }) => peer === 'c')).toMatchObject({ up: false }), POLL)
  expect(third.links().map(({ peer }) => peer)).not.toContain('op')

  await rotateAuthority(op.home)
  await vi.waitFor(() => expect(b.trust.authorities()).toEqual(op.trust.authorities()), POLL)
  expect(b.trust.authorities()).toHaveLength(2)
  expect(second.links().every(({ peer, up }) => up || peer === 'c')).toBe(true)
})

test('a node that is gone is a problem until it is revoked', async () => {
  const [op, a] = await createCluster(7 * DAY_MS, 'a')
  if (!op || !a) throw new RangeError('two')
  const first = await node(op)
  const second = await node(a, { join: [first.address] })
  await vi.waitFor(() => expect(first.fleet.nodes('a')).toMatchObject([{ state: 'alive' }]), POLL)
  await second.close()
  const missed = async () => ((await first.operations.call('fleet')) as Health).problems.filter(({ kind }) => kind === 'node')
  await vi.waitFor(async () => expect(await missed()).toMatchObject([{ node: 'a' }]), POLL)
  await revokeMember(op.home, 'a')
  await vi.waitFor(async () => expect(await missed()).toEqual([]), POLL)
})

test('who was let in by a token, and signed for only later, is known to the others too', async () => {
  const [op, a] = await createCluster(7 * DAY_MS, 'a')
  if (!op || !a) throw new RangeError('two')
  using joining = await openIdentity(join(op.home, '..', 'b'), { nodeId: 'b' })
  const request = await joining.joinRequest((await op.trust.invite()).token)
  await op.trust.admit(request)
  const first = await node(op)
  const second = await node(a)
  await first.run(await loadWorkload('kv'), { id: 'w' })
  await first.migrate('w', second.address)
  expect(members(a)).toEqual(['op', 'a'])
  await enroll(op.home, request)
  await vi.waitFor(() => expect(members(a)).toEqual(['op', 'a', 'b']), POLL)
})

test('a revocation that finds the disk full takes effect when there is room', async () => {
  const [op, a] = await createCluster(7 * DAY_MS, 'a', 'b')
  if (!op || !a) throw new RangeError('two')
  const first = await node(op)
  const errors: string[] = []
  await revokeMember(op.home, 'b')
  const accept = vi.spyOn(Object.getPrototypeOf(a.trust), 'accept')
  onTestFinished(() => accept.mockRestore())
  accept.mockRejectedValue(Object.assign(new Error('no space left on device'), { code: 'ENOSPC' }))
  await node(a, { join: [formatAddress(first.address)], logger: { ...silentLogger, error: (_, text) => void errors.push(text) } })
  await vi.waitFor(() => expect(errors).toContain('new members and revocations wait until the disk has room'), POLL)
  accept.mockRestore()
  await vi.waitFor(() => expect(revoked(a)).toEqual(['b']), POLL)
})

test('a newcomer takes part in gossip only when it knows all statements', async () => {
  const [op, a] = await createCluster(7 * DAY_MS, 'a', 'b')
  if (!op || !a) throw new RangeError('two')
  const first = await node(op)
  const known: (readonly string[])[] = []
  const watching = (async () => {
    for await (const _ of first.fleet.changes()) if (first.fleet.nodes().length > 1) return known.push(members(a))
  })()
  await node(a, { join: [formatAddress(first.address)] })
  await watching
  expect(known).toEqual([['op', 'a', 'b']])
})

test('a certificate is renewed by the peer that has the authority, before it ends, and no link goes down', async () => {
  const [op, a] = await createCluster(60_000, 'a')
  if (!op || !a) throw new RangeError('two')
  const first = await node(op)
  const second = await node(a)
  const former = a.identity.certificate()
  await first.run(await loadWorkload('kv'), { id: 'w' })
  await first.migrate('w', second.address)
  // The short session that asked for the node's name has ended by now.
  const downs: string[] = []
  const watching = (async () => {
    for await (const change of second.changes()) if (change.kind === 'link' && second.links().some(({ up }) => !up)) downs.push(change.peer)
  })()
  await vi.waitFor(() => expect(a.identity.certificate()?.serial).not.toBe(former?.serial), POLL)
  expect((a.identity.certificate()?.notAfterMs ?? 0) - Date.now()).toBeGreaterThan(6 * DAY_MS)
  await second.migrate('w', 'op')
  expect(downs).toEqual([])
  await second.close()
  await watching
})

test('a member that lies, floods or asks for what is not its own gets nothing, and harms nobody', { timeout: 60_000 }, async () => {
  const [op, a, b] = await createCluster(60_000, 'a', 'b')
  if (!op || !a || !b) throw new RangeError('three')
  const first = await node(op)
  const liar = await stranger(b, first)
  const before = { statements: op.trust.statements(), issued: op.trust.list() }
  const say = (channel: string, object: ByteSource): Promise<unknown> => liar.sendObject('op', channel, object, { class: 'sync' })
  const [statement = ''] = op.trust.statements()
  for (const forged of [
    Buffer.from('no statement'),
    Buffer.from(`${statement.slice(0, -4)}AAAA`),
    Buffer.from(Array.from({ length: 40_001 }, () => statement).join('\n')),
    Buffer.alloc((32 << 20) + 1),
  ]) {
    await expect(say('trust-statements', forged)).rejects.toMatchObject({ code: expect.stringMatching(/^ERR_AMST_/) })
  }
  await expect(say('certificate-request', Buffer.from(await a.identity.request()))).rejects.toThrow('only for its own name and key')
  await expect(say('certificate-request', Buffer.alloc(5000))).rejects.toThrow('rejected the object')
  await expect(say('certificate', Buffer.from('a bundle'))).rejects.toThrow('did not ask for a certificate')
  // Its own, once: the next is not due.
  await say('certificate-request', Buffer.from(await b.identity.request()))
  await expect(say('certificate-request', Buffer.from(await b.identity.request()))).rejects.toThrow('not due for renewal')
  let told = 0
  liar.receiveObject('trust-statements', async (_from, object) => {
    for await (const piece of object.stream) told += Math.sign(piece.byteLength)
  })
  for (let n = 0; n < 2000; n += 1) liar.send('op', 'trust-state', Buffer.alloc(n % 64, n))
  await say('trust-statements', Buffer.alloc(0))
  await vi.waitFor(() => expect(told).toBe(1), POLL)
  expect(op.trust.statements()).toEqual(before.statements)
  expect(op.trust.list()).toEqual(before.issued)
  expect(first.links().find(({ peer }) => peer === 'b')).toMatchObject({ up: true })
})

/** Notes what a node tells a member whose messages the test writes itself. */
function overhear(peer: AmstTransport): { digests: Buffer[]; news: string[]; objects: string[] } {
  const heard = { digests: [] as Buffer[], news: [] as string[], objects: [] as string[] }
  peer.receive('trust-state', (_from, digest) => void heard.digests.push(Buffer.from(digest)))
  peer.receive('trust-news', (_from, news) => void heard.news.push(Buffer.from(news).toString()))
  peer.receiveObject('trust-statements', async (_from, { stream }) => {
    let text = ''
    for await (const piece of stream) text += Buffer.from(piece).toString()
    heard.objects.push(text)
  })
  return heard
}

test('a peer that knows the former statements is sent only the new one, and if it misses that, only its bucket', async () => {
  const [op, a, b] = await createCluster(7 * DAY_MS, 'a', 'b')
  if (!op || !a || !b) throw new RangeError('three')
  await admitCrowd(op, 'crowd', 100)
  const peer = await stranger(b, await node(op))
  const heard = overhear(peer)
  const former = op.trust.statements()
  const index = new StatementIndex()
  index.update(former)
  const digest = Buffer.from(index.digestFor(undefined), 'hex')
  peer.send('op', 'trust-state', digest)
  await vi.waitFor(() => expect(heard.digests).toEqual([digest]), POLL)

  const added = await admitCrowd(op, 'late', 1)
  await vi.waitFor(() => expect(heard.news).toEqual(added), POLL)
  peer.send('op', 'trust-state', digest)
  await vi.waitFor(() => expect(heard.digests.map(({ length }) => length)).toEqual([16, 16, 4096]), POLL)
  expect(heard.objects).toEqual([])
  peer.send('op', 'trust-state', index.sums)
  const bucketOf = (text = ''): number | undefined => createHash('sha256').update(text).digest()[0]
  const bucket = [...former.filter((text) => bucketOf(text) === bucketOf(added[0])), ...added]
  await vi.waitFor(() => expect(heard.objects).toEqual([bucket.join('\n')]), POLL)
})

test('a peer with the digest of 3.4.0 is told that one, the news, and everything if it still differs', async () => {
  const [op, a, b] = await createCluster(7 * DAY_MS, 'a', 'b')
  if (!op || !a || !b) throw new RangeError('three')
  const peer = await stranger(b, await node(op))
  const heard = overhear(peer)
  const flatDigest = (): Buffer => createHash('sha256').update(op.trust.statements().toSorted().join('\n')).digest()
  const former = flatDigest()
  peer.send('op', 'trust-state', former)
  await vi.waitFor(() => expect(heard.digests.at(-1)).toEqual(former), POLL)

  const added = await revokeMember(op.home, 'a')
  await vi.waitFor(() => expect([heard.news, heard.digests.at(-1)]).toEqual([added, flatDigest()]), POLL)
  expect(heard.objects).toEqual([])
  peer.send('op', 'trust-state', former)
  await vi.waitFor(() => expect(heard.objects).toEqual([op.trust.statements().join('\n')]), POLL)
})

test('two nodes of which each has what the other lacks agree, and so do they after one has lost its appended members', async () => {
  const [op, a, b] = await createAcquaintedCluster('a', 'b')
  if (!op || !a || !b) throw new RangeError('three')
  const crowd = await admitCrowd(op, 'crowd', 60)
  await a.trust.accept([...crowd.slice(0, 50), ...(await revokeMember(op.home, 'crowd59'))])
  await b.trust.accept(crowd.slice(10))
  const first = await node(a)
  await node(b, { join: [first.address] })
  const agree = (): Promise<void> =>
    vi.waitFor(() => {
      for (const { trust } of [a, b]) expect(trust.statements().toSorted()).toEqual(op.trust.statements().toSorted())
    }, POLL)
  await agree()
  await a.trust.accept(await admitCrowd(op, 'late', 1))
  await agree()
  await rm(join(b.home, 'admissions'))
  expect(members(b)).not.toContain('late0')
  await agree()
})
