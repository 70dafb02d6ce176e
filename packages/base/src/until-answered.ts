import { type Clock, isDwcpError } from '@dwcp/interface'
import { sleep } from './sleep.js'

/** When and for how long {@link untilAnswered} asks again. */
export interface Repeating {
  readonly clock: Clock
  readonly pauseMs: number
  /** Ends a pause, and with it the repetition. */
  readonly signal: AbortSignal
  /** Whether an error is worth another attempt. By default, one that calls itself retryable is. */
  readonly mayPass?: (error: unknown) => boolean
  readonly onRetry?: (error: unknown, attempt: number) => void
}

const isRetryable = (error: unknown): boolean => isDwcpError(error) && error.retryable

/** Repeats `ask` while it fails with an error that may pass. @throws any other error, or `signal.reason` */
export async function untilAnswered<T>(
  ask: () => Promise<T>,
  { clock, mayPass = isRetryable, onRetry, pauseMs, signal }: Repeating,
): Promise<T> {
  // Ends with an answer, an error that lasts, or the signal.
  for (let attempt = 0; ; attempt++) {
    try {
      return await ask()
    } catch (error) {
      if (!mayPass(error)) throw error
      onRetry?.(error, attempt)
    }
    await sleep(clock, pauseMs, signal)
  }
}
