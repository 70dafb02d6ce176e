import { Deferred, disposable, onAbort } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

/** A handshake takes some milliseconds of processor time at each end. Many at once would all finish late, or all time out. */
const AT_ONCE = 8
/** A turn ends after this time at the latest, so that frozen peers do not hold up the dials to others. */
const TURN_MS = 2000

/** Bounds the TLS handshakes that one transport has begun. The others wait in order. */
export class HandshakeTurns {
  readonly #clock: Clock
  readonly #waiting = new Set<Deferred>()
  #running = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Waits for a turn, which lasts until the result is disposed of. @throws the signal's reason. */
  async take(signal: AbortSignal): Promise<Disposable> {
    if (this.#running < AT_ONCE) this.#running += 1
    else {
      const waiter = new Deferred()
      this.#waiting.add(waiter)
      using _abort = onAbort(signal, () => this.#waiting.delete(waiter) && waiter.reject(signal.reason))
      await waiter.promise
    }
    const turn = disposable(() => {
      late[Symbol.dispose]()
      this.#pass()
    })
    const late = this.#clock.after(TURN_MS, () => turn[Symbol.dispose]())
    return turn
  }

  #pass(): void {
    const [next] = this.#waiting
    if (next === undefined) this.#running -= 1
    else if (this.#waiting.delete(next)) next.resolve()
  }
}
