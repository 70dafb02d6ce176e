import type { LastBackup } from '@dwcp/core'
import type { TransactionStep } from '@dwcp/core/consensus'
import * as v from 'valibot'
import type { StoredSpec } from '../plan/plan-types.js'
import { digestOf } from '../specs/modules.js'
import { type BackupSpec, millisecondsIn } from '../specs/spec.js'
import type { Rules } from '../tenants/rules.js'
import { isAtRevision, LIVE, putLive, type Store } from './store.js'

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
  /** If a spec has taken it: the time of the last one that has succeeded without a spec. */
  readonly succeededManually?: string | undefined
  /** Where the last backup that has succeeded is, and at which record its audit log ends. */
  readonly written?: { readonly place: string; readonly jurisdiction?: string | undefined; readonly auditHead: string } | undefined
  /** Why that backup lacks the key of the cluster's authority, and whether it was given a passphrase for it. */
  readonly withoutAuthority?: { readonly why: string; readonly wasWanted: boolean } | undefined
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

/** The state of the backups of one spec. */
export interface ScheduleStats extends Pick<BackupStats, 'hasFailed' | 'succeededMs'> {
  readonly name: string
}

interface Schedule {
  readonly spec: BackupSpec
  readonly last: Outcome | undefined
  /** Whether a whole interval has passed without the next backup, as when one hangs or its node is gone. */
  readonly isOverdue: boolean
}

/** A backup may always take this long, however short its interval is. */
const OVERDUE_MS = 3_600_000

/** A transaction has at most 128 steps. */
const STEPS_MAX = 100

const Maybe = v.optional(v.string())
const written = v.optional(v.object({ place: v.string(), jurisdiction: Maybe, auditHead: v.string() }))
const Schema = v.object({
  time: v.string(),
  place: v.string(),
  id: Maybe,
  error: Maybe,
  succeeded: Maybe,
  succeededManually: Maybe,
  spec: Maybe,
  written,
  withoutAuthority: v.optional(v.object({ why: v.string(), wasWanted: v.boolean() })),
})

export const outcomeKey = (kind: 'backup' | 'drill' | 'spec', name?: string): string => `backups/${kind}${name ? `/${name}` : ''}`

export function lastOutcome(store: Store, kind: 'backup' | 'drill' | 'spec', name?: string): Outcome | undefined {
  const stored = store.get(outcomeKey(kind, name))?.value
  return v.is(Schema, stored) ? stored : undefined
}

/** Where the last one that has succeeded is. The `place` of an outcome is that of the last attempt, which may have failed. */
export const placeOfSuccess = (last: Outcome | undefined): string | undefined =>
  last?.error === undefined ? last?.place : last.written?.place

/** The steps that store how a backup or a drill has ended, for its tenant or the cluster, and for its spec unless that `isGone`. */
export function outcomeSteps(
  store: Store,
  of: {
    readonly kind: 'backup' | 'drill'
    readonly tenant: string | undefined
    readonly spec: BackupSpec | undefined
    readonly isGone?: boolean
  },
  ended: Outcome,
  replaces: (former: Outcome | undefined) => boolean = () => true,
): readonly TransactionStep[] {
  const { isGone, kind, spec, tenant } = of
  const put = (key: string, former: Outcome | undefined): readonly TransactionStep[] => {
    const manual = spec && former?.spec === undefined && { succeededManually: former?.succeeded }
    const outcome = { ...former, id: undefined, error: undefined, ...ended, spec: spec && digestOf(JSON.stringify(spec)), ...manual }
    return replaces(former) ? [putLive(key, outcome)] : []
  }
  // What was deleted meanwhile gets no outcome.
  const hasOwner = tenant === undefined || kind === 'drill' || store.get(`specs/tenant/${tenant}`) !== undefined
  return [
    ...(hasOwner ? put(outcomeKey(kind, tenant), lastOutcome(store, kind, tenant)) : []),
    ...(spec && !isGone ? put(outcomeKey('spec', spec.name), outcomeOf(store, spec)) : []),
  ]
}

/** Below this, each ordered backup has a note from its start until its outcome is stored. */
export const BEGUN = 'backups/begun/'

/** A backup that has no outcome yet. */
export interface Begun extends Pick<Outcome, 'place' | 'time'> {
  readonly node: string
  readonly who: string
  readonly tenant?: string | undefined
  readonly schedule?: string | undefined
}

const BegunSchema = v.object({ time: v.string(), place: v.string(), node: v.string(), who: v.string(), tenant: Maybe, schedule: Maybe })

export const begunBackups = (store: Store): ReadonlyMap<string, Begun> => store.valuesUnder(BEGUN, BegunSchema)

/** Below this, each workload has the newest backup that holds it. Older versions neither read nor delete these keys. */
export const LAST_BACKUPS = 'backups/workload/'
const LastBackupSchema = v.object({
  id: v.string(),
  time: v.string(),
  place: v.string(),
  node: v.string(),
  damage: v.optional(v.object({ next: Maybe })),
})

