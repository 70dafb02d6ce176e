// Lets the main thread write the record of a slice while the worker runs it. docs/decisions/014-durable-workloads.md has the reasons.
import type { WorkloadRequest } from './client-requests.js'
import { announcedRecord, TICKS_PER_MS } from './record-format.js'

/** What the worker says of a program that waits, and all of whose slices it has sent. */
export interface IdleProgram {
  readonly slices: number
  readonly budget: number
  /** When its last slice began, by {@link sharedNowMs}. */
  readonly sliceAtMs: number
  /** How long after that its next slice is due if no request comes. */
  readonly waitMs: number
}

/** The input of a slice that is in the log already, apart from its one request. It is void unless `slices` have run before it. */
export interface Announcement {
  readonly slices: number
  readonly budget: number
  readonly ticks: number
}

/** A longer request is logged only once the worker has accepted it. */
const MAX_REQUEST_BYTES = 16 << 10

/** A monotonic time that is the same in all threads. */
export function sharedNowMs(): number {
  const [seconds, nanoseconds] = process.hrtime()
  return seconds * 1e3 + nanoseconds / 1e6
}

/** Fixes the slice that shows this request to an idle program, and passes its record to `log`. */
export function announce(idle: IdleProgram, request: WorkloadRequest, log: (record: Uint8Array) => void): Announcement | undefined {
  const { budget, sliceAtMs, slices, waitMs } = idle
  const sinceMs = Math.max(0, sharedNowMs() - sliceAtMs)
  if (sinceMs >= waitMs || request.payload.length > MAX_REQUEST_BYTES) return undefined
  const ticks = Math.floor(sinceMs * TICKS_PER_MS)
  log(announcedRecord({ ticks, budget, requests: [request] }))
  return { slices, budget, ticks }
}
