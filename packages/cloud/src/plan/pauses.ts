import { ageMsOf } from '@dwcp/base'
import type { PoolMachine } from '@dwcp/control'
import type { Backoff, Order } from './records.js'

type Pause = Pick<Backoff, 'failures' | 'untilMs'>

const FIRST_PAUSE_MS = 60_000
/** The longest pause. A type's failures are forgotten when its pause has been over for as long. */
const MAX_PAUSE_MS = 3_600_000
const NO_PAUSE: Pause = { failures: 0, untilMs: 0 }

/** A cloud sells out the spot machines of a type long before the others. */
const keyOf = ({ spot, type }: PoolMachine): string => (spot ? `${type} (spot)` : type)

/** How often a type of machine has lately failed to come, and until when it is not ordered. */
export function pauseOf(backoff: Backoff | undefined, machine: PoolMachine, nowMs: number): Pause {
  const pause = backoff?.types === undefined ? backoff : new Map(Object.entries(backoff.types)).get(keyOf(machine))
  // No pause has begun sooner than this before its end.
  return pause === undefined || ageMsOf(pause.untilMs - MAX_PAUSE_MS, nowMs) >= 2 * MAX_PAUSE_MS ? NO_PAUSE : pause
}

/** The pauses of a pool after one of its machines has come, or has been given up. */
export function nextBackoff(
  former: Backoff | undefined,
  { hasCome, order: { machine, sinceMs }, revision }: { readonly hasCome: boolean; readonly order: Order; readonly revision: number },
  nowMs: number,
): Backoff {
  const { failures, untilMs } = pauseOf(former, machine, nowMs)
  const longer = { failures: failures + 1, untilMs: nowMs + Math.min(FIRST_PAUSE_MS * 2 ** failures, MAX_PAUSE_MS) }
  // Machines that were ordered before the last pause have met the shortage that has caused it.
  const pause = hasCome ? NO_PAUSE : sinceMs < untilMs ? { failures, untilMs } : longer
  return { revision, ...pause, types: { ...former?.types, [keyOf(machine)]: pause } }
}
