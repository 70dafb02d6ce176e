import type {
  AddDiskOptions,
  CopyCheck,
  CopyVerdict,
  DurableSettings,
  DwcpError,
  Grant,
  PrimaryReplica,
  StateDisk,
  StoppedBy,
  StoredBytes,
  StoredWorkload,
  UpgradeReport,
  WorkloadSleep,
  WorkloadTarget,
} from '@dwcp/interface'
import type { WasmRunOptions } from '../../driver/wasm-driver.js'
import type { WasmWorkload } from '../../driver/wasm-workload.js'

/** The state of a durable workload, and its counters since it was loaded on this node. */
export interface DurableStats {
  /** `failed` lasts from a trap until `revive`. While the disk is full, writes are tried again. */
  readonly state: 'running' | 'failed' | 'disk full'
  /** Why the program has failed. */
  readonly error: DwcpError | undefined
  /** The last trap of the present program, also if it was revived since. */
  readonly lastTrap?: string | undefined
  /** Whether the program stands still for the last round and the hand-over of a migration. */
  readonly isStoppedForMove?: boolean
  /** Whether the program has been idle, and so has no worker now. */
  readonly isAsleep?: boolean
  /** While it sleeps and waits for no effect: how long it is until its next timer, or `Infinity`. */
  readonly wakesInMs?: number | undefined
  /** The bytes of the records that not all disks have yet. */
  readonly unsafeBytes: number
  readonly checkpointAgeMs: number
  /** Why the last checkpoint was not stored, if it was not. */
  readonly checkpointError?: unknown
  readonly answers: number
  readonly records: number
  /** The bytes of all records, without the framing of the write-ahead log. */
  readonly recordBytes: number
  /** How often records were written to this node's disk. Each write takes one sync, which workloads may share. */
  readonly syncs: number
  readonly checkpoints: number
  /** How many pages the last checkpoint copied. */
  readonly checkpointPages: number
  /** The longest time for which the last checkpoint kept the program from running, in ms. */
  readonly checkpointPauseMs: number
  readonly replayedRecords: number
}

/** Options of {@link DurableWorkload.upgrade}. */
export interface UpgradeOptions {
  /**
   * Is given the last checkpoint of the former program, with its index in the log, while requests wait. It is not called for a class that
   * 3.0.0 has built, which would repeat its idempotency keys after a `revert`.
   */
  readonly keepFormer?: (checkpoint: AsyncIterable<Uint8Array>, index: number) => Promise<void>
  /** A method whose calls may be cut off, as if the new class listed it as `interruptible`. */
  readonly interruptible?: string | undefined
  /**
   * Only for objects that sleep: says that the module is the build that runs, apart from its settings. It takes those and the present limit
   * of its memory, and only the objects that could not be carried are tried again. `keepFormer` is not called.
   */
  readonly isRepeated?: boolean | undefined
  /** The digest of the program before the last upgrade. The state itself knows its earlier releases only as far as no node of 3.3.0 has had it. */
  readonly formerProgram?: string | undefined
  /** Whether the workload's spec has named the module before it named any with migrations. The ways down may then lead to it. */
  readonly isEarlierRevision?: boolean | undefined
  /** Is given the report of a class when the upgrade has succeeded. */
  readonly onReport?: (report: UpgradeReport) => void
}

/**
 * A program whose answers go out only when all of its disks have what led to them. A trap does not settle `finished`, since the workload
 * can be revived. `close` takes a last checkpoint. Neither `close` nor `release` deletes anything.
 */
