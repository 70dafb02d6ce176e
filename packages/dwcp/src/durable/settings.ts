import type { Group } from '@dwcp/acp'
import { failoverWarning } from '@dwcp/base'
import { durableSettings } from '@dwcp/base/durable'
import type { Logger, WorkloadId } from '@dwcp/interface'
import type { DurableSettings } from '@dwcp/migration/durable'
import * as v from 'valibot'
import { type Needs, NeedsSchema } from '../fleet/fleet-messages.js'
import { NO_NEEDS } from '../fleet/room.js'
import type { DurableOptions } from '../workloads/durable-types.js'

/** The needs are stored with the settings, so that they hold after a restart or a take-over too. @throws RangeError */
export function settingsFor(options: DurableOptions, needs: Needs): DurableSettings {
  return durableSettings({ ...withStoredNames(options), note: JSON.stringify(needs) })
}

/** Disks and other nodes know `failoverAfterMs` by its first name. @throws RangeError */
export function withStoredNames({ failoverAfterMs, ...options }: DurableOptions): DurableOptions {
  if (failoverAfterMs === undefined) return options
  if (options.takeOverMs !== undefined) throw new RangeError('takeOverMs is the stored name of failoverAfterMs: give only one')
  return { ...options, takeOverMs: failoverAfterMs }
}

export function warnOfFailover(logger: Logger, workload: WorkloadId, { takeOverMs }: DurableSettings): void {
  const warning = failoverWarning(takeOverMs)
  if (warning !== undefined) logger.warn({ workload }, warning)
}

/** How many replicas a workload gets for which nobody has named a number. */
export const defaultReplicas = (group: Group | undefined): number => ((group?.status().members.incoming.length ?? 0) >= 3 ? 1 : 0)

export function needsIn(settings: DurableSettings | undefined): Needs {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), NeedsSchema), settings?.note)
  return result.success ? result.output : NO_NEEDS
}
