import type { Group } from '@dwcp/acp'
import type { Clock, NodeId } from '@dwcp/interface'
import type { Broadcast } from '../broadcast.js'
import { membersOf } from '../certificates/group-members.js'
import type { FindProblems } from '../workloads/health-types.js'
import type { FleetView } from './fleet-view.js'

interface SplitParts {
  readonly group: Group
  readonly view: FleetView
  readonly recoveries: { readonly returns: Broadcast<NodeId>; readonly last: { readonly lost: readonly NodeId[] } | undefined }
  readonly clock: Clock
}

/** How long the signs of a split must last. A member that obeys its notice has stopped by then, and gossip has caught up. */
const GRACE_MS = 10_000
/** How long a sign counts. A node that is refused dials again within 4 s. */
const SIGN_MS = 10_000

/** Reports the nodes that go on as a second group of this cluster, as those do that are too old to obey a notice, or do not believe it. */
export function watchSplits({ clock, group, recoveries, view }: SplitParts): FindProblems {
  const signs = new Map<NodeId, { readonly firstMs: number; readonly lastMs: number; readonly what: string }>()
  const see = (node: NodeId, what: string): void => {
    const lastMs = clock.monotonicMs()
    signs.set(node, { firstMs: signs.get(node)?.firstMs ?? lastMs, lastMs, what })
  }
  /** A fleet may have groups that have nothing to do with each other. Two that list each other's leader are one that has just elected. */
  const isRival = (node: NodeId): boolean => {
    const theirs = view.membersLedBy(node)
    // A node whose disk takes no writes cannot withdraw what it has published.
    if (theirs === undefined || view.metadata(node)?.disk !== undefined) return false
    if (membersOf(group).includes(node)) return !theirs.includes(group.id)
    return theirs.includes(group.id) || recoveries.last?.lost.includes(node) === true
  }
  recoveries.returns.follow((node) => see(node, 'was given up as lost, and still runs'))
  return () => {
    if (group.status().role === 'leader')
      for (const node of view.leaders().filter(isRival)) see(node, 'leads a second group of this cluster')
    for (const [node, { lastMs }] of signs) if (clock.monotonicMs() - lastMs > SIGN_MS) signs.delete(node)
    return [...signs]
      .filter(([, { firstMs, lastMs }]) => lastMs - firstMs >= GRACE_MS)
      .map(([node, { what }]) => ({
        kind: 'split',
        message: `${node} ${what}, so workloads may run twice: stop the hosts of one side (docs/operating/recover-a-cluster.md)`,
      }))
  }
}
