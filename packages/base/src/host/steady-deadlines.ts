import type { Clock } from '@dwcp/interface'

/** Tells when stored things have expired. Each time of day is read once, so a clock that is set afterwards ends nothing early or late. */
export class SteadyDeadlines {
  readonly #clock: Clock
  readonly #keptMs: number
  readonly #endsMs = new WeakMap<object, number>()

  /** @param keptMs - How long each thing is kept. */
  constructor(clock: Clock, keptMs: number) {
    this.#clock = clock
    this.#keptMs = keptMs
  }

  hasExpired(thing: object, sinceMs: number): boolean {
    const nowMs = this.#clock.monotonicMs()
    const endMs = this.#endsMs.get(thing) ?? nowMs + this.#keptMs - Math.max(0, this.#clock.nowMs() - sinceMs)
    // What is too old at first sight is not noted, since this process may have begun with a wrong clock.
    if (nowMs <= endMs) this.#endsMs.set(thing, endMs)
    return nowMs > endMs
  }
}
