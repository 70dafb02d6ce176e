import { type FleetTask, type NodeId, POOL_LABEL, type WorkloadId } from '@dwcp/interface/internal'
import { createSelector, type Fleet, type Selection, type Selector } from '@dwcp/itp'
import type { FleetLinkStatus, NodeResources } from '../fleet/fleet-types.js'
import { siteOf } from '../fleet/node-filter.js'

/** A node that may get workloads. */
export interface PlacementNode {
  readonly id: NodeId
  readonly labels: Readonly<Record<string, string>>
  /** Both amounts must be above 0. */
  readonly capacity: NodeResources
  readonly free: NodeResources
  /** From 0 to 1. @defaultValue 1 */
  readonly reputation?: number | undefined
}

/** What a {@link WorkloadPlacer} knows besides the nodes. */
export interface WorkloadPlacerOptions {
  /** False where the flag `enableV3Placement` is off. A workload then goes to the first node that fits. @defaultValue true */
  readonly isV3?: boolean | undefined
  /** The measured links, whose forecasts tell how long a move takes. */
  readonly links?: readonly FleetLinkStatus[] | undefined
  /** Gives the node of each workload of a service. It is asked once for each service. */
  readonly placesOf: (service: string) => Iterable<readonly [WorkloadId, NodeId]>
}

/** A workload that needs a node. */
export interface PlacementRequest {
  readonly workload: WorkloadId
  /** Workloads of one service, such as those of a spec or the shards of a class, are kept apart. */
  readonly service?: string | undefined
  readonly load: NodeResources
  /** The node that it leaves. */
  readonly from?: NodeId | undefined
  /** The nodes that have a copy of it. They come first, since no further copy is needed then. */
  readonly keepers?: readonly NodeId[] | undefined
  /** The same for requests in a row that differ only in `workload`, and have one filter. That shortens the search. */
  readonly batch?: unknown
}

/** The assumed rate of links that no node has measured. */
const UNKNOWN_BYTES_PER_SECOND = 125e6
const NO_LOAD: NodeResources = { cpuMilli: 0, memoryBytes: 0 }

const SELECTORS = {
  spreading: { objectives: { spread: 1, balance: 1, latency: 1, reliability: 1 } },
  packing: { objectives: { packing: 1 } },
  v1: { objectives: { utilisation: 1 }, policy: 'first-fit' },
} as const
const selectors = new Map<keyof typeof SELECTORS, Selector>()

function selector(name: keyof typeof SELECTORS): Selector {
  // No task here is bound to a time, and a plan must not read a clock.
  const made = selectors.get(name) ?? createSelector({ ...SELECTORS[name], clock: { nowMs: () => 0 } })
  selectors.set(name, made)
  return made
}

/**
 * Chooses the nodes of workloads by `@dwcp/itp`, for `auto`, drains, the control loop and pools. It holds one picture of the fleet, so make
 * a new one for each plan.
 *
 * A workload goes to a node with the fewest of its service, in a site with the fewest. Among those it counts how empty a node is, how far
 * it is trusted, and how soon a move would be over. Rented machines come last, the fullest first, so that the others can be given back.
 */
export class WorkloadPlacer {
  readonly #options: WorkloadPlacerOptions
  readonly #fleet: Fleet = selector('spreading').fleet()
  readonly #owned = new Set<NodeId>()
  readonly #rented: NodeId[] = []
  /** The services whose workloads the fleet has been told of. */
  readonly #services = new Set<string>()
  #rates: ReadonlyMap<string, number | undefined> | undefined

  constructor(nodes: readonly PlacementNode[], options: WorkloadPlacerOptions) {
    this.#options = options
    for (const node of nodes) {
      if (POOL_LABEL in node.labels) this.#rented.push(node.id)
      else this.#owned.add(node.id)
      this.update(node)
    }
  }

  /** Notes what is free on one of its nodes now. */
  update({ capacity, free: { cpuMilli, memoryBytes }, id, labels, reputation = 1 }: PlacementNode): void {
    if (!this.#has(id)) return
    const free = { cpuMilli: Math.max(0, cpuMilli), memoryBytes: Math.max(0, memoryBytes) }
    const location = { region: siteOf({ labels }), jurisdiction: '', latitude: 0, longitude: 0 }
    this.#fleet.upsert({ id, capacity, free, location, reputation, labels: {}, architecture: 'any', gpus: [], taints: [] })
  }

  /** Returns the best of the nodes that `accepts` admits, and reserves nothing. Undefined if none of them has room. */
  choose(request: PlacementRequest, accepts: (node: NodeId) => boolean): Selection | undefined {
    const { batch, from, keepers = [], load, service, workload } = request
    const { isV3 = true } = this.#options
    const fleet = this.#fleet
    const task = taskOf(workload, service, load)
    const moveMs = from === undefined ? undefined : (to: NodeId): number => (1000 * load.memoryBytes) / this.#rate(from, to)
    const owned = { accepts: (node: NodeId): boolean => node !== from && this.#owned.has(node) && accepts(node), moveMs }
    const rented = { accepts: (node: NodeId): boolean => node !== from && accepts(node), among: this.#rented }
    const [first, last] = isV3 ? [selector('spreading'), selector('packing')] : [selector('v1'), selector('v1')]
    this.#learn(service)
    // A workload that moves does not crowd the site that it leaves.
    const present = fleet.nodeOf(workload)
    if (present !== undefined) fleet.release(workload)
    const selection =
      (keepers.length > 0 ? first.select(task, fleet, { ...owned, among: keepers }) : undefined) ??
      first.select(task, fleet, { ...owned, batch }) ??
      (this.#rented.length > 0 ? last.select(task, fleet, rented) : undefined)
    if (present !== undefined) fleet.assign(taskOf(workload, service, NO_LOAD), present)
    return selection
  }

  /** Notes that a workload goes to a node. Call {@link update} for the node that it leaves, and choose for it no more. */
  assign({ load, service, workload }: PlacementRequest, node: NodeId): void {
    this.#learn(service)
    if (this.#has(node)) this.#fleet.assign(taskOf(workload, service, load), node)
  }

  #has(node: NodeId): boolean {
    return this.#owned.has(node) || this.#rented.includes(node)
  }

  /** What these workloads use is part of what their nodes have reported, so they come without a load. */
  #learn(service: string | undefined): void {
    if (service === undefined || this.#services.has(service)) return
    this.#services.add(service)
    for (const [workload, node] of this.#options.placesOf(service))
      if (this.#has(node)) this.#fleet.assign(taskOf(workload, service, NO_LOAD), node)
  }

  #rate(from: NodeId, to: NodeId): number {
    this.#rates ??= new Map(this.#options.links?.map((link) => [`${link.from} ${link.to}`, link.forecastBytesPerSecond?.p50]))
    const rate = this.#rates.get(`${from} ${to}`) ?? 0
    return rate > 0 ? rate : UNKNOWN_BYTES_PER_SECOND
  }
}

const taskOf = (id: WorkloadId, service: string | undefined, demand: NodeResources): FleetTask =>
  service === undefined ? { id, demand, tolerations: [], priority: 0 } : { id, demand, service, tolerations: [], priority: 0 }
