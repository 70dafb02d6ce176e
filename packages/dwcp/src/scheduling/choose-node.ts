import { crc32 } from 'node:zlib'
import { entriesOf } from '@dwcp/base'
import { type NodeId, POOL_LABEL } from '@dwcp/interface/internal'
import type { Needs } from '../fleet/fleet-messages.js'
import type { FleetMember, PlacementChoice } from '../fleet/fleet-types.js'
import { mebibytes, noRoom, whyNoRoom, whyUnfit } from '../fleet/room.js'
import { type PlacementNode, type PlacementRequest, WorkloadPlacer, type WorkloadPlacerOptions } from './workload-placer.js'

/** The most nodes that are scored. Among so many there is nearly always one that is as good as the best. */
const SCORED_MAX = 200
/** A prime above any number of nodes. Steps of this length visit each node once, and seldom two neighbours in a row. */
const STRIDE = 2_654_435_761

/**
 * Chooses the best of `nodes` for a workload, or in a large fleet the best of the first that fit.
 * @param nodes - Sorted by name.
 * @param ruledOut - Gives the reason why a node is not to be chosen.
 * @throws `ERR_CORE_NO_ROOM`
 */
export function chooseNode(
  options: WorkloadPlacerOptions,
  { needs, ...request }: Omit<PlacementRequest, 'load'> & { readonly needs: Needs },
  nodes: readonly FleetMember[],
  ruledOut: (node: NodeId) => string | undefined,
): PlacementChoice {
  const owned: PlacementNode[] = []
  const rented: PlacementNode[] = []
  const reasons = new Map<NodeId, string>()
  for (const node of inSearchOrder(nodes, request, options)) {
    const { id, capacity, domain, free } = node
    const why =
      whyUnfit(node) ??
      ruledOut(id) ??
      (free && whyNoRoom({ ...node, free, isUntrusted: domain === 'untrusted' }, { ...needs, avoidsSpot: true }))
    if (why !== undefined || !free || !capacity?.cpuMilli || !capacity.memoryBytes) reasons.set(id, why ?? 'its room is not known')
    else (POOL_LABEL in node.labels ? rented : owned).push({ ...node, capacity, free })
    // A rented machine is chosen only if no other fits, so it does not end the search.
    if (owned.length === SCORED_MAX) break
  }
  const fitting = [...owned, ...rented].slice(0, SCORED_MAX).sort((one, other) => (one.id < other.id ? -1 : 1))
  const refused = Object.fromEntries(reasons)
  const { explanation = [], node } = new WorkloadPlacer(fitting, options).choose({ ...request, load: needs.demand }, () => true) ?? {}
  const chosen = fitting.find(({ id }) => id === node)
  if (chosen === undefined) throw noRoom(request.workload, refused)
  const { free, id } = chosen
  const terms = explanation.map(({ objective, value }) => `${objective} ${value.toFixed(2)}`).join(', ')
  const best = request.keepers?.includes(id) ? 'keeps a copy' : `scores best of ${fitting.length} nodes that can take it (${terms})`
  const rank = fitting.length === 1 ? 'is the only node that can take it' : best
  return { node: id, reason: `${id} ${rank}, and has ${free.cpuMilli / 1000} cores and ${mebibytes(free)} MiB free`, refused }
}

/** In a large fleet the keepers come first. Each workload then begins elsewhere, so that many do not compete for the same nodes. */
function* inSearchOrder(
  nodes: readonly FleetMember[],
  { keepers = [], workload }: Pick<PlacementRequest, 'keepers' | 'workload'>,
  { isV3 = true }: WorkloadPlacerOptions,
): Iterable<FleetMember> {
  if (nodes.length <= SCORED_MAX) return yield* nodes
  yield* keepers.flatMap((keeper) => entriesOf(nodes, keeper))
  const [first, stride] = isV3 ? [crc32(workload), STRIDE] : [0, 1]
  for (let step = 0; step < nodes.length; step++) {
    const node = nodes[(first + step * stride) % nodes.length]
    if (node !== undefined && !keepers.includes(node.id)) yield node
  }
}
