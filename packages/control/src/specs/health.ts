import { millisecondsIn, type WorkloadSpec } from './spec.js'

/** The `health` of a spec, with the defaults filled in. */
interface HealthRules {
  /** What is checked, such as `the method ready`. Without it, the calls are compared. */
  readonly check: string | undefined
  readonly timeoutMs: number
  readonly graceMs: number
  readonly pauseMs: number
  /** For how long a release is watched, and for how long at most while it has too few calls. */
  readonly watchMs: number
  readonly watchMsMax: number
}

/** With fewer calls than this, only gross failures show. */
export const ENOUGH_CALLS = 100
const DAY_MS = 86_400_000

export function healthRulesOf({ health = {}, upgradePause = '2s' }: WorkloadSpec<string>): HealthRules {
  const { grace = '3s', method, port, timeout = '2s', watch } = health
  const watchMs = millisecondsIn(watch ?? '10min')
  return {
    check: method !== undefined ? `the method ${method}` : port !== undefined ? `the port ${port}` : undefined,
    timeoutMs: millisecondsIn(timeout),
    graceMs: millisecondsIn(grace),
    pauseMs: millisecondsIn(upgradePause),
    watchMs,
    watchMsMax: watch === undefined ? DAY_MS : watchMs,
  }
}
