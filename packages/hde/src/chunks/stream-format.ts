import { type ByteReader, ByteWriter } from '@dwcp/base'
import { framed } from '../delta/format.js'
import { corrupt, limitExceeded } from '../errors.js'
import { checkMethod, type Packed } from '../packing.js'
import { DIGEST_BYTES, DIGEST_CODES, type DigestKind, digestKindOf } from './modes.js'

/** The first bytes of a stream of chunks, as in docs/internals/wire/chunks.md. */
export const CHUNK_MAGIC: Uint8Array = new TextEncoder().encode('DWCPchnk')
export const FRAMES = { group: 1, end: 2 } as const

export interface GroupHead {
  /** The raw length of each stretch. */
  readonly lengths: readonly number[]
  /** Whether the last stretch continues in the next group. */
  readonly continues: boolean
  readonly packed: Packed
}

export function writeGroup({ lengths, continues, packed }: GroupHead): Uint8Array {
  const head = new ByteWriter().u8(FRAMES.group).u8(Number(continues)).varint(lengths.length)
  for (const length of lengths) head.varint(length)
  head.u8(packed.method)
  // The head is written as a part, because the real head of a frame must be short.
  return framed(new Uint8Array(), [head.finish(), packed.bytes])
}

/** Reads a group. The caller has already read the kind of the frame. */
export function readGroup(reader: ByteReader, mostBytes: number): GroupHead {
  const flag = reader.u8()
  if (flag > 1) throw corrupt(`a group of kind ${flag}`)
  const count = reader.varint()
  // Each stretch takes at least one byte of the frame.
  if (count === 0 || count > reader.endOffset) throw corrupt(`${count} stretches in a frame of ${reader.endOffset} bytes`)
  let total = 0
  const lengths = Array.from({ length: count }, () => {
    const length = reader.varint()
    total += length
    if (length === 0) throw corrupt('a stretch of no bytes')
    if (total > mostBytes) throw limitExceeded('the length of a group', total, mostBytes, 'raise limits.groupBytes')
    return length
  })
  const method = reader.u8()
  checkMethod(method, true)
  return { lengths, continues: flag === 1, packed: { method, bytes: reader.rest() } }
}

export function writeChunkEnd(lengthBytes: number, kind: DigestKind, digest: Uint8Array): Uint8Array {
  return framed(new ByteWriter().u8(FRAMES.end).varint(lengthBytes).u8(DIGEST_CODES[kind]).finish(), [digest])
}

export function readChunkEnd(reader: ByteReader): { readonly lengthBytes: number; readonly kind: DigestKind; readonly digest: Uint8Array } {
  const lengthBytes = reader.varint()
  const kind = digestKindOf(reader.u8())
  if (kind === undefined) throw corrupt('a digest of an unknown kind')
  const digest = reader.take(DIGEST_BYTES[kind])
  reader.end()
  return { lengthBytes, kind, digest }
}
