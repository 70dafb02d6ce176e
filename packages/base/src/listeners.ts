import { type Logger, silentLogger } from '@dwcp/interface'
import { disposable } from './disposable.js'
import { asError } from './error-text.js'

/** The listeners of one event, which are called synchronously. One that is added during an event hears only of later ones. */
export class Listeners<Arguments extends readonly unknown[]> {
  readonly #onError: ((error: unknown) => void) | undefined
  /** It is replaced and never changed, so that `emit` needs no copy. */
  #entries: readonly { readonly listener: (...values: Arguments) => void; isActive: boolean }[] = []

  /** @param onError - Gets what a listener throws, and the other listeners are still called. Without it, `emit` throws. */
  constructor(onError?: (error: unknown) => void) {
    this.#onError = onError
  }

  get size(): number {
    return this.#entries.length
  }

  /** A function that is added twice is called once. */
  add(listener: (...values: Arguments) => void): Disposable {
    const entry = this.#entries.find((other) => other.listener === listener) ?? { listener, isActive: false }
    if (!entry.isActive) this.#entries = [...this.#entries, entry]
    entry.isActive = true
    return disposable(() => {
      entry.isActive = false
      this.#entries = this.#entries.filter((other) => other !== entry)
    })
  }

  emit(...values: Arguments): void {
    for (const { listener, isActive } of this.#entries) {
      try {
        if (isActive) listener(...values)
      } catch (error) {
        if (this.#onError === undefined) throw error
        this.#onError(error)
      }
    }
  }
}

/**
 * Reports what an application's callback has thrown, where no call of the application can fail with it. Without a logger it becomes a
 * warning of the process, which Node prints.
 */
export function reportThrown(
  logger: Logger,
  fields: Readonly<Record<string, unknown>> & { readonly error: unknown },
  message: string,
): void {
  const { stack, message: reason } = asError(fields.error)
  if (logger.error === silentLogger.error) process.emitWarning(message, { type: 'DwcpWarning', detail: stack ?? reason })
  else logger.error(fields, message)
}
