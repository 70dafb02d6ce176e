import { uptime } from 'node:os'
import { disposable } from '@dwcp/base'

/** A clock that differs from its host's by up to this much catches up or waits. A larger difference is a step. */
export const STEP_MS = 1000
/** `Date.now` has no fractions, so two clocks that agree can differ by this much. */
const ROUNDING_MS = 2
const LOOK_MS = 2000

/** For how long the host has been suspended, plus a constant. On Linux the uptime counts that time, and `performance.now` does not. */
const suspendedMs = (): number => uptime() * 1000 - performance.now()
const hostOffsetMs = (): number => Date.now() - performance.now()

/**
 * Keeps the two times of a program that reads the time of day. Its steady time counts what elapses, and its timers go by that. Its time of
 * day is the steady time minus a *lead*, which is 0 until a host's clock is set.
 */
export class ProgramClock {
  leadMs: number
  /** The steady time minus the host's monotonic time. */
  #offsetMs: number
  #suspendedMs = suspendedMs()

  constructor(steadyMs: number, leadMs: number) {
    this.leadMs = leadMs
    this.#offsetMs = steadyMs - performance.now()
  }

  get steadyMs(): number {
    return performance.now() + this.#offsetMs
  }

  /** How far the program's time of day is ahead of the host's. */
  get aheadMs(): number {
    return this.#offsetMs - this.leadMs - hostOffsetMs()
  }

  /** Counts the time in which no node ran the program. Only the time of day tells how long that was. */
  catchUp(): void {
    this.#offsetMs -= Math.min(0, this.aheadMs)
  }

  /** Brings the time of day to the host's. @param mayStep - Whether the lead may change. If not, a program that is ahead stays so. */
  follow(mayStep: () => boolean): void {
    let { aheadMs } = this
    if (Math.abs(aheadMs) > STEP_MS && mayStep()) {
      const formerMs = this.#suspendedMs
      this.#suspendedMs = suspendedMs()
      const missedMs = Math.min(-aheadMs, this.#suspendedMs - formerMs)
      if (missedMs > STEP_MS) this.#offsetMs += missedMs
      const leadMs = Math.round(this.leadMs + this.aheadMs)
      // Without a lead, the program's state and log are again those that 3.4.0 can read.
      this.leadMs = Math.abs(leadMs) < STEP_MS ? 0 : leadMs
      aheadMs = this.aheadMs
    }
    if (aheadMs < 0 || (aheadMs > ROUNDING_MS && aheadMs <= STEP_MS)) this.#offsetMs -= aheadMs
  }
}

const listeners = new Set<() => void>()
let watch: NodeJS.Timeout | undefined

/** Calls `listener` within two seconds of each step of the host's clock. All listeners of a thread share one timer. */
export function onClockStep(listener: () => void): Disposable {
  let knownMs = hostOffsetMs()
  const look = (): void => {
    const formerMs = knownMs
    knownMs = hostOffsetMs()
    if (Math.abs(knownMs - formerMs) > STEP_MS) for (const each of [...listeners]) each()
  }
  watch ??= setInterval(look, LOOK_MS).unref()
  listeners.add(listener)
  return disposable(() => {
    if (!listeners.delete(listener) || listeners.size > 0) return
    clearInterval(watch)
    watch = undefined
  })
}
