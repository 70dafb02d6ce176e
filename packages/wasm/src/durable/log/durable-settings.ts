import { messageOf } from '@dwcp/base'
import { durableSettings, Positive, SettingsSchema } from '@dwcp/base/durable'
import { Name } from '@dwcp/base/moves'
import type { DurableSettings, StoppedBy, WorkloadManifest } from '@dwcp/interface'
import * as v from 'valibot'
import { unsupported } from '../../errors.js'
import type { MailboxLimits } from '../../worker/client-requests.js'

/** What each checkpoint says about a durable workload. Only `stoppedBy` and `earlier` ever change. */
export interface Profile {
  readonly life: string
  readonly settings: DurableSettings
  /** The limits of the first node. A replay under other limits could differ. */
  readonly limits: MailboxLimits
  readonly stoppedBy?: StoppedBy | undefined
  /** Names the sources of the last classes without migrations that it has run. Nodes of 3.3.0 and before drop it. */
  readonly earlier?: readonly string[] | undefined
}

export const ProfileSchema: v.GenericSchema<unknown, Profile> = v.object({
  life: Name,
  settings: SettingsSchema,
  limits: v.object({ maxClients: Positive, maxRequestBytes: Positive, maxReplyBytes: Positive, maxMailboxBytes: Positive }),
  stoppedBy: v.optional(v.picklist(['order', 'spec'])),
  earlier: v.optional(v.array(Name)),
})

/** What a manifest requires of the target of a durable workload. A node that does not know these entries refuses the workload. */
export function requirementsOf(profile: Profile): Readonly<Record<string, string>> {
  const { note, ...settings } = profile.settings
  return { durable: JSON.stringify({ ...profile, settings }), note, ...(profile.stoppedBy && { stopped: profile.stoppedBy }) }
}

/** @throws `ERR_MIGRATION_UNSUPPORTED` */
export function profileOf({ requires }: WorkloadManifest): Profile {
  try {
    const profile = v.parse(ProfileSchema, JSON.parse(requires['durable'] ?? ''))
    return { ...profile, settings: durableSettings({ ...profile.settings, note: requires['note'] ?? '' }) }
  } catch (error) {
    throw unsupported(`its durable settings cannot be read (${messageOf(error)})`)
  }
}

/** The settings of an arriving workload, or undefined if it is not durable. @throws `ERR_MIGRATION_UNSUPPORTED` */
export function settingsOf(manifest: WorkloadManifest): DurableSettings | undefined {
  return manifest.requires['durable'] === undefined ? undefined : profileOf(manifest).settings
}
