import type { Logger } from '@dwcp/interface'
import type { SliceInput } from '../worker/slice-input.js'
import type { WasmLimits } from '../worker/worker-limits.js'
import type { ProgramLine } from '../worker/worker-protocol.js'

/**
 * Limits and settings of the WebAssembly driver.
 *
 * @public
 */
export interface WasmDriverOptions {
  /** The most memory that one workload may have, in bytes. @defaultValue 2 GiB */
  readonly maxMemoryBytes?: number
  /**
   * Gives a workload limits of its own. Its memory is fixed when it starts or is upgraded. Its share of a core is asked for every second,
   * and it is ended if one of its slices outlasts `stopTimeoutMs`. @defaultValue none has any
   */
  readonly limitsOf?: (workload: string) => { readonly cpuMilli: number; readonly memoryBytes: number } | undefined
  /** The longest module, in bytes. @defaultValue 64 MiB */
  readonly maxModuleBytes?: number
  /** How many clients of one workload may have a request waiting, and of how many the last answer is kept. @defaultValue 1024 */
  readonly maxClients?: number
  /** The longest request, in bytes. @defaultValue 1 MiB */
  readonly maxRequestBytes?: number
  /** The longest reply, in bytes. A program that gives a longer one traps. @defaultValue 1 MiB */
  readonly maxReplyBytes?: number
  /** How many bytes the waiting requests of one workload may have together, and how many its kept answers. @defaultValue 64 MiB */
  readonly maxMailboxBytes?: number
  /** How long a slice should last, in ms. Stopping the workload takes this long at most. @defaultValue 2 */
  readonly sliceMs?: number
  /** How often an idle program runs that has set no time to wake up, in ms. @defaultValue 10 */
  readonly tickMs?: number
  /** How long a stop waits for a slice that does not end, in ms, before `ERR_WORKLOAD_UNRESPONSIVE`. @defaultValue 10_000 */
  readonly stopTimeoutMs?: number
  /**
   * How long each of `leave` and `enter` may take in an upgrade, in ms. Before them, the calls that are under way get `stopTimeoutMs` to
   * end. @defaultValue 60_000
   */
  readonly upgradeTimeoutMs?: number
  /**
   * A durable workload sleeps when no client has called it for this long, in ms, and its next timer is at least as far away. With 0 none
   * sleeps. @defaultValue 60_000
   */
  readonly sleepAfterMs?: number
  /** Gives a text that is stored with a workload that falls asleep. A node sets this itself. */
  readonly sleepNoteOf?: (workload: string) => string | undefined
  /** How dirty pages are found: by the kernel (Linux 6.7 or later), or by comparing with a copy. @defaultValue whichever works */
  readonly dirtyTracking?: 'userfaultfd' | 'compare'
  /**
   * How much memory of workloads that have left is kept, in bytes, for all of them together. A workload that comes back then brings
   * only what has changed. The oldest memory is freed first, also when another workload arrives or the host is short of memory. 0 keeps
   * none. @defaultValue 1 GiB
   */
  readonly parkedMemoryBytes?: number
  /** How long the memory of a workload that has left is kept, in ms. @defaultValue 600_000 */
  readonly parkedMemoryMs?: number
  /**
   * Called with each input of each slice of each workload that runs here, before the slice's answers are sent. `replay` needs these
   * inputs.
   */
  readonly record?: (workload: string, input: SliceInput) => void
  /** Takes the lines that programs log in the place of `logger`, and the reasons of their failures. A node sets this itself. */
  readonly onLog?: ((workload: string, line: ProgramLine) => void) | undefined
  /** Gives a part that the new program of an upgrade receives before those of the former one. A node sets this itself. */
  readonly firstPartOf?: (workload: string, module: Uint8Array) => Promise<Uint8Array | undefined>
  /** Gives a request that a program which was reverted or restored takes before any other. A node sets this itself. */
  readonly firstRequestOf?: WasmDriverOptions['firstPartOf']
  /** Says whether a node of 3.4.0 may have to replay the logs, so that they get no record which it lacks. A node sets this itself. */
  readonly hasOlderPeers?: () => boolean
  /** The place of `dist/wasm-worker.js`, for applications that bundle this package. @defaultValue beside this package */
  readonly workerFile?: string | URL
  readonly logger?: Logger
}

/** What all workloads of a driver, or of a durable store, share. */
export interface WasmRuntime {
  readonly limits: WasmLimits
  readonly logger: Logger
  readonly record?: WasmDriverOptions['record']
  readonly limitsOf?: WasmDriverOptions['limitsOf']
  readonly onLog?: WasmDriverOptions['onLog']
  readonly firstPartOf?: WasmDriverOptions['firstPartOf']
  readonly firstRequestOf?: WasmDriverOptions['firstPartOf']
  readonly hasOlderPeers?: WasmDriverOptions['hasOlderPeers']
  readonly workerFile?: WasmDriverOptions['workerFile']
  readonly dirtyTracking?: WasmDriverOptions['dirtyTracking']
  /** Where classes that sleep keep what has changed and is not in use. @defaultValue the system's folder for temporary files */
  readonly scratchDirectory?: string
  /** How long a worker with limits may be silent. A durable workload watches its worker itself. @defaultValue without end */
  readonly maxSilentMs?: number
  /** Whether its programs take and leave spare threads. Those that sleep and wake need a thread often. @defaultValue false */
  readonly reusesThreads?: boolean
}
