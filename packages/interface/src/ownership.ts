import type { NodeId } from './identity.js'

/** The name of a workload. It is the same on every node and never changes. */
export type WorkloadId = string

/** The right to run one workload. Each change of the owner has a new, higher epoch. */
export interface Grant {
  readonly workload: WorkloadId
  readonly epoch: number
  readonly owner: NodeId
  /** Whether the owner has declared that it runs (or ran) the workload under this epoch. */
  readonly active: boolean
  /** The reason why the workload has ended, of which `decodeEnding` gives the cause. Absent while it has not. */
  readonly ended?: string
  /** The nodes whose disks have all that the workload has answered, including the owner. Only a durable workload of a group has them. */
  readonly keepers?: readonly NodeId[]
}

/** A change of a grant while it is held. */
export type GrantChange =
  { readonly kind: 'lost'; readonly grant: Grant; readonly reason: string } | { readonly kind: 'renewed'; readonly grant: Grant }

/**
 * Decides which node may run a workload. There are implementations with a journal on each node, with a replicated log, and with etcd.
 *
 * At any time at most one node holds an active grant for a workload. Codes: `ERR_OWNERSHIP_EPOCH` (another change came first: read the
 * grant again), `ERR_OWNERSHIP_REFUSED` (the target did not accept this attempt and never will; nothing has changed),
 * `ERR_OWNERSHIP_ACTIVE` (the owner has begun to run the workload), `ERR_OWNERSHIP_OUTCOME_UNKNOWN` (retryable: the workload may not
 * run anywhere until {@link Ownership.current} answers).
 */
export interface Ownership {
  /**
   * Whether {@link Ownership.transfer} asks the target, which consents only when it has the verified state. If it does not, the source
   * waits until the target has confirmed the state before it transfers.
   */
  readonly targetConsents: boolean
  /** Returns the present grant, if one is known. Settles an unknown outcome first, or rejects with `ERR_OWNERSHIP_OUTCOME_UNKNOWN`. */
  current(workload: WorkloadId): Promise<Grant | undefined>
  /** Creates the first grant, for this node and not active. Rejects with `ERR_OWNERSHIP_EPOCH` if such a workload has not ended. */
  create(workload: WorkloadId): Promise<Grant>
  /**
   * Changes the owner if the epoch is still `expectEpoch` (compare and swap). The owner gives the workload to `to`. A former owner may
   * take it back (`to` is then itself) if the new grant was never activated, since it still has the paused state.
   */
  transfer(workload: WorkloadId, expectEpoch: number, to: NodeId, options?: { readonly signal?: AbortSignal }): Promise<Grant>
  /**
   * Waits on the target until `from` has given `workload` to this node, with an epoch above `afterEpoch`. `consent` is called if
   * {@link Ownership.targetConsents}; it must resolve to true only when the state is here, verified and ready to run. An attempt that
   * comes while nobody waits, or after `signal` has aborted, is refused for good.
   */
  awaitGrant(
    workload: WorkloadId,
    options: { readonly from: NodeId; readonly afterEpoch: number; readonly consent: () => Promise<boolean>; readonly signal: AbortSignal },
  ): Promise<Grant>
  /**
   * Declares that the owner is about to run the workload. This is durable when it resolves, and must come before the first slice. From
   * then on only the owner can give the workload away.
   */
  activate(grant: Grant): Promise<Grant>
  /** Records that the workload has ended or that its state is lost. No node runs it again. `encodeEnding` makes the reason. */
  end(grant: Grant, reason: string): Promise<void>
  /** Watches a grant. It ends after a `lost`, upon which the workload must be stopped at once. */
  hold(grant: Grant, options?: { readonly signal?: AbortSignal }): AsyncIterable<GrantChange>
}

/** An {@link Ownership} that can also answer at once, without asking other nodes, from what this node knows. That may be outdated. */
export interface OwnershipLedger extends Ownership {
  /** Returns the grant that this node knows. While the outcome of a transfer is unknown, that is the one of the former owner. */
  known(workload: WorkloadId): Grant | undefined
  /** Returns all grants that this node knows, or only those of one owner. */
  allKnown(owner?: NodeId): readonly Grant[]
  /** Grows whenever a known grant changes, so that what was worked out from the grants can be kept until then. */
  readonly changeCount?: number
}

/** An {@link OwnershipLedger} that also records who keeps copies of a durable workload, so that one of these nodes can take it over. */
export interface DurableOwnership extends OwnershipLedger {
  /**
   * With `durable`, this node is the first keeper, and the workload does not end with its process. That is refused with
   * `ERR_OWNERSHIP_REFUSED` while a member runs software without durable workloads.
   */
  create(workload: WorkloadId, options?: { readonly durable?: boolean }): Promise<Grant>
  /**
   * Sets the keepers: at most 16, including the owner, which alone may call this. It must wait for the disk of a new keeper before the
   * call, and for that of a former one until the call has resolved.
   */
  keep(grant: Grant, keepers: readonly NodeId[]): Promise<Grant>
  /**
   * Makes this node the active owner at the next epoch, if it is a keeper and the epoch is still `expectEpoch`. From before the call until
   * its outcome is known, this node must acknowledge nothing to the former owner.
   */
  succeed(workload: WorkloadId, expectEpoch: number): Promise<Grant>
  /** Asks the group for its latest decisions, if this node would otherwise hear of them only with the next batch. It does not wait. */
  catchUp?(): void
  /** Calls `watcher` when this node learns of a change to a durable workload. */
  watchDurable(watcher: (workload: WorkloadId) => void): Disposable
}
