import { abortError } from './system-error.js'
import { Handle, type Thread } from './thread.js'

type Callback = (...values: unknown[]) => void

interface TimerOptions {
  readonly signal?: AbortSignal
  readonly ref?: boolean
}

/** Node's `Timeout`, or without a delay its `Immediate`. */
export class Timer {
  readonly #thread: Thread
  readonly #handle: Handle
  readonly #delayMs: number | undefined
  readonly #repeats: boolean
  #callback: (() => void) | undefined
  /** Counts its starts. What an earlier one has scheduled does nothing. */
  #run = 0

  constructor(thread: Thread, delayMs: number | undefined, callback: () => void, repeats = false) {
    this.#thread = thread
    this.#handle = new Handle(thread)
    this.#delayMs = delayMs
    this.#callback = callback
    this.#repeats = repeats
    this.refresh()
  }

  refresh(): this {
    if (this.#callback === undefined) return this
    const thread = this.#thread
    const run = ++this.#run
    const fire = (): void => {
      if (run !== this.#run) return
      if (this.#delayMs !== undefined) thread.host.counts.timers++
      if (this.#repeats) this.refresh()
      else this.#handle.set(false)
      this.#callback?.()
    }
    this.#handle.set(true)
    if (this.#delayMs === undefined) thread.post('immediate', fire)
    else thread.simulation.after(thread.owedMs + this.#delayMs, () => run === this.#run && thread.post('timer', fire))
    return this
  }

  close(): void {
    this.#run++
    this.#callback = undefined
    this.#handle.set(false)
  }

  ref(): this {
    this.#handle.setRef(true)
    return this
  }

  unref(): this {
    this.#handle.setRef(false)
    return this
  }

  hasRef(): boolean {
    return this.#handle.hasRef
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

const delayOf = (ms = 1): number => (ms >= 1 && ms < 2 ** 31 ? Math.trunc(ms) : 1)
const clear = (timer?: Timer): void => timer?.close()
const bound = (callback: Callback, values: unknown[]): (() => void) => (values.length === 0 ? callback : () => callback(...values))

/** `node:timers`, whose functions are globals too. */
export function timersOf(thread: Thread): object {
  return {
    setTimeout: (callback: Callback, ms?: number, ...values: unknown[]) => new Timer(thread, delayOf(ms), bound(callback, values)),
    setInterval: (callback: Callback, ms?: number, ...values: unknown[]) => new Timer(thread, delayOf(ms), bound(callback, values), true),
    setImmediate: (callback: Callback, ...values: unknown[]) => new Timer(thread, undefined, bound(callback, values)),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  }
}

/** `node:timers/promises` */
export function timerPromisesOf(thread: Thread): object {
  const wait = (delayMs: number | undefined, value: unknown, { ref = true, signal }: TimerOptions = {}): Promise<unknown> =>
    new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(abortError(signal))
      const abort = (): void => {
        timer.close()
        if (signal) reject(abortError(signal))
      }
      const timer = new Timer(thread, delayMs, () => {
        signal?.removeEventListener('abort', abort)
        resolve(value)
      })
      if (!ref) timer.unref()
      signal?.addEventListener('abort', abort, { once: true })
    })
  return {
    setTimeout: (ms?: number, value?: unknown, options?: TimerOptions) => wait(delayOf(ms), value, options),
    setImmediate: (value?: unknown, options?: TimerOptions) => wait(undefined, value, options),
  }
}
