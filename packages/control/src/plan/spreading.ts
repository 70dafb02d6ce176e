import { programOfShard } from '@dwcp/core/internal'
import { isMachine } from '../specs/image-specs.js'
import type { Moves, MovesRound, Placed } from './moves.js'
import type { Claim, NodeLoad } from './node-load.js'
import type { Placement } from './placement.js'

/** How long a better place must be free before a workload moves there, so that a node that comes and goes gets none. */
const GRACE_MS = 10_000
/** How long such moves wait for failovers and new replicas, which need the same nodes. Some workloads never get all their replicas. */
const HEALING_MS = 300_000
/** How full such a move may make its target. It is well below the limit, so that a change of load does not send the workload back. */
const TARGET_FULL_RATIO = 0.8
/** By how many workloads two nodes must differ at least before any of other specs is moved between them. */
const COUNT_GAP_MIN = 3
/** How many of the busiest nodes, and how many specs of each, one plan tries to even out. */
const SOURCES_MAX = 8
const SPECS_MAX = 16

/** How many workloads of one spec are on each node, and in each site. */
interface Crowding {
  readonly nodes: ReadonlyMap<string, number>
  readonly sites: ReadonlyMap<string, number>
}

/**
 * Plans the moves that nothing forces. They part the workloads of a spec, and give work to a node that has far less than another, as after
 * it has come back from a failure.
 *
 * Each move lowers the first of these sums that it changes: of the squared counts of a spec on each node, in each site, and of all
 * workloads on each node. None of them depends on the load, so the moves come to an end however that varies.
 */
export class Spreading {
  readonly #round: MovesRound
  readonly #placement: Placement
  readonly #moves: Moves
  /** The nodes that take part. Rented machines are filled one by one on purpose. */
  readonly #nodes: ReadonlyMap<string, NodeLoad>
  /** Healing, and moves that are needed, go first. */
  readonly #mustWait: boolean

  constructor(round: MovesRound, placement: Placement, moves: Moves) {
    this.#round = round
    this.#placement = placement
    this.#moves = moves
    this.#nodes = new Map([...placement.nodes].filter(([, { isOpen, isRented }]) => isOpen && !isRented))
    const isHealing = [...round.declared.keys()].some((name) => {
      const { report, whySlow } = round.live(name) ?? {}
      return whySlow !== undefined || report?.condition === 'short of copies'
    })
    this.#mustWait = (isHealing && round.lasts('healing') < HEALING_MS) || moves.hasMoved
  }

