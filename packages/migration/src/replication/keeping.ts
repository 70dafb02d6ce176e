// The types of the property `keeping` of the driver of machines, which came before `durability`.
import type { Clock, DurableSettings, HostedWorkload, MessageTransport, WorkloadId } from '@dwcp/interface'
import type { Copies, ReplicatedWorkload } from './state-disk.js'

/**
 * The disks of a running machine, as they are copied to its keepers.
 *
 * @deprecated since 3.2 — use `PrimaryReplica` of `@dwcp/interface`.
 */
export interface Replica extends ReplicatedWorkload {
  /** Call this when the keepers of the epoch have been required. */
  open(): void
}

/**
 * A machine that has keepers.
 *
 * @deprecated since 3.2 — use `HostedWorkload` of `@dwcp/interface`.
 */
export interface KeptHostedWorkload extends HostedWorkload {
  readonly replica: Replica
}

/**
 * The copies that one node has of durable machines.
 *
 * @deprecated since 3.2 — use `ReplicaStore` of `@dwcp/interface`.
 */
export interface CopyStore extends Copies, AsyncDisposable {
  /** Whether a checkpoint that begins with this byte is for this store. */
  takes(firstByte: number | undefined): boolean
  /** Records that the disks of a workload are this node's copy from this epoch on. It must precede the replica's `open`. */
  own(workload: KeptHostedWorkload, epoch: number): Promise<void>
  /** Makes a workload from this node's copy. It does not run before its `start`. */
  boot(id: WorkloadId): Promise<HostedWorkload>
  /** Why this node's own files, as they are now, no longer take the workload of a copy. It changes nothing, and never rejects. */
  whyUnfit(id: WorkloadId): Promise<string | undefined>
  /** Moves this node's copy out of the way of an arrival. */
  setAside(id: WorkloadId): Promise<void>
  /** Makes ordinary disks of a copy: the newest if `isOwner` and they have run here, and otherwise an old copy. */
  retire(id: WorkloadId, isOwner: boolean): Promise<void>
}

/**
 * The property `keeping` of the driver of machines.
 *
 * @deprecated since 3.2 — use `Durability` of `@dwcp/interface`.
 */
export interface Keeping {
  open(parts: { readonly transport: MessageTransport; readonly clock: Clock }): Promise<CopyStore>
  /** The settings with which the disks on this node last ran. Undefined if they were not durable. */
  settingsOf(id: WorkloadId): Promise<DurableSettings | undefined>
}
