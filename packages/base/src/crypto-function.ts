// The import `dwcp.crypto` of a module, for every host that runs one. docs/internals/wire/programs.md has its requests and results.
import { constants, createECDH, createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto'
import { isWeakSignature } from './signature.js'

/** Gives the result of a request, or no bytes if it is malformed, past a limit, or refused by OpenSSL. It never throws. */
type CryptoFunction = (request: Uint8Array) => Uint8Array

/** OpenSSL cannot be interrupted, so these bound the time of one call to about a second. An RSA key of 4,096 bits has 2,350 bytes. */
const MAX_KEY_BYTES = 2560
const MAX_RSA_BITS = 4096
const MAX_DATA_BYTES = 128 << 20
const MAX_HEAD_BYTES = 8 << 10
/** Reading a key can take longer than using it, so this many are kept. */
const KEPT_KEYS = 64
const HASHES: readonly unknown[] = ['SHA-1', 'SHA-256', 'SHA-384', 'SHA-512']
/** The length of a scalar, and of each coordinate of a point. */
const CURVE_BYTES: ReadonlyMap<unknown, number> = new Map([
  ['P-256', 32],
  ['P-384', 48],
  ['P-521', 66],
])
const REFUSED = new Uint8Array(0)

/** Each instance of a module needs one of its own, since it keeps the keys that it was given last. */
export function cryptoFunction(): CryptoFunction {
  /** The one that was used last comes last. */
  const keys = new Map<string, KeyObject>()
  let last: { readonly kind: string; readonly type: string; readonly base64: string; readonly key: KeyObject } | undefined
  const keyOf = (kind: string, type: string, base64: string): KeyObject => {
    // Comparing the texts is quicker than joining and hashing them.
    if (last?.base64 === base64 && last.kind === kind && last.type === type) return last.key
    const name = `${kind} ${type} ${base64}`
    // `Buffer.from` would leave the key in Node's pool, which other buffers share.
    const key = keys.get(name) ?? readKey(kind, type, Uint8Array.fromBase64(base64))
    keys.delete(name)
    keys.set(name, key)
    for (const oldest of keys.keys()) if (keys.size > KEPT_KEYS) keys.delete(oldest)
    last = { kind, type, base64, key }
    return key
  }
  return (request) => {
    const bytes = Buffer.from(request.buffer, request.byteOffset, request.length)
    const headBytes = bytes.subarray(0, MAX_HEAD_BYTES + 1).indexOf(0)
    const data = bytes.subarray(headBytes + 1)
    if (headBytes < 0 || data.length > MAX_DATA_BYTES) return REFUSED
    try {
      const [operation, kind, type, base64, hash = null, saltLength = null, signature] = JSON.parse(bytes.toString('latin1', 0, headBytes))
      if (typeof kind !== 'string' || typeof type !== 'string' || typeof base64 !== 'string') return REFUSED
      if (hash !== null && !HASHES.includes(hash)) return REFUSED
      const key = keyOf(kind, type, base64)
      if (operation === 'publicKey') return (key.type === 'public' ? key : createPublicKey(key)).export({ format: 'raw-public' })
      const padding = saltLength === null ? {} : { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength }
      const options = { key, dsaEncoding: 'ieee-p1363', ...padding } as const
      if (operation === 'sign') return sign(hash, data, options)
      if (operation !== 'verify' || typeof signature !== 'string') return REFUSED
      const given = Buffer.from(signature, 'base64')
      return Uint8Array.of(Number(!isWeakSignature(key, given) && verify(hash, data, options, given)))
    } catch {
      // The module says what is wrong. OpenSSL's words differ between its versions.
      return REFUSED
    }
  }
}

function readKey(kind: string, type: string, key: Uint8Array): KeyObject {
  if (key.length > MAX_KEY_BYTES) throw new RangeError('the key is too long')
  if (kind === 'RSA') {
    const read = (type === 'private' ? createPrivateKey : createPublicKey)({ key, format: 'der', type: 'pkcs1' })
    // Node also reads other formats under that name.
    if (read.asymmetricKeyType !== 'rsa') throw new TypeError('the key is not one of RSA')
    if ((read.asymmetricKeyDetails?.modulusLength ?? 0) > MAX_RSA_BITS) throw new RangeError('the modulus is too long')
    return read
  }
  const size = CURVE_BYTES.get(kind)
  // This also keeps the point at infinity from OpenSSL, which has one byte.
  const lengths = size === undefined ? [32] : type === 'private' ? [size] : [1 + size, 1 + 2 * size]
  if (!lengths.includes(key.length) || (size === undefined && kind !== 'Ed25519' && kind !== 'X25519'))
    throw new TypeError('the key is not one of its curve')
  const asymmetricKeyType = size === undefined ? (kind === 'Ed25519' ? 'ed25519' : 'x25519') : 'ec'
  const raw = { key, asymmetricKeyType, namedCurve: kind } as const
  if (type !== 'private') return createPublicKey({ ...raw, format: 'raw-public' })
  const read = createPrivateKey({ ...raw, format: 'raw-private' })
  // Only this throws for a scalar that is 0, or not below the order of its curve.
  if (size !== undefined) createECDH(read.asymmetricKeyDetails?.namedCurve ?? '').setPrivateKey(key)
  return read
}
