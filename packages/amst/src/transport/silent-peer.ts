import { disposable } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import type { TcpSession } from '../session/session.js'

const PAUSE_MS = 250
/** Pings are counted and not the time, so that a pause of this process is not taken for one of the peer. */
const UNANSWERED_MAX = 4

/**
 * Destroys a session whose peer shows no sign of life for a second and four round trips, until this is disposed of. A frozen peer would
 * otherwise hold a `close` up for its whole limit. One that is slow, or is still receiving, gets that time.
 */
export function destroyWhenSilent(session: TcpSession, clock: Clock): Disposable {
  let timer: Disposable | undefined
  const ping = (unanswered: number, sinceMs: number): void => {
    const control = session.streams.control()
    const nowMs = clock.monotonicMs()
    const count = control !== undefined && control.probe() <= nowMs - sinceMs ? 0 : unanswered + 1
    if (count > UNANSWERED_MAX) session.destroy()
    else timer = clock.after(PAUSE_MS + (control?.stats().rttMs ?? 0), () => ping(count, nowMs))
  }
  timer = clock.after(PAUSE_MS, () => ping(0, clock.monotonicMs()))
  return disposable(() => timer?.[Symbol.dispose]())
}
