import { isUint8Array } from 'node:util/types'
import { amstError } from '../errors.js'
import { type BlockSource, isBlockSource, type StreamSource } from '../storage/sources.js'
import type { ChunkHeader } from './chunk.js'

export interface Chunk {
  readonly header: ChunkHeader
  readonly bytes: Uint8Array
}

interface Cut {
  readonly totalBytes: number
  /** The length of every chunk but the last. */
  readonly chunkBytes: number
}

/**
 * Cuts a source into chunks, in order, and closes it. The last chunk is yielded only after the source has been checked. So no receiver
 * ever gets all of a source that has changed or has the wrong length.
 * @throws `ERR_AMST_SOURCE_LENGTH`, or the source's error.
 */
export function chunksOf(source: BlockSource | StreamSource, cut: Cut): AsyncGenerator<Chunk, void, undefined> {
  return isBlockSource(source) ? chunksOfBlocks(source, cut) : chunksOfStream(source, cut)
}

async function* chunksOfBlocks(source: BlockSource, { totalBytes, chunkBytes }: Cut): AsyncGenerator<Chunk, void, undefined> {
  try {
    for (let id = 0; id * chunkBytes < totalBytes; id += 1) {
      const offset = id * chunkBytes
      const lengthBytes = Math.min(chunkBytes, totalBytes - offset)
      const bytes = await source.read(offset, lengthBytes)
      if (bytes.byteLength !== lengthBytes) throw wrongLength(lengthBytes, bytes.byteLength)
      if (offset + lengthBytes === totalBytes) await source.check?.()
      yield { header: { id, offset, lengthBytes, totalBytes }, bytes }
    }
  } finally {
    await source.close?.()
  }
}

async function* chunksOfStream({ stream }: StreamSource, { totalBytes, chunkBytes }: Cut): AsyncGenerator<Chunk, void, undefined> {
  let offset = 0
  let room = Buffer.allocUnsafeSlow(Math.min(chunkBytes, totalBytes))
  let filled = 0
  for await (const piece of stream) {
    if (!isUint8Array(piece)) throw new TypeError('a source must give Uint8Array: use a Readable without an encoding')
    if (offset + filled + piece.byteLength > totalBytes) throw wrongLength(totalBytes, offset + filled + piece.byteLength)
    // Copied, because the source's pieces have any length, and all v1 chunks but the last have the same one.
    for (let taken = 0; taken < piece.byteLength;) {
      if (filled === room.byteLength) {
        yield { header: { id: offset / chunkBytes, offset, lengthBytes: filled, totalBytes }, bytes: room }
        offset += filled
        room = Buffer.allocUnsafeSlow(Math.min(chunkBytes, totalBytes - offset))
        filled = 0
      }
      const part = piece.subarray(taken, taken + room.byteLength - filled)
      room.set(part, filled)
      taken += part.byteLength
      filled += part.byteLength
    }
  }
  if (offset + filled !== totalBytes) throw wrongLength(totalBytes, offset + filled)
  yield { header: { id: offset / chunkBytes, offset, lengthBytes: filled, totalBytes }, bytes: room }
}

const wrongLength = (announced: number, gave: number): Error =>
  amstError('ERR_AMST_SOURCE_LENGTH', `the source announced ${announced} bytes and gave ${gave}: announce what it gives`)
