import { isDeepStrictEqual } from 'node:util'
import { CLOCK_TOLERANCE_MS, withoutUndefined } from '@dwcp/base'
import type { WasmStats } from '@dwcp/wasm'
import type { CallCounts, FigurePoint, WorkloadFigures } from './figure-types.js'

export const POINT_MS = 5000
export const POINTS_MAX = 180
const BOUNDS_MS: readonly number[] = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000]

/** Successive points with the same values. An idle workload has one run, and so takes little memory. */
interface Run {
  readonly values: Omit<FigurePoint, 'atMs'>
  readonly timesMs: number[]
}

/** What a driver has measured. `busyMs` may begin anew, as it does after an upgrade. */
export interface Use {
  readonly memoryBytes: number
  readonly busyMs?: number | undefined
  readonly shard?: WasmStats['shard']
  readonly isHeapFull?: boolean | undefined
  readonly clockAheadMs?: number | undefined
}

/** Counts the calls of one workload, and keeps the points of its charts. */
export class Meter {
  /** What a class whose objects sleep has said last. */
  shard: Use['shard']
  isHeapFull = false
  clockAheadMs: number | undefined
  readonly #sinceMs: number
  readonly #total = { calls: 0, failures: 0 }
  readonly #counts = Array.from({ length: BOUNDS_MS.length + 1 }, () => 0)
  readonly #runs: Run[] = []
  #pointCount = 0
  #sumMs = 0
  #module: Uint8Array | undefined
  /** The totals when the present release began. */
  #release: CallCounts & { readonly sinceMs: number }
  #former: CallCounts | undefined
  #use: Use = { memoryBytes: 0 }
  #cpuMs: number | undefined
  /** The totals at the last point. */
  #last: CallCounts & { readonly atMs: number; readonly counts: readonly number[]; readonly cpuMs?: number | undefined }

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
    this.beginRelease(clock.nowMs())
  }

  /** Counts the calls from now on apart from those before. */
  beginRelease(nowMs: number): void {
    this.#former = since(this.#release, this.#total)
    this.#release = { ...this.#total, sinceMs: nowMs }
  }

  count(calls: number, failures: number): void {
    this.#total.calls += calls
    this.#total.failures += failures
  }

  /** Counts the failure of a response that has begun well. Its call is counted already, unless it began on another node. */
  failLate(): void {
    const { calls, failures } = since(this.#release, this.#total)
    this.count(Number(failures >= calls), 1)
  }

  time(durationMs: number): void {
    let at = 0
    while (durationMs > (BOUNDS_MS[at] ?? Number.POSITIVE_INFINITY)) at++
    this.#counts[at] = (this.#counts[at] ?? 0) + 1
    this.#sumMs += durationMs
  }

  measured(use: Use, isAsleep = false): void {
    if (!isAsleep) this.shard = use.shard
    if (!isAsleep || use.isHeapFull) this.isHeapFull = use.isHeapFull === true
    this.clockAheadMs = use.clockAheadMs
    const { busyMs } = use
    const { busyMs: before = 0 } = this.#use
    if (busyMs !== undefined) this.#cpuMs = (this.#cpuMs ?? 0) + (busyMs < before ? busyMs : busyMs - before)
    this.#use = { memoryBytes: use.memoryBytes, busyMs }
  }

  addPoint(atMs: number): void {
    const last = this.#last
    if (atMs < last.atMs - CLOCK_TOLERANCE_MS) {
      // The clock was set back, so the charts begin again.
      this.#runs.length = this.#pointCount = 0
      this.#last = { atMs, counts: this.#counts.slice(), cpuMs: this.#cpuMs, ...this.#total }
    }
    if (atMs <= last.atMs) return
    const counts = this.#counts.map((count, at) => count - (last.counts[at] ?? 0))
    const cpuMilli = (1000 * ((this.#cpuMs ?? Number.NaN) - (last.cpuMs ?? Number.NaN))) / (atMs - last.atMs)
    const rates = { medianMs: rounded(quantile(counts, 0.5)), p99Ms: rounded(quantile(counts, 0.99)), cpuMilli: rounded(cpuMilli) }
    const values = { memoryBytes: this.#use.memoryBytes, ...since(last, this.#total), ...withoutUndefined(rates) }
    const newest = this.#runs.at(-1)
    if (newest !== undefined && isDeepStrictEqual(newest.values, values)) newest.timesMs.push(atMs)
    else this.#runs.push({ values, timesMs: [atMs] })
    if (++this.#pointCount > POINTS_MAX) this.#runs[0]?.timesMs.shift()
    if (this.#runs[0]?.timesMs.length === 0) this.#runs.shift()
    this.#last = { atMs, counts: this.#counts.slice(), cpuMs: this.#cpuMs, ...this.#total }
  }

  /** The processor time between the last two points, and the last size of the memory. */
  usage(): { readonly cpuMilli: number; readonly memoryBytes: number } {
    return { cpuMilli: Math.round(this.#runs.at(-1)?.values.cpuMilli ?? 0), memoryBytes: this.#use.memoryBytes }
  }

  /** Oldest first. */
  points(): readonly FigurePoint[] {
    return this.#runs.flatMap(({ timesMs, values }) => timesMs.map((atMs) => ({ atMs, ...values })))
  }

  figures(): Omit<WorkloadFigures, 'node' | 'workload'> {
    let recentCalls = since(this.#last, this.#total).calls
    for (const { timesMs, values } of this.#runs) recentCalls += values.calls * timesMs.length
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

const rounded = (value: number): number | undefined => (Number.isNaN(value) ? undefined : Math.round(value * 1000) / 1000)

/** Takes the calls of a bucket to be spread evenly over it, as Prometheus does. NaN without calls. */
function quantile(counts: readonly number[], ratio: number): number {
  let left = ratio * counts.reduce((sum, count) => sum + count, 0)
  for (const [at, count] of counts.entries()) {
    const lower = BOUNDS_MS[at - 1] ?? 0
    if (count > 0 && left <= count) return lower + (((BOUNDS_MS[at] ?? lower) - lower) * left) / count
    left -= count
  }
  return Number.NaN
}
