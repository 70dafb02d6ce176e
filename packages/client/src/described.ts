// This file is generated from the table of operations: `npm test -- scripts/api-client -u` writes it again.

/** The address of a node: a host name or an IP address, and a TCP port. */
// biome-ignore format: it is generated
export interface Address {
  readonly host: string
  readonly port: number
}

/** A configuration as plain data, for the log, snapshots and messages. All lists are sorted, so equal configurations have equal states. */
// biome-ignore format: it is generated
export interface ConfigurationState {
  readonly incoming: ReadonlyArray<string>
  readonly outgoing: ReadonlyArray<string>
  readonly learners: ReadonlyArray<string>
  readonly learnersNext: ReadonlyArray<string>
  readonly leavesItself: boolean
}

/** One file system of a node's directory. Its figures are absent until they have been measured. */
// biome-ignore format: it is generated
export interface DiskStatus {
  readonly directory: string
  readonly freeBytes?: number
  readonly sizeBytes?: number
  /** How long the last sync of one byte has taken, or the present one if that is longer. */ readonly syncMs?: number
  readonly fault?: "failed" | "full"
}

/** An entry of `doors` in the result of the operation `status`. */
// biome-ignore format: it is generated
export interface DoorStatus {
  readonly workload: string
  /** The ports that lead to the workload. With a `problem`, the node could not listen there, and tries again. */ readonly ports: ReadonlyArray<{ readonly host: string; readonly port: number; readonly guestPort: number; readonly problem?: string; readonly isContested?: boolean }>
  /** The TCP connections of the workload that pass through this node, and end with it. */ readonly connections: number
}

/** How far a drain has come. */
// biome-ignore format: it is generated
export interface DrainProgress {
  /** How many workloads are to move, including those in `moved` and `stayed`. */ readonly total: number
  readonly moving: ReadonlyArray<{ readonly workload: string; readonly to: string; readonly phase: "copying" | "done" | "preparing" | "settling" | "starting" | "stopped" | "transferring"; readonly ackedBytes: number }>
  /** The workloads that have moved. Those with `isOff` were off, and still are. */ readonly moved: ReadonlyArray<{ readonly workload: string; readonly to: string; readonly pausedMs: number; readonly throttled?: { readonly stops: number; readonly totalMs: number }; readonly isOff?: boolean }>
  /** Present with `prepare`: the machines that have a standby now. */ readonly prepared?: ReadonlyArray<{ readonly workload: string; readonly standby: { readonly to: string; readonly state: "copying" | "ready" | "waiting"; readonly memoryBytes: number; readonly wireBytes: number; readonly bytesPerSecond: number; readonly endsMs?: number } }>
  /** Present with `prepare`: the running machines that have got none. A drain moves them in the ordinary way, if it can. */ readonly unprepared?: ReadonlyArray<{ readonly workload: string; readonly reason: string }>
  /** The workloads that could not move. Durable ones stay on this disk when the node closes, as do machines; the others end then. */ readonly stayed: ReadonlyArray<{ readonly workload: string; readonly isDurable: boolean; readonly reason: string }>
  /** The machines whose new host has failed them, and that were booted anew on this node. Their memory is lost. Absent if there are none. */ readonly rebooted?: ReadonlyArray<string>
  /** The workloads of other nodes that still count on a copy on this disk. */ readonly copies: ReadonlyArray<string>
  /** The workloads that have lost their copy on this disk, and have got none in its place. Absent if there are none. */ readonly degraded?: ReadonlyArray<string>
  /** The machines of which snapshots are left on this disk, if there are any. A drain with `only` or `shutdownTimeoutMs` does not check for them. */ readonly snapshots?: ReadonlyArray<string>
  /** Present with `shutdownTimeoutMs`: what has become of each machine that has not moved. One is `left` if its move cannot be settled. */ readonly shutDown?: ReadonlyArray<{ readonly workload: string; readonly outcome: "left" | "plug pulled" | "shut down" }>
  /** The machines with open connections through this node, if there are any. Those end when the node closes. */ readonly doors?: ReadonlyArray<{ readonly workload: string; readonly ports: ReadonlyArray<{ readonly host: string; readonly port: number; readonly guestPort: number; readonly problem?: string; readonly isContested?: boolean }>; readonly connections: number }>
}

/** The result of a drain. No workload needs the node any more if `stayed` and `copies` are empty, but its group may need its vote. */
// biome-ignore format: it is generated
export interface DrainReport {
  /** The workloads that have moved. Those with `isOff` were off, and still are. */ readonly moved: ReadonlyArray<{ readonly workload: string; readonly to: string; readonly pausedMs: number; readonly throttled?: { readonly stops: number; readonly totalMs: number }; readonly isOff?: boolean }>
  /** Present with `prepare`: the machines that have a standby now. */ readonly prepared?: ReadonlyArray<{ readonly workload: string; readonly standby: { readonly to: string; readonly state: "copying" | "ready" | "waiting"; readonly memoryBytes: number; readonly wireBytes: number; readonly bytesPerSecond: number; readonly endsMs?: number } }>
  /** Present with `prepare`: the running machines that have got none. A drain moves them in the ordinary way, if it can. */ readonly unprepared?: ReadonlyArray<{ readonly workload: string; readonly reason: string }>
  /** The workloads that could not move. Durable ones stay on this disk when the node closes, as do machines; the others end then. */ readonly stayed: ReadonlyArray<{ readonly workload: string; readonly isDurable: boolean; readonly reason: string }>
  /** The machines whose new host has failed them, and that were booted anew on this node. Their memory is lost. Absent if there are none. */ readonly rebooted?: ReadonlyArray<string>
  /** The workloads of other nodes that still count on a copy on this disk. */ readonly copies: ReadonlyArray<string>
  /** The workloads that have lost their copy on this disk, and have got none in its place. Absent if there are none. */ readonly degraded?: ReadonlyArray<string>
  /** The machines of which snapshots are left on this disk, if there are any. A drain with `only` or `shutdownTimeoutMs` does not check for them. */ readonly snapshots?: ReadonlyArray<string>
  /** Present with `shutdownTimeoutMs`: what has become of each machine that has not moved. One is `left` if its move cannot be settled. */ readonly shutDown?: ReadonlyArray<{ readonly workload: string; readonly outcome: "left" | "plug pulled" | "shut down" }>
  /** The machines with open connections through this node, if there are any. Those end when the node closes. */ readonly doors?: ReadonlyArray<{ readonly workload: string; readonly ports: ReadonlyArray<{ readonly host: string; readonly port: number; readonly guestPort: number; readonly problem?: string; readonly isContested?: boolean }>; readonly connections: number }>
}

