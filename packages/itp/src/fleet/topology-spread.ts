import type { FleetNode, FleetTask, Topology } from '@dwcp/interface'
import type { Constraint } from './constraint.js'
import type { PlacedTask } from './node-state.js'

const TOPOLOGIES: readonly Topology[] = ['node', 'zone', 'region']

/** Returns the node, zone or region of a node. All nodes without a location count as one place. */
export function placeOf({ id, location }: FleetNode, topology: Topology): string {
  if (topology === 'node') return id
  const region = location?.region ?? ''
  return topology === 'region' ? region : `${region}/${location?.zone ?? ''}`
}

/** Counts the tasks of each service by node, zone and region, and checks affinity, anti-affinity and spread. */
export class TopologySpread {
  /** The number of tasks by topology and service, and then by place. */
  readonly #tasks = new Map<string, Map<string, number>>()
  /** The number of tasks that keep a service away, by topology and service, and then by place. */
  readonly #excluded = new Map<string, Map<string, number>>()
  /** The last result of `#leastOf`. It is valid until a task is placed or released. */
  #least: { readonly of: string; readonly places: ReadonlySet<string>; readonly count: number } | undefined

  countTask({ member: { node }, task: { apart = [], service } }: PlacedTask, sign: 1 | -1): void {
    this.#least = undefined
    if (service !== undefined)
      for (const topology of TOPOLOGIES) addTo(this.#tasks, `${topology} ${service}`, placeOf(node, topology), sign)
    for (const { service: other, topology } of apart) addTo(this.#excluded, `${topology} ${other}`, placeOf(node, topology), sign)
  }

  /** Returns the number of all tasks of a service. */
  count(service: string): number {
    let count = 0
    for (const tasks of this.#tasks.get(`region ${service}`)?.values() ?? []) count += tasks
    return count
  }

  /** Returns the number of a service's tasks in each place that has any. */
  placesOf(service: string | undefined, topology: Topology): ReadonlyMap<string, number> | undefined {
    return service === undefined ? undefined : this.#tasks.get(`${topology} ${service}`)
  }

  tasksOf(service: string, topology: Topology, place: string): number {
    return this.#tasks.get(`${topology} ${service}`)?.get(place) ?? 0
  }

  /**
   * Returns the constraint because of which one more such task may not run on this node, depending on where other tasks run.
   *
   * @param allowed - Returns all places in which it may run, of the topology of its `spread`.
   */
  refusal(
    { apart = [], near = [], service, spread }: FleetTask,
    node: FleetNode,
    allowed: () => ReadonlySet<string>,
  ): Constraint | undefined {
    const isWith = (other: string, topology: Topology): boolean => this.tasksOf(other, topology, placeOf(node, topology)) > 0
    // The first task of a service that must be near its own service may run anywhere.
    const isAnywhere = (other: string, topology: Topology): boolean => (this.#tasks.get(`${topology} ${other}`)?.size ?? 0) > 0
    if (near.some((one) => !isWith(one.service, one.topology) && (one.service !== service || isAnywhere(one.service, one.topology))))
      return 'affinity'
    if (apart.some((one) => isWith(one.service, one.topology))) return 'anti-affinity'
    if (service === undefined) return undefined
    if (TOPOLOGIES.some((topology) => (this.#excluded.get(`${topology} ${service}`)?.get(placeOf(node, topology)) ?? 0) > 0))
      return 'anti-affinity'
    if (spread === undefined) return undefined
    const tasks = this.tasksOf(service, spread.topology, placeOf(node, spread.topology))
    return tasks + 1 - this.#leastOf(service, spread.topology, allowed()) > spread.mostSkew ? 'spread' : undefined
  }

  /** Tells whether the places of other tasks restrict where this task may run. */
  restricts({ apart, near, service, spread }: FleetTask): boolean {
    if ((apart?.length ?? 0) > 0 || (near?.length ?? 0) > 0 || spread !== undefined) return true
    return service !== undefined && TOPOLOGIES.some((topology) => (this.#excluded.get(`${topology} ${service}`)?.size ?? 0) > 0)
  }

  #leastOf(service: string, topology: Topology, places: ReadonlySet<string>): number {
    const of = `${topology} ${service}`
    if (this.#least?.of === of && this.#least.places === places) return this.#least.count
    let count = Number.POSITIVE_INFINITY
    for (const place of places) count = Math.min(count, this.tasksOf(service, topology, place))
    this.#least = { of, places, count }
    return count
  }
}

/** Changes a count, and removes it when it is 0. */
export function addCount<Key>(counts: Map<Key, number>, key: Key, by: number): void {
  const count = (counts.get(key) ?? 0) + by
  if (count > 0) counts.set(key, count)
  else counts.delete(key)
}

function addTo(all: Map<string, Map<string, number>>, key: string, place: string, by: number): void {
  const counts = all.get(key) ?? new Map<string, number>()
  addCount(counts, place, by)
  if (counts.size > 0) all.set(key, counts)
  else all.delete(key)
}
