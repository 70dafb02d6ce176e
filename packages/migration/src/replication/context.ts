import type { Clock, Copies, DurableOwnership, Grant, Logger, MessageTransport, NodeId, WorkloadId } from '@dwcp/interface/internal'
import type { Heartbeats } from './heartbeats.js'

/** What {@link Replicator} needs of its node. Call {@link Replicator.review} when one of the functions may give another answer. */
export interface ReplicatorOptions {
  readonly transport: MessageTransport
  /** This process must have had an answer from the group, so that no command of an earlier process can still take effect. */
  readonly ownership: DurableOwnership
  readonly store: Copies & { remove(id: string): Promise<void> }
  readonly clock: Clock
  readonly logger: Logger
  /** The members that may get a copy, the best first. */
  readonly candidates: (workload: WorkloadId) => readonly NodeId[]
  /** Whether the link to a node is fast enough for whole copies to go through lanes. @defaultValue none is */
  readonly usesPipe?: (node: NodeId) => boolean
  /** Makes the owners replace each copy on this node, also the one that stays behind when a workload moves away. */
  readonly keepsNoCopies?: boolean
  /** Whether a node may neither keep nor take over a workload. A copy that it has is moved. @defaultValue each may */
  readonly isForbidden?: (workload: WorkloadId, node: NodeId) => boolean
  /** Whether a replica should be replaced. It keeps its copy, and may take over, until another node has one. @defaultValue none should */
  readonly isMisplaced?: (workload: WorkloadId, node: NodeId) => boolean
  /**
   * Names one of the replicas, and a node on which its copy would be better. It is asked at most every 10 s while all copies are sound.
   * That replica counts fully until the new one has caught up, and stays if that fails. A node that `mayTry` refuses has failed too often.
   * @defaultValue all stay
   */
  readonly betterKeeper?: (
    workload: WorkloadId,
    keepers: readonly NodeId[],
    mayTry?: (node: NodeId) => boolean,
  ) => { readonly from: NodeId; readonly to: NodeId } | undefined
  /**
   * Reads this node's copy and those that are `staying`, and rejects unless all are sound. A current copy is dropped only after that.
   * @defaultValue none is read
   */
  readonly compareCopies?: (workload: WorkloadId, staying: readonly NodeId[], signal: AbortSignal) => Promise<void>
  /** How many other nodes should keep a copy now, in place of the workload's setting. */
  readonly replicasOf?: (workload: WorkloadId) => number | undefined
  /** Whether the disk of a node, which may be this one, completes no syncs. Such a node is replaced. @defaultValue none has failed */
  readonly hasFailedDisk?: (node: NodeId) => boolean
  /** Whether a workload of this node cannot go on here, so that a replica should take over. @defaultValue none is stuck */
  readonly isStuck?: (workload: WorkloadId) => boolean
  /** Whether this node's host is going down, so that it leaves what would outlive the node to the replicas. @defaultValue it is not */
  readonly isHostGoingDown?: () => boolean
  /** Resolves when a sync on each disk of this node has ended, and so not while one hangs. @defaultValue none hangs */
  readonly probeDisks?: () => Promise<unknown>
  /**
   * Makes a new copy when the node has time for it. It rejects only with `signal.reason`. `isUrgent` says that answers wait for the copy.
   * @defaultValue at once
   */
  readonly inQueue?: (
    workload: WorkloadId,
    copy: () => Promise<unknown>,
    options: { readonly signal: AbortSignal; readonly isUrgent: boolean },
  ) => Promise<unknown>
  /**
   * The fleet's membership, which together with {@link Replicator.called} replaces the heartbeats of sleeping workloads.
   * @defaultValue the heartbeats go on
   */
  readonly membership?: {
    isGone(node: NodeId): boolean
    /** For how long a node has failed its probes, whether or not that has led to a verdict. It is 0 for one that answers. */
    doubtedMs?(node: NodeId): number
  }
  /** The members of the group. A node that was removed hears of no change, so it can neither keep nor own a workload. */
  readonly members?: () => readonly NodeId[]
  /** Whether the workload is loaded on this node, is being created or is arriving. Its files are then left alone. */
  readonly isHere: (workload: WorkloadId) => boolean
  /** Called when an owner wants to write a copy, and `isHere` keeps it out. A prepared move then gives way. */
  readonly onKeptOut?: (workload: WorkloadId) => void
  /** Recovers the workload, calls {@link Replicator.lead} and starts it. If this rejects, another node of the replica set takes over. */
  readonly resume: (grant: Grant) => Promise<void>
  /** Whether an error of `resume` says that the copy lacks answers. It is the newest, so this node keeps the workload. @defaultValue none does */
  readonly isOldCopy?: (error: unknown) => boolean
  /** Called with the reason while a workload that this node owns waits long for another node's copy, and without one afterwards. */
  readonly onWaiting?: (workload: WorkloadId, reason: string | undefined) => void
  /**
   * Called before `resume` if the other nodes of the replica set were asked, and none has a newer copy. So none has any, unless this node
   * has one.
   */
  readonly onCompared?: (workload: WorkloadId, hasCopy: boolean) => void
  /** Called before `resume` if this node has taken the workload over from another. */
  readonly onFailover?: (grant: Grant, from: NodeId) => void
  /** Called when {@link Replicator.status} has changed. */
  readonly onChange: (workload: WorkloadId) => void
}

/** Measures a silence without counting the stalls of this process, so that a starved process does not take others for dead. */
export interface Stopwatch {
  readonly elapsedMs: number
  reset(earlierMs?: number): void
  hasReached(limitMs: number): boolean
}

/** What the parts of {@link Replicator} share. */
export interface ReplicatorContext extends ReplicatorOptions {
  readonly heartbeats: Heartbeats
  readonly time: { stopwatch(): Stopwatch }
  /** Makes the next tick come within one heartbeat. While all workloads are idle, ticks are rare. */
  readonly tickSoon: () => void
}

/** The most replicas of a workload. The group records a replica set of 16 nodes at most, and the owner is one of them. */
export const MAX_REPLICAS = 15
