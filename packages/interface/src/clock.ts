/** The source of time. A simulator passes its own one, so that the same code runs in simulated time. */
export interface Clock {
  /** Milliseconds since the Unix epoch; may jump. */
  nowMs(): number
  /** Milliseconds since an arbitrary origin; never goes back, finer than a millisecond. */
  monotonicMs(): number
  /** Calls `callback` once, `delayMs` from now, unless disposed before. The timer does not keep a process alive. */
  after(delayMs: number, callback: () => void): Disposable
}

/** Node fires a longer timer at once. This is 24 days. */
const LONGEST_TIMER_MS = 2 ** 31 - 1

/** The clock of this host. */
export const systemClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, Math.min(Math.max(0, delayMs), LONGEST_TIMER_MS))
    // In a browser it is a number.
    if (typeof timer === 'object') timer.unref()
    return { [Symbol.dispose]: () => clearTimeout(timer) }
  },
}

/** The source of random numbers: a seeded generator if a decision depends on it. */
export interface Random {
  /** A uniform integer in [0, 2^32). */
  uint32(): number
}
