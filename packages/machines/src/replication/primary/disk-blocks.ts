// Two copies of a disk whose history is not known are compared by the hashes of their blocks.

import { isUint8Array } from 'node:util/types'
import { loadBlake3 } from '@dwcp/native-rdma/hash'
import * as v from 'valibot'
import type { Hints } from '../../move/reuse/hints.js'
import { BLOCK_BYTES } from '../../move/reuse/seed-image.js'
import type { DiskRange, NbdClient } from '../../qemu/stream/nbd-client.js'
import { hasData } from '../../qemu/stream/nbd-client.js'
import { MAX_WRITE_BYTES } from './changes.js'

/** The most blocks of an answer, so that it fits into a message. */
export const BLOCKS_AT_ONCE = 2048

export const BLOCK_HASH_BYTES = 32

/** The blocks that hold data between the place that was asked for and `endBytes`, by their offsets. All others hold zeros. */
export interface BlockHashes {
  readonly endBytes: number
  readonly offsets: readonly number[]
  readonly hashes: Uint8Array
  /** Set if the copy is not whole, so that a pipe may write straight to its disks. */
  readonly takesRuns?: boolean | undefined
  /** Tells an owner of 3.4.0 that the hashes are BLAKE3, which a guest cannot forge. */
  readonly isStrong: true
}

/** Asks for the blocks of a disk from a place on. */
export interface BlocksQuestion {
  readonly disk: number
  readonly fromBytes: number
  /** The next parts of the owner's disk that hold data. */
  readonly data?: readonly DiskRange[] | undefined
}

const Offset = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
export const BlockHashesSchema: v.GenericSchema<BlockHashes> = v.object({
  endBytes: Offset,
  offsets: v.array(Offset),
  hashes: v.custom<Uint8Array>(isUint8Array),
  takesRuns: v.optional(v.boolean()),
  isStrong: v.literal(true),
})

export const BlocksQuestionSchema: v.GenericSchema<unknown, BlocksQuestion> = v.object({
  disk: Offset,
  fromBytes: Offset,
  data: v.optional(v.pipe(v.array(v.object({ offsetBytes: Offset, lengthBytes: Offset })), v.maxLength(BLOCKS_AT_ONCE))),
})

/** Yields the parts with data from `fromBytes` to `endBytes`, widened to whole steps and cut to the length of one write. */
export async function* dataRangesOf(
  client: NbdClient,
  fromBytes: number,
  endBytes: number,
  stepBytes: number = BLOCK_BYTES,
): AsyncGenerator<DiskRange, void, undefined> {
  let nextBytes = fromBytes
  for (let describedBytes = fromBytes; describedBytes < endBytes;) {
    for (const extent of await client.extents({ offsetBytes: describedBytes, lengthBytes: endBytes - describedBytes }, false)) {
      describedBytes = extent.offsetBytes + extent.lengthBytes
      if (!hasData(extent.flags)) continue
      const lastBytes = Math.min(endBytes, Math.ceil(describedBytes / stepBytes) * stepBytes)
      for (nextBytes = Math.max(nextBytes, extent.offsetBytes - (extent.offsetBytes % stepBytes)); nextBytes < lastBytes;) {
        const range = { offsetBytes: nextBytes, lengthBytes: Math.min(MAX_WRITE_BYTES, lastBytes - nextBytes) }
        nextBytes += range.lengthBytes
        yield range
      }
    }
  }
}

export async function readRange(client: NbdClient, range: DiskRange): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(range.lengthBytes)
  await client.read([range], bytes)
  return bytes
}

/** Hashes the next blocks of a disk that hold data, up to `endBytes` at most. */
export async function hashBlocks(client: NbdClient, { fromBytes }: BlocksQuestion, endBytes: number, hints: Hints): Promise<BlockHashes> {
  const blake3 = await loadBlake3()
  const offsets: number[] = []
  const hashes: Uint8Array[] = []
  for await (const range of dataRangesOf(client, fromBytes, endBytes)) {
    if (offsets.length >= BLOCKS_AT_ONCE) return { endBytes: range.offsetBytes, offsets, hashes: Buffer.concat(hashes), isStrong: true }
    const bytes = await readRange(client, range)
    await hints.recordBytes(range.offsetBytes, bytes)
    for (let at = 0; at < range.lengthBytes; at += BLOCK_BYTES) {
      offsets.push(range.offsetBytes + at)
      hashes.push(blake3.digest(bytes.subarray(at, at + BLOCK_BYTES)))
    }
  }
  return { endBytes, offsets, hashes: Buffer.concat(hashes), isStrong: true }
}
