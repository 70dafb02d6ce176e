// What both sides of a move use to leave out what the target has: docs/internals/wire/lacking.md.

import { REPLICA_EXTENSION } from '@dwcp/base/moves'
import { DwcpError, type ExportControl, type ExportTarget, type ReusedBytes } from '@dwcp/interface'
import { releaseBody } from '@dwcp/native-rdma/internal/memory'
import type { DiskRange } from '../../qemu/stream/nbd-client.js'

/** The extensions that a target can announce, with their words on the wire. */
export const EXTENSION: Readonly<Record<'notes' | 'names' | 'replica' | 'lateMark' | 'disksOnly' | 'references', string>> = {
  /** The target takes the messages that leave out what it has, such as `fill` and `zeros`. */
  notes: 'notes',
  /** The target has files in which pages of memory may lie. */
  names: 'names',
  /** The disks of the target's replica become the machine's. */
  replica: REPLICA_EXTENSION,
  /** The target waits for the move's mark to reach that replica, so the mark may travel beside the last chunk. */
  lateMark: 'latemark',
  /**
   * Those disks are the target's only such files, and it takes pages before it has said which it lacks. Only a source of 3.4.0 uses that.
   */
  disksOnly: 'disksonly',
  /** Those disks are the target's only such files, and a pipe may refer to their pages. */
  references: 'references',
}

export type Reused = { -readonly [Origin in keyof ReusedBytes]: number }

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

export function areAscending(ranges: readonly DiskRange[], sizeBytes: number): boolean {
  const endOf = (range: DiskRange | undefined): number => (range ? range.offsetBytes + range.lengthBytes : 0)
  return ranges.every(({ offsetBytes }, index) => offsetBytes >= endOf(ranges[index - 1])) && endOf(ranges.at(-1)) <= sizeBytes
}

export const bytesIn = (ranges: readonly DiskRange[]): number => ranges.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0)

/** Returns where the bytes of a range lie in the file, in their order. */
export function inFile(all: readonly (DiskRange & { readonly fileOffsetBytes: number })[], range: DiskRange): DiskRange[] {
  return all.flatMap(({ fileOffsetBytes, lengthBytes, offsetBytes }) => {
    const start = Math.max(offsetBytes, range.offsetBytes)
    const end = Math.min(offsetBytes + lengthBytes, range.offsetBytes + range.lengthBytes)
    return start < end ? [{ offsetBytes: fileOffsetBytes + start - offsetBytes, lengthBytes: end - start }] : []
  })
}

/** Page numbers are little-endian, as on each host that runs machines. */
export const bytesOf = (numbers: Uint32Array): Uint8Array => new Uint8Array(numbers.buffer, numbers.byteOffset, numbers.byteLength)
export const numbersOf = (bytes: Uint8Array): Uint32Array => new Uint32Array(new Uint8Array(bytes).buffer)

/** Frees the result of a run, since V8 would run a full garbage collection for about each 10 MB of them. */
export const releaseRun = ({ pages }: { readonly pages: Uint32Array }): void => releaseBody(new Uint8Array(pages.buffer))
