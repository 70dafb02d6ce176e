const KEYS_MAX = 16_384

/** A leaky bucket for each key. A key may overdraw its budget once, and then has to wait until the debt has drained. */
export class Budgets {
  readonly #burstMs: number
  readonly #unitMs: number
  readonly #emptyAtMs = new Map<string, number>()

  /** @param unitMs - How long one unit takes to drain. */
  constructor(burst: number, unitMs: number) {
    this.#burstMs = (burst - 1) * unitMs
    this.#unitMs = unitMs
  }

  has(key: string, nowMs: number): boolean {
    return (this.#emptyAtMs.get(key) ?? nowMs) - nowMs <= this.#burstMs
  }

  /** Spends units if the key has any left. */
  take(key: string, nowMs: number, units = 1): boolean {
    if (!this.has(key, nowMs)) return false
    this.#emptyAtMs.set(key, Math.max(nowMs, this.#emptyAtMs.get(key) ?? nowMs) + units * this.#unitMs)
    if (this.#emptyAtMs.size > KEYS_MAX) this.#emptyAtMs.delete(this.#emptyAtMs.keys().next().value ?? key)
    return true
  }
}
