import type { Clock } from '@dwcp/interface'
import { LinkedAbort, unlessAborted } from './abort.js'

/** Wakes every caller that waits for the next notification. */
export class Notifier {
  #wake: () => void = () => undefined
  #fired: Promise<void> = Promise.resolve()
  #isAwaited = false

  /** Resolves at the next {@link Notifier.notify}. */
  wait(): Promise<void> {
    if (!this.#isAwaited) {
      this.#isAwaited = true
      this.#fired = new Promise((resolve) => {
        this.#wake = resolve
      })
    }
    return this.#fired
  }

  /** Resolves when `condition` holds, which is tested at each notification, or after `withinMs`, or when `signal` aborts. */
  async until(condition: () => boolean, clock: Clock, withinMs: number, signal?: AbortSignal): Promise<void> {
    using late = new LinkedAbort(signal).abortAfter(clock, withinMs, () => undefined)
    while (!condition() && !late.signal.aborted) await unlessAborted(late.signal, this.wait()).catch(() => undefined)
  }

  notify(): void {
    this.#isAwaited = false
    this.#wake()
  }
}
