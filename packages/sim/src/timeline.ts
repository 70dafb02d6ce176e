interface Event {
  readonly atMs: number
  readonly order: number
  readonly run: () => void
}

const isBefore = (one: Event, other: Event): boolean => one.atMs < other.atMs || (one.atMs === other.atMs && one.order < other.order)

/** The simulated time and its events. Of two that are due at the same time, the one that was scheduled first comes first. */
export class Timeline {
  /** A binary heap, because a thousand nodes have tens of thousands of events waiting. */
  readonly #events: Event[] = []
  #scheduled = 0
  #nowMs = 0

  /** The simulated milliseconds since the world was created. */
  get nowMs(): number {
    return this.#nowMs
  }

  /** When the next event is due; Infinity if there is none. */
  get nextMs(): number {
    return this.#events[0]?.atMs ?? Infinity
  }

  after(delayMs: number, run: () => void): void {
    if (!(delayMs >= 0)) throw new RangeError(`A delay is at least 0 ms, not ${delayMs}`)
    this.#rise({ atMs: this.#nowMs + delayMs, order: this.#scheduled++, run }, this.#events.length)
  }

  /** Advances the time to `atMs`, but not past the next event. */
  idle(atMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, Math.min(atMs, this.nextMs))
  }

  /** Advances the time to the next event and runs it. @returns false if there is none. */
  step(): boolean {
    const next = this.#events[0]
    const last = this.#events.pop()
    if (next === undefined || last === undefined) return false
    if (last !== next) this.#rise(last, this.#sinkRoot())
    this.#nowMs = next.atMs
    next.run()
    return true
  }

  /** Puts an event at a free leaf, or above it as far as it belongs. */
  #rise(event: Event, leaf: number): void {
    let at = leaf
    for (; at > 0; at = (at - 1) >> 1) {
      const parent = this.#events[(at - 1) >> 1]
      if (parent === undefined || isBefore(parent, event)) break
      this.#events[at] = parent
    }
    this.#events[at] = event
  }

  /** Fills the free root from below, and returns the leaf that becomes free. */
  #sinkRoot(): number {
    let at = 0
    for (let left = this.#events[1]; left !== undefined; left = this.#events[2 * at + 1]) {
      const right = this.#events[2 * at + 2]
      const child = right !== undefined && isBefore(right, left) ? right : left
      this.#events[at] = child
      at = 2 * at + (child === left ? 1 : 2)
    }
    return at
  }
}
