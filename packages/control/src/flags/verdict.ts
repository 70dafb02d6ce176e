import type { FlagsOfNode, NodeCounts } from '@dwcp/core/internal'

/** Fewer failures than this may be chance. */
const FAILURES_MIN = 3
/** The new nodes may fail this many times as often as the others, and one percentage point more. */
const TOLERATED_RATIO = 1.5
const TOLERATED_SHARE = 0.01
const KINDS = [
  ['requests', 'failedRequests'],
  ['migrations', 'failedMigrations'],
] as const

interface Step {
  /** The surveys at the start of the step, and now. */
  readonly first: readonly FlagsOfNode[]
  readonly now: readonly FlagsOfNode[]
  readonly isNew: (node: string) => boolean
  /** What all nodes had done before the rollout. This is the measure where the others have had nothing to do, as at 100 %. */
  readonly before: NodeCounts
}

/** Says why the nodes that use v3 have done worse than the others, if they have. */
export function whyWorse({ before, first, isNew, now }: Step): string | undefined {
  const watched = first.flatMap(({ counts, id }) => (counts ? [{ id, counts, last: now.find((one) => one.id === id) }] : []))
  const fresh = watched.filter(({ id }) => isNew(id))
  const others = watched.filter(({ id }) => !isNew(id))
  // A node that was drained meanwhile is no longer listed.
  const silentOf = (nodes: typeof watched): readonly string[] => nodes.flatMap(({ id, last }) => (last?.state === 'silent' ? [id] : []))
  if (silentOf(fresh).length / fresh.length > silentOf(others).length / Math.max(1, others.length))
    return `${silentOf(fresh).join(', ')} stopped answering`

  const since = (nodes: typeof watched): NodeCounts => sumOf(nodes.map(({ counts, last }) => last?.counts && grown(counts, last.counts)))
  const own = since(fresh)
  const meanwhile = since(others)
  for (const [all, failed] of KINDS) {
    const usual = meanwhile[all] > 0 ? meanwhile : before
    const tolerated = (TOLERATED_RATIO * usual[failed]) / Math.max(1, usual[all]) + TOLERATED_SHARE
    if (own[failed] < FAILURES_MIN || own[failed] / own[all] <= tolerated) continue
    const measure = usual === before ? 'all nodes before the rollout' : 'the others'
    return `the nodes with v3 failed ${own[failed]} of ${own[all]} ${all}, and ${measure} ${usual[failed]} of ${usual[all]}`
  }
  return undefined
}

export const sumOf = (all: readonly (NodeCounts | undefined)[]): NodeCounts =>
  countsBy((name) => all.reduce((sum, counts) => sum + (counts?.[name] ?? 0), 0))

/** A node that was restarted counts from 0 again. */
const grown = (first: NodeCounts, last: NodeCounts): NodeCounts =>
  KINDS.flat().some((name) => last[name] < first[name]) ? last : countsBy((name) => last[name] - first[name])

const countsBy = (count: (name: keyof NodeCounts) => number): NodeCounts => ({
  requests: count('requests'),
  failedRequests: count('failedRequests'),
  migrations: count('migrations'),
  failedMigrations: count('failedMigrations'),
})
