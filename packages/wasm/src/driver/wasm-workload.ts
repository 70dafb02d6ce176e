import { isUint8Array } from 'node:util/types'
import { checkInteger, HANG_MS, HangWatch } from '@dwcp/base'
import { PAGE_BYTES, pageRange } from '@dwcp/base/moves'
import type { Digest, DwcpError, ExportControl, Grant, LeftMemory, StateChunk, Workload, WorkloadManifest } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { memorySource } from '@dwcp/native-rdma/internal/pipe'
import { type WasmErrorCode, wasmError } from '../errors.js'
import { abiOf } from '../module/class-module.js'
import type { WorkloadRequest } from '../worker/client-requests.js'
import { MAX_CLIENT_NAME_BYTES } from '../worker/host-state.js'
import type { WasmStats } from '../worker/worker-protocol.js'
import { type ExportedState, exportState, type KnownState, type OnCheckpoint } from './export-state.js'
import type { Parking } from './parking.js'
import type { WasmRuntime } from './wasm-options.js'
import type { WasmRequestOptions, WorkerThread, WorkloadEnd } from './worker-thread.js'

/** The version of the state format: module, pages of 4 KiB, host state. */
export const STATE_VERSION = 1
/** A module requires the second one only if it has later imports, and the third if it is a class that sleeps. */
export const ABI_VERSIONS: readonly string[] = ['1', '2', '3', '4', '5']

/**
 * A WebAssembly program on this node.
 *
 * @public
 */
export interface WasmWorkload extends Workload, AsyncDisposable {
  /** The module that it runs. It must not be changed. */
  readonly module?: Uint8Array
  /** Runs the first slice of a workload that `run` made. One that arrived is started by its target. Idempotent. */
  start(grant?: Grant): Promise<void>
  /**
   * Sends a request to the program. A client may have one request open under its name, and one on each of its lanes
   * (`laneName`). The same `sequence` sent again gets the same answer,
   * and the program does not handle it twice. This also holds after a migration, as long as the answer is among the `maxClients` last
   * ones. After that the request is refused.
   *
   * @throws `ERR_WORKLOAD_STOPPED` (retryable: here after `resume`, or on the target), `ERR_WORKLOAD_MOVED`, `ERR_WORKLOAD_BUSY`,
   * `ERR_WORKLOAD_LIMIT`, `ERR_WORKLOAD_STALE_REQUEST`, `ERR_WORKLOAD_FINISHED`, or why the workload failed.
   */
  request(request: WorkloadRequest, options?: WasmRequestOptions): Promise<Uint8Array>
  stats(): Promise<WasmStats>
  /**
   * The digest of all state that follows from the program's inputs, which `replay` arrives at as well. It reads the whole memory
   * between two slices.
   */
  digest(): Promise<Digest>
  /** How the run on this node ended. Never rejects. */
  readonly finished: Promise<WorkloadEnd>
  /** Ends the workload and frees its worker and its state. Idempotent. */
  close(): Promise<void>
}

export interface WasmWorkloadOptions {
  readonly id: string
  readonly thread: WorkerThread
  readonly module: Uint8Array
  readonly hash: Hash
  readonly maxMemoryBytes: number
  readonly parking?: Parking | undefined
  /** The state in which it arrived, if an export can send only what has changed since. */
  readonly arrived?: KnownState | undefined
}

const UNRESPONSIVE = {
  name: 'unresponsive',
  problem: `hangs, since its program has not returned for ${HANG_MS / 1000} s: wait for it, or end it and lose its state`,
}

type Phase = 'new' | 'running' | 'stopping' | 'stopped' | 'moved' | 'closed' | 'failed'

export class WorkerWasmWorkload implements WasmWorkload {
  readonly id: string
  readonly finished: Promise<WorkloadEnd>
  readonly #runtime: WasmRuntime
  #options: WasmWorkloadOptions
  readonly #thread: WorkerThread
  #phase: Phase = 'new'
  #started = false
  #exporting: AbortController | undefined
  #failure: DwcpError<WasmErrorCode> | undefined
  /** The state in which it was exported, while it is stopped. */
  #exported: ExportedState | undefined
  #isParked = false
  /** How many copies of the memory are being made for baselines. The worker outlives a release until they are done. */
  #readers = 0
  /** Why this node does not answer requests now. */
  #refusal: Error | undefined
  /** Present if its node follows its condition. A durable workload has a watch of its own, which replaces the worker. */
  #watch: HangWatch | undefined

