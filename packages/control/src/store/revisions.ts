// The history of a spec lies in the spec's own entry, so the two are written, backed up and deleted together.
import { isDeepStrictEqual } from 'node:util'
import { isRecord } from '@dwcp/base'
import * as v from 'valibot'
import type { Memo } from '../plan/plan-types.js'
import type { Spec } from '../specs/spec.js'
import type { LiveEntry } from './store.js'

/** One version of a spec, as it is stored. */
export interface Revision {
  /** Counted from 1. */
  readonly number: number
  /** When and by whom it was applied. A spec that an earlier version has stored has neither. */
  readonly time?: string | undefined
  readonly who?: string | undefined
  /** The revision that a rollback has copied it from. */
  readonly rollbackTo?: number | undefined
  /** Why the loop halted its rollout, took it back or gave it up. */
  readonly halt?: string | undefined
  /** The later revision in which its program has done badly. */
  readonly haltedWith?: number | undefined
  /** It is not checked, since a later version may have written it. */
  readonly spec: Readonly<Record<string, unknown>>
}

/** How many revisions of a spec are kept, the current one included. */
const REVISIONS_MAX = 10
/** Every member holds the revisions in memory, so large specs keep fewer of them. The one before the current one always stays. */
const FORMER_BYTES_MAX = 64 << 10
const HALT_LENGTH_MAX = 1000

const Text = v.optional(v.string())
const Stamp = { number: v.number(), time: Text, who: Text, rollbackTo: v.optional(v.number()) }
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

/**
 * Adds what the loop has noted about the workloads of the current revision. A verdict on a program holds for each revision that has it.
 * That the loop has given a workload up is none, since another key of the spec may be the cause.
 */
export function withVerdicts(revisions: readonly Revision[], memos: readonly Memo[]): readonly Revision[] {
  const current = revisions.at(-1)
  if (current === undefined) return revisions
  // An upgrade by hand is not the fault of the revision.
  const halt = memos.find((memo) => memo.halt !== undefined && memo.halt !== memo.manualHalt)?.halt
  const bad = new Set([halt && current.spec['program'], ...memos.map(({ release }) => release?.unfit)].filter(Boolean))
  const former = revisions.slice(0, -1).map((one) => (bad.has(one.spec['program']) ? { haltedWith: current.number, ...one } : one))
  return [...former, { ...current, halt: (halt ?? memos.find(({ gaveUp }) => gaveUp)?.gaveUp)?.slice(0, HALT_LENGTH_MAX) }]
}

/** What to store for a spec. It gets a new revision if it differs from the last of `revisions`, and has a `stamp`. */
export function entryFor(
  spec: Spec<string>,
  revisions: readonly Revision[],
  stamp?: Pick<Revision, 'time' | 'who' | 'rollbackTo'>,
): { readonly spec: Spec<string>; readonly history: object } {
  const last = revisions.at(-1)
  if (last !== undefined && (stamp === undefined || isSameRelease(last.spec, spec))) {
    const { halt: _halt, spec: _spec, ...current } = last
    // The loop judges this program anew.
    const isRetried = (one: Revision): boolean => one.haltedWith === last.number && one.spec['program'] === last.spec['program']
    const former = revisions.slice(0, -1).map((one) => (isRetried(one) ? { ...one, haltedWith: undefined } : one))
    return { spec, history: { ...current, former } }
  }
  const former = revisions.slice(1 - REVISIONS_MAX)
  while (former.length > 1 && JSON.stringify(former).length > FORMER_BYTES_MAX) former.shift()
  return { spec, history: { number: (last?.number ?? 0) + 1, ...stamp, former } }
}

/** Stopping and starting are no releases, and must not push those out of the history. */
export const releaseOf = (spec: object): object => Object.fromEntries(Object.entries(spec).filter(([key]) => key !== 'stopped'))

/** Whether two specs are the same, except that one may be stopped. */
export const isSameRelease = (one: object, other: object): boolean => isDeepStrictEqual(releaseOf(one), releaseOf(other))
