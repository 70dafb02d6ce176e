import { unlessAborted, untilAnswered } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import { RETRY_MS } from '../limits.js'

/** Repeats a call of ownership for as long as its outcome is unknown. @throws `closing.reason` */
export const untilKnown = <T>(clock: Clock, closing: AbortSignal, ask: () => Promise<T>): Promise<T> =>
  untilAnswered(() => unlessAborted(closing, ask()), { clock, pauseMs: RETRY_MS, signal: closing })
