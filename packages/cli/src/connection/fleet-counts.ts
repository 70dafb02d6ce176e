import type { NodeTally } from '@dwcp/core/internal'
import type { FleetView } from './fleet-view.js'

/** How many nodes of each tally, and workloads of each status, the dashboard asks for in a large fleet. */
export const DASHBOARD_LIMIT = 50

/** Counts all nodes, also if the view lists only a page of them. */
export function talliesOf({ counts, isPage, nodes }: FleetView): readonly NodeTally[] {
  return isPage && counts ? counts.nodes : nodes.map((node) => ({ ...node, count: 1 }))
}

export const countOf = (tallies: readonly NodeTally[]): number => tallies.reduce((sum, { count }) => sum + count, 0)

/** Gives a word for each node of the tallies. */
export const wordsOf = (tallies: readonly NodeTally[], wordOf: (tally: NodeTally) => string): readonly string[] =>
  tallies.flatMap((tally) => repeated(wordOf(tally), tally.count))

/** The status of each workload of a fleet whose view is a page. Undefined if the view lists them all. */
export function countedStatuses({ counts, isPage }: FleetView): readonly string[] | undefined {
  return isPage && counts ? Object.entries(counts.workloads).flatMap(([status, count]) => repeated(status, count)) : undefined
}

const repeated = (word: string, count: number): readonly string[] => Array.from({ length: count }, () => word)
