/** Counts values in buckets with fixed upper bounds. */
export class Histogram {
  readonly #bounds: readonly number[]
  readonly #counts: Float64Array
  sum: number
  count: number

  /** @param counts - What each bucket has at first. */
  constructor(bounds: readonly number[], counts: readonly number[] = [], sum = 0) {
    this.#bounds = bounds
    this.#counts = Float64Array.from({ length: bounds.length + 1 }, (_, at) => counts[at] ?? 0)
    this.sum = sum
    this.count = counts.reduce((all, count) => all + count, 0)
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
