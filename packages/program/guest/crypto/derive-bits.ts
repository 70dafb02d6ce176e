// Derives bits from a password, from a secret, or from an agreement of two keys.
import { type Algorithm, bytesOf, fail, HASHES, hashOf, integerOf, refuse } from './arguments.js'
import { curveOf } from './key-pairs.js'
import { engineKeyOf, keyOf, type Material } from './keys.js'
import { asHmacKey, compute } from './primitives.js'

export const DERIVATIONS: readonly string[] = ['ECDH', 'X25519', 'HKDF', 'PBKDF2']
/** The rounds of one PBKDF2, which nothing interrupts. They take about half of the default `stopTimeoutMs` on a slow core. */
const MAX_ROUNDS = 1_500_000
/** Mbed TLS stores no longer key. */
const MAX_KEY_BYTES = 8191

/** @param bits - Null stands for all that an agreement gives. */
export function deriveBits({ name, given }: Algorithm, key: Material, bits: number | null): Uint8Array {
  if (key.type !== 'secret') return agree(key, keyOf(given['public'], 'public'), bits)
  const hash = hashOf(given['hash'])
  const salt = bytesOf(given['salt'], 'salt')
  const info = name === 'HKDF' ? bytesOf(given['info'], 'info') : undefined
  const iterations = name === 'PBKDF2' ? integerOf(given['iterations'], 'iterations', 32) : 1
  if (iterations === 0) fail('Operation', '"iterations" cannot be 0')
  if (bits === null || bits % 8 !== 0) fail('Operation', `${name} needs a length that is a multiple of 8`)
  if (bits === 0) return new Uint8Array(0)
  const blocks = Math.ceil(bits / 8 / HASHES[hash].bytes)
  if (name === 'HKDF') {
    if (blocks > 255) fail('Operation', `HKDF with ${hash} gives at most ${255 * 8 * HASHES[hash].bytes} bits`)
    if (key.bytes.length === 0 || key.bytes.length > MAX_KEY_BYTES)
      refuse(`use HKDF with a key of ${key.bytes.length} bytes, but only with 1 to ${MAX_KEY_BYTES}`)
    return compute('deriveBits', { salt, info }, { ...key, hash }, bits)
  }
  if (salt.length === 0) refuse('use PBKDF2 with an empty salt')
  if (iterations * blocks > MAX_ROUNDS)
    refuse(`run ${iterations * blocks} rounds of PBKDF2, but only ${MAX_ROUNDS}: the iterations count once for each ${hash} in the result`)
  return compute('deriveBits', { salt, iterations }, asHmacKey(key, hash), bits)
}

function agree(own: Material, other: Material, bits: number | null): Uint8Array {
  if (other.type !== 'public' || other.name !== own.name || other.namedCurve !== own.namedCurve)
    fail('InvalidAccess', `"public" must be a public key of ${own.name} on the same curve`)
  const allBits = 8 * (own.name === 'X25519' ? 32 : curveOf(own.namedCurve).bytes)
  const secret = compute('deriveBits', { public: engineKeyOf(other) }, own, allBits, 'the public key gives no secret')
  if (bits === null) return secret
  if (bits > allBits) fail('Operation', `this agreement gives at most ${allBits} bits`)
  return secret.subarray(0, Math.ceil(bits / 8)).map((byte, index) => (index < bits >> 3 ? byte : byte & (0xff00 >> (bits % 8))))
}
