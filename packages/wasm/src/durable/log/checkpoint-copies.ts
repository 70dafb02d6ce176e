// Whole checkpoints outside a node's disk, as a backup holds them.
import { checkIterable, LinkedAbort, untilAborted } from '@dwcp/base'
import { PIPED_PAGES } from '@dwcp/base/moves'
import type { RunSender, StoredBytes } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { hasFileHashes } from '@dwcp/native-rdma/internal/pipe'
import { invalidState } from '../../errors.js'
import { canRenumber } from '../../worker/rewinding.js'
import { partsOfFile, pipedPath } from './checkpoint-file.js'
import { CheckpointBody, type CheckpointPart, type CheckpointState, decodeParts, encodeParts } from './checkpoint-format.js'
import { writeCheckpoint } from './checkpoint-writer.js'
import type { CheckpointSummary } from './durable-types.js'
import type { LocalDisk } from './local-disk.js'
import { MemoryDigest } from './memory-digest.js'
import { isWorthPiping, type PipedPages } from './piped-pages.js'

/** Takes the bytes of a checkpoint, in one of the ways that they offer. */
export type CheckpointSink = (bytes: StoredBytes) => Promise<void>

/** Reads a whole checkpoint, and verifies its module and its memory. It runs nothing. @throws `ERR_MIGRATION_STATE_INVALID` */
export async function inspectCheckpoint(bytes: StoredBytes): Promise<CheckpointSummary> {
  checkIterable('bytes', bytes)
  return summaryOf(wholeParts(bytes, new MemoryDigest(await loadHash())))
}

/** The parts of a whole checkpoint, which are verified as they are read. */
export async function* wholeParts(bytes: StoredBytes, digest: MemoryDigest, pipedPages?: PipedPages): AsyncGenerator<CheckpointPart> {
  const path = await pipedPath(bytes.filePath)
  yield* whole(digest.verify(path === undefined ? decodeParts(bytes) : partsOfFile(path, undefined, pipedPages)))
}

/** Reads all parts, so that they are verified, and returns the last. */
export async function stateOf(parts: AsyncIterable<CheckpointPart>): Promise<CheckpointState> {
  let state: CheckpointState | undefined
  for await (const part of parts) {
    if (part.kind === 'piped') for await (const _ of part.carry(undefined)) continue
    if (part.kind === 'state') state = part.state
  }
  if (state === undefined) throw invalidState('a checkpoint ends early')
  return state
}

export async function summaryOf(parts: AsyncIterable<CheckpointPart>): Promise<CheckpointSummary> {
  let traits: Pick<CheckpointSummary, 'isRenumbered'> = {}
  async function* passing(): AsyncGenerator<CheckpointPart> {
    for await (const part of parts) {
      if (part.kind === 'module' && canRenumber(part.module)) traits = { isRenumbered: true }
      yield part
    }
  }
  const { memoryBytes, memoryDigest, profile, program } = await stateOf(passing())
  return { program, memoryDigest, memoryBytes, settings: profile.settings, ...traits }
}

/** Gives the last checkpoint of a disk to `sink`, until one of the signals aborts. */
export async function lendCheckpoint(disk: LocalDisk, sink: CheckpointSink, signals: readonly (AbortSignal | undefined)[]): Promise<void> {
  using ending = new LinkedAbort(...signals)
  let pipedPages = 0
  const parts = disk.read(true, () => pipedPages)
  async function* writeTo(path: string): AsyncGenerator<number> {
    pipedPages = PIPED_PAGES
    for await (const finalBytes of writeCheckpoint(path, parts)) {
      ending.signal.throwIfAborted()
      yield finalBytes
    }
  }
  const sendThrough = (pipe: RunSender): AsyncIterable<Uint8Array> => {
    pipedPages = PIPED_PAGES
    return untilAborted(encodeParts(parts, pipe), ending.signal)
  }
  const bytes = untilAborted(encodeParts(parts), ending.signal)
  const mayPipe = isWorthPiping(disk.imageFile.memoryBytes) && hasFileHashes()
  try {
    await sink({ [Symbol.asyncIterator]: () => bytes[Symbol.asyncIterator](), ...(mayPipe && { writeTo, sendThrough }) })
  } finally {
    await parts.return(undefined)
  }
}

/** Passes the parts on as long as they are those of a whole checkpoint. */
export async function* whole(parts: AsyncGenerator<CheckpointPart>): AsyncGenerator<CheckpointPart> {
  try {
    const first = await parts.next()
    if (first.done || first.value.kind !== 'module') throw invalidState('this is no whole checkpoint')
    yield first.value
    yield* new CheckpointBody(parts)
  } finally {
    await parts.return(undefined)
  }
}
