// What members remember of each other's disks, and tell each other. docs/internals/wire/acp.md has the format.
import { type ByteReader, ByteWriter } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { Wal } from '../../wal/wal.js'
import { wireReader } from '../../wire/wire-reader.js'

/** An entry of the log. */
export interface Position {
  readonly term: number
  readonly index: number
}

/** For each member, a committed entry that its disk has had. A log that ends before it is an old copy. */
export type DiskMarks = ReadonlyMap<NodeId, Position>

/** What one member tells another. */
export interface DiskReport {
  /** Whether the sender wants the receiver's report. */
  readonly isAsking: boolean
  /** The end of the sender's log, or {@link NOWHERE} if it may not lead. */
  readonly end: Position
  readonly marks: DiskMarks
}

/** The marks that were found on this member's disk, and the way to replace them. */
export interface StoredMarks {
  readonly marks: DiskMarks
  write(marks: DiskMarks): Promise<void>
}

export const NOWHERE: Position = { term: 0, index: 0 }
/** Added to the group's name for the log that keeps the marks. Older software ignores a log of that name. */
const MARKS = '#marks'

export const isBefore = (one: Position, other: Position): boolean => (one.term - other.term || one.index - other.index) < 0

export const laterOf = (one: Position = NOWHERE, other: Position = NOWHERE): Position => (isBefore(one, other) ? other : one)

export function encodeReport(cluster: Uint8Array, { end, isAsking, marks }: DiskReport): Uint8Array {
  return writeMarks(new ByteWriter().raw(cluster).flag(isAsking).u64(end.term).u64(end.index), marks)
}

/** @returns undefined for a report from another cluster. @throws `ERR_ACP_MALFORMED` */
export function decodeReport(cluster: Uint8Array, bytes: Uint8Array): DiskReport | undefined {
  const from = wireReader(bytes)
  if (Buffer.compare(from.take(cluster.length), cluster) !== 0) return undefined
  return { isAsking: from.flag(), end: { term: from.u64(), index: from.u64() }, marks: readMarks(from) }
}

/** All epochs of a group share one record, which holds the marks of one of them. */
export async function openMarks(storage: Wal, cluster: string, group: string, epoch: number): Promise<StoredMarks> {
  const log = storage.log({ cluster, group: `${group}${MARKS}`, epoch: 1 })
  const { ballot } = await log.recover()
  const from = ballot && wireReader(ballot)
  return {
    marks: from?.u32() === epoch ? readMarks(from) : new Map(),
    write: (marks) => log.write({ ballot: writeMarks(new ByteWriter().u32(epoch), marks), isRepaired: true }),
  }
}

function writeMarks(to: ByteWriter, marks: DiskMarks): Uint8Array {
  for (const [member, { index, term }] of marks) to.text16(member).u64(term).u64(index)
  return to.finish()
}

function readMarks(from: ByteReader): DiskMarks {
  const marks = new Map<NodeId, Position>()
  while (!from.isAtEnd) marks.set(from.text16(), { term: from.u64(), index: from.u64() })
  return marks
}
