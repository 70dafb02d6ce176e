// What a node needs of a driver to host the workloads of its kind.
import type { ArchiveStore } from './archives.js'
import type { Clock } from './clock.js'
import type { DiskStore } from './disks.js'
import type { CopyCheck, CopyVerdict, DurableSettings, OutputGate, ReplicaDisk, StoredWorkload } from './durability.js'
import type { GuestNetwork, GuestNetworkSite } from './guest-network.js'
import type { Grant, WorkloadId } from './ownership.js'
import type { StoredBytes } from './stored-bytes.js'
import type { MessageTransport } from './transport.js'
import type { HostedWorkload, WorkloadDriver, WorkloadTarget } from './workload.js'

/** The target of a driver that can host what arrives. */
export interface HostingTarget extends WorkloadTarget {
  start(grant: Grant): Promise<HostedWorkload>
}

/** The bytes from which a workload is made. They can be read any number of times until `run` has settled. */
export interface WorkloadImage {
  readonly lengthBytes: number
  /** A file on this host with the same bytes, which a reader may use in place of the stream. */
  readonly path?: string
  /** The images whose bytes it joins, which a reader may use in place of the stream too. */
  readonly parts?: readonly WorkloadImage[]
  /** A piece is valid only until the next one is asked for, so a reader copies what it keeps. */
  stream(): AsyncIterable<Uint8Array>
}

/** What to run. The other fields belong to the kind. They may come from another node, so the driver checks them. */
export interface WorkloadSpec {
  readonly id: WorkloadId
  readonly image?: WorkloadImage
  readonly [field: string]: unknown
}

/** What a driver says of its host, such as the features of its processor. Only drivers of the same kind know what it means. */
export type HostTraits = Readonly<Record<string, string>>

/** What a node may do with the workloads of one kind. */
export interface DriverCapabilities {
  /** Whether they answer the requests of clients. */
  readonly requests: boolean
  /** Whether they can be durable, so that they go on after a crash. A driver that says so has `durability`. */
  readonly durable: boolean
  /** Whether the program of a durable one can be replaced. */
  readonly upgrade: boolean
  /**
   * What `stop` does. A durable workload that stops `in-place` keeps its owner and its replicas, and has `setStopped`. One with `power-off`
   * gets the order `power-button` and ends, and its disks stay. @defaultValue `power-off` for a workload with that order
   */
  readonly stop?: 'in-place' | 'power-off'
  /** Whether only nodes of the trusted domain may send or start them. @defaultValue false */
  readonly trustedOnly?: boolean
}

/** A driver with which a node runs workloads of its kind (`NodeOptions.drivers`). */
export interface HostingDriver extends WorkloadDriver {
  readonly capabilities: DriverCapabilities
  /** The length of the largest image that another node may send for `run`. @defaultValue 0: the kind has no images */
  readonly maxImageBytes?: number
  /** Makes a workload, which does not run before its `start`. */
  run(spec: WorkloadSpec): Promise<HostedWorkload>
  target(): HostingTarget
  /**
   * Says how much memory the workload of a spec would take, which becomes its demand. The spec has no image yet. If this node cannot
   * run it, for example for lack of its definition, this throws the reason and `auto` goes on to the next node. With a `bridge`, the
   * workload and its copies go only to nodes that offer that.
   */
  inspect?(spec: WorkloadSpec): Promise<{ readonly memoryBytes: number; readonly hasDisks?: boolean; readonly bridge?: string | undefined }>
  /** The node calls it once, and tells the fleet the result. It never rejects. */
  describeHost?(): Promise<HostTraits>
  /** The node calls it once, before any start. `hostsOf` gives the traits of the other nodes that may get a workload one day. */
  useHosts?(hostsOf: (id: WorkloadId) => Promise<readonly HostTraits[]>): void
  /** Present with the capability `durable`. The node chooses the keepers, fences a former owner, and resumes the workloads. */
  readonly durability?: Durability
  /** Present if its workloads exist while they are off. The fleet then starts one only where its newest disks are. */
  readonly disks?: DiskStore<HostedWorkload>
  /** Present if the driver carries the frames of its workloads between nodes. The node calls it once, and closes the result. */
  openNetwork?(site: GuestNetworkSite): GuestNetwork
  /** Present if backups hold its workloads as archives of their disks. They do so only for machines. */
  readonly archives?: ArchiveStore
  /**
   * Returns the workloads that have outlived an earlier process of this node, untouched. The node then calls `resume` on those that
   * it still owns, which also cancels what is left of a migration. It calls `release` on those that have moved, and `close` on the others.
   */
  recover?(): Promise<readonly HostedWorkload[]>
  /** Deletes what it keeps of these workloads for their way back. The node calls it when they have ended, or their disks are deleted. */
  forgetBaselines?(workloads: readonly WorkloadId[]): Promise<void>
}

