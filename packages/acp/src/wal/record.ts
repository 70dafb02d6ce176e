import { crc32 } from 'node:zlib'
import type { Term } from '../raft/entry.js'
import type { Index } from '../raft/quorum.js'
import type { LogEntry, LogId } from './wal.js'

// The format of a record in the write-ahead log. docs/internals/wire/wal.md describes each byte.
const RECORD_HEADER_BYTES = 40
/** Records begin at multiples of this, so that the next one can be found behind a damaged length. */
export const ALIGN_BYTES = 8
const ENTRY_HEADER_BYTES = 12
const WORD = 2 ** 32

const HAS_BALLOT = 1
const HAS_SNAPSHOT = 2
const BEGINS_ANEW = 4
const IS_STATE = 8
const IS_REMOVAL = 16
const LACKS_BALLOT = 32
const LACKS_TAIL = 64
const IS_REPAIRED = 128
const IS_SHORT = 256
/** A short record has the term of its one entry in the bits above the flags. */
const SHORT_TERM_FACTOR = 512
const SHORT_TERM_END = WORD / SHORT_TERM_FACTOR

/** A snapshot of a log. Its state is in a file of its own, with this number. */
export interface SnapshotFile {
  readonly index: Index
  readonly term: Term
  readonly file: number
}

/** The state of a log without its entries. Each segment begins with the heads of all logs. */
export interface LogHead {
  readonly id: LogId
  readonly lastIndex: Index
  readonly isTailLost: boolean
}

export interface RecordContent {
  readonly head?: LogHead | undefined
  readonly ballot?: Uint8Array | undefined
  readonly isBallotLost?: boolean
  readonly snapshot?: SnapshotFile | undefined
  /** Whether the snapshot replaces the whole log, and not only the entries up to its index. */
  readonly isAnew?: boolean
  readonly isRemoval?: boolean
  readonly isRepaired?: boolean
  /** Whether a single entry may be written without a header of its own. */
  readonly mayBeShort?: boolean
  readonly entries: readonly LogEntry[]
}

export interface RecordHeader {
  /** The number of the log. 0 for a confirmation, which only says that all records before it were synced. */
  readonly log: number
  /** The number of this record in its log, modulo 2^32. */
  readonly sequence: number
  readonly flags: number
  /** The index of the first entry, or 0 if there is none. In a head, the index of the log's last entry. */
  readonly index: Index
  readonly placeBytes: number
  /** Where the first record of the same batch begins. Everything before it was synced. */
  readonly batchBytes: number
  readonly bodyBytes: number
  readonly endBytes: number
  readonly check: number
}

const aligned = (bytes: number): number => Math.ceil(bytes / ALIGN_BYTES) * ALIGN_BYTES

export const CONFIRMATION: RecordContent = { entries: [] }

function shortEntryOf({ mayBeShort, entries }: RecordContent): LogEntry | undefined {
  return mayBeShort && entries.length === 1 ? entries.find(({ term }) => term < SHORT_TERM_END) : undefined
}

export function recordBytes(content: RecordContent): number {
  const { head, ballot, snapshot, entries } = content
  let bytes = RECORD_HEADER_BYTES
  if (head) bytes += 12 + Buffer.byteLength(head.id.cluster) + Buffer.byteLength(head.id.group)
  if (ballot) bytes += 4 + ballot.length
  if (snapshot) bytes += 24
  for (const { data } of entries) bytes += ENTRY_HEADER_BYTES + data.length
  return aligned(shortEntryOf(content) ? bytes - ENTRY_HEADER_BYTES : bytes)
}

type RecordPlace = Pick<RecordHeader, 'log' | 'sequence' | 'batchBytes'> & {
  readonly seed: number
  /** The position of `target` in the segment. */
  readonly startBytes: number
}

/** Writes a record into a batch at `at`. @returns where the next one begins. */
export function putRecord(target: Buffer, at: number, content: RecordContent, place: RecordPlace): number {
  const { log, sequence, seed, startBytes, batchBytes } = place
  const { head, ballot, snapshot, entries } = content
  let end = at + RECORD_HEADER_BYTES
  const put32 = (value: number): void => {
    end = target.writeUInt32LE(value, end)
  }
  const put64 = (value: number): void => {
    put32(value % WORD)
    put32(Math.floor(value / WORD))
  }
  const putBytes = (bytes: Uint8Array): void => {
    put32(bytes.length)
    target.set(bytes, end)
    end += bytes.length
  }
  const putText = (text: string): void => {
    end = target.writeUInt16LE(Buffer.byteLength(text), end)
    end += target.write(text, end)
  }
  if (head) {
    putText(head.id.cluster)
    putText(head.id.group)
    put64(head.id.epoch)
  }
  if (ballot) putBytes(ballot)
  if (snapshot) {
    put64(snapshot.index)
    put64(snapshot.term)
    put64(snapshot.file)
  }
  const short = shortEntryOf(content)
  for (const { term, data } of short ? [] : entries) {
    put64(term)
    putBytes(data)
  }
  if (short) {
    target.set(short.data, end)
    end += short.data.length
  }
  const bodyBytes = end - at - RECORD_HEADER_BYTES
  end = at + 4
  put32(crc32(target.subarray(at + RECORD_HEADER_BYTES, at + RECORD_HEADER_BYTES + bodyBytes), seed))
  put32(bodyBytes)
  put32(startBytes + at)
  put32(batchBytes)
  put32(flagsOf(content) + (short ? IS_SHORT + short.term * SHORT_TERM_FACTOR : 0))
  put32(log)
  put32(sequence)
  put64(head?.lastIndex ?? entries[0]?.index ?? 0)
  target.writeUInt32LE(crc32(target.subarray(at + 4, at + RECORD_HEADER_BYTES), seed), at)
  return aligned(at + RECORD_HEADER_BYTES + bodyBytes)
}

