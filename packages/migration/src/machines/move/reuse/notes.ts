// What an export and its target tell each other so that less is sent. Each note is an opaque chunk: docs/wire/lacking.md.
import { ByteReader, ByteWriter } from '@dwcp/base'
import { DwcpError, type ExportControl, type ExportTarget, type ReusedBytes, type StateChunk } from '@dwcp/interface'
import { releaseBody } from '@dwcp/native-rdma/memory'
import { REPLICA_EXTENSION } from '../../../engine/outgoing-lanes.js'
import type { DiskRange } from '../../stream/nbd-client.js'

/** The extensions of a target. */
export const EXTENSION: Readonly<Record<'notes' | 'names' | 'replica' | 'lateMark' | 'disksOnly' | 'references', string>> = {
  /** It takes notes. */
  notes: 'notes',
  /** It has files in which pages of memory may lie. */
  names: 'names',
  /** Its replica's disks become the machine's. */
  replica: REPLICA_EXTENSION,
  /** It waits for the mark of the move to reach that replica, so the mark may travel beside the last chunk. */
  lateMark: 'latemark',
  /** Those disks are the only such files, and it takes pages before it has said which it lacks. Only a source of 3.4.0 uses that. */
  disksOnly: 'disksonly',
  /** Those disks are the only such files, and a pipe may refer to their pages. */
  references: 'references',
}

export type Word = (typeof WORDS)[number]
export type Reused = { -readonly [Origin in keyof ReusedBytes]: number }

const WORDS = ['fill', 'zeros', 'hints', 'place', 'placed', 'file', 'copy', 'refer', 'missed'] as const

export const noneReused = (): Reused => ({
  disksFromReplica: 0,
  disksFromOldCopy: 0,
  disksFromImage: 0,
  memoryFromDisks: 0,
  memoryFromBaseline: 0,
})

export const invalid = (reason: string): DwcpError =>
  new DwcpError('ERR_MIGRATION_STATE_INVALID', `the arriving machine is refused: ${reason}`)

/** The target of an export, if it has this extension. */
export function targetWith({ extensions, target }: ExportControl, extension: string): ExportTarget | undefined {
  return extensions?.includes(extension) ? target : undefined
}

export function noteOf(word: Word, ...parts: readonly Uint8Array[]): StateChunk {
  return { kind: 'opaque', bytes: Buffer.concat([Buffer.from(`${word} `), ...parts]) }
}

/** Undefined for any other chunk. */
export function readNote(chunk: StateChunk): { readonly word: Word; readonly from: ByteReader } | undefined {
  if (chunk.kind !== 'opaque') return undefined
  const beginning = Buffer.from(chunk.bytes.subarray(0, 8)).toString('latin1')
  const word = WORDS.find((each) => beginning.startsWith(`${each} `))
  return word && { word, from: new ByteReader(chunk.bytes, invalid, word.length + 1) }
}

export function encodeRanges(disk: number, ranges: readonly DiskRange[]): Uint8Array {
  const to = new ByteWriter().u8(disk)
  for (const { lengthBytes, offsetBytes } of ranges) to.varint(offsetBytes).varint(lengthBytes)
  return to.finish()
}

/** @param sizes - Those of the disks, beyond which no range may reach. */
export function readRanges(from: ByteReader, sizes: readonly number[]): { readonly disk: number; readonly ranges: readonly DiskRange[] } {
  const disk = from.u8()
  const ranges: DiskRange[] = []
  while (!from.isAtEnd) ranges.push({ offsetBytes: from.varint(), lengthBytes: from.varint() })
  if (!areAscending(ranges, sizes[disk] ?? -1)) throw invalid('its ranges are out of order, or lie outside of its disks')
  return { disk, ranges }
}

export function areAscending(ranges: readonly DiskRange[], sizeBytes: number): boolean {
  const endOf = (range: DiskRange | undefined): number => (range ? range.offsetBytes + range.lengthBytes : 0)
  return ranges.every(({ offsetBytes }, index) => offsetBytes >= endOf(ranges[index - 1])) && endOf(ranges.at(-1)) <= sizeBytes
}

/** Page numbers are little-endian, as on each host that runs machines. */
export const bytesOf = (numbers: Uint32Array): Uint8Array => new Uint8Array(numbers.buffer, numbers.byteOffset, numbers.byteLength)
export const numbersOf = (bytes: Uint8Array): Uint32Array => new Uint32Array(new Uint8Array(bytes).buffer)

/** V8 would collect all garbage for about each 10 MB of results that it has to free itself. */
export const releaseRun = ({ pages }: { readonly pages: Uint32Array }): void => releaseBody(new Uint8Array(pages.buffer))
