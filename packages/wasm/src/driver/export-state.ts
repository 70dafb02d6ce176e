import { LinkedAbort, sleepUntilAborted } from '@dwcp/base'
import { batchesOf, PAGE_BYTES, pageRange, union } from '@dwcp/base/moves'
import { type ExportControl, type StateChunk, systemClock } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { changedPages } from '@dwcp/native-rdma/memory'
import { createPageTree } from '../page-tree.js'
import { opaqueParts } from '../state-parts.js'
import type { CheckpointEnd } from '../worker/recorder.js'
import { chunksByPipe, chunksByWorker } from './page-chunks.js'
import { type ParkedWorkload } from './parking.js'
import type { WorkerThread } from './worker-thread.js'

export interface ExportSource {
  readonly thread: WorkerThread
  readonly module: Uint8Array
  readonly maxMemoryBytes: number
  readonly hash: Hash
  /** Stops the workload. Returns the pages written since the last `collect`. */
  stop(signal: AbortSignal): Promise<Uint32Array>
  /** The state that the target has. Only pages that differ from it are sent. */
  readonly since: KnownState | undefined
  /** Called with the state that was sent, if this node may keep it for a return of the workload. */
  onExported(left: ExportedState): void
  readonly onCheckpoint: OnCheckpoint | undefined
}

/**
 * Asks for a checkpoint of a durable workload. It is called at most once, when the pages sent so far are the memory between two slices,
 * and gives the chunks that say so.
 */
export type OnCheckpoint = (end: CheckpointEnd, pageHashes: Uint8Array) => AsyncIterable<StateChunk>

/** The program waits while the last pages of a checkpoint are copied, so that is done only when no more than these are left. */
const MAX_CHECKPOINT_PAGES = 1024

const STEERING_POLL_MS = 5
/** How long the next pass waits if there were no dirty pages. Without this wait, empty passes would follow one another at full speed. */
const IDLE_ROUND_MS = 20

/**
 * Exports a running workload by pre-copy. Each page is sent with the content that it has when it is copied. If the program writes to it
 * later, the page is in a later dirty set, since tracking begins before the first copy and never pauses.
 *
 * @param signal - Ends the export, in the place of `control.signal`.
 */
export async function* exportState(source: ExportSource, control: ExportControl, signal: AbortSignal): AsyncGenerator<StateChunk> {
  const { thread } = source
  signal.throwIfAborted()
  const { pages, needsRecheck } = await thread.call('track', undefined, { signal })
  const lengthBytes = pages * PAGE_BYTES
  const tree = createPageTree(source.hash, [{ pageBytes: PAGE_BYTES, lengthBytes, maxLengthBytes: source.maxMemoryBytes }])
  const opaque = (bytes: Uint8Array): StateChunk => {
    tree.opaque(bytes)
    return { kind: 'opaque', bytes }
  }
  const lent = control.pipe || control.mayReturn ? await thread.call('lend', 0, { signal }) : undefined
  const chunks = lent && control.pipe ? chunksByPipe(control.pipe, lent, tree) : chunksByWorker(thread, tree, signal)
  let { onCheckpoint } = source
  async function* checkpoint(unsent: Uint32Array, then: OnCheckpoint): AsyncGenerator<StateChunk> {
    const rest = await thread.call('copyRest', { pages: unsent, hashes: needsRecheck ? tree.hashes(0) : undefined }, { signal })
    for (const batch of batchesOf(rest.pages, rest.bytes)) {
      tree.update(0, batch.pages, batch.bytes)
      yield { kind: 'pages', region: 0, ...batch }
    }
    yield* then(rest.end, tree.hashes(0))
  }
  using _steering = forwardThrottle(thread, control)
  using ending = new LinkedAbort(control.stop, signal)
  try {
    const since = lent === undefined ? undefined : source.since
    if (since === undefined) for (const part of opaqueParts('module', source.module)) yield opaque(part)
    else for (const part of opaqueParts('since', new TextEncoder().encode(since.digest))) yield opaque(part)
    if (since !== undefined) tree.begin(0, since.hashes)
    let unsent: Uint32Array =
      lent === undefined || since === undefined
        ? pageRange(0, pages)
        : await changedPages(lent, since.hashes, { pageBytes: PAGE_BYTES, count: pages, signal })
    let collectedAtMs = performance.now()
    while (!control.stop.aborted) {
      let sent = 0
      for await (const chunk of chunks(unsent)) {
        // Pages that were copied ahead before the stop are copied again after it. That costs one or two MiB, and is always right.
        if (control.stop.aborted && chunk.placed === undefined) break
        sent += chunk.pages.length
        yield chunk
        signal.throwIfAborted()
      }
      unsent = unsent.subarray(sent)
      if (control.stop.aborted) break
      if (unsent.length === 0) unsent = await thread.call('collect', undefined, { signal })
      if (onCheckpoint !== undefined && unsent.length <= MAX_CHECKPOINT_PAGES) {
        collectedAtMs = performance.now()
        yield* checkpoint(unsent, onCheckpoint)
        onCheckpoint = undefined
        unsent = await thread.call('collect', undefined, { signal })
      }
      const nowMs = performance.now()
      const dirtyBytes = unsent.length * PAGE_BYTES
      yield { kind: 'round', remainingBytes: dirtyBytes, dirtyBytesPerSecond: (dirtyBytes * 1000) / Math.max(1, nowMs - collectedAtMs) }
      signal.throwIfAborted()
      collectedAtMs = nowMs
      if (unsent.length === 0) await sleepUntilAborted(systemClock, IDLE_ROUND_MS, ending.signal)
    }
    let last = union(unsent, await source.stop(signal))
    yield { kind: 'stopped' }
    // Comparing does not notice a page that changes, is sent and changes back.
    if (needsRecheck) last = union(last, await thread.call('recheck', tree.hashes(0), { signal }))
    for await (const chunk of chunks(last)) {
      yield chunk
      signal.throwIfAborted()
    }
    const [state, whole] = await Promise.all([thread.call('state', undefined, { signal }), lent && thread.call('lend', 0, { signal })])
    for (const part of opaqueParts('host', state)) yield opaque(part)
    const digest = tree.root()
    if (whole !== undefined && control.mayReturn) source.onExported({ digest, hashes: tree.hashes(0), memoryBytes: whole.lengthBytes })
    yield { kind: 'final', digest }
  } finally {
    // These calls are not awaited. Commands are handled in order, and a program that never ends its slice must not delay the error that
    // says so. If the worker is gone, it tracks nothing any more; `finished` reports its end.
    for (const undone of [thread.call('untrack', undefined), thread.call('throttle', 0)]) undone.catch(() => undefined)
  }
}

/** Tells the worker of a new throttle ratio within {@link STEERING_POLL_MS}, since the engine only changes a property. */
function forwardThrottle(thread: WorkerThread, control: ExportControl): Disposable {
  let told = 0
  const timer = setInterval(() => {
    const { throttleRatio } = control.steering
    if (throttleRatio === told) return
    told = throttleRatio
    thread.call('throttle', told).catch(() => clearInterval(timer))
  }, STEERING_POLL_MS)
  timer.unref()
  return { [Symbol.dispose]: () => clearInterval(timer) }
}

/** A state that another node has too, with the hashes of its pages. */
export type KnownState = Pick<ParkedWorkload, 'digest' | 'hashes'>

/** The state in which a stopped workload was exported. */
export type ExportedState = KnownState & Pick<ParkedWorkload, 'memoryBytes'>
