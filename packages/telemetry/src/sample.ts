import type { DiskStatus, DwcpNode, FleetCounts, Health, WorkloadFigures, WorkloadStatus } from '@dwcp/core/internal'
import { listen } from './channels.js'
import { Histogram } from './histogram.js'

/** The figures of the control loop, as `stats()` of @dwcp/control gives them. */
export interface ControlFigures {
  readonly isLeader: boolean
  readonly isPaused: boolean
  readonly states: Readonly<Record<string, number>>
  readonly decisions: Readonly<Record<string, number>>
  readonly unwrittenRecords: number
  readonly backups?: readonly {
    readonly kind: string
    readonly tenant: string
    readonly hasFailed: boolean
    readonly succeededMs: number
  }[]
  readonly schedules?: readonly { readonly name: string; readonly hasFailed: boolean; readonly succeededMs: number }[]
  readonly store?: { readonly bytes: number; readonly bytesMax: number } | undefined
}

/** All that one scrape reads. */
export interface Sample {
  readonly node: DwcpNode
  /** The health of the node and its group, and the workloads that it owns. */
  readonly status: Health & {
    readonly certificateEndsMs?: number
    readonly disks?: readonly DiskStatus[]
    readonly workloads?: readonly WorkloadStatus[]
  }
  readonly fleet: Health & { readonly counts?: FleetCounts }
  readonly tally: Tally
  readonly workloads: { readonly listed: readonly WorkloadFigures[]; readonly unlisted: number }
  readonly control: ControlFigures | undefined
}

const LATENCY_SECONDS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10]
const MIGRATION_SECONDS = [0.025, 0.1, 0.25, 1, 2.5, 10, 30, 120, 600]

/** Counts the events of one node. */
export class Tally implements Disposable {
  readonly requests: Histogram = new Histogram(LATENCY_SECONDS)
  readonly migrations: Histogram = new Histogram(MIGRATION_SECONDS)
  readonly pauses: Histogram = new Histogram(LATENCY_SECONDS.slice(3))
  readonly operations: Map<string, { done: number; failed: number }> = new Map()
  readonly migrationEnds = { done: 0, failed: 0, cancelled: 0 }
  readonly migratedBytes = { raw: 0, wire: 0 }
  readonly requestEnds = { answered: 0, threw: 0, failed: 0 }
  /** The open sockets of each gateway that has any. */
  readonly sockets: Map<string, number> = new Map()
  readonly #listeners: readonly Disposable[]

  constructor(node: string) {
    this.#listeners = [
      listen('dwcp:answer', node, ({ durationMs, hasFailed, hasThrown }) => {
        this.requests.observe(durationMs / 1000)
        this.requestEnds[hasFailed ? 'failed' : hasThrown ? 'threw' : 'answered']++
      }),
      listen(
        'dwcp:sockets',
        node,
        ({ gateway, open }) => void (open === 0 ? this.sockets.delete(gateway) : this.sockets.set(gateway, open)),
      ),
      listen('tracing:dwcp:migration:asyncEnd', node, ({ result, signal }) => {
        this.migrationEnds[result ? 'done' : signal?.aborted ? 'cancelled' : 'failed']++
        if (result === undefined) return
        this.migrations.observe(result.totalMs / 1000)
        this.pauses.observe(result.pausedMs / 1000)
        this.migratedBytes.raw += result.rawBytes
        this.migratedBytes.wire += result.wireBytes
      }),
      listen('tracing:dwcp:operation:asyncEnd', node, ({ operation, error }) => {
        const counts = this.operations.get(operation) ?? { done: 0, failed: 0 }
        counts[error === undefined ? 'done' : 'failed']++
        this.operations.set(operation, counts)
      }),
    ]
  }

  [Symbol.dispose](): void {
    for (const listener of this.#listeners) listener[Symbol.dispose]()
  }
}
