import type { NodeId, WorkloadId } from '@dwcp/interface'
import type { WorkloadStatusName } from './workload-status.js'

/** Something that an operator must act on. */
export interface Problem {
  /** `majority`, `member`, `node`, `link`, `join`, `workload`, `group`, `state`, `flags`, `certificate`, `authority`, `address`, `membership`, `disk`, `processor`, or the kind of a {@link ReportedProblem}. */
  readonly kind: string
  /** What is wrong, as a sentence that names the node and the workload. */
  readonly message: string
  readonly node?: NodeId
  readonly workload?: WorkloadId
}

/** A workload that is lost or has not ended, and that no node of the fleet is known to run. */
export interface DownWorkload {
  readonly id: WorkloadId
  /** Absent if this node has not heard it. */
  readonly uid?: string
  /** Its last owner. If that is only cut off, the workload may still run there. */
  readonly node: NodeId
  readonly status: WorkloadStatusName
  readonly isDurable: boolean
}

/** Whether a group can work, as one of its members sees it. */
export interface GroupHealth {
  readonly leader?: NodeId
  /** Whether there is a leader, and enough voters answer for it to decide anything. */
  readonly hasMajority: boolean
  readonly voters: readonly NodeId[]
  /** The voters and learners that answer, including this one. */
  readonly answering: readonly NodeId[]
}

/** Why a disk takes no writes. It has `failed` when it has completed no sync for 10 s. */
export type DiskFault = 'failed' | 'full'

/** One file system of a node's directory. Its figures are absent until they have been measured. */
export interface DiskStatus {
  readonly directory: string
  readonly freeBytes?: number
  readonly sizeBytes?: number
  /** How long the last sync of one byte has taken, or the present one if that is longer. */
  readonly syncMs?: number
  readonly fault?: DiskFault
}

/** What is well and what is not. The operations `status` and `fleet` have these fields. */
export interface Health {
  /** Absent outside a group. */
  readonly group?: GroupHealth
  readonly down: readonly DownWorkload[]
  /** Empty if all is well. */
  readonly problems: readonly Problem[]
}

/** A problem that a package or an application reports with `node.reportProblems`. */
export interface ReportedProblem {
  /** One lower-case word, such as `backup`. It becomes a label of the metric `dwcp_problems`, so use few. */
  readonly kind: string
  /** What is wrong and what to do, in at most 512 characters. The node logs each new message, so leave out figures that keep changing. */
  readonly message: string
  readonly workload?: WorkloadId
  /** Whether it concerns the whole group. It is then listed without the node's name, and once if several nodes have the same message. */
  readonly isShared?: boolean
}

/** Gives the problems that hold now. It is called every second, so it must be quick. */
export type FindProblems = () => readonly ReportedProblem[]
