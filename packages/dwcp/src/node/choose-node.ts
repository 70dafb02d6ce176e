import { type Grant, type NodeId, SPOT_LABEL, type WorkloadId } from '@dwcp/interface'
import type { Placer } from '@dwcp/itp'
import type { Needs } from '../fleet/fleet-messages.js'
import type { FleetMember, PlacementChoice } from '../fleet/fleet-types.js'
import { mebibytes, noRoom, whyNoRoom, whyUnable } from '../fleet/room.js'

/** Says why a node gets no workload at all, whatever room it has. */
export function whyUnfit({ gossips, reputation, state }: FleetMember): string | undefined {
  if (reputation === 0) return 'it is excluded'
  if (state !== 'alive') return `it is ${state}`
  return gossips ? undefined : 'its version does not report its room'
}

/**
 * Chooses the best of `nodes` for a workload.
 * @param ruledOut - The nodes that are not to be chosen, each with the reason.
 * @throws `ERR_CORE_NO_ROOM`
 */
export function chooseNode(
  placer: Placer,
  { workload, needs }: { readonly workload: WorkloadId; readonly needs: Needs },
  nodes: readonly FleetMember[],
  ruledOut: (node: NodeId) => string | undefined,
): PlacementChoice {
  const fleet = placer.fleet()
  const reasons = new Map<NodeId, string>()
  for (const node of nodes) {
    const { id, capacity, free, labels, reputation } = node
    const why =
      whyUnfit(node) ??
      ruledOut(id) ??
      (SPOT_LABEL in labels ? 'it is a spot machine' : undefined) ??
      (free && whyNoRoom({ ...node, free }, needs))
    if (why !== undefined || !free || !capacity?.cpuMilli || !capacity.memoryBytes) reasons.set(id, why ?? 'its room is not known')
    else fleet.upsert({ id, capacity, free, labels, reputation, architecture: 'any', gpus: [], taints: [] })
  }
  const refused = Object.fromEntries(reasons)
  const decision = placer.place({ id: workload, demand: needs.demand, nodeLabels: needs.nodeLabels, tolerations: [], priority: 0 }, fleet)
  const free = 'node' in decision ? nodes.find(({ id }) => id === decision.node)?.free : undefined
  if (!('node' in decision) || free === undefined) throw noRoom(workload, refused)
  const terms = decision.explanation.map(({ objective, value }) => `${objective} ${value.toFixed(2)}`).join(', ')
  const rank = fleet.size === 1 ? 'is the only node that can take it' : `scores best of ${fleet.size} nodes that can take it (${terms})`
  const reason = `${decision.node} ${rank}, and has ${free.cpuMilli / 1000} cores and ${mebibytes(free)} MiB free`
  return { node: decision.node, reason, refused }
}

/**
 * Returns those of `members` that could keep a copy of a workload and take it over. Hidden nodes come last, since each answer
 * would wait for a relay. Otherwise those that keep the fewest come first.
 */
export function chooseKeepers(members: readonly FleetMember[], needs: Needs, grants: readonly Grant[]): readonly NodeId[] {
  const labels = Object.entries(needs.nodeLabels)
  const kept = grants.flatMap(({ ended, keepers = [] }) => (ended === undefined ? keepers : []))
  return members
    .filter((node) => !node.isSelf && !node.isDraining && (whyUnfit(node) ?? whyUnable(node.kinds, needs)) === undefined)
    .filter((node) => !(SPOT_LABEL in node.labels) && labels.every(([name, value]) => node.labels[name] === value))
    .map(({ id, isHidden = false }) => ({ id, isHidden, copies: kept.filter((keeper) => keeper === id).length }))
    .sort((one, other) => Number(one.isHidden) - Number(other.isHidden) || one.copies - other.copies)
    .map(({ id }) => id)
}
