// What the source of a machine tells its target beside the pages. Each message travels as one opaque chunk. This is the only file that
// knows their bytes: docs/internals/wire/machines.md and docs/internals/wire/lacking.md.
import { randomUUID } from 'node:crypto'
import { ByteReader, ByteWriter } from '@dwcp/base'
import type { StateChunk } from '@dwcp/interface'
import type { ConsoleOutput } from '../../qemu/console-history.js'
import type { DiskRange } from '../../qemu/stream/nbd-client.js'
import { HINT_BYTES } from './hints.js'
import { areAscending, bytesOf, invalid, numbersOf } from './protocol.js'

/** A part of a disk that one table of its qcow2 file describes. */
export interface DiskRow {
  readonly disk: number
  readonly row: number
}

/** A range that is compared, and where it lies in the file that travels. */
export interface PlacedRange extends DiskRange {
  readonly fileOffsetBytes: number
}

/** What is compared: the disk as its guest reads it, or the bytes of its file, which also hold its snapshots and its tables. */
export type View = (typeof VIEWS)[number]

export type Message =
  /** Begins a move. `baseState` is the state of the disks that the source builds on, and is empty if it sends them whole. */
  | { readonly type: 'opening'; readonly baseState: string | undefined }
  /** The beginning of QEMU's migration stream, up to the end of its list of memory blocks. */
  | { readonly type: 'stream-head'; readonly head: Uint8Array }
  /** Ends a move. `shouldRun` is false for a guest that was paused before it. */
  | { readonly type: 'device-state'; readonly shouldRun: boolean; readonly devices: Uint8Array }
  | { readonly type: 'console'; readonly output: ConsoleOutput }
  /** Asks the target to copy these ranges from its seed image. It sends a `FillReply`. */
  | { readonly type: 'fill'; readonly disk: number; readonly ranges: readonly DiskRange[] }
  /** These ranges were trimmed, or hold only zeros. */
  | { readonly type: 'zeros'; readonly disk: number; readonly ranges: readonly DiskRange[] }
  /** The short hashes of some pages of memory. Each page is named by its distance from the one before, since those pack well. */
  | { readonly type: 'hints'; readonly pageSteps: Uint32Array; readonly hints: Uint8Array }
  /** Asks the target to search its files for the hinted pages, while that is quicker than the link. It sends `PlaceReply`s. */
  | { readonly type: 'place'; readonly key: Uint8Array; readonly bytesPerSecond: number }
  /** Confirms those replies by their digest. */
  | { readonly type: 'placed'; readonly digest: Uint8Array }
  /** From now on, the pipe may refer to pages in these rows of the target's disks. */
  | {
      readonly type: 'refer'
      readonly key: Uint8Array
      readonly bytesPerSecond: number
      readonly threads: number
      readonly rows: readonly DiskRow[]
    }
  /** Ends the references. The target sends its `MissedCounts`, and then the pages that it has not found. */
  | { readonly type: 'missed' }
  /** Names the file of a machine that is off which the further chunks are about. The target says whether it has a seed image for it. */
  | { readonly type: 'file'; readonly index: number; readonly view: View }
  /** Asks the target to copy these ranges from that seed image into the file. It sends a `FillReply`. */
  | { readonly type: 'copy'; readonly ranges: readonly PlacedRange[] }

export type MessageOf<Type extends Message['type']> = Extract<Message, { readonly type: Type }>

/** These messages do not begin with their type on the wire, so the target must know from its state which of them comes next. */
export type UntaggedType = 'opening' | 'stream-head' | 'device-state'

export const PLACE_KEY_BYTES = 16
export const REFER_KEY_BYTES = 32
/** The most rows that `refer` lists, which are 32 GiB. The move waits for their index, which then takes up to 96 MiB. */
export const MAX_ROWS = 64
/** Each of these messages begins with its type and a space. */
const TAGS = ['console', 'fill', 'zeros', 'hints', 'place', 'placed', 'refer', 'missed', 'file', 'copy'] as const
const TAG_BYTES_MAX = 8
const VIEWS = ['disk', 'file'] as const
const PAGE_STEP_BYTES = 4
const CONSOLE_POSITION_BYTES = 6

export function encodeMessage(message: Message): StateChunk {
  const tag = TAGS.some((each) => each === message.type) ? [Buffer.from(`${message.type} `)] : []
  return { kind: 'opaque', bytes: Buffer.concat([...tag, ...bodyOf(message)]) }
}

/**
 * Parses an opaque chunk. The byte arrays of `console`, `hints` and `place` are copies, and all others are views of `bytes`.
 *
 * @param untagged - What the chunk is if it has no tag.
 * @throws `ERR_MIGRATION_STATE_INVALID`
 */
export function parseMessage(bytes: Uint8Array, untagged: UntaggedType): Message {
  const beginning = Buffer.from(bytes.subarray(0, TAG_BYTES_MAX)).toString('latin1')
  const tag = TAGS.find((each) => beginning.startsWith(`${each} `))
  return readBody(new ByteReader(bytes, invalid, tag === undefined ? 0 : tag.length + 1), tag ?? untagged)
}

