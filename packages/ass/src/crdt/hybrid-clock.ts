/** A stamp counts 1,024 ticks per millisecond since 1970, which a double holds exactly until the year 2248. */
const TICKS_PER_MS = 1024
/** A stamp that is further ahead of the wall clock shows that one of two clocks is wrong, or was. */
export const MAX_LEAD_MS = 10_000

export const timeMsOf = (stamp: number): number => Math.floor(stamp / TICKS_PER_MS)

/**
 * A hybrid logical clock: it follows the wall clock, but each stamp is later than all that it has given or observed. That holds only
 * within `MAX_LEAD_MS`, so that a wrong clock does not spread to other nodes and is forgotten once it is set right.
 */
export class HybridClock {
  readonly #now: () => number
  #latest = 0

  constructor(now: () => number) {
    this.#now = now
  }

  /** @param after - A stamp that the result must follow, however far ahead it is. */
  next(after = 0): number {
    const nowMs = Math.floor(this.#now())
    const isStale = timeMsOf(this.#latest) - nowMs > MAX_LEAD_MS
    this.#latest = Math.max(isStale ? 0 : this.#latest + 1, nowMs * TICKS_PER_MS)
    return Math.max(this.#latest, after + 1)
  }

  observe(stamp: number): void {
    if (this.leadMsOf(stamp) <= MAX_LEAD_MS) this.#latest = Math.max(this.#latest, stamp)
  }

  /** How far a stamp is ahead of the wall clock. */
  leadMsOf(stamp: number): number {
    return timeMsOf(stamp) - Math.floor(this.#now())
  }
}
