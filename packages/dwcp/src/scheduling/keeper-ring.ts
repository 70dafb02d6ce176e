import { hash } from 'node:crypto'
import type { NodeId } from '@dwcp/interface'
import type { FleetMember } from '../fleet/fleet-types.js'
import { siteOf } from '../fleet/node-filter.js'

/** What the search for keepers asks about the members. */
export interface KeeperSearch {
  /** The member, if it could keep the copy. */
  readonly candidate: (node: NodeId) => FleetMember | undefined
  readonly siteOf: (node: NodeId) => string | undefined
  /** How many sites the nodes are in that are alive. */
  readonly siteCount: number
}

interface Seat {
  readonly node: NodeId
  readonly place: number
}

/** How many of the nearest candidates are enough, if they are in enough sites. */
const NEAREST = 200
/** No workload has more copies than this, so it needs no more sites, and no more nodes in one site. */
const ENOUGH = 16

/** A number from 0 up to 1. Names that follow each other often share a rack, and a hash parts them. */
export const placeOnRing = (node: NodeId): number => Number.parseInt(hash('sha256', node).slice(0, 12), 16) / 2 ** 48

/** Keeps the members of a group in the order in which they follow this node on the ring. */
export class KeeperRing {
  readonly #own: number
  #members: readonly NodeId[] = []
  #seats: readonly Seat[] = []

  constructor(self: NodeId) {
    this.#own = placeOnRing(self)
  }

  /**
   * Returns the nearest candidates, which in a small group are all. Beyond those it takes a few of each site that they lack, so that
   * the copies of a workload are in as many sites as a search of all members would find.
   * @param members - The same array for as long as a large group has the same members.
   */
  nearest(members: readonly NodeId[], search: KeeperSearch): readonly FleetMember[] {
    const direct: FleetMember[] = []
    const hidden: FleetMember[] = []
    const inSite = new Map<string | undefined, number>()
    let fullSites = 0
    for (const { node } of this.#seatsOf(members)) {
      if (direct.length >= NEAREST) {
        if (inSite.size >= ENOUGH || fullSites >= search.siteCount) break
        if ((inSite.get(search.siteOf(node)) ?? 0) >= ENOUGH) continue
      }
      const member = search.candidate(node)
      if (member === undefined) continue
      if (member.isHidden) hidden.push(member)
      else {
        const count = (inSite.get(siteOf(member)) ?? 0) + 1
        inSite.set(siteOf(member), count)
        if (count === ENOUGH) fullSites++
        direct.push(member)
      }
    }
    return [...direct, ...hidden.slice(0, NEAREST)]
  }

  #seatsOf(members: readonly NodeId[]): readonly Seat[] {
    if (members === this.#members) return this.#seats
    const newcomers = new Set(members)
    const staying = this.#seats.filter(({ node }) => newcomers.delete(node))
    const added = [...newcomers].map((node) => ({ node, place: (placeOnRing(node) - this.#own + 1) % 1 }))
    this.#members = members
    this.#seats = [...staying, ...added].sort((one, other) => one.place - other.place)
    return this.#seats
  }
}
