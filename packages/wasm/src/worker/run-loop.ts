import { CLOCK_TOLERANCE_MS } from '@dwcp/base'
import type { CpuShare } from './cpu-share.js'
import type { Program } from './program.js'
import { onClockStep, ProgramClock, STEP_MS } from './program-clock.js'

export interface RunLoopOptions {
  readonly sliceMs: number
  readonly tickMs: number
  readonly budget: number
  /** How much time had passed on the program's clock since its last slice, on the node that it came from. */
  readonly sinceMs: number
  readonly share?: CpuShare
  /** Whether `sinceMs` was measured until now, so that the time of day has nothing to add to it. */
  readonly isMeasured?: boolean
  /** Whether the program's time of day may step with its host's. */
  mayStep(this: void): boolean
  /** Is called before the first slice with another lead. */
  onStep(): void
  /** Runs one slice of the program. */
  readonly slice: (nowMs: number, budget: number) => void
  onFinished(): void
  onTrapped(error: unknown): void
}

/** A program that leaves requests unreceived sleeps no longer than this, since their arrival will not wake it again. */
const UNRECEIVED_MS = 100
const MAX_BUDGET = 2 ** 31 - 1
const MAX_GROWTH = 4
const MAX_THROTTLE = 0.99
/** Timers are no finer than this. Shorter pauses add up first. */
const MIN_PAUSE_MS = 1
/** The longest delay of `setTimeout`, which has 31 bits. */
const MAX_WAIT_MS = 2 ** 31 - 1

/**
 * Runs a program slice by slice and returns to the event loop after each, so that a message waits for one slice at most.
 * An idle program costs nothing but a timer. Time stands still for the program while it is stopped, unless its clock is the
 * time of day.
 */
export class RunLoop {
  readonly #program: Program
  readonly #options: RunLoopOptions
  #running = false
  #trapped = false
  #isHeld = false
  #budget: number
  #throttleRatio = 0
  #pauseDueMs = 0
  /** A clock that has the time of day goes on while the program is stopped. */
  #clock: ProgramClock | undefined
  #steps: Disposable | undefined
  #sinceMs: number
  #immediate: NodeJS.Immediate | undefined
  #timer: NodeJS.Timeout | undefined
  busyMs = 0
  longestSliceMs = 0

  constructor(program: Program, options: RunLoopOptions) {
    this.#program = program
    this.#options = options
    this.#budget = options.budget
    this.#sinceMs = options.sinceMs
    if (options.isMeasured && program.hasTimeOfDay) this.#clock = new ProgramClock(this.nowMs, program.leadMs)
  }

