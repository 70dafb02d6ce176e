import type { Grant, NodeId } from '@dwcp/interface'
import type { Needs } from '../fleet/fleet-messages.js'
import type { FleetMember } from '../fleet/fleet-types.js'
import { siteOf, whyIneligible } from '../fleet/node-filter.js'
import { whyUnfit } from '../fleet/room.js'

/**
 * Returns those of `members` that could keep a copy of a workload and take it over, the best first. Hidden nodes come last, since each
 * answer would wait for a relay. Of the others, each is in a site with the fewest copies so far, and keeps the fewest of other workloads.
 * @param keepers - The nodes that have a copy of it now.
 */
export function chooseKeepers(
  members: readonly FleetMember[],
  needs: Needs,
  grants: readonly Grant[],
  keepers: readonly NodeId[] = [],
): readonly NodeId[] {
  const copies = new Map<NodeId, number>()
  for (const grant of grants) if (grant.ended === undefined) for (const keeper of grant.keepers ?? []) countUp(copies, keeper)
  const inSite = new Map<string, number>()
  for (const node of members)
    if (node.isSelf || (keepers.includes(node.id) && node.state === 'alive' && !node.isDraining)) countUp(inSite, siteOf(node))
  return members
    .filter((node) => !node.isSelf && whyNoCopies(node, needs) === undefined)
    .map((node) => ({ node, hidden: Number(node.isHidden === true), copies: copies.get(node.id) ?? 0 }))
    .sort((one, other) => one.hidden - other.hidden || one.copies - other.copies)
    .map((one) => ({ ...one, crowding: keepers.includes(one.node.id) ? 0 : countUp(inSite, siteOf(one.node)) }))
    .sort((one, other) => one.hidden - other.hidden || one.crowding - other.crowding)
    .map(({ node }) => node.id)
}

export function whyNoCopies(node: FleetMember, needs: Needs): string | undefined {
  return whyUnfit(node) ?? whyIneligible(node, { ...needs, avoidsSpot: true })
}

/** @returns the new count */
function countUp(counts: Map<string, number>, key: string): number {
  const count = (counts.get(key) ?? 0) + 1
  counts.set(key, count)
  return count
}
