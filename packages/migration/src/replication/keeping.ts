// What a driver offers whose workloads are durable by their disks, and not by a log of their inputs.
import type { AddDiskOptions, Clock, DurableSettings, HostedWorkload, MessageTransport, StoredWorkload, WorkloadId } from '@dwcp/interface'
import type { StateDisk } from './state-disk.js'

/** As much of a durable workload as its keepers use. */
export interface ReplicatedWorkload {
  readonly id: WorkloadId
  readonly settings: DurableSettings
  readonly finished: Promise<{ readonly kind: string; readonly error?: unknown }>
  durableStats(): { readonly state: 'running' | 'failed' | 'disk full'; readonly unsafeBytes: number; readonly isStoppedForMove?: boolean }
  requireDisk(name: string): void
  addDisk(name: string, disk: StateDisk, options: AddDiskOptions): Promise<void>
  removeDisk(name: string): void
  holdAnswers(isHeld: boolean): void
}

/** The copies on one node's disk. */
export interface Copies {
  list(only?: string): readonly StoredWorkload[]
  find(id: string): Promise<StoredWorkload | undefined>
  disk(id: string): StateDisk
}

/** The disks of a running workload, as they are copied to its keepers. Nothing that it says goes out before `open`. */
export interface Replica extends ReplicatedWorkload {
  /** Call this when the keepers of the epoch have been required. */
  open(): void
}

/** A workload that outlives its node, and has keepers. */
export interface KeptHostedWorkload extends HostedWorkload {
  readonly replica: Replica
}

/** The copies that one node has of a driver's durable workloads. Its own disks of one that it runs are such a copy too. */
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

/** The property `keeping` of a driver. Its `run` takes the settings as the field `durable` of a spec. */
export interface Keeping {
  open(parts: { readonly transport: MessageTransport; readonly clock: Clock }): Promise<CopyStore>
  /** The settings with which the disks on this node last ran. Undefined if they were not durable. */
  settingsOf(id: WorkloadId): Promise<DurableSettings | undefined>
}
