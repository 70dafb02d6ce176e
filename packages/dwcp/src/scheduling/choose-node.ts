import type { NodeId } from '@dwcp/interface'
import type { Needs } from '../fleet/fleet-messages.js'
import type { FleetMember, PlacementChoice } from '../fleet/fleet-types.js'
import { mebibytes, noRoom, whyNoRoom, whyUnfit } from '../fleet/room.js'
import { type PlacementNode, type PlacementRequest, WorkloadPlacer, type WorkloadPlacerOptions } from './workload-placer.js'

/**
 * Chooses the best of `nodes` for a workload.
 * @param ruledOut - Gives the reason why a node is not to be chosen.
 * @throws `ERR_CORE_NO_ROOM`
 */
export function chooseNode(
  options: WorkloadPlacerOptions,
  { needs, ...request }: Omit<PlacementRequest, 'load'> & { readonly needs: Needs },
  nodes: readonly FleetMember[],
  ruledOut: (node: NodeId) => string | undefined,
): PlacementChoice {
  const fitting: PlacementNode[] = []
  const reasons = new Map<NodeId, string>()
  for (const node of nodes) {
    const { id, capacity, domain, free } = node
    const why =
      whyUnfit(node) ??
      ruledOut(id) ??
      (free && whyNoRoom({ ...node, free, isUntrusted: domain === 'untrusted' }, { ...needs, avoidsSpot: true }))
    if (why !== undefined || !free || !capacity?.cpuMilli || !capacity.memoryBytes) reasons.set(id, why ?? 'its room is not known')
    else fitting.push({ ...node, capacity, free })
  }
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
