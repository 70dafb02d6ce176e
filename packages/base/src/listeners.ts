import { type Logger, silentLogger } from '@dwcp/interface'
import { completeLogger } from './complete-logger.js'
import { disposable } from './disposable.js'
import { asError } from './error-text.js'

/** The listeners of one event, which are called synchronously. One that is added during an event hears only of later ones. */
export class Listeners<Arguments extends readonly unknown[]> {
  readonly #onError: ((error: unknown) => void) | undefined
  /** It is replaced and never changed, so that `emit` needs no copy. */
  #entries: readonly { readonly listener: (...values: Arguments) => void; isActive: boolean }[] = []

  /** @param onError - Gets what a listener throws or rejects with, and the other listeners are still called. Without it, `emit` throws. */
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
      if (!isActive) continue
      if (this.#onError === undefined) listener(...values)
      else callListener(() => listener(...values), this.#onError)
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

/** Calls a listener of the application. It may be async, and Node would end the process for a rejection that nobody handles. */
export function callListener(call: () => unknown, onError: (error: unknown) => void): void {
  try {
    const result = call()
    if (typeof result === 'object' && result !== null && 'then' in result) Promise.resolve(result).catch(onError)
  } catch (error) {
    onError(error)
  }
}

/** Returns a listener that reports what the given one throws or rejects with, as {@link reportThrown} does. */
export function guarded<Arguments extends readonly unknown[]>(
  logger: Logger,
  name: string,
  listener: ((...values: Arguments) => unknown) | undefined,
): (...values: Arguments) => void {
  const report = (error: unknown): void => reportThrown(logger, { error }, `${name} has thrown`)
  return (...values) => callListener(() => listener?.(...values), report)
}

/** Returns a logger with all levels, whose faults become warnings of the process. */
export function guardedLogger(given: Logger | undefined): Logger {
  const complete = completeLogger(given)
  const logger = { ...silentLogger }
  for (const level of ['debug', 'info', 'warn', 'error'] as const)
    if (complete[level] !== silentLogger[level])
      logger[level] = guarded(silentLogger, 'the logger', (...line: Parameters<Logger['info']>) => complete[level](...line))
  return logger
}
