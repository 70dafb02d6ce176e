// crypto.subtle and CryptoKey. https://www.w3.org/TR/webcrypto/
// Each method has done its work when it returns, so no other call runs while a class awaits one.
import { utf8 } from '../bytes.js'
import { type Algorithm, algorithmOf, bytesOf, fail, formatOf, hashOf, usagesOf } from '../crypto/arguments.js'
import { CIPHERS, cipher } from '../crypto/ciphers.js'
import { DERIVATIONS, deriveBits } from '../crypto/derive-bits.js'
import { generateKey, secretBitsOf } from '../crypto/generate-key.js'
import { exportKey, importKey, isForDeriving } from '../crypto/key-formats.js'
import { rsaSizeOf } from '../crypto/key-pairs.js'
import { type Key, KINDS, keyOf } from '../crypto/keys.js'
import { digest } from '../crypto/primitives.js'
import { SIGNATURES, sign, verify } from '../crypto/signatures.js'

const NAMES = Object.keys(KINDS)
const SECRETS = NAMES.filter((name) => KINDS[name]?.secret)
const GENERATED = NAMES.filter((name) => !isForDeriving(name))
const WRAPPERS = [...CIPHERS, 'AES-KW']

const bufferOf = (bytes: Uint8Array): ArrayBufferLike => (bytes.length === bytes.buffer.byteLength ? bytes : bytes.slice()).buffer

/** Reads an algorithm and a key, and makes sure that the key is for it and for this usage. */
function use(usage: string, names: readonly string[], asked: unknown, value: unknown): [Algorithm, Key] {
  const key = keyOf(value, 'key')
  const algorithm = algorithmOf(asked, names)
  if (key.name !== algorithm.name) fail('InvalidAccess', `the key is one of ${key.name}, and not of ${algorithm.name}`)
  if (!key.usages.includes(usage)) fail('InvalidAccess', `the key lacks the usage "${usage}"`)
  return [algorithm, key]
}

function describe(key: Key): object {
  const { name, hash, namedCurve, type, bytes } = key
  return {
    name,
    ...(name.startsWith('RSA') && rsaSizeOf(key)),
    ...(hash && { hash: { name: hash } }),
    ...(namedCurve && { namedCurve }),
    ...(type === 'secret' && !isForDeriving(name) && { length: 8 * bytes.length }),
  }
}

function parseJwk(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
  } catch {
    return fail('Data', 'the unwrapped key is no JSON')
  }
}

Object.assign(Object.getPrototypeOf(crypto.subtle), {
  digest: async (algorithm: unknown, data: unknown) => bufferOf(digest(hashOf(algorithm), bytesOf(data, 'data'))),
  sign: async (algorithm: unknown, key: unknown, data: unknown) =>
    bufferOf(sign(...use('sign', SIGNATURES, algorithm, key), bytesOf(data, 'data'))),
  verify: async (algorithm: unknown, key: unknown, signature: unknown, data: unknown) =>
    verify(...use('verify', SIGNATURES, algorithm, key), bytesOf(signature, 'signature'), bytesOf(data, 'data')),
  encrypt: async (algorithm: unknown, key: unknown, data: unknown) =>
    bufferOf(cipher('encrypt', ...use('encrypt', CIPHERS, algorithm, key), bytesOf(data, 'data'))),
  decrypt: async (algorithm: unknown, key: unknown, data: unknown) =>
    bufferOf(cipher('decrypt', ...use('decrypt', CIPHERS, algorithm, key), bytesOf(data, 'data'))),
  generateKey: async (algorithm: unknown, extractable: unknown, usages: unknown) =>
    generateKey(algorithmOf(algorithm, GENERATED), Boolean(extractable), usagesOf(usages)),
  importKey: async (format: unknown, data: unknown, algorithm: unknown, extractable: unknown, usages: unknown) =>
    importKey(formatOf(format), data, algorithmOf(algorithm, NAMES), Boolean(extractable), usagesOf(usages)),
  async exportKey(format: unknown, key: unknown) {
    const exported = exportKey(formatOf(format), keyOf(key, 'key'))
    return exported instanceof Uint8Array ? bufferOf(exported) : exported
  },
  deriveBits: async (algorithm: unknown, key: unknown, length: unknown = null) =>
    bufferOf(deriveBits(...use('deriveBits', DERIVATIONS, algorithm, key), length === null ? null : Number(length) >>> 0)),
  async deriveKey(algorithm: unknown, key: unknown, derived: unknown, extractable: unknown, usages: unknown) {
    const asked = algorithmOf(derived, SECRETS)
    const bytes = deriveBits(...use('deriveKey', DERIVATIONS, algorithm, key), isForDeriving(asked.name) ? null : secretBitsOf(asked))
    return importKey('raw', bytes, asked, Boolean(extractable), usagesOf(usages))
  },
  async wrapKey(format: unknown, key: unknown, wrappingKey: unknown, algorithm: unknown) {
    const exported = exportKey(formatOf(format), keyOf(key, 'key'))
    const [how, wrapping] = use('wrapKey', WRAPPERS, algorithm, wrappingKey)
    if (exported instanceof Uint8Array) return bufferOf(cipher('encrypt', how, wrapping, exported))
    const text = JSON.stringify(exported)
    return bufferOf(cipher('encrypt', how, wrapping, utf8(how.name === 'AES-KW' ? text.padEnd(8 * Math.ceil(text.length / 8)) : text)))
  },
  async unwrapKey(format: unknown, data: unknown, key: unknown, algorithm: unknown, inner: unknown, extractable: unknown, usages: unknown) {
    const known = formatOf(format)
    const bytes = cipher('decrypt', ...use('unwrapKey', WRAPPERS, algorithm, key), bytesOf(data, 'wrappedKey'))
    return importKey(known, known === 'jwk' ? parseJwk(bytes) : bytes, algorithmOf(inner, NAMES), Boolean(extractable), usagesOf(usages))
  },
})

const GETTERS: Readonly<Record<string, (key: Key) => unknown>> = {
  type: ({ type }) => type,
  extractable: ({ extractable }) => extractable,
  algorithm: describe,
  usages: ({ usages }) => [...usages],
}
const CryptoKey: Function = Reflect.get(globalThis, 'CryptoKey')
Object.defineProperty(CryptoKey.prototype, 'constructor', { value: CryptoKey, writable: true, configurable: true })
for (const [name, read] of Object.entries(GETTERS)) {
  // Each reading gives the same object. What code writes into that changes no key.
  const given = new WeakMap<object, unknown>()
  Object.defineProperty(CryptoKey.prototype, name, {
    get(this: object) {
      const value = given.get(this) ?? read(keyOf(this, 'this'))
      if (typeof value === 'object') given.set(this, value)
      return value
    },
  })
}