/** The result of a call with `dryRun` to an operation that has a `preview`. */
// biome-ignore format: it is generated
export interface DryRun {
  readonly isDryRun: true
  /** One sentence for each thing that the call would do. */ readonly effects: ReadonlyArray<string>
  /** Present if the operation takes it as an argument. It then refuses if what the dry run has found has changed. */ readonly basis?: string
}

/** How safe a durable workload is, as its owner sees it. */
// biome-ignore format: it is generated
export interface DurableStatus {
  /** - `recovering`: it is being read from the disk, or waits until it is certain that this node owns it. - `short of copies`: it has fewer keepers than it wants. - `held up`: its answers wait, because the disk is full or has failed, or for a missing keeper that it may not do without. - `failed`: its program has trapped, its state could not be read, an older version has used its name, or it waits for a keeper. The state stays until it is revived or ended. */ readonly condition: "failed" | "held up" | "recovering" | "running" | "short of copies"
  /** Present while it has `failed` only because another keeper may have a newer copy. It goes on by itself, and cannot be revived. */ readonly waitsForKeeper?: true
  /** Present while it has `failed` because its only copy is missing or damaged on its owner, a member of a group. It is then `lost`. */ readonly isCopyLost?: true
  /** Present while it sleeps, and so takes no thread and no memory. A call, a timer or the result of an effect wakes it. */ readonly isAsleep?: true
  /** Present while its program is stopped, by an order or by its spec. `condition` then still tells of its state and its copies. */ readonly stoppedBy?: "order" | "spec"
  /** The last trap of its present program on this node, also if it was revived since. */ readonly lastTrap?: string
  /** The nodes whose disks have all that it has answered. The owner is one of them, unless its copy is lost. */ readonly keepers: ReadonlyArray<string>
  /** How many keepers it should have. */ readonly wanted: number
  /** The inputs that not all keepers have synced yet. Their answers wait. */ readonly unsafeBytes: number
  readonly checkpointAgeMs: number
}

/** A change of the flags of a whole fleet. */
// biome-ignore format: it is generated
export interface FlagOrder {
  /** When it was given, in milliseconds since 1970, but higher than that of each order that its node knew. */ readonly serial: number
  /** The node on which it was given. */ readonly node: string
  /** Who gave it, unless that was the node's own user. */ readonly by?: string
  readonly reason?: string
  readonly flags: { readonly enableV3Transport?: boolean; readonly enableV3Compression?: boolean; readonly enableV3Prediction?: boolean; readonly enableV3StateSync?: boolean; readonly enableV3Consensus?: boolean; readonly enableV3Placement?: boolean; readonly v3RolloutPercentage?: number; readonly forceV1Mode?: boolean }
}

/** The flags in force, and where they come from. */
// biome-ignore format: it is generated
export interface FlagsStatus {
  readonly flags: { readonly enableV3Transport: boolean; readonly enableV3Compression: boolean; readonly enableV3Prediction: boolean; readonly enableV3StateSync: boolean; readonly enableV3Consensus: boolean; readonly enableV3Placement: boolean; readonly v3RolloutPercentage: number; readonly forceV1Mode: boolean }
  /** The file that the flags come from; undefined if there is none. */ readonly path?: string
  /** Why the present file is not used. The last valid flags stay in force. */ readonly error?: string
  /** The flags that are set for the whole fleet, and override those of the file. Absent if the fleet has never set any. */ readonly fleet?: { readonly enableV3Transport?: boolean; readonly enableV3Compression?: boolean; readonly enableV3Prediction?: boolean; readonly enableV3StateSync?: boolean; readonly enableV3Consensus?: boolean; readonly enableV3Placement?: boolean; readonly v3RolloutPercentage?: number; readonly forceV1Mode?: boolean }
}

/** A link that `from` has measured. Links that carry only gossip are not measured. */
// biome-ignore format: it is generated
export interface FleetLinkStatus {
  readonly from: string
  readonly to: string
  readonly mode: "datacenter" | "hybrid" | "internet"
  readonly rttMs?: number
  readonly bytesPerSecond?: number
  /** The forecast rate of the whole link for the next ten seconds. */ readonly forecastBytesPerSecond?: { readonly p10: number; readonly p50: number; readonly p90: number }
}

