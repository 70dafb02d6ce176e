// Draws uses of `crypto.subtle`, a few of them wrong. What one side signs, encrypts, wraps or generates, both sides must take.
import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { expect } from 'vitest'
import type { Draw, Loose } from './draw.ts'
import { SIDES, type Twin, type Twins } from './twins.ts'

type Subject = (draw: Draw, twins: Twins) => Promise<void>
type Pair = { readonly privateKey: Twin; readonly publicKey: Twin }

const HASHES = ['SHA-1', 'SHA-256', 'SHA-384', 'SHA-512']
const CURVES = ['P-256', 'P-384', 'P-521']
const LENGTHS = [0, 1, 15, 16, 17, 32, 63, 64, 65, 128, 129, 1000, 9000]
const AES = ['AES-CBC', 'AES-CTR', 'AES-GCM']
const CIPHERING = ['encrypt', 'decrypt', 'wrapKey', 'unwrapKey']
const DERIVING = ['deriveKey', 'deriveBits']
const rsaKeys = new Map<string, KeyObject>()
const withRareValue = new WeakSet<Draw>()

const bytes = (draw: Draw, length: number = draw.one(LENGTHS)): Uint8Array => Uint8Array.from({ length }, () => draw.below(256))
const hash = (draw: Draw): Loose => ((name) => draw.one([name, { name }, name.toLowerCase()]))(draw.one(HASHES))

/** Gives the first value, or at most once for a seed one of the others: of two wrong arguments, each side may name another. */
function mostly(draw: Draw, usual: unknown, ...rare: unknown[]): Loose {
  if (withRareValue.has(draw) || draw.below(12) > 0) return usual
  withRareValue.add(draw)
  return draw.one(rare)
}

/** The same bytes in each kind of BufferSource. */
function source(draw: Draw, content: Uint8Array = bytes(draw)): unknown {
  const { buffer } = Uint8Array.from([9, 9, ...content, 9])
  return draw.one([content.slice().buffer, new Uint8Array(buffer, 2, content.length), new DataView(buffer, 2, content.length)])
}

function damaged(draw: Draw, whole: ArrayBuffer): Uint8Array {
  const copy = new Uint8Array(whole.slice(0))
  const at = draw.below(copy.length || 1)
  return draw.below(3) === 0 ? copy.subarray(0, at) : copy.map((byte, index) => (index === at ? byte ^ (1 << draw.below(8)) : byte))
}

/** Exports a key in each format, and imports it again from one of them. */
async function reimported(draw: Draw, twins: Twins, key: Twin, algorithm: object): Promise<Twin> {
  const exported: [string, Loose][] = []
  for (const format of ['raw', 'spki', 'pkcs8', 'jwk']) exported.push([format, await twins.alike('exportKey', format, key)])
  const [format, data] = draw.one(exported.filter(([, one]) => one !== undefined)) ?? []
  if (format === undefined) return key
  const { usages } = key.nodes
  const flaws = [
    { kty: 'no' },
    { ext: false },
    { use: 'enc' },
    { use: 'sig' },
    { alg: 'none' },
    { key_ops: [] },
    { key_ops: ['sign', 'sign'] },
  ]
  const flawed = format === 'jwk' ? { ...data, ...draw.one(flaws) } : data.slice(0, -1 - draw.below(8))
  await twins.alike('importKey', format, flawed, algorithm, true, usages)
  const unbound = format === 'jwk' ? { ...data, key_ops: undefined } : data
  await twins.alike(
    'importKey',
    format,
    unbound,
    algorithm,
    true,
    draw.one([[], ['sign'], ['verify'], ['deriveBits'], ['encrypt'], ['no']]),
  )
  return twins.alike('importKey', format, data, algorithm, draw.below(2) === 0, usages)
}

/** A key that one of the two sides has generated. */
async function secret(draw: Draw, twins: Twins, algorithm: object, usages: readonly string[]): Promise<Twin | undefined> {
  const [nodes, ours] = await twins.each('generateKey', algorithm, true, usages)
  if (nodes === undefined) return undefined
  twins.expectAlike(nodes, ours)
  const side = draw.one(SIDES)
  const { result } = await twins.on(side, 'exportKey', 'raw', { nodes, ours }[side])
  return reimported(draw, twins, await twins.alike('importKey', 'raw', result, algorithm, true, usages), algorithm)
}

async function pair(draw: Draw, twins: Twins, algorithm: Loose, usages: readonly string[]): Promise<Pair> {
  const [nodes, ours] = await twins.each('generateKey', algorithm, true, usages)
  const side = draw.one(SIDES)
  const twinOf = async (half: string, format: string): Promise<Twin> => {
    twins.expectAlike(nodes[half], ours[half])
    const { result } = await twins.on(side, 'exportKey', format, { nodes, ours }[side][half])
    return reimported(draw, twins, await twins.alike('importKey', format, result, algorithm, true, nodes[half].usages), algorithm)
  }
  return { privateKey: await twinOf('privateKey', 'pkcs8'), publicKey: await twinOf('publicKey', 'spki') }
}

