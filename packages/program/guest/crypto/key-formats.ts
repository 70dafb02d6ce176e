// Imports and exports keys in each format.
import { equalBytes } from '@noble/ciphers/utils.js'
import { type Algorithm, bytesOf, type Format, fail, hashOf, integerOf, textOf } from './arguments.js'
import { BIT_STRING, contentOf, INTEGER, OCTET_STRING, readSequence, SEQUENCE, writeDer, writeInteger } from './der.js'
import { readJwk, writeJwk } from './jwk.js'
import { checkedKey, curveOf, familyOf } from './key-pairs.js'
import { checkUsages, cryptoKeyOf, hasHash, type Key, type KeyAlgorithm, KINDS, type Material } from './keys.js'

export const AES_BITS: readonly number[] = [128, 192, 256]

export const isForDeriving = (name: string): boolean => name === 'HKDF' || name === 'PBKDF2'

export function keyAlgorithmOf({ name, given }: Algorithm): KeyAlgorithm {
  if (hasHash(name)) return { name, hash: hashOf(given['hash']) }
  if (!name.startsWith('EC')) return { name }
  const namedCurve = textOf(given['namedCurve'], 'namedCurve')
  curveOf(namedCurve)
  return { name, namedCurve }
}

export function importKey(format: Format, data: unknown, asked: Algorithm, extractable: boolean, usages: readonly string[]): object {
  const algorithm = keyAlgorithmOf(asked)
  const { name } = algorithm
  if (isForDeriving(name) && extractable) fail('Syntax', `a key of ${name} cannot be extractable`)
  const isSecret = KINDS[name]?.secret !== undefined
  const formats = isForDeriving(name) ? ['raw'] : isSecret ? ['raw', 'jwk'] : ['spki', 'pkcs8', 'jwk', ...(hasHash(name) ? [] : ['raw'])]
  const bytes = format === 'jwk' ? undefined : bytesOf(data, 'keyData')
  if (!formats.includes(format)) fail('NotSupported', `a key of ${name} has no format "${format}"; it has ${formats.join(', ')}`)
  const type = isSecret ? 'secret' : format === 'pkcs8' ? 'private' : 'public'
  if (bytes !== undefined) checkUsages(name, [type], usages)
  const key = bytes === undefined ? readJwk(data, algorithm, extractable, usages) : readBytes(format, { ...algorithm, type, bytes })
  if (isSecret) checkLength(key, asked)
  return cryptoKeyOf({ ...key, usages, extractable })
}

export function exportKey(format: Format, key: Key): Uint8Array | object {
  const { name, type, bytes } = key
  if (!key.extractable || isForDeriving(name)) fail('InvalidAccess', 'the key is not extractable')
  if (format === 'jwk') return writeJwk(key)
  if (format === 'raw' && (type === 'secret' || (type === 'public' && !hasHash(name)))) return bytes
  if (format !== { secret: 'raw', public: 'spki', private: 'pkcs8' }[type])
    fail(
      type === 'secret' || (format === 'raw' && hasHash(name)) ? 'NotSupported' : 'InvalidAccess',
      `a ${type} key of ${name} has no format "${format}"`,
    )
  const family = familyOf(key)
  const identifier = writeDer(SEQUENCE, family.identifier)
  if (type === 'public') return writeDer(SEQUENCE, identifier, writeDer(BIT_STRING, Uint8Array.of(0), bytes))
  return writeDer(SEQUENCE, writeInteger(new Uint8Array(0)), identifier, writeDer(OCTET_STRING, family.pack(key)))
}

function readBytes(format: Format, given: Material): Material {
  if (given.type === 'secret') return given
  if (format === 'raw' || isBare(given)) return checkedKey(given)
  const family = familyOf(given)
  const [identifier, content] = readSequence(given.bytes).slice(format === 'pkcs8' ? 1 : 0)
  if (!equalBytes(contentOf(identifier, SEQUENCE), family.identifier))
    fail('Data', `the key is not one of ${given.namedCurve ?? given.name}`)
  if (format === 'spki') return checkedKey({ ...given, bytes: contentOf(content, BIT_STRING).subarray(1) })
  const [bytes, publicBytes] = family.unpack(contentOf(content, OCTET_STRING))
  return checkedKey({ ...given, bytes }, publicBytes)
}

/** Programs of 3.2.0 and before exported `spki` and `pkcs8` without their wrapping, and users have stored those bytes. */
function isBare({ name, type, namedCurve, bytes }: Material): boolean {
  if (name.startsWith('RSA')) return readSequence(bytes).every(({ tag }) => tag === INTEGER)
  if (namedCurve === undefined) return name === 'X25519' && bytes.length === 32
  const size = curveOf(namedCurve).bytes
  return type === 'private' ? bytes.length === size : bytes.length === 1 + 2 * size && bytes[0] === 4
}

function checkLength({ name, bytes }: Material, { given }: Algorithm): void {
  const bits = 8 * bytes.length
  if (name.startsWith('AES') && !AES_BITS.includes(bits)) fail('Data', `a key of AES has 128, 192 or 256 bits, and this has ${bits}`)
  if (name !== 'HMAC') return
  if (bits === 0) fail('Data', 'a key of HMAC cannot be empty')
  if (given['length'] !== undefined && integerOf(given['length'], 'length', 32) !== bits)
    fail('Data', `"length" is not the key's ${bits} bits`)
}
