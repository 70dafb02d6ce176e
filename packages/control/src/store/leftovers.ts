// What goes with a deleted spec, and what stays.

import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { programOfShard, SECRETS_PREFIX } from '@dwcp/core/internal'
import * as v from 'valibot'
import { isMachine } from '../specs/image-specs.js'
import { namesOf, type SpecName } from '../specs/spec.js'
import { outcomeKey } from './backup-outcomes.js'
import type { Contents } from './contents.js'
import { deleteLive, isAtRevision, parseJson, putLive, type Store } from './store.js'
import { counterKey } from './store-quota.js'
import { deleteProgramsOf } from './stored-programs.js'

/** What the member that rents machines notes of each. */
const Rented = v.object({ pool: v.string() })
const SecretTimes = v.fallback(v.record(v.string(), v.looseObject({ setMs: v.number() })), {})

/** Below this, each copy that was restored under another name has its originals, until it ends. The nodes read it for its effects. */
export const COPIES = 'copies/'
/** Below this, a key marks the name of each tenant that was ever deleted. */
export const DELETED_TENANTS = 'deleted-tenants/'

/** The steps that delete what the store has about a spec. The loop does that for workloads, once they have ended. */
export function leftoversOf({ kind, name }: SpecName): readonly TransactionStep[] {
  if (kind === 'backup') return [deleteLive(outcomeKey('spec', name))]
  if (kind !== 'tenant') return []
  const outcomes = [deleteLive(outcomeKey('backup', name)), deleteLive(outcomeKey('drill', name))]
  const tombstone = putLive(DELETED_TENANTS + name, {})
  return [tombstone, ...outcomes, { delete: counterKey(name) }, ...deleteProgramsOf(name)]
}

/**
 * Deletes the values of a tenant's secrets. Their names and times stay, so that a class from a backup drops those that were deleted or
 * replaced since.
 *
 * @returns false if another change has come first
 */
export async function eraseSecrets(store: Store, tenant: string, unchanged: Condition, signal: AbortSignal): Promise<boolean> {
  for (const { key, revision, value } of (await store.readAll(`${SECRETS_PREFIX}${tenant}/`, signal)).entries) {
    const marks = Object.entries(secretTimesIn(value)).map(([name, { setMs }]) => [name, { setMs }] as const)
    const step = { put: key, value: JSON.stringify(Object.fromEntries(marks)) }
    const conditions = [unchanged, isAtRevision(key, revision)]
    if (!(await store.use(signal, (kv, options) => kv.txn([step], { ...options, if: conditions }))).succeeded) return false
  }
  return true
}

/** Reads the stored secrets of a workload. One without `sealed` was deleted. */
export const secretTimesIn = (value: Uint8Array | undefined): Readonly<Record<string, { readonly setMs: number }>> =>
  v.parse(SecretTimes, parseJson(value))

/** Says what the deletion of a spec does not reach. */
export function whatStays(
  { contents, store }: { readonly contents: Contents; readonly store: Store },
  { kind, name }: SpecName,
): string | undefined {
  const { spec } = contents.spec(kind, name) ?? {}
  const records = [...contents.handOvers]
  if (spec?.kind === 'backup') return `its backups stay in ${spec.to}, and no later schedule deletes them`
  if (kind === 'tenant') {
    const schedules = contents.specs().flatMap(({ spec: one }) => (one.kind === 'backup' && one.tenant === name ? [one.name] : []))
    return `any backups of it stay${schedules.length > 0 ? `, and so do the specs that write them, which now fail: ${some(schedules)}` : ''}`
  }
  if (kind === 'pool') {
    const machines = [...store.valuesUnder('machines/', Rented)].flatMap(([machine, { pool }]) => (pool === name ? [machine] : []))
    const fate = 'its machines are emptied and given back, and each costs money until its workloads have found another node or ended'
    return machines.length > 0 ? `${fate}: ${some(machines)}` : undefined
  }
  if (kind === 'peer') {
    const exchanged = records.flatMap(([one, { awayAt, guestOf }]) => ((awayAt ?? guestOf) === name ? [one] : []))
    return exchanged.length > 0 ? `what was handed over to it or from it stays where it is: ${some(exchanged)}` : undefined
  }
  if (kind !== 'workload') return undefined
  const names = new Set(spec === undefined ? [name] : namesOf(spec))
  const away = records.flatMap(([one, { awayAt }]) =>
    (names.has(one) || programOfShard(one) === name) && awayAt !== undefined ? [`${one} in ${awayAt}`] : [],
  )
  if (away.length > 0) return `nothing is deleted in other clusters, where these were last: ${some(away)}`
  return spec?.kind === 'workload' && isMachine(spec) ? 'the disks of the machine stay on its node' : undefined
}

/** Lists the first few of some names. */
export const some = (names: readonly string[]): string =>
  names.slice(0, 5).join(', ') + (names.length > 5 ? ` and ${names.length - 5} more` : '')
