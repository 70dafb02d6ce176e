import { disposable, onAbort } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

/** How many may run at once. A turn ends after `turnMs` at the latest, so that frozen peers do not hold up the dials to others. */
export interface TurnLimits {
  readonly atOnce: number
  readonly turnMs: number
}

/** Bounds steps of dials that would all finish late, or all time out, if many ran at once. The others wait in order. */
export class Turns {
  readonly #clock: Clock
  readonly #limits: TurnLimits
  readonly #waiting = new Set<PromiseWithResolvers<void>>()
  #running = 0

  constructor(clock: Clock, limits: TurnLimits) {
    this.#clock = clock
    this.#limits = limits
  }

  /** Waits for a turn, which lasts until the result is disposed of. @throws the signal's reason. */
  async take(signal: AbortSignal): Promise<Disposable> {
    if (this.#running < this.#limits.atOnce) this.#running += 1
    else {
      const waiter = Promise.withResolvers<void>()
      this.#waiting.add(waiter)
      using _abort = onAbort(signal, () => this.#waiting.delete(waiter) && waiter.reject(signal.reason))
      await waiter.promise
    }
    const turn = disposable(() => {
      late[Symbol.dispose]()
      this.#pass()
    })
    const late = this.#clock.after(this.#limits.turnMs, () => turn[Symbol.dispose]())
    return turn
  }

  #pass(): void {
    const [next] = this.#waiting
    if (next === undefined) this.#running -= 1
    else if (this.#waiting.delete(next)) next.resolve()
  }
}
