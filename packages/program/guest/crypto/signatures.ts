// Signs and verifies. Mbed TLS does HMAC and RSA. noble does Ed25519, which that lacks, and ECDSA, which it verifies in half the time.
import { ed25519 } from '@noble/curves/ed25519.js'
import { type Algorithm, fail, HASHES, hashOf, integerOf, refuse } from './arguments.js'
import { callEngine } from './engine.js'
import { curveOf, rsaSizeOf } from './key-pairs.js'
import { engineKeyOf, type Material } from './keys.js'
import { asHmacKey, compute, digest } from './primitives.js'

export const SIGNATURES: readonly string[] = ['RSASSA-PKCS1-v1_5', 'RSA-PSS', 'ECDSA', 'Ed25519', 'HMAC']

export function sign(algorithm: Algorithm, key: Material, data: Uint8Array): Uint8Array {
  if (key.name === 'Ed25519') return ed25519.sign(data, key.bytes)
  if (key.name !== 'ECDSA') return compute('sign', {}, forEngine(algorithm, key), data)
  // A state that is restored draws the same random bytes again, and two signatures with one nonce give the key away. So the nonce also
  // follows from the key and the data (RFC 6979, section 3.6).
  const hashed = digest(hashOf(algorithm.given['hash']), data)
  return curveOf(key.namedCurve).ecdsa.sign(hashed, key.bytes, { prehash: false, lowS: false, extraEntropy: true })
}

export function verify(algorithm: Algorithm, key: Material, signature: Uint8Array, data: Uint8Array): boolean {
  if (key.name === 'Ed25519') return signature.length === 64 && ed25519.verify(signature, data, key.bytes, { zip215: false })
  if (key.name !== 'ECDSA') return callEngine('verify', {}, engineKeyOf(forEngine(algorithm, key)), signature, data) === true
  const hashed = digest(hashOf(algorithm.given['hash']), data)
  const { ecdsa, bytes } = curveOf(key.namedCurve)
  return signature.length === 2 * bytes && ecdsa.verify(signature, hashed, key.bytes, { prehash: false, lowS: false })
}

/** The engine always takes as many bytes of salt as the hash has. */
function forEngine({ name, given }: Algorithm, key: Material): Material {
  const hash = hashOf(key.hash)
  if (name === 'HMAC') return asHmacKey(key, hash)
  if (name === 'RSA-PSS') {
    const saltLength = integerOf(given['saltLength'], 'saltLength', 32)
    const { bytes } = HASHES[hash]
    const most = Math.ceil((rsaSizeOf(key).modulusLength - 1) / 8) - bytes - 2
    if (saltLength > most) fail('Operation', `"saltLength" can be at most ${most} with this key`)
    if (saltLength !== bytes) refuse(`use RSA-PSS with a "saltLength" of ${saltLength}, but only with the ${bytes} bytes of ${hash}`)
  }
  return key
}
