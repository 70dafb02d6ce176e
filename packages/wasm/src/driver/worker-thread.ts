import { setTimeout as delay } from 'node:timers/promises'
import { isUint8Array } from 'node:util/types'
import { Worker } from 'node:worker_threads'
import { afterPromises, ByteWriter, guarded, messageOf, OwnTime, onAbort, unlessLate } from '@dwcp/base'
import { type DwcpError, silentLogger, systemClock } from '@dwcp/interface'
import { endingError, type WasmErrorCode, type WorkloadErrorCode, wasmError } from '../errors.js'
import { forThreads } from '../module/shared-modules.js'
import type { PagingOptions } from '../shard/paged-memory.js'
import type { WorkloadRequest } from '../worker/client-requests.js'
import { BATCH_BYTES, RECORD_CALL, readAnswers, readRecord, writeRequest } from '../worker/request-batches.js'
import { SharedMailbox } from '../worker/shared-mailbox.js'
import type { Command, CommandName, Commands } from '../worker/worker-commands.js'
import type { WasmLimits } from '../worker/worker-limits.js'
import { CLEAR, type PlainError, type ProgramLine, type WorkerMessage, type WorkerSetup } from '../worker/worker-protocol.js'
import { workerFile } from './bundled-programs.js'
import { heldEngines, holdEngine } from './held-engines.js'
import { returnMemorySoon } from './memory-return.js'
import { keepSpare, takeSpare } from './spare-threads.js'
import type { WasmRuntime } from './wasm-options.js'
import { watchWorker } from './watch-worker.js'

const SLOW_UPGRADE = '; a class with many values of a library saves most of that time if it names the library in static acceptedChanges'

/** How the run of a workload on this node ended. */
export type WorkloadEnd =
  /** The program has finished: its `step` returned 2. */
  | { readonly kind: 'finished' }
  /** The program trapped (`ERR_WORKLOAD_TRAPPED`), or its worker died (`ERR_WORKLOAD_CRASHED`). */
  | { readonly kind: 'failed'; readonly error: DwcpError<WasmErrorCode> }
  /** Another node runs the workload now. */
  | { readonly kind: 'moved' }
  | { readonly kind: 'closed' }

/**
 * An engine inside a program counts only the stack that lies in its memory, and its limit must come long before that of the thread,
 * whose frames differ in size from node to node. Stack that is not used takes no memory.
 */
export const STACK_MB = 32
/** A worker's objects die young. With V8's default, the garbage from checking a large module would keep 4 MiB more for a long time. */
const YOUNG_HEAP_MB = 3
const LIMIT_POLL_MS = 1000
/** An endless loop ends at once when its worker is told to end. A thread that has not by this time is held by the system. */
const EXIT_MS = 3000
/** A thread that has not been cleared by this time may be in a slice without end, and is ended. */
const CLEAR_MS = 500
/**
 * Node 20 aborts the whole process if a worker ends while V8 still optimises its code, and its memory has just grown past what starts a
 * collection. A worker that has only been filled is in that state, so it first gets time to finish.
 */
const FILLED = { leastBytes: 8 << 20, settleMs: 200 } as const

/**
 * The options of one request to a program.
 *
 * @public
 */
export interface WasmRequestOptions {
  readonly signal?: AbortSignal
  /** Called if the program has put the request aside, so that its answer may take long. It can be called more than once. */
  readonly onHeld?: () => void
}

export type ProgramSetup = Pick<WorkerSetup, 'seed' | 'restoring' | 'memoryBytes' | 'currentWork'> & Pick<PagingOptions, 'image'>

interface CallOptions {
  readonly signal?: AbortSignal | undefined
  readonly transfer?: readonly ArrayBuffer[]
}

interface OpenCall {
  readonly name: CommandName
  readonly abortListener: Disposable
  readonly onHeld?: (() => void) | undefined
  resolve(result: unknown): void
  reject(reason: unknown): void
}

