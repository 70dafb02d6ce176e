import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
} from 'node:crypto'
import { PUBLIC_KEY_BYTES, publicKeyDer, rawPublicKey } from './keys.js'

// Encrypts for the owner of an Ed25519 key: X25519 between that key and a new one, HKDF-SHA-256, and AES-256-GCM.

const PRIME = 2n ** 255n - 19n
/** The bytes before an X25519 key in its SPKI and PKCS #8 forms (RFC 8410). */
const SPKI_HEAD = Buffer.from('302a300506032b656e032100', 'hex')
const PKCS8_HEAD = Buffer.from('302e020100300506032b656e04220420', 'hex')
const TAG_BYTES = 16
/** Each key encrypts one message. */
const NONCE = Buffer.alloc(12)

/** Gives a new public key, the encrypted bytes and their tag. @param recipient - The raw Ed25519 public key. */
export function seal(plain: Uint8Array, recipient: Uint8Array): Buffer {
  const { privateKey, publicKey } = generateKeyPairSync('x25519')
  const sender = publicKeyDer(publicKey).subarray(SPKI_HEAD.length)
  const cipher = createCipheriv('aes-256-gcm', sharedKey(privateKey, montgomeryOf(recipient), [sender, recipient]), NONCE)
  return Buffer.concat([sender, cipher.update(plain), cipher.final(), cipher.getAuthTag()])
}

/** @throws an error of OpenSSL if the bytes were altered, or sealed for another key. */
export function unseal(sealed: Buffer, key: KeyObject): Buffer {
  const seed = key.export({ type: 'pkcs8', format: 'der' }).subarray(PKCS8_HEAD.length)
  // This is the scalar of the Ed25519 key (RFC 8032, 5.1.5).
  const scalar = createHash('sha512').update(seed).digest().subarray(0, PUBLIC_KEY_BYTES)
  const privateKey = createPrivateKey({ key: Buffer.concat([PKCS8_HEAD, scalar]), format: 'der', type: 'pkcs8' })
  const sender = sealed.subarray(0, PUBLIC_KEY_BYTES)
  const secret = sharedKey(privateKey, sender, [sender, rawPublicKey(key)])
  const decipher = createDecipheriv('aes-256-gcm', secret, NONCE, { authTagLength: TAG_BYTES }).setAuthTag(sealed.subarray(-TAG_BYTES))
  return Buffer.concat([decipher.update(sealed.subarray(PUBLIC_KEY_BYTES, -TAG_BYTES)), decipher.final()])
}

function sharedKey(privateKey: KeyObject, other: Uint8Array, parties: readonly Uint8Array[]): Buffer {
  const publicKey = createPublicKey({ key: Buffer.concat([SPKI_HEAD, other]), format: 'der', type: 'spki' })
  return Buffer.from(hkdfSync('sha256', diffieHellman({ privateKey, publicKey }), Buffer.concat(parties), 'dwcp-sealed-1', 32))
}

/** Maps a public key of Ed25519 to that of X25519: u = (1 + y) / (1 - y) (RFC 7748, 4.1). No secret takes part. */
function montgomeryOf(edwards: Uint8Array): Uint8Array {
  const y = BigInt.asUintN(255, BigInt(`0x${Buffer.from(edwards.toReversed()).toString('hex')}`)) % PRIME
  let u = 1n + y
  // The inverse is the power of PRIME - 2.
  for (let square = PRIME + 1n - y, bits = PRIME - 2n; bits > 0n; [square, bits] = [square ** 2n % PRIME, bits >> 1n])
    if (bits & 1n) u = (u * square) % PRIME
  return Buffer.from(u.toString(16).padStart(2 * PUBLIC_KEY_BYTES, '0'), 'hex').toReversed()
}
