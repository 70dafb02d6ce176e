import { disposable } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

/** A handshake takes about ten turns of the event loop at each end. */
const STEPS = 20

/**
 * A clock for the time limits of handshakes. It waits in steps, so a process that is too busy gets that many turns of its event loop. It
 * would otherwise give up the handshakes that keep it busy just before their end, and begin them again.
 */
export const patientClock = (clock: Clock): Clock => ({
  nowMs: () => clock.nowMs(),
  monotonicMs: () => clock.monotonicMs(),
  after(delayMs, callback) {
    const wait = (left: number): Disposable => clock.after(delayMs / STEPS, () => (left > 1 ? void (timer = wait(left - 1)) : callback()))
    let timer = wait(STEPS)
    return disposable(() => timer[Symbol.dispose]())
  },
})