/** Generating is slow for RSA, so most of its keys are Node's, and are used again. */
async function rsaPair(draw: Draw, twins: Twins, name: string, [own, open]: readonly string[][]): Promise<Pair> {
  const algorithm = { name, hash: hash(draw) }
  const generated = { ...algorithm, modulusLength: 1024, publicExponent: Uint8Array.of(1, 0, 1) }
  if (draw.below(8) === 0) return pair(draw, twins, generated, [...(own ?? []), ...(open ?? [])])
  const options = {
    modulusLength: mostly(draw, draw.one([1024, 2048]), 512, 1025, 2047, 3072, 4096),
    publicExponent: draw.one([3, 65_537]),
  }
  const key = rsaKeys.get(JSON.stringify(options)) ?? generateKeyPairSync('rsa', options).privateKey
  rsaKeys.set(JSON.stringify(options), key)
  const jwk = key.export({ format: 'jwk' })
  const twinOf = async (data: object, usages: unknown): Promise<Twin> =>
    reimported(draw, twins, await twins.alike('importKey', 'jwk', data, algorithm, true, usages), algorithm)
  return { privateKey: await twinOf(jwk, own), publicKey: await twinOf({ kty: 'RSA', n: jwk.n, e: jwk.e }, open) }
}

async function signs(draw: Draw, twins: Twins, algorithm: Loose, { privateKey, publicKey }: Pair): Promise<void> {
  const data = bytes(draw)
  const signatures = await twins.each('sign', algorithm, mostly(draw, privateKey, publicKey), source(draw, data))
  if (!/PSS|ECDSA/i.test(algorithm.name)) expect(signatures[1]).toEqual(signatures[0])
  for (const signature of signatures) expect(await twins.alike('verify', algorithm, publicKey, signature, data)).toBe(true)
  if (signatures.length === 0) return
  for (const wrong of [damaged(draw, signatures[0]), new Uint8Array(signatures[0].byteLength).fill(draw.one([0, 255]))])
    expect(await twins.alike('verify', algorithm, publicKey, wrong, data)).toBe(false)
}

async function encrypts(draw: Draw, twins: Twins, algorithm: Loose, { privateKey, publicKey }: Pair, data: Uint8Array): Promise<void> {
  const texts = await twins.each('encrypt', algorithm, publicKey, source(draw, data))
  if (algorithm.name !== 'RSA-OAEP') expect(texts[1]).toEqual(texts[0])
  for (const text of texts) expect(new Uint8Array(await twins.alike('decrypt', algorithm, privateKey, text))).toEqual(data)
  if (texts.length > 0) await twins.alike('decrypt', algorithm, privateKey, damaged(draw, texts[0]))
}

async function wraps(draw: Draw, twins: Twins, algorithm: object, { privateKey, publicKey }: Pair): Promise<void> {
  const inner = { name: 'HMAC', hash: 'SHA-256' }
  const key = await twins.alike('importKey', 'raw', bytes(draw, draw.one([16, 24, 33, 64])), inner, true, ['sign'])
  const format = draw.one(['raw', 'jwk'])
  for (const wrapped of await twins.each('wrapKey', format, key, publicKey, algorithm)) {
    const unwrapped = await twins.alike('unwrapKey', format, wrapped, privateKey, algorithm, inner, true, ['sign'])
    expect(await twins.alike('exportKey', 'raw', unwrapped)).toEqual(await crypto.subtle.exportKey('raw', key.nodes))
  }
}

async function derives(draw: Draw, twins: Twins, algorithm: object, key: Twin): Promise<void> {
  await twins.alike('deriveBits', algorithm, key, draw.one([0, 8, 13, 128, 256, 384, 528, 1024, 70_000, null]))
  const [derived, usages] = draw.one<[object, string[]]>([
    [{ name: draw.one(AES), length: mostly(draw, draw.one([128, 192, 256]), 64) }, ['encrypt']],
    [{ name: 'HMAC', hash: hash(draw), ...draw.options({ length: [8, 256] }) }, ['sign']],
  ])
  const made = await twins.alike('deriveKey', algorithm, key, derived, true, usages)
  if (made !== undefined) await twins.alike('exportKey', 'jwk', made)
}

function aesOptions(draw: Draw, name: string): object {
  const block = bytes(draw, mostly(draw, 16, 12, 17))
  if (name === 'AES-CBC') return { name, iv: source(draw, block) }
  // Most counters are about to wrap around.
  if (name === 'AES-CTR')
    return {
      name,
      counter: block.fill(255, draw.below(16)),
      length: mostly(draw, draw.one([1, 7, 8, 32, 64, 127, 128]), 0, 129, undefined),
    }
  const more = draw.options({ additionalData: [source(draw)], tagLength: [32, 64, 96, 104, 112, 120, 128, 100, 256] }, 2)
  return { name, iv: mostly(draw, source(draw, bytes(draw, draw.one([12, 12, 13, 16, 100]))), new Uint8Array(0), 'text'), ...more }
}

