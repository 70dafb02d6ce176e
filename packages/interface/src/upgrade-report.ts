/** One numbered migration of a class, as the section `dwcp.migrations` of its module lists it. @public */
export interface ClassMigration {
  readonly number: number
  /** The hash of its way up, and of the user's code that this refers to. */
  readonly digest: string
  /** The same with the whole name of each variable, whose last digits `digest` leaves out. Builds of 3.3.0 have none. */
  readonly exactDigest?: string | undefined
  /** The digests of the former forms that it corrects. */
  readonly replaces: readonly string[]
  readonly hasDown: boolean
  /** Is true in each build after 3.3.0, so that a node of 3.3.0 lets no sleeper leave out the release that has added it. */
  readonly usesOtherCode?: boolean | undefined
}

/** A number of timers, calls or effects that one method has begun. @public */
export interface UpgradeWork {
  /** It is `constructor` for what follows from one, and empty where the former program is too old to say. */
  readonly method: string
  readonly count: number
}

/**
 * What an upgrade has done to a class. The lists of fields cover all objects, so a field can be in several. Each has at most 100 names.
 *
 * @public
 */
export interface UpgradeReport {
  /** How many objects were carried. Objects that sleep are carried later, each by itself. */
  readonly objects: number
  /** Only for objects that sleep: how many were tried for this report, and how many of those cannot be carried. */
  readonly tried?: number | undefined
  readonly notCarried?: number | undefined
  /** The numbers of the newest migration in the former class and in the new one. Absent if they are the same. */
  readonly migrated?: { readonly from: number; readonly to: number } | undefined
  /** The fields that have their former values. */
  readonly kept: readonly string[]
  /** The fields that only the new class has. */
  readonly added: readonly string[]
  /** The fields that a migration has set, changed or deleted, or that `upgraded` has read and given another value. */
  readonly changed: readonly string[]
  /** The fields whose former values are gone. */
  readonly dropped: readonly string[]
  /** The fields whose former values are not of the type that the new constructor gives them. Absent if there are none. */
  readonly mistyped?: readonly string[] | undefined
  /** The `transient` fields, which begin afresh at each upgrade. */
  readonly transient: readonly string[]
  /** The schedules that go on, by the method that they run. */
  readonly keptSchedules: readonly UpgradeWork[]
  /** The timers of `setTimeout` and `setInterval` that never fire. Those that a constructor sets again are left out. */
  readonly endedTimers: readonly UpgradeWork[]
  /** The calls that were still waiting. Their callers get `ERR_PROGRAM_INTERRUPTED`. */
  readonly endedCalls: readonly UpgradeWork[]
  /** The effects that are still carried out, although the code that waited for their results has ended. */
  readonly unawaitedEffects: readonly UpgradeWork[]
  /** What has lost no state, but may not be what the author meant. */
  readonly warnings: readonly string[]
}
