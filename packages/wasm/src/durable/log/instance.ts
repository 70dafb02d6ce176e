import { isArrayBuffer } from 'node:util/types'
import { batchesOf } from '@dwcp/base/moves'
import type { Grant } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import type { WasmDriverOptions, WasmRuntime } from '../../driver/wasm-options.js'
import { WorkerWasmWorkload } from '../../driver/wasm-workload.js'
import { watchWorker } from '../../driver/watch-worker.js'
import { type ProgramSetup, WorkerThread } from '../../driver/worker-thread.js'
import { profileAfter } from '../../fields/earlier-releases.js'
import { batchBuffers } from '../../module/buffers.js'
import { moduleTraits, outlineOf } from '../../module/class-module.js'
import { programDigest } from '../../module/shared-modules.js'
import { CurrentWork } from '../../worker/current-work.js'
import type { CheckpointBatch } from '../../worker/recorder.js'
import { type CheckpointPart } from './checkpoint-format.js'
import type { Profile } from './durable-settings.js'
import { MemoryDigest } from './memory-digest.js'

/** What all durable workloads of a node share. */
export interface Runtime extends WasmRuntime, Pick<WasmDriverOptions, 'sleepNoteOf'> {
  readonly hash: Hash
  readonly sleepAfterMs: number
  readonly waitsForOpen?: boolean
  readonly sleepsAtOnce?: (workload: string) => boolean
  /** Sleepers take turns here to be loaded. The published types cannot name its class, which is of a private package. */
  readonly wakes: {
    run<Result>(id: string, task: () => Promise<Result>, signal: AbortSignal): Promise<Result>
    hurry(id: string): void
  }
}

interface InstanceOptions {
  readonly id: string
  readonly profile: Profile
  readonly module: Uint8Array
  readonly maxMemoryBytes: number
  readonly thread?: WorkerThread
  readonly digest?: MemoryDigest
}

/** What a checkpoint has cost the program. */
export interface CheckpointCost {
  pages: number
  pauseMsLongest: number
  pauseMsTotal: number
}

/** The worker is asked this often within `stopTimeoutMs` whether it still responds. */
const WATCH_TICKS = 10

/** One worker with the program of a durable workload. A trap or an upgrade replaces it. */
export class Instance {
  readonly thread: WorkerThread
  readonly workload: WorkerWasmWorkload
  program: string
  profile: Profile
  /** Only a class has one, since only its failures can be laid to one request. */
  readonly currentWork: CurrentWork | undefined
  readonly #runtime: Runtime
  #options: InstanceOptions
  readonly #digest: MemoryDigest
  #watch: Disposable | undefined
  outline: Uint8Array
  /** The limit for how long the worker may be silent. */
  limit: 'stopTimeoutMs' | 'upgradeTimeoutMs' = 'stopTimeoutMs'
  /** The index behind which the records of this worker follow. */
  startIndex = 0
  /** Whether another instance is about to take its place. */
  isRetired = false
  /** Whether it was loaded with a change that neither its checkpoint nor a record has. */
  isUnsaved = false
  /** The message of the trap, until the program is revived. */
  failure: string | null = null
  /** The check of the announced slice with which its replay ended. */
  lastCheck: Uint8Array | undefined
  /** The replay with which it was loaded. */
  replayMs = 0
  replayedRecords = 0
  /** Whether it knows which pages differ from the checkpoint on this node's disk. One that was moved to a keeper does not. */
  hasBase = true
  /** Whether it is the first instance of a class that does not stay awake for a first call. */
  sleepsAtOnce = false

  constructor(runtime: Runtime, options: InstanceOptions) {
    const { hash } = runtime
    const { id, module, maxMemoryBytes, thread = new WorkerThread(runtime, id) } = options
    this.#runtime = runtime
    this.#options = options
    this.#digest = options.digest ?? new MemoryDigest(hash)
    this.thread = thread
    this.profile = options.profile
    this.program = programDigest(module)
    this.outline = outlineOf(module, this.program)
    this.currentWork = moduleTraits(module).source === undefined ? undefined : new CurrentWork()
    this.workload = new WorkerWasmWorkload(runtime, { id, thread, module, hash, maxMemoryBytes })
  }

