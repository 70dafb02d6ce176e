// A handle is a name and nothing else, so it stays right through moves and failovers. Each method is one operation, and takes its options.
import type { ArgsOf, Cancellable, EventOf, OneOf, OperationName, ResultOf } from './call.js'
import type { FleetMember, WorkloadInfo, WorkloadStatusName } from './described.js'
import type { AwaitedStatus, WaitOptions } from './follow-fleet.js'
import type { ImageSource } from './upload.js'

/** The arguments of an operation but those that a handle gives, with `signal`, and with `onProgress` if it sends events. */
export type OptionsOf<Name extends OperationName, Given extends string = never> = Omit<
  ArgsOf<Name>,
  Given | 'workload' | 'dryRun' | 'isDeclared'
> &
  Cancellable &
  ([EventOf<Name>] extends [never] ? unknown : { readonly onProgress?: ((progress: EventOf<Name>) => unknown) | undefined })

/** A workload of any kind, on whichever node it is. */
export interface Workload {
  readonly name: string
  /** @throws `ERR_CORE_UNKNOWN_WORKLOAD` */
  info(options?: Cancellable): Promise<WorkloadInfo>
  /** @throws `ERR_CORE_UNKNOWN_WORKLOAD` */
  status(options?: Cancellable): Promise<WorkloadStatusName>
  /**
   * Waits until it has one of these statuses, and gives that. It need not exist yet.
   * @throws `ERR_CLIENT_TIMEOUT`; `ERR_CORE_UNKNOWN_WORKLOAD` if it ends meanwhile.
   */
  waitFor(status: AwaitedStatus | readonly AwaitedStatus[], options?: WaitOptions): Promise<AwaitedStatus>
  /** Moves it live to a node, or with `auto` to the best one. With `prepare`, that node only gets a standby of a machine. */
  migrate(to: string, options?: OptionsOf<'fleet-migrate', 'to'>): Promise<ResultOf<'fleet-migrate'>>
  /** Shuts a machine down, or stops a durable program. Its disks or its state stay. */
  stop(options?: OptionsOf<'stop', 'allow'>): Promise<ResultOf<'stop'>>
  start(options?: OptionsOf<'start'>): Promise<ResultOf<'start'>>
  /** Ends it at once. The state of a program is deleted, and the disks of a machine stay. */
  end(options?: OptionsOf<'end'>): Promise<null>
}

/** A WebAssembly program, or a class. */
export interface Program extends Workload {
  /** Replaces the module of a durable program, and keeps its state. */
  upgrade(module: Uint8Array, options?: OptionsOf<'upgrade', 'module' | 'program' | 'upload' | 'digest'>): Promise<ResultOf<'upgrade'>>
  /** Returns to the module and the state from before the last upgrade. All that was written since is lost. */
  revert(options?: OptionsOf<'revert'>): Promise<ResultOf<'revert'>>
  /** Restarts it from its saved state after it has failed. */
  revive(options?: OptionsOf<'revive'>): Promise<ResultOf<'revive'>>
}

/** A virtual machine. */
export interface Machine extends Workload {
  pause(options?: OptionsOf<'pause'>): Promise<ResultOf<'pause'>>
  resume(options?: OptionsOf<'resume'>): Promise<ResultOf<'resume'>>
  reboot(options?: OptionsOf<'reboot'>): Promise<ResultOf<'reboot'>>
  growDisk(sizeBytes: number, options?: OptionsOf<'grow-disk', 'sizeBytes'>): Promise<ResultOf<'grow-disk'>>
  /** Deletes the disks and the snapshots of a machine that is off. */
  deleteDisks(options?: OptionsOf<'delete-disks'>): Promise<ResultOf<'delete-disks'>>
  /**
   * Writes its disks, or those of the snapshot `from`, as standalone qcow2 files into a folder of this host. They are of one moment, and
   * the guest keeps running. It needs Node.js, replaces no file, and leaves none after an error.
   */
  exportDisks(folder: string, options?: ExportOptions): Promise<ExportedDisks>
  /** Reads the serial console. Ask again `from` the `next` position. */
  readConsole(options?: OptionsOf<'console.read'>): Promise<Omit<ResultOf<'console.read'>, 'data'> & { readonly data: Uint8Array }>
  typeOnConsole(data: Uint8Array | string, options?: OptionsOf<'console.type', 'data'>): Promise<null>
  readonly snapshots: {
    /** Takes a snapshot of its disks while it runs. The name defaults to the time. */
    take(name?: string, options?: OptionsOf<'snapshot.take', 'name'>): Promise<Snapshot & ResultOf<'snapshot.take'>>
    /** The oldest comes first. `unanswered` has the nodes that may have further ones. */
    list(options?: OptionsOf<'snapshot.list'>): Promise<ResultOf<'snapshot.list'>>
    get(name: string): Snapshot
  }
}

