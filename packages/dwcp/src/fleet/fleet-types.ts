import type {
  Address,
  HostedWorkload,
  HostTraits,
  ImageStatus,
  MemberState,
  NetworkMode,
  NodeId,
  Quantiles,
  TrustDomain,
  WorkloadId,
  WorkloadImage,
} from '@dwcp/interface'
import type { MigrateOptions, MigrationPhase, MigrationProgress, MigrationReport } from '@dwcp/migration'
import type { ImageUpgradeOptions } from '../kinds/image-upgrade.js'
import type { UpgradedWorkload, UpgradeOptions } from '../programs/calls/upgrade-reports.js'
import type { DurableStatus } from '../workloads/durable-types.js'
import type { DiskFault, ReportedProblem } from '../workloads/health-types.js'
import type { StandbyStatus, WorkloadStatus, WorkloadStatusName } from '../workloads/workload-status.js'
import type { OffWorkloadStatus } from './disk-records.js'
import type { Feature } from './features.js'

/** What a node offers to workloads, or what a workload reserves. */
export interface NodeResources {
  /** CPU time in thousandths of a core. */
  readonly cpuMilli: number
  readonly memoryBytes: number
}

/** A node of the fleet, as this node sees it. */
export interface FleetMember {
  readonly id: NodeId
  /** Where it listens. Absent while that is not known. */
  readonly address?: Address
  readonly state: MemberState
  readonly isSelf: boolean
  /** Always true. Nodes and commands of 3.4.0 read it. */
  readonly gossips: boolean
  /** Its version and the commit of its build, such as `3.0.0+1a2b3c4d`. Absent if an application has bundled DWCP. */
  readonly version?: string
  /** The class of this node's link to it. It is `hybrid` until the link has been measured. Absent while there has been no link. */
  readonly mode?: NetworkMode
  /** Set if other nodes cannot dial it, so that it needs a relay. */
  readonly isHidden?: boolean
  readonly capacity?: NodeResources
  /** The capacity less the demands of its workloads. */
  readonly free?: NodeResources
  readonly labels: Readonly<Record<string, string>>
  /** The kinds of workloads that it runs. Absent for a node of a version that runs only WebAssembly programs. */
  readonly kinds?: readonly string[]
  /** What its drivers say of its host, by their kinds. Absent until they have said something. */
  readonly traits?: Readonly<Record<string, HostTraits>>
  /** The bridges that it offers to machines. Absent until it has said which, and if it runs no machines. A node of 3.4.0 has none. */
  readonly bridges?: readonly string[]
  /** Its trust domain. Absent without a trust store, and until this node has had a session with it. */
  readonly domain?: TrustDomain
  /** A draining node accepts no workloads. */
  readonly isDraining: boolean
  /** Present while a disk of it takes no writes. It then gets no workloads and no copies. */
  readonly disk?: DiskFault
  /** How far this node trusts it, from 0 to 1. A node that was proved to lie has 0. */
  readonly reputation: number
}

/** The nodes that are alike in these fields: how many they are, and the sums of their `capacity` and of what is `free`. */
export interface NodeTally
  extends Pick<FleetMember, 'state' | 'isDraining' | 'isHidden' | 'disk' | 'domain' | 'version' | 'capacity' | 'free'> {
  readonly count: number
}

/** What the operation `fleet` counts. */
export interface FleetCounts {
  readonly nodes: readonly NodeTally[]
  /** How many workloads have each status. */
  readonly workloads: Readonly<Record<string, number>>
}

/** A workload that runs somewhere in the fleet. */
export interface FleetWorkload {
  readonly id: WorkloadId
  /** Tells it from all other workloads of that name, from its creation to its end. A node of 3.4.0 does not tell that of a program. */
  readonly uid?: string
  readonly node: NodeId
  readonly status: WorkloadStatusName
  /** Grows with each migration. */
  readonly epoch: number
  readonly demand: NodeResources
  /** The migration that is in progress. `ackedBytes` of its encoded state have arrived. */
  readonly migration?: {
    readonly to: NodeId
    readonly phase: MigrationPhase
    readonly round: number
    readonly ackedBytes: number
  } & Partial<Pick<MigrationProgress, 'rawBytes' | 'pendingBytes'>>
  /** Present while its move is prepared. */
  readonly standby?: StandbyStatus
  /** The node from which it came last. */
  readonly from?: NodeId
  /** How safe it is, if it is durable and its node's version says so. `reason` says why it has failed, is held up or lacks copies, and `program` is a digest. */
  readonly durable?: Pick<DurableStatus, 'condition' | 'isAsleep' | 'keepers' | 'lastTrap' | 'stoppedBy' | 'wanted'> & {
    readonly reason?: string
    readonly program?: string
  }
  /** The kind of its driver. Absent for a WebAssembly program. */
  readonly kind?: string
  /** Set if it runs on when the process of its node ends. Its name then stays in use, also while that node is gone. */
  readonly outlivesNode?: boolean
  /** Present while it stands still, as a machine does that is paused or has crashed. */
  readonly condition?: NonNullable<HostedWorkload['condition']>
  /** Present for an image that has the option `restart`: how often its command was started again since it was last off. */
  readonly restarts?: number
  /** Present for a machine that has fallen back to emulation: why it does not run under KVM. */
  readonly whyEmulated?: string
  /** Present for a machine on a bridge: the name of that, and the machine's MAC address. */
  readonly bridge?: NonNullable<HostedWorkload['bridge']>
  /** Present while a change waits, as for the next start of a machine, with what it is. */
  readonly pending?: string
  /** Present for the machine of a container image. */
  readonly image?: ImageStatus
  /** Present for a machine whose definition has `ports`. */
  readonly network?: NonNullable<HostedWorkload['network']>
}

