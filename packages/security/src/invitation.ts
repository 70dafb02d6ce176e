import { type KeyObject, randomBytes, timingSafeEqual } from 'node:crypto'
import { checkBytes, checkString } from '@dwcp/base'
import type { KeyId, NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { createRequest, readRequest } from './certificates.js'
import { verifyIssuedBy } from './chain.js'
import { securityError } from './errors.js'
import { keyFromSeed, PUBLIC_KEY_BYTES, publicKeyOf, rawPublicKey } from './keys.js'
import { claimsKind, readSignedText, type SignedKind, signText } from './signed-text.js'

/** The content of a one-time join token: a secret key that never leaves the joining node, and the authority to trust. */
export interface Token {
  readonly key: KeyObject
  /** The SHA-256 of the inviting authority's key. */
  readonly authority: KeyId
}

const PREFIX = 'dwcp-join-1.'
const SEED_BYTES = 32
const DIGEST_BYTES = 32
const TOKEN = /^dwcp-join-1\.([\w-]{86})$/

const JoinSchema = v.strictObject({
  request: v.pipe(v.string(), v.maxLength(8192)),
  /** Binds the request to one connection. It is absent if a person carries the request. */
  binding: v.optional(v.pipe(v.string(), v.regex(/^[\w-]{1,128}$/))),
})
const JOIN: SignedKind<v.InferOutput<typeof JoinSchema>> = { typ: 'dwcp-join', schema: JoinSchema }

/** Creates a token. It is shown only once; the trust store keeps only its public key. */
export function createToken(authority: KeyId): { readonly token: string; readonly publicKey: string } {
  const seed = randomBytes(SEED_BYTES)
  const digest = Buffer.from(authority.slice('sha-256:'.length), 'hex')
  return { token: PREFIX + Buffer.concat([seed, digest]).toString('base64url'), publicKey: publicKeyText(keyFromSeed(seed)) }
}

/** @throws `ERR_SECURITY_TOKEN`; the message does not contain the token. */
export function readToken(text: string): Token {
  checkString('token', text)
  const bytes = Buffer.from(TOKEN.exec(text.trim())?.[1] ?? '', 'base64url')
  if (bytes.byteLength !== SEED_BYTES + DIGEST_BYTES)
    throw securityError('ERR_SECURITY_TOKEN', 'that is no join token: copy all of what "dwcp trust invite" printed')
  return { key: keyFromSeed(bytes.subarray(0, SEED_BYTES)), authority: `sha-256:${bytes.subarray(SEED_BYTES).toString('hex')}` }
}

/** Creates a join request, signed with the token's key. Readers on the way learn no secret and cannot replace the node's key. */
export async function createJoinRequest(
  node: { readonly nodeId: NodeId; readonly key: KeyObject },
  token: string,
  binding?: Uint8Array,
): Promise<string> {
  const { key } = readToken(token)
  if (binding !== undefined) checkBytes('binding', binding)
  const request = await createRequest(node.nodeId, node.key)
  const payload = binding === undefined ? { request } : { request, binding: Buffer.from(binding).toString('base64url') }
  return signText(JOIN, payload, key, publicKeyText(key))
}

/** A join request with a valid signature. The trust store must still check its token. */
export interface JoinRequest {
  readonly nodeId: NodeId
  readonly publicKey: KeyObject
  /** The certificate request in PEM. */
  readonly request: string
  /** The token's public key. */
  readonly invitation: string
}

/** Whether a text claims to be a join request. Only {@link NodeTrust.admit} verifies it. */
export const isJoinRequest = (text: string): boolean => claimsKind(JOIN, text)

/** @throws `ERR_SECURITY_SIGNATURE`, `ERR_SECURITY_CERTIFICATE`. */
export async function readJoinRequest(text: string, binding?: Uint8Array): Promise<JoinRequest> {
  if (binding !== undefined) checkBytes('binding', binding)
  const { kid, payload, isSignedBy } = readSignedText(JOIN, text)
  const raw = Buffer.from(kid, 'base64url')
  if (raw.byteLength !== PUBLIC_KEY_BYTES || !isSignedBy(publicKeyOf(raw)))
    throw securityError('ERR_SECURITY_SIGNATURE', 'the join request was altered, or not made with the token that it names')
  const bound = Buffer.from(payload.binding ?? '', 'base64url')
  const expected = Buffer.from(binding ?? [])
  if (bound.byteLength !== expected.byteLength || !timingSafeEqual(bound, expected))
    throw securityError('ERR_SECURITY_SIGNATURE', 'the join request was made for another connection')
  const { nodeId, publicKey } = await readRequest(payload.request)
  return { nodeId, publicKey, request: payload.request, invitation: raw.toString('base64url') }
}

/**
 * Verifies that the other end of a connection has a certificate of the authority that the token names. Call it before sending anything. The
 * chain is in DER, the other end's certificate first, then its issuer's.
 *
 * @throws `ERR_SECURITY_UNTRUSTED`, `ERR_SECURITY_EXPIRED`, `ERR_SECURITY_TOKEN`, `ERR_SECURITY_CERTIFICATE`.
 * @public
 */
export function verifyInviter(token: string, chain: readonly Uint8Array[], nowMs: number): void {
  verifyIssuedBy(readToken(token).authority, chain, nowMs)
}

const publicKeyText = (key: KeyObject): string => rawPublicKey(key).toString('base64url')
