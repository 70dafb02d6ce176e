// The format, with the first bytes that mark each kind of value, is that of github.com/msgpack/msgpack, spec.md, 2013.
import { ByteReader, ByteWriter } from '@dwcp/base'
import { viewOf } from '../reader-of.js'
import { ArrayNode, Extension, Float, MapNode, type Node, Opaque } from './tree.js'

/**
 * Reads a document. It returns undefined for everything that the writer would not restore byte by byte: invalid bytes, nesting of more than
 * `depth` levels, keys that are not texts, and values in more bytes than needed.
 */
export function nodeOfMsgpack(bytes: Uint8Array, depth: number): Node | undefined {
  try {
    const node = readValue(new ByteReader(bytes, (reason) => new RangeError(reason)), depth)
    return Buffer.compare(msgpackOfNode(node), bytes) === 0 ? node : undefined
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}

/** Writes each value in the fewest bytes that MessagePack allows. Integers from 0 on are written as unsigned. */
export function msgpackOfNode(node: Node): Uint8Array {
  return writeValue(new ByteWriter(), node).finish()
}

function readValue(reader: ByteReader, depth: number): Node {
  if (depth < 0) throw reader.error('values are nested too deeply')
  const mark = reader.u8()
  if (mark < 0x80) return mark
  if (mark < 0x90) return readMap(reader, mark & 15, depth)
  if (mark < 0xa0) return readArray(reader, mark & 15, depth)
  if (mark < 0xc0) return reader.utf8(mark & 31)
  if (mark === 0xc0) return null
  if (mark === 0xc1) throw reader.error('a mark that is never used')
  if (mark <= 0xc3) return mark === 0xc3
  if (mark <= 0xc6) return reader.take(readUnsigned(reader, 2 ** (mark - 0xc4)))
  if (mark <= 0xc9) return readExtension(reader, readUnsigned(reader, 2 ** (mark - 0xc7)))
  if (mark === 0xca) return new Float(32, viewOf(reader.take(4)).getFloat32(0))
  if (mark === 0xcb) return numberIfFraction(reader.float64())
  if (mark <= 0xce) return readUnsigned(reader, 2 ** (mark - 0xcc))
  if (mark === 0xcf) return numberIfExact(viewOf(reader.take(8)).getBigUint64(0))
  if (mark <= 0xd2) return readSigned(reader, 2 ** (mark - 0xd0))
  if (mark === 0xd3) return numberIfExact(viewOf(reader.take(8)).getBigInt64(0))
  if (mark <= 0xd8) return readExtension(reader, 2 ** (mark - 0xd4))
  if (mark <= 0xdb) return reader.utf8(readUnsigned(reader, 2 ** (mark - 0xd9)))
  if (mark <= 0xdd) return readArray(reader, readUnsigned(reader, 2 * (mark - 0xdb)), depth)
  if (mark <= 0xdf) return readMap(reader, readUnsigned(reader, 2 * (mark - 0xdd)), depth)
  return mark - 256
}

function readArray(reader: ByteReader, length: number, depth: number): Node {
  const items: Node[] = []
  // Each element takes at least one byte, so the length of the document bounds the loop. `depth` bounds the recursion.
  for (let index = 0; index < length; index += 1) items.push(readValue(reader, depth - 1))
  return new ArrayNode(items)
}

function readMap(reader: ByteReader, length: number, depth: number): Node {
  const keys: string[] = []
  const items: Node[] = []
  for (let index = 0; index < length; index += 1) {
    const key = readValue(reader, 0)
    if (typeof key !== 'string') throw reader.error('a key is not a text')
    keys.push(key)
    items.push(readValue(reader, depth - 1))
  }
  return new MapNode(keys, items)
}

function readExtension(reader: ByteReader, lengthBytes: number): Node {
  return new Extension(readSigned(reader, 1), reader.take(lengthBytes))
}

function readUnsigned(reader: ByteReader, lengthBytes: number): number {
  return lengthBytes === 1 ? reader.u8() : lengthBytes === 2 ? reader.u16() : reader.u32()
}

function readSigned(reader: ByteReader, lengthBytes: number): number {
  const unusedBits = 32 - 8 * lengthBytes
  return (readUnsigned(reader, lengthBytes) << unusedBits) >> unusedBits
}

function numberIfExact(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value
}

function numberIfFraction(value: number): number | Float {
  return Number.isFinite(value) && !Number.isInteger(value) ? value : new Float(64, value)
}

function writeValue(writer: ByteWriter, node: Node): ByteWriter {
  if (node === null) return writer.u8(0xc0)
  if (typeof node === 'boolean') return writer.u8(node ? 0xc3 : 0xc2)
  if (typeof node === 'number') return writeNumber(writer, node)
  if (typeof node === 'bigint') return writeWide(writer, node)
  if (typeof node === 'string') {
    const bytes = Buffer.from(node)
    return (bytes.length < 32 ? writer.u8(0xa0 | bytes.length) : writeUnsigned(writer, 0xd9, bytes.length)).raw(bytes)
  }
  if (node instanceof MapNode) {
    writeCount(writer, 0x80, 0xde, node.keys.length)
    for (const [index, key] of node.keys.entries()) writeValue(writeValue(writer, key), node.items[index] ?? null)
    return writer
  }
  if (node instanceof ArrayNode) {
    writeCount(writer, 0x90, 0xdc, node.items.length)
    for (const item of node.items) writeValue(writer, item)
    return writer
  }
  if (node instanceof Float) {
    if (node.bits === 64) return writer.u8(0xcb).float64(node.value)
    return writer.u8(0xca).u32(new Uint32Array(Float32Array.of(node.value).buffer)[0] ?? 0)
  }
  if (node instanceof Extension) {
    const fixed = [1, 2, 4, 8, 16].indexOf(node.bytes.length)
    return (fixed >= 0 ? writer.u8(0xd4 + fixed) : writeUnsigned(writer, 0xc7, node.bytes.length)).u8(node.type).raw(node.bytes)
  }
  const bytes = node instanceof Opaque ? node.bytes : node
  return writeUnsigned(writer, 0xc4, bytes.length).raw(bytes)
}

function writeNumber(writer: ByteWriter, value: number): ByteWriter {
  if (!Number.isSafeInteger(value)) return writer.u8(0xcb).float64(value)
  if (value >= 2 ** 32 || value < -(2 ** 31)) return writeWide(writer, BigInt(value))
  if (value >= 128) return writeUnsigned(writer, 0xcc, value)
  if (value >= -32) return writer.u8(value)
  if (value >= -(2 ** 7)) return writer.u8(0xd0).u8(value)
  return value >= -(2 ** 15) ? writer.u8(0xd1).u16(value) : writer.u8(0xd2).u32(value)
}

function writeWide(writer: ByteWriter, value: bigint): ByteWriter {
  const high = Number(BigInt.asUintN(32, value >> 32n))
  const low = Number(BigInt.asUintN(32, value))
  return writer
    .u8(value < 0n ? 0xd3 : 0xcf)
    .u32(high)
    .u32(low)
}

/** Writes a number in 1, 2 or 4 bytes. `mark` is that of 1 byte, and the marks of the longer forms follow it. */
function writeUnsigned(writer: ByteWriter, mark: number, value: number): ByteWriter {
  if (value < 2 ** 8) return writer.u8(mark).u8(value)
  return value < 2 ** 16 ? writer.u8(mark + 1).u16(value) : writer.u8(mark + 2).u32(value)
}

/** Writes the length of a map or an array: within `shortMark`, or in 2 or 4 bytes. */
function writeCount(writer: ByteWriter, shortMark: number, longMark: number, count: number): ByteWriter {
  if (count < 16) return writer.u8(shortMark | count)
  return count < 2 ** 16 ? writer.u8(longMark).u16(count) : writer.u8(longMark + 1).u32(count)
}
