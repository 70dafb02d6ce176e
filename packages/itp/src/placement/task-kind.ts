import type { FleetTask } from '@dwcp/interface'
import type { Constraint } from '../fleet/constraint.js'
import type { FleetState } from '../fleet/fleet-state.js'
import type { GpuChoice, GpuRequest } from '../fleet/gpu-shapes.js'
import type { Condition, Site } from '../fleet/node-state.js'
import { placeOf } from '../fleet/topology-spread.js'
import type { Geography } from '../scoring/network-distance.js'
import { filterNode } from './constraints.js'
import { RankedNodes } from './ranked-nodes.js'

/** How the properties and the location of a node suit one kind of task. */
export interface SiteVerdict {
  readonly refusal: Constraint | undefined
  /** The mean round trip to the places that the task exchanges data with, weighted by bytes. */
  readonly rttMs: number
  readonly egressUsdPerHour: number
}

const NO_DEVICES = [undefined] as const
const NOTHING: readonly GpuChoice[] = []
/** The assumed round trip of a node without a known location, as if it were on the other side of the earth. */
const UNKNOWN_RTT_MS = 300

/** All tasks with the same demands and constraints. What is computed for one holds for all. */
export class TaskKind {
  /** An example of these tasks. */
  readonly task: FleetTask
  readonly gpu: GpuRequest | undefined
  readonly ranking: RankedNodes
  /** The time at which this was created, by the clock of the host. */
  readonly madeMs: number
  readonly #fleet: FleetState
  readonly #geography: Geography
  readonly #verdicts = new WeakMap<Site, SiteVerdict>()
  #allowed: ReadonlySet<string> = new Set()
  #allowedAsOf = -1

  constructor(task: FleetTask, fleet: FleetState, geography: Geography, madeMs: number) {
    this.task = task
    this.madeMs = madeMs
    this.gpu = task.gpu && fleet.gpus.request(task.gpu)
    this.ranking = new RankedNodes()
    this.#fleet = fleet
    this.#geography = geography
  }

  verdict(site: Site): SiteVerdict {
    let verdict = this.#verdicts.get(site)
    if (verdict === undefined) {
      verdict = this.#judge(site)
      this.#verdicts.set(site, verdict)
    }
    return verdict
  }

  /** Returns the GPUs that a node in this condition can give. For a task without GPUs, that is one choice that is undefined. */
  choices(condition: Condition): readonly (GpuChoice | undefined)[] {
    if (this.#shortage(condition) !== undefined) return NOTHING
    return this.gpu ? this.#fleet.gpus.choices(condition.gpus, this.gpu) : NO_DEVICES
  }

  /** Returns the missing resource because of which no node in this condition can take the task, or undefined. */
  capacityRefusal(condition: Condition): Constraint | undefined {
    const { gpu } = this
    if (gpu === undefined || this.choices(condition).length > 0) return this.#shortage(condition)
    return this.#shortage(condition) ?? (condition.gpus.devices.some(({ model }) => gpu.models?.has(model) ?? true) ? 'gpu' : 'gpu model')
  }

  #shortage({ free, reputation }: Condition): Constraint | undefined {
    const { demand, leastReputation = 0 } = this.task
    if (free.cpuMilli < demand.cpuMilli) return 'cpu'
    if (free.memoryBytes < demand.memoryBytes) return 'memory'
    if (free.diskBytes < (demand.diskBytes ?? 0)) return 'disk'
    if (free.networkBytesPerSecond < (demand.networkBytesPerSecond ?? 0)) return 'network'
    return reputation < leastReputation ? 'reputation' : undefined
  }

  /** Returns all nodes, zones or regions in which the task may run, depending on the topology of its `spread`. */
  readonly allowedPlaces = (): ReadonlySet<string> => {
    const { members, nodeVersion } = this.#fleet
    if (this.#allowedAsOf !== nodeVersion) {
      this.#allowedAsOf = nodeVersion
      const topology = this.task.spread?.topology ?? 'node'
      const allowed = [...members.values()].filter(({ state }) => this.verdict(state.condition.site).refusal === undefined)
      this.#allowed = new Set(allowed.map(({ node }) => placeOf(node, topology)))
    }
    return this.#allowed
  }

  #judge({ example }: Site): SiteVerdict {
    const { location } = example
    const { traffic = [] } = this.task
    const bytes = traffic.reduce((sum, { bytesPerHour }) => sum + bytesPerHour, 0)
    let rttMs = 0
    let egressUsdPerHour = 0
    for (const { bytesPerHour, with: peer } of traffic) {
      const share = bytesPerHour / Math.max(1, bytes)
      rttMs += share * (location ? this.#geography.rttMs(location, peer) : UNKNOWN_RTT_MS)
      if (location) egressUsdPerHour += this.#geography.egressUsd(location, peer, bytesPerHour)
    }
    return { refusal: filterNode(this.task, example, this.#geography), rttMs, egressUsdPerHour }
  }
}
