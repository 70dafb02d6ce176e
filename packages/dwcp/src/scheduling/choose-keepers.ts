import type { Grant, NodeId } from '@dwcp/interface'
import type { Needs } from '../fleet/fleet-messages.js'
import type { FleetMember } from '../fleet/fleet-types.js'
import { siteOf, whyIneligible } from '../fleet/node-filter.js'
import { whyUnfit } from '../fleet/room.js'
import { placeOnRing } from './keeper-ring.js'

/** In a large group, a node keeps so many copies for one owner before the next node gets any. */
const COPIES_PER_NEIGHBOUR = 4

/**
 * Returns those of `members` that could keep a copy of a workload and take it over, the best first. Hidden nodes come last, since each
 * answer would wait for a relay. Of the others, each is in a site with the fewest copies so far, and keeps the fewest of other workloads.
 * @param keepers - The nodes that have a copy of it now.
 * @param isLarge - Whether the group is large. The owner's neighbours then take the place of those with the fewest copies.
 */
export function chooseKeepers(
  members: readonly FleetMember[],
  needs: Needs,
  grants: readonly Grant[],
  keepers: readonly NodeId[] = [],
  isLarge = false,
): readonly NodeId[] {
  const burdenOf = isLarge ? byNeighbourhood(members.find(({ isSelf }) => isSelf)?.id ?? '', grants) : byCopies(grants)
  const inSite = new Map<string, number>()
  for (const node of members)
    if (node.isSelf || (keepers.includes(node.id) && node.state === 'alive' && !node.isDraining)) countUp(inSite, siteOf(node))
  return members
    .filter((node) => !node.isSelf && whyNoCopies(node, needs) === undefined)
    .map((node) => ({ node, hidden: Number(node.isHidden === true), burden: burdenOf(node.id) }))
    .sort((one, other) => one.hidden - other.hidden || one.burden - other.burden)
    .map((one) => ({ ...one, crowding: keepers.includes(one.node.id) ? 0 : countUp(inSite, siteOf(one.node)) }))
    .sort((one, other) => one.hidden - other.hidden || one.crowding - other.crowding)
    .map(({ node }) => node.id)
}

export function whyNoCopies(node: FleetMember, needs: Needs): string | undefined {
  return whyUnfit(node) ?? whyIneligible(node, { ...needs, avoidsSpot: true })
}

function byCopies(grants: readonly Grant[]): (node: NodeId) => number {
  const copies = new Map<NodeId, number>()
  for (const grant of grants) if (grant.ended === undefined) for (const keeper of grant.keepers ?? []) countUp(copies, keeper)
  return (node) => copies.get(node) ?? 0
}

/**
 * After a failure, hundreds of owners look for a keeper at once, and would all find the same one with the fewest copies. So each takes the
 * nodes that follow it on a ring. Its copies then also share a few sessions and heartbeats.
 */
function byNeighbourhood(self: NodeId, grants: readonly Grant[]): (node: NodeId) => number {
  const copiesOn = byCopies(grants.filter(({ owner }) => owner === self))
  const own = placeOnRing(self)
  return (node) => Math.floor(copiesOn(node) / COPIES_PER_NEIGHBOUR) + ((placeOnRing(node) - own + 1) % 1)
}

/** @returns the new count */
function countUp(counts: Map<string, number>, key: string): number {
  const count = (counts.get(key) ?? 0) + 1
  counts.set(key, count)
  return count
}
