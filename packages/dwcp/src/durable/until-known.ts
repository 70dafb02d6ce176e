import { sleep, unlessAborted } from '@dwcp/base'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { RETRY_MS } from '../limits.js'

/** Repeats a call of ownership for as long as its outcome is unknown. @throws `closing.reason` */
export async function untilKnown<T>(clock: Clock, closing: AbortSignal, ask: () => Promise<T>): Promise<T> {
  // Repeats until ownership has answered, or this node closes.
  for (;;) {
    try {
      return await unlessAborted(closing, ask())
    } catch (error) {
      if (!isDwcpError(error) || !error.retryable) throw error
    }
    await sleep(clock, RETRY_MS, closing)
  }
}