/** A node of the fleet, as this node sees it. */
// biome-ignore format: it is generated
export interface FleetMember {
  readonly id: string
  /** Where it listens. Absent while that is not known. */ readonly address?: Address
  readonly state: "alive" | "gone" | "suspect"
  readonly isSelf: boolean
  /** Always true. Nodes and commands of 3.4.0 read it. */ readonly gossips: boolean
  /** Its version and the commit of its build, such as `3.0.0+1a2b3c4d`. Absent if an application has bundled DWCP. */ readonly version?: string
  /** The class of this node's link to it. It is `hybrid` until the link has been measured. Absent while there has been no link. */ readonly mode?: "datacenter" | "hybrid" | "internet"
  /** Set if other nodes cannot dial it, so that it needs a relay. */ readonly isHidden?: boolean
  readonly capacity?: { readonly cpuMilli: number; readonly memoryBytes: number }
  /** The capacity less the demands of its workloads. */ readonly free?: { readonly cpuMilli: number; readonly memoryBytes: number }
  readonly labels: Readonly<Record<string, string>>
  /** The kinds of workloads that it runs. Absent for a node of a version that runs only WebAssembly programs. */ readonly kinds?: ReadonlyArray<string>
  /** What its drivers say of its host, by their kinds. Absent until they have said something. */ readonly traits?: Readonly<Record<string, Readonly<Record<string, string>>>>
  /** The bridges that it offers to machines. Absent until it has said which, and if it runs no machines. A node of 3.4.0 has none. */ readonly bridges?: ReadonlyArray<string>
  /** Its trust domain. Absent without a trust store, and until this node has had a session with it. */ readonly domain?: "trusted" | "untrusted"
  /** A draining node accepts no workloads. */ readonly isDraining: boolean
  /** Present while a disk of it takes no writes. It then gets no workloads and no copies. */ readonly disk?: "failed" | "full"
  /** How far this node trusts it, from 0 to 1. A node that was proved to lie has 0. */ readonly reputation: number
}

/** A workload that runs somewhere in the fleet. */
// biome-ignore format: it is generated
export interface FleetWorkload {
  readonly id: string
  /** Tells it from all other workloads of that name, from its creation to its end. A node of 3.4.0 does not tell that of a program. */ readonly uid?: string
  readonly node: string
  readonly status: WorkloadStatusName
  /** Grows with each migration. */ readonly epoch: number
  readonly demand: { readonly cpuMilli: number; readonly memoryBytes: number }
  /** The migration that is in progress. `ackedBytes` of its encoded state have arrived. */ readonly migration?: { readonly to: string; readonly phase: "copying" | "done" | "preparing" | "settling" | "starting" | "stopped" | "transferring"; readonly round: number; readonly ackedBytes: number; readonly rawBytes?: number; readonly pendingBytes?: number }
  /** Present while its move is prepared. */ readonly standby?: { readonly to: string; readonly state: "copying" | "ready" | "waiting"; readonly memoryBytes: number; readonly wireBytes: number; readonly bytesPerSecond: number; readonly endsMs?: number }
  /** The node from which it came last. */ readonly from?: string
  /** How safe it is, if it is durable and its node's version says so. `reason` says why it has failed, is held up or lacks copies, and `program` is a digest. */ readonly durable?: { readonly condition: "failed" | "held up" | "recovering" | "running" | "short of copies"; readonly isAsleep?: true; readonly keepers: ReadonlyArray<string>; readonly lastTrap?: string; readonly stoppedBy?: "order" | "spec"; readonly wanted: number; readonly reason?: string; readonly program?: string }
  /** The kind of its driver. Absent for a WebAssembly program. */ readonly kind?: string
  /** Set if it runs on when the process of its node ends. Its name then stays in use, also while that node is gone. */ readonly outlivesNode?: boolean
  /** Present while it stands still, as a machine does that is paused or has crashed. */ readonly condition?: { readonly name: string; readonly problem?: string }
  /** Present for an image that has the option `restart`: how often its command was started again since it was last off. */ readonly restarts?: number
  /** Present for a machine that has fallen back to emulation: why it does not run under KVM. */ readonly whyEmulated?: string
  /** Present for a machine on a bridge: the name of that, and the machine's MAC address. */ readonly bridge?: { readonly name: string; readonly mac: string }
  /** Present while a change waits, as for the next start of a machine, with what it is. */ readonly pending?: string
  /** Present for the machine of a container image. */ readonly image?: ImageStatus
  /** Present for a machine whose definition has `ports`. */ readonly network?: { readonly run: string; readonly ports: ReadonlyArray<string>; readonly definition: string }
}

/** The versions and the volumes of the machine of a container image. An ID is the SHA-256 of an image's configuration, as in Docker. */
// biome-ignore format: it is generated
export interface ImageStatus {
  /** The version that has passed its health gate last. It runs, unless another is on trial. */ readonly id: string
  /** The text that was given with that version. */ readonly label?: string
  /** The version that is on trial, or will be at the next boot. */ readonly trialId?: string
  /** The version that `revert` goes back to. */ readonly formerId?: string
  /** Present if the last new version was taken back. */ readonly failure?: { readonly id: string; readonly reason: string }
  /** `disk` is the number by which `grow-disk` knows a volume. `path` is empty if the version that runs does not mount it. */ readonly volumes: ReadonlyArray<{ readonly name: string; readonly path: string; readonly disk: number; readonly sizeBytes: number }>
}

/** An order that goes on without its caller, or an incident (docs/operating/follow-jobs.md). */
// biome-ignore format: it is generated
export interface Job {
  readonly id: string
  readonly kind: JobKind
  readonly state: JobState
  /** The node that carries it out. For a failover that is the new owner, and for a loss the node that had the workload. */ readonly node: string
  readonly workload?: string
  /** The operation that has ordered it. An incident has none. */ readonly operation?: string
  /** The arguments that name things, such as `to`. A failover has `from` and `to`. */ readonly args: Readonly<Record<string, unknown>>
  /** Who has ordered it, as the audit log names them. Absent for the node's own user. */ readonly user?: string
  readonly key?: string
  /** In ms since 1970. */ readonly startedMs: number
  readonly endedMs?: number
  /** The last event of its operation, while it runs. */ readonly progress?: Readonly<Record<string, unknown>>
  /** The result of its operation, if it has succeeded. */ readonly result?: Readonly<Record<string, unknown>>
  /** Why it has not succeeded. */ readonly error?: { readonly code: string; readonly message: string }
}

