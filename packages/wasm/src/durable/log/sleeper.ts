import { TIMER_MS_MAX } from '@dwcp/base'
import type { LogRecord, WorkloadSleep } from '@dwcp/interface'
import { decodeHostState, encodeHostState } from '../../worker/host-state.js'
import { onClockStep, ProgramClock, STEP_MS } from '../../worker/program-clock.js'
import { decodeRecord, kindOf, RECORD_KINDS, sleepRecord, sleepStepMs } from '../../worker/record-format.js'
import type { WasmStats } from '../../worker/worker-protocol.js'
import type { CheckpointPart, SleepMark } from './checkpoint-format.js'
import { damaged } from './disk-health.js'
import type { Profile } from './durable-settings.js'
import type { LocalDisk } from './local-disk.js'

/** What a sleeper uses of its workload. */
export interface SleeperHost {
  /** The index of the log's end. */
  index(): number
  append(record: Uint8Array): void
  /** Loads the program in the background. */
  wake(): void
}

/** Stands in for the instance of a program that sleeps. All of the program's state is in the checkpoint on this node's disk. */
export class Sleeper implements WorkloadSleep {
  readonly failure = null
  readonly lastCheck = undefined
  readonly replayedRecords = 0
  readonly id: string
  readonly profile: Profile
  readonly outline: Uint8Array
  readonly program: string
  readonly note: string | undefined
  readonly isBusy: boolean
  /** Whether it has fallen asleep in this process. */
  readonly hasRunHere: boolean
  hasBase = true
  readonly #disk: LocalDisk
  readonly #mark: SleepMark
  readonly #ended = Promise.withResolvers<void>()
  readonly #stats: WasmStats
  /** When the program wants to run again, on its own clock. */
  readonly #wakeMs: number
  /** How far the program's clock had gone on since its last slice when {@link Sleeper.start} was called. */
  readonly #sinceMsAtStart: number
  readonly #leadMs: number
  /** Runs from {@link Sleeper.start} on. */
  #clock: ProgramClock | undefined
  #steps: Disposable | undefined
  #host: SleeperHost | undefined
  #timer: NodeJS.Timeout | undefined

  /** The sleeper on a disk, if its program fell asleep, has not run since, and has no effect for a new node to carry out. */
  static storedOn(disk: LocalDisk): Sleeper | undefined {
    const { asleep } = disk.state
    const hasRun = disk.records.some(({ data }) => kindOf(data) !== RECORD_KINDS.start && kindOf(data) !== RECORD_KINDS.empty)
    return asleep === undefined || asleep.isBusy || hasRun ? undefined : new Sleeper(disk, asleep, { records: disk.records })
  }