/** The options of an export of disks. */
export type ExportOptions = Omit<OptionsOf<'export-disks'>, 'onProgress'> & {
  readonly onProgress?: ((progress: { readonly writtenBytes: number }) => unknown) | undefined
}

/** The files of an export, in the order of the disks. `sizeBytes` is the size of a disk, and `fileBytes` that of its file. */
export type ExportedDisks = Omit<ResultOf<'export-disks'>, 'disks'> & {
  readonly disks: readonly { readonly path: string; readonly sizeBytes: number; readonly fileBytes: number }[]
}

/** A snapshot of the disks of a machine. */
export interface Snapshot {
  readonly name: string
  /** Gives the machine these disks, and loses what it has written since. */
  restore(options?: OptionsOf<'snapshot.restore', 'name'>): Promise<ResultOf<'snapshot.restore'>>
  /** Makes another machine from it, and starts that. */
  clone(as: string, options?: OptionsOf<'snapshot.clone', 'as' | 'name'>): Promise<Machine & ResultOf<'snapshot.clone'>>
  delete(options?: OptionsOf<'snapshot.delete', 'name'>): Promise<ResultOf<'snapshot.delete'>>
}

/** A node of the fleet. */
export interface FleetNode {
  readonly name: string
  /** @throws `ERR_CORE_UNKNOWN_NODE` */
  info(options?: Cancellable): Promise<FleetMember>
  /** What runs on it, is off on it, or was last on it. @throws `ERR_CORE_UNKNOWN_NODE` */
  workloads(options?: Cancellable): Promise<readonly WorkloadInfo[]>
  /** Moves all workloads and copies away. @throws `ERR_CORE_DENIED` unless the client calls this node, or a member of its Raft group. */
  drain(options?: OptionsOf<'drain', 'node'>): Promise<ResultOf<'drain'>>
  /** Lets it take workloads and copies again. @throws as `drain` */
  undrain(options?: Cancellable): Promise<null>
}

/** What `create` has done. A workload that runs under that name is kept as it is, so that a script can be run again. */
export interface Created {
  /** Tells the workload from all others of that name. Give it to an order that is meant only for this one. A node of 3.4.0 may tell none. */
  readonly uid?: string
  readonly isNew: boolean
  /** Names the options that have had no effect. The client also warns of them. */
  readonly ignored?: string
  /** Names the options that wait for the next start of a machine. */
  readonly pending?: string
}

/** What a new machine is made of. Without `diskImage`, its node must have a definition or disks of that name. */
export type MachineOptions = OptionsOf<'run-machine', 'machine' | 'id' | 'digest' | 'digests'> & {
  readonly name: string
  readonly diskImage?: ImageSource | undefined
  /** What further disks begin as, by their names. One that `disks` gives no size has that of its image. */
  readonly diskImages?: Readonly<Record<string, ImageSource>> | undefined
}

/** What a new program is made of: a `module`, or the name of a bundled `program`. */
export type ProgramOptions = OptionsOf<'run', 'id' | 'module' | 'upload'> &
  OneOf<'module' | 'program'> & {
    readonly name: string
    readonly module?: Uint8Array | undefined
    readonly durable?: ArgsOf<'run-machine'>['durable']
  }
