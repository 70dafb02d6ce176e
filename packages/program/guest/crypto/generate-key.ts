// Makes new keys. All randomness comes from the node's `random_get`, so a replay makes the same keys.
import { type Algorithm, fail, HASHES, hashOf, integerOf, refuse } from './arguments.js'
import { withoutZeros } from './der.js'
import { callEngine } from './engine.js'
import { AES_BITS, keyAlgorithmOf } from './key-formats.js'
import { publicBytesOf } from './key-pairs.js'
import { checkUsages, cryptoKeyOf, type KeyAlgorithm, KINDS } from './keys.js'

/** Mbed TLS makes no shorter keys. The search for longer ones can outlast `stopTimeoutMs`, since nothing interrupts it. */
const RSA_BITS = { min: 1024, max: 2048 }

export function generateKey(asked: Algorithm, extractable: boolean, usages: readonly string[]): object {
  const algorithm = keyAlgorithmOf(asked)
  const { name } = algorithm
  if (KINDS[name]?.secret !== undefined) {
    const bytes = randomBytes(secretBitsOf(asked) / 8)
    checkUsages(name, ['secret'], usages)
    return cryptoKeyOf({ ...algorithm, type: 'secret', bytes, usages, extractable })
  }
  const modulusLength = name.startsWith('RSA') ? modulusLengthOf(asked) : undefined
  checkUsages(name, ['private', 'public'], usages)
  const usagesOf = (type: 'private' | 'public'): string[] => (KINDS[name]?.[type] ?? []).filter((usage) => usages.includes(usage))
  const [bytes, publicBytes] = newPair(algorithm, modulusLength)
  return {
    publicKey: cryptoKeyOf({ ...algorithm, type: 'public', bytes: publicBytes, usages: usagesOf('public'), extractable: true }),
    privateKey: cryptoKeyOf({ ...algorithm, type: 'private', bytes, usages: usagesOf('private'), extractable }),
  }
}

/** The length of a key of AES or HMAC that is to be made or derived. */
export function secretBitsOf({ name, given }: Algorithm): number {
  if (name !== 'HMAC') {
    const bits = integerOf(given['length'], 'length', 16)
    return AES_BITS.includes(bits) ? bits : fail('Operation', `a key of AES has 128, 192 or 256 bits, and not ${bits}`)
  }
  const { blockBytes } = HASHES[hashOf(given['hash'])]
  const bits = given['length'] === undefined ? 8 * blockBytes : integerOf(given['length'], 'length', 32)
  if (bits % 8 !== 0) refuse(`make a key of HMAC of ${bits} bits, which are no whole bytes`)
  return bits > 0 ? bits : fail('Operation', 'a key of HMAC cannot be empty')
}

function modulusLengthOf({ given }: Algorithm): number {
  const bits = integerOf(given['modulusLength'], 'modulusLength', 32)
  const exponent = given['publicExponent']
  if (!(exponent instanceof Uint8Array)) throw new TypeError('"publicExponent" must be a Uint8Array')
  if (bits < RSA_BITS.min || bits > RSA_BITS.max || bits % 8 !== 0 || withoutZeros(exponent).join() !== '1,0,1')
    refuse(
      `generate this RSA key, but only one of ${RSA_BITS.min} to ${RSA_BITS.max} bits with the exponent 65537; make it outside, and import it`,
    )
  return bits
}

function newPair(algorithm: KeyAlgorithm, modulusLength?: number): readonly [bytes: Uint8Array, publicBytes: Uint8Array] {
  if (algorithm.name === 'Ed25519') {
    const bytes = randomBytes(32)
    return [bytes, publicBytesOf({ ...algorithm, type: 'private', bytes })]
  }
  const pair = callEngine('generateKey', { ...algorithm, modulusLength }, true, []) ?? fail('Operation', 'the key could not be generated')
  const { privateKey, publicKey } = Object(pair)
  return [
    new Uint8Array(Object(callEngine('exportKey', 'pkcs8', privateKey))),
    new Uint8Array(Object(callEngine('exportKey', 'spki', publicKey))),
  ]
}

const randomBytes = (length: number): Uint8Array => crypto.getRandomValues(new Uint8Array(length))
