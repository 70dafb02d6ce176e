import { checkBytes } from '@dwcp/base'
import type { DeltaBase } from './base.js'

const FIRST_BYTES = 1 << 20

/** Tells a stream, which can only be read in order, from a base. It looks for the iterator, because Node's streams have a `read` too. */
export function isStream(object: DeltaBase | AsyncIterable<Uint8Array>): object is AsyncIterable<Uint8Array> {
  return Symbol.asyncIterator in object
}

/**
 * Yields the object in blocks of `blockBytes`, the last of which may be shorter. Each part of a stream is copied before the next is
 * requested, because the stream may use its memory again.
 */
export async function* blocksOf(
  object: DeltaBase | AsyncIterable<Uint8Array>,
  blockBytes: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  if (!isStream(object)) {
    for (let at = 0; at < object.lengthBytes; at += blockBytes) yield object.read(at, Math.min(blockBytes, object.lengthBytes - at))
    return
  }
  let block = new Uint8Array()
  let length = 0
  for await (const part of object) {
    checkBytes('each part of the stream', part)
    for (let at = 0; at < part.length;) {
      const taken = part.subarray(at, at + blockBytes - length)
      if (length + taken.length > block.length) block = growBuffer(block.subarray(0, length), length + taken.length, blockBytes)
      block.set(taken, length)
      length += taken.length
      at += taken.length
      if (length < blockBytes) continue
      yield block
      block = Buffer.allocUnsafeSlow(blockBytes)
      length = 0
    }
  }
  if (length > 0) yield block.subarray(0, length)
}

function growBuffer(bytes: Uint8Array, needed: number, most: number): Uint8Array<ArrayBuffer> {
  const larger = Buffer.allocUnsafeSlow(Math.min(most, Math.max(needed, 2 * bytes.length, FIRST_BYTES)))
  larger.set(bytes)
  return larger
}
