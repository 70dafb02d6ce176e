import type { DurableSettings } from '@dwcp/interface'
import * as v from 'valibot'
import { FAILOVER_AFTER_MS } from '../failover-limits.js'
import { Count } from '../moves/parser.js'

export const Positive: v.GenericSchema<number> = v.pipe(v.number(), v.finite(), v.gtValue(0))
const Settings = v.object({
  replicas: v.optional(Count, 0),
  takeOverMs: v.optional(Positive, FAILOVER_AFTER_MS),
  whenFewer: v.optional(v.picklist(['go on', 'wait']), 'go on'),
  replayMs: v.optional(Positive, 1000),
  logBytes: v.optional(Positive, 64 << 20),
  note: v.optional(v.pipe(v.string(), v.maxLength(1024)), ''),
})

export const SettingsSchema: v.GenericSchema<unknown, DurableSettings> = Settings

/** Fills in the defaults. Throws RangeError for a setting that is unknown or out of range. */
export function durableSettings(given: Partial<DurableSettings> = {}): DurableSettings {
  const result = v.safeParse(v.strictObject(Settings.entries), given)
  if (result.success) return result.output
  const [issue] = result.issues
  throw new RangeError(`the durable setting ${v.getDotPath(issue)} is refused. ${issue.message}`)
}
