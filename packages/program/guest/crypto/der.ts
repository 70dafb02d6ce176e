// The little of DER that the formats of keys need. https://www.itu.int/rec/T-REC-X.690
import { joinBytes } from '../bytes.js'
import { fail } from './arguments.js'

export const INTEGER = 0x02
export const BIT_STRING = 0x03
export const OCTET_STRING = 0x04
export const SEQUENCE = 0x30

interface Item {
  readonly tag: number
  readonly content: Uint8Array
}

const malformed = (): never =>
  fail('Data', 'the key is not in DER of this format; of a PEM file, give the bytes that its base64 stands for')

export function writeDer(tag: number, ...pieces: readonly Uint8Array[]): Uint8Array {
  const content = joinBytes(pieces)
  const { length } = content
  const head = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255]
  return joinBytes([Uint8Array.of(tag, ...head), content])
}

/** Writes a number without a sign, whose highest byte is first. */
export function writeInteger(bytes: Uint8Array): Uint8Array {
  const digits = withoutZeros(bytes)
  return writeDer(INTEGER, new Uint8Array((digits[0] ?? 128) >> 7), digits)
}

export function withoutZeros(bytes: Uint8Array): Uint8Array {
  const first = bytes.findIndex((byte) => byte !== 0)
  return bytes.subarray(first < 0 ? bytes.length : first)
}

/** The items of the sequence that `bytes` begins with. */
export function readSequence(bytes: Uint8Array): Item[] {
  const items: Item[] = []
  for (let rest = contentOf(readItem(bytes), SEQUENCE); rest.length > 0;) {
    const item = readItem(rest)
    items.push(item)
    rest = rest.subarray(item.end)
  }
  return items
}

export function contentOf(item: Item | undefined, tag: number): Uint8Array {
  return item?.tag === tag ? item.content : malformed()
}

export function readItem(bytes: Uint8Array): Item & { readonly end: number } {
  const [tag = 0, first = 0] = bytes
  const start = first < 128 ? 2 : first - 126
  const end = start + (first < 128 ? first : bytes.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0))
  return end > bytes.length ? malformed() : { tag, content: bytes.subarray(start, end), end }
}
