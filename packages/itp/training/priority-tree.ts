/** Draws numbers in proportion to their priorities, by a sum tree (Schaul et al., "Prioritized Experience Replay", 2016). */
export class PriorityTree {
  readonly #size: number
  readonly #sums: Float64Array

  constructor(count: number) {
    this.#size = 2 ** Math.ceil(Math.log2(Math.max(1, count)))
    this.#sums = new Float64Array(2 * this.#size)
  }

  set(number: number, priority: number): void {
    const change = priority - (this.#sums[this.#size + number] ?? 0)
    for (let at = this.#size + number; at > 0; at >>>= 1) this.#sums[at] = (this.#sums[at] ?? 0) + change
  }

  /** Returns the probability of drawing a number. */
  share(number: number): number {
    return (this.#sums[this.#size + number] ?? 0) / (this.#sums[1] ?? 1)
  }

  /** Draws a number. @param place - A random number from 0 to 1. */
  draw(place: number): number {
    let rest = place * (this.#sums[1] ?? 0)
    let at = 1
    while (at < this.#size) {
      at *= 2
      const left = this.#sums[at] ?? 0
      if (rest < left) continue
      rest -= left
      at += 1
    }
    return at - this.#size
  }
}
