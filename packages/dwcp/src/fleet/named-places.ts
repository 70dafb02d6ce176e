import type { NodeId, OwnershipLedger, WorkloadId } from '@dwcp/interface'
import { ASKED_AT_ONCE } from './ask-each.js'
import type { FleetView } from './fleet-view.js'

/** A node that has a workload or a copy of it, or had it last. */
export interface NamedPlace {
  readonly workload: WorkloadId
  readonly node: NodeId
  readonly epoch: number
}

/** Where ownership and gossip say that the wanted workloads are. Undefined if the fleet is so small that all its nodes can be asked. */
export function namedPlaces(
  view: FleetView,
  ownership: Pick<OwnershipLedger, 'allKnown'>,
  isWanted: (workload: WorkloadId) => boolean,
): readonly NamedPlace[] | undefined {
  if (view.alive().length <= ASKED_AT_ONCE) return undefined
  const placesOf = (workload: WorkloadId, epoch: number, nodes: readonly (NodeId | undefined)[]): readonly NamedPlace[] =>
    nodes.flatMap((node) => (node === undefined ? [] : [{ workload, node, epoch }]))
  const granted = ownership.allKnown().filter(({ workload }) => isWanted(workload))
  const published = [...view.workloads(), ...view.workloadsOfGone()].filter(({ id }) => isWanted(id))
  return [
    ...granted.flatMap(({ epoch, keepers = [], owner, workload }) => placesOf(workload, epoch, [owner, ...keepers])),
    ...published.flatMap(({ durable, epoch, from, id, migration, node }) =>
      placesOf(id, epoch, [node, from, migration?.to, ...(durable?.keepers ?? [])]),
    ),
  ]
}
