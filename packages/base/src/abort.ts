import type { Clock } from '@dwcp/interface'

const NOT_LISTENING: Disposable = { [Symbol.dispose]: () => undefined }

/** Calls `listener` once when `signal` aborts, at once if it has aborted already. Dispose of the result to stop listening. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): Disposable {
  if (signal === undefined) return NOT_LISTENING
  if (signal.aborted) listener()
  else signal.addEventListener('abort', listener, { once: true })
  return { [Symbol.dispose]: () => signal.removeEventListener('abort', listener) }
}

/** Settles like `promise`, or rejects with the reason of `signal` if that aborts first. */
export function unlessAborted<T>(signal: AbortSignal | undefined, promise: Promise<T>): Promise<T> {
  if (signal === undefined) return promise
  return new Promise<T>((resolve, reject) => {
    const listener = onAbort(signal, () => reject(signal.reason))
    void promise.then(resolve, reject).then(() => listener[Symbol.dispose]())
  })
}

/** Waits a while for `work`. @returns undefined if it fails, or takes longer than `withinMs`. */
export async function unlessLate<T>(clock: Clock, withinMs: number, work: Promise<T>): Promise<T | undefined> {
  using late = new LinkedAbort().abortAfter(clock, withinMs, () => undefined)
  return await unlessAborted(late.signal, work).catch(() => undefined)
}

/**
 * A controller that also aborts when one of `signals` does, until it is disposed of. `AbortSignal.any` would leave a weak reference in each
 * of them for as long as they live, and some live as long as the node.
 */
export class LinkedAbort extends AbortController implements Disposable {
  readonly #signals: readonly AbortSignal[]
  readonly #follow = (): void => this.abort(this.#signals.find((signal) => signal.aborted)?.reason)
  #timer: Disposable | undefined

  constructor(...signals: readonly (AbortSignal | undefined)[]) {
    super()
    this.#signals = signals.filter((signal) => signal !== undefined)
    for (const signal of this.#signals) {
      if (signal.aborted) this.#follow()
      signal.addEventListener('abort', this.#follow)
    }
  }

  /** Also aborts after `delayMs`, with the error that `reason` makes. A further call replaces the time limit. */
  abortAfter(clock: Clock, delayMs: number, reason: () => unknown): this {
    this.#timer?.[Symbol.dispose]()
    this.#timer = clock.after(delayMs, () => this.abort(reason()))
    return this
  }

  /** As `abortAfter`, for a transfer. @returns its `onProgress`, with which the time begins anew whenever more bytes have arrived. */
  abortIfStalled(clock: Clock, delayMs: number, reason: () => unknown): (progress: { readonly ackedBytes: number }) => void {
    let furthestBytes = 0
    this.abortAfter(clock, delayMs, reason)
    // Bytes that are sent again do not count. Otherwise a transfer that never gets through would go on for ever.
    return ({ ackedBytes }) => {
      if (ackedBytes > furthestBytes) this.abortAfter(clock, delayMs, reason)
      furthestBytes = Math.max(furthestBytes, ackedBytes)
    }
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]()
    for (const signal of this.#signals) signal.removeEventListener('abort', this.#follow)
  }
}
