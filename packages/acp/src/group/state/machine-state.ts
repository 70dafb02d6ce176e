import { ByteWriter } from '@dwcp/base'
import type { CommandId } from '@dwcp/interface'
import type { SnapshotMark } from '../../raft/entry.js'
import type { StoredState } from '../../wal/wal.js'
import { readMark, writeMark } from '../../wire/entry-codec.js'
import { FrameReader, frame, framed } from '../../wire/frames.js'
import { wireReader } from '../../wire/wire-reader.js'
import type { RememberedResult } from './remembered-results.js'

/** The part of a group's state that belongs to no single machine. */
interface Shared {
  readonly mark: SnapshotMark
  readonly timeMs: number
  readonly forgottenIndex: number
  readonly agreed: Map<string, number>
  /** Machines that must still be told that the log was recovered from one member: see `skipAhead` of `StateMachine`. */
  readonly behind: Set<string>
  readonly results: Iterable<readonly [CommandId, RememberedResult]>
}

/** Results are collected in frames of about this size. */
const FRAME_BYTES = 1 << 18

/**
 * Writes the state of a group as frames, so that it is never in memory as a whole. First comes a head, then the remembered results and an
 * empty frame, then the state of each machine in the order of the head's names, each followed by an empty frame.
 */
export async function* writeState({
  parts,
  results,
  ...head
}: Shared & { readonly parts: ReadonlyMap<string, AsyncIterable<Uint8Array>> }): AsyncGenerator<Uint8Array, void, undefined> {
  const to = new ByteWriter()
  writeMark(to, head.mark)
  to.u64(head.timeMs).u64(head.forgottenIndex)
  to.u32(head.agreed.size)
  for (const [name, version] of head.agreed) to.text16(name).u32(version)
  to.u32(parts.size)
  for (const name of parts.keys()) to.text16(name).flag(head.behind.has(name))
  if (head.mark.protocolState) to.raw(head.mark.protocolState)
  yield* frame(to.finish())
  for (const batch of resultBatches(results)) yield* frame(batch)
  yield* frame(new Uint8Array(0))
  for (const part of parts.values()) yield* framed(part)
}

function* resultBatches(results: Shared['results']): Generator<Uint8Array, void, undefined> {
  const batch = new ByteWriter()
  for (const [id, { index, result }] of results)
    if (batch.text16(id).u64(index).u32(result.length).raw(result).length >= FRAME_BYTES) yield batch.drain().slice()
  if (batch.length > 0) yield batch.finish()
}

/** Reads all but the machines' own states. `names` lists the machines whose states follow. @throws `ERR_ACP_MALFORMED` */
export async function readShared(state: StoredState): Promise<Shared & { readonly names: readonly string[] }> {
  await using frames = new FrameReader(state.read())
  const head = readHead(await frames.next())
  const results: [CommandId, RememberedResult][] = []
  for (let bytes = await frames.next(); bytes.length > 0; bytes = await frames.next()) {
    const from = wireReader(bytes)
    while (!from.isAtEnd) results.push([from.text16(), { index: from.u64(), result: from.take(from.u32()) }])
  }
  return { ...head, results }
}

/** Reads the mark of a stored state, and the log's time there. @throws `ERR_ACP_MALFORMED` */
export async function headOf(state: StoredState): Promise<Pick<Shared, 'mark' | 'timeMs'>> {
  await using frames = new FrameReader(state.read())
  return readHead(await frames.next())
}

/** Reads the state of one machine out of the group's state. */
export async function* partOf(name: string, state: StoredState): AsyncGenerator<Uint8Array, void, undefined> {
  await using frames = new FrameReader(state.read())
  const { names } = readHead(await frames.next())
  // The results and each machine's state end with an empty frame.
  for (let left = 1 + names.indexOf(name); left > 0;) if ((await frames.next()).length === 0) left -= 1
  for (let bytes = await frames.next(); bytes.length > 0; bytes = await frames.next()) yield bytes
}

function readHead(bytes: Uint8Array): Omit<Shared, 'results'> & { readonly names: readonly string[] } {
  const from = wireReader(bytes)
  const mark = readMark(from)
  const timeMs = from.u64()
  const forgottenIndex = from.u64()
  const agreed = new Map<string, number>()
  for (let left = from.u32(); left > 0; left -= 1) agreed.set(from.text16(), from.u32())
  const names: string[] = []
  const behind = new Set<string>()
  for (let left = from.u32(); left > 0; left -= 1) {
    const name = from.text16()
    names.push(name)
    if (from.flag()) behind.add(name)
  }
  const protocolState = from.isAtEnd ? {} : { protocolState: new Uint8Array(from.rest()) }
  return { mark: { ...mark, ...protocolState }, timeMs, forgottenIndex, agreed, behind, names }
}
