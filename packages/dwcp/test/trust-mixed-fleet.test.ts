// DWCP_RELEASED names a build of the last release, whose nodes, clients and trust stores run in this process beside today's.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test, vi } from 'vitest'
import { kv, loadWorkload } from '../src/entries/samples.ts'
import * as security from '../src/entries/security.ts'
import * as today from '../src/index.ts'
import { openStage } from './client/stage.ts'
import { admitCrowd, type ClusterMember, createAcquaintedCluster } from './cluster.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const loadReleased = (): Promise<typeof today & typeof security> =>
  import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href)
const PATIENCE = { timeout: 60_000, interval: 50 }
const LONG = { timeout: 180_000 }

async function optionsOf({ home, identity }: ClusterMember, build: Pick<typeof security, 'openTrustStore'>) {
  const trust = await build.openTrustStore(home)
  onTestFinished(() => trust[Symbol.dispose]())
  return { tls: identity, trust, membership: home }
}

const sorted = (trust: security.NodeTrust): readonly string[] => trust.statements().toSorted()

test.runIf(RELEASED)('statements pass in both directions, and a node that is downgraded gets its appended members back', LONG, async () => {
  const stage = openStage()
  const released = await loadReleased()
  const [op, old, b] = await createAcquaintedCluster('old', 'b')
  if (!op || !old || !b) throw new RangeError('three')
  await admitCrowd(op, 'crowd', 40)
  const ofOld = await optionsOf(old, released)
  const ofB = await optionsOf(b, security)
  const older = await stage.node('old', ofOld, released)
  await stage.node('op', { ...(await optionsOf(op, security)), join: [older.address] })
  const newer = await stage.node('b', { ...ofB, join: [older.address] })
  const agree = (...stores: readonly security.NodeTrust[]): Promise<void> =>
    vi.waitFor(() => expect(stores.map(sorted)).toEqual(stores.map(() => sorted(op.trust))), PATIENCE)
  await agree(ofOld.trust, ofB.trust)
  await security.revokeMember(op.home, 'crowd0')
  await agree(ofOld.trust, ofB.trust)
  // Only the released node is told of this one.
  await ofOld.trust.accept(await (await security.openAuthority(op.home)).revoke({ nodeId: 'crowd1', keyId: keyOf(op, 'crowd1') }))
  await vi.waitFor(() => expect(op.trust.list().revoked).toHaveLength(2), PATIENCE)
  await agree(ofOld.trust, ofB.trust)
  await admitCrowd(op, 'late', 2)
  await agree(ofOld.trust, ofB.trust)
  await newer.close()
  expect(existsSync(join(b.home, 'admissions'))).toBe(true)

  await security.revokeMember(op.home, 'late0')
  const downgraded = await optionsOf(b, released)
  expect(downgraded.trust.list().revoked).toHaveLength(2)
  expect(downgraded.trust.list().members.map(({ nodeId }) => nodeId)).not.toContain('late1')
  await stage.node('b', { ...downgraded, dataDirectory: join(b.home, 'downgraded'), join: [older.address] }, released)
  // Today's store still finds the file that has the revoked member.
  await agree(downgraded.trust, ofB.trust)
  expect(existsSync(join(b.home, 'admissions'))).toBe(true)
})

test.runIf(RELEASED).each(['client', 'node'])('a client learns of a revocation if the %s is of the last release', LONG, async (which) => {
  const stage = openStage()
  const released = await loadReleased()
  const [op, app] = await createAcquaintedCluster('app', 'b')
  if (!op || !app) throw new RangeError('two')
  const current = { ...today, ...security }
  const [ofNode, ofClient] = which === 'node' ? [released, current] : [current, released]
  const node = await stage.node('op', await optionsOf(op, ofNode), ofNode)
  await node.run(await loadWorkload('kv'), { id: 'store' })
  const { tls, trust } = await optionsOf(app, ofClient)
  await (await stage.client([node], { tls, trust }, ofClient)).request('store', kv.count())
  await security.revokeMember(op.home, 'b')
  await vi.waitFor(() => expect(trust.list().revoked).toMatchObject([{ nodeId: 'b' }]), PATIENCE)
})

const keyOf = ({ trust }: ClusterMember, name: string): string => trust.list().members.find(({ nodeId }) => nodeId === name)?.keyId ?? ''
