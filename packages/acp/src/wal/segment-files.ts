import { join } from 'node:path'
import { readFileLimited } from '@dwcp/base'
import { Replay } from './replay.js'
import { walError } from './wal.js'

export const MOST_SEGMENT_BYTES: number = 1 << 30
const LIMIT = { maxBytes: MOST_SEGMENT_BYTES, refuse: (message: string): Error => walError('ERR_ACP_DAMAGED', message) }

export const segmentName = (number: number): string => `${String(number).padStart(12, '0')}.wal`

/** Where a segment ends, and the checksum of its last record. */
export interface FormerSegment {
  readonly number: number
  readonly endBytes: number
  readonly check: number
}

/** The last batch in the log. It may never have been synced. */
export interface LastBatch {
  readonly bytes: Uint8Array
  readonly atBytes: number
}

export interface SegmentsRead {
  readonly replay: Replay
  readonly former: FormerSegment
  readonly lastBatch: LastBatch | undefined
}

/** Reads the segments of a directory. At most two of them are in memory at once, besides the entries that are still valid. */
export async function readSegments(directory: string, numbers: readonly number[]): Promise<SegmentsRead> {
  const replay = new Replay()
  const read = async (number: number | undefined): Promise<Buffer | undefined> =>
    number === undefined ? undefined : await readFileLimited(join(directory, segmentName(number)), LIMIT)
  let former: FormerSegment = { number: 0, endBytes: 0, check: 0 }
  let lastBatch: LastBatch | undefined
  let segment = await read(numbers[0])
  for (const [at, number] of numbers.entries()) {
    const next = await read(numbers[at + 1])
    if (!segment) break
    if (at > 0 && number !== former.number + 1) replay.lost()
    const end = replay.read(number, segment, next)
    former = { number, endBytes: end?.endBytes ?? segment.length, check: end?.check ?? 0 }
    lastBatch = end && { bytes: segment.subarray(end.batchBytes, end.endBytes), atBytes: end.batchBytes }
    segment = next
  }
  replay.settle()
  return { replay, former, lastBatch }
}
