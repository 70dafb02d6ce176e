import { withoutUndefined } from '@dwcp/base'
import type { WasmStats } from '@dwcp/migration'
import type { CallCounts, FigurePoint, WorkloadFigures } from './figure-types.js'

export const POINT_MS = 5000
export const POINTS_MAX = 180
const BOUNDS_MS: readonly number[] = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000]
/** A point is stored as this many numbers, since an idle workload must take little memory. */
const POINT_WIDTH = 7

/** What a driver has measured. `busyMs` may begin anew, as it does after an upgrade. */
export interface Use {
  readonly memoryBytes: number
  readonly busyMs?: number | undefined
  readonly shard?: WasmStats['shard']
}

/** Counts the calls of one workload, and keeps the points of its charts. */
export class Meter {
  /** What a class whose objects sleep has said last. */
  shard: Use['shard']
  readonly #sinceMs: number
  readonly #total = { calls: 0, failures: 0 }
  readonly #counts = new Float64Array(BOUNDS_MS.length + 1)
  readonly #points = new Float64Array(POINTS_MAX * POINT_WIDTH)
  #pointCount = 0
  #sumMs = 0
  #module: Uint8Array | undefined
  /** The totals when the present program began. */
  #release: CallCounts & { readonly sinceMs: number }
  #former: CallCounts | undefined
  #use: Use = { memoryBytes: 0 }
  #cpuMs: number | undefined
  #cpuMilli = Number.NaN
  /** The totals at the last point. */
  #last: CallCounts & { readonly atMs: number; readonly counts: Float64Array; readonly cpuMs?: number | undefined }

  constructor(module: Uint8Array | undefined, nowMs: number) {
    this.#module = module
    this.#sinceMs = nowMs
    this.#release = { ...this.#total, sinceMs: nowMs }
    this.#last = { ...this.#total, atMs: nowMs, counts: this.#counts.slice() }
  }

  /** Call this before counting or reading, so that an upgrade is noticed. */
  follow(module: Uint8Array | undefined, clock: { nowMs(): number }): void {
    const former = this.#module
    if (module === former) return
    this.#module = module
    // A revival may load the same program again.
    if (module === undefined || former === undefined || Buffer.compare(module, former) === 0) return
    this.#former = since(this.#release, this.#total)
    this.#release = { ...this.#total, sinceMs: clock.nowMs() }
  }

  count(calls: number, failures: number): void {
    this.#total.calls += calls
    this.#total.failures += failures
  }

  time(durationMs: number): void {
    let at = 0
    while (durationMs > (BOUNDS_MS[at] ?? Number.POSITIVE_INFINITY)) at++
    this.#counts[at] = (this.#counts[at] ?? 0) + 1
    this.#sumMs += durationMs
  }

  measured(use: Use, isAsleep = false): void {
    if (!isAsleep) this.shard = use.shard
    const { busyMs } = use
    const { busyMs: before = 0 } = this.#use
    if (busyMs !== undefined) this.#cpuMs = (this.#cpuMs ?? 0) + (busyMs < before ? busyMs : busyMs - before)
    this.#use = { memoryBytes: use.memoryBytes, busyMs }
  }

  addPoint(atMs: number): void {
    const last = this.#last
    if (atMs <= last.atMs) return
    const { calls, failures } = since(last, this.#total)
    const counts = this.#counts.map((count, at) => count - (last.counts[at] ?? 0))
    this.#cpuMilli = (1000 * ((this.#cpuMs ?? Number.NaN) - (last.cpuMs ?? Number.NaN))) / (atMs - last.atMs)
    const point = [atMs, calls, failures, quantile(counts, 0.5), quantile(counts, 0.99), this.#cpuMilli, this.#use.memoryBytes]
    this.#points.set(point, (this.#pointCount++ % POINTS_MAX) * POINT_WIDTH)
    this.#last = { ...this.#total, atMs, counts: this.#counts.slice(), cpuMs: this.#cpuMs }
  }

  /** The processor time between the last two points, and the last size of the memory. */
  usage(): { readonly cpuMilli: number; readonly memoryBytes: number } {
    return { cpuMilli: Math.round(this.#cpuMilli || 0), memoryBytes: this.#use.memoryBytes }
  }

  /** Oldest first. */
  points(): readonly FigurePoint[] {
    const length = Math.min(this.#pointCount, POINTS_MAX)
    return Array.from({ length }, (_, index) => {
      const start = ((this.#pointCount - length + index) % POINTS_MAX) * POINT_WIDTH
      const [atMs = 0, calls = 0, failures = 0, median, p99, cpu, memoryBytes = 0] = this.#points.subarray(start, start + POINT_WIDTH)
      return {
        atMs,
        calls,
        failures,
        memoryBytes,
        ...withoutUndefined({ medianMs: rounded(median), p99Ms: rounded(p99), cpuMilli: rounded(cpu) }),
      }
    })
  }

  figures(): Omit<WorkloadFigures, 'node' | 'workload'> {
    let recentCalls = since(this.#last, this.#total).calls
    for (let at = 1; at < this.#points.length; at += POINT_WIDTH) recentCalls += this.#points[at] ?? 0
    return {
      ...this.#total,
      sinceMs: this.#sinceMs,
      release: { ...since(this.#release, this.#total), sinceMs: this.#release.sinceMs },
      latency: { boundsMs: BOUNDS_MS, counts: [...this.#counts], sumMs: this.#sumMs },
      memoryBytes: this.#use.memoryBytes,
      recentCalls,
      ...withoutUndefined({ former: this.#former, cpuMs: this.#cpuMs }),
    }
  }
}

const since = (start: CallCounts, now: CallCounts): CallCounts => ({
  calls: now.calls - start.calls,
  failures: now.failures - start.failures,
})

const rounded = (value = Number.NaN): number | undefined => (Number.isNaN(value) ? undefined : Math.round(value * 1000) / 1000)

/** Takes the calls of a bucket to be spread evenly over it, as Prometheus does. NaN without calls. */
function quantile(counts: Float64Array, ratio: number): number {
  let left = ratio * counts.reduce((sum, count) => sum + count, 0)
  for (const [at, count] of counts.entries()) {
    const lower = BOUNDS_MS[at - 1] ?? 0
    if (count > 0 && left <= count) return lower + (((BOUNDS_MS[at] ?? lower) - lower) * left) / count
    left -= count
  }
  return Number.NaN
}
