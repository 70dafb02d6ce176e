/** Counts values in buckets with fixed upper bounds. */
export class Histogram {
  readonly #bounds: readonly number[]
  readonly #counts: Float64Array
  sum = 0
  count = 0

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds
    this.#counts = new Float64Array(bounds.length + 1)
  }

  observe(value: number): void {
    let at = 0
    while (value > (this.#bounds[at] ?? Number.POSITIVE_INFINITY)) at++
    this.#counts[at] = (this.#counts[at] ?? 0) + 1
    this.sum += value
    this.count++
  }

  /** Each upper bound, with the number of values that do not exceed it. */
  buckets(): readonly (readonly [bound: string, count: number])[] {
    let below = 0
    return [...this.#counts].map((count, at) => {
      below += count
      return [String(this.#bounds[at] ?? '+Inf'), below]
    })
  }
}
