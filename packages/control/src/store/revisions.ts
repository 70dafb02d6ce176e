// The history of a spec lies in the spec's own entry, so the two are written, backed up and deleted together.
import { isDeepStrictEqual } from 'node:util'
import { isRecord } from '@dwcp/base'
import * as v from 'valibot'
import type { Memo } from '../plan/plan-types.js'
import { programIn } from '../specs/image-specs.js'
import { digestOfSettings } from '../specs/settings.js'
import type { Spec } from '../specs/spec.js'
import type { LiveEntry } from './store.js'

/** One version of a spec, as it is stored. */
export interface Revision {
  /** Counted from 1. */
  readonly number: number
  /** When and by whom it was applied. A spec that an earlier version has stored has neither. */
  readonly time?: string | undefined
  readonly who?: string | undefined
  /** Orders the revisions of all clusters, where `time` does not: it has come from another cluster, or a clock was behind. */
  readonly appliedMs?: number | undefined
  /** The revision that a rollback has copied it from. */
  readonly rollbackTo?: number | undefined
  /** Why the loop halted its rollout, took it back or gave it up. */
  readonly halt?: string | undefined
  /** The later revision in which its program and settings have done badly. */
  readonly haltedWith?: number | undefined
  /** Set while a workload has its settings or its image, or may go back to them. It is not stored. */
  readonly isNeeded?: boolean | undefined
  /** It is not checked, since a later version may have written it. */
  readonly spec: Readonly<Record<string, unknown>>
}

/** How many revisions of a spec are kept, the current one included. */
const REVISIONS_MAX = 10
/** Every member holds the revisions in memory, so large specs keep fewer of them. The one before the current one always stays. */
const FORMER_BYTES_MAX = 64 << 10
const HALT_LENGTH_MAX = 1000

const Text = v.optional(v.string())
const Stamp = { number: v.number(), time: Text, who: Text, appliedMs: v.optional(v.number()), rollbackTo: v.optional(v.number()) }
const Mapping = v.custom<Revision['spec']>(isRecord)
const Entry = v.object({
  spec: Mapping,
  history: v.fallback(
    v.object({ ...Stamp, former: v.array(v.object({ ...Stamp, halt: Text, haltedWith: v.optional(v.number()), spec: Mapping })) }),
    {
      number: 1,
      former: [],
    },
  ),
})

const parsed = new WeakMap<LiveEntry, readonly Revision[]>()

/** The revisions in the entry of a spec, oldest first. The last is the current one. */
export function revisionsIn(entry: LiveEntry | undefined): readonly Revision[] {
  if (entry === undefined) return []
  const revisions = parsed.get(entry) ?? revisionsOf(entry.value)
  parsed.set(entry, revisions)
  return revisions
}

/** The same for the value of such an entry. */
export function revisionsOf(value: unknown): readonly Revision[] {
  const { output, success } = v.safeParse(Entry, value)
  if (!success) return []
  const { former, ...stamp } = output.history
  return [...former, { ...stamp, spec: output.spec }]
}

/** When a revision was first applied, in whichever cluster. It is 0 for one that an earlier version has stored without a time. */
export const appliedMsOf = (revision: Pick<Revision, 'appliedMs' | 'time'> | undefined): number =>
  revision?.appliedMs ?? (Date.parse(revision?.time ?? '') || 0)

/** Whether a revision has this program, and these settings if they are known. */
export const hasRelease = (
  { spec }: Pick<Revision, 'spec'>,
  { program, settings }: { program: unknown; settings: string | undefined },
): boolean => programIn(spec) === program && (settings === undefined || settings === digestOfSettings(spec['env']))

const releaseIn = ({ spec }: Revision): Parameters<typeof hasRelease>[1] => ({
  program: programIn(spec),
  settings: digestOfSettings(spec['env']),
})

