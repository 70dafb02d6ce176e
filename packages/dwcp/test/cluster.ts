import { randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import {
  enroll,
  foundCluster,
  installBundle,
  type NodeIdentity,
  type NodeTrust,
  openAuthority,
  openIdentity,
  openTrustStore,
} from '../src/entries/security.ts'

export interface ClusterMember {
  readonly home: string
  readonly identity: NodeIdentity
  readonly trust: NodeTrust
}

/**
 * Creates a cluster of "op", which has the authority, and the named members. Each member knows only those that joined before it.
 * All whose names do not begin with "guest" are in the trusted domain. A guest has the roles that follow in its name, as in
 * "guest1-send-request".
 */
export const createCluster = (lifetimeMs: number, ...names: readonly string[]): Promise<readonly ClusterMember[]> =>
  admitInTurn(names, { lifetimeMs })

/** Creates such a cluster in which all know each other, since each is admitted a second time. */
export const createAcquaintedCluster = (...names: readonly string[]): Promise<readonly ClusterMember[]> =>
  admitInTurn([...names, ...names], {})

/** Admits members that never run, in the trust store of "op" alone. @returns their admissions. */
export async function admitCrowd({ home, trust }: ClusterMember, prefix: string, count: number): Promise<readonly string[]> {
  const authority = await openAuthority(home)
  const admissions = await Promise.all(
    Array.from({ length: count }, (_, at) =>
      authority.admission({ nodeId: `${prefix}${at}`, publicKey: randomBytes(32).toString('base64url'), order: 0 }),
    ),
  )
  await trust.accept(admissions)
  return admissions
}

async function admitInTurn(names: readonly string[], terms: { readonly lifetimeMs?: number }): Promise<readonly ClusterMember[]> {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-membership-'))
  onTestFinished(() => rm(root, { recursive: true, force: true }))
  await foundCluster(join(root, 'op'), { cluster: 'lab', nodeId: 'op' })
  for (const nodeId of names) {
    using identity = await openIdentity(join(root, nodeId), { nodeId })
    const { bundle } = await enroll(join(root, 'op'), await identity.request(), {
      ...terms,
      domain: nodeId.startsWith('guest') ? 'untrusted' : 'trusted',
      ...(nodeId.startsWith('guest') && { roles: nodeId.split('-').slice(1) }),
    })
    await installBundle(join(root, nodeId), bundle)
  }
  return Promise.all(
    ['op', ...new Set(names)].map(async (name) => {
      const home = join(root, name)
      const identity = await openIdentity(home)
      const trust = await openTrustStore(home)
      onTestFinished(() => {
        identity[Symbol.dispose]()
        trust[Symbol.dispose]()
      })
      return { home, identity, trust }
    }),
  )
}
