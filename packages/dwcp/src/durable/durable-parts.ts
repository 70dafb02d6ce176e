import type { Group, GroupOwnership, Kv } from '@dwcp/acp'
import type {
  Clock,
  CopyCheck,
  CopyVerdict,
  DurableOwnership,
  HostedWorkload,
  Logger,
  MessageTransport,
  NodeId,
  OwnershipLedger,
  Principal,
  WorkloadId,
  WorkloadSpec,
} from '@dwcp/interface'
import type { Journal, Migrator } from '@dwcp/migration'
import type { Activity } from '../activity.js'
import type { Feature } from '../fleet/features.js'
import type { Room } from '../fleet/room.js'
import type { JobBook } from '../jobs/job-book.js'
import type { Kinds } from '../kinds/kinds.js'
import type { NodeQueue } from '../node-queue.js'
import type { Rulebook } from '../rulebook.js'
import type { WorkloadTable } from '../workloads/workload-table.js'
import type { CopyFinding } from './copy-types.js'
import type { GroupNames } from './stored-cluster.js'

/** The disks on this node of durable workloads that are off. No store of copies has them. */
export interface RestingDisks {
  /** The uid of any workload with disks that is here. */
  uidOf(workload: WorkloadId): string | undefined
  resting(): readonly WorkloadId[]
  isResting(workload: WorkloadId): boolean
  verify(workload: WorkloadId, check: CopyCheck): Promise<CopyVerdict | undefined>
}

/** What the durable workloads use of their node. */
export interface DurableParts {
  readonly self: NodeId
  readonly dataDirectory: string
  readonly journal: Journal
  readonly ownership: OwnershipLedger & Pick<DurableOwnership, 'create'>
  readonly group:
    | { readonly group: Group; readonly ownership: GroupOwnership; readonly recovered: Promise<void>; readonly kv: Promise<Kv> }
    | undefined
  readonly groupNames: GroupNames | undefined
  readonly activity: Activity
  readonly jobs: Pick<JobBook, 'noteIncident'>
  readonly transport: MessageTransport
  /** Whether the link to a peer is fast enough for a pipe. */
  readonly usesPipe: (peer: NodeId) => boolean
  readonly kinds: Kinds
  readonly table: WorkloadTable
  readonly queue: NodeQueue
  readonly room: Room
  readonly rules: Rulebook
  /** The standbys that this node keeps for others. Each has the turn of its workload. */
  readonly standbys: () => Pick<Migrator, 'dropStandbys' | 'keepsStandby'>
  readonly probeDisks: () => Promise<unknown>
  /** The other members that may keep a copy of a workload, best first. */
  readonly candidates: (workload: WorkloadId) => readonly NodeId[]
  readonly peers: {
    /** The other nodes of the fleet, also those that are down. */
    members(): readonly NodeId[]
    supports(node: NodeId, feature: Feature): boolean
    /** Undefined while nothing is known of the node. */
    labelsOf(node: NodeId): Readonly<Record<string, string>> | undefined
    /** Why a member is no candidate. */
    whyNoKeeper(workload: WorkloadId, node: NodeId): string | undefined
    /** Why a node could not run a workload of this one from its copy. Undefined also while nothing is known of the node. */
    whyCannotRun(workload: WorkloadId, node: NodeId): string | undefined
    /** It also takes this node's name. */
    hasFailedDisk(node: NodeId): boolean
    /** Whether membership has declared the node gone, or does not know it. */
    isGone(node: NodeId): boolean
    /** For how long it has failed the probes of membership, or 0. */
    doubtedMs(node: NodeId): number
    isHidden(node: NodeId): boolean
    isUntrusted(node: NodeId): boolean
    /** Throws unless this node keeps replicas for that one. */
    requireOwner(node: NodeId): void
    /** Rejects if the workload would get stored secrets here, which `sender` is not to have. */
    requireNoSecrets(workload: WorkloadId, sender: NodeId): Promise<void>
    /** Whether another node has published that it has the workload, and that this sleeps. */
    isAsleep(workload: WorkloadId): boolean
    /** Has another node read its copy of a workload. */
    verifyOn(node: NodeId, workload: WorkloadId, signal: AbortSignal): Promise<readonly CopyFinding[]>
    /** Throws unless the node may send workloads. */
    authorize(from: Principal): void
  }
  /** Undefined while the node starts. */
  readonly disks: () => RestingDisks | undefined
  readonly verifyBytesPerSecond?: number | undefined
  readonly onChange: (workload: WorkloadId) => void
  readonly clock: Clock
  readonly logger: Logger
}

/** What hand-overs between clusters and upgrades add to the life cycle. */
export interface LifeCycleHooks {
  /** Throws if a new workload may not have the name of this spec. */
  requireName(spec: WorkloadSpec): Promise<void>
  /** Whether a workload stays paused until somebody else starts it. */
  isHeld(workload: HostedWorkload): boolean
  /** Called when a workload may have moved or ended. */
  review(id: WorkloadId): void
}