export interface DurableWorkload extends WasmWorkload {
  readonly settings: DurableSettings
  /** The digest of the module, as `programDigest` gives it. */
  readonly program: string
  /** The workload's {@link DiskContent.life}, and the last record that all required disks have. That is -1 while it is not known. */
  readonly position?: { readonly life: string; readonly index: number }
  /** The module without its code and data. Reading `module` of a workload that sleeps reads the disk. */
  readonly outline?: Uint8Array
  /** Present while it sleeps. `stats`, `checkpoint`, `copy`, `tryUpgrade` and its keepers do not wake it. */
  readonly sleep?: WorkloadSleep | undefined
  /** Present while the program is stopped. */
  readonly stoppedBy?: StoppedBy | undefined
  /** The workload itself, as its node sees the owner's side of any kind. */
  readonly replica?: PrimaryReplica
  durableStats(): DurableStats
  /** Calls `listener` whenever `state` or `isAsleep` of `durableStats()` changes. */
  onChange(listener: () => void): Disposable
  /** From now on, answers wait for the disk with this name, also while it is not added or has not caught up. */
  requireDisk(name: string): void
  /**
   * Sends a disk what it lacks, and from then on every record and checkpoint. It replaces an earlier disk with this name. When this
   * resolves, the disk is required and has everything that was ever answered. Rejects if the disk fails or is removed before.
   */
  addDisk(name: string, disk: StateDisk, options: AddDiskOptions): Promise<void>
  /** Stops writing to a disk and waiting for it. */
  removeDisk(name: string): void
  /** Holds all answers back, or lets them go out again. */
  holdAnswers(isHeld: boolean): void
  /**
   * Stops the program until this is called with `undefined`. That is stored in a checkpoint, so it holds wherever the state goes. A stopped
   * program runs no code, and refuses requests with `ERR_WORKLOAD_STOPPED`. Resolves when all required disks have the checkpoint.
   *
   * @throws `ERR_WORKLOAD_STATE` during a move or an upgrade, `ERR_WORKLOAD_DISK_FULL`. Nothing has changed then.
   */
  setStopped?(stoppedBy: StoppedBy | undefined): Promise<void>
  /** Takes a checkpoint now. */
  checkpoint(): Promise<void>
  /**
   * Takes a checkpoint, and gives it whole to `sink`. The program runs on, but no other checkpoint is taken until `sink` is done.
   *
   * @throws `ERR_WORKLOAD_STATE` during a move or an upgrade.
   */
  copy(sink: (bytes: StoredBytes) => Promise<void>, signal?: AbortSignal): Promise<void>
  /** Begins a hand-over. @throws `ERR_WORKLOAD_STATE` during another one, a move or an upgrade. */
  handOver(): LogShipping
  /** Goes on from the slice before the trap, and refuses the requests that the failed slice was shown. @throws `ERR_WORKLOAD_STATE` */
  revive(): Promise<void>
  /**
   * Replaces the program, which also revives a failed one. Requests wait meanwhile, and held ones are answered with zero bytes.
   *
   * @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_WORKLOAD_BUSY`, `ERR_WORKLOAD_TRAPPED`, `ERR_WORKLOAD_DISK_FULL`. The old program then goes on.
   */
  upgrade(module: Uint8Array, options?: UpgradeOptions): Promise<void>
  /** Upgrades a copy of the state, and throws it away. The program runs on meanwhile, and no effect of the copy is carried out. @throws as `upgrade` */
  tryUpgrade(module: Uint8Array, options?: Pick<UpgradeOptions, 'formerProgram' | 'isEarlierRevision'>): Promise<UpgradeReport | undefined>
  /**
   * Goes on from a checkpoint that `keepFormer` was given. What has happened since is lost, and held requests are answered with zero bytes.
   *
   * @param checkpoint - Gives its bytes, each time that it is called. A piece need only be valid until the next one is asked for.
   * @param options - With `isFromBackup` it may be any whole checkpoint, also one of another workload.
   * @throws `ERR_MIGRATION_STATE_INVALID`, `ERR_WORKLOAD_DISK_FULL`. The present program then goes on.
   */
  revert(checkpoint: () => StoredBytes, options?: { readonly isFromBackup?: boolean }): Promise<void>
}

/** Brings a workload to a copy with disks of its own, by a checkpoint and then by the records of its log. */
export interface LogShipping {
  /** Gives a new checkpoint to `sink`, as `copy` does. */
  send(sink: (bytes: AsyncIterable<Uint8Array>) => Promise<void>, signal?: AbortSignal): Promise<void>
  /** The records behind that checkpoint that were not taken yet. @throws `ERR_WORKLOAD_TRAPPED` if the program has failed since. */
  take(): readonly Uint8Array[]
  /** Makes the program give up this share of its running time, so that the copy catches up. */
  throttle(ratio: number): Promise<void>
  /** Stops the program, and tells requests to come again. Its last records can be taken then. */
  stop(): Promise<void>
  /** Resolves when all required disks have all records. */
  safe(): Promise<void>
  /** On the copy, which must not have started: carries records out, and adds them to its own log. @throws `ERR_WORKLOAD_DIVERGED` */
  replay(records: readonly Uint8Array[]): Promise<void>
  /** Ends the hand-over, and lets the program go on here. */
  resume(): Promise<void>
}

