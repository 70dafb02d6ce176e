import * as v from 'valibot'
import { digestOf } from '../specs/modules.js'
import type { BackupSpec } from '../specs/spec.js'
import type { Rules } from '../tenants/rules.js'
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
  /** Where the last backup that has succeeded is, and at which record its audit log ends. */
  readonly written?: { readonly place: string; readonly jurisdiction?: string | undefined; readonly auditHead: string } | undefined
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
const written = v.optional(v.object({ place: v.string(), jurisdiction: Maybe, auditHead: v.string() }))
const Schema = v.object({ time: v.string(), place: v.string(), id: Maybe, error: Maybe, succeeded: Maybe, spec: Maybe, written })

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

/** The last outcome for the whole cluster, which has no tenant, and for each tenant. */
export function outcomesOf(store: Store, kind: 'backup' | 'drill'): readonly (readonly [tenant: string | undefined, Outcome])[] {
  return [...store.valuesUnder(outcomeKey(kind), Schema)].map(([rest, outcome]) => [rest.slice(1) || undefined, outcome])
}

export function backupStats(store: Store): readonly BackupStats[] {
  return (['backup', 'drill'] as const).flatMap((kind) =>
    outcomesOf(store, kind).map(([tenant = '', { error, succeeded = '' }]) => {
      return { kind, tenant, hasFailed: error !== undefined, succeededMs: Date.parse(succeeded) || 0 }
    }),
  )
}

/** Why a backup of one tenant, or of the whole cluster, may not be at a place or pass through it. */
export function whyNotBackedUpIn(
  rules: Rules,
  tenant: string | undefined,
  place: string,
  jurisdiction: string | undefined,
): string | undefined {
  const broken = rules.bound
    .filter(({ kind, name }) => tenant === undefined || tenant === (kind === 'tenant' ? name : rules.tenantOf(name)))
    .find(({ jurisdictions }) => !jurisdictions?.includes(jurisdiction ?? ''))
  const where = `${place} is in ${jurisdiction ?? 'no declared jurisdiction'}`
  return broken && `the ${broken.kind} ${broken.name} must stay in ${broken.jurisdictions?.join(' or ')}, and ${where}`
}
