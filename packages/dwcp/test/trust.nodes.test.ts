import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { HashChainVerifier, hashChain, loadWorkload } from '../src/entries/samples.ts'
import { enroll, installBundle, openAuthority, openIdentity, openTrustStore, revokeMember } from '../src/entries/security.ts'
import { connectClient, type DwcpNode, startNode } from '../src/index.ts'
import { type ClusterMember, createAcquaintedCluster } from './cluster.ts'

async function node({ home, identity, trust }: ClusterMember): Promise<DwcpNode> {
  const started = await startNode({ id: identity.nodeId, dataDirectory: join(home, 'node'), tls: identity, trust })
  onTestFinished(() => started.close())
  return started
}

test('nodes with identities move a workload; certificates change meanwhile and no link is lost; who is revoked is cut off', async () => {
  const [op, b, client] = await createAcquaintedCluster('b', 'client')
  if (op === undefined || b === undefined || client === undefined) throw new RangeError('three')
  const first = await node(op)
  const second = await node(b)
  await first.run(await loadWorkload('hash-chain'), { id: 'chain', seed: 1 })
  await using questions = await connectClient({
    id: 'client',
    nodes: [`127.0.0.1:${first.address.port}`, `127.0.0.1:${second.address.port}`],
    tls: client.identity,
    trust: client.trust,
  })
  const verifier = new HashChainVerifier()
  const ask = async (): Promise<void> => {
    const { payload } = await questions.request('chain', hashChain.status())
    expect(verifier.verify(hashChain.decode(payload))).toBe(true)
  }
  await ask()
  await first.migrate('chain', second.address)
  await ask()
  expect(first.links().find(({ peer }) => peer === 'b')).toMatchObject({ up: true, security: 'tls1.3' })

  // The next certificate of the node that listens, installed by another process as far as it knows.
  const { bundle } = await enroll(op.home, await b.identity.request())
  const rotated = b.identity.rotations()[Symbol.asyncIterator]().next()
  await installBundle(b.home, bundle)
  await rotated
  await second.migrate('chain', 'op')
  await ask()
  expect(second.links().find(({ peer }) => peer === 'op')).toMatchObject({ up: true })

  const down = (async () => {
    for await (const change of first.changes())
      if (change.kind === 'link' && first.links().some(({ peer, up }) => peer === 'b' && !up)) return
  })()
  await revokeMember(op.home, 'b')
  await down
  await expect(first.migrate('chain', second.address)).rejects.toMatchObject({ code: 'ERR_AMST_UNTRUSTED' })
  await ask()
})

test('a client reaches a node that has joined later, even if it knows no other, but none that has only a certificate', async () => {
  const [op, client] = await createAcquaintedCluster('client')
  if (op === undefined || client === undefined) throw new RangeError('two')
  const home = join(op.home, '..', 'late')
  using identity = await openIdentity(home, { nodeId: 'late' })
  const authority = await openAuthority(op.home)
  const { certificate } = await authority.issue(await identity.request())
  await installBundle(home, authority.bundle(certificate, op.trust.statements()))
  using tls = await openIdentity(home)
  using trust = await openTrustStore(home)
  await using late = await node({ home, identity: tls, trust })
  await late.run(await loadWorkload('hash-chain'), { id: 'chain', seed: 1 })
  const ask = async (): Promise<unknown> => {
    await using questions = await connectClient({ nodes: [late.address], tls: client.identity, trust: client.trust })
    return await questions.request('chain', hashChain.status())
  }
  await expect(ask()).rejects.toThrow(/the trust store on this side lacks "late": .*dwcp trust export/)
  await installBundle(home, (await enroll(op.home, await identity.request())).bundle)
  const full = vi.spyOn(client.trust, 'accept').mockRejectedValue(new Error('the disk is full'))
  await expect(ask()).rejects.toThrow('cannot take the admission of "late": the disk is full')
  full.mockRestore()
  expect(await ask()).toHaveProperty('payload')
})

test('a client that runs learns of a revocation, and the revoked node cannot undo it with its admission', async () => {
  const [op, b, client] = await createAcquaintedCluster('b', 'client')
  if (op === undefined || b === undefined || client === undefined) throw new RangeError('three')
  const [first, second] = await Promise.all([node(op), node(b)])
  for (const one of [first, second]) await one.run(await loadWorkload('hash-chain'), { id: one.id })
  const security = { tls: client.identity, trust: client.trust }
  await using toFirst = await connectClient({ nodes: [first.address], ...security })
  await toFirst.request('op', hashChain.status())
  await revokeMember(op.home, 'b')
  await expect.poll(() => client.trust.list().revoked, { timeout: 20_000 }).toMatchObject([{ nodeId: 'b' }])
  await using toSecond = await connectClient({ nodes: [second.address], ...security })
  await expect(toSecond.request('b', hashChain.status())).rejects.toThrow('"b" was revoked')
})
