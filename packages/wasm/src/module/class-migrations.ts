// Decides from two modules alone whether the objects of one class can go to the other. So all shards, and all who order it, get one answer.
import { checkBytes, checkObject } from '@dwcp/base'
import type { ClassMigration, DwcpError, UpgradeReport } from '@dwcp/interface'
import { wasmError } from '../errors.js'
import { hasEmptyList, moduleTraits } from './class-module.js'

/** What an upgrade does to the number of the objects. @public */
export interface MigrationPlan {
  /** The part of the upgrade's report that says so. It is empty if the number stays. */
  readonly report: Pick<UpgradeReport, 'migrated'>
  /** What the former program has to receive in `leave`. It then runs its ways down. */
  readonly orders: readonly Uint8Array[]
}

export const migrationsOf = (module: Uint8Array): readonly ClassMigration[] => moduleTraits(module).migrations ?? []

/** The number that an object has reached if it runs this module. */
export const numberOf = (module: Uint8Array): number => migrationsOf(module).at(-1)?.number ?? 0

/** The lowest number from which this module takes an object. */
export const lowestNumberOf = (module: Uint8Array): number => (migrationsOf(module)[0]?.number ?? 1) - 1

export const isSameMigration = (one: ClassMigration, other: ClassMigration): boolean =>
  one.digest === other.digest && (one.exactDigest ?? other.exactDigest) === (other.exactDigest ?? one.exactDigest)

/** The digest by which one form of a migration names another in `replaces`. Nodes of 3.3.0 know only the first. */
const nameOf = (faulty: ClassMigration, { digest }: ClassMigration): string =>
  faulty.digest === digest ? (faulty.exactDigest ?? digest) : faulty.digest

export const corrects = (correction: ClassMigration, faulty: ClassMigration): boolean =>
  correction.number === faulty.number && !isSameMigration(correction, faulty) && correction.replaces.includes(nameOf(faulty, correction))

/**
 * Checks the numbered migrations of a class against those of the class that is to replace it.
 *
 * @public
 * @param options - `isEarlier` says whether `next` is a release from before the first migration. If it is false, a class without a list is refused.
 * @throws `ERR_WORKLOAD_VERSION` if one has changed, if one that the objects need is gone, or if a way down is missing.
 */
export function planMigrations(present: Uint8Array, next: Uint8Array, options: { readonly isEarlier?: boolean } = {}): MigrationPlan {
  checkBytes('present', present)
  checkBytes('next', next)
  checkObject('options', options)
  const plan = planStep(present, next)
  const migrated = { from: numberOf(present), to: numberOf(next) }
  const { from, to } = migrated
  for (const one of migrationsOf(next)) {
    const former = migrationsOf(present).find(({ number }) => number === one.number)
    if (former && !isSameMigration(former, one) && !corrects(one, former) && !corrects(former, one)) throw changed(former, one, migrated)
  }
  const isSameSource = moduleTraits(present).source === moduleTraits(next).source
  if (from !== to && isSameSource) {
    const what = 'both builds have one source, and one is of 3.2.0 or before, which ignores `static migrations`'
    const remedy = 'new objects have had the new form already, so let each `up` test whether it has anything to do'
    throw refusal(`${what}; ${to === 0 ? 'build it with this version' : remedy}`, 'ignored', { migration: from + to, ...migrated })
  }
  if (to < from && to === 0 && options.isEarlier === false && !hasEmptyList(next)) {
    const what = `the objects have passed migration ${from}, and the new code has no list that runs, and is no release that they have had before`
    const remedy = 'keep `static migrations` with at least the newest, in a class without `upgraded`, and build it with 3.3.0 or later'
    throw refusal(`${what}; ${remedy}. To run every \`down\`, write \`static migrations = {}\``, 'lost', { migration: from, ...migrated })
  }
  return plan
}

/** The plan for one object that sleeps. Its refusals are stored, so a replay needs them to stay as those of 3.3.0. @throws `ERR_WORKLOAD_VERSION` */
export function planStep(present: Uint8Array, next: Uint8Array): MigrationPlan {
  const migrated = { from: numberOf(present), to: numberOf(next) }
  const { from, to } = migrated
  const had = new Map(migrationsOf(present).map((one) => [one.number, one]))
  requireMigrationsFrom(from, next)
  for (const one of migrationsOf(next)) {
    const former = had.get(one.number)
    if (former && former.digest !== one.digest && !one.replaces.includes(former.digest) && !former.replaces.includes(one.digest))
      throw changed(former, one, migrated)
  }
  for (let number = from; number > to; number--) {
    if (had.get(number)?.hasDown) continue
    const what = `the objects have reached migration ${from}, the new code knows ${to === 0 ? 'none' : `only ${to}`}, and migration ${number} has no way down`
    const remedy = `keep the migrations in the new code, or first upgrade to a class with \`${number}: { up, down }\``
    throw refusal(`${what}; ${remedy}`, 'no-way-down', { migration: number, ...migrated })
  }
  return { report: from === to ? {} : { migrated }, orders: to < from ? [Buffer.from(String(to))] : [] }
}

/** @throws `ERR_WORKLOAD_VERSION` if the module lacks a migration that an object with this number needs. */
export function requireMigrationsFrom(from: number, next: Uint8Array): void {
  if (from >= lowestNumberOf(next)) return
  const what = `some objects have not run migration ${from + 1}, and the new code lacks it`
  throw refusal(`${what}; keep it until all objects have been upgraded`, 'removed', { migration: from + 1, from, to: numberOf(next) })
}

function changed(former: ClassMigration, next: ClassMigration, migrated: { readonly from: number; readonly to: number }): DwcpError {
  const { number } = next
  const what = `migration ${number} has changed, or a function, a constant or a constructor that it uses, and it never runs twice`
  const correction = `If the change only corrects it for the objects that have not passed it, write \`${number}: { up, replaces: ['${nameOf(former, next)}'] }\``
  return refusal(`${what}; restore it, and add migration ${migrated.from + 1}. ${correction}`, 'changed', {
    migration: number,
    ...migrated,
  })
}

function refusal(message: string, reason: 'changed' | 'ignored' | 'lost' | 'no-way-down' | 'removed', details: object): DwcpError {
  return wasmError('ERR_WORKLOAD_VERSION', `the upgrade is refused: ${message}`, { reason, ...details })
}
