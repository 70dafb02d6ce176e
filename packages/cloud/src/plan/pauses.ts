import { ageMsOf } from '@dwcp/base'
import type { PoolMachine } from '@dwcp/control'
import type { Backoff } from './records.js'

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
  { hasCome, machine, revision }: { readonly hasCome: boolean; readonly machine: PoolMachine; readonly revision: number },
  nowMs: number,
): Backoff {
  const failures = pauseOf(former, machine, nowMs).failures + 1
  const pause = hasCome ? NO_PAUSE : { failures, untilMs: nowMs + Math.min(FIRST_PAUSE_MS * 2 ** (failures - 1), MAX_PAUSE_MS) }
  return { revision, ...pause, types: { ...former?.types, [keyOf(machine)]: pause } }
}
