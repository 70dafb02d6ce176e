import { channel, tracingChannel } from 'node:diagnostics_channel'
import type { Clock, NodeId, WorkloadId } from '@dwcp/interface'
import type { MigrationPhase, MigrationReport } from '@dwcp/migration'
import { type BegunRequest, Meters } from './meters.js'

/** What a node has done since its start. */
export interface NodeCounts {
  /** The requests that its workloads have answered or failed. */
  readonly requests: number
  readonly failedRequests: number
  /** The migrations from this node that have ended, except those that their callers have cancelled. */
  readonly migrations: number
  readonly failedMigrations: number
}

/** What the diagnostics channel `dwcp:answer` gets each time that a workload has answered a request, or has failed it. */
export interface AnswerEvent {
  readonly node: NodeId
  readonly durationMs: number
  readonly hasFailed: boolean
  /** Whether a class has answered with an error of its own: its method has thrown, or its `fetch` has given a status from 500 on. */
  readonly hasThrown?: boolean
}

/** What the tracing channel `dwcp:migration` publishes on the source of each migration. */
export interface MigrationTrace {
  readonly node: NodeId
  readonly workload: WorkloadId
  readonly to: NodeId
  /** The caller's signal, which tells a cancelled migration from one that has failed. */
  readonly signal: AbortSignal | undefined
  /** A subscriber may set this to a `traceparent` at the start. The target then gets it, as `trace` of the operation `peer.trace`. */
  trace?: string
  /** When each phase has begun, by `performance.now()`. */
  readonly phases: { readonly phase: MigrationPhase; readonly startMs: number }[]
  readonly result?: MigrationReport
  readonly error?: unknown
}

/** What the diagnostics channel `dwcp:arrival` gets when a workload that has migrated to a node begins to run there. */
export interface ArrivalEvent {
  readonly node: NodeId
  readonly workload: WorkloadId
  readonly from: NodeId
}

const answers = channel('dwcp:answer')
const arrivals = channel('dwcp:arrival')
const migrations = tracingChannel<MigrationTrace>('dwcp:migration')

let readMs = 0
const forgetTime = (): void => void (readMs = 0)

/** Requests and answers come in batches, for each of which the clock is read once. */
function nowMs(): number {
  if (readMs === 0) {
    readMs = performance.now()
    process.nextTick(forgetTime)
  }
  return readMs
}

/** Counts what a node does, and publishes it for metrics and traces. */
export class NodeCounter {
  readonly counts = { requests: 0, failedRequests: 0, migrations: 0, failedMigrations: 0 }
  readonly meters: Meters
  readonly #node: NodeId

  constructor(node: NodeId, clock: Clock) {
    this.#node = node
    this.meters = new Meters(node, clock)
  }

  /** Returns what {@link NodeCounter.endRequest} takes. */
  beginRequest(workload: BegunRequest['workload'], payload: Uint8Array): BegunRequest {
    return this.meters.begin(workload, payload, nowMs())
  }

  endRequest(begun: BegunRequest, hasFailed: boolean, hasThrown = false, answer?: Uint8Array): void {
    const durationMs = nowMs() - begun.startMs
    this.meters.end(begun, { answer, durationMs, hasFailed: hasFailed || hasThrown })
    this.counts.requests++
    if (hasFailed) this.counts.failedRequests++
    if (answers.hasSubscribers) answers.publish({ node: this.#node, durationMs, hasFailed, hasThrown } satisfies AnswerEvent)
  }

  async migration(
    { workload, to, signal }: Pick<MigrationTrace, 'workload' | 'to' | 'signal'>,
    migrate: (trace: MigrationTrace) => Promise<MigrationReport>,
  ): Promise<MigrationReport> {
    const trace: MigrationTrace = { node: this.#node, workload, to, signal, phases: [] }
    try {
      return await migrations.tracePromise(() => migrate(trace), trace)
    } catch (error) {
      if (!signal?.aborted) this.counts.failedMigrations++
      throw error
    } finally {
      if (!signal?.aborted) this.counts.migrations++
    }
  }

  arrived(workload: WorkloadId, from: NodeId): void {
    if (arrivals.hasSubscribers) arrivals.publish({ node: this.#node, workload, from } satisfies ArrivalEvent)
  }
}