/** What a job does. A `failover` and a `loss` are incidents: nobody has ordered them, and they are recorded as ended. */
// biome-ignore format: it is generated
export type JobKind = "backup" | "clone" | "drain" | "failover" | "loss" | "move" | "restore" | "snapshot"

/** How a job does. `interrupted` says that a node has died or stopped answering, and that nobody can prove how far the job has come. It is the only end that can still change, if that node comes back with the outcome. */
// biome-ignore format: it is generated
export type JobState = "cancelled" | "failed" | "interrupted" | "running" | "succeeded"

/** How much of a domain has been sent. */
// biome-ignore format: it is generated
export interface LibvirtProgress {
  /** Memory, before and after it was encoded. Pages of zeros are not counted. */ readonly rawBytes: number
  readonly wireBytes: number
  /** What QEMU has written to the disks of the target. It is sent as it is. */ readonly diskBytes: number
}

/** What was carried for a domain. Only libvirt knows whether it runs on the target, and how long it stood still. */
// biome-ignore format: it is generated
export interface LibvirtReport {
  readonly domain: string
  readonly from: string
  readonly to: string
  readonly digest: `blake3:${string}` | `blocks-xxh3-128:${string}` | `pages-xxh3-128:${string}` | `sha-256:${string}` | `xxh3-128:${string}`
  readonly encoding: { readonly rawBytes: number; readonly wireBytes: number; readonly pages: { readonly full: number; readonly zero: number; readonly unchanged: number; readonly duplicate: number; readonly delta: number }; readonly payloadBytes: { readonly delta: number; readonly raw: number; readonly lz4: number; readonly zstd: number } }
  /** Memory, before and after it was encoded. Pages of zeros are not counted. */ readonly rawBytes: number
  readonly wireBytes: number
  /** What QEMU has written to the disks of the target. It is sent as it is. */ readonly diskBytes: number
}

/** The sockets for one migration: `--migrateuri` and `--disks-uri` of `virsh migrate`. */
// biome-ignore format: it is generated
export interface LibvirtSockets {
  readonly memory: string
  readonly disks: string
  /** The target's directory of sockets. libvirt uses one path on both hosts, so it must be that of the two sockets. */ readonly targetDirectory: string
}

/** What is known of the link to one peer. */
// biome-ignore format: it is generated
export interface LinkStatus {
  readonly peer: string
  readonly up: boolean
  readonly mode: "datacenter" | "hybrid" | "internet"
  /** Whether the class comes from `mode` or `setLinkMode`, and not from a measurement. */ readonly forced: boolean
  /** Smoothed over the last 10 samples; undefined while unmeasured. */ readonly rttMs?: number
  readonly bytesPerSecond?: number
  readonly samples: number
  readonly security?: "plaintext" | "tls1.3"
  /** The group of the key exchange, if this end knows it. */ readonly keyExchange?: string
  readonly streams?: number
  /** What carries objects, while the link is up. */ readonly carrier?: "rdma" | "shared-memory" | "tcp"
  /** Why a carrier that this node allows for the peer is not used. */ readonly carrierProblems?: { readonly "shared-memory"?: string; readonly rdma?: string }
}

/** How far a migration has come. */
// biome-ignore format: it is generated
export interface MigrationProgress {
  readonly phase: "copying" | "done" | "preparing" | "settling" | "starting" | "stopped" | "transferring"
  /** The number of the current round, counted from 1. */ readonly round: number
  /** State sent in all rounds so far, before it was encoded. */ readonly rawBytes: number
  readonly roundRawBytes: number
  /** Encoded state of all rounds so far. `ackedBytes` of it have arrived. */ readonly wireBytes: number
  readonly ackedBytes: number
  /** An estimate of the state that has yet to be sent, before it is encoded, if the driver has one. */ readonly pendingBytes?: number
}

/** The result of a migration. It has a `placement` if the target was `auto`. */
// biome-ignore format: it is generated
export interface NodeMigrationReport {
  readonly placement?: { readonly node: string; readonly reason: string; readonly refused: Readonly<Record<string, string>> }
  /** Set if the workload was off. Only its disks have moved, and it is still off. */ readonly isOff?: boolean
  /** How the workload stands still, such as `paused`. It has arrived in that condition. */ readonly condition?: string
  /** Set if the source has died before it could report a move that has succeeded. Its times and byte counts are then 0, and it has no further details. */ readonly isUnmeasured?: boolean
  readonly workload: string
  readonly from: string
  readonly to: string
  readonly epoch: number
  readonly digest: `blake3:${string}` | `blocks-xxh3-128:${string}` | `pages-xxh3-128:${string}` | `sha-256:${string}` | `xxh3-128:${string}`
  readonly totalMs: number
  /** The time from the stop until the source learned that the workload runs on the target. Users wait no longer than this. */ readonly pausedMs: number
  /** The parts of `pausedMs`: until the last round was queued; until ownership had moved (transfer of the last bytes, verification, journals); until the source learned that the target runs the workload. */ readonly pause: { readonly lastRoundMs: number; readonly transferMs: number; readonly startMs: number }
  /** How often a virtual machine was stopped before that pause, so that it changed less, and for how long in all. */ readonly throttled?: { readonly stops: number; readonly totalMs: number }
  readonly rawBytes: number
  readonly wireBytes: number
  /** The last entry is the round after the stop. */ readonly rounds: ReadonlyArray<{ readonly rawBytes: number; readonly wireBytes: number; readonly durationMs: number; readonly remainingBytes: number; readonly dirtyBytesPerSecond: number; readonly throttleRatio: number; readonly downtimeMsPredicted: number }>
  readonly budgetMs: number
  /** How its pages were encoded, and by which codecs. */ readonly encoding: { readonly rawBytes: number; readonly wireBytes: number; readonly pages: { readonly full: number; readonly zero: number; readonly unchanged: number; readonly duplicate: number; readonly delta: number }; readonly payloadBytes: { readonly delta: number; readonly raw: number; readonly lz4: number; readonly zstd: number } }
  /** What the target of a machine had already. `rawBytes` does not count it. */ readonly reusedBytes?: { readonly disksFromReplica: number; readonly disksFromOldCopy: number; readonly disksFromImage: number; readonly memoryFromDisks: number; readonly memoryFromBaseline: number }
  /** How many connections of their own carried the pages, each with a native thread. Absent if they went through the session. */ readonly lanes?: number
  /** Present if the move was prepared: what had been sent before the command to move. The byte counts above include that, while `totalMs` and `rounds` begin at that command. */ readonly prepared?: { readonly rawBytes: number; readonly wireBytes: number }
}

