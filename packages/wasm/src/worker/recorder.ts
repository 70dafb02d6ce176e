import { ByteWriter, messageOf } from '@dwcp/base'
import { BATCH_PAGES, PAGE_BYTES, pageRange, union } from '@dwcp/base/moves'
import { isDwcpError } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { wasmError } from '../errors.js'
import type { Answer, WorkloadRequest } from './client-requests.js'
import type { DirtyPages } from './dirty-pages.js'
import { encodeHostState, type HostState } from './host-state.js'
import type { Program } from './program.js'
import {
  CHECK_BYTES,
  confirmationIn,
  decodeRecord,
  failureRecord,
  leadRecord,
  RECORD_KINDS,
  type RecordedInput,
  sleepRecord,
  sleepStepMs,
  TICKS_PER_MS,
  withResults,
  writeInput,
} from './record-format.js'
import type { RequestName, SliceInput } from './slice-input.js'

/** What traps have left behind. */
export interface Failures {
  /** The message of the trap, until the program is revived. */
  readonly failure: string | null
  /** The requests that failed slices were shown. They are never shown again. */
  readonly refused: readonly RequestName[]
}

export interface RecorderState extends Failures {
  /** How many records this worker has sent. */
  readonly records: number
}

type Reply = readonly [call: number, payload: Uint8Array]

/** A record, together with the answers that depend on it. */
export interface RecordedSlices {
  readonly data: Uint8Array
  readonly replies: readonly Reply[]
  readonly busyMs: number
}

/** Pages that were copied between two slices. The last batch of a checkpoint has `end`. */
export interface CheckpointBatch {
  readonly pages: Uint32Array
  readonly bytes: Uint8Array
  readonly pauseMs: number
  readonly end?: CheckpointEnd
}

/** Everything of a program but its memory, at a place in its log. */
export interface CheckpointEnd extends RecorderState {
  readonly host: Uint8Array
  readonly memoryBytes: number
}

interface RecorderOptions {
  readonly hash: Hash
  readonly dirty: DirtyPages
  readonly failures: Failures
  /** How far the program's clock has gone on since its last slice. */
  sinceMs(): number
  isRunning(): boolean
  hostState(): HostState
  /** Brings all of the program's state into its pages. */
  save(): void
  send(data: Uint8Array, replies: readonly Reply[]): void
}

/** How long slices without answers are gathered in one record. */
const GATHER_MS = 100
/** A record is sent when it has this many bytes, and one slice adds at most as many, or one request. */
const RECORD_BYTES = 255 << 10
/**
 * For this long, each slice of a revived class has a record of its own. A worker that has to be ended takes the gathered slices with it, and a note could name a timer
 * that was set in one of them.
 */
const WARY_MS = 60_000
const MAX_ROUNDS = 8

/** The worker's side of a durable workload: it turns slices into records, replays records, and picks the pages of checkpoints. */
export class Recorder {
  readonly #program: Program
  readonly #options: RecorderOptions
  readonly #refused: Map<string, number>
  /** Why the requests of the last failures were refused. A checkpoint does not keep that. */
  readonly #reasons = new Map<string, string>()
  #failure: string | null
  #record: ByteWriter | undefined
  #records = 0
  /** In a replay, the announced slice of the last record. The next record says whether it has run. */
  #announced: RecordedInput | undefined
  #timer: NodeJS.Timeout | undefined
  readonly #sleepTimer: NodeJS.Timeout | undefined
  readonly #answers: Answer[] = []
  readonly #replies: Reply[] = []
  /** These two are kept from the last complete slice, since a trap may change them in the program. */
  #inputDigest: Uint8Array = new Uint8Array(0)
  #memoryBytes = 0
  /** Whether the program has done something that no record describes. */
  #isSpoiled = false
  #waryUntilMs = 0
  #checkpointPages: Uint32Array = new Uint32Array(0)
  /** How far the clock has gone on since the last slice, according to the checkpoint and the log. */
  sleptMs: number

  constructor(program: Program, options: RecorderOptions) {
    this.#program = program
    this.#options = options
    this.#failure = options.failures.failure
    this.#refused = new Map(options.failures.refused)
    program.admitBytes = RECORD_BYTES
    options.dirty.open('checkpoint')
    this.sleptMs = options.sinceMs()
    if (!program.hasTimeOfDay) this.#sleepTimer = setInterval(() => this.#recordSleep(), sleepStepMs(0)).unref()
  }

