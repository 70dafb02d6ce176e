import { type ByteReader, ByteWriter } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { DIGEST_BYTES, DIGEST_CODES, type DigestKind, digestKindOf, MODE_CODES, modeOf } from '../chunks/modes.js'
import { type DigestOf, digestBytesOf, digestText } from '../chunks/object-digest.js'
import { readerOf } from '../reader-of.js'
import type { ChunkName, ObjectHead } from './catalog.js'

/** A pack ends with the length of its table in 8 bytes, a digest of the table, and these bytes. */
const MAGIC = Buffer.from('DWCPpak1')
const TABLE_LENGTH_BYTES = 8

/** The table of a pack. It follows the bytes of the chunks, which are in the same order. */
export interface PackTable {
  readonly chunks: readonly ChunkName[]
  /** The object that this pack lists. Its chunks may be in any packs. */
  readonly object?: { readonly head: ObjectHead; readonly chunks: readonly ChunkName[] }
}

export function tailBytes(kind: DigestKind): number {
  return TABLE_LENGTH_BYTES + DIGEST_BYTES[kind] + MAGIC.length
}

/** Returns an upper bound for the length of a table that lists this many chunks. The object's name has at most 200 characters. */
export function maxTableBytes(kind: DigestKind, listedChunks: number): number {
  return 1024 + listedChunks * (DIGEST_BYTES[kind] + 4) + tailBytes(kind)
}

export function writeTable(kind: DigestKind, digestOf: DigestOf, { chunks, object }: PackTable): Uint8Array {
  const writer = new ByteWriter().u8(DIGEST_CODES[kind])
  writeNames(writer, chunks)
  writer.u8(object === undefined ? 0 : MODE_CODES[object.head.mode])
  if (object !== undefined) {
    writer.raw(digestBytesOf(object.head.digest)).text(object.head.name)
    writeNames(writer, object.chunks)
  }
  const table = writer.view()
  const tail = Buffer.alloc(TABLE_LENGTH_BYTES)
  tail.writeBigUInt64LE(BigInt(table.length))
  return Buffer.concat([table, tail, digestOf(table), MAGIC])
}

/** Reads the length of the table from the tail of a file. @returns undefined if the file is not a complete pack. */
export function tableLength(kind: DigestKind, tail: Uint8Array, fileBytes: number): number | undefined {
  if (tail.length !== tailBytes(kind) || !Buffer.from(tail.subarray(-MAGIC.length)).equals(MAGIC)) return undefined
  const length = Buffer.from(tail.subarray(0, TABLE_LENGTH_BYTES)).readBigUInt64LE()
  return length <= fileBytes - tail.length ? Number(length) : undefined
}

/** Reads a table. @returns undefined if it is damaged. */
export function readTable(kind: DigestKind, digestOf: DigestOf, table: Uint8Array, tail: Uint8Array): PackTable | undefined {
  const digest = tail.subarray(TABLE_LENGTH_BYTES, TABLE_LENGTH_BYTES + DIGEST_BYTES[kind])
  if (Buffer.compare(digestOf(table), digest) !== 0) return undefined
  try {
    const reader = readerOf(table)
    if (digestKindOf(reader.u8()) !== kind) return undefined
    const chunks = readNames(reader, kind)
    const code = reader.u8()
    if (code === 0) return { chunks }
    const mode = modeOf(code)
    const objectDigest = digestText(kind, reader.take(DIGEST_BYTES[kind]))
    const name = Buffer.from(reader.take(reader.varint())).toString()
    const names = readNames(reader, kind)
    reader.end()
    const lengthBytes = names.reduce((sum, chunk) => sum + chunk.lengthBytes, 0)
    return mode === undefined ? undefined : { chunks, object: { head: { digest: objectDigest, name, mode, lengthBytes }, chunks: names } }
  } catch (error) {
    if (isDwcpError(error)) return undefined
    throw error
  }
}

function writeNames(writer: ByteWriter, names: readonly ChunkName[]): void {
  writer.varint(names.length)
  for (const { key, lengthBytes } of names) writer.varint(lengthBytes).raw(Buffer.from(key, 'latin1'))
}

function readNames(reader: ByteReader, kind: DigestKind): readonly ChunkName[] {
  const names: ChunkName[] = []
  for (let left = reader.varint(); left > 0; left -= 1) {
    const lengthBytes = reader.varint()
    names.push({ lengthBytes, key: Buffer.from(reader.take(DIGEST_BYTES[kind])).toString('latin1') })
  }
  return names
}
