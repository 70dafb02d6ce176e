import { systemClock } from '@dwcp/interface'
import { HANG_MS } from './failover-limits.js'
import { OwnTime } from './host/own-time.js'
import { SharedAbort } from './shared-abort.js'
import { every } from './sleep.js'

const TICK_MS = 1_000

interface HangWatchOptions {
  /** Asks for a sign of life. It is called each second, unless the last call is still open. A rejection is no sign of life. */
  readonly ask: () => Promise<unknown>
  /** Makes the error of what waits while it hangs. */
  readonly reason: () => Error
  /** Called when it begins to hang, and when it answers again. */
  readonly onChange: () => void
  /** Whether it may be waiting for this process. Such time does not count. */
  readonly isExcused?: () => boolean
  /** @defaultValue {@link HANG_MS} */
  readonly limitMs?: number
}

/** Tells when something has not answered for too long. A process that was suspended or is starved blames nobody for that. */
export class HangWatch implements Disposable {
  readonly #options: HangWatchOptions
  readonly #time = new OwnTime(systemClock)
  readonly #silence = this.#time.stopwatch()
  readonly #ticks: Disposable
  #hang = new SharedAbort()
  #question: 'answered' | 'open' | 'failed' | 'disposed' = 'answered'
  /** How much of the silence does not count. */
  #excusedMs = 0

  constructor(options: HangWatchOptions) {
    this.#options = options
    this.#ticks = every(this.#time, TICK_MS, () => this.#tick())
  }

  /** Aborts when it hangs. Once it has answered again, this is a new signal. */
  get signal(): AbortSignal {
    return this.#hang.signal
  }

  /** Notes a sign of life that has come in another way than by `ask`. */
  heard(): void {
    this.#silence.reset()
    this.#excusedMs = 0
    if (!this.signal.aborted || this.#question === 'disposed') return
    this.#hang = new SharedAbort()
    this.#options.onChange()
  }

  [Symbol.dispose](): void {
    this.#question = 'disposed'
    this.#ticks[Symbol.dispose]()
  }

  #tick(): void {
    const { isExcused, limitMs = HANG_MS, onChange, reason } = this.#options
    if (this.#question === 'answered') this.#silence.reset()
    else if (isExcused?.()) this.#excusedMs += TICK_MS
    if (this.#question !== 'open') void this.#ask()
    if (!this.#silence.hasReached(limitMs + this.#excusedMs) || this.signal.aborted) return
    this.#hang.abort(reason())
    onChange()
  }

  async #ask(): Promise<void> {
    this.#question = 'open'
    const outcome = await this.#options.ask().then(
      () => 'answered' as const,
      () => 'failed' as const,
    )
    if (this.#question !== 'open') return
    this.#question = outcome
    if (outcome === 'answered') this.heard()
  }
}
