import { generateKeyPairSync, verify } from 'node:crypto'
import { expect, test } from 'vitest'
import { cryptoFunction } from './crypto-function.js'
import { seededRandom } from './seeded-random.js'

const DATA = Buffer.from('data')
const compute = cryptoFunction()
const ask = (list: readonly unknown[], data: Uint8Array = DATA): Uint8Array =>
  compute(Buffer.concat([Buffer.from(`${JSON.stringify(list)}\0`), data]))
const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')
const ec = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const rsa = generateKeyPairSync('rsa', { modulusLength: 1024 })
const scalar = base64(ec.privateKey.export({ format: 'raw-private' }))
const point = base64(ec.publicKey.export({ format: 'raw-public' }))
const pkcs1 = rsa.privateKey.export({ format: 'der', type: 'pkcs1' })

test('it signs, verifies and gives public keys', () => {
  const signature = ask(['sign', 'P-256', 'private', scalar, 'SHA-256'])
  expect(verify('sha256', DATA, { key: ec.publicKey, dsaEncoding: 'ieee-p1363' }, signature)).toBe(true)
  const verdictOn = (data: Uint8Array) => [...ask(['verify', 'P-256', 'public', point, 'SHA-256', null, base64(signature)], data)]
  expect([verdictOn(DATA), verdictOn(DATA.subarray(1))]).toEqual([[1], [0]])
  expect(base64(ask(['publicKey', 'P-256', 'private', scalar]))).toBe(point)
})

test('what OpenSSL is given has limits', () => {
  const signWith = (key: Uint8Array) => ask(['sign', 'RSA', 'private', base64(key), 'SHA-256']).length
  expect([2560, 2561].map((length) => signWith(Buffer.concat([pkcs1], length)))).toEqual([128, 0])
  const verdictsBy = (bytes: number): number => {
    const modulus = [2, 0x82, (bytes + 1) >> 8, (bytes + 1) & 255, 0, ...Buffer.alloc(bytes, 255)]
    const key = Uint8Array.of(0x30, 0x82, (modulus.length + 3) >> 8, (modulus.length + 3) & 255, ...modulus, 2, 1, 3)
    return ask(['verify', 'RSA', 'public', base64(key), 'SHA-256', null, '']).length
  }
  expect([512, 513].map(verdictsBy)).toEqual([1, 0])
  const list = ['sign', 'P-256', 'private', scalar, 'SHA-1']
  expect([0, 1].map((more) => ask(list, Buffer.alloc((128 << 20) + more)).length)).toEqual([64, 0])
  expect([8192, 8193].map((length) => compute(Buffer.from(`${JSON.stringify(list).padEnd(length)}\0`)).length)).toEqual([64, 0])
})

test.each([
  ['the point at infinity', ['publicKey', 'P-256', 'public', 'AA==']],
  ['a point beside the curve', ['publicKey', 'P-256', 'public', base64(Buffer.alloc(65, 4))]],
  ['the scalar 0', ['publicKey', 'P-256', 'private', base64(Buffer.alloc(32))]],
  ['the order of the curve', ['publicKey', 'P-256', 'private', '/////wAAAAD//////////7zm+q2nF56E87nKwvxjJVE=']],
  ['a scalar above it', ['sign', 'P-256', 'private', base64(Buffer.alloc(32, 255)), 'SHA-256']],
  ['another curve', ['publicKey', 'secp256k1', 'private', scalar]],
  ['another hash', ['sign', 'P-256', 'private', scalar, 'MD5']],
  ['a key of a curve as one of RSA', ['sign', 'RSA', 'private', base64(ec.privateKey.export({ format: 'der', type: 'pkcs8' })), 'SHA-1']],
  ['signing with a public key', ['sign', 'P-256', 'public', point, 'SHA-256']],
  ['another operation', ['decrypt', 'P-256', 'private', scalar]],
])('%s is refused', (_name, list) => expect(ask(list)).toHaveLength(0))

test('no damaged request throws, or gives more than 512 bytes', () => {
  const random = seededRandom(1)
  const one = <Item>(items: readonly Item[]): Item | undefined => items[Math.floor(random() * items.length)]
  const damaged = (key: string): string => base64(Buffer.from(key, 'base64').map((byte) => (random() < 0.01 ? 256 * random() : byte)))
  const keys = [
    ['RSA', 'private', base64(pkcs1)],
    ['RSA', 'public', base64(rsa.publicKey.export({ format: 'der', type: 'pkcs1' }))],
    ['P-256', 'public', point],
    ...['P-256', 'Ed25519', 'X25519'].flatMap((kind) => ['private', 'public'].map((type) => [kind, type, scalar])),
  ]
  const lengths = Array.from({ length: 1000 }, () => {
    const [kind, type, key = ''] = one(keys) ?? []
    const options = [one([null, 'SHA-1', 'SHA-512']), one([null, null, 0, -1, 2 ** 31, 'a', {}]), one(['', scalar, point, 5])]
    return ask([one(['sign', 'verify', 'publicKey']), kind, type, damaged(key), ...options]).length
  })
  expect(new Set(lengths)).toContain(128)
  expect(Math.max(...lengths)).toBeLessThanOrEqual(512)
  for (const text of ['', '[]', '\0', 'null\0', '{}\0', '[1,2,3,4]\0']) expect(compute(Buffer.from(text))).toHaveLength(0)
})
