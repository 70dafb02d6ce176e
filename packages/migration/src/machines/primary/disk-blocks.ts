// Two copies of a disk whose history is not known are compared by the hashes of their blocks.
import { isUint8Array } from 'node:util/types'
import type { Hash } from '@dwcp/native-rdma/hash'
import * as v from 'valibot'
import type { DiskRange, NbdClient } from '../stream/nbd-client.js'
import { MAX_WRITE_BYTES } from './changes.js'

/** A cluster of qcow2. */
export const BLOCK_BYTES: number = 64 << 10
export const HASH_BYTES = 16
/** An answer ends when it has so many blocks, so that it fits into a message. */
const BLOCKS_AT_ONCE = 2048

/** The blocks that hold data between the place that was asked for and `endBytes`, by their offsets. All others hold zeros. */
export interface BlockHashes {
  readonly endBytes: number
  readonly offsets: readonly number[]
  readonly hashes: Uint8Array
  /** Set if the copy is not whole, so that a pipe may write straight to its disks. */
  readonly takesRuns?: boolean | undefined
}

const Offset = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
export const BlockHashesSchema: v.GenericSchema<BlockHashes> = v.object({
  endBytes: Offset,
  offsets: v.array(Offset),
  hashes: v.custom<Uint8Array>(isUint8Array),
  takesRuns: v.optional(v.boolean()),
})

/** Which parts of a disk are read, and in which steps. */
export interface Selection {
  readonly isChosen: (flags: number) => boolean
  readonly stepBytes: number
}

export const WITH_DATA: Selection = { isChosen: (flags) => (flags & 2) === 0, stepBytes: BLOCK_BYTES }

/** Yields the chosen parts from `fromBytes` to `endBytes`, widened to whole steps and cut to the length of one write. */
export async function* rangesOf(
  client: NbdClient,
  { isChosen, stepBytes }: Selection,
  fromBytes: number,
  endBytes: number,
): AsyncGenerator<DiskRange, void, undefined> {
  let nextBytes = fromBytes
  for (let describedBytes = fromBytes; describedBytes < endBytes; ) {
    for (const extent of await client.extents({ offsetBytes: describedBytes, lengthBytes: endBytes - describedBytes }, false)) {
      describedBytes = extent.offsetBytes + extent.lengthBytes
      if (!isChosen(extent.flags)) continue
      const lastBytes = Math.min(endBytes, Math.ceil(describedBytes / stepBytes) * stepBytes)
      for (nextBytes = Math.max(nextBytes, extent.offsetBytes - (extent.offsetBytes % stepBytes)); nextBytes < lastBytes; ) {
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

/** Hashes the next blocks of a disk that hold data. */
export async function hashBlocks(client: NbdClient, hash: Hash, fromBytes: number, sizeBytes: number): Promise<BlockHashes> {
  const offsets: number[] = []
  const hashes: Uint8Array[] = []
  for await (const range of rangesOf(client, WITH_DATA, fromBytes, sizeBytes)) {
    if (offsets.length >= BLOCKS_AT_ONCE) return { endBytes: range.offsetBytes, offsets, hashes: Buffer.concat(hashes) }
    hashes.push(hash.hashPages(await readRange(client, range), BLOCK_BYTES))
    for (let at = 0; at < range.lengthBytes; at += BLOCK_BYTES) offsets.push(range.offsetBytes + at)
  }
  return { endBytes: sizeBytes, offsets, hashes: Buffer.concat(hashes) }
}
