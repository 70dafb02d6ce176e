/** A stamp counts 1,024 ticks per millisecond since 1970, which a double holds exactly until the year 2248. */
const TICKS_PER_MS = 1024

export const timeMsOf = (stamp: number): number => Math.floor(stamp / TICKS_PER_MS)

/** A hybrid logical clock: it follows the wall clock, but each stamp is later than all that it has given or observed. */
export class HybridClock {
  readonly #now: () => number
  #latest = 0

  constructor(now: () => number) {
    this.#now = now
  }

  next(): number {
    this.#latest = Math.max(this.#latest + 1, Math.floor(this.#now()) * TICKS_PER_MS)
    return this.#latest
  }

  observe(stamp: number): void {
    this.#latest = Math.max(this.#latest, stamp)
  }
}
