import type { KeyObject } from 'node:crypto'
import { checkArray, checkString } from '@dwcp/base'
import type { ClusterId, KeyId, NodeId, TrustDomain } from '@dwcp/interface'
import * as v from 'valibot'
import type { ChainRules } from './chain.js'
import { securityError } from './errors.js'
import { keyIdOf } from './keys.js'
import { isName, ROLES_MAX } from './names.js'
import { claimsKind, readSignedText, type SignedKind, signText } from './signed-text.js'

type Schema<T> = v.GenericSchema<unknown, T>

export const Name: Schema<string> = v.pipe(v.string(), v.check(isName))
export const Pem: Schema<string> = v.pipe(v.string(), v.maxLength(200_000))
/** A statement, a key or a single certificate. */
export const Text: Schema<string> = v.pipe(v.string(), v.maxLength(50_000))
export const KeyIdText: Schema<KeyId> = v.pipe(v.string(), v.regex(/^sha-256:[0-9a-f]{64}$/))
export const Serial: Schema<string> = v.pipe(v.string(), v.regex(/^[0-9a-f]{1,40}$/))
export const Roles: Schema<string[]> = v.pipe(v.array(Name), v.maxLength(ROLES_MAX))
export const Domain: Schema<TrustDomain> = v.picklist(['trusted', 'untrusted'])
/** The raw 32 bytes of an Ed25519 public key. */
export const PublicKeyText: Schema<string> = v.pipe(v.string(), v.regex(/^[\w-]{43}$/))

interface NodeSubject {
  readonly cluster: ClusterId
  readonly nodeId: NodeId
}

/** A statement that the operator's authority has signed. Every trust store that knows the authority can act on it. */
export type Statement =
  | (NodeSubject & { readonly kind: 'admit'; readonly publicKey: string; readonly roles: readonly string[]; readonly domain: TrustDomain })
  | (NodeSubject & { readonly kind: 'revoke'; readonly keyId: KeyId })
  | (NodeSubject & { readonly kind: 'revoke-certificate'; readonly keyId: KeyId; readonly serial: string })
  | { readonly kind: 'authority'; readonly cluster: ClusterId; readonly certificate: string }

const StatementSchema: Schema<Statement> = v.variant('kind', [
  v.strictObject({ kind: v.literal('admit'), cluster: Name, nodeId: Name, publicKey: PublicKeyText, roles: Roles, domain: Domain }),
  v.strictObject({ kind: v.literal('revoke'), cluster: Name, nodeId: Name, keyId: KeyIdText }),
  v.strictObject({ kind: v.literal('revoke-certificate'), cluster: Name, nodeId: Name, keyId: KeyIdText, serial: Serial }),
  v.strictObject({ kind: v.literal('authority'), cluster: Name, certificate: v.pipe(v.string(), v.maxLength(8192)) }),
])

const STATEMENT: SignedKind<Statement> = { typ: 'dwcp-statement', schema: StatementSchema }

/** Whether a text claims to be a statement. Only {@link NodeTrust.accept} verifies it. */
export const isStatement = (text: string): boolean => claimsKind(STATEMENT, text)

export function checkStatements(statements: readonly string[]): void {
  checkArray('statements', statements)
  for (const statement of statements) checkString('a statement', statement)
}

export const signStatement = (statement: Statement, key: KeyObject, order?: number): string =>
  signText(STATEMENT, statement, key, keyIdOf(key), order)

/** The admission of a key among the statements of a trust store, which has verified them. */
export const admissionIn = (statements: readonly string[], publicKey: string): string | undefined =>
  statements.find((text) => Buffer.from(text.split('.')[1] ?? '', 'base64url').includes(`"publicKey":"${publicKey}"`))

/** Reads a statement that was verified before it was stored. @throws `ERR_SECURITY_SIGNATURE` if the text is none. */
export const peekStatement = (text: string): { readonly kid: string; readonly payload: Statement } => readSignedText(STATEMENT, text)

/** @throws `ERR_SECURITY_SIGNATURE`, `ERR_SECURITY_UNTRUSTED`, `ERR_SECURITY_CLUSTER`. */
export function readStatement(text: string, { cluster, authorities, nowMs }: ChainRules): Statement {
  const { kid, payload, isSignedBy } = readSignedText(STATEMENT, text)
  const authority = authorities.find(({ publicKey }) => keyIdOf(publicKey) === kid)
  if (authority === undefined) throw securityError('ERR_SECURITY_UNTRUSTED', `a statement is signed by ${kid}, which is no known authority`)
  // A statement has no date. So one of an authority that is not valid yet holds, and a wrong clock keeps no revocation out.
  if (nowMs > Date.parse(authority.validTo))
    throw securityError(
      'ERR_SECURITY_EXPIRED',
      `a statement is signed by an authority that expired on ${authority.validTo}: check the clock`,
    )
  if (!isSignedBy(authority.publicKey)) throw securityError('ERR_SECURITY_SIGNATURE', 'a statement was altered after it was signed')
  if (payload.cluster !== cluster)
    throw securityError('ERR_SECURITY_CLUSTER', `a statement is for cluster "${payload.cluster}", not "${cluster}"`)
  return payload
}
