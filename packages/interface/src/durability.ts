// What the replicas of a durable workload exchange, whatever its kind.
import type { DwcpError } from './errors.js'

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

/** Who has stopped a workload in place: a user's `order`, or its `spec`. */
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
  /** A random name, which tells the workload from an earlier one with the same id. Empty if the index begins anew in each epoch. */
  readonly life: string
  /** The index of the last record that the checkpoint covers. */
  readonly checkpointIndex: number
  /** The digest of the memory in the checkpoint. */
  readonly checkpointDigest: string
  /** The last position of each term from the checkpoint on, ascending. The last one is the end of the log. */
  readonly ends: readonly LogPosition[]
}

/** Options of {@link PrimaryReplica.addDisk}. */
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
  /** Set if it runs on while its node restarts, as a machine does. Then only the silence of its owner leads to a take-over. */
  readonly outlivesNode?: boolean
  /** Whether it still runs on this copy, which therefore cannot have come back from a snapshot. */
  readonly isRunning?: boolean
  /** Why it is known to be damaged. */
  readonly damage?: string
  /** When its owner has last found all its bytes right, if only the owner can. */
  readonly verifiedMs?: number | undefined
}

/** One check of a copy, as {@link ReplicaStore.verify} gets it. */
export interface CopyCheck {
  /** `files` comes every few seconds, and only looks whether a file is gone or cut. `bytes` reads all that a start would read. */
  readonly depth: 'files' | 'bytes'
  /** Whether somebody waits for the result. */
  readonly isOrdered: boolean
  /** The same object for all copies of one round, so that a file which they share need be read only once. */
  readonly round: object
  /** Await this after each piece that was read. It keeps to the node's rate, and rejects when `signal` has aborted. */
  readonly pace: (bytes: number) => Promise<void>
  readonly signal: AbortSignal
}

/** What a check has found. */
export interface CopyVerdict {
  /** Why the workload could not start from this node's copy. */
  readonly fault?: string | undefined
  /** Set if the store has mended that already. */
  readonly isRepaired?: boolean | undefined
  /** The faults that a comparison has found on other nodes, by their names. The store has ended their links. */
  readonly replicaFaults?: Readonly<Record<string, string>> | undefined
  /** Present for as long as this copy differs from another one, and nothing says which is right. */
  readonly difference?: string | undefined
  /** When all its bytes were last found right, as a time of day. */
  readonly verifiedMs?: number | undefined
  /** When its files were last written, as a time of day. */
  readonly writtenMs?: number | undefined
}

/** One copy, on this node or on another one. The owner has at most one `checkpoint` in progress, for which an `append` must not wait. */
export interface ReplicaDisk {
  /** Resolves when the records are synced. They are one, or at most 1 MiB. */
  append(records: readonly LogRecord[]): Promise<void>
  /** Replaces the copy atomically. The bytes may be cut into pieces anywhere. If `signal` aborts before the commit, it stays as it was. */
  checkpoint(bytes: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<void>
}

/** Holds back what a workload says, until each required disk has synced what led to it. An index counts the workload's changes. */
export interface OutputGate {
  /** The highest index that would pass now. It is -1 while nothing passes, and infinite if no disk is required. */
  readonly safeIndex: number
  /** Resolves when `index` is safe, and is undefined if it is so already. The index is never lower than in the call before. */
  pass(index: number): Promise<void> | undefined
  /** Notes how far a disk has synced. It is -1 while that is not known. */
  synced(disk: string, index: number): void
  require(disk: string): void
  forget(disk: string): void
  /** Call this before a disk is reported as caught up. It throws unless the disk is required, and has all that has passed. */
  checkCaughtUp(disk: string): void
  hold(isHeld: boolean): void
  /** Nothing passes before this call. */
  open(): void
  /** Rejects what waits, and all that comes later. */
  close(reason: unknown): void
}

/** How a durable workload is doing on its owner. */
export interface ReplicaStats {
  /** A workload that has `failed` stays loaded. While its disk is full, a keeper is asked to take over. */
  readonly state: 'running' | 'failed' | 'disk full'
  /** The bytes of the changes that not all disks have yet. */
  readonly unsafeBytes: number
  /** Whether it stands still for the last round and the hand-over of a migration. */
  readonly isStoppedForMove?: boolean
  /** Why it has failed. */
  readonly error?: DwcpError | undefined
  /** Its last failure, also if it was revived since. */
  readonly lastTrap?: string | undefined
  readonly isAsleep?: boolean
  /** While it sleeps, and only a call or its own timer can wake it: the time until that timer, or `Infinity`. Its heartbeats then end. */
  readonly wakesInMs?: number | undefined
  readonly checkpointAgeMs?: number
  /** Why the last checkpoint was not stored, if it was not. */
  readonly checkpointError?: unknown
}

/** The owner's side of a durable workload. It writes to the disks that its node names, and holds back what the workload says. */
export interface PrimaryReplica {
  readonly id: string
  readonly settings: DurableSettings
  readonly finished: Promise<{ readonly kind: string; readonly error?: unknown }>
  /** Its {@link DiskContent.life}, and an index that the copies on all required disks have reached. That is -1 while it is not known. */
  readonly position?: { readonly life: string; readonly index: number }
  /** As {@link StoredWorkload.program}. */
  readonly program?: string
  durableStats(): ReplicaStats
  /** Calls `listener` whenever `state` or `isAsleep` of `durableStats()` changes. */
  onChange?(listener: () => void): Disposable
  /** From now on, answers wait for the disk with this name, also while it is not added or has not caught up. */
  requireDisk(name: string): void
  /**
   * Sends a disk what it lacks, and from then on every change. It replaces an earlier disk with this name. When this resolves, the disk is
   * required and has everything that was ever answered. Rejects if the disk fails or is removed before.
   */
  addDisk(name: string, disk: ReplicaDisk, options: AddDiskOptions): Promise<void>
  /** Stops writing to a disk and waiting for it. */
  removeDisk(name: string): void
  /** Writes this node's copy anew from the workload's memory. @returns false if the memory does not have all of it */
  rewrite?(): Promise<boolean>
  /** Resolves when the process that runs the workload has answered, and so not while it hangs. A replica is dropped only after that. */
  probe?(): Promise<void>
  /** Holds all answers back, or lets them go out again. */
  holdAnswers(isHeld: boolean): void
  /** Nothing that the workload says goes out before this call. The node makes it when it has required the keepers of the epoch. */
  open(): void
}