  get id(): string {
    return this.#options.id
  }

  get module(): Uint8Array {
    return this.#options.module
  }

  /** Call this when the worker of a class that sleeps has taken another build. */
  replaceModule(module: Uint8Array, maxMemoryBytes: number): void {
    this.profile = profileAfter(this.profile, this.module)
    this.#options = { ...this.#options, module, maxMemoryBytes, profile: this.profile }
    this.program = programDigest(module)
    this.outline = outlineOf(module, this.program)
    this.workload.replaceModule(module, maxMemoryBytes)
  }

  load(setup: ProgramSetup): Promise<void> {
    const { profile, maxMemoryBytes } = this.#options
    const limits = { ...this.#runtime.limits, ...profile.limits, maxMemoryBytes }
    return this.thread.load(this.module, limits, { ...setup, currentWork: this.currentWork?.buffer })
  }

  /** Ends the worker if it does not respond within its `limit`. */
  watch(): void {
    const { limits } = this.#runtime
    this.#watch ??= watchWorker({
      tickMs: Math.min(limits.stopTimeoutMs, limits.upgradeTimeoutMs) / WATCH_TICKS,
      ask: () => this.thread.call('ping', this.#runtime.hasOlderPeers?.() === true),
      limitMs: () => limits[this.limit],
      onSilent: (limitMs) => this.thread.endAsSilent(limitMs, this.limit),
    })
  }

  /** Copies a checkpoint out of the worker. It is whole unless it has a `base`. Pages are valid until the next part is asked for. */
  async *checkpoint(
    term: number,
    changes?: { readonly base: string; readonly isRepeated: boolean; readonly cost: CheckpointCost; readonly hasModule?: boolean },
  ): AsyncGenerator<CheckpointPart> {
    yield changes === undefined ? { kind: 'module', module: this.module } : { kind: 'base', digest: changes.base }
    if (changes?.hasModule) yield { kind: 'module', module: this.module }
    const which = changes?.isRepeated ? 'again' : 'changed'
    await this.thread.call('checkpoint', changes === undefined ? 'whole' : which)
    // Filling the buffer maps its pages, which would otherwise happen while the program waits.
    let spare = new Uint8Array(batchBuffers.take()).fill(1).buffer
    let batch: CheckpointBatch
    do {
      batch = await this.thread.call('nextBatch', spare, { transfer: [spare] })
      if (isArrayBuffer(batch.bytes.buffer)) spare = batch.bytes.buffer
      if (changes !== undefined) addCost(changes.cost, batch)
      for (const { pages, bytes } of batchesOf(batch.pages, batch.bytes)) {
        this.#digest.update(pages, bytes)
        yield { kind: 'pages', pages, bytes }
      }
    } while (batch.end === undefined)
    batchBuffers.giveBack(spare)
    const { records, ...end } = batch.end
    const { profile, maxMemoryBytes } = this.#options
    const digests = { program: this.program, memoryDigest: this.#digest.of(end.memoryBytes) }
    yield { kind: 'state', state: { ...end, ...digests, index: this.startIndex + records, term, profile, maxMemoryBytes } }
  }

  /** Closes it after a move. The worker stays while its memory is copied for a baseline. */
  release(lost: Grant): Promise<void> {
    this.#watch?.[Symbol.dispose]()
    return this.workload.release(lost)
  }

  close(): Promise<void> {
    this.#watch?.[Symbol.dispose]()
    return this.workload.close()
  }
}

function addCost(cost: CheckpointCost, { pages, pauseMs }: CheckpointBatch): void {
  cost.pages += pages.length
  cost.pauseMsLongest = Math.max(cost.pauseMsLongest, pauseMs)
  cost.pauseMsTotal += pauseMs
}