/** The main thread's side of a worker. Each command is one call, which settles once even if the worker dies. */
export class WorkerThread {
  /** Undefined once the thread is free for another workload. */
  #worker: Worker | undefined
  /** The file that the thread runs, for as long as it may be used again. */
  #reusableAs: string | undefined
  readonly #calls = new Map<number, OpenCall>()
  readonly #runtime: WasmRuntime
  readonly #workload: string
  /** Resolves when the thread has ended, or is free for another workload. */
  readonly #gone = Promise.withResolvers<true>()
  /** Resolves when the thread has loaded its modules. To terminate it before can abort the whole process. */
  readonly #started = Promise.withResolvers<void>()
  /** Resolves when the thread has answered {@link CLEAR}, or has ended. */
  #clearing: PromiseWithResolvers<true> | undefined
  /** Settles when the program finishes or traps, or its worker dies. After a {@link WorkerThread.rest}, each new run has a new promise. */
  ended: Promise<WorkloadEnd>
  /** Gets each record of a durable workload, before the calls that its slices have answered settle. */
  onRecord: ((data: Uint8Array, busyMs: number) => void) | undefined
  /** Resolves when the slices so far can no longer be lost, or with false if they may be run again elsewhere. Their lines wait for it. */
  whenSafe: (() => Promise<boolean>) | undefined
  /** Whether the worker was left behind because it would not end. That is no fault of its program. */
  isFrozen = false
  #end: (end: WorkloadEnd) => void = () => undefined
  #dead: DwcpError<WasmErrorCode> | undefined
  #lastId = 0
  /** Whether a large memory has been loaded, and its program has not been let run. */
  #isOnlyFilled = false
  /** The requests of this turn of the event loop. */
  #requests = new ByteWriter()
  readonly #mailbox = new SharedMailbox()

