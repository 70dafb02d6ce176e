import type { Clock } from '@dwcp/interface'

/**
 * The time that commands are stamped with: milliseconds since the group began, by monotonic clocks. The time of day could be set, which
 * would end leases too early or never. Each member counts on from the last command that it has applied.
 */
export class LogClock {
  readonly #clock: Clock
  #lastMs = 0
  /** The group's time minus this member's monotonic clock. */
  #offsetMs: number

  constructor(clock: Clock) {
    this.#clock = clock
    this.#offsetMs = -clock.monotonicMs()
  }

  nowMs(): number {
    return Math.floor(this.#clock.monotonicMs() + this.#offsetMs)
  }

  /** Sets the clock by the time of the last applied command. */
  adjust(timeMs: number, isLeader: boolean): void {
    if (timeMs === this.#lastMs) return
    this.#lastMs = timeMs
    const aheadMs = timeMs - this.#clock.monotonicMs()
    // A leader applies its own commands some time after it stamped them. If it followed them, its clock would fall behind with each.
    this.#offsetMs = isLeader ? Math.max(this.#offsetMs, aheadMs) : aheadMs
  }
}
