import type { Group, GroupOwnership, Kv } from '@dwcp/acp'
import type { DirectCarrierKind, ListenOptions } from '@dwcp/amst'
import type { State } from '@dwcp/ass'
import type {
  Address,
  Clock,
  CredentialSource,
  HostedWorkload,
  LinkForecast,
  Logger,
  NetworkMode,
  NodeId,
  PeerTrust,
  PublishedPortStatus,
  TlsCredentials,
  TrafficClass,
  WorkloadId,
} from '@dwcp/interface'
import type { MigrateOptions, MigrationLimits, PrefetchOptions, PrefetchReport } from '@dwcp/migration'
import type { WorkloadClient } from '../connect-client.js'
import type { NodeExtensions } from '../extensions/node-extensions.js'
import type { FlagsStatus } from '../flags/flags-file.js'
import type {
  FleetMigrationReport,
  FleetOrderOptions,
  NodeFleet,
  NodeMigrationReport,
  NodeResources,
  PrepareOptions,
  StopOptions,
} from '../fleet/fleet-types.js'
import type { NodeRights } from '../fleet/rights.js'
import type { KindOptions } from '../kinds/kinds.js'
import type { ImageSpec, Runnable } from '../kinds/run-spec.js'
import type { LinkStatus } from '../links/link-monitor.js'
import type { LogLine, LogOptions } from '../logs/log-types.js'
import type { EffectOptions, ProgramClient } from '../programs/calls/program-types.js'
import type { UpgradedWorkload, UpgradeOptions } from '../programs/calls/upgrade-reports.js'
import type { Program } from '../programs/driver.js'
import type { NodeEnv } from '../programs/settings/env-types.js'
import type { NodeRules } from '../rulebook.js'
import type { RunOptions, StartedWorkload } from '../scheduling/run-options.js'
import type { WorkloadFigures } from '../workloads/figure-types.js'
import type { WorkloadStatus } from '../workloads/workload-status.js'
import type { DrainOptions, DrainReport } from './drain-types.js'
import type { NodeGroupOptions } from './node-group.js'
import type { NodeOperations } from './operation-types.js'

