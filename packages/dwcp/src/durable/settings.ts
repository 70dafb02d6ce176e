import { type DurableSettings, durableSettings } from '@dwcp/migration/durable'
import * as v from 'valibot'
import { type Needs, NeedsSchema } from '../fleet/fleet-messages.js'
import { NO_NEEDS } from '../fleet/room.js'
import type { DurableOptions } from '../workloads/durable-types.js'

/** The needs are stored with the settings, so that they hold after a restart or a take-over too. @throws RangeError */
export function settingsFor(options: DurableOptions, needs: Needs): DurableSettings {
  return durableSettings({ ...options, note: JSON.stringify(needs) })
}

export function needsIn(settings: DurableSettings | undefined): Needs {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), NeedsSchema), settings?.note)
  return result.success ? result.output : NO_NEEDS
}