  /** Ends its timers, and drops the slices that wait for a record. */
  close(): void {
    clearTimeout(this.#timer)
    clearInterval(this.#sleepTimer)
  }

  get mayRun(): boolean {
    return this.#failure === null && !this.#isSpoiled
  }

  /** @throws `ERR_WORKLOAD_TRAPPED` if a trap keeps this request from being answered. */
  check(request: WorkloadRequest): void {
    this.#checkUnspoiled()
    const { clientRequests, isClass } = this.#program
    // A request that outlasts a trap will be carried out, so it must not be refused.
    if (clientRequests.known(request) !== undefined || clientRequests.isWaiting(request)) return
    const isRefused = this.#refused.get(request.client) === request.sequence
    const reason = isRefused && isClass ? this.#reasons.get(request.client) : undefined
    if (reason !== undefined) throw wasmError('ERR_WORKLOAD_TRAPPED', reason)
    if (this.#failure !== null) {
      const message = isClass
        ? `the call was not carried out, since the program keeps failing; it resumes within a minute, or revive or upgrade it. The last reason: ${this.#failure}`
        : `${this.#failure}; revive or upgrade the workload`
      throw wasmError('ERR_WORKLOAD_TRAPPED', message, { waitsForRevival: true })
    }
    if (isRefused) {
      throw wasmError('ERR_WORKLOAD_TRAPPED', 'the program failed in a slice that was shown this request; it is not shown again')
    }
  }

  answer(answer: Answer, calls: readonly number[]): void {
    this.#answers.push(answer)
    for (const call of calls) this.#replies.push([call, answer.payload])
  }

  /** Runs a slice at the last tick before `nowMs`, and records it. */
  slice(nowMs: number, budget: number, onInput: (input: SliceInput) => void): void {
    const ticks = Math.floor((nowMs - this.#program.nowMs) * TICKS_PER_MS)
    this.#allowLaterRules(true)
    const input = this.#program.slice(this.#clockAfter(ticks), budget)
    onInput(input)
    this.#record ??= new ByteWriter().u8(RECORD_KINDS.slices)
    writeInput(this.#record, { ticks, budget, requests: input.requests })
    this.#noteSlice()
    if (input.cryptoResults !== undefined) return this.flush(input.cryptoResults)
    const isDue = this.#answers.length > 0 || this.#program.finished || this.#record.length >= RECORD_BYTES
    if (isDue || performance.now() < this.#waryUntilMs) this.flush()
    else this.#timer ??= setTimeout(() => this.flush(), GATHER_MS)
  }

  /** Sends the slices that wait for a record. @param cryptoResults - Those of the last one. */
  flush(cryptoResults?: readonly Uint8Array[]): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const record = this.#record
    this.#record = undefined
    if (record === undefined) return
    const data = record.raw(this.#takeCheck()).finish()
    const laterRules = this.#program.sleepers?.laterRules
    if (laterRules?.haveApplied) {
      data[0] = RECORD_KINDS.laterSlices
      laterRules.haveApplied = false
    }
    this.#send(cryptoResults === undefined ? data : withResults(data, cryptoResults))
  }

  /** Records that the program's lead has changed. The slices before that keep the former one. */
  noteLead(): void {
    this.flush()
    this.#send(leadRecord(this.#program.leadMs))
  }

  /** Records a trap. The answers of its slice are dropped, since that slice is never replayed. */
  fail(error: unknown): void {
    const { clientRequests, isClass, opened } = this.#program
    const hasNote = isDwcpError(error) && error.details['note'] !== undefined
    // A class handles one request at a time, and leaves a note if it failed at something else.
    const shown = isClass ? opened.slice(hasNote ? opened.length : -1) : [...new Set([...opened, ...clientRequests.withdraw()])]
    this.#answers.length = 0
    this.#replies.length = 0
    this.retire()
    this.#send(failureRecord(messageOf(error), shown.map(nameOf)))
  }

  revive(): void {
    if (this.#program.isClass) this.#waryUntilMs = performance.now() + WARY_MS
    this.#failure = null
    this.#send(Uint8Array.of(RECORD_KINDS.revival))
  }

  /** Sends the slices that wait, and tells the state behind them. */
  state(): RecorderState {
    this.#checkUnspoiled()
    this.flush()
    return { records: this.#records, failure: this.#failure, refused: [...this.#refused] }
  }

  /** Ends the recording. Nothing that the program does from now on counts. */
  retire(): RecorderState {
    const state = this.state()
    this.#isSpoiled = true
    return state
  }

  /** @throws `ERR_WORKLOAD_DIVERGED`, `ERR_WORKLOAD_DAMAGED` */
  replay(data: Uint8Array): void {
    const record = decodeRecord(data)
    const check = confirmationIn(data)
    this.#allowLaterRules(record.kind === 'slices' && record.hasLaterRules === true)
    if (check !== undefined) this.#replaySlices(this.#announced === undefined ? [] : [this.#announced], check)
    this.#announced = record.kind === 'announced' ? record.input : undefined
    if (record.kind === 'lead') this.#program.leadMs = record.leadMs
    if (record.kind === 'revival') this.#failure = null
    if (record.kind === 'empty') this.sleptMs = Math.max(this.sleptMs, record.sleptMs ?? 0)
    if (record.kind === 'failure') this.#replayFailure(record.message, record.shown)
    if (record.kind === 'slices') this.#replaySlices(record.inputs, record.check)
  }

  /**
   * Runs the announced slice with which the log ends, since it may have been answered.
   *
   * @returns its check, or undefined if there is no such slice or its request is not a new one.
   * @throws `ERR_WORKLOAD_TRAPPED`
   */
  replayUnconfirmed(): Uint8Array | undefined {
    const input = this.#announced
    if (input === undefined || !input.requests.every((request) => this.#accepts(request))) return undefined
    this.#program.slice(this.#clockAfter(input.ticks), input.budget)
    this.#noteSlice()
    return this.#takeCheck()
  }

  /**
   * Lists pages in batches, between which the program runs, until few are left or their number no longer halves. The last batch has all
   * that are left.
   */
  *checkpoint(which: 'whole' | 'changed' | 'again'): Generator<Pick<CheckpointBatch, 'pages' | 'end'>, undefined> {
    const { dirty } = this.#options
    this.#options.save()
    if (which !== 'again') this.#checkpointPages = pageRange(0, which === 'whole' ? this.#program.pages.lengthBytes / PAGE_BYTES : 0)
    let left = union(this.#checkpointPages, dirty.collect('checkpoint'))
    this.#checkpointPages = left
    // Comparing does not notice a page that changes, is copied and changes back. With that method, all pages are copied at once.
    let rounds = dirty.backend === 'compare' ? 0 : MAX_ROUNDS
    while (rounds > 0 && left.length > BATCH_PAGES) {
      for (let first = 0; first < left.length; first += BATCH_PAGES) yield { pages: left.slice(first, first + BATCH_PAGES) }
      this.#options.save()
      const written = dirty.collect('checkpoint')
      rounds = 2 * written.length > left.length ? 0 : rounds - 1
      left = written
      this.#checkpointPages = union(this.#checkpointPages, left)
    }
    yield { pages: left, end: this.checkpointEnd() }
    return undefined
  }

  checkpointEnd(): CheckpointEnd {
    return { ...this.state(), host: encodeHostState(this.#options.hostState()), memoryBytes: this.#program.pages.lengthBytes }
  }

  #replaySlices(inputs: readonly RecordedInput[], check: Uint8Array): void {
    try {
      for (const { ticks, budget, requests, cryptoResults } of inputs)
        this.#program.slice(this.#clockAfter(ticks), budget, requests, cryptoResults)
    } catch (error) {
      throw this.#diverged(messageOf(error))
    }
    this.#noteSlice()
    if (this.#program.sleepers !== undefined) this.#program.sleepers.laterRules.haveApplied = false
    if (Buffer.compare(this.#takeCheck(), check) !== 0) throw this.#diverged('the answers or the size of the memory differ')
  }

  #allowLaterRules(areAllowed: boolean): void {
    if (this.#program.sleepers !== undefined) this.#program.sleepers.laterRules.areAllowed = areAllowed
  }

  #accepts(request: WorkloadRequest): boolean {
    try {
      this.check(request)
      this.#program.clientRequests.accept(request)
    } catch {
      // The first run has refused it for the same reason.
    }
    return this.#program.clientRequests.hasArrivals
  }

  #clockAfter(ticks: number): number {
    return this.#program.nowMs + ticks / TICKS_PER_MS
  }

  #recordSleep(): void {
    const sinceMs = Math.floor(this.#options.sinceMs())
    if (!this.#options.isRunning() || !this.mayRun || sinceMs < this.sleptMs + sleepStepMs(sinceMs)) return
    this.flush()
    this.sleptMs = sinceMs
    this.#send(sleepRecord(sinceMs))
  }

  #noteSlice(): void {
    this.sleptMs = 0
    this.#inputDigest = this.#program.inputDigest
    this.#memoryBytes = this.#program.pages.lengthBytes
  }

  #takeCheck(): Uint8Array {
    const checked = new ByteWriter().raw(this.#inputDigest).varint(this.#memoryBytes)
    for (const { payload } of this.#answers.splice(0)) checked.varint(payload.length).raw(payload)
    return this.#options.hash.xxh3_128(checked.finish()).subarray(0, CHECK_BYTES)
  }

  #send(data: Uint8Array): void {
    this.#records++
    this.#options.send(data, this.#replies.splice(0))
  }

  #replayFailure(message: string, shown: readonly RequestName[]): void {
    const { clientRequests, isClass } = this.#program
    const named = new Map(shown)
    const withdrawn = clientRequests.withdraw(({ client, sequence }) => !isClass || named.get(client) === sequence)
    this.#failure = message
    for (const [client, sequence] of [...shown, ...withdrawn.map(nameOf)]) {
      this.#refused.delete(client)
      this.#refused.set(client, sequence)
      this.#reasons.set(client, message)
    }
    for (const oldest of this.#refused.keys()) {
      if (this.#refused.size <= clientRequests.limits.maxClients) break
      this.#refused.delete(oldest)
      this.#reasons.delete(oldest)
    }
  }

  #checkUnspoiled(): void {
    if (this.#isSpoiled) throw wasmError('ERR_WORKLOAD_STOPPED', 'the program is being loaded again; try again')
  }

  #diverged(reason: string): Error {
    const slice = this.#program.slices - 1
    return wasmError('ERR_WORKLOAD_DIVERGED', `the replay differs from the first run at slice ${slice}: ${reason}`, { slice })
  }
}

const nameOf = ({ client, sequence }: WorkloadRequest): RequestName => [client, sequence]
