import type { Digest, LentMemory } from '@dwcp/interface'
import type { WorkloadErrorCode } from '../errors.js'
import type { WorkloadRequest } from './client-requests.js'
import type { HostState } from './host-state.js'
import type { CheckpointBatch, CheckpointEnd, Failures, RecorderState } from './recorder.js'
import type { SliceInput } from './slice-input.js'
import type { WasmLimits } from './worker-limits.js'

/** What a worker needs to load its program. */
export interface WorkerSetup {
  readonly module: Uint8Array<ArrayBuffer>
  readonly limits: WasmLimits
  readonly seed: number
  /** Whether the state of the program comes from another node. */
  readonly restoring: boolean
  /** The memory grows to this length at once. V8 counts a whole memory anew each time it grows, and collects garbage because of that. */
  readonly memoryBytes: number
  readonly recording: boolean
  /** The memory of a `Suspect`. */
  readonly suspect?: SharedArrayBuffer | undefined
  readonly dirtyTracking: 'userfaultfd' | 'compare' | undefined
}

/** The numbers of a workload between two slices. */
export interface WasmStats {
  readonly running: boolean
  readonly finished: boolean
  readonly slices: number
  readonly memoryBytes: number
  /** How many units of work the next slice may do. */
  readonly budget: number
  /** Time spent in slices on this host, ms. */
  readonly busyMs: number
  /** The longest slice on this host, ms. */
  readonly longestSliceMs: number
  /** The number of requests that were accepted and not answered yet. */
  readonly requestsWaiting: number
  /** The program's clock, ms. */
  readonly nowMs: number
  /** How dirty pages are found while an export is under way. */
  readonly dirtyTracking: 'userfaultfd' | 'compare' | undefined
}

/** The commands of the main thread to the worker, with their arguments and results. */
export interface Commands {
  readonly load: { readonly takes: WorkerSetup; readonly gives: void }
  /** Writes pages to the memory. The result is the same buffer, which the main thread uses again. */
  readonly write: { readonly takes: { readonly pages: Uint32Array; readonly bytes: Uint8Array }; readonly gives: Uint8Array }
  readonly restore: { readonly takes: HostState; readonly gives: void }
  readonly run: { readonly takes: undefined; readonly gives: void }
  readonly stop: { readonly takes: undefined; readonly gives: Uint32Array }
  readonly track: { readonly takes: undefined; readonly gives: { readonly pages: number; readonly needsRecheck: boolean } }
  /** Finds the pages that do not have these hashes. */
  readonly recheck: { readonly takes: Uint8Array; readonly gives: Uint32Array }
  readonly collect: { readonly takes: undefined; readonly gives: Uint32Array }
  /** Copies pages into the front of `into`, which must be long enough, and returns that part. */
  readonly copy: { readonly takes: { readonly pages: Uint32Array; readonly into: ArrayBuffer }; readonly gives: Uint8Array }
  /** Grows the memory to at least so many bytes, and lends it to native jobs. The result is undefined if that is not possible. */
  readonly lend: { readonly takes: number; readonly gives: LentMemory | undefined }
  readonly untrack: { readonly takes: undefined; readonly gives: void }
  readonly throttle: { readonly takes: number; readonly gives: void }
  /** Sets the share of a core that the program may use. */
  readonly share: { readonly takes: number; readonly gives: void }
  readonly state: { readonly takes: undefined; readonly gives: Uint8Array }
  readonly digest: { readonly takes: undefined; readonly gives: Digest }
  readonly stats: { readonly takes: undefined; readonly gives: WasmStats }
  /** Settles when the program gives the answer. */
  readonly request: { readonly takes: WorkloadRequest; readonly gives: Uint8Array }
  /** Makes the workload durable: from now on its slices are recorded and its written pages tracked. */
  readonly record: { readonly takes: Failures; readonly gives: void }
  readonly replay: { readonly takes: readonly Uint8Array[]; readonly gives: void }
  /** Runs the announced slice with which the replayed records end, and gives its check. */
  readonly replayUnconfirmed: { readonly takes: undefined; readonly gives: Uint8Array | undefined }
  /** Sends the slices that wait for a record. */
  readonly flush: { readonly takes: undefined; readonly gives: RecorderState }
  /** Begins a checkpoint: of all pages, of those changed since the last one, or also of those of the last one, which was not stored. */
  readonly checkpoint: { readonly takes: 'whole' | 'changed' | 'again'; readonly gives: void }
  /** Copies the next pages of the checkpoint, into this buffer if they fit. */
  readonly nextBatch: { readonly takes: ArrayBuffer; readonly gives: CheckpointBatch }
  /**
   * Copies all that an export has not sent, between two slices: these pages, those written since the last `collect`, and those that do
   * not have these hashes.
   */
  readonly copyRest: {
    readonly takes: { readonly pages: Uint32Array; readonly hashes: Uint8Array | undefined }
    readonly gives: { readonly pages: Uint32Array; readonly bytes: Uint8Array; readonly end: CheckpointEnd }
  }
  readonly hold: { readonly takes: boolean; readonly gives: void }
  readonly revive: { readonly takes: undefined; readonly gives: void }
  /** Gives how much work the program has under way, and stops it if there is none. */
  readonly stopUnlessBusy: { readonly takes: undefined; readonly gives: number }
  readonly leave: { readonly takes: undefined; readonly gives: LeftState }
  readonly enter: { readonly takes: LeftState; readonly gives: void }
}
/** What a program hands to its successor in an upgrade. */
interface LeftState extends Pick<Failures, 'refused'> {
  readonly host: HostState
  readonly parts: Uint8Array
}
export type CommandName = keyof Commands
export interface Command<Name extends CommandName> {
  readonly id: number
  readonly name: Name
  readonly value: Commands[Name]['takes']
}
/** A handler returns `LATER` if the result is sent by other means, when it is there. */
export type Handlers = {
  readonly [Name in CommandName]: (value: Commands[Name]['takes'], id: number) => Commands[Name]['gives'] | typeof LATER
}
export const LATER: unique symbol = Symbol('later')

/** An error in the form in which it is sent to another thread, which accepts only plain data. */
export interface PlainError {
  readonly code: WorkloadErrorCode | undefined
  readonly message: string
  readonly details: Readonly<Record<string, unknown>>
}

export type WorkerMessage =
  | { readonly kind: 'done'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'refused'; readonly id: number; readonly error: PlainError }
  | { readonly kind: 'record'; readonly input: SliceInput }
  | { readonly kind: 'slices'; readonly data: Uint8Array; readonly answers: Uint8Array; readonly busyMs: number }
  | { readonly kind: 'held'; readonly ids: readonly number[] }
  | { readonly kind: 'log'; readonly text: string }
  | { readonly kind: 'finished' }
  | { readonly kind: 'trapped'; readonly error: PlainError }
