import { messageOf } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { WORKLOAD_ERROR_CODES, type WorkloadErrorCode } from '../errors.js'
import type { PagingOptions } from '../shard/paged-memory.js'
import type { HostState } from './host-state.js'
import type { Failures, RecordedSlices } from './recorder.js'
import type { SliceInput } from './slice-input.js'
import type { WasmLimits } from './worker-limits.js'

/** What a worker needs to load its program. */
export interface WorkerSetup {
  readonly module: Uint8Array
  readonly limits: WasmLimits
  readonly seed: number
  /** Whether the state of the program comes from another node. */
  readonly restoring: boolean
  /** The memory grows to this length at once. V8 counts a whole memory anew each time it grows, and collects garbage because of that. */
  readonly memoryBytes: number
  readonly recording: boolean
  /** The memory of a `CurrentWork`. */
  readonly currentWork?: SharedArrayBuffer | undefined
  readonly dirtyTracking: 'userfaultfd' | 'compare' | undefined
  /** Whether a node of 3.4.0 may have to replay the log. */
  readonly hasOlderPeers?: boolean | undefined
  /** The files of a class that sleeps. */
  readonly paging?: PagingOptions | undefined
  /** The names of the engines that the main thread holds. */
  readonly heldEngines?: readonly string[]
}

/** The engine of a class that a worker has loaded. It comes `compiled` unless the main thread holds it already. */
export interface LoadedEngine {
  readonly name: string
  readonly compiled: object | undefined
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
  /** The program's clock, ms. For one that reads the time of day, it is that. */
  readonly nowMs: number
  /** Is set while its time of day is more than 10 s ahead of its node's, and cannot be set back. */
  readonly clockAheadMs?: number | undefined
  /** How dirty pages are found while an export is under way. */
  readonly dirtyTracking: 'userfaultfd' | 'compare' | undefined
  /** The most memory that it may have. It may be unknown while the workload sleeps. */
  readonly maxMemoryBytes?: number | undefined
  /** Is set while a class with a shared heap refuses the methods that fill it. */
  readonly isHeapFull?: boolean | undefined
  /**
   * Only a class whose objects sleep has it, and only while the workload is awake. It says whether new objects are refused, how many have
   * kept their former code, and how many refuse calls because they keep failing.
   */
  readonly shard?: { readonly isFull: boolean; readonly notUpgraded: number; readonly paused: number } | undefined
}

/** What a program hands to its successor in an upgrade. */
export interface LeftState extends Pick<Failures, 'refused'> {
  readonly host: HostState
  readonly parts: Uint8Array
}

/** The last message to a program's thread, if that may take another program. Such a program begins with the memory of its mailbox. */
export const CLEAR = 'clear'

/** A handler returns this if its result is sent by other means, when it is there. */
export const LATER: unique symbol = Symbol('later')

/** An error in the form in which it is sent to another thread, which accepts only plain data. */
export interface PlainError {
  readonly code: WorkloadErrorCode | undefined
  readonly message: string
  readonly details: Readonly<Record<string, unknown>>
}

export function plainError(error: unknown): PlainError {
  const message = messageOf(error)
  if (!isDwcpError(error)) return { code: undefined, message, details: {} }
  return { code: WORKLOAD_ERROR_CODES.find((code) => code === error.code), message, details: { ...error.details } }
}

/**
 * One line of a program's log.
 *
 * @public
 */
export interface ProgramLine {
  readonly text: string
  /** The time of day. */
  readonly timeMs: number
  /** Set if the host has written it, to say why the program has failed. */
  readonly isFailure?: boolean
}

export type WorkerMessage =
  | { readonly kind: 'done'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'refused'; readonly id: number; readonly error: PlainError }
  | { readonly kind: 'record'; readonly input: SliceInput }
  | { readonly kind: 'slices'; readonly data: Uint8Array; readonly answers: Uint8Array; readonly busyMs: number }
  /** The program holds the requests of these calls, perhaps for long. */
  | { readonly kind: 'held'; readonly ids: readonly number[] }
  | { readonly kind: 'log'; readonly lines: readonly ProgramLine[] }
  /** The first message. The thread has loaded its modules, and may be terminated from now on. */
  | { readonly kind: 'started' }
  | { readonly kind: 'finished' }
  /** Answers {@link CLEAR}. Nothing of this program follows. */
  | { readonly kind: 'cleared'; readonly isReusable: boolean }
  | { readonly kind: 'trapped'; readonly error: PlainError }

export interface WorkerEvents {
  /** @param isLast - Whether the program has received all requests that its slice can see. */
  answered(id: number, payload: Uint8Array, isLast: boolean): void
  sliced(slices: RecordedSlices): void
  post(message: WorkerMessage): void
}
