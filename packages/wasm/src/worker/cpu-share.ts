/** A program may save up its share of so long a time, so that a short burst of requests is answered without a pause. */
const BURST_MS = 200

/** Bounds the share of a core that a program uses, on average. */
export class CpuShare {
  #ratio = 1
  /** The time at which the share will have paid for all slices so far. */
  #paidMs = Number.NEGATIVE_INFINITY

  set(ratio: number): void {
    this.#ratio = Math.max(0.001, ratio)
  }

  /** Notes a slice that has just ended. @returns how long the program must pause now. */
  spend(tookMs: number): number {
    if (this.#ratio >= 1) return 0
    const nowMs = performance.now()
    this.#paidMs = Math.max(this.#paidMs, nowMs - tookMs - BURST_MS) + tookMs / this.#ratio
    return Math.max(0, this.#paidMs - nowMs)
  }
}
