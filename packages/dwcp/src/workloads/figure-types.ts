import type { NodeId, WorkloadId } from '@dwcp/interface'

/** A call fails if its method throws, is stopped or is missing, if `fetch` gives a status from 500 on, or without an answer in 30 s. */
export interface CallCounts {
  readonly calls: number
  readonly failures: number
}

/** What a workload has done in the few seconds up to `atMs`. */
export interface FigurePoint extends CallCounts {
  readonly atMs: number
  /** Absent without calls. Both are estimated from the buckets of the latency. */
  readonly medianMs?: number | undefined
  readonly p99Ms?: number | undefined
  /** Absent if its driver does not measure processor time. */
  readonly cpuMilli?: number | undefined
  readonly memoryBytes: number
}

/** What a workload has done since it began to run in this process of its node. */
export interface WorkloadFigures extends CallCounts {
  readonly workload: WorkloadId
  readonly node: NodeId
  readonly sinceMs: number
  /** The calls of its present release: since its program or the settings of its spec last changed. */
  readonly release: CallCounts & { readonly sinceMs: number }
  /** The calls of the release before, if that was replaced here. */
  readonly former?: CallCounts | undefined
  /** `counts` has the calls up to each bound and above the one before it, and last those above all. Calls over sockets are not timed. */
  readonly latency: { readonly boundsMs: readonly number[]; readonly counts: readonly number[]; readonly sumMs: number }
  readonly memoryBytes: number
  /** Absent if its driver does not measure processor time. */
  readonly cpuMs?: number | undefined
  /** The calls of the last 15 minutes. */
  readonly recentCalls: number
}
