import { type GpuRequest, type GpuShape, usableDevices } from '../fleet/gpu-shapes.js'

/** The most combinations of free GPUs for which results are remembered. */
const MAX_SHAPES = 1 << 16

/** A kind of task, and its share of all tasks. */
export interface TypicalTask {
  readonly cpuMilli: number
  readonly gpu: GpuRequest | undefined
  readonly share: number
}

/**
 * Measures how much of a node's free GPUs an average next task could not use (F of Weng et al., "Beware of Fragmentation: Scheduling
 * GPU-Sharing Workloads with Fragmentation Gradient Descent", USENIX ATC 2023). Tasks without GPUs can use none.
 */
export class Fragmentation {
  /** The typical tasks, sorted by their CPU demand. */
  readonly #typical: readonly TypicalTask[]
  /** Their different CPU demands, ascending. */
  readonly #levels: Float64Array
  /** The results by the number of the shape, and then by how many of the levels a node's free CPU reaches. */
  readonly #fragments = new Map<number, Float64Array>()

  constructor(typical: readonly TypicalTask[]) {
    this.#typical = typical.toSorted((one, other) => one.cpuMilli - other.cpuMilli)
    this.#levels = Float64Array.from(new Set(this.#typical.map(({ cpuMilli }) => cpuMilli)))
  }

  /** Returns the fragmentation in thousandths of a GPU. */
  of(shape: GpuShape, freeCpuMilli: number): number {
    if (shape.freeMilli === 0) return 0
    const levels = this.#levels
    let reached = 0
    let beyond = levels.length
    while (reached < beyond) {
      const middle = (reached + beyond) >>> 1
      if ((levels[middle] ?? 0) <= freeCpuMilli) reached = middle + 1
      else beyond = middle
    }
    return (this.#fragments.get(shape.number) ?? this.#measure(shape))[reached] ?? 0
  }

  #measure(shape: GpuShape): Float64Array {
    const fragments = new Float64Array(this.#levels.length + 1).fill(shape.freeMilli)
    let left = shape.freeMilli
    let level = 0
    for (const { cpuMilli, gpu, share } of this.#typical) {
      if (cpuMilli > (this.#levels[level] ?? 0)) level += 1
      if (gpu) left -= share * usableBy(gpu, shape)
      fragments[level + 1] = left
    }
    if (this.#fragments.size > MAX_SHAPES) this.#fragments.clear()
    this.#fragments.set(shape.number, fragments)
    return fragments
  }
}

/** Returns the free capacity that a demand can use, in thousandths of a GPU. It is 0 if there are too few suitable GPUs. */
function usableBy(request: GpuRequest, shape: GpuShape): number {
  const able = usableDevices(shape, request)
  return able.length < request.count ? 0 : able.reduce((sum, { freeMilli }) => sum + freeMilli, 0)
}
