import { createHash, ECDH, generateKeyPairSync } from 'node:crypto'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { partsFor } from '../src/builder/parts.ts'
import { buildClass, buildText, Host } from './host.ts'
import { type Loose, trace } from './web/draw.ts'
import { subjects } from './web/subtle-subjects.ts'
import { Twins } from './web/twins.ts'

const FIRST_SEED = Number(process.env['DWCP_SEED'] ?? 0) % 1_000_000
const DATA = Uint8Array.of(1, 2, 3)
const ES256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const RS256 = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256', modulusLength: 2048, publicExponent: Uint8Array.of(1, 0, 1) }
const module = await buildClass('keys')
const host = new Host(module)

test.each(Object.entries(subjects))(
  'random uses of %s come out as in Node',
  { timeout: IS_WHOLE ? 600_000 : 120_000 },
  async (_name, [seeds, subject]) => {
    const twins = new Twins(host)
    for (let seed = FIRST_SEED; seed < FIRST_SEED + seeds * (IS_WHOLE ? 20 : 1); seed++) {
      await trace((draw) => subject(draw, twins), seed).catch((error: Error) => {
        error.message = `seed ${seed}: ${error.message}`
        throw error
      })
    }
    const { results, errors, refusals } = twins.counts
    expect(results).toBeGreaterThan(errors)
    expect(results).toBeGreaterThan(5 * refusals)
  },
)

test('a compressed point is imported, and a point beside the curve or the public part of another key is not', async () => {
  const twins = new Twins(host)
  const [one, other] = [0, 1].map(() => generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ format: 'jwk' }))
  const imported = (format: string, data: unknown, usage: string): Loose => twins.alike('importKey', format, data, ES256, true, [usage])
  const point = await twins.alike('exportKey', 'raw', await imported('jwk', { ...one, d: undefined }, 'verify'))
  const compressed = ECDH.convertKey(Buffer.from(point), 'prime256v1', undefined, undefined, 'compressed')
  expect(await twins.alike('exportKey', 'jwk', await imported('raw', Uint8Array.from(compressed as Buffer), 'verify'))).toMatchObject({
    y: one?.y,
  })
  expect(await imported('jwk', { ...one, d: undefined, y: other?.y }, 'verify')).toBeUndefined()
  expect(await imported('jwk', { ...one, d: other?.d }, 'sign')).toBeUndefined()
})

test('signatures that are crafted at the edges of their numbers get the verdict of Node', async () => {
  const twins = new Twins(host)
  const number = (bytes: Uint8Array): bigint => BigInt(`0x${Buffer.from(bytes).toString('hex')}`)
  const bytesOf = (value: bigint): Buffer => Buffer.from(value.toString(16).padStart(64, '0').slice(-64), 'hex')
  const verdicts = async (algorithm: object, { privateKey, publicKey }: Loose, craft: (r: Buffer, s: Buffer) => Uint8Array[][]) => {
    const signing = await twins.alike('importKey', 'jwk', privateKey.export({ format: 'jwk' }), algorithm, false, ['sign'])
    const key = await twins.alike('importKey', 'jwk', publicKey.export({ format: 'jwk' }), algorithm, false, ['verify'])
    const signature = Buffer.from((await twins.each('sign', algorithm, signing, DATA))[1])
    const all = craft(signature.subarray(0, 32), signature.subarray(32))
    return Array.fromAsync(all, (halves) => twins.alike('verify', algorithm, key, Uint8Array.from(Buffer.concat(halves)), DATA))
  }
  const zero = Buffer.alloc(32)
  const n = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n
  const ofEcdsa = await verdicts(ES256, generateKeyPairSync('ec', { namedCurve: 'P-256' }), (r, s) => [
    [r, s],
    [r, bytesOf(n - number(s))],
    ...[zero, bytesOf(n), bytesOf(1n)].flatMap((edge) => [
      [r, edge],
      [edge, s],
      [edge, edge],
    ]),
    [r, s, Buffer.alloc(1)],
    [r, s, Buffer.alloc(9000)],
    [],
  ])
  expect(ofEcdsa).toEqual([true, true, ...Array(12).fill(false)])
  const order = 2n ** 252n + 27742317777372353535851937790883648493n
  const ofEd25519 = await verdicts({ name: 'Ed25519' }, generateKeyPairSync('ed25519'), (r, s) => [
    [r, s],
    [r, bytesOf(number(s.toReversed()) + order).toReversed()],
    [bytesOf(1n).toReversed(), zero],
    [r, s, Buffer.alloc(1)],
    [r],
  ])
  expect(ofEd25519).toEqual([true, false, false, false, false])
})

test('the top level can import a public key', async () => {
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const imported = (key: typeof publicKey, usage: string): string =>
    `crypto.subtle.importKey('jwk', ${JSON.stringify(key.export({ format: 'jwk' }))}, ${JSON.stringify(ES256)}, false, ['${usage}'])`
  const reading = await buildText(
    `const key = ${imported(publicKey, 'verify')}\nexport default class { async type() { return (await key).type } }`,
  )
  expect(new Host(reading).call('type')).toBe('public')
})

