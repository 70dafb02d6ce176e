// Chooses the former versions through which an object that has slept still goes, so that it ends up as one that was awake. The newest class
// has all migrations, so most versions are left out. But only its own code has what a version's constructor added, its ways down,
// and the methods and libraries that its migrations have used.
import type { ClassMigration, UpgradeReport } from '@dwcp/interface'
import { migrationsOf } from '../module/class-migrations.js'
import type { ShardState } from './shard-store.js'

/** A class that is about to replace the present one. */
export interface Successor {
  readonly module: Uint8Array
  readonly converts: boolean
}

/** The stops when an upgrade has begun. @param moduleOf - Gives the module of a version, if the shard has it. */
export function stopsAfter(
  state: ShardState,
  next: Successor,
  moduleOf: (version: number) => Uint8Array,
): Pick<ShardState, 'stops' | 'optionalStops'> {
  const { converts, optionalStops = [], stops, version } = state
  const had = migrationsOf(moduleOf(version))
  const has = migrationsOf(next.module)
  const isNumbered = had.length + has.length > 0
  const isRequired = converts || (next.converts && !isNumbered)
  const isOptional = isNumbered && !isRequired && !(state.isSkippable && had.every((one, at) => isSame(one, has[at])))
  const replaced = new Set(has.flatMap(({ number, replaces }) => replaces.map((digest) => `${number} ${digest}`)))
  // An object that has not run a faulty migration gets the corrected one.
  const isCorrected = (stop: number): boolean =>
    replaced.size > 0 && migrationsOf(moduleOf(stop)).some(({ number, digest }) => replaced.has(`${number} ${digest}`))
  const optional = [...optionalStops, ...(isOptional ? [version] : [])].filter((stop) => !isCorrected(stop))
  const required = [...stops.filter((stop) => !optionalStops.includes(stop)), ...(isRequired ? [version] : [])]
  return {
    stops: [...required, ...optional].toSorted((one, other) => one - other),
    optionalStops: optional.length > 0 ? optional : undefined,
  }
}

/** Whether the trial of a class has shown that it does nothing to the fields of an object but run migrations that any later class runs alike. */
export function isSkippable(module: Uint8Array, { added, dropped, migrated, notCarried = 0, tried = 0 }: UpgradeReport): boolean {
  const all = migrationsOf(module)
  const fresh = all.filter(({ number, replaces }) => number > (migrated?.from ?? Number.POSITIVE_INFINITY) || replaces.length > 0)
  return all.length > 0 && !fresh.some((one) => one.usesOtherCode) && tried > notCarried && added.length + dropped.length === 0
}

function isSame(one: ClassMigration, other: ClassMigration | undefined): boolean {
  return one.number === other?.number && one.digest === other.digest && one.replaces.every((digest) => other.replaces.includes(digest))
}
