import * as v from 'valibot'
import { digestOf } from '../specs/modules.js'
import type { BackupSpec } from '../specs/spec.js'
import type { Store } from './store.js'

/** How the last backup or drill has ended. */
export interface Outcome {
  readonly time: string
  readonly place: string
  readonly id?: string | undefined
  /** Present if it has failed. */
  readonly error?: string | undefined
  /** The time of the last one that has succeeded. */
  readonly succeeded?: string | undefined
  /** The digest of the spec by which it was taken. */
  readonly spec?: string | undefined
}

/** The state of the backups or the drills of the whole cluster, or of one tenant. */
export interface BackupStats {
  readonly kind: 'backup' | 'drill'
  /** Empty for the whole cluster. */
  readonly tenant: string
  readonly hasFailed: boolean
  /** When the last one has succeeded, or 0. */
  readonly succeededMs: number
}

const Maybe = v.optional(v.string())
const Schema = v.object({ time: v.string(), place: v.string(), id: Maybe, error: Maybe, succeeded: Maybe, spec: Maybe })

export const outcomeKey = (kind: 'backup' | 'drill' | 'spec', name?: string): string => `backups/${kind}${name ? `/${name}` : ''}`

export function lastOutcome(store: Store, kind: 'backup' | 'drill' | 'spec', name?: string): Outcome | undefined {
  const stored = store.get(outcomeKey(kind, name))?.value
  return v.is(Schema, stored) ? stored : undefined
}

/** The last outcome of a spec, unless the spec has changed since. */
export function outcomeOf(store: Store, spec: BackupSpec): Outcome | undefined {
  const last = lastOutcome(store, 'spec', spec.name)
  return last?.spec === digestOf(JSON.stringify(spec)) ? last : undefined
}

export function backupStats(store: Store): readonly BackupStats[] {
  return store.under('backups/').flatMap(([key, { value }]) => {
    const [kind, tenant = ''] = key.split('/')
    if ((kind !== 'backup' && kind !== 'drill') || !v.is(Schema, value)) return []
    return [{ kind, tenant, hasFailed: value.error !== undefined, succeededMs: Date.parse(value.succeeded ?? '') || 0 }]
  })
}
