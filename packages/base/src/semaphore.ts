import { onAbort } from './abort.js'

/** Limits how many hold a permit at the same time. The others wait in the order in which they have asked. */
export class Semaphore<Holder extends object = object> {
  readonly #limitFor: (next: Holder) => number
  readonly #holders = new Set<Holder>()
  readonly #waiting = new Map<Holder, () => void>()

  /** @param limit - The number of permits, or a function that gives it for the next in line. Call `admit` when its result has risen. */
  constructor(limit: number | ((next: Holder) => number)) {
    this.#limitFor = typeof limit === 'number' ? () => limit : limit
  }

  /** Those that have a permit, oldest first. One that need not wait is among them as soon as `acquire` returns. */
  get holders(): ReadonlySet<Holder> {
    return this.#holders
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  /** Resolves when `holder` has a permit. @throws `signal.reason` if it has to wait, and the signal aborts first. */
  async acquire(holder: Holder, signal?: AbortSignal): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiting.set(holder, resolve)
    this.admit()
    using _abort = onAbort(signal, () => {
      if (!this.#waiting.delete(holder)) return
      reject(signal?.reason)
      this.admit()
    })
    await promise
  }

  /** Passes on the permit of `holder`, if that has one. */
  release(holder: Holder): void {
    this.#holders.delete(holder)
    this.admit()
  }

  /** Gives out the permits that are free. */
  admit(): void {
    for (const [next, grant] of this.#waiting) {
      if (this.#holders.size >= this.#limitFor(next)) return
      this.#waiting.delete(next)
      this.#holders.add(next)
      grant()
    }
  }
}
