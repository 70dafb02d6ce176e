import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { isSystemError, readInto } from '@dwcp/base'
import { contentOf, headerAt } from './record.js'
import { SEGMENT_HEADER_BYTES, segmentHeaderOf } from './segment.js'
import { segmentName } from './segment-files.js'
import type { SegmentWriter } from './segment-writer.js'

/** Is awaited after so many bytes were read. */
export type Pace = (bytes: number) => Promise<void>

/** Records are checked on the calling thread, which gets a turn after so many bytes. */
const STEP_BYTES = 32 << 10
/** A record counts as at least this long, since reading a short one takes as much time. */
const RECORD_BYTES = 1 << 10

/**
 * Describes the newest segment that is not as it was written, while the log goes on.
 *
 * @param isNeeded - Whether a recovery depends on a segment. The others may be deleted at any time.
 * @param pace - Without it, only the headers and the lengths are checked.
 */
export async function findDamage(
  directory: string,
  writer: SegmentWriter,
  isNeeded: (segment: number) => boolean,
  pace: Pace | undefined,
): Promise<string | undefined> {
  let endBytes = writer.syncedBytes
  for (let number = writer.number; endBytes > 0 && isNeeded(number); number--) {
    const path = join(directory, segmentName(number))
    const formerEndBytes = await checkSegment(path, number, endBytes, pace).catch((error: unknown) =>
      isSystemError(error, 'ENOENT', 'EIO') ? undefined : Promise.reject(error),
    )
    if (formerEndBytes === undefined) return isNeeded(number) ? `${path} is gone, cut or changed` : undefined
    endBytes = formerEndBytes
  }
  return undefined
}

/** @returns where the segment before it ends, or undefined if this one is damaged */
async function checkSegment(path: string, number: number, endBytes: number, pace: Pace | undefined): Promise<number | undefined> {
  await using file = await open(path)
  if ((await file.stat()).size < endBytes) return undefined
  const bytes = Buffer.allocUnsafe(pace === undefined ? SEGMENT_HEADER_BYTES : endBytes)
  const header = (await readInto(file, 0, bytes)) === bytes.length ? segmentHeaderOf(bytes) : undefined
  if (header?.number !== number) return undefined
  for (let at = SEGMENT_HEADER_BYTES, stepBytes = 0; at < bytes.length;) {
    const record = headerAt(bytes, at, header.seed)
    if (record === undefined || contentOf(bytes, record, header.seed) === undefined) return undefined
    stepBytes += Math.max(RECORD_BYTES, record.endBytes - at)
    at = record.endBytes
    if (stepBytes < STEP_BYTES) continue
    await pace?.(stepBytes)
    stepBytes = 0
  }
  return header.formerEndBytes
}
