import type { MemberState, NodeId } from '@dwcp/interface'
import type { DiskFault } from '../workloads/health-types.js'
import type { NodeMetadata } from './fleet-messages.js'
import { siteOf } from './node-filter.js'

/** Counts the other members by their states and sites, and notes those in trouble, so that no such question goes through all of them. */
export class MemberCensus {
  /** A node whose disk takes no writes cannot publish records. It says so in its membership record, which needs no disk. */
  readonly faults: Map<NodeId, DiskFault> = new Map()
  readonly starved: Set<NodeId> = new Set()
  readonly #byState = { alive: new Set<NodeId>(), suspect: new Set<NodeId>(), gone: new Set<NodeId>() }
  /** The site of each member that is alive, and how many of these each site has. */
  readonly #sites = new Map<NodeId, string>()
  readonly #inSite = new Map<string, number>()

  /** How many sites the members are in that are alive. */
  get siteCount(): number {
    return this.#inSite.size
  }

  /** The site of a member. Undefined unless it is alive. */
  siteOf(node: NodeId): string | undefined {
    return this.#sites.get(node)
  }

  /** How many members are in a state, or are listed at all. */
  count(state?: MemberState): number {
    return state === undefined ? this.count('alive') + this.count('suspect') + this.count('gone') : this.#byState[state].size
  }

  /** Call this after each change of a member. One that is no longer listed has no state. */
  note(node: NodeId, state: MemberState | undefined, metadata: NodeMetadata | undefined): void {
    const { disk, isStarved, labels = {} } = metadata ?? {}
    for (const nodes of Object.values(this.#byState)) nodes.delete(node)
    if (state !== undefined) this.#byState[state].add(node)
    if (isStarved) this.starved.add(node)
    else this.starved.delete(node)
    if (disk === undefined) this.faults.delete(node)
    else this.faults.set(node, disk)
    this.#countInSite(node, -1)
    if (state === 'alive') this.#sites.set(node, siteOf({ labels }))
    else this.#sites.delete(node)
    this.#countInSite(node, 1)
  }

  #countInSite(node: NodeId, change: 1 | -1): void {
    const site = this.#sites.get(node)
    if (site === undefined) return
    const count = (this.#inSite.get(site) ?? 0) + change
    if (count === 0) this.#inSite.delete(site)
    else this.#inSite.set(site, count)
  }
}
