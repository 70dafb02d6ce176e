import type { Address, EndCause, HostedWorkload, NodeId, WorkloadId } from '@dwcp/interface'
import type { MigrationPhase } from '@dwcp/migration'
import type { DurableStatus } from './durable-types.js'

/**
 * The state of a workload, as far as this node knows:
 * - `running`: it runs here.
 * - `leaving`: it is here, and a migration is in progress.
 * - `settling`: it was offered to another node that does not say whether it took over, or it was lost with an earlier process and the
 *   group does not know yet. It runs nowhere until that is settled. A workload that has outlived an earlier process is also settling
 *   until its owner is known, and is left as it was meanwhile.
 * - `moved`: it is on `owner`. A member of a group also knows workloads that were never here.
 * - `ended`: it has finished, was closed, has failed or was lost with its process. `cause` says which.
 * - `waiting`: it was given to this node, which has not begun to run it. The source takes it back, or says that it no longer can. A
 *   durable workload also waits while it is recovering or has failed.
 */
export type WorkloadState = 'running' | 'leaving' | 'settling' | 'moved' | 'ended' | 'waiting'

/** Where one workload is, as far as this node knows. */
export interface WorkloadStatus {
  readonly id: WorkloadId
  readonly state: WorkloadState
  readonly epoch: number
  readonly owner?: NodeId
  readonly address?: Address
  readonly reason?: string
  /** Present if it has ended. Programs decide by this, since `reason` is a sentence for people. */
  readonly cause?: EndCause
  readonly phase?: MigrationPhase
  /** The kind of a workload that is here. Absent for a WebAssembly program. */
  readonly kind?: string
  /** Set for a workload here that runs on when the node closes. */
  readonly outlivesNode?: boolean
  /** Present while a workload here stands still, as a machine does that is paused or has crashed. Its `state` says only where it is. */
  readonly condition?: NonNullable<HostedWorkload['condition']>
  /** Present for a shard that is here: how many its program has. */
  readonly shards?: number
  /** Present for a durable workload that this node owns. */
  readonly durable?: DurableStatus
}
