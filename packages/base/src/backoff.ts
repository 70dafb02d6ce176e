import { type Clock, type Random, systemClock } from '@dwcp/interface/internal'
import { sleepUntilAborted } from './sleep.js'

export interface BackoffOptions {
  readonly firstMs: number
  readonly maxMs: number
  readonly clock?: Clock
  readonly random?: Random
}

/**
 * Waits between attempts. The pause doubles up to a limit. Each is shortened at random by up to half, so that many callers do not retry at
 * once.
 */
export class Backoff {
  readonly #options: BackoffOptions
  #nextMs: number
  #wake: () => void = () => undefined

  constructor(options: BackoffOptions) {
    this.#options = options
    this.#nextMs = options.firstMs
  }

  /** Resolves after the pause, or at {@link Backoff.reset}. */
  async pause(): Promise<void> {
    const { clock = systemClock, maxMs, random } = this.#options
    const chance = random ? random.uint32() / 2 ** 32 : Math.random()
    const pauseMs = this.#nextMs * (0.5 + chance / 2)
    this.#nextMs = Math.min(maxMs, this.#nextMs * 2)
    const woken = new AbortController()
    this.#wake = () => woken.abort()
    await sleepUntilAborted(clock, pauseMs, woken.signal)
  }

  /** Ends a running pause at once, and begins again with the shortest one. */
  reset(): void {
    this.#nextMs = this.#options.firstMs
    this.#wake()
  }
}
