import type { Clock } from '@dwcp/interface'
import { disposable } from '../disposable.js'
import { DEFERRAL_MS_MAX } from '../failover-limits.js'

/** A timer that is later than this shows a stall. The timers of Windows and macOS are coarser than those of Linux, but well within it. */
const LATE_MS = 100
/** A process counts as starved for this long after a stall, so that it has read what arrived meanwhile. */
const STARVED_MS = 1000
/** A handshake takes about ten turns of the event loop at each end. */
const STEPS = 20

/** Measures for how long something has been silent while this process could have heard it. */
export interface Stopwatch {
  /** The time since the start or the last `reset`, without stalls. */
  readonly elapsedMs: number
  /** The same time with the stalls, and with what `reset` was given. */
  readonly wholeMs: number
  /** False while the process is starved, until the silence has lasted {@link DEFERRAL_MS_MAX} with the stalls before the latest. */
  readonly mayJudge: boolean
  /** @param earlierMs - For how long another detector has already found this silence. The verdict is put off that much less. */
  reset(earlierMs?: number): void
  /** Whether so much time has elapsed, and the process may judge. */
  hasReached(limitMs: number): boolean
}

/**
 * A clock that leaves out the time in which this process stood still: it was suspended, busy, or waiting for a core. Each detector of
 * failures measures with one, so that it blames nobody else for that time.
 *
 * It has no timer of its own, and learns of a stall when a timer that was set through it is late. So set the detector's tick with `after`:
 * a stall then counts as at most one tick. Instances share nothing, and a reading costs as much as the instance has timers.
 */
export class OwnTime implements Clock {
  readonly #clock: Clock
  readonly #timers = new Set<{ readonly dueMs: number }>()
  /** The last reading of the given clock. */
  #readMs = Number.NEGATIVE_INFINITY
  #stalledMs = 0
  /** When the latest stall began. */
  #stalledAtMs = 0
  #starvedUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether the process has stalled within the last second. */
  get isStarved(): boolean {
    return this.#read() < this.#starvedUntilMs
  }

  /** The sum of all stalls. */
  get stalledMs(): number {
    this.#read()
    return this.#stalledMs
  }

  nowMs(): number {
    return this.#clock.nowMs()
  }

  monotonicMs(): number {
    return this.#read() - this.#stalledMs
  }

  /** Fires when a timer of the given clock would. For a time limit, use {@link patientClock}. */
  after(delayMs: number, callback: () => void): Disposable {
    const due = { dueMs: this.#read() + Math.max(0, delayMs) }
    this.#timers.add(due)
    const forget = (): void => {
      this.#read()
      this.#timers.delete(due)
    }
    const timer = this.#clock.after(delayMs, () => {
      forget()
      callback()
    })
    return disposable(() => {
      forget()
      timer[Symbol.dispose]()
    })
  }

  stopwatch(): Stopwatch {
    let startMs = this.#read()
    let silentSinceMs = startMs
    let stalledBeforeMs = this.#stalledMs
    const elapsedMs = (): number => this.#read() - startMs - (this.#stalledMs - stalledBeforeMs)
    const mayJudge = (): boolean => !this.isStarved || this.#stalledAtMs - silentSinceMs >= DEFERRAL_MS_MAX
    const wholeMs = (): number => this.#read() - silentSinceMs
    return {
      get wholeMs() {
        return wholeMs()
      },
      get elapsedMs() {
        return elapsedMs()
      },
      get mayJudge() {
        return mayJudge()
      },
      reset: (earlierMs = 0) => {
        startMs = this.#read()
        silentSinceMs = startMs - earlierMs
        stalledBeforeMs = this.#stalledMs
      },
      hasReached: (limitMs) => elapsedMs() >= limitMs && mayJudge(),
    }
  }

  /** Any reading notices a stall, since a message or another timer may come before the timer that is late. */
  #read(): number {
    const nowMs = this.#clock.monotonicMs()
    let dueMs = Number.POSITIVE_INFINITY
    for (const timer of this.#timers) dueMs = Math.min(dueMs, timer.dueMs)
    if (nowMs - dueMs > LATE_MS) {
      this.#stalledMs += nowMs - Math.max(dueMs, this.#readMs)
      this.#stalledAtMs = dueMs
      this.#starvedUntilMs = nowMs + STARVED_MS
    }
    this.#readMs = nowMs
    return nowMs
  }
}

/**
 * A clock for time limits, each of which ends when a {@link Stopwatch} has reached it. It waits in 20 steps, so a process that is too busy
 * gets that many turns of its event loop. It would otherwise give up the work that keeps it busy just before its end, and begin it again.
 */
export const patientClock = (clock: Clock): Clock => ({
  nowMs: () => clock.nowMs(),
  monotonicMs: () => clock.monotonicMs(),
  after(delayMs, callback) {
    const time = new OwnTime(clock)
    const waited = time.stopwatch()
    const stepMs = Math.max(1, delayMs / STEPS)
    const wait = (): Disposable => {
      const leftMs = Math.ceil(delayMs - waited.elapsedMs)
      return time.after(leftMs > 0 ? Math.min(leftMs, stepMs) : stepMs, () =>
        waited.hasReached(delayMs) ? callback() : void (timer = wait()),
      )
    }
    let timer = wait()
    return disposable(() => timer[Symbol.dispose]())
  },
})
