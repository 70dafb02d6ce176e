// Signs and verifies. Mbed TLS does HMAC, and the node's OpenSSL all that has a pair of keys.
import { type Algorithm, fail, HASHES, hashOf, integerOf } from './arguments.js'
import { callEngine } from './engine.js'
import { rsaSizeOf } from './key-pairs.js'
import { engineKeyOf, type Material } from './keys.js'
import { askOpenSsl, type Scheme } from './openssl.js'
import { asHmacKey, compute } from './primitives.js'

export const SIGNATURES: readonly string[] = ['RSASSA-PKCS1-v1_5', 'RSA-PSS', 'ECDSA', 'Ed25519', 'HMAC']
/** That is a signature of the longest RSA key. */
const MAX_SIGNATURE_BYTES = 512

export function sign(algorithm: Algorithm, key: Material, data: Uint8Array): Uint8Array {
  if (key.name === 'HMAC') return compute('sign', {}, asHmacKey(key, hashOf(key.hash)), data)
  const scheme = schemeOf(algorithm, key)
  const signature = askOpenSsl('sign', key, scheme, data)
  if (signature !== undefined) return signature
  checkSalt(scheme, key)
  return fail('Operation', `${key.name} cannot sign with this key and these options`)
}

export function verify(algorithm: Algorithm, key: Material, signature: Uint8Array, data: Uint8Array): boolean {
  if (key.name === 'HMAC') return callEngine('verify', {}, engineKeyOf(asHmacKey(key, hashOf(key.hash))), signature, data) === true
  const scheme = schemeOf(algorithm, key)
  if (signature.length <= MAX_SIGNATURE_BYTES && askOpenSsl('verify', key, scheme, data, signature)?.[0] === 1) return true
  checkSalt(scheme, key)
  return false
}

function schemeOf({ name, given }: Algorithm, { hash }: Material): Scheme {
  if (name === 'ECDSA') return { hash: hashOf(given['hash']) }
  return name === 'RSA-PSS' ? { hash, saltLength: integerOf(given['saltLength'], 'saltLength', 32) } : { hash }
}

/** Only a failure asks this, since reading the size of the key takes as long as verifying. */
function checkSalt({ hash, saltLength }: Scheme, key: Material): void {
  if (saltLength === undefined) return
  const most = Math.ceil((rsaSizeOf(key).modulusLength - 1) / 8) - HASHES[hashOf(hash)].bytes - 2
  if (saltLength > most) fail('Operation', `"saltLength" can be at most ${most} with this key`)
}