export function lastBackupOf(store: Store, workload: string): LastBackup | undefined {
  const stored = store.get(LAST_BACKUPS + workload)?.value
  return v.is(LastBackupSchema, stored) ? stored : undefined
}

/** Notes a complete backup as the newest of each of its workloads. */
export async function noteBackup(store: Store, { id, node, place, time }: LastBackup, workloads: readonly string[]): Promise<void> {
  // While it was uploaded, a later one may have been written to another place.
  const isNewest = (workload: string): boolean => {
    const lastMs = Date.parse(lastBackupOf(store, workload)?.time ?? '')
    return !(lastMs > Date.parse(time) && lastMs <= store.clock.nowMs())
  }
  const steps = workloads.filter(isNewest).map((workload) => putLive(LAST_BACKUPS + workload, { id, time, place, node }))
  while (steps.length > 0) {
    const batch = steps.splice(0, STEPS_MAX)
    await store.use(undefined, (kv, options) => kv.txn(batch, options))
  }
}

/** Notes that a restore has found the backup damaged which is advised for a workload, so that the advice names `next` from now on. */
export async function noteDamage(
  store: Store,
  workload: string,
  found: { readonly time: string; readonly next: string | undefined },
): Promise<void> {
  const last = lastBackupOf(store, workload)
  if (last === undefined || ![last.time, last.damage?.next].includes(found.time)) return
  const key = LAST_BACKUPS + workload
  const unchanged = isAtRevision(LIVE + key, store.get(key)?.revision)
  await store.use(undefined, (kv, options) =>
    kv.txn([putLive(key, { ...last, damage: { next: found.next } })], { ...options, if: [unchanged] }),
  )
}

/** The revision in which a schedule was created. It tells the schedule from a former one of the same name. */
export const createdAt = (store: Store, { name }: BackupSpec): number | undefined => store.get(`specs/backup/${name}`)?.createRevision

/** The last outcome of a spec, unless the spec has changed since. */
export function outcomeOf(store: Store, spec: BackupSpec): Outcome | undefined {
  const last = lastOutcome(store, 'spec', spec.name)
  const isOwn = (store.get(outcomeKey('spec', spec.name))?.revision ?? 0) > (createdAt(store, spec) ?? 0)
  return isOwn && last?.spec === digestOf(JSON.stringify(spec)) ? last : undefined
}

/** The last outcome for the whole cluster, which has no tenant, and for each tenant. Any cluster can drill the backup of any tenant. */
export function outcomesOf(store: Store, kind: 'backup' | 'drill'): readonly (readonly [tenant: string | undefined, Outcome])[] {
  return [...store.valuesUnder(outcomeKey(kind), Schema)]
    .map(([rest, outcome]) => [rest.slice(1) || undefined, outcome] as const)
    .filter(([tenant]) => tenant === undefined || kind === 'drill' || store.get(`specs/tenant/${tenant}`) !== undefined)
}

/** How each schedule does. */
export function schedulesOf(store: Store, specs: readonly StoredSpec[]): readonly Schedule[] {
  return specs.flatMap(({ spec }) => {
    if (spec.kind !== 'backup') return []
    const last = outcomeOf(store, spec)
    const lateMs = Math.abs(store.clock.nowMs() - Date.parse(last?.time ?? '')) - millisecondsIn(spec.every)
    return [{ spec, last, isOverdue: lateMs > Math.max(millisecondsIn(spec.every), OVERDUE_MS) }]
  })
}

/** One schedule's success does not hide another's failure, and a schedule that was deleted or changed leaves no figure. */
export function backupStats(store: Store, specs: readonly StoredSpec[]): readonly BackupStats[] {
  const schedules = schedulesOf(store, specs)
  return (['backup', 'drill'] as const).flatMap((kind) =>
    outcomesOf(store, kind).flatMap(([tenant, { error, spec, succeeded = '', succeededManually }]) => {
      const own = kind === 'backup' ? schedules.filter((one) => one.spec.tenant === tenant) : []
      const time = spec !== undefined && own.length === 0 ? succeededManually : succeeded
      if (time === undefined) return []
      const hasFailed = (spec === undefined && error !== undefined) || own.some(({ last }) => last?.error !== undefined)
      return [{ kind, tenant: tenant ?? '', hasFailed, succeededMs: Date.parse(time) || 0 }]
    }),
  )
}

export function scheduleStats(store: Store, specs: readonly StoredSpec[]): readonly ScheduleStats[] {
  return schedulesOf(store, specs).map(({ last, spec }) => ({
    name: spec.name,
    hasFailed: last?.error !== undefined,
    succeededMs: Date.parse(last?.succeeded ?? '') || 0,
  }))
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
