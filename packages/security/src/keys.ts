import { createHash, createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto'
import { promisify } from 'node:util'
import { verifySignatureAsync } from '@dwcp/base'
import type { KeyId, SigningDomain } from '@dwcp/interface'
import { securityError } from './errors.js'

/** The bytes before the seed in the PKCS#8 form of an Ed25519 key (RFC 8410, 7). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex')
/** The bytes before the public key in its SPKI form (RFC 8410, 4). */
const SPKI_HEAD = Buffer.from('302a300506032b6570032100', 'hex')
export const PUBLIC_KEY_BYTES = 32

/** Creates an Ed25519 key. `util.inspect` and `JSON.stringify` do not reveal it. */
export const createKey = (): KeyObject => generateKeyPairSync('ed25519').privateKey

/**
 * Reads a private key from PEM.
 * @throws `ERR_SECURITY_KEY` if it is not an Ed25519 private key. The message does not contain the text.
 */
export function readKey(pem: string): KeyObject {
  let key: KeyObject | undefined
  try {
    key = createPrivateKey(pem)
  } catch {
    // OpenSSL's error gives no useful reason.
  }
  if (key?.asymmetricKeyType === 'ed25519') return key
  throw securityError('ERR_SECURITY_KEY', 'that is no Ed25519 private key in PEM: make one with "openssl genpkey -algorithm ed25519"')
}

export const keyFromSeed = (seed: Uint8Array): KeyObject =>
  createPrivateKey({ key: Buffer.concat([PKCS8_HEAD, seed]), format: 'der', type: 'pkcs8' })

export const keyPem = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' })

export const publicKeyDer = (key: KeyObject): Buffer =>
  (key.type === 'private' ? createPublicKey(key) : key).export({ type: 'spki', format: 'der' })

/** The raw 32 bytes of an Ed25519 public key. */
export const rawPublicKey = (key: KeyObject): Buffer => publicKeyDer(key).subarray(SPKI_HEAD.byteLength)

/** OpenSSL takes seven times as long for DER. */
export const publicKeyOf = (raw: Uint8Array): KeyObject =>
  createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(raw).toString('base64url') }, format: 'jwk' })

/** Exporting a key costs as much as verifying a signature, and each statement asks for the id of the authority's. */
const keyIds = new WeakMap<KeyObject, KeyId>()

/** The key's id, which is the SHA-256 of its SubjectPublicKeyInfo. */
export function keyIdOf(key: KeyObject): KeyId {
  const id = keyIds.get(key) ?? idOfDer(publicKeyDer(key))
  keyIds.set(key, id)
  return id
}

/** The id of an Ed25519 public key that is given as its raw bytes in base64url. */
export const keyIdOfText = (text: string): KeyId => idOfDer(Buffer.concat([SPKI_HEAD, Buffer.from(text, 'base64url')]))

const idOfDer = (der: Uint8Array): KeyId => `sha-256:${createHash('sha256').update(der).digest('hex')}`

/** Signs `message` for one purpose, on libuv's thread pool. The signature is not valid for another purpose. */
export const signFor = (domain: SigningDomain, message: Uint8Array, key: KeyObject): Promise<Uint8Array> =>
  promisify(sign)(null, inDomain(domain, message), key)

export async function verifyFor(domain: SigningDomain, message: Uint8Array, key: KeyObject, signature: Uint8Array): Promise<boolean> {
  return verifySignatureAsync(null, inDomain(domain, message), key, signature)
}

export const isDomain = (domain: SigningDomain): boolean => !domain.includes('\0')

/** Joins domain and message. Different pairs always give different bytes, because a domain cannot contain the NUL that ends it. */
function inDomain(domain: SigningDomain, message: Uint8Array): Buffer {
  if (!isDomain(domain)) throw new RangeError('a signing domain holds no NUL')
  return Buffer.concat([Buffer.from(`dwcp-signature\0${domain}\0`), message])
}