/** A workload as its node has published it. */
export type PublishedWorkload = Omit<FleetWorkload, 'status'> & { readonly status?: WorkloadStatusName | undefined }

/** A link that `from` has measured. Links that carry only gossip are not measured. */
export interface FleetLinkStatus {
  readonly from: NodeId
  readonly to: NodeId
  readonly mode: NetworkMode
  readonly rttMs?: number
  readonly bytesPerSecond?: number
  /** The forecast rate of the whole link for the next ten seconds. */
  readonly forecastBytesPerSecond?: Quantiles
}

/** Two nodes whose session goes through a relay. `from` is the one that has reported it. */
export interface RelayedLink {
  readonly from: NodeId
  readonly to: NodeId
  readonly relay: NodeId
}

/** Two live nodes of which `from` gets no session with `to`, neither directly nor through a relay. */
export interface UnreachablePair {
  readonly from: NodeId
  readonly to: NodeId
  /** The cause and the remedy, for people. */
  readonly reason: string
}

/** Says which list has changed, and for which node. Ask the fleet for the new state. */
export interface FleetChange {
  readonly kind: 'nodes' | 'workloads' | 'links'
  readonly node: NodeId
}

/** The node that `auto` has chosen, and why. */
export interface PlacementChoice {
  readonly node: NodeId
  /** The reason, as a sentence for people. */
  readonly reason: string
  /** The nodes that could not take the workload, each with the reason. */
  readonly refused: Readonly<Record<NodeId, string>>
}

/** The result of a migration. It has a `placement` if the target was `auto`. */
export interface NodeMigrationReport extends MigrationReport {
  readonly placement?: PlacementChoice
  /** Set if the workload was off. Only its disks have moved, and it is still off. */
  readonly isOff?: boolean
  /** How the workload stands still, such as `paused`. It has arrived in that condition. */
  readonly condition?: string
  /** Set if the source has died before it could report a move that has succeeded. Its times and byte counts are then 0, and it has no further details. */
  readonly isUnmeasured?: boolean
}

/** What each migration reports. Within a fleet of this version, the report also has the other fields of a {@link NodeMigrationReport}. */
export type FleetMigrationReport = Pick<
  NodeMigrationReport,
  | 'workload'
  | 'from'
  | 'to'
  | 'epoch'
  | 'totalMs'
  | 'pausedMs'
  | 'throttled'
  | 'rawBytes'
  | 'wireBytes'
  | 'reusedBytes'
  | 'placement'
  | 'isOff'
  | 'isUnmeasured'
  | 'condition'
  | 'prepared'
> & {
  /** Present if the move was only prepared. The workload is then still on `from`, in the same `epoch`, and was not paused. */
  readonly standby?: StandbyStatus
}

/** The options of `migrate` with which a move is only prepared. The later order has its own downtime. */
export interface PrepareOptions extends Pick<MigrateOptions, 'onProgress' | 'signal'> {
  readonly prepare: true
}

/** The options of a migration that any node of the fleet carries out. */
export type FleetMigrateOptions = Pick<MigrateOptions, 'downtimeMs' | 'exceedDowntime' | 'signal'> & {
  /** Only prepares the move, as `migrate` of a node does with it. @defaultValue false */
  readonly prepare?: boolean
}

/** The options of a command to the owner of a workload. */
export interface FleetOrderOptions {
  /** Ends the wait for another node, which may carry the command out all the same. */
  readonly signal?: AbortSignal
}

/** The options of `stop`. */
export interface StopOptions extends FleetOrderOptions {
  /** How long the guest of a machine gets to shut down before it is powered off, up to a day. @defaultValue 90000 */
  readonly timeoutMs?: number
}