/** The options of a node: its name, its data directory, its address, its peers and its security. */
export interface NodeOptions extends KindOptions, EffectOptions {
  /** This node's lasting name, the same after each restart. */
  readonly id: NodeId
  /** The directory for the journal, durable workloads and baselines. Each node needs its own. It is created if it is missing. */
  readonly dataDirectory: string
  /**
   * Where the node listens. It admits nodes that join with a token only through `enroll`, as in
   * `async (request, binding) => (await enroll(directory, request, { binding })).bundle`.
   * @defaultValue 127.0.0.1, or 0.0.0.0 if `join` or `advertise` names another host; any free port: the one that it had last, where that
   * is free
   */
  readonly listen?: Pick<ListenOptions, 'host' | 'port' | 'addresses' | 'enroll'>
  /** The addresses of peers, as `host:port`. Other peers are learned when they connect. */
  readonly peers?: Readonly<Record<NodeId, Address | string>>
  /**
   * The addresses of nodes of a fleet, as `host:port`. One is enough to find all others. `startNode` waits up to 3 s for the fleet, and
   * the node goes on trying after that.
   */
  readonly join?: readonly (Address | string)[]
  /**
   * Where other nodes reach this one, as `host` or `host:port`. @defaultValue where it listens; for 0.0.0.0, this host's address in the
   * network of `join` or `peers`, or its only one
   */
  readonly advertise?: Address | string
  /**
   * Whether nodes and clients may reach hidden nodes through this one (docs/operating/add-a-node-behind-nat.md). It needs `tls`. A node
   * that is no relay can still be reached through relays itself.
   * @defaultValue true
   */
  readonly relay?: boolean
  /** What the demands of this node's workloads may add up to. @defaultValue the cores and the memory that this process may use */
  readonly capacity?: Partial<NodeResources>
  /** Describes the node to people and to `nodeLabels` of `run`, in at most 512 bytes. The label `region` names its region. */
  readonly labels?: Readonly<Record<string, string>>
  /** The name of the fleet. Fleets of different names never merge. @defaultValue the cluster of `trust`, or that of `group`, or 'dwcp' */
  readonly cluster?: string
  /** Forces the class of every link instead of measuring it. @defaultValue 'auto' */
  readonly mode?: NetworkMode | 'auto'
  /**
   * What may carry memory and other objects to peers of the trusted domain, best first (docs/machines/use-rdma.md). TCP does where none of
   * these works, and `[]` leaves everything to it. @defaultValue ['shared-memory', 'rdma']
   */
  readonly carriers?: readonly DirectCarrierKind[]
  /** The path of the flags file (JSON), which is read again when it changes. */
  readonly flags?: string
  /**
   * The credentials for mutual TLS 1.3. An identity (`openIdentity`) of this node's name also provides each new certificate.
   * @defaultValue a key that is made once for each user, so that only this user's nodes and clients get in, on loopback
   */
  readonly tls?: TlsCredentials | CredentialSource
  /**
   * Decides which peers may connect (`openTrustStore`). Links end when their peer is revoked. @defaultValue everyone whom the
   * authorities vouch for
   */
  readonly trust?: PeerTrust
  /**
   * The directory of this node's identity and trust store (@dwcp/security), which are then kept up to date over its links: members and
   * revocations spread to the other nodes, and the peer that has the authority renews the certificate. That peer may be this node.
   * @defaultValue both are left to the operator
   */
  readonly membership?: string
  /** Whether to connect without TLS, which lets every user of this host in. Both ends must allow it; `true` holds for loopback only. */
  readonly plaintext?: boolean | 'trusted-network'
  /**
   * `'require'` allows only the key exchange X25519MLKEM768 with peers and clients. It needs `tls`, and OpenSSL 3.5 at both ends.
   * @defaultValue that exchange is used if both ends have it, and a classical one otherwise
   */
  readonly postQuantum?: 'require'
  /**
   * How the packing of each batch of memory is chosen. `learned` takes the one that is expected to arrive first at the last measured
   * rate of the link; `profile` goes by the link's class alone (docs/internals/decisions/009-choosing-codecs.md). @defaultValue 'learned'
   */
  readonly encodingChoice?: 'learned' | 'profile'
  /**
   * How many baselines of other workloads may serve a workload that arrives for the first time, 16 at most: machines made from one
   * image have much in common. Both ends must set this. Do not use it where workloads of strangers share a node (@dwcp/hde says why).
   * @defaultValue 0
   */
  readonly sharedBaselines?: number
  /** How many bytes of baselines are kept in memory. A larger one is only stored, and is read when it is needed. @defaultValue 1 GiB */
  readonly baselineBytes?: number
  /**
   * How many bytes of baselines of earlier workloads are kept in `dataDirectory`. A workload that comes back, even after a restart,
   * then brings only what has changed since. 0 keeps them in memory only. The baseline files of machines get as much again.
   * @defaultValue 4 GiB, and 16 GiB for those files
   */
  readonly baselineStoreBytes?: number
  /** How fast the copies of durable workloads are verified in the background, and snapshots too. With 0 they are not. @defaultValue 8 MiB */
  readonly verifyBytesPerSecond?: number
  /** How many bytes of the eventual shared state one node may write. Give all nodes the same. @defaultValue 64 MiB */
  readonly stateBytes?: number
  /**
   * Makes the node a member of a replicated group, which keeps one log and a key-value store (docs/internals/consensus.md,
   * docs/operating/use-the-store.md). Under Raft its members must be of the trusted domain, under PBFT they need not
   * (docs/operating/tolerate-untrusted-members.md). Without `trust`, everyone who can connect is of that domain. @defaultValue none
   */
  readonly group?: NodeGroupOptions
  /** Says which peers have a right. @defaultValue as in docs/reference/node-operations.md */
  readonly rights?: NodeRights
  /**
   * Lets the command `dwcp` reach this node, with `--dir` and the data directory. It opens the socket `control.sock` there, through which
   * this process's user may do everything with the node. @defaultValue false
   */
  readonly control?: boolean
  readonly limits?: Partial<MigrationLimits>
  readonly clock?: Clock
  readonly logger?: Logger
  /** Ends a start that waits for free space on the disk. It has no effect on a node that has started. */
  readonly signal?: AbortSignal
  /** Called once if the start has to wait for free space on the disk. @defaultValue a warning in the log */
  readonly onDiskFull?: (error: unknown) => void
}

