// Encrypts and decrypts, with the options and checks that the engine leaves out.
import { aeskw } from '@noble/ciphers/aes.js'
import { bytesToHex, equalBytes, hexToBytes } from '@noble/ciphers/utils.js'
import { joinBytes } from '../bytes.js'
import { type Algorithm, bytesOf, fail, integerOf, refuse } from './arguments.js'
import type { Material } from './keys.js'
import { compute } from './primitives.js'

type Direction = 'encrypt' | 'decrypt'
type Cipher = (direction: Direction, given: Algorithm['given'], key: Material, data: Uint8Array) => Uint8Array

export const CIPHERS: readonly string[] = ['RSA-OAEP', 'AES-CBC', 'AES-CTR', 'AES-GCM']
const BLOCK_BYTES = 16
const TAG_BITS = [32, 64, 96, 104, 112, 120, 128]
const UNREADABLE = 'the data cannot be decrypted: it has been changed, or the key or the options are not those that encrypted it'

export function cipher(direction: Direction, { name, given }: Algorithm, key: Material, data: Uint8Array): Uint8Array {
  return ({ 'AES-CBC': cbc, 'AES-CTR': ctr, 'AES-GCM': gcm, 'AES-KW': keyWrap }[name] ?? oaep)(direction, given, key, data)
}

const oaep: Cipher = (direction, { label }, key, data) => {
  if (label !== undefined && bytesOf(label, 'label').length > 0) refuse('use RSA-OAEP with a "label"')
  return compute(direction, {}, key, data, direction === 'decrypt' ? UNREADABLE : `${data.length} bytes are too many for this RSA key`)
}

const cbc: Cipher = (direction, { iv }, key, data) => {
  const result = compute(direction, { iv: blockOf(iv, 'iv') }, key, data, UNREADABLE)
  // The engine leaves a padding that is wrong in its place.
  return result.length === data.length ? fail('Operation', UNREADABLE) : result
}

/** Only the last `length` bits count, and they wrap around. The engine would carry into the others. */
const ctr: Cipher = (direction, given, key, data) => {
  const bits = integerOf(given['length'], 'length', 8)
  const counter = blockOf(given['counter'], 'counter')
  if (bits === 0 || bits > 128) fail('Operation', '"length" must be from 1 to 128')
  const period = 1n << BigInt(bits)
  if (Math.ceil(data.length / BLOCK_BYTES) > period) fail('Operation', `a counter of ${bits} bits would repeat within ${data.length} bytes`)
  const first = BigInt(`0x${bytesToHex(counter)}`)
  const bytesToWrap = Number(period - (first % period)) * BLOCK_BYTES
  if (data.length <= bytesToWrap) return compute(direction, { counter }, key, data)
  const wrapped = hexToBytes((first - (first % period)).toString(16).padStart(2 * BLOCK_BYTES, '0'))
  return joinBytes([
    compute(direction, { counter }, key, data.subarray(0, bytesToWrap)),
    compute(direction, { counter: wrapped }, key, data.subarray(bytesToWrap)),
  ])
}

/** The engine knows only the whole tag, of which a shorter one is the beginning. */
const gcm: Cipher = (direction, { iv, additionalData = new Uint8Array(0), tagLength = 128 }, key, data) => {
  const options = { iv: bytesOf(iv, 'iv'), additionalData: bytesOf(additionalData, 'additionalData') }
  const tagBytes = integerOf(tagLength, 'tagLength', 8) / 8
  if (!TAG_BITS.includes(8 * tagBytes)) fail('Operation', `"tagLength" must be one of ${TAG_BITS.join(', ')}`)
  if (options.iv.length === 0) fail('Operation', '"iv" cannot be empty')
  const encrypt = (plain: Uint8Array): Uint8Array => compute('encrypt', options, key, plain).subarray(0, plain.length + tagBytes)
  if (direction === 'encrypt') return encrypt(data)
  if (tagBytes === BLOCK_BYTES) return compute(direction, options, key, data, UNREADABLE)
  // GCM adds a key stream, so encrypting undoes itself. The text is genuine if it gives the same tag again.
  const plain = encrypt(data.subarray(0, -tagBytes)).subarray(0, -tagBytes)
  return equalBytes(encrypt(plain), data) ? plain : fail('Operation', UNREADABLE)
}

const keyWrap: Cipher = (direction, _given, key, data) => {
  try {
    return aeskw(key.bytes)[direction](data)
  } catch {
    return fail('Operation', direction === 'decrypt' ? UNREADABLE : 'AES-KW wraps only keys of 16 bytes or more, in multiples of 8')
  }
}

function blockOf(value: unknown, what: string): Uint8Array {
  const bytes = bytesOf(value, what)
  return bytes.length === BLOCK_BYTES ? bytes : fail('Operation', `"${what}" must have ${BLOCK_BYTES} bytes`)
}
