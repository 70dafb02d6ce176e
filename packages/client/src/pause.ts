import { sleep } from '@dwcp/base'
import { type Clock, systemClock } from '@dwcp/interface'

const clock: Clock = {
  ...systemClock,
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs)
    return { [Symbol.dispose]: () => clearTimeout(timer) }
  },
}

/** Waits between two tries. No connection is open then, so with the timers of `systemClock` the process would end. */
export const pause = (delayMs: number, signal: AbortSignal | undefined): Promise<void> => sleep(clock, delayMs, signal)
