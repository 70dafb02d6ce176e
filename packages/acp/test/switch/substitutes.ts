// What build.ts puts in place of the product's signatures, random numbers and turns, so that a life is quick and follows from its seed.
import { hash } from 'node:crypto'
import { SeededRandom } from '@dwcp/sim'
import type { Cryptography, MemberKey } from '../../src/pbft/signatures.ts'

/** @public The product imports these, like all that it finds here in place of its own modules. */
export { createHash, hash } from 'node:crypto'

let random = new SeededRandom(1)

export function reseed(seed: number): void {
  random = new SeededRandom(seed).stream('product')
}

export const randomInt = (from: number, to?: number): number =>
  to === undefined ? Math.floor(random.unit() * from) : from + Math.floor(random.unit() * (to - from))

/** The callbacks that wait for the timeline's next round. */
export const immediates: (() => void)[] = []
export const setImmediate = (callback: () => void): void => void immediates.push(callback)

/** A checksum (FNV-1a) of key and message. It is wrong for any other key or message, and the simulated liar uses only its own key. */
function checksum(key: string, message: Uint8Array): number {
  let sum = 0x811c9dc5
  for (let at = 0; at < key.length; at += 1) sum = Math.imul(sum ^ key.charCodeAt(at), 0x01000193)
  for (let at = 0; at < message.length; at += 1) sum = Math.imul(sum ^ (message[at] ?? 0), 0x01000193)
  return sum
}

export const signerOf =
  (key: string) =>
  (message: Uint8Array): Uint8Array => {
    const sum = checksum(key, message)
    const signature = new Uint8Array(64)
    for (let at = 0; at < 4; at += 1) signature[at] = sum >>> (8 * at)
    return signature
  }

export const cryptography: Cryptography = {
  hash: (bytes) => hash('sha256', bytes, 'hex'),
  verify: (key, message, signature) =>
    checksum(key, message) ===
    ((signature[0] ?? 0) | ((signature[1] ?? 0) << 8) | ((signature[2] ?? 0) << 16) | ((signature[3] ?? 0) << 24)),
}

/** @public */
export const newPrivateKey = (): Uint8Array => Buffer.from(random.uint32().toString(36))
/** @public */
export const operatorKeyOf = (key: string): string => key

export function memberKeyOf(privateKey: Uint8Array): MemberKey {
  const publicKey = Buffer.from(privateKey).toString()
  return { publicKey, sign: signerOf(publicKey) }
}
