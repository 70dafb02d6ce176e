import { open } from 'node:fs/promises'
import { HINT_BYTES, writeHints } from './hints.js'
import { type PageSourceFile, rowsOf } from './page-source-file.js'

/** Says by the first four bytes of a page's hash, read as little-endian, whether the disks may have it. A wrong answer only costs bytes. */
export type DiskFilter = (hash: number) => boolean

/** The filter has a bit for each value of so many bits of a hash, which takes 4 MiB. */
const MASK = 2 ** 25 - 1
/** The filter is given up after the hints of 32 GiB, since the move waits for it. */
const MAX_HINTS = 2 ** 23
/** A page that has no hint must be read, which counts as so many hints. */
const READ_COST = 256

/** Makes a Bloom filter with one hash of the pages on this node's disks. It is undefined if that would take long, or if a disk cannot be read. */
export async function readDiskFilter(disks: readonly PageSourceFile[], signal: AbortSignal): Promise<DiskFilter | undefined> {
  const bits = new Uint8Array((MASK + 1) / 8)
  let left = MAX_HINTS
  try {
    await writeHints()
    for (const disk of disks) {
      await using file = await open(disk.path)
      for await (const { hints, wasRead } of rowsOf(file, disk, signal)) {
        left -= (hints.length / HINT_BYTES) * (wasRead ? READ_COST : 1)
        if (left < 0) return undefined
        addTo(bits, new DataView(hints.buffer, hints.byteOffset, hints.length))
      }
    }
  } catch {
    return undefined
  }
  return (hash) => ((bits[(hash & MASK) >>> 3] ?? 0) & (1 << (hash & 7))) !== 0
}

function addTo(bits: Uint8Array, hints: DataView): void {
  for (let at = 0; at + HINT_BYTES <= hints.byteLength; at += HINT_BYTES) {
    const bit = hints.getUint32(at, true) & MASK
    bits[bit >>> 3] = (bits[bit >>> 3] ?? 0) | (1 << (bit & 7))
  }
}
