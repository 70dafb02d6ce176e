import { createPrivateKey, type KeyObject } from 'node:crypto'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import type * as Security from '@dwcp/core/security'
import { entryIn } from '../builds.js'
import { createKey, issueAuthority, issueNode, rawPublicKey, readRequest, signStatement } from './wire.js'

/** Keys are kept as JWK, which can be sent to a process and is read several times as fast as PEM. */
type Jwk = ReturnType<typeof jwkOf>

export interface Authority {
  readonly key: Jwk
  readonly certificate: string
}

/** A node's name and key, with the authority's statement that admits it. */
export interface Admitted {
  readonly id: string
  readonly key: Jwk
  readonly statement: string
}

/** The name of the cluster and of its fleet. */
export const CLUSTER = 'stand-ins'
/** How the name of each stand-in begins. */
export const STAND_IN = 'node-'
/** A node renews its certificate when a third of its life is left, so it must be far longer than a run. */
const VALID_MS = 7 * 86_400_000

const jwkOf = (key: KeyObject): { readonly kty: 'OKP' } => ({ ...key.export({ format: 'jwk' }), kty: 'OKP' })
export const keyOf = (key: Jwk): KeyObject => createPrivateKey({ format: 'jwk', key })
const validity = () => ({ cluster: CLUSTER, notBeforeMs: Date.now() - 60_000, notAfterMs: Date.now() + VALID_MS })

/** The authority of a product's directory rewrites a file for each certificate, which would take hours for 10,000. */
export async function makeAuthority(): Promise<Authority> {
  const key = createKey()
  return { key: jwkOf(key), certificate: await issueAuthority({ ...validity(), generation: 1, key }) }
}

export function admitAll(authority: Authority, ids: readonly string[]): readonly Admitted[] {
  const signer = keyOf(authority.key)
  return ids.map((id) => {
    const key = createKey()
    return { id, key: jwkOf(key), statement: admission(signer, id, key) }
  })
}

export async function certify(authority: Authority, nodeId: string, publicKey: KeyObject): Promise<string> {
  const issuer = { key: keyOf(authority.key), certificate: authority.certificate }
  return (await issueNode({ ...validity(), nodeId, publicKey, issuer })).certificate
}

/** Makes the identity of each real node in the folder `id-NAME` of `root`. The build writes them itself, so they have its format. */
export async function installIdentities(
  root: string,
  build: string,
  { authority, ids, others }: { readonly authority: Authority; readonly ids: readonly string[]; readonly others: readonly Admitted[] },
): Promise<void> {
  const { createTrustStore, openIdentity }: typeof Security = await import(new URL('security.js', entryIn(build, 'dwcp')).href)
  const statements = others.map(({ statement }) => statement)
  for (const nodeId of ids) {
    using identity = await openIdentity(join(root, `id-${nodeId}`), { nodeId })
    const { publicKey } = await readRequest(await identity.request())
    const certificate = await certify(authority, nodeId, publicKey)
    await identity.install({ cluster: CLUSTER, certificate, authorities: authority.certificate })
    statements.push(admission(keyOf(authority.key), nodeId, publicKey))
  }
  const template = join(root, 'trust')
  using trust = await createTrustStore(template, { cluster: CLUSTER, authority: authority.certificate })
  for (const refused of await trust.accept(statements)) throw refused
  for (const id of ids) await cp(template, join(root, `id-${id}`), { recursive: true })
}

function admission(signer: KeyObject, nodeId: string, key: KeyObject): string {
  const publicKey = rawPublicKey(key).toString('base64url')
  return signStatement({ kind: 'admit', cluster: CLUSTER, nodeId, publicKey, roles: [], domain: 'trusted' }, signer)
}
