import type { AddDiskOptions, LogRecord, PrimaryReplica, ReplicaStats, StoredWorkload } from './durability.js'
import type { PageSink, PageSource } from './page-pipe.js'
import type { RunSender } from './stored-bytes.js'

/** The sender's end of a pipe to another node. Disposing closes its lanes, and makes a run fail that is under way. */
export interface PeerPipe extends RunSender, Disposable {
  /** Sends one run, and says which of the first pages it has carried. */
  send(source: PageSource, options: { readonly pages: Uint32Array }): Promise<CarriedRun>
}

/** Receives the next run of a pipe. `sinkFor` is told how many threads will write at the same time. */
export type ReceiveRun = (sinkFor: (threads: number) => PageSink | Promise<PageSink>) => Promise<CarriedRun>

/** The numbers of the pages that one run has carried, and the hash of each. */
export interface CarriedRun {
  readonly pages: Uint32Array
  readonly hashes: Uint8Array
}

/**
 * Keeps one workload, on this node or on another one. The owner has at most one `append` and one `checkpoint` in progress. An `append`
 * must not wait for a `checkpoint`.
 */
export interface StateDisk {
  /**
   * Replaces the log from the first record on that it does not have, and resolves when all are synced. They are one, or at most 1 MiB.
   *
   * @throws `ERR_WORKLOAD_DISK_FULL`, `ERR_WORKLOAD_DISK_FAILED`, or `ERR_MIGRATION_STATE_INVALID` if they do not follow the log.
   */
  append(records: readonly LogRecord[]): Promise<void>
  /**
   * Stores a checkpoint atomically, and drops the records that it covers. The bytes may be cut into pieces anywhere, and must not change.
   *
   * @param signal - If it aborts before the commit, the disk stays as it was.
   * @param receive - Takes the runs of a pipe that the bytes announce.
   * @throws the same as `append`.
   */
  checkpoint(bytes: AsyncIterable<Uint8Array>, signal?: AbortSignal, receive?: ReceiveRun): Promise<void>
  /** Whether a checkpoint may name its module. One whose module the disk lacks is refused with `ERR_MIGRATION_STATE_INVALID`. */
  readonly findsModules?: boolean
  /** Opens a pipe for the pages of one checkpoint. Without one, the bytes of that checkpoint must announce no run. */
  openPipe?(): Promise<PeerPipe | undefined>
}

/** The copies on one node's disk. */
export interface Copies {
  list(only?: string): readonly StoredWorkload[]
  find(id: string): Promise<StoredWorkload | undefined>
  disk(id: string): StateDisk
}

/** As much of a durable workload as its keepers use. */
export interface ReplicatedWorkload
  extends Pick<PrimaryReplica, 'finished' | 'holdAnswers' | 'id' | 'onChange' | 'probe' | 'removeDisk' | 'requireDisk' | 'settings'> {
  durableStats(): Pick<ReplicaStats, 'isAsleep' | 'isStoppedForMove' | 'state' | 'unsafeBytes' | 'wakesInMs'>
  addDisk(name: string, disk: StateDisk, options: AddDiskOptions): Promise<void>
}
