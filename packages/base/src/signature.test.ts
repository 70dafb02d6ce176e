import { createHash, createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto'
import { expect, test } from 'vitest'
import { isWeakSignature, verifySignature, verifySignatureAsync } from './signature.ts'

const ORDER = 2n ** 252n + 27_742_317_777_372_353_535_851_937_790_883_648_493n
const PRIME = 2n ** 255n - 19n
const MESSAGE = Buffer.from('a message')

const numberOf = (bytes: Uint8Array): bigint => BigInt(`0x${Buffer.from(bytes.toReversed()).toString('hex')}`)
const bytesOf = (number: bigint, length = 32): Uint8Array => Buffer.from(number.toString(16).padStart(2 * length, '0'), 'hex').toReversed()
const sha512 = (...parts: Uint8Array[]): Buffer => createHash('sha512').update(Buffer.concat(parts)).digest()
const verdicts = async (key: KeyObject, signature: Uint8Array, digest: string | null = null): Promise<boolean[]> => [
  verifySignature(digest, MESSAGE, key, signature),
  await verifySignatureAsync(digest, MESSAGE, key, signature),
]

test.each([
  ['Ed25519', generateKeyPairSync('ed25519'), null],
  ['Ed448', generateKeyPairSync('ed448'), null],
  ['P-256', generateKeyPairSync('ec', { namedCurve: 'P-256' }), 'sha256'],
])('an ordinary signature of %s holds for its message alone', async (_, { privateKey, publicKey }, digest) => {
  expect(await verdicts(publicKey, sign(digest, MESSAGE, privateKey), digest)).toEqual([true, true])
  expect(await verdicts(publicKey, sign(digest, Buffer.from('another'), privateKey), digest)).toEqual([false, false])
  expect(await verdicts(publicKey, new Uint8Array(0), digest)).toEqual([false, false])
})

test('a signature with the nonce 0 is refused', async () => {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519')
  const seed = privateKey.export({ type: 'pkcs8', format: 'der' }).subarray(-32)
  const secret = (numberOf(sha512(seed).subarray(0, 32)) & (2n ** 254n - 8n)) | (2n ** 254n)
  const challenge = numberOf(sha512(bytesOf(1n), publicKey.export({ type: 'spki', format: 'der' }).subarray(-32), MESSAGE))
  expect(await verdicts(publicKey, Buffer.concat([bytesOf(1n), bytesOf((challenge * secret) % ORDER)]))).toEqual([false, false])
})

test('the neutral point is refused as a key, for which everyone can sign', async () => {
  const key = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(bytesOf(1n)).toString('base64url') } })
  const basePoint = Buffer.from(`58${'66'.repeat(31)}`, 'hex')
  expect(await verdicts(key, Buffer.concat([basePoint, bytesOf(1n)]))).toEqual([false, false])
})

test('each encoding of a point of small order is known, with either sign', () => {
  const eighth = 2_707_385_501_144_840_649_318_225_287_225_658_788_936_804_267_575_313_519_463_743_609_750_303_402_022n
  // The double of a point of order 8 has y = 0, so d y⁴ + 2 y² = 1, with d = -121665 / 121666.
  expect((121_666n * (2n * eighth ** 2n - 1n) - 121_665n * eighth ** 4n) % PRIME).toBe(0n)
  const curves = [
    [generateKeyPairSync('ed25519').publicKey, 32, PRIME, [eighth, PRIME - eighth]],
    [generateKeyPairSync('ed448').publicKey, 57, 2n ** 448n - 2n ** 224n - 1n, []],
  ] as const
  for (const [key, length, prime, further] of curves) {
    for (const y of [0n, 1n, prime - 1n, prime, prime + 1n, ...further])
      for (const signOfX of [0n, 1n << BigInt(8 * length - 1)]) expect(isWeakSignature(key, bytesOf(y | signOfX, length))).toBe(true)
    expect(isWeakSignature(key, bytesOf(3n, length))).toBe(false)
  }
})
