import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TlsCredentials } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { onTestFinished } from 'vitest'
import { derFromPem, splitPem } from '../src/chain.ts'
import {
  type Authority,
  createAuthority,
  createTrustStore,
  installBundle,
  type NodeIdentity,
  type NodeTrust,
  openIdentity,
} from '../src/index.ts'

/** Creates a directory for one test. */
export function place(): string {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-security-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** An operator's directory with the authority and the trust store of the cluster "lab". */
export interface Cluster {
  readonly directory: string
  readonly authority: Authority
  readonly trust: NodeTrust
  readonly clock: ManualClock
  /** Creates an identity in another directory, with a certificate. It is also admitted unless the test says otherwise. */
  join(nodeId: string, options?: { readonly admitted?: boolean; readonly lifetimeMs?: number }): Promise<NodeIdentity>
}

export async function cluster(): Promise<Cluster> {
  const directory = place()
  const clock = new ManualClock(Date.now())
  const authority = await createAuthority(directory, { cluster: 'lab', clock })
  const trust = await createTrustStore(directory, { cluster: 'lab', authority: authority.certificates()[0] ?? '', clock })
  onTestFinished(() => trust[Symbol.dispose]())
  return {
    directory,
    authority,
    trust,
    clock,
    async join(nodeId, { admitted = true, lifetimeMs } = {}) {
      const home = place()
      const identity = await openIdentity(home, { nodeId, clock })
      const issued = await authority.issue(await identity.request(), lifetimeMs === undefined ? {} : { lifetimeMs })
      if (admitted) await trust.accept([await authority.admission(issued)])
      await installBundle(home, authority.bundle(issued.certificate, trust.statements()), { clock })
      onTestFinished(() => identity[Symbol.dispose]())
      return identity
    },
  }
}

/** The certificate chain that the other end of a TLS connection sees. */
export const chainOf = ({ cert }: Pick<TlsCredentials, 'cert'>): readonly Uint8Array[] => splitPem(cert).map(derFromPem)
