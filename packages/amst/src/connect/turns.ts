import { disposable, Semaphore } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

/** How many may run at once. A turn ends after `turnMs` at the latest, so that frozen peers do not hold up the dials to others. */
export interface TurnLimits {
  readonly atOnce: number
  readonly turnMs: number
}

/** Bounds steps of dials that would all finish late, or all time out, if many ran at once. The others wait in order. */
export class Turns {
  readonly #clock: Clock
  readonly #turnMs: number
  readonly #permits: Semaphore

  constructor(clock: Clock, { atOnce, turnMs }: TurnLimits) {
    this.#clock = clock
    this.#turnMs = turnMs
    this.#permits = new Semaphore(atOnce)
  }

  /** Waits for a turn, which lasts until the result is disposed of. @throws the signal's reason. */
  async take(signal: AbortSignal): Promise<Disposable> {
    const turn: Disposable = disposable(() => {
      late[Symbol.dispose]()
      this.#permits.release(turn)
    })
    const granted = this.#permits.acquire(turn, signal)
    if (!this.#permits.holders.has(turn)) await granted
    const late = this.#clock.after(this.#turnMs, () => turn[Symbol.dispose]())
    return turn
  }
}