/** Says what has changed on a node. Ask the node for the new state. */
export type NodeChange =
  | { readonly kind: 'workload'; readonly workload: WorkloadId }
  | { readonly kind: 'link'; readonly peer: NodeId }
  | { readonly kind: 'flags'; readonly status: FlagsStatus }

/** A program that is on a node. */
export interface NodeWorkload extends Program, Movable, Pick<HostedWorkload, 'outline' | 'sleep'> {}

/** What a node adds to each of its workloads. */
export interface Movable {
  /** The same as `migrate` of its node. */
  migrate(to: NodeId | Address, options?: MigrateOptions): Promise<NodeMigrationReport>
}

/** A node. It runs workloads, moves them to other nodes and accepts workloads from them. */
export interface DwcpNode extends ProgramClient, NodeExtensions, AsyncDisposable {
  readonly id: NodeId
  readonly address: Address
  /** The nodes, workloads and links of the whole fleet. */
  readonly fleet: NodeFleet
  /** All that the command and the dashboard can ask of this node, including its health. */
  readonly operations: NodeOperations
  /** The settings and secrets of classes (docs/classes/configure-a-class.md). */
  readonly env: NodeEnv
  /** What the administrators of its group have declared about tenants and residence (docs/operating/add-tenants.md). */
  readonly rules: NodeRules
  /** A store for the application that all nodes of the fleet share (docs/operating/share-state.md). */
  readonly state: State
  /** The group that this node is a member of. @throws `ERR_CORE_NO_GROUP` */
  readonly group: Group
  /** Which node runs which workload, as the group has agreed. @throws `ERR_CORE_NO_GROUP` */
  readonly ownership: GroupOwnership
  /** The group's key-value store. Resolves when this member has caught up, for which it needs a majority. @throws `ERR_CORE_NO_GROUP` */
  readonly kv: Promise<Kv>
  /**
   * Runs a program, given as the bytes of its module, or a workload of another kind, under a name that no other workload has.
   * @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_CORE_UNSUPPORTED`, `ERR_OWNERSHIP_EPOCH`, `ERR_CORE_NO_ROOM`; with `on` also `ERR_CORE_UNKNOWN_NODE`,
   * `ERR_CORE_DENIED` and `ERR_CORE_NO_ANSWER`; with `durable` also `ERR_CORE_OTHER_PROGRAM` and `ERR_CORE_NO_GROUP`.
   */
  run(what: Runnable | ImageSpec, options?: RunOptions): Promise<StartedWorkload>
  /** The workload of that name, while it is on this node and if it is of that kind. */
  workload(id: WorkloadId, kind: string): (HostedWorkload & Movable) | undefined
  /** The program of that name, while it is on this node. */
  workload(id: WorkloadId): NodeWorkload | undefined
  /**
   * Only prepares the move of a machine that runs here, and resolves when `to` has its memory. That standby is kept current for
   * `limits.standbyMs`, and a `migrate` to that node then only switches over (docs/machines/move-a-machine.md).
   * @throws `ERR_MIGRATION_UNSUPPORTED` for other workloads, `ERR_MACHINE_STATE` while it stands still or is busy; otherwise as a move.
   */
  migrate(workload: WorkloadId, to: NodeId | Address, options: PrepareOptions): Promise<FleetMigrationReport>
  /**
   * Moves a workload that runs here. `to` is a peer's name or address, or `auto` for the best other node of the fleet.
   * @throws `ERR_CORE_UNKNOWN_WORKLOAD`, `ERR_CORE_NO_ROOM`; otherwise as `migrate` of @dwcp/migration.
   */
  migrate(workload: WorkloadId, to: NodeId | Address, options?: MigrateOptions): Promise<NodeMigrationReport>
  /** Sends a request to a workload, wherever it runs. It promises and throws what `request` of a client does. */
  readonly request: WorkloadClient['request']
  /**
   * Gives a peer a baseline of a workload that runs here, so that a migration to it sends only what has changed since. It takes only
   * the share of the link that other traffic is forecast to leave. @throws `ERR_CORE_UNKNOWN_WORKLOAD`; otherwise as `prefetch` of @dwcp/migration.
   */
  prefetch(workload: WorkloadId, to: NodeId | Address, options?: PrefetchOptions): Promise<PrefetchReport>
  /**
   * Stops a durable program or shuts a machine down, on whichever node it runs. Its state, disks and replicas are kept, and it stays
   * stopped until `start`, also through restarts and failovers.
   * @throws `ERR_CORE_UNSUPPORTED` if a program is not durable; `ERR_CORE_UNKNOWN_WORKLOAD`, `ERR_MIGRATION_IN_PROGRESS`, `ERR_CORE_OLDER_NODE`
   */
  stop(workload: WorkloadId, options?: StopOptions): Promise<void>
  /**
   * Starts a stopped program or machine again, with its state. It does nothing if that runs already; `run` makes a new workload.
   * @throws `ERR_CORE_UNKNOWN_WORKLOAD`; `ERR_CORE_STOPPED` while its spec says `stopped`
   */
  start(workload: WorkloadId, options?: FleetOrderOptions): Promise<void>
  /**
   * Ends a workload that is here, and **deletes the state of a program** with all its replicas; `stop` keeps it. A machine is powered off,
   * and keeps its disks. The name is free again.
   */
  end(workload: WorkloadId, reason?: string): Promise<void>
  /**
   * Restarts a durable workload of this node from its state before a trap, without the requests that the failed slice was shown.
   * @throws `ERR_CORE_UNKNOWN_WORKLOAD`, `ERR_CORE_NOT_DURABLE`, `ERR_MIGRATION_IN_PROGRESS`, `ERR_WORKLOAD_STATE` if it has not failed.
   */
  revive(workload: WorkloadId): Promise<WorkloadStatus>
  /**
   * Replaces the program of a durable workload of this node. If that fails, the old program goes on.
   * @throws `ERR_MIGRATION_UNSUPPORTED`, `ERR_WORKLOAD_TRAPPED`; otherwise as `revive`.
   */
  upgrade(workload: WorkloadId, module: Uint8Array, options?: UpgradeOptions): Promise<UpgradedWorkload>
  /**
   * Moves this node's workloads to the best other nodes, and then the copies that it keeps for others. The report says what could not
   * move. The node accepts no workloads until `fleet.setDraining(false)` or its next start.
   * @throws `ERR_CORE_CLOSED`, `signal.reason`.
   */
  drain(options?: DrainOptions): Promise<DrainReport>
  /** The lines that a program has logged on any node, oldest first. @throws `ERR_CORE_UNKNOWN_WORKLOAD`, `signal.reason` */
  logs(workload: WorkloadId, options?: LogOptions): AsyncIterable<LogLine>
  /** @param only - Leaves out all workloads of other names. */
  workloads(only?: WorkloadId): readonly WorkloadStatus[]
  /** The calls, memory and processor time of each workload that runs here. The operation `figures` asks the owner of any workload. */
  figures(): readonly WorkloadFigures[]
  /** The ports that this node publishes for machines, wherever they run, and how many of their connections pass through it. */
  publishedPorts(): readonly PublishedPortStatus[]
  /** The links to all peers and clients, or only the one to `peer`. */
  links(peer?: NodeId): readonly LinkStatus[]
  /**
   * Gives the link to a peer a class in place of the node's `mode`, until the node closes. With `auto` it is measured. This holds for what
   * this node sends, and `links` shows it.
   */
  setLinkMode(peer: NodeId, mode: NetworkMode | 'auto'): void
  /** Forecasts the link to a peer, and the share of it that one class of traffic will get. */
  forecast(peer: NodeId, options: { readonly horizonMs: number; readonly class?: TrafficClass }): LinkForecast
  flags(): FlagsStatus
  changes(options?: { readonly signal?: AbortSignal }): AsyncIterable<NodeChange>
  /**
   * Closes the node. Durable workloads resume at its next start, or fail over to a replica. Machines, and whatever else outlives its node, run on and
   * are adopted at its next start. The others end, unless `drain` has moved them.
   */
  close(): Promise<void>
}