/** How the workloads of a driver are durable. */
export interface Durability {
  /** Opens the copies on this node. The node calls it once, when it first needs them, and closes the result. */
  open(site: DurabilitySite): Promise<ReplicaStore>
  /** The settings with which a workload that is off last ran on this node. Its next start has them again, unless it names others. */
  settingsOf?(id: WorkloadId): Promise<DurableSettings | undefined>
}

/** What a node gives to {@link Durability.open}. */
export interface DurabilitySite {
  readonly transport: MessageTransport
  readonly clock: Clock
  /** Makes the gate of one workload. */
  createGate(): OutputGate
}

/** What {@link ReplicaStore.create} gets beside the spec. */
export interface DurableStart {
  readonly settings: DurableSettings
  /** Takes the workload's name, and resolves to its first epoch. No copy may change before, since it may be that of another workload. */
  claim(): Promise<number>
}

/** The copies that one node has of a driver's durable workloads, its own and those of other owners. Each workload that it makes has `replica`. */
export interface ReplicaStore extends AsyncDisposable {
  /** @param only - Lets a store leave out all workloads of other names. */
  list(only?: WorkloadId): readonly StoredWorkload[]
  /** What the disk has of a workload, once all that it was given is written. */
  find(id: WorkloadId): Promise<StoredWorkload | undefined>
  /** The disk to which this node writes what another owner sends. */
  disk(id: WorkloadId): ReplicaDisk
  /** Whether a checkpoint that begins with this byte is for this store. The bytes from 224 on are free for the drivers of applications. */
  takes(firstByte: number | undefined): boolean
  /** Makes a new workload, and this node's copy of it. With `isCheckpoint`, the image of the spec is what `copy` has given. */
  create(spec: WorkloadSpec, start: DurableStart): Promise<HostedWorkload>
  /**
   * Makes a workload from this node's copy, to go on in a higher epoch. It does not run before its `start`.
   *
   * @param options - With `lacksAnswers` a later state has been lost, whose random values and keys must not be given out again.
   */
  boot(id: WorkloadId, epoch: number, options?: { readonly lacksAnswers?: boolean }): Promise<HostedWorkload>
  /** The target of a migration. When its `import` resolves, this node has a copy from which the workload can go on. */
  target(id: WorkloadId): Promise<HostingTarget>
  /** Records that a workload writes this node's copy from this epoch on. It precedes each `open` of the workload's replica. */
  own?(workload: HostedWorkload, epoch: number): Promise<void>
  /**
   * Shortens the pause of a migration in a group. An arriving workload then starts while its grant is activated, and its replica gets its
   * keepers while `own` is under way. Its `open` waits for both.
   */
  readonly overlapsArrival?: boolean
  /** Gives up this node's copy, if it has one. `isOwner` says that this node has owned the workload last. */
  retire(id: WorkloadId, isOwner: boolean): Promise<void>
  /** Gives `sink` the state of a workload that runs here, for a backup. */
  copy?(id: WorkloadId, sink: (bytes: StoredBytes) => Promise<void>, signal?: AbortSignal): Promise<void>
  /** Why this node could not boot its copy now. It changes nothing, and never rejects. */
  whyUnfit?(id: WorkloadId): Promise<string | undefined>
  /** Checks this node's copy while it is in use. It rejects if it cannot tell. Without it, the copies of a driver are never checked. */
  verify?(id: WorkloadId, check: CopyCheck): Promise<CopyVerdict>
  /**
   * Lists a copy without `content` and with this `damage`, until a checkpoint has replaced it. Its files stay. A workload that runs on it
   * must end as `failed`. Without this method, a bad copy is only reported.
   */
  markDamaged?(id: WorkloadId, damage: string): Promise<void>
}
