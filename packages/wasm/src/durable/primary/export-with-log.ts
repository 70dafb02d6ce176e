import { unlessAborted } from '@dwcp/base'
import type { ExportControl, StateChunk } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import type { CheckpointEnd } from '../../worker/recorder.js'
import type { DiskSet } from '../log/disk-set.js'
import type { Instance } from '../log/instance.js'
import { type LogEndState, logChunks } from '../log/log-parts.js'
import { firstBatch } from '../log/log-records.js'
import { MemoryDigest } from '../log/memory-digest.js'

/**
 * Exports a durable workload with a checkpoint, the records that follow it, and the place where its log ends. The target continues that
 * log. If the workload changes too fast for a checkpoint in the rounds, the state at the stop serves as one.
 */
export async function* exportWithLog(
  { startIndex, thread, workload }: Instance,
  disks: DiskSet,
  { hash, term }: { readonly hash: Hash; readonly term: number },
  control: ExportControl,
): AsyncGenerator<StateChunk, void, undefined> {
  const { signal } = control
  // The failure and the refused requests cannot change during an export, since a trap ends the export.
  const { failure, refused } = await thread.call('flush', undefined, { signal })
  const safeEnd = async (index: number): Promise<LogEndState> => {
    // The keepers must have all of the log before another node builds on it.
    await unlessAborted(signal, disks.safe())
    return { failure, refused, index, term }
  }
  using unsent = disks.follow()
  let checkpointIndex = Number.POSITIVE_INFINITY
  async function* onCheckpoint(state: CheckpointEnd, pageHashes: Uint8Array): AsyncGenerator<StateChunk> {
    const memoryDigest = new MemoryDigest(hash).begin(pageHashes).of(state.memoryBytes)
    const end = await safeEnd(startIndex + state.records)
    checkpointIndex = end.index
    yield* logChunks({ kind: 'checkpoint', end, memoryDigest, host: state.host })
  }
  function* recordChunks(): Iterable<StateChunk> {
    for (const left = unsent.take().filter(({ index }) => index > checkpointIndex); left.length > 0;)
      yield* logChunks({ kind: 'records', records: left.splice(0, firstBatch(left).length) })
  }
  let end: Promise<LogEndState> | undefined
  for await (const chunk of workload.export(control, onCheckpoint)) {
    if (chunk.kind === 'round') yield* recordChunks()
    if (chunk.kind === 'final' && end !== undefined) yield* logChunks({ kind: 'end', end: await end })
    if (chunk.kind === 'stopped') {
      // Both disks sync the last records while the last round is sent.
      end = safeEnd(disks.index)
      end.catch(() => undefined)
    }
    yield chunk
    if (chunk.kind === 'stopped') yield* recordChunks()
  }
}
