import { SharedAbort } from './abort.js'

/** How long a disk, a QEMU or a worker may give no answer before it counts as failed. A slow one answers sooner. */
export const HANG_MS = 10_000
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

/** Tells when something has not answered for too long. It counts ticks, so that a process which was suspended blames nobody. */
export class HangWatch implements Disposable {
  readonly #options: HangWatchOptions
  readonly #timer: NodeJS.Timeout
  #hang = new SharedAbort()
  #question: 'answered' | 'open' | 'failed' | 'disposed' = 'answered'
  #silentMs = 0

  constructor(options: HangWatchOptions) {
    this.#options = options
    this.#timer = setInterval(() => this.#tick(), TICK_MS).unref()
  }

  /** Aborts when it hangs. Once it has answered again, this is a new signal. */
  get signal(): AbortSignal {
    return this.#hang.signal
  }

  /** Notes a sign of life that has come in another way than by `ask`. */
  heard(): void {
    this.#silentMs = 0
    if (!this.signal.aborted || this.#question === 'disposed') return
    this.#hang = new SharedAbort()
    this.#options.onChange()
  }

  [Symbol.dispose](): void {
    this.#question = 'disposed'
    clearInterval(this.#timer)
  }

  #tick(): void {
    const { isExcused, limitMs = HANG_MS, onChange, reason } = this.#options
    if (this.#question !== 'answered' && !isExcused?.()) this.#silentMs += TICK_MS
    if (this.#question !== 'open') void this.#ask()
    if (this.#silentMs < limitMs || this.signal.aborted) return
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