/** What a whole checkpoint holds. */
export interface CheckpointSummary {
  readonly program: string
  readonly memoryDigest: string
  readonly memoryBytes: number
  readonly settings: DurableSettings
  /** Set for a class that gives its later effects new numbers when it is restored. */
  readonly isRenumbered?: true
}

/** Receives a durable workload. When `import` resolves, the state is on this node's disk, and `discard` leaves it there. */
export interface DurableTarget extends WorkloadTarget {
  /** Syncs what has arrived so far, so that the pause has little to sync. */
  sync(): Promise<void>
  start(grant: Grant): Promise<DurableWorkload>
}

/** The durable workloads on one node's disk: those that it runs, and those that it keeps for others. */
export interface DurableStore extends AsyncDisposable {
  /** @param only - Lets a store leave out all workloads of other names. */
  list(only?: string): readonly StoredWorkload[]
  /** What the disk has of a workload, once the records that it was given are written. */
  find(id: string): Promise<StoredWorkload | undefined>
  /** The disk to which a keeper writes what the owner sends. It refuses writes while the workload is loaded here. */
  disk(id: string): StateDisk
  /** Loads a new workload and writes its first checkpoint, which replaces any stored one with this id. It runs after `start`. */
  create(options: WasmRunOptions & { readonly epoch: number; readonly settings?: Partial<DurableSettings> }): Promise<DurableWorkload>
  /** Like `create`, but the new workload begins with a checkpoint that `copy` has given. @throws `ERR_MIGRATION_STATE_INVALID` */
  restore(
    checkpoint: AsyncIterable<Uint8Array>,
    options: {
      readonly id: string
      readonly epoch: number
      readonly settings?: Partial<DurableSettings>
      readonly life?: string
      /** A file with the same bytes. Native threads may read its pages, and `checkpoint` is then left unread. */
      readonly path?: string | undefined
    },
  ): Promise<DurableWorkload>
  /** Restores a checkpoint under an unused `id`, reads it back from the worker without running it, and deletes it. */
  rehearse(checkpoint: AsyncIterable<Uint8Array>, id: string): Promise<CheckpointSummary>
  /**
   * Loads a workload from the disk, verifies it and replays its log. It runs after `start`. One that sleeps is read only when it wakes.
   *
   * @param epoch - If other disks have copies, this must be higher than every epoch under which the workload has run.
   * @param options - With `lacksAnswers` a later state has been lost, so the program gets new seeds and idempotency keys.
   * @throws `ERR_WORKLOAD_DAMAGED`, `ERR_WORKLOAD_DIVERGED`
   */
  recover(id: string, epoch: number, options?: { readonly lacksAnswers?: boolean }): Promise<DurableWorkload>
  /**
   * A target for a workload whose manifest has `requires.durable`.
   *
   * @param options - `isKeeper` says that the owner writes to this node's disk, so that the target need not.
   */
  target(options?: { readonly isKeeper?: boolean }): DurableTarget
  /** Checks a copy against its checksums, while it is in use. Records in a damaged file of the log are written again from memory. */
  verify?(id: string, check: CopyCheck): Promise<CopyVerdict>
  /** Refuses to use a copy until a whole checkpoint has replaced it. If its workload is loaded, that fails. */
  markDamaged?(id: string, damage: string): void
  /** The module with this SHA-256, if some copy on this disk has it in a file of its own. A small module has none. */
  findModule?(sha256: string): Promise<Uint8Array | undefined>
  /** Deletes a workload from the disk. If it is loaded, it is closed first. */
  remove(id: string): Promise<void>
  /** Closes the loaded workloads and the write-ahead log. */
  close(): Promise<void>
}