/** What a node knows of its fleet. News of other nodes arrives by gossip, so it may be a moment old, and in a large group 30 s. */
export interface NodeFleet {
  /** Fleets of different names never merge. */
  readonly name: string
  /** All nodes, this one included, sorted by name, or `only` that one. Nodes that are gone stay listed for a while. */
  nodes(only?: NodeId): readonly FleetMember[]
  /** How many of those nodes are in each state. */
  nodeCounts(): Readonly<Record<MemberState, number>>
  /** The workloads of all nodes that are not gone, sorted by name. */
  workloads(): readonly FleetWorkload[]
  /** What the nodes that are listed as gone had when they were last heard. */
  workloadsOfGone?(): readonly Pick<FleetWorkload, 'id' | 'node'>[]
  /**
   * The workloads that are off, such as stopped machines, each with the node that has its newest disks. That node may be gone. One that
   * starts, stops or moves can also be in `workloads` for a moment, which then tells more.
   */
  off(): readonly OffWorkloadStatus[]
  /** Which nodes have snapshots of which machines. Those nodes may be gone. */
  snapshotHolders?(): readonly { readonly workload: WorkloadId; readonly node: NodeId }[]
  /** The measured links of all nodes that are not gone. */
  links(): readonly FleetLinkStatus[]
  /** The relayed links between neighbours in gossip and between nodes that work together, each once. A node reports up to 16. */
  relayed(): readonly RelayedLink[]
  /** The pairs of live nodes that have tried in vain to connect, each once. A node reports up to 16. */
  unreachable(): readonly UnreachablePair[]
  /** What the nodes that are not gone report of themselves, such as a workload that its owner cannot load. */
  reportedProblems?(): readonly (ReportedProblem & { readonly node: NodeId })[]
  /** Whether a node's version understands a feature. It is false for a node of which nothing is known. */
  supports(node: NodeId, feature: Feature): boolean
  /** Reports changes until the node closes. Rejects with the signal's reason. */
  changes(options?: { readonly signal?: AbortSignal }): AsyncIterable<FleetChange>
  /**
   * Moves a workload, on whichever node it runs. `to` is the name of a node, or `auto`.
   * @throws `ERR_CORE_DENIED` if that node does not trust this one, `ERR_CORE_NO_ANSWER`; otherwise as `migrate` of a node.
   */
  migrate(workload: WorkloadId, to: NodeId, options?: FleetMigrateOptions): Promise<FleetMigrationReport>
  /** The same as `stop` of a node. */
  stop(workload: WorkloadId, options?: StopOptions): Promise<void>
  /** The same as `start` of a node. */
  start(workload: WorkloadId, options?: FleetOrderOptions): Promise<void>
  /**
   * Ends a workload, on whichever node it runs. The state of a program is deleted; `stop` keeps it.
   * @throws `ERR_CORE_DENIED`, `ERR_CORE_NO_ANSWER`; otherwise as `end`
   * of a node.
   */
  end(workload: WorkloadId, options?: FleetOrderOptions & { readonly reason?: string }): Promise<void>
  /** Does `revive` of a node on the workload's owner. @throws as {@link NodeFleet.end} */
  revive(workload: WorkloadId, options?: FleetOrderOptions): Promise<WorkloadStatus>
  /** Does `upgrade` of a node on the workload's owner. The settings of `env` change together with the program. @throws as {@link NodeFleet.end} */
  upgrade(
    workload: WorkloadId,
    module: Uint8Array,
    options?: FleetOrderOptions & UpgradeOptions & { readonly env?: Readonly<Record<string, string>> },
  ): Promise<UpgradedWorkload>
  /**
   * Reboots the machine of a container image into a new version, with its volumes, and resolves when that is healthy. This node must run
   * machines too.
   *
   * @throws `ERR_MACHINE_UNHEALTHY` if the version was taken back; otherwise as {@link NodeFleet.end}
   */
  upgradeImage(
    workload: WorkloadId,
    image: Uint8Array | WorkloadImage,
    options?: FleetOrderOptions & ImageUpgradeOptions,
  ): Promise<WorkloadStatus>
  /** Tells the fleet whether this node is draining. It then accepts no workloads; those that it runs stay. `false` cancels a drain that is under way. */
  setDraining(isDraining: boolean): void
}

/** A workload, whether it runs, is off or is down. Only one that a node has loaded has all of the optional fields that apply to it. */
export interface WorkloadInfo
  extends Pick<FleetWorkload, 'id' | 'node' | 'status'>,
    Partial<Omit<FleetWorkload, 'id' | 'node' | 'status'>> {
  /** Whether only its disks are on `node`, as with a machine that was stopped. */
  readonly isOff: boolean
}