  get running(): boolean {
    return this.#running
  }
  get budget(): number {
    return this.#budget
  }
  get nowMs(): number {
    return this.#program.nowMs + this.sinceMs
  }
  /** How much time has passed on the program's clock since its last slice. */
  get sinceMs(): number {
    return this.#running && this.#clock ? Math.max(0, this.#clock.steadyMs - this.#program.nowMs) : this.#sinceMs
  }
  get timeOfDayMs(): number {
    return this.nowMs - (this.#clock ?? this.#program).leadMs
  }
  /** How far the program's time of day is ahead of the host's, if that is too much and it cannot be set back now. */
  get aheadMs(): number | undefined {
    const aheadMs = this.#running && this.#program.hasTimeOfDay ? (this.#clock?.aheadMs ?? 0) : 0
    return aheadMs > CLOCK_TOLERANCE_MS && !this.#options.mayStep() ? Math.round(aheadMs) : undefined
  }

  start(): void {
    if (this.#running || this.#program.finished || this.#trapped) return
    const { hasTimeOfDay, leadMs } = this.#program
    if (this.#clock === undefined || !hasTimeOfDay) {
      this.#clock = new ProgramClock(this.nowMs, leadMs)
      if (hasTimeOfDay) this.#clock.catchUp()
    }
    this.#running = true
    if (hasTimeOfDay) this.#steps = onClockStep(() => this.review())
    this.#schedule()
  }

  /** Call this when the host's clock has been set, or the program may now follow it. */
  review(): void {
    if (this.#running && this.#immediate === undefined && this.#pauseDueMs < MIN_PAUSE_MS) this.hold(this.#isHeld)
  }

  stop(): void {
    if (!this.#running) return
    this.#sinceMs = this.sinceMs
    this.#running = false
    this.#steps?.[Symbol.dispose]()
    this.#unschedule()
  }

  /** Call this when a request has come. An idle program then runs at once; one that pauses because of the throttle does not. */
  onRequest(): void {
    if (this.#running && this.#immediate === undefined && this.#pauseDueMs < MIN_PAUSE_MS) this.#runSoon()
  }

  /** Runs the slice that is due at once, if one is. @returns whether the program then waits for a request or a time. */
  runDue(): boolean {
    if (this.#immediate !== undefined) this.#runSlice()
    return this.isIdle
  }

  get isIdle(): boolean {
    return this.#running && this.#immediate === undefined && this.#throttleRatio === 0 && this.#pauseDueMs < MIN_PAUSE_MS
  }

  /** @param ratio - Share of its running time that the program gives up, 0..1. */
  throttle(ratio: number): void {
    this.#throttleRatio = Math.min(MAX_THROTTLE, Math.max(0, ratio))
    if (this.#throttleRatio > 0) return
    this.#pauseDueMs = 0
    if (this.#running && this.#program.more) this.#runSoon()
  }

  /** Runs no slices while it is held. The program's clock goes on. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld
    this.#unschedule()
    if (this.#running) this.#schedule()
  }

  readonly #runSlice = (): void => {
    this.#unschedule()
    const clock = this.#clock
    if (!this.#running || this.#isHeld || clock === undefined) return
    const startedMs = performance.now()
    try {
      if (this.#program.hasTimeOfDay) clock.follow(this.#options.mayStep)
      if (clock.leadMs !== this.#program.leadMs) {
        this.#program.leadMs = clock.leadMs
        this.#options.onStep()
      }
      this.#options.slice(Math.max(this.#program.nowMs, clock.steadyMs), this.#budget)
    } catch (error) {
      this.#trapped = true
      this.stop()
      this.#options.onTrapped(error)
      return
    }
    const tookMs = performance.now() - startedMs
    this.busyMs += tookMs
    this.longestSliceMs = Math.max(this.longestSliceMs, tookMs)
    this.#adapt(tookMs)
    if (this.#throttleRatio > 0) this.#pauseDueMs += (tookMs * this.#throttleRatio) / (1 - this.#throttleRatio)
    const owedMs = this.#options.share?.spend(tookMs) ?? 0
    if (owedMs > 0) this.#pauseDueMs = Math.max(this.#pauseDueMs, owedMs)
    if (this.#program.finished) {
      this.stop()
      this.#options.onFinished()
    } else this.#schedule()
  }

  /** Whether the program has a step to take. One that cannot is not woken, since the host's clock may be right again by its next slice. */
  #hasStep(): boolean {
    return this.#program.hasTimeOfDay && Math.abs(this.#clock?.aheadMs ?? 0) > STEP_MS && this.#options.mayStep()
  }

  /**
   * Adapts the budget to how long the slice took. A program that had nothing to do does not show how long its units take, unless the
   * slice was too long.
   */
  #adapt(tookMs: number): void {
    const { sliceMs } = this.#options
    if (!this.#program.more && tookMs < sliceMs) return
    const factor = Math.min(MAX_GROWTH, sliceMs / Math.max(tookMs, sliceMs / MAX_GROWTH))
    this.#budget = Math.min(MAX_BUDGET, Math.max(1, Math.floor(this.#budget * factor)))
  }

  #schedule(): void {
    if (this.#pauseDueMs >= MIN_PAUSE_MS) return this.#pause()
    const { clientRequests, hasReceived, more, wakeMs } = this.#program
    const hasRequests = clientRequests.unreceived > 0
    if (more || clientRequests.hasArrivals || (hasRequests && hasReceived) || this.#hasStep()) return this.#runSoon()
    const askedMs = wakeMs === undefined ? this.#options.tickMs - this.sinceMs : wakeMs - this.nowMs
    const waitMs = hasRequests ? Math.min(askedMs, UNRECEIVED_MS) : askedMs
    if (waitMs === Number.POSITIVE_INFINITY) return
    this.#timer = setTimeout(this.#runSlice, Math.min(Math.max(waitMs, 0), MAX_WAIT_MS))
  }

  #pause(): void {
    const startedMs = performance.now()
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      this.#pauseDueMs = Math.max(-this.#options.sliceMs, this.#pauseDueMs - (performance.now() - startedMs))
      this.#schedule()
    }, this.#pauseDueMs)
  }

  #runSoon(): void {
    this.#unschedule()
    this.#immediate = setImmediate(this.#runSlice)
  }

  #unschedule(): void {
    if (this.#immediate !== undefined) clearImmediate(this.#immediate)
    clearTimeout(this.#timer)
    this.#immediate = undefined
    this.#timer = undefined
  }
}
