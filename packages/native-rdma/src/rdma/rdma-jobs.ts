import type { Addon, NativeHandle } from '../addon/addon.js'
import { checkInteger, checkOptions } from '../addon/check-arguments.js'
import { rdmaError } from '../addon/errors.js'

/** What ends a wait early. @public */
export interface RdmaWaitOptions {
  readonly signal?: AbortSignal
  /** @defaultValue 30 s, and no limit for `receive` */
  readonly timeoutMs?: number
}

export const TIMEOUT_MS = 30_000
const TIMEOUT_MS_MAX = 2 ** 31 - 1
/** A small operation on one host takes less time than waking the event loop, so its end is polled for. */
const POLL_US = 50
/** After so many polled waits, one goes through the event loop, which would starve otherwise. */
const POLLS_IN_A_ROW = 64

export function checkWait(options: RdmaWaitOptions): void {
  checkOptions(options)
  const { signal, timeoutMs } = options
  if (timeoutMs !== undefined) checkInteger('timeoutMs', timeoutMs, 1, TIMEOUT_MS_MAX)
  signal?.throwIfAborted()
}

/** Calls `giveUp` when the signal aborts or the time is over. @returns the function that ends the watch. */
export function watch(what: string, { signal, timeoutMs }: RdmaWaitOptions, giveUp: (reason: unknown) => void): () => void {
  const onAbort = (): void => giveUp(signal?.reason)
  const onTimeout = (): void => giveUp(rdmaError('ERR_NATIVE_TIMEOUT', `${what} has not ended within ${timeoutMs} ms`))
  const timer = timeoutMs === undefined ? undefined : setTimeout(onTimeout, timeoutMs)
  signal?.addEventListener('abort', onAbort)
  return () => {
    clearTimeout(timer)
    signal?.removeEventListener('abort', onAbort)
  }
}

/** The jobs of one endpoint that the progress thread has not finished yet. */
export class Jobs {
  readonly #addon: Addon
  readonly #endpoint: NativeHandle<'endpoint'>
  readonly #waiting = new Map<number, (error: number) => void>()
  #last = 0
  #polls = 0

  constructor(addon: Addon, endpoint: NativeHandle<'endpoint'>) {
    this.#addon = addon
    this.#endpoint = endpoint
  }

  nextNumber(): number {
    return ++this.#last
  }

  expect(job: number, finish: (error: number) => void): void {
    this.#waiting.set(job, finish)
  }

  forget(job: number): void {
    this.#waiting.delete(job)
  }

  /** How long the next wait may poll, in microseconds. */
  patienceUs(): number {
    this.#polls += 1
    return this.#polls > POLLS_IN_A_ROW ? 0 : POLL_US
  }

  /** Waits a moment for the only job. */
  poll(): void {
    const patienceUs = this.#waiting.size === 1 ? this.patienceUs() : 0
    if (patienceUs > 0) this.take(patienceUs)
  }

  /** Without patience, the call must come from the event loop. */
  take(patienceUs = 0): void {
    if (patienceUs === 0) this.#polls = 0
    const finished = this.#addon.fabricTakeFinished(this.#endpoint, patienceUs)
    for (let at = 0; at < finished.length; at += 2) {
      const job = finished[at] ?? 0
      const finish = this.#waiting.get(job)
      this.#waiting.delete(job)
      finish?.(finished[at + 1] ?? 0)
    }
  }
}