/** Marks the revisions that must be kept, since memos name settings and the versions of images only by their digests. */
export function withNeeds(revisions: readonly Revision[], memos: readonly Memo[]): readonly Revision[] {
  const digests = new Set(memos.flatMap(({ next, release, settings }) => [settings, next?.settings, release?.fromSettings]))
  const needed = [...digests].map((digest) => digest && revisions.findLast(({ spec }) => digestOfSettings(spec['env']) === digest))
  for (const version of memos.flatMap(({ release, version: last }) => [last, release?.from, release?.to]))
    needed.push(revisions.findLast(({ spec }) => 'image' in spec && programIn(spec) === version))
  return revisions.map((one) => (needed.includes(one) ? { ...one, isNeeded: true } : one))
}

/**
 * Adds what the loop has noted about the workloads of the current revision. A verdict holds for each revision with that program and settings.
 * That the loop has given a workload up is none, since another key of the spec may be the cause.
 */
export function withVerdicts(revisions: readonly Revision[], memos: readonly Memo[]): readonly Revision[] {
  const current = revisions.at(-1)
  if (current === undefined) return revisions
  // An upgrade by hand is not the fault of the revision.
  const halt = memos.find((memo) => memo.halt !== undefined && memo.halt !== memo.manualHalt)?.halt
  const unfit = memos.map(({ release }) => ({ program: release?.unfit, settings: release?.unfitSettings }))
  const bad = [...(halt ? [releaseIn(current)] : []), ...unfit].filter(({ program }) => program !== undefined)
  const isBad = (one: Revision): boolean => bad.some((release) => hasRelease(one, release))
  const former = revisions.slice(0, -1).map((one) => (isBad(one) ? { haltedWith: current.number, ...one } : one))
  return [...former, { ...current, halt: (halt ?? memos.find(({ gaveUp }) => gaveUp)?.gaveUp)?.slice(0, HALT_LENGTH_MAX) }]
}

/** What to store for a spec. It gets a new revision if it differs from the last of `revisions`, and has a `stamp`. */
export function entryFor(
  spec: Spec<string>,
  revisions: readonly Revision[],
  stamp?: Pick<Revision, 'time' | 'who' | 'appliedMs' | 'rollbackTo'>,
): { readonly spec: Spec<string>; readonly history: object } {
  const last = revisions.at(-1)
  if (last !== undefined && (stamp === undefined || isSameRelease(last.spec, spec))) {
    const { halt: _halt, spec: _spec, ...current } = stored(last)
    // The loop judges this release anew.
    const isRetried = (one: Revision): boolean => one.haltedWith === last.number && hasRelease(one, releaseIn(last))
    const former = revisions.slice(0, -1).map((one) => (isRetried(one) ? { ...one, haltedWith: undefined } : one))
    return { spec, history: { ...current, former: former.map(stored) } }
  }
  let former = revisions
  for (const one of revisions.slice(0, -1)) {
    const isFull = former.length >= REVISIONS_MAX || JSON.stringify(former).length > FORMER_BYTES_MAX
    if (isFull && !one.isNeeded) former = former.filter((other) => other !== one)
  }
  // A revision is newer than the one that it replaces, whatever the clocks say.
  const isBehind = last !== undefined && appliedMsOf(stamp) <= appliedMsOf(last)
  const appliedMs = stamp?.appliedMs ?? (isBehind ? appliedMsOf(last) + 1 : undefined)
  return { spec, history: { number: (last?.number ?? 0) + 1, ...stamp, appliedMs, former: former.map(stored) } }
}

const stored = ({ isNeeded: _isNeeded, ...revision }: Revision): Revision => revision

/** Stopping and starting are no releases, and must not push those out of the history. */
export const releaseOf = (spec: object): object => Object.fromEntries(Object.entries(spec).filter(([key]) => key !== 'stopped'))

/** Whether two specs are the same, except that one may be stopped. */
export const isSameRelease = (one: object, other: object): boolean => isDeepStrictEqual(releaseOf(one), releaseOf(other))
