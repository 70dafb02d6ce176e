/** How a workload is kept. The settings are stored in each checkpoint, and move with the workload. */
export interface DurableSettings {
  /** How many other nodes keep a copy. @defaultValue 0 */
  readonly replicas: number
  /** How long the owner may be silent before a keeper takes over, in ms. @defaultValue 3_000 */
  readonly takeOverMs: number
  /** Whether answers go out while there are fewer copies than wanted. @defaultValue 'go on' */
  readonly whenFewer: 'go on' | 'wait'
  /** A checkpoint is taken after the program has worked for this long, in ms. @defaultValue 1_000 */
  readonly replayMs: number
  /** A checkpoint is taken when the log has this many bytes. @defaultValue 64 MiB */
  readonly logBytes: number
  /** A text of the caller, of at most 1,024 characters. @defaultValue '' */
  readonly note: string
}

/** Who has stopped a program: a user's `order`, or its `spec`. */
export type StoppedBy = 'order' | 'spec'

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

/** Options of {@link ReplicatedWorkload.addDisk}. */
export interface AddDiskOptions {
  /** What the disk has. Undefined if it has nothing that can be used. */
  readonly content: DiskContent | undefined
  /** Called once if a write to the disk fails. Nothing more is sent to it, and answers that wait for it go on waiting. */
  readonly onError?: (error: unknown) => void
}

/** A workload on this node's disk. All but `id` is undefined if the copy is known to be damaged. */
export interface StoredWorkload {
  readonly id: string
  readonly content: DiskContent | undefined
  readonly settings: DurableSettings | undefined
  readonly program: string | undefined
  /** Set for a machine. It runs on while its node restarts, so only the silence of its owner leads to a take-over. */
  readonly outlivesNode?: boolean
  /** Whether it still runs on this copy, which therefore cannot have come back from a snapshot. */
  readonly isRunning?: boolean
}