  run(): void {
    if (this.#moves.isShaky || this.#nodes.size < 2 || this.#round.observed.placement?.isV3 === false) return
    const siteCount = new Set([...this.#nodes.values()].map(({ site }) => site)).size
    const bySpec = this.#movableBy(({ workload: { spec } }) => ((spec.count ?? spec.shards ?? 1) > 1 ? spec.name : undefined))
    for (const [spec, workloads] of bySpec) while (this.#part(spec, workloads, siteCount));
    while (this.#evenOut());
  }

  /** Moves one workload of a spec away from its most crowded place. @returns whether it did. */
  #part(spec: string, workloads: readonly Placed[], siteCount: number): boolean {
    const crowding = this.#crowdingOf(spec)
    const { nodes, sites } = crowding
    if (isEven(nodes, this.#nodes.size) && isEven(sites, siteCount)) return false
    const ranked = workloads.flatMap(({ seen, workload }) => {
      const from = this.#nodes.get(seen.node)
      if (from === undefined || !this.#round.idle.has(workload.name)) return []
      const { errors } = this.#round.memo(workload)
      const size = from.fullRatio(this.#placement.loadOf(workload.name))
      return [{ workload, from, order: [-(nodes.get(from.id) ?? 0), -(sites.get(from.site) ?? 0), errors?.count ?? 0, size] }]
    })
    const [first] = ranked.sort((one, other) => one.order.map((value, at) => value - (other.order[at] ?? 0)).find(Boolean) ?? 0)
    if (first === undefined) return false
    const { from, workload } = first
    const claim = this.#placement.claim(workload, TARGET_FULL_RATIO)
    const to = this.#placement.choose(claim, (node) => this.#nodes.has(node.id) && gainOf(crowding, from, node) > 0)
    if (to === undefined) return false
    const here = nodes.get(from.id) ?? 0
    const there = nodes.get(to.id) ?? 0
    const why =
      here > there + 1
        ? `${from.id} has ${here} workloads of its spec, and ${to.id} has ${there || 'none'}`
        : `the site of ${from.id} has ${sites.get(from.site)} workloads of its spec, and that of ${to.id} has ${sites.get(to.site) ?? 'none'}`
    return this.#moveIfDue(`crowded ${spec}`, claim, to, why)
  }

  /** Moves one workload to a node that has less than half the workloads and less than half the load of its own. @returns whether it did. */
  #evenOut(): boolean {
    const all = [...this.#nodes.values()].sort((one, other) => other.count - one.count)
    let byNode: ReadonlyMap<string, readonly Placed[]> | undefined
    for (const from of all.slice(0, SOURCES_MAX)) {
      const isIdler = (node: NodeLoad): boolean =>
        from.count - node.count >= COUNT_GAP_MIN && from.count > 2 * node.count && from.fullRatio() > 2 * node.fullRatio()
      const targets = all.filter(isIdler)
      if (targets.length === 0) continue
      byNode ??= this.#movableBy(({ seen }) => seen.node)
      const bySpec = new Map(byNode.get(from.id)?.map(({ workload }) => [workload.spec.name, workload]))
      const claims = [...bySpec.values()].map((workload) => this.#placement.claim(workload, TARGET_FULL_RATIO))
      const possible = claims.filter((claim) =>
        targets.some((node) => node.takes(claim) && node.fullRatio(claim.load) <= from.fullRatio(claim.load, -1)),
      )
      for (const claim of possible.slice(0, SPECS_MAX)) {
        const crowding = this.#crowdingOf(claim.workload.spec.name)
        const isWanted = (node: NodeLoad): boolean =>
          this.#nodes.has(node.id) &&
          isIdler(node) &&
          node.fullRatio(claim.load) <= from.fullRatio(claim.load, -1) &&
          (crowding.nodes.size === 0 || gainOf(crowding, from, node) >= 0)
        const to = this.#placement.choose(claim, isWanted)
        if (to === undefined) continue
        // The counts would tell a tenant what the others have.
        const counts = claim.workload.tenant === undefined ? ` (${from.count} workloads against ${to.count})` : ''
        return this.#moveIfDue('uneven', claim, to, `${from.id} has far more to do than ${to.id}${counts}`)
      }
    }
    return false
  }

  #moveIfDue(condition: string, claim: Claim, to: NodeLoad, why: string): boolean {
    const { lasts, nowMs, stateOf } = this.#round
    if (lasts(condition) < GRACE_MS || this.#mustWait || !this.#moves.mayMove) return false
    // A rollout judges a workload by the calls that it has had on its node.
    const siblings = [claim.workload.name, ...this.#placement.placesOf(claim.workload.spec.name).keys()]
    if (siblings.some((name) => stateOf(name) === 'upgrading')) return false
    this.#moves.move(claim, to, { why, isOptional: true }, { spreadMs: nowMs })
    return true
  }

  /** A machine stays, since its move takes its disks along. */
  #movableBy(keyOf: (placed: Placed) => string | undefined): ReadonlyMap<string, readonly Placed[]> {
    // Shards gather on a border node on their way to another cluster, and a move would make the order fail that takes the rest there.
    const handedOver = new Set([...(this.#round.observed.handOvers?.keys() ?? [])].map(programOfShard))
    const isMovable = ({ seen, workload: { spec } }: Placed): boolean =>
      !isMachine(spec) && seen.report?.condition === 'running' && !((spec.shards ?? 1) > 1 && handedOver.has(spec.name))
    return this.#moves.restedBy((placed) => (isMovable(placed) ? keyOf(placed) : undefined))
  }

  #crowdingOf(spec: string): Crowding {
    const nodes = new Map<string, number>()
    const sites = new Map<string, number>()
    for (const id of this.#placement.placesOf(spec).values()) {
      const site = this.#nodes.get(id)?.site
      if (site === undefined) continue
      nodes.set(id, (nodes.get(id) ?? 0) + 1)
      sites.set(site, (sites.get(site) ?? 0) + 1)
    }
    return { nodes, sites }
  }
}

/** Whether no place has two workloads more than another. `counts` lacks the places that have none. */
function isEven(counts: ReadonlyMap<string, number>, placeCount: number): boolean {
  let least = counts.size < placeCount ? 0 : Number.POSITIVE_INFINITY
  let most = 0
  for (const count of counts.values()) [least, most] = [Math.min(least, count), Math.max(most, count)]
  return most - least <= 1
}

/** Above 0 if a move leaves a spec better spread, and below 0 if worse. Nodes count before sites. */
function gainOf({ nodes, sites }: Crowding, from: NodeLoad, to: NodeLoad): number {
  const onNodes = (nodes.get(from.id) ?? 0) - 1 - (nodes.get(to.id) ?? 0)
  return onNodes !== 0 || from.site === to.site ? onNodes : (sites.get(from.site) ?? 0) - 1 - (sites.get(to.site) ?? 0)
}
