// Whole checkpoints outside a node's disk, as a backup holds them.
import { checkIterable, LinkedAbort, untilAborted } from '@dwcp/base'
import { loadHash } from '@dwcp/native-rdma/hash'
import { invalidState } from '../wasm/errors.js'
import { CheckpointBody, type CheckpointPart, type CheckpointState, decodeParts, encodeParts } from './checkpoint-format.js'
import type { CheckpointSummary, DurableSettings } from './durable-types.js'
import type { Runtime } from './instance.js'
import type { LocalDisk } from './local-disk.js'
import { MemoryDigest } from './memory-digest.js'

export type CheckpointSink = (bytes: AsyncIterable<Uint8Array>) => Promise<void>

/** Reads a whole checkpoint, and verifies its module and its memory. It runs nothing. @throws `ERR_MIGRATION_STATE_INVALID` */
export async function inspectCheckpoint(bytes: AsyncIterable<Uint8Array>): Promise<CheckpointSummary> {
  checkIterable('bytes', bytes)
  return summaryOf(wholeParts(bytes, new MemoryDigest(await loadHash())))
}

/** The parts of a whole checkpoint, which are verified as they are read. */
export function wholeParts(bytes: AsyncIterable<Uint8Array>, digest: MemoryDigest): AsyncGenerator<CheckpointPart> {
  return whole(digest.verify(decodeParts(bytes)))
}

export async function stateOf(parts: AsyncIterable<CheckpointPart>): Promise<CheckpointState> {
  let state: CheckpointState | undefined
  for await (const part of parts) if (part.kind === 'state') state = part.state
  if (state === undefined) throw invalidState('a checkpoint ends early')
  return state
}

export async function summaryOf(parts: AsyncIterable<CheckpointPart>): Promise<CheckpointSummary> {
  const state = await stateOf(parts)
  return { program: state.program, memoryDigest: state.memoryDigest, memoryBytes: state.memoryBytes, settings: state.profile.settings }
}

/** Gives the last checkpoint of a disk to `sink`, until one of the signals aborts. */
export async function lendCheckpoint(disk: LocalDisk, sink: CheckpointSink, signals: readonly (AbortSignal | undefined)[]): Promise<void> {
  using ending = new LinkedAbort(...signals)
  const bytes = encodeParts(disk.read(true))
  try {
    await sink(untilAborted(bytes, ending.signal))
  } finally {
    await bytes.return(undefined)
  }
}

/** Makes a checkpoint the first one of a new life, so that no copy and no mark of the former workload counts for it. */
export async function* reborn(
  { hash }: Runtime,
  parts: AsyncIterable<CheckpointPart>,
  { term, life, settings }: { readonly term: number; readonly life: string; readonly settings: DurableSettings },
): AsyncGenerator<CheckpointPart> {
  for await (const part of whole(new MemoryDigest(hash).verify(parts))) {
    if (part.kind !== 'state') yield part
    else yield { kind: 'state', state: { ...part.state, term, asleep: undefined, profile: { ...part.state.profile, life, settings } } }
  }
}

async function* whole(parts: AsyncGenerator<CheckpointPart>): AsyncGenerator<CheckpointPart> {
  try {
    const first = await parts.next()
    if (first.done || first.value.kind !== 'module') throw invalidState('this is no whole checkpoint')
    yield first.value
    yield* new CheckpointBody(parts)
  } finally {
    await parts.return(undefined)
  }
}