const agreement =
  (algorithmOf: (draw: Draw) => Loose): Subject =>
  async (draw, twins) => {
    const algorithm = algorithmOf(draw)
    const own = await pair(draw, twins, algorithm, DERIVING)
    const other = await pair(draw, twins, algorithm, DERIVING)
    await derives(draw, twins, { name: algorithm.name, public: mostly(draw, other.publicKey, other.privateKey) }, own.privateKey)
  }

/** Each with the number of seeds that a quick run takes. */
export const subjects: Readonly<Record<string, readonly [seeds: number, Subject]>> = {
  digests: [
    30,
    async (draw, twins) => void (await twins.alike('digest', mostly(draw, hash(draw), 'MD5', {}), mostly(draw, source(draw), 'a'))),
  ],
  HMAC: [
    20,
    async (draw, twins) => {
      const algorithm = { name: draw.one(['HMAC', 'hmac']), hash: hash(draw) }
      const key =
        draw.below(2) === 0
          ? await secret(draw, twins, { ...algorithm, ...draw.options({ length: [0, 8, 256, 2048] }) }, ['sign', 'verify'])
          : await twins.alike('importKey', 'raw', source(draw), algorithm, false, ['sign', 'verify'])
      if (key !== undefined) await signs(draw, twins, algorithm, { privateKey: key, publicKey: key })
    },
  ],
  AES: [
    50,
    async (draw, twins) => {
      const name = draw.one([...AES, ...AES, 'AES-KW'])
      const length = mostly(draw, draw.one([128, 192, 256]), 100, undefined)
      const key = await secret(draw, twins, { name, length }, name === 'AES-KW' ? CIPHERING.slice(2) : CIPHERING)
      if (key === undefined) return
      const keys = { privateKey: key, publicKey: key }
      if (name !== 'AES-KW') await encrypts(draw, twins, aesOptions(draw, name), keys, bytes(draw))
      await wraps(draw, twins, name === 'AES-KW' ? { name } : aesOptions(draw, name), keys)
    },
  ],
  'HKDF and PBKDF2': [
    40,
    async (draw, twins) => {
      const name = draw.one(['HKDF', 'PBKDF2'])
      const key = await twins.alike(
        'importKey',
        'raw',
        source(draw),
        name,
        mostly(draw, false, true),
        mostly(draw, DERIVING, ['deriveKey']),
      )
      const options = {
        hash: hash(draw),
        salt: source(draw),
        info: bytes(draw, draw.one([0, 1, 200])),
        iterations: draw.one([0, 1, 2, 10]),
      }
      if (key !== undefined) await derives(draw, twins, { name, ...options }, key)
    },
  ],
  'RSASSA-PKCS1-v1_5': [
    4,
    async (draw, twins) => {
      const name = 'RSASSA-PKCS1-v1_5'
      await signs(draw, twins, { name }, await rsaPair(draw, twins, name, [['sign'], ['verify']]))
    },
  ],
  'RSA-PSS': [
    4,
    async (draw, twins) => {
      const keys = await rsaPair(draw, twins, 'RSA-PSS', [['sign'], ['verify']])
      const saltLength = (await crypto.subtle.digest(keys.publicKey.nodes.algorithm.hash, new Uint8Array(0))).byteLength
      await signs(draw, twins, { name: 'RSA-PSS', saltLength: mostly(draw, draw.one([saltLength, 0, 5]), 1000, 2 ** 31, undefined) }, keys)
    },
  ],
  'RSA-OAEP': [
    4,
    async (draw, twins) => {
      const keys = await rsaPair(draw, twins, 'RSA-OAEP', [
        ['decrypt', 'unwrapKey'],
        ['encrypt', 'wrapKey'],
      ])
      const algorithm = { name: 'RSA-OAEP', label: mostly(draw, undefined, new Uint8Array(0), Uint8Array.of(1)) }
      await encrypts(draw, twins, algorithm, keys, bytes(draw, draw.one([0, 1, 30, 62, 63, 86, 190, 191])))
      await wraps(draw, twins, algorithm, keys)
    },
  ],
  ECDSA: [
    3,
    async (draw, twins) => {
      const keys = await pair(draw, twins, { name: 'ECDSA', namedCurve: draw.one(CURVES) }, ['sign', 'verify'])
      await signs(draw, twins, { name: 'ECDSA', hash: hash(draw) }, keys)
    },
  ],
  Ed25519: [2, async (draw, twins) => signs(draw, twins, { name: 'Ed25519' }, await pair(draw, twins, 'Ed25519', ['sign', 'verify']))],
  ECDH: [1, agreement((draw) => ({ name: 'ECDH', namedCurve: draw.one(CURVES) }))],
  X25519: [2, agreement(() => ({ name: 'X25519' }))],
}