test('what a program cannot do is refused at once, and says so', () => {
  const call = (...values: unknown[]): Loose => host.call('subtle', ...values)
  const password = call('importKey', 'raw', DATA, 'PBKDF2', false, ['deriveBits']).result
  const modulus = { kty: 'RSA', n: Buffer.alloc(513, 255).toString('base64url'), e: 'AQAB' }
  const refusals = [
    call('generateKey', { ...RS256, modulusLength: 2056 }, true, ['sign']),
    call('generateKey', { ...RS256, publicExponent: Uint8Array.of(3) }, true, ['sign']),
    call('generateKey', 'Ed448', true, ['sign']),
    call('importKey', 'jwk', modulus, RS256, true, ['verify']),
    call('importKey', 'jwk', { ...modulus, n: Buffer.alloc(129, 127).toString('base64url') }, RS256, true, ['verify']),
    call('deriveBits', { name: 'PBKDF2', hash: 'SHA-256', salt: DATA, iterations: 750_001 }, password, 512),
  ]
  for (const refusal of refusals)
    expect(refusal).toEqual({ error: 'NotSupportedError', message: expect.stringMatching(/^a program cannot/) })
})

test('an upgrade carries each key, also one that is not extractable, and also through a class that does not use it', async () => {
  const twins = new Twins(new Host(module))
  const jwk = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' })
  const signing = await twins.alike('importKey', 'jwk', jwk, 'Ed25519', false, ['sign'])
  const wrapping = await twins.alike('importKey', 'raw', createHash('md5').digest(), 'AES-KW', true, ['wrapKey'])
  twins.host = twins.host.upgrade(await buildText('export default class Keys { keys = [] }')).upgrade(module)
  for (const { nodes, ours } of [signing, wrapping]) twins.expectAlike(nodes, ours)
  expect(await twins.alike('sign', 'Ed25519', signing, DATA)).toHaveProperty('byteLength', 64)
  expect(await twins.alike('wrapKey', 'raw', wrapping, wrapping, 'AES-KW')).toHaveProperty('byteLength', 24)
  expect(await twins.alike('exportKey', 'jwk', signing)).toBeUndefined()
})

test('keys that come and go leave nothing in the heap', () => {
  const fresh = new Host(module)
  fresh.call('churn', 10)
  const before = fresh.exports.memory.buffer.byteLength
  fresh.call('churn', 2000)
  expect(fresh.exports.memory.buffer.byteLength - before).toBeLessThanOrEqual(65_536)
})

test('a key has its class, and gives the same objects at each reading', async () => {
  const looking = new Host(
    await buildText(`export default class { async look() {
      const key = await crypto.subtle.importKey('raw', new Uint8Array(16), 'AES-GCM', false, ['encrypt'])
      return [key.constructor === CryptoKey, key.constructor.name, key.algorithm === key.algorithm, key.usages === key.usages] } }`),
  )
  expect(looking.call('look')).toEqual([true, 'CryptoKey', true, true])
})

test('only a class that does more than digests gets the part', () => {
  for (const code of ['crypto.subtle.sign()', 'const { subtle } = crypto', 'crypto["subtle"]', 'key instanceof CryptoKey'])
    expect(partsFor(code)).toEqual(['subtle'])
  expect(partsFor('crypto.subtle.digest(); crypto.randomUUID(); "text-subtle"')).toEqual([])
})

test('the build refuses jsonwebtoken, and points to jose', async () => {
  const source = "import jwt from 'jsonwebtoken'\nexport default class { read = jwt.decode }"
  await expect(buildText(source)).rejects.toThrow(/^main\.ts:1:\d+: "jsonwebtoken" needs "node:crypto".*"jose"/)
})

test('what Node refuses in random values, forms and results is refused', async () => {
  const web = new Host(
    await buildText(String.raw`export default class {
      fill(kind, length) { try { return crypto.getRandomValues(new globalThis[kind](length)).length } catch (error) { return error.name } }
      async upload(name) {
        const body = '--b\r\nContent-Disposition: form-data; name="f"; filename="' + name + '"\r\n\r\nx\r\n--b--'
        return (await new Response(body, { headers: { 'content-type': 'multipart/form-data; boundary=b' } }).formData()).get('f').name
      }
      controller() { return new AbortController() }
    }`),
  )
  expect(['Float32Array', 'BigInt64Array', 'Uint8Array'].map((kind) => web.call('fill', kind, 65_536))).toEqual([
    'TypeMismatchError',
    'QuotaExceededError',
    65_536,
  ])
  expect(web.call('upload', 'x\\')).toBe('x\\')
  for (const name of ['x\\"y.txt', 'x\\";y.txt', 'x\\"']) expect(() => web.call('upload', name)).toThrow('not written as %22')
  expect(() => web.call('controller')).toThrow('only data can be sent')
})
