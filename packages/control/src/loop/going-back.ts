import { hasUpgradedMethod, type UpgradeReport } from '@dwcp/core'
import type { Release } from '../plan/health-types.js'
import type { Revision } from '../store/revisions.js'
import type { Store } from '../store/store.js'
import { readProgram, sourceOf, storedAs } from '../store/stored-programs.js'

/** The programs that a rollback concerns. */
interface Way {
  /** The name of the spec. */
  readonly name: string
  readonly to: string
  /** Those that may have had the state since `to` had it. */
  readonly over: readonly string[]
}

/** The programs of a revision and of all later ones. */
export const programsSince = (revisions: readonly Pick<Revision, 'number' | 'spec'>[], first = 0): readonly string[] =>
  revisions.flatMap(({ number, spec: { program } }) => (number >= first && typeof program === 'string' ? [program] : []))

/**
 * Says why no rollback may take this way: a class on it has `upgraded`. Neither a report nor a sample of objects shows all that such a
 * method has converted, nothing undoes it, and that of the former class would run a second time.
 */
export async function whyNoWayBack(store: Store, { name, over, to }: Way, signal: AbortSignal): Promise<string | undefined> {
  const storedOf = (program: string): string => storedAs(store, { name, program })
  if (!sourceOf(store, storedOf(to))) return undefined
  for (const program of new Set([...over, to])) {
    const named = `the program ${program.slice(0, 19)}`
    if (sourceOf(store, storedOf(program)) === undefined) return `${named} is not stored, so nothing shows what it has done to the state`
    if (!(await hasUpgradedMethod(await readProgram(store, storedOf(program), signal)))) continue
    const risk =
      program === to ? 'which could convert the state a second time' : 'which may have converted the state, and nothing undoes that'
    return `${named} has the method upgraded, ${risk}`
  }
  return undefined
}

/**
 * Says why former code without migrations would lose or misread the present state, by the report of a dry run. An upgrade by hand may do
 * each of these, since somebody reads its report.
 */
export function whyUnfit({ mistyped: usual = [] }: Release, { added, dropped, kept, mistyped = [] }: UpgradeReport): string | undefined {
  if (dropped.length > 0) return `the former program would drop ${dropped.join(', ')}`
  const missing = added.filter((field) => !kept.includes(field))
  if (missing.length > 0) return `the state no longer has ${missing.join(', ')}, which the former program uses`
  const odd = mistyped.filter((field) => !usual.includes(field))
  return odd.length > 0 ? `the former program expects another type in ${odd.join(', ')}` : undefined
}