  constructor(runtime: WasmRuntime, workload: string, stackSizeMb: number = STACK_MB) {
    this.#runtime = runtime
    this.#workload = workload
    const file = runtime.workerFile ?? workerFile()
    this.#reusableAs = runtime.reusesThreads && stackSizeMb === STACK_MB ? String(file) : undefined
    const spare = this.#reusableAs === undefined ? undefined : takeSpare(this.#reusableAs)
    const resourceLimits = { stackSizeMb, maxYoungGenerationSizeMb: YOUNG_HEAP_MB }
    // The worker is built code and needs none of the flags with which a process runs from source.
    const worker = spare ?? new Worker(file, { name: 'dwcp program', execArgv: [], resourceLimits })
    this.#worker = worker
    if (spare !== undefined) this.#started.resolve()
    this.ended = new Promise((resolve) => (this.#end = resolve))
    worker.on('message', this.#onMessage).on('error', this.#onError).on('exit', this.#onExit)
    worker.postMessage(this.#mailbox.buffer, [])
    if (runtime.limitsOf?.(workload) !== undefined) this.#followLimit()
  }

  /** Loads the module into the worker. It must have passed `checkModule`, since the worker does not scan its code again. */
  async load(module: Uint8Array, limits: WasmLimits, { image, ...setup }: ProgramSetup): Promise<void> {
    const { dirtyTracking, record, scratchDirectory: directory } = this.#runtime
    const paging = { directory, image }
    this.#isOnlyFilled = setup.memoryBytes >= FILLED.leastBytes
    const ofNode = { recording: record !== undefined, dirtyTracking, paging, hasOlderPeers: this.#runtime.hasOlderPeers?.() }
    const value = { ...setup, ...ofNode, module: forThreads(module), limits, heldEngines: heldEngines() }
    const engine = await this.call('load', value)
    if (engine !== undefined) holdEngine(engine)
  }

  /** Rejects with what the worker threw, with `signal.reason`, or with `ERR_WORKLOAD_CRASHED`. */
  call<Name extends CommandName>(
    name: Name,
    value: Commands[Name]['takes'],
    { signal, transfer }: CallOptions = {},
  ): Promise<Commands[Name]['gives']> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      if (this.#dead !== undefined) throw this.#dead
      const id = ++this.#lastId
      if (name === 'run') this.#isOnlyFilled = false
      const command: Command<Name> = { id, name, value }
      this.#postRequests()
      this.#post(command, transfer)
      this.#calls.set(id, { name, resolve, reject, abortListener: onAbort(signal, () => this.#settle(id)?.reject(signal?.reason)) })
    })
  }

  /** The command `request`. Those of one turn of the event loop go in one message, and keep their order with all commands. */
  request(request: WorkloadRequest, { signal, onHeld }: WasmRequestOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      if (this.#dead !== undefined) throw this.#dead
      const id = ++this.#lastId
      this.#calls.set(id, {
        name: 'request',
        onHeld,
        resolve,
        reject,
        abortListener: onAbort(signal, () => this.#settle(id)?.reject(signal?.reason)),
      })
      const isFirst = this.#requests.length === 0
      writeRequest(this.#requests, id, request)
      const answers = isFirst ? this.#mailbox.pass(this.#requests.view()) : undefined
      if (answers !== undefined) {
        this.#requests.drain()
        readAnswers(answers, this.#answer)
      } else if (this.#requests.length >= BATCH_BYTES) this.#postRequests()
      else if (isFirst) setImmediate(this.#postRequests)
    })
  }

  /** Rejects the open calls of the command `request`. This spares each of them an abort signal of its own. */
  refuseRequests(reason: unknown): void {
    for (const [id, { name }] of this.#calls) if (name === 'request') this.#settle(id)?.reject(reason)
  }

  /** Ends the run, and keeps the worker and its memory. They do not keep the process alive. */
  rest(end: WorkloadEnd): void {
    this.#end(end)
    this.#worker?.unref()
  }

  /** Prepares a resting worker for another run. */
  wake(): void {
    this.#worker?.ref()
    this.ended = new Promise((resolve) => (this.#end = resolve))
    if (this.#dead !== undefined) this.#end({ kind: 'failed', error: this.#dead })
  }

  /** Ends the program, even in the middle of a slice, and frees its memory. Only an orderly close leaves a spare thread. Idempotent. */
  async terminate(end: WorkloadEnd): Promise<void> {
    if (end.kind === 'failed') this.#logFailure(end.error.message)
    this.#end(end)
    if (end.kind !== 'closed' || this.#isOnlyFilled) this.#reusableAs = undefined
    if (this.#reusableAs !== undefined) await this.#clear()
    if (this.#isOnlyFilled && this.#calls.size === 0 && this.#dead === undefined) await delay(FILLED.settleMs)
    void this.#started.promise.then(() => this.#worker?.terminate())
    if (this.isFrozen || (await unlessLate(systemClock, EXIT_MS, this.#gone.promise))) return
    this.isFrozen = true
    this.#worker?.unref()
    this.#runtime.logger.warn({ workload: this.#workload }, 'the thread of a program does not end, and is left behind')
    this.#die(wasmError('ERR_WORKLOAD_CRASHED', `the worker of "${this.#workload}" hangs`))
  }

  /** @param limit - The name of the option that has the value `limitMs`. */
  endAsSilent(limitMs: number, limit: string): void {
    const cause = limit === 'upgradeTimeoutMs' ? SLOW_UPGRADE : ''
    const error = wasmError('ERR_WORKLOAD_TRAPPED', `the program has not returned within ${limitMs} ms (${limit})${cause}`)
    void this.terminate({ kind: 'failed', error })
  }

  async #clear(): Promise<void> {
    if (this.#clearing === undefined) this.#post(CLEAR)
    this.#clearing ??= Promise.withResolvers()
    // A busy process would otherwise end the threads whose answers it has yet to read, and be busier still with starting new ones.
    const time = new OwnTime(systemClock)
    const waited = time.stopwatch()
    while (!(await unlessLate(time, CLEAR_MS / 5, this.#clearing.promise)) && waited.elapsedMs < CLEAR_MS);
    this.#reusableAs = undefined
  }

  #onCleared(isReusable: boolean): void {
    const worker = this.#worker
    this.#clearing?.resolve(true)
    if (!isReusable || worker === undefined || this.#reusableAs === undefined) return
    this.#worker = undefined
    worker.off('message', this.#onMessage).off('error', this.#onError).off('exit', this.#onExit)
    keepSpare(worker, this.#reusableAs)
    this.#onGone()
  }

  #onGone(): void {
    this.#die(wasmError('ERR_WORKLOAD_CRASHED', `the worker of "${this.#workload}" has ended`))
    this.#clearing?.resolve(true)
    this.#gone.resolve(true)
  }

  readonly #onExit = (): void => {
    this.#onGone()
    returnMemorySoon()
  }

  readonly #onError = (cause: unknown): void =>
    this.#die(wasmError('ERR_WORKLOAD_CRASHED', `the worker of "${this.#workload}" died: ${messageOf(cause)}`, {}, cause))

  readonly #onMessage = (message: WorkerMessage | Uint8Array): void => {
    if (isUint8Array(message)) readAnswers(message, this.#answer)
    else this.#take(message)
    this.#mailbox.countReply()
  }

  /** Tells the worker its share of a core. It cannot pause within a slice, so one that never answers would take a whole core. */
  #followLimit(): void {
    const { limitsOf, maxSilentMs = Number.POSITIVE_INFINITY } = this.#runtime
    const ask = (): Promise<unknown> => this.call('share', (limitsOf?.(this.#workload)?.cpuMilli ?? 1000) / 1000)
    // The watch notices a worker that does not answer.
    ask().catch(() => undefined)
    const onSilent = (limitMs: number): void => this.endAsSilent(limitMs, 'stopTimeoutMs')
    const watch = watchWorker({ tickMs: Math.min(LIMIT_POLL_MS, maxSilentMs), ask, limitMs: () => maxSilentMs, onSilent })
    void this.#gone.promise.then(() => watch[Symbol.dispose]())
  }

  readonly #postRequests = (): void => {
    if (this.#requests.length === 0) return
    this.#post(this.#requests.finish())
    this.#requests = new ByteWriter()
  }

  #post(message: unknown, transfer: readonly ArrayBuffer[] = []): void {
    this.#worker?.postMessage(message, transfer)
    this.#mailbox.countMessage()
  }

  readonly #answer = (id: number, payload: Uint8Array): void => {
    if (id !== RECORD_CALL) return this.#settle(id)?.resolve(payload)
    const { data, busyMs } = readRecord(payload)
    this.onRecord?.(data, busyMs)
  }

  #take(message: WorkerMessage): void {
    switch (message.kind) {
      case 'done':
        return this.#settle(message.id)?.resolve(message.value)
      case 'refused':
        return this.#settle(message.id)?.reject(restoreError(message.error))
      case 'record':
        return guarded(silentLogger, 'record', this.#runtime.record)(this.#workload, message.input)
      case 'slices':
        this.onRecord?.(message.data, message.busyMs)
        // The answers must wait for the disks anyway, so the record sets out first.
        return afterPromises(() => readAnswers(message.answers, this.#answer))
      case 'held':
        for (const id of message.ids) this.#calls.get(id)?.onHeld?.()
        return
      case 'log':
        return this.#log(message.lines)
      case 'started':
        return this.#started.resolve()
      case 'finished':
        return this.#end({ kind: 'finished' })
      case 'cleared':
        return this.#onCleared(message.isReusable)
      case 'trapped':
        this.#reusableAs = undefined
        this.#logFailure(message.error.message)
        return this.#end({ kind: 'failed', error: endingError(restoreError(message.error)) })
    }
  }

  #log(lines: readonly ProgramLine[]): void {
    const { logger, onLog = (workload, { text, isFailure }) => isFailure || logger.info({ workload }, text) } = this.#runtime
    const write = (isSafe: boolean): void => {
      for (const line of lines) if (isSafe || line.isFailure) onLog(this.#workload, line)
    }
    if (this.whenSafe === undefined) write(true)
    else void this.whenSafe().then(write)
  }

  #logFailure(text: string): void {
    this.#log([{ text, timeMs: Date.now(), isFailure: true }])
  }

  #settle(id: number): OpenCall | undefined {
    const call = this.#calls.get(id)
    this.#calls.delete(id)
    call?.abortListener[Symbol.dispose]()
    return call
  }

  #die(error: DwcpError<WasmErrorCode>): void {
    if (this.#dead !== undefined) return
    this.#dead = error
    this.#reusableAs = undefined
    this.#end({ kind: 'failed', error })
    for (const id of this.#calls.keys()) this.#settle(id)?.reject(error)
  }
}

function restoreError({ code, message, details }: PlainError): DwcpError<WorkloadErrorCode> {
  return wasmError(code ?? 'ERR_WORKLOAD_CRASHED', message, details)
}
