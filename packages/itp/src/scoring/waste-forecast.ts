import type { FleetTask } from '@dwcp/interface'
import type { GpuShape } from '../fleet/gpu-shapes.js'
import type { Condition } from '../fleet/node-state.js'
import type { DemandEstimate } from './demand-estimate.js'
import type { WasteNetwork } from './waste-network.js'

/** The number of inputs of the network, which describe a node. */
export const WASTE_INPUTS = 17
const MAX_DEVICES = 8
const WHOLE_MILLI = 1000
/** Free parts of a GPU below this are of little use. */
const SMALL_MILLI = 200
const GIGABYTE = 2 ** 30
/** The most combinations of free GPUs for which results are remembered. */
const MAX_SHAPES = 1 << 16
const CPU_STEP_MILLI = 500
const MEMORY_STEP_BYTES = 8 * GIGABYTE
const MAX_MEMORY_STEPS = 1024

/** Forecasts how much of a node's GPUs will still be idle when the fleet is full. A network computes this from the node's condition. */
export class WasteForecast {
  readonly #demand: DemandEstimate
  readonly #network: WasteNetwork
  readonly #inputs = new Float64Array(WASTE_INPUTS)
  /** The results by the number of the shape, and then by free CPU and memory. */
  readonly #known = new Map<number, Map<number, number>>()
  #version = -1

  constructor(demand: DemandEstimate, network: WasteNetwork) {
    this.#demand = demand
    this.#network = network
  }

  /** Returns by how much a task would increase the forecast waste, in GPUs. */
  grownBy({ demand }: FleetTask, before: Condition, after: GpuShape): number {
    const { free } = before
    return this.of(after, free.cpuMilli - demand.cpuMilli, free.memoryBytes - demand.memoryBytes) + this.leastGrown(before)
  }

  /** Returns a lower bound of `grownBy` for any task. At best, a task saves all of the forecast waste. */
  leastGrown(before: Condition): number {
    const notes = this.#demand.notesOf(before)
    if (notes.waste < 0) notes.waste = this.of(before.gpus, before.free.cpuMilli, before.free.memoryBytes)
    return -notes.waste
  }

  of(gpus: GpuShape, cpuMilli: number, memoryBytes: number): number {
    if (gpus.freeMilli === 0) return 0
    if (this.#version !== this.#demand.version || this.#known.size > MAX_SHAPES) {
      this.#known.clear()
      this.#version = this.#demand.version
    }
    let known = this.#known.get(gpus.number)
    if (known === undefined) {
      known = new Map()
      this.#known.set(gpus.number, known)
    }
    // CPU and memory are rounded, because smaller differences hardly change the forecast.
    const cpu = Math.floor(cpuMilli / CPU_STEP_MILLI)
    const memory = Math.floor(memoryBytes / MEMORY_STEP_BYTES)
    const key = MAX_MEMORY_STEPS * cpu + Math.min(MAX_MEMORY_STEPS - 1, memory)
    let waste = known.get(key)
    if (waste === undefined) {
      describeNode(gpus, CPU_STEP_MILLI * cpu, MEMORY_STEP_BYTES * memory, this.#demand, this.#inputs)
      waste = Math.max(0, Math.min(gpus.freeMilli / WHOLE_MILLI, this.#network.value(this.#inputs)))
      known.set(key, waste)
    }
    return waste
  }
}

/** Writes {@link WASTE_INPUTS} numbers that describe a node. Hardly any is larger than 1. */
export function describeNode(gpus: GpuShape, cpuMilli: number, memoryBytes: number, demand: DemandEstimate, inputs: Float64Array): void {
  let whole = 0
  let parts = 0
  let largest = 0
  let small = 0
  for (const { freeMilli } of gpus.devices) {
    if (freeMilli === WHOLE_MILLI) whole += 1
    else if (freeMilli > 0) {
      parts += 1
      largest = Math.max(largest, freeMilli / WHOLE_MILLI)
      if (freeMilli < SMALL_MILLI) small += freeMilli / WHOLE_MILLI
    }
  }
  const free = gpus.freeMilli / WHOLE_MILLI
  const fragment = demand.fragmentation.of(gpus, cpuMilli) / WHOLE_MILLI
  const fragmentOfGpus = demand.fragmentation.of(gpus, Number.POSITIVE_INFINITY) / WHOLE_MILLI
  const cores = cpuMilli / 1000
  const coresPerGpu = Math.max(0.1, demand.cpuMilliPerGpu / 1000)
  const needed = coresPerGpu * free
  inputs[0] = free / MAX_DEVICES
  inputs[1] = whole / MAX_DEVICES
  inputs[2] = (free - whole) / 2
  inputs[3] = parts / MAX_DEVICES
  inputs[4] = largest
  inputs[5] = small
  inputs[6] = fragment / MAX_DEVICES
  inputs[7] = fragmentOfGpus / MAX_DEVICES
  inputs[8] = fragment / Math.max(free, SMALL_MILLI / WHOLE_MILLI)
  inputs[9] = Math.min(1, cores / (3 * needed + coresPerGpu / 8))
  inputs[10] = Math.max(-1, Math.min(2, (cores - needed) / (4 * coresPerGpu)))
  inputs[11] = Math.min(1, cores / coresPerGpu)
  inputs[12] = cores / 100
  inputs[13] = Math.min(1, memoryBytes / GIGABYTE / (80 * free + 1))
  inputs[14] = demand.scarcity(gpus.devices[0]?.model ?? '')
  inputs[15] = gpus.devices.length / MAX_DEVICES
  inputs[16] = (Math.min(1, cores / Math.max(needed, 0.001)) * free) / MAX_DEVICES
}
