import { ByteWriter } from '@dwcp/base'
import { amstError } from '../errors.js'
import type { V1Limits } from './limits.js'

/** The header of a chunk, which is v1's only frame: this header, then the bytes. See docs/internals/wire/v1-amst.md. */
export interface ChunkHeader {
  /** The number of the chunk in its transfer, from 0. */
  readonly id: number
  readonly offset: number
  readonly lengthBytes: number
  /** The length of the whole transfer, which each of its chunks repeats. */
  readonly totalBytes: number
}

type ChunkBounds = Pick<V1Limits, 'transferBytes' | 'chunkBytesMin' | 'chunkBytesMax'>

/** What is read from a connection: the header of a chunk, then its bytes in pieces as they arrive. */
export type ChunkPart = { readonly header: ChunkHeader } | { readonly offset: number; readonly bytes: Uint8Array }

export const HEADER_BYTES = 16

export const encodeChunkHeader = ({ id, offset, lengthBytes, totalBytes }: ChunkHeader): Uint8Array =>
  new ByteWriter().u32(id).u32(offset).u32(lengthBytes).u32(totalBytes).finishPooled()

/** @throws `ERR_AMST_PROTOCOL` for a header that no v1 node sends, `ERR_AMST_LIMIT` for one that exceeds the limits. */
function decodeChunkHeader(header: Buffer, bounds: ChunkBounds): ChunkHeader {
  const id = header.readUInt32BE(0)
  const offset = header.readUInt32BE(4)
  const lengthBytes = header.readUInt32BE(8)
  const totalBytes = header.readUInt32BE(12)
  const { chunkBytesMin, chunkBytesMax, transferBytes } = bounds
  const end = offset + lengthBytes
  if (lengthBytes === 0 || end > totalBytes)
    throw amstError('ERR_AMST_PROTOCOL', `a chunk of ${lengthBytes} bytes at ${offset} is not inside a v1 transfer of ${totalBytes}`)
  if (totalBytes > transferBytes)
    throw amstError('ERR_AMST_LIMIT', `a v1 transfer of ${totalBytes} bytes is past transferBytes, ${transferBytes}`, {
      details: { totalBytes, transferBytes },
    })
  if (lengthBytes > chunkBytesMax)
    throw amstError('ERR_AMST_LIMIT', `a v1 chunk of ${lengthBytes} bytes is past chunkBytesMax, ${chunkBytesMax}`)
  if (lengthBytes < chunkBytesMin && end < totalBytes)
    throw amstError('ERR_AMST_LIMIT', `a v1 chunk of ${lengthBytes} bytes is below chunkBytesMin, ${chunkBytesMin}, and not the last`)
  // `id` chunks come before this one, and the length of each is within the limits.
  if (offset < id * chunkBytesMin || offset > id * chunkBytesMax)
    throw amstError('ERR_AMST_PROTOCOL', `v1 chunk ${id} cannot begin at ${offset}`)
  return { id, offset, lengthBytes, totalBytes }
}

/** Splits the bytes of one connection into headers and pieces. It stores at most one header; pieces point into the given buffers. */
export class ChunkParser {
  readonly #bounds: ChunkBounds
  readonly #head = Buffer.alloc(HEADER_BYTES)
  #headBytes = 0
  #offset = 0
  #leftBytes = 0

  constructor(bounds: ChunkBounds) {
    this.#bounds = bounds
  }

  /** Whether the connection may end here. */
  get isBetweenChunks(): boolean {
    return this.#leftBytes === 0 && this.#headBytes === 0
  }

  /** @throws `ERR_AMST_PROTOCOL`, `ERR_AMST_LIMIT`: nothing more can be read from the connection. */
  *parts(bytes: Uint8Array): Generator<ChunkPart, void, undefined> {
    // This ends, because each round consumes at least one byte.
    for (let at = 0; at < bytes.byteLength;) {
      if (this.#leftBytes > 0) {
        const piece = bytes.subarray(at, at + this.#leftBytes)
        const offset = this.#offset
        at += piece.byteLength
        this.#offset += piece.byteLength
        this.#leftBytes -= piece.byteLength
        yield { offset, bytes: piece }
      } else {
        const piece = bytes.subarray(at, at + HEADER_BYTES - this.#headBytes)
        this.#head.set(piece, this.#headBytes)
        at += piece.byteLength
        this.#headBytes += piece.byteLength
        if (this.#headBytes < HEADER_BYTES) return
        this.#headBytes = 0
        const header = decodeChunkHeader(this.#head, this.#bounds)
        this.#offset = header.offset
        this.#leftBytes = header.lengthBytes
        yield { header }
      }
    }
  }
}
