import { hasUpgradedMethod, moduleTraits, planMigrations, type UpgradeReport } from '@dwcp/core/internal'
import { isDwcpError } from '@dwcp/interface'
import type { Release } from '../plan/health-types.js'
import type { Revision } from '../store/revisions.js'
import type { Store } from '../store/store.js'
import { readProgram, sourceOf, storedAs } from '../store/stored-programs.js'

/** The programs that a rollback concerns. */
interface Way {
  /** The name of the spec. */
  readonly name: string
  readonly to: string
  /** Those that run, and the others that may have had the state since `to` had it. */
  readonly from: readonly string[]
  readonly between: readonly string[]
}

/** The programs of a revision and of all later ones. */
export const programsSince = (revisions: readonly Pick<Revision, 'number' | 'spec'>[], first = 0): readonly string[] =>
  revisions.flatMap(({ number, spec: { program } }) => (number >= first && typeof program === 'string' ? [program] : []))

/** Whether the newest of a spec's `programs` was there before, with another one in between. */
export const returnsToFormer = (programs: readonly string[]): boolean =>
  programs.slice(programs.indexOf(programs.at(-1) ?? '')).some((one) => one !== programs.at(-1))

/** Whether a program comes before the first one with migrations, among the `programs` of a spec's revisions. */
export async function isBeforeMigrations(
  store: Store,
  { name, program, programs }: { readonly name: string; readonly program: string | undefined; readonly programs: readonly string[] },
): Promise<boolean> {
  let isSeen = false
  for (const one of new Set(programs)) {
    const stored = storedAs(store, { name, program: one })
    if (sourceOf(store, stored) && moduleTraits(await readProgram(store, stored, store.closing)).migrations) return isSeen
    isSeen ||= one === program
  }
  return false
}

/**
 * Says from the programs alone why no rollback may take this way. Numbered migrations decide as they do in each upgrade. No way passes a
 * class with `upgraded`: neither a report nor a sample of objects shows all that it has converted, nothing undoes it, and that of the
 * former class would run a second time.
 */
export async function whyNoWayBack(store: Store, { between, from, name, to }: Way, signal: AbortSignal): Promise<string | undefined> {
  const storedOf = (program: string): string => storedAs(store, { name, program })
  if (!sourceOf(store, storedOf(to))) return undefined
  const former = await readProgram(store, storedOf(to), signal)
  const remedy = `Apply a program that can take this state. If you know that the former one can, apply a spec with "program: ${to}"`
  let doubt: string | undefined
  for (const program of new Set([...from, ...between, to])) {
    const named = `the program ${program.slice(0, 19)}`
    if (sourceOf(store, storedOf(program)) === undefined) {
      doubt ??= `${named} is not stored, so nothing shows what it has done to the state`
      continue
    }
    const module = program === to ? former : await readProgram(store, storedOf(program), signal)
    const refusal = from.includes(program) ? whyMigrationsRefuse(module, former) : undefined
    if (refusal !== undefined) return refusal
    const risk = program === to ? 'could convert the state a second time' : 'may have converted the state, and nothing undoes that'
    if (doubt === undefined && (await hasUpgradedMethod(module))) doubt = `${named} has the method upgraded, which ${risk}`
  }
  return doubt && `${doubt}. ${remedy}`
}

function whyMigrationsRefuse(present: Uint8Array, former: Uint8Array): string | undefined {
  try {
    planMigrations(present, former)
    return undefined
  } catch (error) {
    if (!isDwcpError(error, 'ERR_WORKLOAD_VERSION')) throw error
    const { migration, reason } = error.details
    if (reason !== 'no-way-down') return error.message
    const remedy = `Apply a program that keeps the migrations. If that has \`${Number(migration)}: { up, down }\`, it can be rolled back`
    return `the objects have passed migration ${Number(migration)}, which the former program lacks, and which has no way down. ${remedy}`
  }
}

/**
 * Says why former code without migrations would lose or misread the present state, by the report of a dry run. An upgrade by hand may do
 * each of these, since somebody reads its report.
 */
export function whyUnfit({ mistyped }: Release, report: UpgradeReport): string | undefined {
  const missing = report.added.filter((field) => !report.kept.includes(field))
  const lack = missing.length > 0 ? `the state no longer has ${missing.join(', ')}, which the former program uses` : undefined
  return whyHarmful(report, mistyped) ?? lack
}

/** Is the part of {@link whyUnfit} that also stops a rollback by a user. @param usual - The fields that have had another type all along. */
export function whyHarmful({ dropped, mistyped = [] }: UpgradeReport, usual: readonly string[] = []): string | undefined {
  if (dropped.length > 0) return `the former program would drop ${dropped.join(', ')}`
  const odd = mistyped.filter((field) => !usual.includes(field))
  return odd.length > 0 ? `the former program expects another type in ${odd.join(', ')}` : undefined
}
