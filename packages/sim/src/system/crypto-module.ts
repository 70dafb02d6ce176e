// `node:crypto` and the global `crypto`, with randomness from the seed. All else is Node's own, but runs in the simulated pool.
import * as real from 'node:crypto'
import { type Context, orMissing } from './context.js'
import { bytesOf } from './fs-module.js'

type Callback = (error: unknown, result?: unknown) => void

/** The DER that stands before the 32 bytes of a private key. */
const PKCS8_HEADS: Readonly<Record<string, string>> = {
  ed25519: '302e020100300506032b657004220420',
  x25519: '302e020100300506032b656e04220420',
}
const REMEMBERED_MAX = 4096
const DRAWN_BYTES_MAX = 4096

/** Keeps the results of a pure function of texts, since OpenSSL takes long to parse a key or a certificate. */
export function remembered<Texts extends readonly string[], Result>(compute: (...texts: Texts) => Result): (...texts: Texts) => Result {
  const results = new Map<string, { readonly result: Result }>()
  return (...texts) => {
    const key = texts.join('\n')
    const known = results.get(key) ?? { result: compute(...texts) }
    if (results.size >= REMEMBERED_MAX) results.clear()
    results.set(key, known)
    return known.result
  }
}

const parseCertificate = remembered((text: string) => new real.X509Certificate(Buffer.from(text, 'latin1')))

export const certificateOf = (given: string | Uint8Array): real.X509Certificate =>
  parseCertificate(typeof given === 'string' ? given : Buffer.from(given).toString('latin1'))

const X509Certificate = new Proxy(real.X509Certificate, { construct: (_, [given]) => certificateOf(given) })

/** Each run takes its keys from one row, from a place that it draws, since OpenSSL takes long to make one. */
const KEY_STARTS = 64
const keysMade = new WeakMap<object, number>()
const keyPairOf = remembered((type: string, number: string) => {
  const key = Buffer.concat([Buffer.from(PKCS8_HEADS[type] ?? '', 'hex'), real.hash('sha256', number, 'buffer')])
  const privateKey = real.createPrivateKey({ key, format: 'der', type: 'pkcs8' })
  return { privateKey, publicKey: real.createPublicKey(privateKey) }
})

const parsePrivateKey = remembered((pem: string) => real.createPrivateKey(pem))
const createPrivateKey = (key: string | real.PrivateKeyInput): real.KeyObject =>
  typeof key === 'string' ? parsePrivateKey(key) : real.createPrivateKey(key)

export function cryptoOf({ pool, random, thread }: Context): object {
  const { costs } = thread.simulation
  const fill = <Bytes extends ArrayBufferView | ArrayBuffer>(into: Bytes): Bytes => {
    const bytes = ArrayBuffer.isView(into) ? bytesOf(into) : new Uint8Array(into)
    // The measuring of a link draws megabytes, which a loop in JavaScript makes slowly.
    if (bytes.length > DRAWN_BYTES_MAX)
      bytes.set(real.createCipheriv('aes-128-ctr', randomBytes(16), Buffer.alloc(16)).update(bytes.fill(0)))
    else for (let at = 0, word = 0; at < bytes.length; at++) bytes[at] = word = at % 4 === 0 ? random.uint32() : word >>> 8
    return into
  }
  const randomBytes = (length: number): Buffer => fill(Buffer.alloc(length))
  /** With a callback the work is done in the pool, and otherwise on the thread. */
  const timed =
    (costMs: number, call: (...values: never[]) => unknown) =>
    (...values: unknown[]): unknown => {
      const respond: Callback | undefined = typeof values.at(-1) === 'function' ? Object(values.pop()) : undefined
      const run = (): unknown => Reflect.apply(call, undefined, values)
      if (respond) return void pool.compute(thread, costMs, run).then((result) => respond(null, result), respond)
      thread.spend(costMs)
      return run()
    }
  const charge = (data: string | ArrayBufferView | ArrayBufferLike): void =>
    thread.spend(costs.hashedByte * (typeof data === 'string' ? data.length : data.byteLength))
  const createHash = (algorithm: string): real.Hash => {
    const made = real.createHash(algorithm)
    const update = made.update.bind(made)
    return Object.assign(made, { update: (...values: Parameters<typeof update>) => (charge(values[0]), update(...values)) })
  }
  const generateKeyPairSync = (type: string): object => {
    const made = keysMade.get(thread.simulation) ?? thread.simulation.random.below(KEY_STARTS)
    keysMade.set(thread.simulation, made + 1)
    return keyPairOf(type, String(made))
  }
  // These serve Ed25519 alone, which signs without randomness. Node imports and exports such a key without its pool.
  const keyOf = (key: real.webcrypto.CryptoKey): real.KeyObject => real.KeyObject.from(key)
  const dataOf = (data: ArrayBufferView | ArrayBuffer): Uint8Array => (ArrayBuffer.isView(data) ? bytesOf(data) : new Uint8Array(data))
  const subtle = orMissing(thread, 'crypto.subtle', {
    importKey: real.subtle.importKey.bind(real.subtle),
    exportKey: async (format: string, key: real.webcrypto.CryptoKey) =>
      new Uint8Array(keyOf(key).export({ type: format === 'spki' ? 'spki' : 'pkcs8', format: 'der' })).buffer,
    sign: (_: unknown, key: real.webcrypto.CryptoKey, data: ArrayBuffer) =>
      pool.compute(thread, costs.signature, () => new Uint8Array(real.sign(null, dataOf(data), keyOf(key))).buffer),
    verify: (_: unknown, key: real.webcrypto.CryptoKey, signature: ArrayBuffer, data: ArrayBuffer) =>
      pool.compute(thread, costs.signature, () => real.verify(null, dataOf(data), keyOf(key), dataOf(signature))),
    digest(algorithm: string | { readonly name: string }, data: ArrayBuffer) {
      const name = (typeof algorithm === 'string' ? algorithm : algorithm.name).replace('-', '')
      return pool.compute(thread, costs.hashedByte * data.byteLength, () => new Uint8Array(real.hash(name, dataOf(data), 'buffer')).buffer)
    },
  })
  const { createCipheriv, createDecipheriv, createHmac, createPublicKey, diffieHellman, hkdfSync, timingSafeEqual } = real
  return {
    ...{ createCipheriv, createDecipheriv, createHmac, createPrivateKey, createPublicKey, diffieHellman, hkdfSync, timingSafeEqual },
    X509Certificate,
    createHash,
    hash: (...values: Parameters<typeof real.hash>) => (charge(values[1]), real.hash(...values)),
    sign: timed(costs.signature, real.sign),
    verify: timed(costs.signature, real.verify),
    // With the least cost that it takes, since no simulated passphrase needs protection.
    scrypt: timed(costs.signature, (secret: string, salt: Uint8Array, length: number) => real.scryptSync(secret, salt, length, { N: 2 })),
    generateKeyPairSync,
    randomBytes,
    randomFillSync: fill,
    getRandomValues: fill,
    randomInt: (first: number, end?: number) => (end === undefined ? random.below(first) : first + random.below(end - first)),
    randomUUID: () =>
      randomBytes(15)
        .toString('hex')
        .replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-'),
    subtle,
  }
}
