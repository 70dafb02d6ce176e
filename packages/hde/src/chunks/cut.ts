import { isUint8Array } from 'node:util/types'
import { type CutChunksOptions, cutChunks } from '@dwcp/native-rdma/chunk'
import { bytesBase, type DeltaBase } from '../delta/base.js'
import { blocksOf, isStream } from '../delta/blocks.js'
import { type ChunkMode, DIGEST_BYTES, type DigestKind, MODE_SIZES, PIECE_SIZES } from './modes.js'
import type { Span } from './spans.js'

/** How much is read, cut and hashed at a time. It suits the thread pool, and a store adds its chunks in a few milliseconds. */
const SEGMENT_BYTES = 4 << 20
/** How much is read at a time, to be cut into pieces. */
const PIECES_AT_ONCE_BYTES = 8 << 20

/** Some whole chunks that follow each other. */
export interface Segment {
  readonly bytes: Uint8Array
  readonly lengths: Uint32Array
  readonly digests: Uint8Array
}

/** Cuts an object into chunks, with one segment in memory at a time. Only streams are copied. */
export async function* segmentsOf(
  object: Uint8Array | DeltaBase | AsyncIterable<Uint8Array>,
  mode: ChunkMode,
  digest: DigestKind,
  signal?: AbortSignal,
): AsyncGenerator<Segment, void, undefined> {
  const options = { ...MODE_SIZES[mode], digest, ...(signal && { signal }) }
  const source = isUint8Array(object) ? bytesBase(object) : object
  if (!isStream(source)) {
    for (let at = 0; at < source.lengthBytes;) {
      const bytes = await source.read(at, Math.min(SEGMENT_BYTES, source.lengthBytes - at))
      const segment = await cut(bytes, { ...options, isLast: at + bytes.length === source.lengthBytes })
      yield segment
      at += segment.bytes.length
    }
    return
  }
  let left: Uint8Array = new Uint8Array()
  for await (const block of blocksOf(source, SEGMENT_BYTES)) {
    const bytes = left.length === 0 ? block : Buffer.concat([left, block])
    const segment = await cut(bytes, { ...options, isLast: false })
    yield segment
    // This must be a copy, because the caller may use the block's memory again.
    left = bytes.slice(segment.bytes.length)
  }
  if (left.length > 0) yield await cut(left, { ...options, isLast: true })
}

async function cut(bytes: Uint8Array, options: CutChunksOptions): Promise<Segment> {
  const { lengths, digests } = await cutChunks(bytes, options)
  const cutBytes = lengths.reduce((sum, length) => sum + length, 0)
  return { bytes: bytes.subarray(0, cutBytes), lengths, digests }
}

/** A chunk with its digest, as a string with one character for each byte, which serves as a key. */
export interface CutChunk extends Span {
  readonly key: string
}

/** Yields the chunks of a segment that starts at `offset`. */
export function* chunksIn({ lengths, digests }: Segment, kind: DigestKind, offset = 0): Generator<CutChunk, void, undefined> {
  const joined = Buffer.from(digests.buffer, digests.byteOffset, digests.length)
  const each = DIGEST_BYTES[kind]
  let at = offset
  for (const [index, lengthBytes] of lengths.entries()) {
    yield { key: joined.toString('latin1', index * each, (index + 1) * each), offset: at, lengthBytes }
    at += lengthBytes
  }
}

/** Cuts a part of an object into pieces, which are smaller than chunks. It yields all pieces of what is read at a time. */
export async function* piecesOf(
  source: DeltaBase,
  { offset, lengthBytes }: Span,
  signal?: AbortSignal,
): AsyncGenerator<readonly CutChunk[], void, undefined> {
  const end = offset + lengthBytes
  const digest = 'xxh3-128'
  for (let at = offset; at < end;) {
    const bytes = await source.read(at, Math.min(PIECES_AT_ONCE_BYTES, end - at))
    const isLast = at + bytes.length === end
    const segment = await cut(bytes, { ...PIECE_SIZES, digest, isLast, ...(signal && { signal }) })
    yield [...chunksIn(segment, digest, at)]
    at += segment.bytes.length
  }
}
