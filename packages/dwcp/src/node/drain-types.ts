import type { NodeId, PublishedPortStatus, WorkloadId } from '@dwcp/interface'
import type { MigrationPhase } from '@dwcp/migration'
import type { StandbyStatus } from '../workloads/workload-status.js'

/** What a drain moves, how long it may take, and how to follow it. */
export interface DrainOptions {
  /** Moves only the durable workloads and the copies, or only the copies. @defaultValue all workloads */
  readonly only?: 'durable' | 'copies'
  /**
   * Moves nothing, and leaves the node open. It compares the copies of each running machine and prepares its move, so that a drain soon
   * after only switches over (docs/machines/move-a-machine.md). @defaultValue false
   */
  readonly prepare?: boolean
  /**
   * Lets workloads go to nodes outside the trusted domain, unless they demand it. Otherwise only those do that `auto` has placed or
   * that were run with `domain: 'any'`. @defaultValue false
   */
  readonly toUntrusted?: boolean
  /** After this time the migrations in progress are cancelled, and the report lists what has stayed. @defaultValue no limit */
  readonly timeoutMs?: number
  /**
   * Says that the host is going down, and how long each guest gets to shut down before it is powered off, up to a day. The virtual
   * machines that do not move are shut down, and start again on a replica or with the node. Close the node afterwards.
   * @defaultValue they keep running
   */
  readonly shutdownTimeoutMs?: number
  /** Cancels the drain. What has moved stays where it is, and the node accepts workloads again if it did before. */
  readonly signal?: AbortSignal
  readonly onProgress?: (progress: DrainProgress) => void
}

/** The result of a drain. No workload needs the node any more if `stayed` and `copies` are empty, but its group may need its vote. */
export interface DrainReport {
  /** The workloads that have moved. Those with `isOff` were off, and still are. */
  readonly moved: readonly {
    readonly workload: WorkloadId
    readonly to: NodeId
    readonly pausedMs: number
    readonly throttled?: { readonly stops: number; readonly totalMs: number }
    readonly isOff?: boolean
  }[]
  /** Present with `prepare`: the machines that have a standby now. */
  readonly prepared?: readonly { readonly workload: WorkloadId; readonly standby: StandbyStatus }[]
  /** Present with `prepare`: the running machines that have got none. A drain moves them in the ordinary way, if it can. */
  readonly unprepared?: readonly { readonly workload: WorkloadId; readonly reason: string }[]
  /** The workloads that could not move. Durable ones stay on this disk when the node closes, as do machines; the others end then. */
  readonly stayed: readonly { readonly workload: WorkloadId; readonly isDurable: boolean; readonly reason: string }[]
  /** The machines whose new host has failed them, and that were booted anew on this node. Their memory is lost. Absent if there are none. */
  readonly rebooted?: readonly WorkloadId[]
  /** The workloads of other nodes that still count on a copy on this disk. */
  readonly copies: readonly WorkloadId[]
  /** The workloads that have lost their copy on this disk, and have got none in its place. Absent if there are none. */
  readonly degraded?: readonly WorkloadId[]
  /**
   * The machines of which snapshots are left on this disk, if there are any. A drain with `only` or `shutdownTimeoutMs` does not check for
   * them.
   */
  readonly snapshots?: readonly WorkloadId[]
  /** Present with `shutdownTimeoutMs`: what has become of each machine that has not moved. One is `left` if its move cannot be settled. */
  readonly shutDown?: readonly { readonly workload: WorkloadId; readonly outcome: 'shut down' | 'plug pulled' | 'left' }[]
  /** The machines with open connections through this node, if there are any. Those end when the node closes. */
  readonly doors?: readonly PublishedPortStatus[]
}

/** How far a drain has come. */
export interface DrainProgress extends DrainReport {
  /** How many workloads are to move, including those in `moved` and `stayed`. */
  readonly total: number
  readonly moving: readonly {
    readonly workload: WorkloadId
    readonly to: NodeId
    readonly phase: MigrationPhase
    readonly ackedBytes: number
  }[]
}