function flagsOf(content: RecordContent): number {
  return (
    (content.ballot ? HAS_BALLOT : 0) |
    (content.snapshot ? HAS_SNAPSHOT : 0) |
    (content.isAnew ? BEGINS_ANEW : 0) |
    (content.head ? IS_STATE : 0) |
    (content.isRemoval ? IS_REMOVAL : 0) |
    (content.isBallotLost ? LACKS_BALLOT : 0) |
    (content.head?.isTailLost ? LACKS_TAIL : 0) |
    (content.isRepaired ? IS_REPAIRED : 0)
  )
}

const read64 = (bytes: Buffer, at: number): number => bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * WORD

/** Reads a record's header. Undefined if there is no intact header of this segment at `at`. */
export function headerAt(segment: Buffer, at: number, seed: number): RecordHeader | undefined {
  if (at + RECORD_HEADER_BYTES > segment.length || segment.readUInt32LE(at + 12) !== at) return undefined
  const check = segment.readUInt32LE(at)
  if (crc32(segment.subarray(at + 4, at + RECORD_HEADER_BYTES), seed) !== check) return undefined
  const bodyBytes = segment.readUInt32LE(at + 8)
  return {
    check,
    bodyBytes,
    placeBytes: at,
    batchBytes: segment.readUInt32LE(at + 16),
    flags: segment.readUInt32LE(at + 20),
    log: segment.readUInt32LE(at + 24),
    sequence: segment.readUInt32LE(at + 28),
    index: read64(segment, at + 32),
    endBytes: aligned(at + RECORD_HEADER_BYTES + bodyBytes),
  }
}

export const isHead = ({ flags }: RecordHeader): boolean => (flags & IS_STATE) !== 0

/** What a log loses with a record that has only an intact header left. */
export function lossOf({ flags, index }: RecordHeader): 'all' | { readonly isBallotLost: boolean; readonly fromIndex: Index | undefined } {
  if ((flags & (HAS_SNAPSHOT | IS_STATE)) !== 0) return 'all'
  return { isBallotLost: (flags & HAS_BALLOT) !== 0, fromIndex: index || undefined }
}

/** Reads a record's content. Undefined if it is damaged. All bytes in it are views of the segment. */
export function contentOf(segment: Buffer, header: RecordHeader, seed: number): RecordContent | undefined {
  let at = header.placeBytes + RECORD_HEADER_BYTES
  const end = at + header.bodyBytes
  if (end > segment.length || crc32(segment.subarray(at, end), seed) !== segment.readUInt32LE(header.placeBytes + 4)) return undefined
  const take64 = (): number => {
    at += 8
    return read64(segment, at - 8)
  }
  const takeBytes = (length: number): Buffer => {
    at += length
    return segment.subarray(at - length, at)
  }
  const takeCounted = (): Buffer => takeBytes(takeBytes(4).readUInt32LE())
  const takeText = (): string => takeBytes(takeBytes(2).readUInt16LE()).toString()
  const has = (flag: number): boolean => (header.flags & flag) !== 0
  // The properties must stay in this order, because each one reads the next bytes.
  const head = has(IS_STATE)
    ? { id: { cluster: takeText(), group: takeText(), epoch: take64() }, lastIndex: header.index, isTailLost: has(LACKS_TAIL) }
    : undefined
  const ballot = has(HAS_BALLOT) ? takeCounted() : undefined
  const snapshot = has(HAS_SNAPSHOT) ? { index: take64(), term: take64(), file: take64() } : undefined
  const entries: LogEntry[] = []
  if (has(IS_SHORT)) entries.push({ index: header.index, term: Math.floor(header.flags / SHORT_TERM_FACTOR), data: takeBytes(end - at) })
  while (at < end) entries.push({ index: header.index + entries.length, term: take64(), data: takeCounted() })
  return {
    head,
    ballot,
    isBallotLost: has(LACKS_BALLOT),
    snapshot,
    isAnew: has(BEGINS_ANEW),
    isRemoval: has(IS_REMOVAL),
    isRepaired: has(IS_REPAIRED),
    entries,
  }
}