function bodyOf(message: Message): readonly Uint8Array[] {
  switch (message.type) {
    case 'opening':
      // The random part makes the digest of each transfer its own, since that also names a baseline.
      return [Buffer.from(message.baseState === undefined ? randomUUID() : `${randomUUID()} ${message.baseState}`)]
    case 'stream-head':
      return [message.head]
    case 'device-state':
      return [Uint8Array.of(Number(message.shouldRun)), message.devices]
    case 'console': {
      const position = Buffer.alloc(CONSOLE_POSITION_BYTES)
      position.writeUIntBE(message.output.position, 0, CONSOLE_POSITION_BYTES)
      return [position, message.output.bytes]
    }
    case 'fill':
    case 'zeros':
      return [encodeRanges(message.disk, message.ranges)]
    case 'hints':
      return [bytesOf(message.pageSteps), message.hints]
    case 'place':
      return [message.key, new ByteWriter().float64(message.bytesPerSecond).finish()]
    case 'placed':
      return [message.digest]
    case 'refer': {
      const to = new ByteWriter().float64(message.bytesPerSecond).u8(message.threads)
      for (const { disk, row } of message.rows) to.u8(disk).varint(row)
      return [message.key, to.finish()]
    }
    case 'missed':
      return []
    case 'file':
      return [Uint8Array.of(message.index, VIEWS.indexOf(message.view))]
    case 'copy': {
      const to = new ByteWriter().varint(message.ranges.length)
      for (const { fileOffsetBytes } of message.ranges) to.varint(fileOffsetBytes)
      return [to.finish(), encodeRanges(0, message.ranges)]
    }
  }
}

function readBody(from: ByteReader, type: Message['type']): Message {
  switch (type) {
    case 'opening': {
      const [_random, baseState] = Buffer.from(from.rest()).toString().split(' ')
      return { type, baseState }
    }
    case 'stream-head':
      return { type, head: from.rest() }
    case 'device-state':
      return { type, shouldRun: from.u8() === 1, devices: from.rest() }
    case 'console': {
      const position = Buffer.from(from.take(CONSOLE_POSITION_BYTES)).readUIntBE(0, CONSOLE_POSITION_BYTES)
      return { type, output: { position, bytes: Buffer.from(from.rest()) } }
    }
    case 'fill':
    case 'zeros':
      return { type, ...readRanges(from) }
    case 'hints': {
      const count = from.leftBytes / (PAGE_STEP_BYTES + HINT_BYTES)
      if (!Number.isInteger(count)) throw invalid('its hints are cut off')
      return { type, pageSteps: numbersOf(from.take(PAGE_STEP_BYTES * count)), hints: new Uint8Array(from.rest()) }
    }
    case 'place':
      return { type, key: new Uint8Array(from.take(PLACE_KEY_BYTES)), bytesPerSecond: from.float64() }
    case 'placed':
      return { type, digest: from.rest() }
    case 'refer':
      return { type, key: from.take(REFER_KEY_BYTES), bytesPerSecond: from.float64(), threads: from.u8(), rows: readRows(from) }
    case 'missed':
      return { type }
    case 'file': {
      const index = from.u8()
      const view = VIEWS[from.u8()]
      if (view === undefined) throw invalid('it names a file that it does not have')
      return { type, index, view }
    }
    case 'copy': {
      const fileOffsets = from.list(() => from.varint())
      const { disk, ranges } = readRanges(from)
      if (disk !== 0 || fileOffsets.length < ranges.length) throw invalid('its ranges lie outside of its files')
      return { type, ranges: ranges.map((range, index) => ({ ...range, fileOffsetBytes: fileOffsets[index] ?? 0 })) }
    }
  }
}

function encodeRanges(disk: number, ranges: readonly DiskRange[]): Uint8Array {
  const to = new ByteWriter().u8(disk)
  for (const { lengthBytes, offsetBytes } of ranges) to.varint(offsetBytes).varint(lengthBytes)
  return to.finish()
}

function readRanges(from: ByteReader): { readonly disk: number; readonly ranges: readonly DiskRange[] } {
  const disk = from.u8()
  const ranges: DiskRange[] = []
  while (!from.isAtEnd) ranges.push({ offsetBytes: from.varint(), lengthBytes: from.varint() })
  if (!areAscending(ranges, Number.MAX_SAFE_INTEGER)) throw invalid('its ranges are out of order, or lie outside of its disks')
  return { disk, ranges }
}

function readRows(from: ByteReader): readonly DiskRow[] {
  const rows: DiskRow[] = []
  while (!from.isAtEnd && rows.length < MAX_ROWS) rows.push({ disk: from.u8(), row: from.varint() })
  if (!from.isAtEnd) throw invalid('its references do not fit its disks')
  return rows
}
