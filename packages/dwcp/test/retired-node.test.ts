import { join } from 'node:path'
import { type Signer, systemClock } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeSigner } from '../src/certificates/node-signer.ts'
import { revokeMember } from '../src/entries/security.ts'
import { type DwcpNode, startNode } from '../src/index.ts'
import { type ClusterMember, createCluster } from './cluster.ts'

const WEEK_MS = 7 * 86_400_000
const POLL = { timeout: 60_000, interval: 20 }

async function start({ home, identity, trust }: ClusterMember, ...others: DwcpNode[]): Promise<DwcpNode> {
  const node = await startNode({
    id: identity.nodeId,
    dataDirectory: join(home, 'node'),
    tls: identity,
    trust,
    membership: home,
    join: others.map(({ address }) => address),
  })
  onTestFinished(() => node.close())
  return node
}

test('a new member gets what a node wrote and deleted before it was revoked', { timeout: 180_000 }, async () => {
  const [op, old, young] = await createCluster(WEEK_MS, 'old', 'young')
  if (!op || !old || !young) throw new RangeError('three members are needed')
  const first = await start(op)
  first.state.map('m').set('deleted', 1)
  const retired = await start(old, first)
  await vi.waitUntil(() => retired.state.map('m').has('deleted'), POLL)
  retired.state.map('m').delete('deleted')
  retired.state.map('m').set('kept', 2)
  await vi.waitUntil(() => first.state.map('m').has('kept'), POLL)
  await retired.close()
  await revokeMember(op.home, 'old')
  await young.trust.revoke('old')
  first.state.map('m').set('last', 3)
  const map = (await start(young, first)).state.map('m')
  await vi.waitFor(() => expect(['deleted', 'kept', 'last'].map((key) => map.get(key))).toEqual([undefined, 2, 3]), POLL)
})

test('an expired certificate counts as a former key, but only for its own name and under a trusted authority', async () => {
  const [op] = await createCluster(WEEK_MS)
  const [foreign] = await createCluster(WEEK_MS)
  if (!op || !foreign) throw new RangeError('two operators are needed')
  const message = Uint8Array.of(1)
  const signedBy = async ({ identity, trust }: ClusterMember) => {
    const signature = await (nodeSigner({ tls: identity, trust }) as Signer).sign('test', message, { isLasting: true })
    return { signer: 'op', domain: 'test', message, signature }
  }
  const item = await signedBy(op)
  const later = nodeSigner({ tls: op.identity, clock: { ...systemClock, nowMs: () => Date.now() + 200 * WEEK_MS } }) as Required<Signer>
  const items = [
    item,
    { ...item, signer: 'other' },
    { ...item, message: Uint8Array.of(2) },
    { ...item, signature: message },
    await signedBy(foreign),
  ]
  expect(await Promise.all(items.map((each) => later.verifyFormer(each)))).toEqual([true, false, false, false, false])
  expect(await later.verify([item])).toEqual([false])
})
