// Chooses the former versions, or stops, through which an object that has slept still goes, so that it ends up as one that was awake.
// Each version is a stop, unless the two builds prove that the next one does the same to any object.
import { corrects, isSameMigration, migrationsOf, numberOf } from '../module/class-migrations.js'
import { entryDigestOf } from '../module/class-module.js'
import { releasesOf } from './released-settings.js'
import type { ShardState } from './shard-store.js'

/** A class that is about to replace the present one. */
export interface Successor {
  readonly module: Uint8Array
  readonly converts: boolean
  /** Whether its constructors would see the settings that those of the present class see. */
  readonly hasSameSettings: boolean
}

/** The versions that objects have to pass. */
export type Route = Pick<ShardState, 'stops' | 'optionalStops' | 'steps'>

/** Where an object is on its route. */
export interface Position {
  /** The version that it runs, and the last one that it was offered. */
  readonly version: number
  readonly offered: number
  /** Gives the number of the last migration that it has passed. */
  readonly migration: () => number
}

/**
 * The route when an upgrade has begun.
 *
 * @param moduleOf - Gives the module of a version, if the shard has it.
 * @returns also whether some object will run a later migration without the releases that had a faulty one.
 */
export function routeAfter(
  state: ShardState,
  next: Successor,
  moduleOf: (version: number) => Uint8Array,
): Route & { readonly skipsFaulty: boolean } {
  const { converts, optionalStops = [], steps, stops, version } = state
  const present = moduleOf(version)
  const from = numberOf(present)
  const to = numberOf(next.module)
  const digest = entryDigestOf(present)
  const isRequired = converts || (next.converts && from + to === 0)
  const isOptional = !isRequired && !(digest !== undefined && digest === entryDigestOf(next.module) && next.hasSameSettings)
  // A listed object is not offered these again, and must not fill the shard with their modules.
  const passed = state.hasLackedRoom ? 0 : Math.min(...state.offered.keys())
  const optional = [...optionalStops.filter((stop) => stop > passed), ...(isOptional ? [version] : [])]
  const corrected = correctedStops(optional, next.module, moduleOf, new Map(steps?.corrected))
  const required = [...stops.filter((stop) => !optionalStops.includes(stop)), ...(isRequired ? [version] : [])]
  const oldest = Math.min(...state.offered.keys(), ...Array.from(state.bases.values(), (base) => base.version))
  const lowered = (steps?.lowered ?? []).filter(([one]) => one > oldest)
  if (to < from) lowered.push([version + 1, to])
  const known = releasesOf(state) ?? (state.upgradedMs > 0 ? [[version, state.upgradedMs] as const] : [])
  const releases = new Map([...known].filter(([one]) => one >= Math.min(passed, version)))
  return {
    stops: [...required, ...optional].toSorted((one, other) => one - other),
    optionalStops: optional.length > 0 ? optional : undefined,
    steps: { version: version + 1, corrected: [...corrected], lowered, releases },
    skipsFaulty: [...corrected].some(([stop, number]) => stop > oldest && number < to),
  }
}

/** The stops that have a faulty migration, each with the highest number of one. */
function correctedStops(
  stops: readonly number[],
  next: Uint8Array,
  moduleOf: (version: number) => Uint8Array,
  known: ReadonlyMap<number, number>,
): ReadonlyMap<number, number> {
  const corrections = migrationsOf(next).filter(({ replaces }) => replaces.length > 0)
  const faultyIn = (stop: number): number =>
    migrationsOf(moduleOf(stop)).findLast((one) => corrections.some((correction) => corrects(correction, one)))?.number ?? 0
  const numbers = stops.map((stop) => [stop, Math.max(known.get(stop) ?? 0, corrections.length > 0 ? faultyIn(stop) : 0)] as const)
  return new Map(numbers.filter(([, number]) => number > 0))
}

/**
 * The next stop of an object, if it has one. It is offered an optional stop only once. It leaves out a stop at which it would run a faulty
 * migration, since a later one has the correction.
 */
export function nextStop({ optionalStops = [], steps, stops }: Route, { migration, offered, version }: Position): number | undefined {
  const isFaulty = (stop: number): boolean => steps?.corrected.some(([one, number]) => one === stop && migration() < number) === true
  return stops.find((stop) => stop > version && !(optionalStops.includes(stop) && (stop <= offered || isFaulty(stop))))
}

/** One build on a route. */
interface Place {
  readonly version: number
  readonly module: Uint8Array
}

/** Says so if an object has failed on a way down, and the other objects have since gone up by another migration of that number. */
export function missedWayDown({ steps }: Route, from: Place, to: Place): string | undefined {
  const missed = steps?.lowered.filter(([version]) => version > from.version && version < to.version) ?? []
  if (missed.length === 0) return undefined
  const lowest = Math.min(...missed.map(([, number]) => number))
  const next = migrationsOf(to.module)
  const isReplaced = (one: (typeof next)[number]): boolean =>
    next.some((other) => other.number === one.number && !isSameMigration(one, other))
  const { number } = migrationsOf(from.module).find((one) => one.number > lowest && isReplaced(one)) ?? {}
  if (number === undefined) return undefined
  return `it has not come down from the former migration ${number}; go back, upgrade to its code with a corrected down, and go back again`
}
