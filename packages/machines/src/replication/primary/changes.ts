// What the owner of a durable machine sends to its replicas, and what they write to their journals:
// docs/internals/wire/durable-machines.md.
import { ByteReader, ByteWriter } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import type { LogPosition } from '@dwcp/interface'
import type { DiskRange } from '../../qemu/stream/nbd-client.js'

/** A write to one disk. Without bytes it writes zeros. */
export interface DiskWrite extends DiskRange {
  readonly disk: number
  readonly bytes?: Uint8Array
}

/** A `mark` names a bitmap of the owner's QEMU that has all later writes. A `position` orders the copies of one machine. */
export type Change =
  | ({ readonly kind: 'write' } & DiskWrite)
  | { readonly kind: 'mark'; readonly mark: string }
  | ({ readonly kind: 'position' } & LogPosition)

/** Begins the stream with which a replica catches up. No checkpoint of a program begins with it. */
export const CATCH_UP_BYTE = 0xd1
/** The longest batch of changes. */
export const MAX_BATCH_BYTES: number = 8 << 20
/** The most bytes that one write carries. */
export const MAX_WRITE_BYTES: number = 1 << 20

const BYTES = 0
const ZEROS = 1
const MARK = 2
const POSITION = 3

/** Changes that are put one after the other form a batch. */
export function encodeChange(change: Change): Uint8Array {
  const to = new ByteWriter()
  if (change.kind === 'mark') return to.u8(MARK).text16(change.mark).finish()
  if (change.kind === 'position') return to.u8(POSITION).varint(change.term).varint(change.index).finish()
  const { bytes, disk, lengthBytes, offsetBytes } = change
  const head = to
    .u8(bytes ? BYTES : ZEROS)
    .u8(disk)
    .varint(offsetBytes)
    .varint(lengthBytes)
    .finish()
  return bytes ? Buffer.concat([head, bytes]) : head
}

/** @param sizes - The sizes of the disks, beyond which no write may reach. @throws `ERR_MIGRATION_PROTOCOL` */
export function decodeBatch(batch: Uint8Array, sizes: readonly number[]): readonly Change[] {
  const from = new ByteReader(batch, protocolError)
  const changes: Change[] = []
  while (!from.isAtEnd) {
    const kind = from.u8()
    if (kind === MARK) changes.push({ kind: 'mark', mark: from.text16() })
    else if (kind === POSITION) changes.push({ kind: 'position', term: from.varint(), index: from.varint() })
    else if (kind === BYTES || kind === ZEROS) {
      const write = { kind: 'write', disk: from.u8(), offsetBytes: from.varint(), lengthBytes: from.varint() } as const
      if (write.offsetBytes + write.lengthBytes > (sizes[write.disk] ?? -1)) throw protocolError('a write lies outside the disks')
      changes.push(kind === BYTES ? { ...write, bytes: from.take(write.lengthBytes) } : write)
    } else throw protocolError(`there is no change of the kind ${kind}`)
  }
  return changes
}
