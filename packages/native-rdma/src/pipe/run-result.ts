import { DIGEST_BYTES } from '../hash/hash-contract.js'

/**
 * A stage of a pipe. `end` is the reading of the source or the writing of the sink, and `serialEnd` the part of it that only one thread
 * at a time can do. `lane` is the kernel's work on the connections. `pack` and `seal` stand for their reverses on the receiver.
 *
 * @public
 */
export type Stage = 'serialEnd' | 'end' | 'hash' | 'pack' | 'seal' | 'lane'

/** What one run of a pipe has carried. @public */
export interface RunResult {
  /** The numbers of the pages, in the order in which the source gave them. */
  readonly pages: Uint32Array
  /** The XXH3-128 hash of each page, 16 bytes, computed at this end. A page that was referred to has its name instead. */
  readonly hashes: Uint8Array
  /** How the pages were sent, and how many bytes each method made of the full ones. Only a sender counts these, and no reference. */
  readonly outcomes: Readonly<Record<'zero' | 'unchanged' | 'full', number>>
  readonly payloadBytes: Readonly<Record<'raw' | 'lz4' | 'zstd', number>>
  /** The bytes on the lanes, in both directions. */
  readonly wireBytes: number
  /** The processor time of each stage, summed over all threads. */
  readonly stageMs: Readonly<Record<Stage, number>>
  /** How long the threads of a `namingSource` have waited for its disk, summed alike. */
  readonly waitedMs?: number
}

/** `kCounts` of native/pipe/tally.h. */
const COUNTS = 14
const COUNT_BYTES = 8
const NUMBER_BYTES = 4

/** Reads the outcome of a run, as native/pipe/pipe.h describes it. */
export function readRunResult({ buffer, byteOffset, length }: Uint8Array): RunResult {
  const counts = new BigUint64Array(buffer, byteOffset, COUNTS)
  const count = (index: number): number => Number(counts[index])
  const ms = (index: number): number => count(index) / 1e6
  const pages = (length - COUNTS * COUNT_BYTES) / (DIGEST_BYTES + NUMBER_BYTES)
  const hashesAt = byteOffset + COUNTS * COUNT_BYTES
  return {
    pages: new Uint32Array(buffer, hashesAt + pages * DIGEST_BYTES, pages),
    hashes: new Uint8Array(buffer, hashesAt, pages * DIGEST_BYTES),
    outcomes: { zero: count(0), unchanged: count(1), full: count(2) },
    payloadBytes: { raw: count(3), lz4: count(4), zstd: count(5) },
    wireBytes: count(6),
    stageMs: { serialEnd: ms(7), end: ms(8), hash: ms(9), pack: ms(10), seal: ms(11), lane: ms(12) },
    waitedMs: ms(13),
  }
}
