/** A link has changed when this many observations in a row are far from the old level and near each other. */
export const CHANGE_RUN = 4
/** An observation is far if its distance from the level is `FAR` times the usual one. Smaller distances than `MIN` never count as far. */
const FAR = 6
const MIN = 0.2

/** Detects when a link has changed for good, because of another path, rate limit or radio. Its past then says nothing about its future. */
export class ChangeDetector {
  /** The mean distance from the level while the link does not change, in natural logarithms. */
  deviation = 0
  #level = 0
  #count = 0
  #run = 0
  #latest = 0

  /**
   * @param rate - The logarithm of the rate. @returns whether the last {@link CHANGE_RUN} observations show a change. Then call `begin`.
   */
  observe(rate: number): boolean {
    if (this.#count === 0) this.#level = rate
    const distance = rate - this.#level
    if (this.#count < CHANGE_RUN || Math.abs(distance) <= Math.max(MIN, FAR * this.deviation)) {
      this.#count += 1
      this.#level += Math.max(0.2, 1 / this.#count) * distance
      this.deviation += Math.max(0.1, 1 / this.#count) * (Math.abs(distance) - this.deviation)
      this.#run = 0
      return false
    }
    const isNear = Math.abs(rate - this.#latest) <= Math.max(MIN, this.deviation)
    this.#run = isNear ? this.#run + 1 : 1
    this.#latest = rate
    return this.#run === CHANGE_RUN
  }

  /** Starts again from a new level, after a change. */
  begin(level: number): void {
    this.#level = level
    this.#run = 0
  }
}
