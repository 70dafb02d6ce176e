// Runs one operation of Mbed TLS.
import { fail, HASHES, type Hash } from './arguments.js'
import { callEngine } from './engine.js'
import { engineKeyOf, type Material } from './keys.js'

export const digest = (hash: Hash, data: Uint8Array): Uint8Array => new Uint8Array(Object(callEngine('digest', hash, data)))

/** @param failure - The message for when Mbed TLS refuses. */
export function compute(
  method: 'encrypt' | 'decrypt' | 'sign' | 'deriveBits',
  options: object,
  key: Material,
  input: Uint8Array | number,
  failure = `${key.name} cannot ${method} with this key and these options`,
): Uint8Array {
  const result = callEngine(method, { name: key.name, ...options }, engineKeyOf(key), input)
  return result instanceof ArrayBuffer ? new Uint8Array(result) : fail('Operation', failure)
}

/** Mbed TLS stores no empty key and no very long one. HMAC pads the one with zeros and hashes the other, so these are the same keys. */
export function asHmacKey(key: Material, hash: Hash): Material {
  const { length } = key.bytes
  return { ...key, hash, bytes: length === 0 ? new Uint8Array(1) : length > HASHES[hash].blockBytes ? digest(hash, key.bytes) : key.bytes }
}
