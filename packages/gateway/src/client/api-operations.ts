// This file is generated from /openapi.json by scripts/api-client.test.ts.
import type * as core from '@dwcp/core'

/** The arguments and the result of each operation of the API. */
// biome-ignore format: it is generated
export interface ApiOperations {
  /** Describes the node, its workloads, its links, its flags, and what is wrong with it or its group. */
  'status': { args: Record<string, unknown>; result: { id: string; pid: number; address: core.Address; workloads: ReadonlyArray<{ id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus }>; off: ReadonlyArray<core.OffWorkloadStatus>; doors?: ReadonlyArray<core.DoorStatus>; links: ReadonlyArray<core.LinkStatus>; flags: core.FlagsStatus; disks?: ReadonlyArray<core.DiskStatus>; certificateEndsMs?: number; hasUserKey?: boolean; group?: { leader?: string; hasMajority: boolean; voters: ReadonlyArray<string>; answering: ReadonlyArray<string> }; down: ReadonlyArray<{ id: string; uid?: string; node: string; status?: string; isDurable: boolean }>; problems: ReadonlyArray<{ kind: string; message: string; node?: string; workload?: string }> } }
  /** Starts `program`, which is bundled or a file of this node, or `module`. */
  'run': { args: { program?: string; module?: string; seed?: number; shards?: number; env?: Record<string, string>; id?: string; on?: string; demand?: { cpuMilli?: number; memoryBytes?: number }; nodeLabels?: Record<string, string>; domain?: "trusted" | "any" }; result: { id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus; isNew?: boolean; ignored?: string; pending?: string } }
  /** Starts a durable workload, unless it exists. */
  'run-durable': { args: { program?: string; module?: string; seed?: number; shards?: number; env?: Record<string, string>; id?: string; on?: string; demand?: { cpuMilli?: number; memoryBytes?: number }; nodeLabels?: Record<string, string>; domain?: "trusted" | "any"; replicas?: number; takeOverMs?: number; whenFewer?: "wait" | "go on" }; result: { id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus; isNew?: boolean; ignored?: string; pending?: string } }
  /** Starts a virtual machine from the disk image that was uploaded under `digest`, from a definition that its node has, or where its newest disks are. `useDisks` gives those up. One that is on keeps the options for its next start. */
  'run-machine': { args: { machine: string; id?: string; on?: string; demand?: { cpuMilli?: number; memoryBytes?: number }; nodeLabels?: Record<string, string>; domain?: "trusted" | "any"; useDisks?: "blank" | "force"; durable?: boolean | { replicas?: number; takeOverMs?: number; whenFewer?: "wait" | "go on" }; digest?: string; memory?: string; cpus?: number; cpu?: string; disk?: string; disks?: ReadonlyArray<string>; ports?: ReadonlyArray<string>; allow?: ReadonlyArray<string>; firmware?: "bios" | "uefi"; cloudInit?: { userData?: string; networkConfig?: string } }; result: { id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus; isNew?: boolean; ignored?: string; pending?: string } }
  /** Moves a workload of this node to a name, an address or `auto`. With `prepare` it only gives that node a standby of a machine, and has the result of `fleet-migrate`. Events tell the progress. */
  'migrate': { args: { workload: string; to: string; downtimeMs?: number; maxRounds?: number; exceedDowntime?: boolean; prepare?: boolean; uid?: string; expectedNode?: string }; result: core.NodeMigrationReport }
  /** Gives a node a baseline of a workload of this node. Events tell the progress. */
  'prefetch': { args: { workload: string; to: string; uid?: string; expectedNode?: string }; result: core.PrefetchReport }
  /** Moves all workloads and copies away from this node, or from another `node` of its Raft group. With `prepare` it only prepares the moves of the machines. Events tell the progress. */
  'drain': { args: { timeoutMs?: number; toUntrusted?: boolean; prepare?: boolean; node?: string }; result: core.DrainReport }
  /** Lets this node take workloads and copies again, or another `node` of its Raft group. Its prepared moves end. */
  'undrain': { args: { node?: string }; result: null }
  /** Takes the piece `data` at `offset` of the image with this SHA-256 and length, and keeps that file for ten minutes. The next piece begins at `receivedBytes`. Without `data` it only asks. A disk image needs `isDisk`, and `zeroBytes` stands for a piece of zeros. */
  'image.upload': { args: { digest: string; lengthBytes: number; offset?: number; data?: string; isDisk?: boolean; zeroBytes?: number }; result: { receivedBytes: number } }
  /** Starts the container image that was uploaded under `digest` as a virtual machine. One that is off keeps its volumes, and tries another image under the gate `health`. */
  'run-image': { args: { digest: string; id: string; on?: string; demand?: { cpuMilli?: number; memoryBytes?: number }; nodeLabels?: Record<string, string>; domain?: "trusted" | "any"; ports?: ReadonlyArray<string>; allow?: ReadonlyArray<string>; command?: ReadonlyArray<string>; env?: Record<string, string>; memory?: string; cpus?: number; cpu?: string; disk?: string; volumes?: ReadonlyArray<string>; replacesImage?: boolean; label?: string; health?: false | { port?: number; healthyMs?: number; deadlineMs?: number }; restart?: string; useDisks?: "blank" | "force"; durable?: boolean | { replicas?: number; takeOverMs?: number; whenFewer?: "wait" | "go on" } }; result: { id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus } }
  /** Reboots the machine of an image into the version that was uploaded under `digest`, with its volumes. It answers when that has passed the gate `health`, and fails if it was rolled back. `command` stays unless it is given, and null is the image’s own. The command that runs gets `timeoutMs` to end. */
  'upgrade-image': { args: { workload: string; epoch?: number; command?: ReadonlyArray<string> | null; env?: Record<string, string>; replacesEnv?: boolean; label?: string; health?: false | { port?: number; healthyMs?: number; deadlineMs?: number }; timeoutMs?: number; digest: string; uid?: string; expectedNode?: string }; result: { id: string; status?: string; state: string; epoch: number; image?: core.ImageStatus } }
  /** Moves a workload to a node of the fleet, to `auto`, or to another cluster as `cluster:NAME`. With `prepare` it only gives that node a standby of a machine, so that the later move only switches over. Events tell the progress within the fleet. */
  'fleet-migrate': { args: { workload: string; epoch?: number; to: string; downtimeMs?: number; exceedDowntime?: boolean; prepare?: boolean; uid?: string; expectedNode?: string }; result: { workload: string; from: string; to: string; epoch: number; totalMs: number; pausedMs: number; throttled?: { stops: number; totalMs: number }; rawBytes: number; wireBytes: number; reusedBytes?: { disksFromReplica: number; disksFromOldCopy: number; disksFromImage: number; memoryFromDisks: number; memoryFromBaseline: number }; prepared?: { rawBytes: number; wireBytes: number }; standby?: { to: string; state: "copying" | "ready" | "waiting"; memoryBytes: number; wireBytes: number; bytesPerSecond: number; endsMs?: number }; isOff?: boolean; condition?: string; placement?: { node: string; reason: string; refused: Record<string, string> } } }
  /** Restarts a durable workload from its saved state after its program has failed, or a lost one from the copy that a buried node has brought back. For a spec with `count` it revives each workload that has failed, and gives the status of the first. */
  'revive': { args: { workload: string; epoch?: number; uid?: string; expectedNode?: string }; result: { id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus } }
  /** Replaces the program of a durable workload by `program`, which is bundled or a file of this node, or by `module`. The settings of `env` change together with it. With `dryRun` it only tries that on a copy of the state. The loop sets `isDeclared`, with which a workload that runs the program already is left alone, and first names a module that the owner may have by its `digest`. */
  'upgrade': { args: { workload: string; epoch?: number; program?: string; module?: string; digest?: string; dryRun?: boolean; isDeclared?: boolean; env?: Record<string, string>; uid?: string; expectedNode?: string }; result: { id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus; upgrade?: core.UpgradeReport; note?: string; isDryRun?: boolean } }
  /** Ends a workload at once. The state of a program is deleted, and the disks of a machine stay. A declared one that has lost its state may then begin anew. */
  'end': { args: { workload: string; epoch?: number; reason?: string; dryRun?: boolean; uid?: string; expectedNode?: string }; result: null }
  /** Returns a durable workload to its program and state from before its last upgrade. All that was written since is lost. The machine of an image reboots into its former version, and keeps its volumes as they are. */
  'revert': { args: { workload: string; epoch?: number; dryRun?: boolean; uid?: string; expectedNode?: string }; result: { id: string; uid?: string; status?: string; state: string; epoch: number; owner?: string; durable?: core.DurableStatus } }
  /** Lists the named objects of a class in all its shards, sorted by name. `count` includes those that were left out; ask again `after` the `next` name for them. `notUpgraded` says why an object that sleeps has kept its former code, and as an argument lists only those. `upgrading` counts the objects that the last upgrade has yet to reach. */
  'objects': { args: { workload: string; prefix?: string; after?: string; limit?: number; notUpgraded?: boolean }; result: { objects: ReadonlyArray<{ name: string; shard: string; notUpgraded?: string }>; count: number; next?: string; upgrading?: number } }
  /** Sends the fields of each object of a durable class as lines of JSON, in events `{ text }` that may end inside a line. It runs none of the class and changes nothing. Only the result, which counts the objects, says that the export is complete. */
  'objects.export': { args: { workload: string; prefix?: string }; result: { count: number } }
  /** Changes `settings` of a running class. Null deletes one, and `replace` deletes those that are not named. */
  'env.set': { args: { workload: string; settings: Record<string, string | null>; replace?: boolean; dryRun?: boolean; uid?: string; expectedNode?: string }; result: { names: ReadonlyArray<{ name: string; source: "setting" | "spec" | "secret"; setMs?: number }>; notes: ReadonlyArray<string> } }
  /** Lists the names of the settings and secrets of a workload. It gives no values. */
  'env.list': { args: { workload: string }; result: { names: ReadonlyArray<{ name: string; source: "setting" | "spec" | "secret"; setMs?: number }>; notes: ReadonlyArray<string> } }
  /** Encrypts and stores `secrets` for a workload, which need not run yet. */
  'secret.set': { args: { workload: string; secrets: Record<string, string>; dryRun?: boolean }; result: { names: ReadonlyArray<{ name: string; source: "setting" | "spec" | "secret"; setMs?: number }>; notes: ReadonlyArray<string> } }
  /** Deletes the secrets with these `names`. The result has a note for each that there is not, and in `unknown` those that there never were. */
  'secret.delete': { args: { workload: string; names: ReadonlyArray<string>; dryRun?: boolean }; result: { names: ReadonlyArray<{ name: string; source: "setting" | "spec" | "secret"; setMs?: number }>; notes: ReadonlyArray<string>; unknown?: ReadonlyArray<string> } }
  /** Gives the last `limit` lines that a program has logged on any node, or all workloads of a spec with `count`. `since` is a duration such as `10m`, and `sinceMs` a time of day. With `follow` each line is an event `{ line }`, and each warning an event `{ warning }`, until the call is cancelled. */
  'logs.read': { args: { workload: string; object?: string; level?: "debug" | "info" | "warn" | "error"; sinceMs?: number; since?: string; limit?: number; follow?: boolean }; result: { lines: ReadonlyArray<{ timeMs: number; level: "debug" | "info" | "warn" | "error"; workload: string; object: string; node: string; text: string }>; notes: ReadonlyArray<string> } }
  /** Gives the calls, failures, latency, memory and processor time of a workload since it began to run on its node. `points` has them for each 5 s of the last 15 minutes. */
  'figures': { args: { workload: string; uid?: string; expectedNode?: string }; result: { workload: string; node: string; sinceMs: number; calls: number; failures: number; release: { calls: number; failures: number; sinceMs: number }; former?: { calls: number; failures: number }; latency: { boundsMs: ReadonlyArray<number>; counts: ReadonlyArray<number>; sumMs: number }; memoryBytes: number; cpuMs?: number; recentCalls: number; points: ReadonlyArray<{ atMs: number; calls: number; failures: number; medianMs?: number; p99Ms?: number; cpuMilli?: number; memoryBytes: number }> } }
  /** Pauses a virtual machine. It stays paused when it moves. */
  'pause': { args: { workload: string; uid?: string; expectedNode?: string }; result: { condition: string } }
  /** Resumes a virtual machine that is paused or asleep. */
  'resume': { args: { workload: string; uid?: string; expectedNode?: string }; result: { condition: string } }
  /** Asks a guest to shut down, and resets its machine when it has (`isClean`), or after `timeoutMs`. */
  'reboot': { args: { workload: string; timeoutMs?: number; uid?: string; expectedNode?: string }; result: { condition: string; isClean: boolean } }
  /** Asks a guest to shut down, and does not wait for it. `isHeard` is false if the guest has crashed. */
  'power-button': { args: { workload: string; uid?: string; expectedNode?: string }; result: { condition: string; isHeard: boolean } }
  /** Makes a disk of a virtual machine larger while its guest runs. `disk` is its name, or its number from 0. */
  'grow-disk': { args: { workload: string; disk?: number | string; sizeBytes: number; uid?: string; expectedNode?: string }; result: { condition: string; sizeBytes: number } }
  /** Keeps options for the next start of a machine that is on and was made from a disk image. `run-machine` calls it, and `inline` has the options of that. The machine of a container image keeps none, and names those that it has not as `unlike`. */
  'change-machine': { args: { workload: string; inline: Record<string, unknown>; uid?: string; expectedNode?: string }; result: { condition: string; pending?: string; ignored?: string; unlike?: ReadonlyArray<string> } }
  /** Reads the serial console of a virtual machine, and waits up to `waitMs` for output. Ask again `from` the `next` position; without one, the history comes first. */
  'console.read': { args: { workload: string; from?: number; waitMs?: number; uid?: string; expectedNode?: string }; result: { data: string; position: number; next: number } }
  /** Types on the serial console of a virtual machine. */
  'console.type': { args: { workload: string; data: string; uid?: string; expectedNode?: string }; result: null }
  /** Starts a command in the machine of an image, with a terminal if that has a size. The other operations of `exec` take its `session`, on any node. The command is hung up on when none of them was called for 30 s. */
  'exec': { args: { workload: string; user?: string; directory?: string; command: ReadonlyArray<string>; env?: Record<string, string>; terminal?: { rows: number; columns: number }; uid?: string; expectedNode?: string }; result: { session: string } }
  /** Gives the next output of a command, and waits up to `waitMs` for some. Ask again `from` the `next`; asking from the same repeats the answer. `exitCode` comes after all output. */
  'exec.read': { args: { session: string; from?: number; waitMs?: number }; result: { stdout: string; stderr: string; next: number; exitCode?: number } }
  /** Gives a command up to 96 KiB of input, which begin at `offset`, and ends its input with `isEnd`. If `next` is still that offset, the command has not made room: send them again. */
  'exec.write': { args: { session: string; offset?: number; data?: string; isEnd?: boolean }; result: { next: number } }
  /** Sends a signal to the process group of a command. */
  'exec.signal': { args: { session: string; signal: "SIGHUP" | "SIGINT" | "SIGQUIT" | "SIGKILL" | "SIGTERM" | "SIGUSR1" | "SIGUSR2" }; result: null }
  /** Changes the size of the terminal of a command. */
  'exec.resize': { args: { session: string; rows: number; columns: number }; result: null }
  /** Ends a session. A command that still runs gets SIGHUP, and then SIGKILL. */
  'exec.close': { args: { session: string }; result: null }
  /** Stops a durable program with all its shards, and keeps its state and copies. Or asks a virtual machine to shut down, and pulls the plug after `timeoutMs`. Either stays so until it is started. `workload` may name a spec with `count`. An owner sets `isDeclared` to follow `stopped` of a spec, and the loop to give an image other options. It is refused if the node forbids a host in `allow`. */
  'stop': { args: { workload: string; isDeclared?: boolean; timeoutMs?: number; allow?: ReadonlyArray<string>; uid?: string; expectedNode?: string }; result: { node: string; workloads?: ReadonlyArray<string>; outcome: "shut down" | "plug pulled" | "was off" | "stopped" | "was stopped" } }
  /** Resumes a stopped program with its state, or starts a virtual machine that is off. It is refused while a spec says `stopped`. `workload` and `isDeclared` are as for `stop`. */
  'start': { args: { workload: string; isDeclared?: boolean; uid?: string; expectedNode?: string }; result: { node: string; workloads?: ReadonlyArray<string>; outcome: "started" | "was running" } }
  /** Deletes the disks of a virtual machine that is off, with their old copies and its snapshots, or only the disks `on` one node. */
  'delete-disks': { args: { workload: string; on?: string; dryRun?: boolean; uid?: string; expectedNode?: string }; result: { deleted: ReadonlyArray<{ node: string; isNewest: boolean; isUnrelated: boolean; isEqual?: boolean; sizeBytes: number; isGivenUp?: boolean }>; kept: ReadonlyArray<{ node: string; isNewest: boolean; isUnrelated: boolean; isEqual?: boolean; sizeBytes: number; reason: string }>; snapshots?: ReadonlyArray<{ name: string; node: string; reason?: string }> } }
  /** Takes a snapshot of the disks of a virtual machine, whose guest keeps running. It is stored on the node of the machine, with only what has changed since the last one there. `name` defaults to the time. Events `{ readBytes }` show the progress. */
  'snapshot.take': { args: { workload: string; name?: string; description?: string; uid?: string; expectedNode?: string }; result: { workload: string; name: string; node: string; time: string; storedBytes: number; description?: string; isOfFormerDisks: boolean; problem?: string; stays?: string; notes: ReadonlyArray<string> } }
  /** Lists the snapshots of one virtual machine or of all, the oldest first, and with `isLocal` only those on this node. `stays` says why one has not followed its machine, and `unanswered` has the nodes that have not said what they have. */
  'snapshot.list': { args: { workload?: string; isLocal?: boolean }; result: { snapshots: ReadonlyArray<{ workload: string; name: string; node: string; time: string; storedBytes: number; description?: string; isOfFormerDisks: boolean; problem?: string; stays?: string }>; unanswered: ReadonlyArray<string> } }
  /** Gives a virtual machine the disks of a snapshot, and loses what it has written since. One that runs has its plug pulled when they are whole, and boots from them. `on` chooses among snapshots of one name. Events `{ readBytes }` show the progress. */
  'snapshot.restore': { args: { workload: string; name: string; on?: string; dryRun?: boolean; uid?: string; expectedNode?: string }; result: { node: string; time: string; isRunning: boolean; notes: ReadonlyArray<string> } }
  /** Deletes a snapshot of a virtual machine. Its other snapshots stay whole. `on` chooses among snapshots of one name. */
  'snapshot.delete': { args: { workload: string; name: string; on?: string; dryRun?: boolean }; result: { node: string; notes: ReadonlyArray<string> } }
  /** Makes the virtual machine `as` from the snapshot `name` of another, or from its present disks, and starts it. It gets these `ports` or else free ones on loopback, and an identity of its own for cloud-init. Events `{ readBytes }` show the progress. */
  'snapshot.clone': { args: { workload: string; as: string; name?: string; on?: string; ports?: ReadonlyArray<string>; uid?: string; expectedNode?: string }; result: { node: string; isRunning: boolean; notes: ReadonlyArray<string> } }
  /** Says what a `step` would lose of a workload, and names its newest copy and backup. `on` is the node whose disks the step is about. There is no `notice` if it would lose no stored state. */
  'losses': { args: { workload: string; step: "end" | "delete" | "revive" | "revert" | "force-disks" | "blank-disks" | "delete-disks"; on?: string }; result: { notice?: string } }
  /** Lists each copy of a workload with its shards, of the workloads of a spec, or of all, with its node, its age and when it was last verified, and its newest backup or the last one in each place. `unanswered` has the nodes that have not said what they have. */
  'copies.list': { args: { workload?: string }; result: { copies: ReadonlyArray<{ workload: string; node: string; role: "owner" | "replica" | "spare" | "off" | "equal" | "old"; state: "healthy" | "bad" | "differs" | "incomplete" | "unknown"; reason?: string; ageMs?: number; verifiedMs?: number; position?: { term: number; index: number }; generation?: number }>; backups: ReadonlyArray<{ place: string; tenant?: string; workload?: string; node?: string; ageMs: number; verifiedMs?: number }>; unanswered: ReadonlyArray<{ node: string; reason: string }> } }
  /** Has each node read and compare its copies now, and then does `copies.list`. `findings` says what was wrong. Events `{ readBytes }` show the progress. */
  'copies.verify': { args: { workload?: string }; result: { copies: ReadonlyArray<{ workload: string; node: string; role: "owner" | "replica" | "spare" | "off" | "equal" | "old"; state: "healthy" | "bad" | "differs" | "incomplete" | "unknown"; reason?: string; ageMs?: number; verifiedMs?: number; position?: { term: number; index: number }; generation?: number }>; backups: ReadonlyArray<{ place: string; tenant?: string; workload?: string; node?: string; ageMs: number; verifiedMs?: number }>; unanswered: ReadonlyArray<{ node: string; reason: string }>; findings: ReadonlyArray<{ workload: string; node: string; outcome: "bad" | "differs" | "not verified"; reason: string }> } }
  /** Describes the fleet as this node sees it, and what is wrong with it. `unloaded` has the workloads that have an owner and are in no other list. */
  'fleet': { args: Record<string, unknown>; result: { name: string; self: string; nodes: ReadonlyArray<core.FleetMember>; workloads: ReadonlyArray<core.FleetWorkload>; off: ReadonlyArray<core.OffWorkloadStatus>; unloaded?: ReadonlyArray<{ id: string; uid?: string; node: string; status: string }>; unrelatedDisks: ReadonlyArray<{ id: string; node: string; sizeBytes: number }>; links: ReadonlyArray<core.FleetLinkStatus>; relayed?: ReadonlyArray<core.RelayedLink>; unreachable?: ReadonlyArray<core.UnreachablePair>; group?: { leader?: string; hasMajority: boolean; voters: ReadonlyArray<string>; answering: ReadonlyArray<string> }; down: ReadonlyArray<{ id: string; uid?: string; node: string; status?: string; isDurable: boolean }>; problems: ReadonlyArray<{ kind: string; message: string; node?: string; workload?: string }> } }
  /** Sends the result of `fleet` as an event, at once and after each change. */
  'fleet-watch': { args: Record<string, unknown>; result: null }
  /** Sets the class of the link from this node to a `peer`, until this node closes. With `auto` it is measured. `status` shows it. */
  'link-mode': { args: { peer: string; mode: "auto" | "datacenter" | "hybrid" | "internet" }; result: null }
  /** Says as whom the caller is known. The node's own user has no role, and may do everything. `tenantRoles` is given for a user who has several roles. */
  'whoami': { args: Record<string, unknown>; result: { user?: string; role?: "viewer" | "caller" | "deployer" | "admin"; tenant?: string; tenantRoles?: Record<string, "viewer" | "caller" | "deployer" | "admin"> } }
  /** Asks each node about its links and its certificate, and lists whom this node's trust store has `admitted`. */
  'fleet-security': { args: Record<string, unknown>; result: { nodes: ReadonlyArray<{ id: string; security?: { links: number; withoutTls: ReadonlyArray<string>; hasUserKey?: boolean; hasTrustStore: boolean; certificate?: { fingerprint: string; endsMs: number }; warnings: ReadonlyArray<string> }; whyUnknown?: string }>; admitted?: core.TrustList } }
  /** Gives the flags of the fleet, and what each node does. With `withCounts`, it asks each node for its requests and migrations. */
  'flags': { args: { withCounts?: boolean }; result: { flags: Record<string, unknown>; orders: ReadonlyArray<core.FlagOrder>; nodes: ReadonlyArray<{ id: string; state: "obeys" | "silent" | "older"; v1?: ReadonlyArray<string> }> } }
  /** Sets flags on all nodes, and waits up to 3 s for the echo of each. With `null`, a node’s own file decides again. */
  'flags.set': { args: { flags: { enableV3Transport?: boolean | null; enableV3Compression?: boolean | null; enableV3Prediction?: boolean | null; enableV3StateSync?: boolean | null; enableV3Consensus?: boolean | null; enableV3Placement?: boolean | null; v3RolloutPercentage?: number | null; forceV1Mode?: boolean | null }; reason?: string }; result: { flags: Record<string, unknown>; orders: ReadonlyArray<core.FlagOrder>; nodes: ReadonlyArray<{ id: string; state: "obeys" | "silent" | "older"; v1?: ReadonlyArray<string> }> } }
  /** Makes all components of all nodes behave as in v1. */
  'flags.kill': { args: { reason?: string }; result: { flags: Record<string, unknown>; orders: ReadonlyArray<core.FlagOrder>; nodes: ReadonlyArray<{ id: string; state: "obeys" | "silent" | "older"; v1?: ReadonlyArray<string> }> } }
  /** Undoes `flags.kill`. */
  'flags.restore': { args: { reason?: string }; result: { flags: Record<string, unknown>; orders: ReadonlyArray<core.FlagOrder>; nodes: ReadonlyArray<{ id: string; state: "obeys" | "silent" | "older"; v1?: ReadonlyArray<string> }> } }
  /** Describes the group as this member sees it, with all fields of `GroupStatus`. */
  'group.status': { args: Record<string, unknown>; result: { id: string; leader?: string; term: number; members: Record<string, unknown>; contact: string; hasMajority: boolean; answering: ReadonlyArray<string>; problems: ReadonlyArray<{ kind: string; message: string; node?: string; workload?: string }> } }
  /** Changes the members. With `toSign`, a change that needs an operator’s `signature` only returns the command to sign. `force` removes a member whose workloads would be stranded or lost. */
  'group.reconfigure': { args: { add?: ReadonlyArray<string>; learn?: ReadonlyArray<string>; remove?: ReadonlyArray<string>; force?: boolean; toSign?: boolean; signature?: string; dryRun?: boolean }; result: { order?: string } }
  /** Changes the protocol. It is signed like `group.reconfigure`. */
  'group.switch': { args: { protocol: "raft" | "pbft"; toSign?: boolean; signature?: string }; result: { order?: string; warning?: string } }
  /** Declares a node dead. `force` gives up the only copies that it has, and its machines. */
  'group.bury': { args: { node: string; force?: boolean; dryRun?: boolean }; result: null }
  /** Says what each member has, and what becomes of each workload `without` some nodes. If that is left out, it describes what `group.recover` would do, and refuses as that does. */
  'group.survey': { args: { without?: ReadonlyArray<string> }; result: { survivors: ReadonlyArray<{ id: string; cluster: string; epoch: number; logEnd?: { term: number; index: number }; hasMajority: boolean; isRecovering: boolean; linked: ReadonlyArray<string>; runs: ReadonlyArray<string>; copies: ReadonlyArray<{ id: string; term: number; index: number; ageMs?: number }> }>; lost: ReadonlyArray<string>; workloads: ReadonlyArray<{ id: string; fate: "runs" | "resumes" | "stale" | "waits" | "lost" | "ends"; node?: string; hasFailed?: boolean; backup?: { place: string; time: string; node: string } }>; snapshots?: ReadonlyArray<{ workload: string; node: string; names: ReadonlyArray<string> }>; source?: string; isPartial?: boolean; unseen?: { workloads: ReadonlyArray<string>; sinceMs?: number }; alreadyLost?: ReadonlyArray<string>; isRecovered?: boolean; identity?: string } }
  /** Lets a Raft group that has lost its majority continue with all members that answer, or finishes an interrupted recovery. `lost` confirms that the nodes which `group.survey` has named are down for good. */
  'group.recover': { args: { lost: ReadonlyArray<string>; dryRun?: boolean }; result: { survivors: ReadonlyArray<{ id: string; cluster: string; epoch: number; logEnd?: { term: number; index: number }; hasMajority: boolean; isRecovering: boolean; linked: ReadonlyArray<string>; runs: ReadonlyArray<string>; copies: ReadonlyArray<{ id: string; term: number; index: number; ageMs?: number }> }>; lost: ReadonlyArray<string>; workloads: ReadonlyArray<{ id: string; fate: "runs" | "resumes" | "stale" | "waits" | "lost" | "ends"; node?: string; hasFailed?: boolean; backup?: { place: string; time: string; node: string } }>; snapshots?: ReadonlyArray<{ workload: string; node: string; names: ReadonlyArray<string> }>; source?: string; isPartial?: boolean; unseen?: { workloads: ReadonlyArray<string>; sinceMs?: number }; alreadyLost?: ReadonlyArray<string>; isRecovered?: boolean; identity?: string } }
  /** Reads a `key`, or the keys with a `prefix`. If there are more, ask again for those `after` the last one. */
  'kv.range': { args: { key?: string; prefix?: string; after?: string; revision?: number }; result: { revision: number; isMore: boolean; entries: ReadonlyArray<Record<string, unknown>> } }
  /** Writes a key. */
  'kv.put': { args: { key: string; value?: string }; result: { revision: number } }
  /** Deletes a `key`, or the keys with a `prefix`. */
  'kv.delete': { args: { key?: string; prefix?: string; dryRun?: boolean }; result: { deleted: number } }
  /** Waits for the next changes of a `key` or `prefix` from a revision on. Without `from` it returns the present revision. */
  'kv.changes': { args: { key?: string; prefix?: string; from?: number }; result: { revision: number; changes: ReadonlyArray<Record<string, unknown>> } }
  /** Changes the given limits of the store, and says how full it is. */
  'kv.settings': { args: { storeBytesMax?: number; revisionsKept?: number }; result: { revision: number; keptRevision?: number; storeBytes?: number; storeBytesMax?: number; revisionsKept?: number } }
  /** Forgets the history before a revision. */
  'kv.compact': { args: { revision: number; dryRun?: boolean }; result: { revision: number; keptRevision?: number; storeBytes?: number; storeBytesMax?: number; revisionsKept?: number } }
  /** Holds a lock from its first event until it is cancelled. Each event `{ token, remainingMs }` says how long it is surely held. */
  'kv.lock': { args: { name: string; ttlMs?: number }; result: null }
  /** Sends a backup of the store as events `{ bytes }` in base64. */
  'kv.export': { args: Record<string, unknown>; result: null }
  /** Replaces the store by a backup. No token, secret, peer or tenant that has gone comes back, unless `rights` is `restore`. */
  'kv.import': { args: { bytes: string; rights?: "restore" | "drop"; dryRun?: boolean }; result: null }
  /** Writes a key of a map, or deletes it if there is no `value`. */
  'state.write': { args: { map: string; key: string; value?: unknown; strong?: boolean; dryRun?: boolean }; result: { consistency: "eventual" | "strong"; copies?: number } }
  /** Reads a key of a map. Bytes in a value become `{ hex }`. */
  'state.get': { args: { map: string; key: string; strong?: boolean }; result: { key: string; value?: unknown } }
  /** Lists the maps, with all fields of `StateStatus`. */
  'state.maps': { args: Record<string, unknown>; result: { storedBytes: number; maps: ReadonlyArray<{ name: string; keys: number; consistency: "eventual" | "strong" }> } }
  /** Sends each key of a map as an event. */
  'state.list': { args: { map: string; strong?: boolean }; result: { keys: number } }
  /** Sends each change of a map as an event, until it is cancelled. */
  'state.watch': { args: { map: string }; result: null }
  /** Lists the concurrent writes of a key. */
  'state.conflicts': { args: { map: string; key: string }; result: { conflicts: ReadonlyArray<unknown> } }
  /** Says which consistency a map has, or changes it. */
  'state.consistency': { args: { map: string; to?: "eventual" | "strong" }; result: { consistency: "eventual" | "strong" } }
  /** Checks the links, certificates, residence, copies, roles, the last backup and drill, and the audit log. */
  'audit.report': { args: { backupWithinMs?: number; drillWithinMs?: number; head?: string }; result: { cluster: string; node: string; time: string; hasPassed: boolean; checks: ReadonlyArray<{ name: string; claim: string; controls: Record<string, ReadonlyArray<string>>; facts: ReadonlyArray<string>; problems: ReadonlyArray<string> }> } }
  /** Uploads a part of a program, of 256 KiB unless it is the last. Send the parts in order, until the program is stored. A deployer of several tenants gives the `name` of its spec. */
  'program.put': { args: { digest: string; part: number; parts: number; bytes: string; name?: string }; result: { isStored: boolean } }
  /** Checks specs, and stores all or none of them. With `retry`, the loop forgets their failures. */
  'spec.apply': { args: { specs: ReadonlyArray<Record<string, unknown>>; dryRun?: boolean; retry?: boolean }; result: { changes: ReadonlyArray<{ kind: string; name: string; change: string; digest?: string; note?: string; differences?: ReadonlyArray<{ key: string; from?: string; to?: string }> }>; plan: ReadonlyArray<{ action: string; subject: string; node?: string; why: string }> } }
  /** Gives the kept revisions of a spec, oldest first. */
  'spec.history': { args: { kind?: string; name: string }; result: { kind: string; name: string; revisions: ReadonlyArray<{ number: number; time?: string; who?: string; rollbackTo?: number; spec: Record<string, unknown>; isCurrent: boolean; changes: ReadonlyArray<{ key: string; from?: string; to?: string }>; halt?: string; isProgramGone?: boolean }> } }
  /** Applies a former revision of a spec again, as a new one. Without `to`, that is the newest which differs and has not halted. Workloads keep their state. */
  'spec.rollback': { args: { kind?: string; name: string; to?: number; dryRun?: boolean }; result: { changes: ReadonlyArray<{ kind: string; name: string; change: string; digest?: string; note?: string; differences?: ReadonlyArray<{ key: string; from?: string; to?: string }> }>; plan: ReadonlyArray<{ action: string; subject: string; node?: string; why: string }>; to: number } }
  /** Deletes a spec. The loop ends its workloads, and deletes their state. `stays` names those that a lower `count` has left behind, which run on. With the `basis` of a dry run, it refuses if the spec or its workloads are others by now. */
  'spec.delete': { args: { kind?: string; name: string; basis?: string; dryRun?: boolean }; result: { stays?: string; destroys?: string } }
  /** Lists the specs, with the status of each. `left` has the workloads that a lower `count` has left behind. */
  'spec.list': { args: { kind?: string; name?: string }; result: { specs: ReadonlyArray<{ kind: string; name: string; spec: Record<string, unknown>; status?: string; state: string; why: string; node?: string; workloads?: number; running?: number; inStatus?: number; inState?: number; left?: ReadonlyArray<string>; losses?: string; programs?: ReadonlyArray<string> }>; leader?: string; isPaused: boolean } }
  /** Waits until these specs are fulfilled or gone, and fails if the loop gives one up. With the `digest` from `spec.apply`, or with `isDeleted`, it also fails if another command undoes that one. Events tell each change of their states. */
  'spec.wait': { args: { specs: ReadonlyArray<{ kind: string; name: string; digest?: string; isDeleted?: boolean }> }; result: Record<string, unknown> }
  /** Says why a workload is where it is, why not elsewhere, and what it waits for. */
  'explain': { args: { name: string }; result: { name: string; status?: string; state: string; why: string; node?: string; health?: string; nodes: Record<string, string>; records: ReadonlyArray<{ serial: number; time: string; node: string; who: string; what: string; subject?: string; why?: string; details?: Record<string, unknown>; error?: string; previous: string }> } }
  /** Gives the newest records of the audit log, oldest first. The name of a spec as `subject` includes its workloads. */
  'audit.list': { args: { subject?: string; limit?: number }; result: { records: ReadonlyArray<{ serial: number; time: string; node: string; who: string; what: string; subject?: string; why?: string; details?: Record<string, unknown>; error?: string; previous: string }> } }
  /** Checks the chain of the audit log, and that it still leads through a `head` that was noted earlier. */
  'audit.verify': { args: { head?: string }; result: { records: number; first: number; head: string; problems: ReadonlyArray<string> } }
  /** Stops the loop from deciding anything, or resumes it. */
  'control.pause': { args: { isPaused: boolean }; result: Record<string, unknown> }
  /** Begins to raise the share of the nodes that use v3, step by step. It is rolled back if these regress. */
  'flags.rollout': { args: { steps: ReadonlyArray<number>; waitMs: number }; result: { rollout?: { state: "running" | "done" | "went back" | "stopped"; steps: ReadonlyArray<{ percentage: number; nodes: ReadonlyArray<string> }>; step: number; waitMs: number; backTo: number; since: number; before: { requests: number; failedRequests: number; migrations: number; failedMigrations: number }; reason?: string } } }
  /** Ends the rollout, and leaves the flags as they are. */
  'flags.rollout-stop': { args: Record<string, unknown>; result: { rollout?: { state: "running" | "done" | "went back" | "stopped"; steps: ReadonlyArray<{ percentage: number; nodes: ReadonlyArray<string> }>; step: number; waitMs: number; backTo: number; since: number; before: { requests: number; failedRequests: number; migrations: number; failedMigrations: number }; reason?: string } } }
  /** Gives the present or the last rollout. */
  'flags.rollout-status': { args: Record<string, unknown>; result: { rollout?: { state: "running" | "done" | "went back" | "stopped"; steps: ReadonlyArray<{ percentage: number; nodes: ReadonlyArray<string> }>; step: number; waitMs: number; backTo: number; since: number; before: { requests: number; failedRequests: number; migrations: number; failedMigrations: number }; reason?: string } } }
  /** Gives the state of each declared workload, how the last backups and drills have ended, and the size of the store. A tenant gets its own workloads, and in `hosted` and `off` what `fleet` says of them. */
  'control.overview': { args: Record<string, unknown>; result: { workloads: ReadonlyArray<{ name: string; spec: string; status?: string; state: string; why: string; node?: string; program?: string }>; backups: ReadonlyArray<{ kind: "backup" | "drill"; schedule?: string; tenant?: string; place: string; time?: string; succeeded?: string; error?: string; isOverdue?: boolean }>; store?: { bytes: number; bytesMax: number }; hosted?: ReadonlyArray<{ id: string; node: string; status: string; kind?: string; epoch: number; demand: { cpuMilli: number; memoryBytes: number }; outlivesNode?: boolean; durable?: { condition: string; keepers: ReadonlyArray<string>; wanted: number; stoppedBy?: string; program?: string } }>; off?: ReadonlyArray<{ id: string; node: string; status: string; kind?: string }> } }
  /** Makes a token for the HTTP API. The store keeps only its digest, so it cannot be shown again. */
  'token.create': { args: { name: string; role: "viewer" | "caller" | "deployer" | "admin"; tenant?: string; ttlMs?: number }; result: { name: string; token: string; role: "viewer" | "caller" | "deployer" | "admin"; tenant?: string; createdAt: string; createdBy?: string; expiresAt?: string } }
  /** Lists the tokens, without their secrets. */
  'token.list': { args: Record<string, unknown>; result: { tokens: ReadonlyArray<{ name: string; role: "viewer" | "caller" | "deployer" | "admin"; tenant?: string; createdAt: string; createdBy?: string; expiresAt?: string }> } }
  /** Makes a token invalid on all nodes of the group. */
  'token.revoke': { args: { name: string; dryRun?: boolean }; result: null }
  /** Gives the card of this cluster, which another cluster applies as a spec. */
  'peer.card': { args: Record<string, unknown>; result: { kind: "peer"; name: string; authority: string; nodes: Record<string, string> } }
  /** Lists the peers, each with its link, its room, its prices and what it admits of this cluster. */
  'peer.list': { args: Record<string, unknown>; result: { peers: ReadonlyArray<{ name: string; isLinked: boolean; why: string; ageMs?: number; offer?: { revision: number; room: ReadonlyArray<{ cpuMilli: number; memoryBytes: number; jurisdiction?: string }>; prices?: { usdPerCoreHour?: number; usdPerGibHour?: number }; admits: ReadonlyArray<{ tenant?: string; quota: { workloads?: number; cpu?: number; memory?: string } }>; exported: number }; workloads?: ReadonlyArray<{ name: string; isRunning: boolean }> }> } }
  /** Resumes a workload that was offered to a cluster which is lost for good. If that cluster runs it after all, both do. */
  'peer.reclaim': { args: { workload: string; dryRun?: boolean }; result: { cluster: string } }
  /** Estimates what the rented machines cost now and have cost so far, by pool and tenant. */
  'cost': { args: Record<string, unknown>; result: { estimated: true; pools: ReadonlyArray<{ name: string; since: string; usdPerHour: number; usd: number; tenants: ReadonlyArray<{ tenant: string; usdPerHour: number; usd: number }> }>; machines: ReadonlyArray<{ name: string; pool: string; type: string; state: string; usdPerHour: number }> } }
}

/** The operations whose result with `dryRun` is a `DryRun`. */
// biome-ignore format: it is generated
export type PreviewedOperation =
  | 'end'
  | 'revert'
  | 'env.set'
  | 'secret.set'
  | 'secret.delete'
  | 'delete-disks'
  | 'snapshot.restore'
  | 'snapshot.delete'
  | 'group.reconfigure'
  | 'group.bury'
  | 'group.recover'
  | 'kv.delete'
  | 'kv.compact'
  | 'kv.import'
  | 'state.write'
  | 'spec.delete'
  | 'token.revoke'
  | 'peer.reclaim'
