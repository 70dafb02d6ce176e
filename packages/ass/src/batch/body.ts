/** The writes of a batch. See docs/internals/wire/state.md. */

import { type ByteReader, ByteWriter } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { readerOf, readName } from '../crdt/reading.js'
import { type Context, NO_CONTEXT, type Space, type Write } from '../crdt/write.js'
import { AUTHOR_BYTES } from './author.js'
import { type Batch } from './batch.js'

/** For earlier authors of the same node, the sequence number up to which a checkpoint replaces their batches. */
export type Replaced = ReadonlyMap<string, number>

export interface Body {
  readonly writes: readonly Write[]
  /** Set in the batch that closes a checkpoint. */
  readonly replaced?: Replaced | undefined
}

const NEW_SPACE = 1
const NEW_KEY = 2
const HAS_FIELD = 4
const HAS_CONTEXT = 8

export function encodeBody({ writes, replaced }: Body, batchStamp: number): Uint8Array {
  const writer = new ByteWriter()
  for (const [index, write] of writes.entries()) encodeWrite(writer, write, writes[index - 1], batchStamp)
  if (replaced !== undefined) writer.varint(replaced.size)
  for (const [author, sequence] of replaced ?? []) writer.raw(Buffer.from(author, 'hex')).varint(sequence)
  return writer.finish()
}

/** Values stay encoded. The format cannot name an owner: an owned space is always that of `node`, who wrote the batch. */
export function decodeBody(batch: Batch, node: NodeId): Body {
  const reader = readerOf(batch.bytes, batch.bodyStart)
  const writes: Write[] = []
  while (writes.length < batch.writes) writes.push(decodeWrite(reader, writes.at(-1), batch.stamp, node))
  const replaced = batch.closesCheckpoint
    ? new Map(reader.list((): [string, number] => [reader.hex(AUTHOR_BYTES), reader.varint()]))
    : undefined
  reader.end()
  return { writes, replaced }
}

function encodeWrite(writer: ByteWriter, write: Write, before: Write | undefined, batchStamp: number): void {
  const { space, key, field, stamp, context } = write
  const isNewSpace = space.name !== before?.space.name || space.owner !== before.space.owner
  const isNewKey = key !== before?.key
  writer.u8(
    (isNewSpace ? NEW_SPACE : 0) | (isNewKey ? NEW_KEY : 0) | (field === null ? 0 : HAS_FIELD) | (context.size > 0 ? HAS_CONTEXT : 0),
  )
  if (isNewSpace) writer.text(space.name).flag(space.owner !== undefined)
  if (isNewKey) writer.text(key)
  if (field !== null) writer.text(field)
  writer.varint(batchStamp - stamp)
  if (context.size > 0) writer.varint(context.size)
  for (const [node, superseded] of context) writer.text(node).varint(stamp - 1 - superseded)
  writer.varint(write.end - write.start).raw(write.bytes.subarray(write.start, write.end))
}

function decodeWrite(reader: ByteReader, before: Write | undefined, batchStamp: number, node: NodeId): Write {
  const flags = reader.u8()
  if (flags >= 2 * HAS_CONTEXT) throw reader.error(`the flags ${flags} of a write are unknown`)
  const space = flags & NEW_SPACE ? readSpace(reader, node) : before?.space
  const key = flags & NEW_KEY ? readName(reader) : before?.key
  if (space === undefined || key === undefined) throw reader.error('the first write names no space or no key')
  const field = flags & HAS_FIELD ? readName(reader) : null
  const stamp = readStamp(reader, batchStamp)
  const context = flags & HAS_CONTEXT ? readContext(reader, stamp) : NO_CONTEXT
  const { length } = reader.take(reader.varint())
  return { space, key, field, stamp, context, bytes: reader.bytes, start: reader.offset - length, end: reader.offset }
}

function readSpace(reader: ByteReader, node: NodeId): Space {
  const name = readName(reader)
  return reader.flag() ? { name, owner: node } : { name }
}

/** Dots count backwards from the write, so nobody can supersede what is yet to be written. */
function readContext(reader: ByteReader, stamp: number): Context {
  return new Map(reader.list((): [NodeId, number] => [readName(reader), readStamp(reader, stamp - 1)]))
}

function readStamp(reader: ByteReader, latest: number): number {
  const stamp = latest - reader.varint()
  if (stamp < 0) throw reader.error('a stamp is negative')
  return stamp
}