  /** @param known - The records behind the checkpoint, or what the instance that has just been stopped knows. */
  constructor(
    disk: LocalDisk,
    mark: SleepMark,
    known: { readonly records?: readonly LogRecord[]; readonly outline?: Uint8Array; readonly sinceMs?: number },
  ) {
    const { host, memoryBytes, profile, program } = disk.state
    const { budget, leadMs, mailbox, nowMs, sinceMs, slices, wakeMs = 0 } = decodeHostState(host, profile.limits)
    const recorded = (known.records ?? []).map(({ data }) => decodeRecord(data))
    this.id = disk.id
    this.profile = profile
    this.#disk = disk
    this.#mark = mark
    this.outline = known.outline ?? new Uint8Array(Buffer.from(mark.outline, 'base64'))
    this.hasRunHere = known.outline !== undefined
    this.program = program
    this.note = mark.note
    this.isBusy = mark.isBusy
    this.#wakeMs = wakeMs
    this.#leadMs = leadMs
    this.#sinceMsAtStart = recorded.reduce(
      (most, each) => Math.max(most, ('sleptMs' in each && each.sleptMs) || 0),
      known.sinceMs ?? sinceMs,
    )
    const requestsWaiting = mailbox.held?.requests.length ?? 0
    const unused = { busyMs: 0, longestSliceMs: 0, dirtyTracking: undefined }
    this.#stats = { running: true, finished: false, slices, memoryBytes, budget, requestsWaiting, nowMs, ...unused }
  }

  get ended(): Promise<void> {
    return this.#ended.promise
  }

  /** It is read from the disk each time. */
  get module(): Uint8Array {
    return this.#disk.readModule()
  }

  /** How far the program's clock has gone on since its last slice. */
  get sinceMs(): number {
    const { hasTimeOfDay } = this.#mark
    if (this.#clock === undefined && !hasTimeOfDay) return Math.floor(this.#sinceMsAtStart)
    const clock = this.#clock ?? this.#newClock()
    // A step is only noted here. The program takes it when it wakes.
    if (hasTimeOfDay) clock.follow(() => true)
    return Math.max(0, Math.floor(clock.steadyMs - this.#stats.nowMs))
  }

  /** How long it is until the program's next timer. Undefined if the result of an effect may wake it before. */
  get wakesInMs(): number | undefined {
    if (this.profile.stoppedBy !== undefined) return Number.POSITIVE_INFINITY
    return this.isBusy ? undefined : this.#wakeMs - this.#stats.nowMs - this.sinceMs
  }

  /** Whether the program's clock would lose time if the node stopped without a checkpoint. */
  get isUnsaved(): boolean {
    return !this.#mark.hasTimeOfDay
  }

  stats(): WasmStats {
    return {
      ...this.#stats,
      running: this.#clock !== undefined,
      nowMs: this.#stats.nowMs + this.sinceMs - (this.#clock?.leadMs ?? this.#leadMs),
    }
  }

  attach(host: SleeperHost): void {
    this.#host = host
  }

  /** Lets the program's clock go on. @param leadMs - How long before its next timer the program is woken, so that the timer is on time. */
  start(leadMs: number): void {
    if (this.profile.stoppedBy !== undefined) return
    const clock = (this.#clock ??= this.#newClock())
    const followsSteps = this.#mark.hasTimeOfDay && Number.isFinite(this.#wakeMs)
    if (followsSteps) clock.follow(() => true)
    // A program that has just run here has taken each step that it can.
    const knownLeadMs = this.hasRunHere ? clock.leadMs : this.#leadMs
    const look = (): void => {
      const waitMs = this.#wakeMs - this.#stats.nowMs - this.sinceMs - leadMs
      clearTimeout(this.#timer)
      // Only the program knows which of its timers wait for a time of day.
      if (waitMs <= 0 || (followsSteps && Math.abs(clock.leadMs - knownLeadMs) >= STEP_MS)) return this.#host?.wake()
      if (this.isUnsaved && this.#timer !== undefined) this.#host?.append(sleepRecord(this.sinceMs))
      // The timer keeps the process alive, as the worker did.
      this.#timer = setTimeout(look, Math.min(waitMs, this.isUnsaved ? sleepStepMs(this.sinceMs) : TIMER_MS_MAX))
    }
    if (this.#host === undefined) return
    if (followsSteps) this.#steps ??= onClockStep(look)
    look()
  }

  /** Moves the checkpoint to the end of the log. No page has changed, so the program need not wake. */
  async *checkpoint(term: number, changes?: { readonly base: string }): AsyncGenerator<CheckpointPart> {
    const { id, state } = this.#disk
    if (changes === undefined || this.#host === undefined) {
      // Loading finds out whether the files are damaged, and then leaves the workload to a keeper.
      this.#host?.wake()
      throw damaged(id, 'its last checkpoint could not be read')
    }
    const index = this.#host.index()
    const host = encodeHostState({ ...decodeHostState(state.host, state.profile.limits), sinceMs: this.sinceMs })
    yield { kind: 'base', digest: changes.base }
    yield { kind: 'state', state: { ...state, host, index, term } }
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer)
    this.#steps?.[Symbol.dispose]()
    this.#ended.resolve()
  }

  #newClock(): ProgramClock {
    const clock = new ProgramClock(this.#stats.nowMs + this.#sinceMsAtStart, this.#leadMs)
    if (this.#mark.hasTimeOfDay && (!this.hasRunHere || this.profile.stoppedBy !== undefined)) clock.catchUp()
    return clock
  }
}
