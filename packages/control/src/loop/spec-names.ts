// Which workloads the name of a spec stands for. Those that a lower `count` has left behind are among them. The kept revisions show which
// names those are, but not for long, and not whether a name has got another workload since. So the leader notes them in the store.
import type { TransactionStep } from '@dwcp/core/consensus'
import * as v from 'valibot'
import { namesOf } from '../specs/spec.js'
import { specKey } from '../store/contents.js'
import { revisionsIn } from '../store/revisions.js'
import { putLive } from '../store/store.js'
import type { Parts } from './parts.js'

type NameParts = Pick<Parts, 'contents' | 'node' | 'store'>

/** The prefix of the notes, which the name of the spec follows. */
export const LEFT_NOTES = 'left/'
/** What the revisions before `number` have left behind. Each suffix, such as `-2`, follows the name of the spec. */
const Note = v.object({ number: v.number(), suffixes: v.array(v.string()) })
const Layout = v.object({ count: v.optional(v.number()), shards: v.optional(v.number()) })

/**
 * The workloads that a name stands for, if it is that of a spec with `count`. Undefined if a workload has this very name, also one that is
 * off, lost, in another cluster or yet to start.
 */
export function workloadsOf(parts: NameParts, name: string): readonly string[] | undefined {
  const { contents, node } = parts
  const { spec } = contents.spec('workload', name) ?? {}
  if (spec?.kind !== 'workload' || spec.count === undefined || contents.declared.has(name) || isLive(parts, name)) return undefined
  if (contents.handOvers.get(name)?.awayAt !== undefined) return undefined
  if ([...node.fleet.workloads(), ...node.fleet.off()].some(({ id }) => id === name)) return undefined
  if (node.fleet.reportedProblems?.().some(({ kind, workload }) => kind === 'leftover' && workload === name)) return undefined
  return [...namesOf(spec), ...leftBy(parts, name)]
}

/** The subjects of the records that concern a name: itself, and the workloads or shards that it stands for. */
export function subjectsOf(parts: NameParts, name: string): ReadonlySet<string | undefined> {
  const { spec } = parts.contents.declared.get(name) ?? {}
  return new Set([name, ...(workloadsOf(parts, name) ?? (spec?.name === name ? namesOf(spec) : []))])
}

/** The workloads that a spec has declared and no longer does, and that have not ended since. */
export const leftBy = (parts: NameParts, spec: string): readonly string[] => formerNames(parts, spec).filter((one) => isLive(parts, one))

/** The spec whose lower `count` has left this workload behind. */
export function specThatLeft(parts: NameParts, workload: string): string | undefined {
  const spec = workload.replace(/-\d+$/, '')
  return spec !== workload && leftBy(parts, spec).includes(workload) ? spec : undefined
}

/** The steps that bring the notes up to date. A name that is over is forgotten, so that a later workload of that name is not the spec's. */
export function noteLeftBehind(parts: NameParts, isOver: (workload: string) => boolean): readonly TransactionStep[] {
  return parts.store.under('specs/workload/').flatMap(([name, entry]) => {
    const { noted, unnoted } = candidatesOf(parts, name)
    const left = formerNames(parts, name).filter((one) => !isOver(one))
    if (unnoted.length === 0 && left.length === noted.length) return []
    return putLive(LEFT_NOTES + name, { number: revisionsIn(entry).at(-1)?.number, suffixes: left.map((one) => one.slice(name.length)) })
  })
}

function formerNames(parts: NameParts, name: string): readonly string[] {
  const { noted, unnoted } = candidatesOf(parts, name)
  const names = [...new Set([...noted, ...unnoted])].filter((one) => !parts.contents.declared.has(one))
  return names.sort((one, other) => one.length - other.length || (one < other ? -1 : 1))
}

/** The names in the note of a spec, and those of the revisions since then that had other workloads than the present one. */
function candidatesOf({ contents, store }: NameParts, name: string): Readonly<Record<'noted' | 'unnoted', readonly string[]>> {
  const { spec } = contents.spec('workload', name) ?? {}
  if (spec?.kind !== 'workload') return { noted: [], unnoted: [] }
  const revisions = revisionsIn(store.get(specKey(spec)))
  const note = store.get(LEFT_NOTES + name)?.value
  // A leader of an older version leaves the note of a deleted spec, whose revisions were counted anew since.
  const { number = 0, suffixes = [] } = v.is(Note, note) && note.number <= (revisions.at(-1)?.number ?? 0) ? note : {}
  const unnoted = revisions
    .slice(0, -1)
    .flatMap(({ number: own, spec: former }) =>
      own >= number && (former['count'] !== spec.count || former['shards'] !== spec.shards) && v.is(Layout, former)
        ? namesOf({ ...former, name })
        : [],
    )
  return { noted: suffixes.map((suffix) => name + suffix), unnoted }
}

const isLive = ({ node }: NameParts, name: string): boolean => (node.ownership.known(name) ?? { ended: '' }).ended === undefined