/** Such a workload as a node lists it. */
// biome-ignore format: it is generated
export interface OffWorkloadStatus {
  readonly status: WorkloadStatusName
  readonly id: string
  /** Tells it from all other workloads of that name. Only a node of 3.4.0 leaves it out. */ readonly uid?: string
  readonly node: string
  readonly kind: string
  /** Whether `stop` has turned it off. The control loop then leaves it off until somebody starts it. */ readonly isStopped: boolean
  /** The room that its disks take. */ readonly sizeBytes: number
  /** Present if it was durable in its last run: the nodes that answer and have all its writes, and how many should. */ readonly copies?: { readonly keepers: ReadonlyArray<string>; readonly wanted: number }
}

/** The result of a prefetch. */
// biome-ignore format: it is generated
export interface PrefetchReport {
  readonly workload: string
  readonly from: string
  readonly to: string
  readonly totalMs: number
  readonly rawBytes: number
  readonly wireBytes: number
}

/** Two nodes whose session goes through a relay. `from` is the one that has reported it. */
// biome-ignore format: it is generated
export interface RelayedLink {
  readonly from: string
  readonly to: string
  readonly relay: string
}

/** What a spec declares. */
// biome-ignore format: it is generated
export type SpecKind = "backup" | "node" | "peer" | "pool" | "tenant" | "workload"

/** The content of a trust store. None of it is secret. */
// biome-ignore format: it is generated
export interface TrustList {
  readonly members: ReadonlyArray<{ readonly nodeId: string; readonly keyId: string; readonly roles: ReadonlyArray<string>; readonly domain: "trusted" | "untrusted"; readonly admittedAtMs: number }>
  /** The revoked keys. An entry with a `serial` revokes only that certificate. */ readonly revoked: ReadonlyArray<{ readonly nodeId: string; readonly keyId: string; readonly serial?: string; readonly revokedAtMs: number }>
  readonly invitations: ReadonlyArray<{ readonly nodeId?: string; readonly expiresAtMs: number; readonly usedBy?: string }>
}

/** Two live nodes of which `from` gets no session with `to`, neither directly nor through a relay. */
// biome-ignore format: it is generated
export interface UnreachablePair {
  readonly from: string
  readonly to: string
  /** The cause and the remedy, for people. */ readonly reason: string
}

/** What an upgrade has done to a class. The lists of fields cover all objects, so a field can be in several. Each has at most 100 names. */
// biome-ignore format: it is generated
export interface UpgradeReport {
  /** How many objects were carried. Objects that sleep are carried later, each by itself. */ readonly objects: number
  /** Only for objects that sleep: how many were tried for this report, and how many of those cannot be carried. */ readonly tried?: number
  readonly notCarried?: number
  /** The numbers of the newest migration in the former class and in the new one. Absent if they are the same. */ readonly migrated?: { readonly from: number; readonly to: number }
  /** The fields that have their former values. */ readonly kept: ReadonlyArray<string>
  /** The fields that only the new class has. */ readonly added: ReadonlyArray<string>
  /** The fields that a migration has set, changed or deleted, or that `upgraded` has read and given another value. */ readonly changed: ReadonlyArray<string>
  /** The fields whose former values are gone. */ readonly dropped: ReadonlyArray<string>
  /** The fields whose former values are not of the type that the new constructor gives them. Absent if there are none. */ readonly mistyped?: ReadonlyArray<string>
  /** The `transient` fields, which begin afresh at each upgrade. */ readonly transient: ReadonlyArray<string>
  /** The schedules that go on, by the method that they run. */ readonly keptSchedules: ReadonlyArray<{ readonly method: string; readonly count: number }>
  /** The timers of `setTimeout` and `setInterval` that never fire. Those that a constructor sets again are left out. */ readonly endedTimers: ReadonlyArray<{ readonly method: string; readonly count: number }>
  /** The calls that were still waiting. Their callers get `ERR_PROGRAM_INTERRUPTED`. */ readonly endedCalls: ReadonlyArray<{ readonly method: string; readonly count: number }>
  /** The effects that are still carried out, although the code that waited for their results has ended. */ readonly unawaitedEffects: ReadonlyArray<{ readonly method: string; readonly count: number }>
  /** What has lost no state, but may not be what the author meant. */ readonly warnings: ReadonlyArray<string>
}

