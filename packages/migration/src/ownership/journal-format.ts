import { crc32 } from 'node:zlib'
import { DwcpError, decodeBounded, type WorkloadId } from '@dwcp/interface/internal'
import { decode, encode } from '@msgpack/msgpack'
import { type OwnershipRecord, parseRecord } from './ownership-record.js'

const MAGIC = Buffer.from('DWCPJNL1')
const HEADER_BYTES = 12
const MAX_RECORD_BYTES = 64 * 1024
const SECTOR_BYTES = 512
/** How many bytes of records share one sync at most. A single record may have this length as well. */
export const MAX_WRITE_BYTES: number = HEADER_BYTES + MAX_RECORD_BYTES

export function encodeRecord(record: OwnershipRecord): Buffer {
  const body = encode(record)
  if (body.length > MAX_RECORD_BYTES)
    throw new RangeError(`an ownership record of ${body.length} bytes is over the limit of ${MAX_RECORD_BYTES}`)
  const frame = Buffer.allocUnsafe(HEADER_BYTES + body.length)
  frame.writeUInt32BE(body.length, 0)
  frame.writeUInt32BE(crc32(body), 4)
  frame.writeUInt32BE(crc32(frame.subarray(0, 8)), 8)
  frame.set(body, HEADER_BYTES)
  return frame
}

/** The bytes of a journal that holds `records` and nothing else. */
export function encodeJournal(records: Iterable<OwnershipRecord>): Buffer {
  return Buffer.concat([MAGIC, ...Array.from(records, encodeRecord)])
}

/**
 * Reads all complete records. A torn last write (cut short, or with sectors that never reached the disk) was never acknowledged, and is
 * dropped. Anything else is damage: the records that stood there are unknown, so they must not count as absent.
 */
export function readRecords(bytes: Buffer, path: string): Map<WorkloadId, OwnershipRecord> {
  const state = new Map<WorkloadId, OwnershipRecord>()
  if (!bytes.subarray(0, MAGIC.length).equals(MAGIC)) throw journalDamage(path, 0, 'it does not begin like a journal of this version')
  for (let at = MAGIC.length; at < bytes.length;) {
    const rest = bytes.subarray(at)
    if (rest.length < HEADER_BYTES) return state
    const end = HEADER_BYTES + rest.readUInt32BE(0)
    const headerHolds = crc32(rest.subarray(0, 8)) === rest.readUInt32BE(8)
    if (headerHolds && end > rest.length) return state
    if (!headerHolds || crc32(rest.subarray(HEADER_BYTES, end)) !== rest.readUInt32BE(4)) {
      if (rest.length <= MAX_WRITE_BYTES && hasUnwrittenSector(rest, at, headerHolds ? end : HEADER_BYTES)) return state
      throw journalDamage(path, at, 'a record does not match its checksum')
    }
    const record = parseRecord(decodeBounded(rest.subarray(HEADER_BYTES, end), decode))
    if (record === undefined) throw journalDamage(path, at, 'a record is not one that this version knows')
    state.set(record.workload, record)
    at += end
  }
  return state
}

/**
 * Whether one of the sectors that hold the first `lengthBytes` of `rest` has only zeros from there on. The file has then grown, but its
 * data did not reach the disk.
 */
function hasUnwrittenSector(rest: Buffer, at: number, lengthBytes: number): boolean {
  const first = SECTOR_BYTES - (at % SECTOR_BYTES)
  // A record itself begins with zeros, which are the high bytes of its length.
  for (let from = 0, to = first; from < lengthBytes; from = to, to += SECTOR_BYTES)
    if ((from > 0 || first >= 4) && rest.subarray(from, to).every((byte) => byte === 0)) return true
  return false
}

function journalDamage(path: string, offset: number, why: string): DwcpError<'ERR_MIGRATION_JOURNAL_CORRUPT'> {
  return new DwcpError(
    'ERR_MIGRATION_JOURNAL_CORRUPT',
    `${path} is damaged at byte ${offset}: ${why}. What is lost there is unknown, so no workload is run from it; restore the file or start with a new directory and new workload names`,
    { details: { path, offset } },
  )
}
