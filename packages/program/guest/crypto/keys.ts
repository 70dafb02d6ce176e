// The kinds of keys, and the way between a CryptoKey and what the operations need of it.
import { fromBase64, toBase64 } from '../bytes.js'
import { algorithmOf, fail, type Hash, hashOf } from './arguments.js'
import { callEngine } from './engine.js'
import { makeKey, type StoredKey, storedKeys } from './stored-keys.js'

export type KeyType = 'secret' | 'private' | 'public'

/** The algorithm of a key, without what its bytes tell. */
export interface KeyAlgorithm {
  readonly name: string
  /** Only keys of HMAC and RSA have it. */
  readonly hash?: Hash | undefined
  /** Only keys of ECDSA and ECDH have it. */
  readonly namedCurve?: string | undefined
}

export interface Material extends KeyAlgorithm {
  readonly type: KeyType
  /** See `StoredKey`. */
  readonly bytes: Uint8Array
}

export interface Key extends Material {
  readonly usages: readonly string[]
  readonly extractable: boolean
}

type Usages = Readonly<Partial<Record<KeyType, readonly string[]>>>

const DERIVING = ['deriveKey', 'deriveBits']
const SIGNING: Usages = { private: ['sign'], public: ['verify'] }
const AGREEING: Usages = { private: DERIVING, public: [] }
const AES: Usages = { secret: ['encrypt', 'decrypt', 'wrapKey', 'unwrapKey'] }
/** The types of keys that each algorithm has, and what each may be used for. */
export const KINDS: Readonly<Record<string, Usages>> = {
  'RSASSA-PKCS1-v1_5': SIGNING,
  'RSA-PSS': SIGNING,
  'RSA-OAEP': { private: ['decrypt', 'unwrapKey'], public: ['encrypt', 'wrapKey'] },
  ECDSA: SIGNING,
  ECDH: AGREEING,
  Ed25519: SIGNING,
  X25519: AGREEING,
  'AES-CBC': AES,
  'AES-CTR': AES,
  'AES-GCM': AES,
  'AES-KW': { secret: ['wrapKey', 'unwrapKey'] },
  HMAC: { secret: ['sign', 'verify'] },
  HKDF: { secret: DERIVING },
  PBKDF2: { secret: DERIVING },
}
const FORMATS = { secret: 'raw', private: 'pkcs8', public: 'spki' } as const
const TYPES = { raw: 'secret', pkcs8: 'private', spki: 'public' } as const

export const hasHash = (name: string): boolean => name === 'HMAC' || name.startsWith('RSA')

export function checkUsages(name: string, types: readonly KeyType[], usages: readonly string[]): void {
  const allowed = types.flatMap((type) => KINDS[name]?.[type] ?? [])
  const wrong = usages.find((usage) => !allowed.includes(usage))
  if (wrong !== undefined) fail('Syntax', `a ${types.join(' or ')} key of ${name} cannot have the usage "${wrong}"`)
}

export function cryptoKeyOf({ type, bytes, name, hash, namedCurve, usages, extractable }: Key): object {
  if (type !== 'public' && usages.length === 0) fail('Syntax', `a ${type} key needs a usage`)
  const algorithm = { name, ...(hash && { hash: { name: hash } }), ...(namedCurve && { namedCurve }) }
  return makeKey(FORMATS[type], toBase64(bytes), algorithm, usages, extractable)
}

export function keyOf(value: unknown, what: string): Key {
  const stored = storedKeys.get(Object(value))
  if (stored === undefined) throw new TypeError(`"${what}" must be a CryptoKey`)
  // An iterator would take longer.
  const { 0: format, 1: base64, 2: algorithm, 3: usages, 4: extractable = true } = stored[4] === undefined ? fromFormer(stored) : stored
  const { name, hash, namedCurve } = algorithm
  return { type: TYPES[format], bytes: fromBase64(base64), name, hash: hash && hashOf(hash), namedCurve, usages, extractable }
}

/** The key as the engine has it, for one operation. It is undefined if Mbed TLS does not take the bytes. */
export function engineKeyOf({ type, bytes, name, hash, namedCurve }: Material): unknown {
  return callEngine('importKey', FORMATS[type], bytes, { name, hash, namedCurve }, true, [
    'encrypt',
    'decrypt',
    'sign',
    'verify',
    'deriveBits',
  ])
}

/** A program of 3.2.0 took names in any case and any usage, and did not tell wrapping from encrypting. */
function fromFormer([format, base64, algorithm, usages]: StoredKey): StoredKey {
  const { name } = algorithmOf(algorithm, Object.keys(KINDS))
  const { hash = { name: 'SHA-256' }, namedCurve } = algorithm
  return [
    format,
    base64,
    { name, ...(hasHash(name) && { hash }), ...(namedCurve && { namedCurve: namedCurve.toUpperCase() }) },
    (KINDS[name]?.[TYPES[format]] ?? []).filter((usage) => usages.includes({ wrapKey: 'encrypt', unwrapKey: 'decrypt' }[usage] ?? usage)),
  ]
}