/** A workload, whether it runs, is off or is down. Only one that a node has loaded has all of the optional fields that apply to it. */
// biome-ignore format: it is generated
export interface WorkloadInfo {
  /** Whether only its disks are on `node`, as with a machine that was stopped. */ readonly isOff: boolean
  readonly node: string
  readonly id: string
  readonly status: WorkloadStatusName
  /** Present while a change waits, as for the next start of a machine, with what it is. */ readonly pending?: string
  /** The node from which it came last. */ readonly from?: string
  /** The kind of its driver. Absent for a WebAssembly program. */ readonly kind?: string
  /** Present while it stands still, as a machine does that is paused or has crashed. */ readonly condition?: { readonly name: string; readonly problem?: string }
  /** Present for a machine on a bridge: the name of that, and the machine's MAC address. */ readonly bridge?: { readonly name: string; readonly mac: string }
  /** Present for a machine whose definition has `ports`. */ readonly network?: { readonly run: string; readonly ports: ReadonlyArray<string>; readonly definition: string }
  /** Tells it from all other workloads of that name, from its creation to its end. A node of 3.4.0 does not tell that of a program. */ readonly uid?: string
  /** Grows with each migration. */ readonly epoch?: number
  readonly demand?: { readonly cpuMilli: number; readonly memoryBytes: number }
  /** The migration that is in progress. `ackedBytes` of its encoded state have arrived. */ readonly migration?: { readonly to: string; readonly phase: "copying" | "done" | "preparing" | "settling" | "starting" | "stopped" | "transferring"; readonly round: number; readonly ackedBytes: number; readonly rawBytes?: number; readonly pendingBytes?: number }
  /** Present while its move is prepared. */ readonly standby?: { readonly to: string; readonly state: "copying" | "ready" | "waiting"; readonly memoryBytes: number; readonly wireBytes: number; readonly bytesPerSecond: number; readonly endsMs?: number }
  /** How safe it is, if it is durable and its node's version says so. `reason` says why it has failed, is held up or lacks copies, and `program` is a digest. */ readonly durable?: { readonly condition: "failed" | "held up" | "recovering" | "running" | "short of copies"; readonly isAsleep?: true; readonly keepers: ReadonlyArray<string>; readonly lastTrap?: string; readonly stoppedBy?: "order" | "spec"; readonly wanted: number; readonly reason?: string; readonly program?: string }
  /** Set if it runs on when the process of its node ends. Its name then stays in use, also while that node is gone. */ readonly outlivesNode?: boolean
  /** Present for an image that has the option `restart`: how often its command was started again since it was last off. */ readonly restarts?: number
  /** Present for a machine that has fallen back to emulation: why it does not run under KVM. */ readonly whyEmulated?: string
  /** Present for the machine of a container image. */ readonly image?: ImageStatus
}

/** Where a workload is, as far as this node knows: - `running`: it runs here. - `leaving`: it is here, and a migration is in progress. - `settling`: it was offered to another node that does not say whether it took over, or it was lost with an earlier process and the group does not know yet. It runs nowhere until that is settled. A workload that has outlived an earlier process is also settling until its owner is known, and is left as it was meanwhile. - `moved`: it is on `owner`. A member of a group also knows workloads that were never here. - `ended`: it has finished, was closed, has failed or was lost with its process. `cause` says which. - `waiting`: it was given to this node, which has not begun to run it. The source takes it back, or says that it no longer can. A durable workload also waits while it is recovering or has failed. */
// biome-ignore format: it is generated
export type WorkloadState = "ended" | "leaving" | "moved" | "running" | "settling" | "waiting"

/** How a workload does, in the one word that all nodes, commands and metrics use for it. A later version may add values. */
// biome-ignore format: it is generated
export type WorkloadStatusName = "blocked" | "degraded" | "ended" | "failed" | "finished" | "lost" | "migrating" | "paused" | "pending" | "recovering" | "running" | "sleeping" | "starting" | "stopped" | "stopping" | "unknown" | "unreachable" | "upgrading"

// biome-ignore format: it is generated
export const WORKLOAD_STATUSES: readonly WorkloadStatusName[] = ["lost","failed","unreachable","blocked","pending","recovering","degraded","unknown","starting","stopping","upgrading","migrating","paused","stopped","running","sleeping","finished","ended"]

/** The codes whose `details.reason` is one of a list. */
// biome-ignore format: it is generated
export type CodeWithReason = 'EADDRINUSE' | 'ERR_CORE_ADDRESS' | 'ERR_CORE_BUSY' | 'ERR_CORE_NO_ROOM' | 'ERR_CORE_OPERATION' | 'ERR_CORE_SNAPSHOT' | 'ERR_CORE_UNKNOWN_NODE' | 'ERR_CORE_UNKNOWN_WORKLOAD' | 'ERR_MACHINE_DEFINITION' | 'ERR_MACHINE_HOST' | 'ERR_MACHINE_SNAPSHOT' | 'ERR_OWNERSHIP_EPOCH'

/** What `details.reason` of those codes can be. A node of a later version may have further reasons. */
// biome-ignore format: it is generated
export type ErrorReason = 'bad-argument' | 'already-there' | 'ambiguous' | 'bridge-of-tenant' | 'damaged' | 'declared' | 'elsewhere' | 'ended' | 'lost' | 'missing' | 'moved' | 'name-taken' | 'no-bridge' | 'no-majority' | 'not-allowed' | 'not-started' | 'off' | 'other-epoch' | 'other-machine' | 'other-node' | 'other-order' | 'other-uid' | 'port-in-use' | 'shutting-down' | 'too-many' | 'unknown-node' | 'unreachable'

