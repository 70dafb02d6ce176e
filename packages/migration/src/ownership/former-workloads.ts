import type { WorkloadId } from '@dwcp/interface'

/** What a node knows beyond its journal about the earlier workloads of a name. */
export interface FormerWorkloads {
  /** The last epoch that other nodes have told of a name that is being taken. */
  lastEpoch(workload: WorkloadId): number
  /** Whether the owner's word that a workload has ended may replace the record of where it went. */
  mayForget(workload: WorkloadId): boolean
  /** Asks whether the workload that was given away under this name has ended, and records that. It never rejects. */
  inquire(workload: WorkloadId): Promise<void>
}
