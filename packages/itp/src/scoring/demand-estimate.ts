import type { FleetTask } from '@dwcp/interface'
import type { FleetState } from '../fleet/fleet-state.js'
import type { GpuRequest } from '../fleet/gpu-shapes.js'
import type { Condition, ConditionNotes } from '../fleet/node-state.js'
import { Fragmentation, type TypicalTask } from './fragmentation.js'

/** The most common kinds of tasks that make up this share of all are typical. Rarer ones are left out. */
const COVERED = 0.95
/** The number of tasks that must have come before typical ones are estimated. */
const MIN_SEEN = 32

/** The most kinds of tasks that are counted. If there are more, only the most common quarter is kept. */
const MAX_KINDS = 4096

interface Counted {
  readonly cpuMilli: number
  readonly gpu: GpuRequest | undefined
  count: number
}

/** Estimates what typical tasks ask for, and what this means for the nodes of one fleet. */
export class DemandEstimate {
  /** The fragmentation for typical tasks. */
  fragmentation: Fragmentation = new Fragmentation([])
  /** The mean CPU demand of typical tasks for each GPU that they ask for. */
  cpuMilliPerGpu = 0
  /** Counts up when these estimates change. */
  version = 0
  readonly #fleet: FleetState
  readonly #isGiven: boolean
  readonly #counted = new Map<string, Counted>()
  #seen = 0
  #latest = ''
  /** The most CPU that a node with GPUs had at the last estimate. */
  largestCpuMilli: number = Number.POSITIVE_INFINITY
  /** The number of nodes at the last estimate. */
  #nodeCount = 1
  #made = 0
  #scarcity: ReadonlyMap<string, number> = new Map()

  /** @param workload - Examples of the tasks that will be placed. If it is empty, tasks are learned from as they come. */
  constructor(fleet: FleetState, workload: readonly FleetTask[]) {
    this.#fleet = fleet
    for (const task of workload) this.#count(task)
    this.#isGiven = workload.length > 0
  }

  /** Returns the cached estimates for a condition, and computes them again if typical tasks have changed. */
  notesOf({ free, gpus, notes }: Condition): ConditionNotes {
    if (notes.version !== this.version) {
      notes.version = this.version
      notes.fragmentMilli = this.fragmentation.of(gpus, free.cpuMilli)
      notes.waste = -1
    }
    return notes
  }

  /** Counts a task that is placed. A second call in a row for the same task does not count. */
  observe(task: FleetTask): void {
    if (this.#isGiven || task.id === this.#latest) return
    this.#latest = task.id
    this.#count(task)
  }

  /** Updates the estimates if twice as many tasks have come, or if the fleet has doubled or halved. Call it before you use them. */
  update(): void {
    const nodes = this.#fleet.members.size
    const isLearned = this.#seen >= (this.#isGiven ? 1 : MIN_SEEN) && this.#seen >= 2 * this.#made
    const isOtherFleet = this.#made > 0 && (nodes > 2 * this.#nodeCount || 2 * nodes < this.#nodeCount)
    if (isLearned || isOtherFleet) this.#recompute()
  }

  /**
   * Returns how scarce a GPU model is, from 0 to 1: the demand of tasks that accept only certain models, relative to the supply. Other
   * tasks should leave scarce models to them.
   */
  scarcity(model: string): number {
    return this.#scarcity.get(model) ?? 0
  }

  #count(task: FleetTask): void {
    const gpu = task.gpu && this.#fleet.gpus.request(task.gpu)
    const key = `${task.demand.cpuMilli} ${gpu === undefined ? '' : `${gpu.count} ${gpu.milli} ${[...(gpu.models ?? [])].join('\0')}`}`
    const counted = this.#counted.get(key) ?? { cpuMilli: task.demand.cpuMilli, gpu, count: 0 }
    counted.count += 1
    this.#counted.set(key, counted)
    this.#seen += 1
    if (this.#counted.size > MAX_KINDS) this.#forgetRare()
  }

  /** Drops rare kinds of tasks, which are many where hardly two tasks are equal. */
  #forgetRare(): void {
    const all = [...this.#counted].toSorted(([, one], [, other]) => other.count - one.count)
    for (const [key, { count }] of all.slice(MAX_KINDS / 4)) {
      this.#counted.delete(key)
      this.#seen -= count
    }
    this.#made = Math.min(this.#made, this.#seen)
  }

  #recompute(): void {
    this.#made = this.#seen
    this.#nodeCount = Math.max(1, this.#fleet.members.size)
    const withGpus = [...this.#fleet.members.values()].filter(({ node }) => node.gpus.length > 0)
    this.largestCpuMilli = withGpus.reduce((most, { node }) => Math.max(most, node.capacity.cpuMilli), 1)
    this.version += 1
    const typical = this.#typical()
    this.fragmentation = new Fragmentation(typical)
    const withGpu = typical.flatMap(({ cpuMilli, gpu, share }) => (gpu ? [{ cpuMilli, gpus: (gpu.count * gpu.milli) / 1000, share }] : []))
    const sum = (pick: (task: (typeof withGpu)[number]) => number): number =>
      withGpu.reduce((total, task) => total + task.share * pick(task), 0)
    this.cpuMilliPerGpu = withGpu.length > 0 ? sum(({ cpuMilli }) => cpuMilli) / sum(({ gpus }) => gpus) : 0
    this.#scarcity = this.#computeScarcity()
  }

  #typical(): readonly TypicalTask[] {
    const all = [...this.#counted.values()].toSorted((one, other) => other.count - one.count)
    let covered = 0
    const popular = all.filter(({ count }) => {
      if (covered >= COVERED * this.#seen) return false
      covered += count
      return true
    })
    return popular.map(({ count, cpuMilli, gpu }) => ({ cpuMilli, gpu, share: count / covered }))
  }

  /** Computes the scarcity of each model: its share of the demand for certain models, relative to its share of all GPUs. */
  #computeScarcity(): ReadonlyMap<string, number> {
    const supply = new Map<string, number>()
    for (const { node } of this.#fleet.members.values()) for (const { model } of node.gpus) supply.set(model, (supply.get(model) ?? 0) + 1)
    const devices = [...supply.values()].reduce((sum, count) => sum + count, 0)
    const wanted = new Map<string, number>()
    let total = 0
    for (const { count, gpu } of this.#counted.values()) {
      if (!gpu) continue
      const gpus = (count * gpu.count * gpu.milli) / 1000
      total += gpus
      const models = [...(gpu.models ?? [])].filter((model) => supply.has(model))
      const among = models.reduce((sum, model) => sum + (supply.get(model) ?? 0), 0)
      for (const model of models) wanted.set(model, (wanted.get(model) ?? 0) + (gpus * (supply.get(model) ?? 0)) / among)
    }
    return new Map(
      [...wanted].map(([model, gpus]) => {
        const pressure = (gpus / total) * (devices / (supply.get(model) ?? 1))
        return [model, pressure / (1 + pressure)]
      }),
    )
  }
}
