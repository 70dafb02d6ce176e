import { millisecondsIn, type WorkloadSpec } from './spec.js'

/** The `health` of a spec, with the defaults filled in. */
interface HealthRules {
  /** What is checked, such as `the method ready`. Without it, the calls are compared. */
  readonly check: string | undefined
  readonly timeoutMs: number
  readonly graceMs: number
  /** How long the check may fail before it has passed once. */
  readonly startMs: number
  readonly pauseMs: number
  /** For how long a release is watched, and for how long at most while it has too few calls. */
  readonly watchMs: number
  readonly watchMsMax: number
}

/** With fewer calls than this, only gross failures show. */
export const ENOUGH_CALLS = 100
const DAY_MS = 86_400_000

const known = new WeakMap<WorkloadSpec, HealthRules>()

/** Each plan asks this several times for each workload, so a spec is read once. */
export function healthRulesOf(spec: WorkloadSpec): HealthRules {
  const rules = known.get(spec) ?? readRules(spec)
  known.set(spec, rules)
  return rules
}

function readRules({ health = {}, image, upgradePause }: WorkloadSpec): HealthRules {
  const { grace = '3s', method, port, start = image === undefined ? '0s' : '5min', timeout = '2s', watch } = health
  const startMs = millisecondsIn(start)
  const afterStartMs = millisecondsIn(watch ?? '10min')
  const watchMs = afterStartMs === 0 ? 0 : startMs + afterStartMs
  return {
    check: method !== undefined ? `the method ${method}` : port !== undefined ? `the port ${port}` : undefined,
    timeoutMs: millisecondsIn(timeout),
    graceMs: millisecondsIn(grace),
    startMs,
    // Without a port, nothing says when a guest has booted.
    pauseMs: millisecondsIn(upgradePause ?? (image !== undefined && port === undefined ? '30s' : '2s')),
    watchMs,
    watchMsMax: watch === undefined ? DAY_MS : watchMs,
  }
}
