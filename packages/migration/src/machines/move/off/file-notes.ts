// The notes of a machine that is off, with which only the parts of its files travel that the target lacks: docs/wire/machines.md.
import { type ByteReader, ByteWriter } from '@dwcp/base'
import type { StateChunk } from '@dwcp/interface'
import type { DiskRange } from '../../stream/nbd-client.js'
import { encodeRanges, invalid, noteOf, readRanges } from '../reuse/notes.js'
import { FILL_BYTES } from '../reuse/seed-image.js'

/** A part of what is compared, and where it lies in the file that travels. */
export interface PlacedRange extends DiskRange {
  readonly fileOffsetBytes: number
}

/** What is compared: the disk as its guest reads it, or the bytes of its file, which also hold its snapshots and its tables. */
export type View = (typeof VIEWS)[number]

export const VIEWS = ['disk', 'file'] as const

/** Says which file the further notes and pages are about. The reply is one byte, which is 1 if the target has something to compare. */
export const fileNote = (index: number, view: View): StateChunk => noteOf('file', Uint8Array.of(index, VIEWS.indexOf(view)))

/** Asks the target to copy these ranges from its best into the file. The reply is that of a `fill`. */
export function copyNote(ranges: readonly PlacedRange[]): StateChunk {
  const places = new ByteWriter().varint(ranges.length)
  for (const { fileOffsetBytes } of ranges) places.varint(fileOffsetBytes)
  return noteOf('copy', places.finish(), encodeRanges(0, ranges))
}

export function readCopyNote(from: ByteReader, fileBytes: number): readonly PlacedRange[] {
  const places: number[] = []
  for (let count = from.varint(); count > 0; count--) places.push(from.varint())
  const { ranges } = readRanges(from, [Number.MAX_SAFE_INTEGER])
  const placed = ranges.map((range, index) => ({ ...range, fileOffsetBytes: places[index] ?? Number.POSITIVE_INFINITY }))
  if (placed.some(({ fileOffsetBytes, lengthBytes }) => fileOffsetBytes + lengthBytes > fileBytes))
    throw invalid('its ranges lie outside of its files')
  if (bytesIn(placed) > FILL_BYTES) throw invalid('it asks for too many blocks at once')
  return placed
}

/** Where the bytes of a range lie in the file, in their order. */
export function inFile(all: readonly PlacedRange[], range: DiskRange): DiskRange[] {
  return all.flatMap(({ fileOffsetBytes, lengthBytes, offsetBytes }) => {
    const start = Math.max(offsetBytes, range.offsetBytes)
    const end = Math.min(offsetBytes + lengthBytes, range.offsetBytes + range.lengthBytes)
    return start < end ? [{ offsetBytes: fileOffsetBytes + start - offsetBytes, lengthBytes: end - start }] : []
  })
}

export const bytesIn = (ranges: readonly DiskRange[]): number => ranges.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0)
