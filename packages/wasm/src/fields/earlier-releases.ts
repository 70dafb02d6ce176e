// A class without a list of migrations may be a release from before the first, or may have lost its list. Only the workload's past tells.
import { migrationsOf, planMigrations } from '../module/class-migrations.js'
import { knowsMigrations, moduleTraits } from '../module/class-module.js'
import { programDigest } from '../module/shared-modules.js'
import { hasStaticField } from './upgraded-method.js'

/** The part of a workload's profile that names its earlier releases. */
interface Past {
  readonly earlier?: readonly string[] | undefined
}

/** What the node knows beyond that. */
interface Hints {
  readonly formerProgram?: string | undefined
  readonly isEarlierRevision?: boolean | undefined
}

/** With these, the profile still fits into one requirement of a manifest. */
const MAX_RELEASES = 24
const SOURCE_DIGITS = 12

const nameOf = (module: Uint8Array): string | undefined =>
  migrationsOf(module).length === 0 ? moduleTraits(module).source?.slice(0, SOURCE_DIGITS) : undefined

/** The profile of a workload that leaves this module. */
export function profileAfter<Profile extends Past>(profile: Profile, module: Uint8Array): Profile {
  const name = nameOf(module)
  const others = profile.earlier?.filter((one) => one !== name) ?? []
  return name === undefined ? profile : { ...profile, earlier: [...others, name].slice(-MAX_RELEASES) }
}

/** Warns if the present class may have made objects in the form to which the next one migrates them. */
export function unrunWarnings(present: Uint8Array, next: Uint8Array): string[] {
  if (knowsMigrations(present) || migrationsOf(next).length === 0 || !hasStaticField(present, 'migrations')) return []
  return [
    'the running class was built by DWCP 3.2.0 or older, which ignored its static migrations; objects that it has made are migrated too',
  ]
}

/** @throws `ERR_WORKLOAD_VERSION` */
export function planUpgrade(
  present: { readonly module: Uint8Array; readonly profile: Past },
  next: Uint8Array,
  { formerProgram, isEarlierRevision = false }: Hints,
): ReturnType<typeof planMigrations> {
  const isFormer = knowsMigrations(next)
    ? formerProgram?.includes(`;source=${moduleTraits(next).source}`)
    : formerProgram === programDigest(next)
  const hasRun = present.profile.earlier?.some((one) => one === nameOf(next))
  return planMigrations(present.module, next, { isEarlier: isEarlierRevision || isFormer === true || hasRun === true })
}
