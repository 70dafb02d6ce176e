import type { FleetTask } from '@dwcp/interface'
import type { FleetState } from '../fleet/fleet-state.js'
import type { Member } from '../fleet/node-state.js'
import { placeOf } from '../fleet/topology-spread.js'

/** How many nodes of each zone are scored at most, so that a decision takes no longer in a large fleet. */
const SHORTLIST = 4

interface Entry {
  readonly member: Member
  readonly usedRatio: number
}

/**
 * Finds the nodes on which a task would be farthest from the others of its service: those with the fewest of them, and of these the ones
 * in the zones with the fewest. It looks at the nodes of each zone from the emptiest on, and stops as soon as no better one can follow.
 */
export class SpreadSearch {
  readonly #fleet: FleetState
  /** The nodes of each zone, the emptiest first. */
  readonly #zones = new Map<string, Entry[]>()
  readonly #entries = new Map<Member, { readonly entry: Entry; readonly zone: Entry[] }>()
  /** How many changes of the fleet the lists include. */
  #seen = -1
  /** What the last search has found. While tasks are only added, an equal one finds no node with fewer tasks of its service. */
  #floor: { readonly key: unknown; readonly version: number; readonly tasks: number } | undefined

  constructor(fleet: FleetState) {
    this.#fleet = fleet
  }

  /** @param key - Is the same for searches of one service in which `isOpen` admits no node that it has refused before. */
  find(task: FleetTask, isOpen: (member: Member) => boolean, key: unknown): readonly Member[] {
    this.#update()
    const version = this.#fleet.freeingVersion
    const floor = key !== undefined && this.#floor?.key === key && this.#floor.version === version ? this.#floor.tasks : 0
    const onNode = this.#fleet.topology.placesOf(task.service, 'node')
    const found: Member[] = []
    let least = Number.POSITIVE_INFINITY
    for (const zone of this.#zones.values()) {
      let taken = 0
      for (const { member } of zone) {
        const tasks = onNode?.get(member.node.id) ?? 0
        if (tasks > least || (tasks === least && taken === SHORTLIST) || !isOpen(member)) continue
        if (tasks < least) [least, taken, found.length] = [tasks, 0, 0]
        found.push(member)
        if (++taken === SHORTLIST && least <= floor) break
      }
    }
    this.#floor = { key, version, tasks: least }
    return this.leastCrowded(task, found)
  }

  /** Returns those of `members` with the fewest tasks of the service on the node, and then in its zone. */
  leastCrowded({ service }: FleetTask, members: readonly Member[]): readonly Member[] {
    let best = members
    for (const topology of ['node', 'zone'] as const) {
      const counts = this.#fleet.topology.placesOf(service, topology)
      if (counts === undefined) break
      const tasks = best.map(({ node }) => counts.get(placeOf(node, topology)) ?? 0)
      const least = tasks.reduce((one, other) => Math.min(one, other), Number.POSITIVE_INFINITY)
      best = best.filter((_, at) => tasks[at] === least)
    }
    return best
  }

  #update(): void {
    const fleet = this.#fleet
    if (!fleet.eachMemberSince(this.#seen, (member) => this.#sortIn(member))) {
      this.#zones.clear()
      this.#entries.clear()
      for (const member of fleet.members.values()) this.#sortIn(member)
    }
    this.#seen = fleet.memberChangeCount
  }

  #sortIn(member: Member): void {
    const former = this.#entries.get(member)
    former?.zone.splice(indexFor(former.zone, former.entry), 1)
    this.#entries.delete(member)
    if (this.#fleet.members.get(member.node.id) !== member) return
    const { capacity, free } = member.state.condition
    const entry = { member, usedRatio: 2 - free.cpuMilli / capacity.cpuMilli - (free.memoryBytes / capacity.memoryBytes || 0) }
    const name = placeOf(member.node, 'zone')
    const zone = this.#zones.get(name) ?? []
    this.#zones.set(name, zone)
    zone.splice(indexFor(zone, entry), 0, entry)
    this.#entries.set(member, { entry, zone })
  }
}

/** Returns the index of the first entry that does not come before this one. */
function indexFor(entries: readonly Entry[], { member, usedRatio }: Entry): number {
  let low = 0
  let high = entries.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const other = entries[middle]
    if (other && (other.usedRatio - usedRatio || other.member.order - member.order) < 0) low = middle + 1
    else high = middle
  }
  return low
}
