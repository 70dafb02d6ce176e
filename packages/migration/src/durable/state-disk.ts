import type { PeerPipe, ReceiveRun } from '../live/peer-pipe.js'

/** A place in the log of a workload. Two logs of one workload that have the same position are equal up to it. */
export interface LogPosition {
  readonly index: number
  /** The epoch of the owner that made the record. */
  readonly term: number
}

/** The inputs of some slices, or an event such as a trap. `data` is at most 512 KiB longer than `maxRequestBytes`. */
export interface LogRecord extends LogPosition {
  readonly data: Uint8Array
}

/** What a disk has of a workload. It is plain data, from which the owner works out what the disk lacks. */
export interface DiskContent {
  /** A random name, which tells the workload from an earlier one with the same id. */
  readonly life: string
  /** The index of the last record that the checkpoint covers. */
  readonly checkpointIndex: number
  /** The digest of the memory in the checkpoint. */
  readonly checkpointDigest: string
  /** The last position of each term from the checkpoint on, ascending. The last one is the end of the log. */
  readonly ends: readonly LogPosition[]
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
  /** Opens a pipe for the pages of one checkpoint. Without one, the bytes of that checkpoint must announce no run. */
  openPipe?(): Promise<PeerPipe | undefined>
}

/** A state that a {@link WriteAheadLog} has stored. */
export interface StoredSnapshot {
  readonly lengthBytes: number
  read(): AsyncIterable<Uint8Array>
  discard(): Promise<void>
}

/** The log of one workload: `WalLog` of `@dwcp/acp`. */
export interface WorkloadLog {
  readonly isInTheWay?: boolean
  recover(): Promise<{
    readonly snapshot: (LogPosition & { readonly state: StoredSnapshot }) | undefined
    readonly entries: readonly LogRecord[]
    readonly unknownFrom: number | undefined
  }>
  write(write: {
    readonly snapshot?: LogPosition & { readonly state: StoredSnapshot }
    readonly entries?: readonly LogRecord[]
    readonly isRepaired?: boolean
  }): Promise<void>
  store(pieces: AsyncIterable<Uint8Array>): Promise<StoredSnapshot>
  remove(): Promise<void>
}

/** The logs of all durable workloads of a node: `Wal` of `@dwcp/acp`. */
export interface WriteAheadLog {
  log(id: { readonly cluster: string; readonly group: string; readonly epoch: number }): WorkloadLog
  logs(): readonly { readonly group: string }[]
  close(): Promise<void>
}