/** The codes of the errors of nodes. */
// biome-ignore format: it is generated
export type NodeErrorCode = "ERR_ACP_CHANGE_UNDER_WAY" | "ERR_ACP_CLOSED" | "ERR_ACP_CONFIGURATION_EMPTY" | "ERR_ACP_CONFIGURATION_INVALID" | "ERR_ACP_CONFIGURATION_JOINT" | "ERR_ACP_CONFIGURATION_NOT_JOINT" | "ERR_ACP_DAMAGED" | "ERR_ACP_LAST_VOTER" | "ERR_ACP_MANY_VOTERS" | "ERR_ACP_NOT_LEADER" | "ERR_ACP_ORDER_NEEDED" | "ERR_ACP_OTHER_HISTORY" | "ERR_ACP_OTHER_MEMBERS" | "ERR_ACP_PROTOCOL" | "ERR_ACP_SEALED" | "ERR_ACP_UNTRUSTED" | "ERR_ACP_VERSION" | "ERR_ACP_WAL_CLOSED" | "ERR_ACP_WAL_FULL" | "ERR_ACP_WAL_GAP" | "ERR_ACP_WAL_LOCKED" | "ERR_ACP_WAL_STOPPED" | "ERR_AMST_CANCELLED" | "ERR_AMST_CLOSED" | "ERR_AMST_CORRUPT" | "ERR_AMST_HANDSHAKE" | "ERR_AMST_IDENTITY" | "ERR_AMST_INCOMPLETE" | "ERR_AMST_LIMIT" | "ERR_AMST_LOCKED" | "ERR_AMST_NAME_ALIAS" | "ERR_AMST_NAME_CHARACTER" | "ERR_AMST_NAME_DEVICE" | "ERR_AMST_NAME_ENCODING" | "ERR_AMST_NAME_ENDING" | "ERR_AMST_NAME_TAKEN" | "ERR_AMST_NO_HANDLER" | "ERR_AMST_PATH" | "ERR_AMST_PEER_LOST" | "ERR_AMST_PLAINTEXT_REFUSED" | "ERR_AMST_PROTOCOL" | "ERR_AMST_READ_ONLY" | "ERR_AMST_REFUSED" | "ERR_AMST_REJECTED" | "ERR_AMST_RELAY" | "ERR_AMST_REQUEST_FAILED" | "ERR_AMST_SECURITY_MISMATCH" | "ERR_AMST_SINK" | "ERR_AMST_SOURCE_CHANGED" | "ERR_AMST_SOURCE_LENGTH" | "ERR_AMST_TIMEOUT" | "ERR_AMST_TLS" | "ERR_AMST_UNREACHABLE" | "ERR_AMST_UNTRUSTED" | "ERR_AMST_VERSION" | "ERR_ASS_BUSY" | "ERR_ASS_CLOSED" | "ERR_ASS_DENIED" | "ERR_ASS_DISK_FULL" | "ERR_ASS_DOCUMENT_LIMIT" | "ERR_ASS_EXCLUDED" | "ERR_ASS_FULL" | "ERR_ASS_GROUP_OUTDATED" | "ERR_ASS_MALFORMED" | "ERR_ASS_NOT_OWNER" | "ERR_ASS_NO_GROUP" | "ERR_ASS_STORAGE" | "ERR_ASS_TIMEOUT" | "ERR_ASS_TOO_LARGE" | "ERR_CLOUD_IN_USE" | "ERR_CLOUD_PROVIDER" | "ERR_CONTROL_BACKUP" | "ERR_CONTROL_BACKUP_DAMAGED" | "ERR_CONTROL_FAILED" | "ERR_CONTROL_HAND_OVER" | "ERR_CONTROL_NO_STORE" | "ERR_CONTROL_PROGRAM" | "ERR_CONTROL_QUOTA" | "ERR_CONTROL_REPLACED" | "ERR_CONTROL_ROLLOUT" | "ERR_CONTROL_SPEC" | "ERR_CONTROL_UNKNOWN" | "ERR_CORE_ADDRESS" | "ERR_CORE_BUSY" | "ERR_CORE_CANCELLED" | "ERR_CORE_CLOSED" | "ERR_CORE_DATA_AT_RISK" | "ERR_CORE_DENIED" | "ERR_CORE_DISKS" | "ERR_CORE_FILE" | "ERR_CORE_FLAGS" | "ERR_CORE_HANDED_OVER" | "ERR_CORE_INTERRUPTED" | "ERR_CORE_NODE_RUNNING" | "ERR_CORE_NOT_DURABLE" | "ERR_CORE_NO_ANSWER" | "ERR_CORE_NO_FORMER_STATE" | "ERR_CORE_NO_GROUP" | "ERR_CORE_NO_IMAGE" | "ERR_CORE_NO_MEMBER" | "ERR_CORE_NO_ROOM" | "ERR_CORE_OLDER_NODE" | "ERR_CORE_OPERATION" | "ERR_CORE_OTHER_OPTIONS" | "ERR_CORE_OTHER_PROGRAM" | "ERR_CORE_RECOVERY" | "ERR_CORE_SNAPSHOT" | "ERR_CORE_STOPPED" | "ERR_CORE_STORED_WORKLOAD" | "ERR_CORE_UNKNOWN_JOB" | "ERR_CORE_UNKNOWN_NODE" | "ERR_CORE_UNKNOWN_WORKLOAD" | "ERR_CORE_UNREACHABLE" | "ERR_CORE_UNSUPPORTED" | "ERR_CORE_WORKLOAD_ENDED" | "ERR_CORE_WORKLOAD_LOST" | "ERR_FEDERATION_NOT_OFFERED" | "ERR_FEDERATION_NOT_TAKEN" | "ERR_FEDERATION_PROTOCOL" | "ERR_FEDERATION_SETUP" | "ERR_FEDERATION_UNKNOWN_NODE" | "ERR_GATEWAY_BUSY" | "ERR_GATEWAY_FORBIDDEN" | "ERR_GATEWAY_KEY_REUSED" | "ERR_GATEWAY_LISTEN" | "ERR_GATEWAY_NAME_TAKEN" | "ERR_GATEWAY_NOT_FOUND" | "ERR_GATEWAY_RATE" | "ERR_GATEWAY_REQUEST" | "ERR_GATEWAY_TOKEN" | "ERR_GATEWAY_TOO_LARGE" | "ERR_GATEWAY_UNREACHABLE" | "ERR_HDE_BASELINE_MISSING" | "ERR_HDE_CORRUPT" | "ERR_HDE_DICTIONARY_MISSING" | "ERR_HDE_LIMIT" | "ERR_HDE_SOURCE_CHANGED" | "ERR_HDE_STATE" | "ERR_HDE_STORE_DAMAGED" | "ERR_HDE_STORE_FULL" | "ERR_HDE_STORE_LOCKED" | "ERR_HDE_VERSION" | "ERR_ITP_NOT_SUPPORTED" | "ERR_ITP_TASK_PLACED" | "ERR_ITP_TOO_LARGE" | "ERR_ITP_TRACE" | "ERR_ITP_UNKNOWN_NODE" | "ERR_KV_CLOSED" | "ERR_KV_COMPACTED" | "ERR_KV_DENIED" | "ERR_KV_FULL" | "ERR_KV_FUTURE_REVISION" | "ERR_KV_LEASE_LOST" | "ERR_KV_LEASE_NOT_FOUND" | "ERR_KV_LIMIT" | "ERR_KV_MALFORMED" | "ERR_KV_OVERLAP" | "ERR_KV_RESTORE_REPLACED" | "ERR_KV_UNSUPPORTED" | "ERR_LOG_OUTCOME_UNKNOWN" | "ERR_LOG_REFUSED" | "ERR_MACHINE_DEFINITION" | "ERR_MACHINE_DIFFERS" | "ERR_MACHINE_DISKS" | "ERR_MACHINE_HOST" | "ERR_MACHINE_IMAGE" | "ERR_MACHINE_NO_ROOM" | "ERR_MACHINE_QEMU" | "ERR_MACHINE_SNAPSHOT" | "ERR_MACHINE_STATE" | "ERR_MACHINE_UNHEALTHY" | "ERR_MIGRATION_BUSY" | "ERR_MIGRATION_CANCELLED" | "ERR_MIGRATION_CLOSED" | "ERR_MIGRATION_DIGEST" | "ERR_MIGRATION_IDLE" | "ERR_MIGRATION_IN_PROGRESS" | "ERR_MIGRATION_JOURNAL_CORRUPT" | "ERR_MIGRATION_JOURNAL_FAILED" | "ERR_MIGRATION_JOURNAL_LOCKED" | "ERR_MIGRATION_LIBVIRT" | "ERR_MIGRATION_LOST" | "ERR_MIGRATION_NOT_CONVERGING" | "ERR_MIGRATION_NOT_OWNER" | "ERR_MIGRATION_OUTCOME_UNKNOWN" | "ERR_MIGRATION_PIPE" | "ERR_MIGRATION_PROTOCOL" | "ERR_MIGRATION_REFUSED" | "ERR_MIGRATION_RELEASE_FAILED" | "ERR_MIGRATION_STALLED" | "ERR_MIGRATION_STATE_INVALID" | "ERR_MIGRATION_TARGET_FAILED" | "ERR_MIGRATION_UNANSWERED" | "ERR_MIGRATION_UNSUPPORTED" | "ERR_NATIVE_CORRUPT" | "ERR_NATIVE_PEER_LOST" | "ERR_NATIVE_UNAVAILABLE" | "ERR_OWNERSHIP_ACTIVE" | "ERR_OWNERSHIP_EPOCH" | "ERR_OWNERSHIP_OUTCOME_UNKNOWN" | "ERR_OWNERSHIP_REFUSED" | "ERR_PBA_TRACE" | "ERR_PROGRAM_BAD_ANSWER" | "ERR_PROGRAM_BAD_REQUEST" | "ERR_PROGRAM_BUILD" | "ERR_PROGRAM_FEED_GAP" | "ERR_PROGRAM_INTERRUPTED" | "ERR_PROGRAM_NO_MEMBER" | "ERR_PROGRAM_STOPPED" | "ERR_PROGRAM_THREW" | "ERR_SECURITY_CERTIFICATE" | "ERR_SECURITY_CLUSTER" | "ERR_SECURITY_CORRUPT" | "ERR_SECURITY_EXISTS" | "ERR_SECURITY_EXPIRED" | "ERR_SECURITY_KEY" | "ERR_SECURITY_LIMIT" | "ERR_SECURITY_LOCKED" | "ERR_SECURITY_MISSING" | "ERR_SECURITY_NAME" | "ERR_SECURITY_NAME_TAKEN" | "ERR_SECURITY_NOT_ADMITTED" | "ERR_SECURITY_REVOKED" | "ERR_SECURITY_SIGNATURE" | "ERR_SECURITY_TOKEN" | "ERR_SECURITY_TOKEN_USED" | "ERR_SECURITY_UNSAFE_FILE" | "ERR_SECURITY_UNTRUSTED" | "ERR_WORKLOAD_BUSY" | "ERR_WORKLOAD_CRASHED" | "ERR_WORKLOAD_DAMAGED" | "ERR_WORKLOAD_DISK_FAILED" | "ERR_WORKLOAD_DISK_FULL" | "ERR_WORKLOAD_DIVERGED" | "ERR_WORKLOAD_FAILED" | "ERR_WORKLOAD_FINISHED" | "ERR_WORKLOAD_LIMIT" | "ERR_WORKLOAD_MOVED" | "ERR_WORKLOAD_STALE_REQUEST" | "ERR_WORKLOAD_STATE" | "ERR_WORKLOAD_STOPPED" | "ERR_WORKLOAD_TRAPPED" | "ERR_WORKLOAD_UNRESPONSIVE"
