import { networkInterfaces } from 'node:os'
import { every } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'

const LOOK_MS = 2000
/** A shorter sleep ends no flow: a NAT keeps one for 30 s, and the last ping was at most 15 s before. */
const SLEEP_MS = 10_000

/**
 * Reports when this host's addresses change, and when it wakes. During a sleep the monotonic clock stands still on some systems and runs on
 * others, so both clocks are compared. A process that was stopped, or a clock that was set forward, counts as a sleep too.
 *
 * @param changed - Gets the addresses that the host has lost.
 */
export function watchHost(clock: Clock, changed: (lostHosts: readonly string[]) => void): Disposable {
  const look = () => ({ hosts: ownHosts(), wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() })
  let last = look()
  return every(clock, LOOK_MS, () => {
    const before = last
    const now = look()
    last = now
    const lost = before.hosts.filter((host) => !now.hosts.includes(host))
    const hasSlept = Math.max(now.wallMs - before.wallMs, now.monotonicMs - before.monotonicMs) > LOOK_MS + SLEEP_MS
    if (hasSlept || lost.length > 0 || now.hosts.length > before.hosts.length) changed(lost)
  })
}

/** Link-local addresses are left out, since one comes and goes with each container. */
function ownHosts(): readonly string[] {
  try {
    const all = Object.values(networkInterfaces()).flatMap((each) => each ?? [])
    return all.map(({ address }) => address).filter((host) => !/^fe[89ab].:/i.test(host))
  } catch {
    // A sandbox may forbid the call, as systemd does with RestrictAddressFamilies.
    return []
  }
}
