import TinyQueue from 'tinyqueue'

interface Event {
  readonly atMs: number
  readonly order: number
  readonly run: () => void
}

/** The simulated time and its events. Of two that are due at the same time, the one that was scheduled first comes first. */
export class Timeline {
  /** A binary heap, because a thousand nodes have tens of thousands of events waiting. */
  readonly #events = new TinyQueue<Event>([], (one, other) => one.atMs - other.atMs || one.order - other.order)
  #scheduled = 0
  #nowMs = 0

  /** The simulated milliseconds since the world was created. */
  get nowMs(): number {
    return this.#nowMs
  }

  /** When the next event is due; Infinity if there is none. */
  get nextMs(): number {
    return this.#events.peek()?.atMs ?? Infinity
  }

  after(delayMs: number, run: () => void): void {
    if (!(delayMs >= 0)) throw new RangeError(`A delay is at least 0 ms, not ${delayMs}`)
    this.#events.push({ atMs: this.#nowMs + delayMs, order: this.#scheduled++, run })
  }

  /** Advances the time to `atMs`, but not past the next event. */
  idle(atMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, Math.min(atMs, this.nextMs))
  }

  /** Advances the time to the next event and runs it. @returns false if there is none. */
  step(): boolean {
    const next = this.#events.pop()
    if (next === undefined) return false
    this.#nowMs = next.atMs
    next.run()
    return true
  }
}
