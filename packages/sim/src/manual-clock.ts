import type { Clock } from '@dwcp/interface'

interface Timer {
  readonly atMs: number
  readonly callback: () => void
}

/** A clock that moves only when a test says so. Timers fire in the order of their times, and then in the order in which they were set. */
export class ManualClock implements Clock {
  readonly #timers = new Set<Timer>()
  #nowMs: number

  constructor(nowMs: number = 1_000_000) {
    this.#nowMs = nowMs
  }

  /** How many timers wait. */
  get timers(): number {
    return this.#timers.size
  }

  nowMs(): number {
    return this.#nowMs
  }

  monotonicMs(): number {
    return this.#nowMs
  }

  after(delayMs: number, callback: () => void): Disposable {
    const timer = { atMs: this.#nowMs + Math.max(0, delayMs), callback }
    this.#timers.add(timer)
    return { [Symbol.dispose]: () => void this.#timers.delete(timer) }
  }

  /** Goes to the next timer and calls it. Returns false if there is none up to `limitMs`. */
  next(limitMs: number): boolean {
    let first: Timer | undefined
    for (const timer of this.#timers) if (first === undefined || timer.atMs < first.atMs) first = timer
    if (first === undefined || first.atMs > limitMs) return false
    this.goTo(first.atMs)
    this.#timers.delete(first)
    first.callback()
    return true
  }

  /** Goes forward to a time without calling timers. */
  goTo(atMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, atMs)
  }

  /** Lets time pass. Each timer fires at its own time. */
  pass(byMs: number): void {
    const endMs = this.#nowMs + byMs
    while (this.next(endMs));
    this.goTo(endMs)
  }

  /** Like {@link ManualClock.pass}, and the code that awaits a timer runs before the next one fires. */
  async advance(byMs: number): Promise<void> {
    const endMs = this.#nowMs + byMs
    do await settled()
    while (this.next(endMs))
    this.goTo(endMs)
    await settled()
  }

  /** Sets the clock forward or back at once. The timers that are due fire at the new time. */
  jump(byMs: number): void {
    this.#nowMs += byMs
    this.pass(0)
  }
}

/** Resolves when all code has run that needs no timer. */
export const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))
