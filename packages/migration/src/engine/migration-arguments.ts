import { checkFunction, checkNumber, checkObject, checkPositive, checkSignal, TIMER_MS_MAX, withoutUndefined } from '@dwcp/base'
import { MIGRATION_LIMITS, type MigrationLimits } from './migration-context.js'
import type { MigrateOptions } from './migration-report.js'

const UNBOUNDED = { min: 0, max: Number.POSITIVE_INFINITY }

/** Fills in the limits that are not given. @throws TypeError, RangeError */
export function resolveLimits(given: Partial<MigrationLimits> = {}): Required<MigrationLimits> {
  checkObject('limits', given)
  const limits = { ...MIGRATION_LIMITS, ...withoutUndefined(given) }
  for (const name of ['prepareTimeoutMs', 'stallTimeoutMs', 'standbyMs'] as const)
    checkPositive(`limits.${name}`, limits[name], { max: TIMER_MS_MAX })
  checkNumber('limits.partingTimeoutMs', limits.partingTimeoutMs, { min: 0, max: TIMER_MS_MAX })
  for (const name of ['idleTimeoutMs', 'maxFrameBytes'] as const) checkPositive(`limits.${name}`, limits[name], UNBOUNDED)
  for (const name of ['maxArrivals', 'maxStandbys', 'standbySpareBytes', 'queueBytes'] as const)
    checkNumber(`limits.${name}`, limits[name], UNBOUNDED)
  return limits
}

/** Checks the options of a migration, as `migrate` does. @throws TypeError, RangeError */
export function checkMigrateOptions(options: MigrateOptions): void {
  checkObject('options', options)
  checkNumber('downtimeMs', options.downtimeMs ?? 0, UNBOUNDED)
  checkNumber('maxRounds', options.maxRounds ?? 0, UNBOUNDED)
  checkSignal(options.signal)
  if (options.onProgress) checkFunction('onProgress', options.onProgress)
}
