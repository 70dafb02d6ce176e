import type { LogPosition, NodeId, WorkloadId } from '@dwcp/interface'

/** One copy of a workload. */
export interface CopyStatus {
  readonly workload: WorkloadId
  readonly node: NodeId
  /**
   * - `owner`, `replica`: answers wait for it.
   * - `spare`: it is no longer written, or is still catching up.
   * - `off`: the newest disks of a workload that is off.
   * - `equal`: a keeper's copy that got every write of a workload that is off.
   * - `old`: disks that a workload has left behind.
   */
  readonly role: 'owner' | 'replica' | 'spare' | 'off' | 'equal' | 'old'
  /** `healthy` says that no check has found anything, and `unknown` that none looks at it, or that its node does not answer. */
  readonly state: 'healthy' | 'bad' | 'differs' | 'incomplete' | 'unknown'
  readonly reason?: string | undefined
  /** How long ago it was last known to have every answer. After a restart of its node, that is counted from the last write to its files. */
  readonly ageMs?: number | undefined
  /** When all its bytes were last found right, as a time of day. A node forgets that when it restarts. */
  readonly verifiedMs?: number | undefined
  /** Where its log ends. The newest copy of a workload has the highest term, and then the highest index. */
  readonly position?: LogPosition | undefined
  /** Orders the disks of a workload that are no durable copies. */
  readonly generation?: number | undefined
}

/** What a verification has found wrong with a copy. */
export interface CopyFinding {
  readonly workload: WorkloadId
  readonly node: NodeId
  readonly outcome: 'bad' | 'differs' | 'not verified'
  readonly reason: string
}

/** The last backup in one place, or the newest that has one workload. */
export interface BackupCopy {
  /** Present if this is the newest backup of one workload. `node` has then written it. */
  readonly workload?: WorkloadId | undefined
  readonly node?: NodeId | undefined
  readonly place: string
  readonly tenant?: string | undefined
  readonly ageMs: number
  /** When a drill has last restored from that place since, as a time of day. */
  readonly verifiedMs?: number | undefined
}

/** The result of the operations `copies.list` and `copies.verify`. */
export interface CopiesReport {
  readonly copies: readonly CopyStatus[]
  readonly backups: readonly BackupCopy[]
  /** The nodes that have not said what they have. */
  readonly unanswered: readonly { readonly node: NodeId; readonly reason: string }[]
  /** Only `copies.verify` has it. A bad copy may have been replaced already. */
  readonly findings?: readonly CopyFinding[]
}

/** The reason of a finding about a kind of workload whose copies nothing can read. */
export const NO_CHECKS = 'its driver cannot check copies'

export const findingInWords = ({ node, outcome, reason, workload }: CopyFinding): string =>
  `the copy of ${workload} on ${node} ${outcome === 'differs' ? outcome : `is ${outcome}`}: ${reason}`