  constructor(runtime: WasmRuntime, options: WasmWorkloadOptions) {
    this.id = options.id
    this.#runtime = runtime
    this.#options = options
    this.#thread = options.thread
    this.finished = options.thread.ended
    void this.finished.then((end) => {
      if (end.kind !== 'failed') return
      this.#failure ??= end.error
      if (this.#phase !== 'closed' && this.#phase !== 'moved') this.#leave('failed', end.error)
      runtime.logger.error({ workload: this.id, code: end.error.code }, end.error.message)
    })
  }

  get module(): Uint8Array {
    return this.#options.module
  }

  get condition(): typeof UNRESPONSIVE | undefined {
    return this.#watch?.signal.aborted ? UNRESPONSIVE : undefined
  }

  onCondition(onChange: () => void): void {
    const reason = (): Error => wasmError('ERR_WORKLOAD_UNRESPONSIVE', `${this.id} ${UNRESPONSIVE.problem}`)
    // A program that has ended answers with an error.
    this.#watch = new HangWatch({ ask: () => this.#thread.call('stats', undefined).catch(() => undefined), reason, onChange })
    if (this.#failure !== undefined) this.#watch[Symbol.dispose]()
  }

  replaceModule(module: Uint8Array, maxMemoryBytes: number): void {
    this.#options = { ...this.#options, module, maxMemoryBytes }
  }

  get arrivedAs(): Digest | undefined {
    return this.#options.arrived?.digest
  }

  async describe(): Promise<WorkloadManifest> {
    this.#checkHere()
    const { memoryBytes } = await this.stats()
    return {
      workload: this.id,
      kind: 'wasm',
      version: STATE_VERSION,
      regions: [{ pageBytes: PAGE_BYTES, lengthBytes: memoryBytes, maxLengthBytes: this.#options.maxMemoryBytes }],
      requires: { abi: abiOf(this.module) },
    }
  }

  async canPipe(): Promise<boolean> {
    return (await this.#thread.call('lend', 0)) !== undefined
  }

  async readMemory(): Promise<LeftMemory | undefined> {
    // A memory that will be parked is a better baseline than any copy.
    if (this.#exported !== undefined && this.#options.parking !== undefined) return undefined
    const lent = await this.#thread.call('lend', 0)
    if (lent === undefined) return undefined
    this.#readers++
    const dispose = async (): Promise<void> => {
      if (--this.#readers === 0 && this.#phase === 'moved' && !this.#isParked) await this.#thread.terminate({ kind: 'moved' })
    }
    return { source: memorySource(lent), pages: pageRange(0, lent.lengthBytes / PAGE_BYTES), [Symbol.asyncDispose]: dispose }
  }

  async start(_grant?: Grant): Promise<void> {
    this.#checkHere()
    if (this.#phase !== 'new') return
    this.#phase = 'running'
    this.#started = true
    await this.#thread.call('run', undefined)
  }

  async request(request: WorkloadRequest, options?: WasmRequestOptions): Promise<Uint8Array> {
    checkRequest(request)
    if (this.#refusal !== undefined) throw this.#refusal
    return await this.#thread.request(request, options)
  }

  async *export(control: ExportControl, onCheckpoint?: OnCheckpoint): AsyncGenerator<StateChunk, void, undefined> {
    this.#checkHere()
    if (this.#exporting !== undefined)
      throw wasmError('ERR_WORKLOAD_STATE', `"${this.id}" is being exported already; end that export first`)
    const ending = new AbortController()
    this.#exporting = ending
    const { thread, module, hash, maxMemoryBytes, arrived } = this.#options
    const signal = AbortSignal.any([control.signal, ending.signal, ...(this.#watch ? [this.#watch.signal] : [])])
    const since = control.since !== undefined && arrived?.digest === control.since ? arrived : undefined
    const onExported = (exported: ExportedState): void => void (this.#exported = exported)
    try {
      const stop = (stopSignal: AbortSignal): Promise<Uint32Array> => this.stop(stopSignal)
      yield* exportState({ thread, module, hash, maxMemoryBytes, stop, since, onExported, onCheckpoint }, control, signal)
    } finally {
      if (this.#exporting === ending) this.#exporting = undefined
    }
  }

  async resume(): Promise<void> {
    this.#checkHere()
    this.#exporting?.abort(wasmError('ERR_WORKLOAD_STATE', `"${this.id}" was resumed in the middle of its export; export it again`))
    this.#exported = undefined
    if (this.#phase !== 'stopped' && this.#phase !== 'stopping') return
    if (this.#started) await this.#thread.call('run', undefined)
    this.#refusal = undefined
    this.#phase = this.#started ? 'running' : 'new'
  }

  async release(_lost: Grant): Promise<void> {
    if (this.#phase === 'closed' || this.#phase === 'moved') return
    const moved = wasmError('ERR_WORKLOAD_MOVED', `"${this.id}" runs on another node now; ask there`, { workload: this.id })
    this.#leave('moved', moved)
    const { parking, module, maxMemoryBytes } = this.#options
    const exported = this.#exported
    if (parking === undefined || exported === undefined)
      return this.#readers > 0 ? this.#thread.rest({ kind: 'moved' }) : this.#thread.terminate({ kind: 'moved' })
    this.#isParked = true
    await parking.park(this.id, { thread: this.#thread, module, maxMemoryBytes, ...exported })
  }

  async stats(): Promise<WasmStats> {
    this.#checkHere()
    return this.#thread.call('stats', undefined, { signal: this.#watch?.signal })
  }

  async digest(): Promise<Digest> {
    this.#checkHere()
    return this.#thread.call('digest', undefined)
  }

  async close(): Promise<void> {
    if (this.#phase !== 'moved') this.#leave('closed', wasmError('ERR_WORKLOAD_STATE', `"${this.id}" is closed`))
    // A parked worker may run the workload again by now, so it is left alone.
    if (!this.#isParked && (this.#readers === 0 || this.#phase !== 'moved')) await this.#thread.terminate({ kind: 'closed' })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Stops the program until `resume`. @returns the pages that it has written since an export has last asked. */
  async stop(signal: AbortSignal): Promise<Uint32Array> {
    const { stopTimeoutMs } = this.#runtime.limits
    const timeout = AbortSignal.timeout(stopTimeoutMs)
    const before = this.#phase
    this.#phase = 'stopping'
    this.#refuse(
      wasmError('ERR_WORKLOAD_STOPPED', `"${this.id}" has stopped to move; ask again, here or on its new node`, { workload: this.id }),
    )
    try {
      const dirty = await this.#thread.call('stop', undefined, { signal: AbortSignal.any([signal, timeout]) })
      this.#phase = 'stopped'
      return dirty
    } catch (error) {
      signal.throwIfAborted()
      if (!timeout.aborted) throw error
      // The stop is withdrawn, so that further slices follow the one in progress.
      if (this.#started) void this.#thread.call('run', undefined).catch(() => undefined)
      this.#refusal = undefined
      this.#phase = before
      throw wasmError(
        'ERR_WORKLOAD_UNRESPONSIVE',
        `"${this.id}" has not ended its slice within ${stopTimeoutMs} ms; its step ignores the budget`,
        { stopTimeoutMs },
      )
    }
  }

  #leave(phase: Phase, reason: DwcpError<WasmErrorCode>): void {
    this.#phase = phase
    this.#failure ??= reason
    this.#watch?.[Symbol.dispose]()
    this.#refuse(reason)
    this.#exporting?.abort(reason)
  }

  #refuse(reason: Error): void {
    this.#refusal = reason
    this.#thread.refuseRequests(reason)
  }

  #checkHere(): void {
    if (this.#failure !== undefined) throw this.#failure
  }
}

function checkRequest({ client, sequence, payload, after }: WorkloadRequest): void {
  if (typeof client !== 'string' || client === '' || client.length > MAX_CLIENT_NAME_BYTES / 4) {
    throw new RangeError(`client must be a name of 1 to ${MAX_CLIENT_NAME_BYTES / 4} characters`)
  }
  if (!Number.isSafeInteger(sequence) || sequence < 0) throw new RangeError(`sequence is ${sequence}; it must be an integer of at least 0`)
  if (after !== undefined) checkInteger('after', after, { min: 0, max: sequence - 1 })
  if (!isUint8Array(payload)) throw new TypeError('payload must be a Uint8Array')
}
