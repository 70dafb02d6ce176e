import { isUint8Array } from 'node:util/types'
import type { HostTraits, NodeId, Principal, WorkloadId } from '@dwcp/interface'
import type { EnvChange, LogLevel } from '@dwcp/program/internal/wire'
import * as v from 'valibot'
import type { FlagOrder } from '../flags/flag-orders.js'
import type { JobRecord, JobTicket } from '../jobs/job-types.js'
import { type MessageParser, messageParser, Name } from '../links/message-parser.js'
import type { DurableOptions } from '../workloads/durable-types.js'
import type { DiskFault, ReportedProblem } from '../workloads/health-types.js'
import type { EffectUse } from '../workloads/owned-programs.js'
import { WORKLOAD_STATUSES, type WorkloadStatusName } from '../workloads/workload-status.js'
import { type DiskRecord, DiskRecordSchema } from './disk-records.js'
import type {
  FleetLinkStatus,
  FleetMigrationReport,
  NodeResources,
  PublishedWorkload,
  RelayedLink,
  UnreachablePair,
} from './fleet-types.js'

// Unknown fields are ignored in all of these, so that later versions can add some.

export type Labels = Readonly<Record<string, string>>

/** What a workload needs of its node. It moves with the workload. */
export interface Needs {
  readonly demand: NodeResources
  readonly nodeLabels: Labels
  /** The kind of driver. Absent for a program. */
  readonly kind?: string
  /** As `domain` of `run`. */
  readonly domain?: 'trusted' | 'any'
  /** The bridge that its machine is on. Each start takes this from the machine's definition. */
  readonly bridge?: string
  /** Set if its start has named no number of replicas, which then follows the size of the group. */
  readonly hasDefaultReplicas?: boolean
  /** The memory that its start has asked for, if `demand` has the larger one of its guest. That may be another at its next boot. */
  readonly askedBytes?: number
  /** The uid of a workload that has no other place for it. */
  readonly uid?: string
}

/** What a node says of itself in its membership record. */
export interface NodeMetadata {
  readonly capacity: NodeResources
  readonly free: NodeResources
  readonly labels: Labels
  readonly isDraining: boolean
  /** Present while it drains. */
  readonly isHostGoingDown?: boolean
  readonly isInGroup: boolean
  /** Whether it was started with `join`. */
  readonly hasJoined: boolean
  /** The kinds of workloads that it runs. */
  readonly kinds?: readonly string[]
  /** Which orders for flags it has, and which of its components behave as in v1. */
  readonly flags?: { readonly digest: string; readonly v1: number }
  /** How many features it knows. */
  readonly level?: number
  /** For people only: nothing is decided by it. */
  readonly version?: string
  /** Whether it is a relay. */
  readonly relays?: boolean
  /** Whether it needs a relay: a node that it has dialled could not dial it back. */
  readonly isHidden?: boolean
  /** The relays through which it can be reached. */
  readonly homes?: readonly NodeId[]
  /** Present while a disk of it takes no writes. */
  readonly disk?: DiskFault
  /** In a large fleet, this takes the place of the warning that it is starved. */
  readonly isStarved?: boolean
}

/** An entry that a node publishes in the shared state. `members` are those of the group that it leads. */
export type FleetRecord =
  /** One that ends with the process of its node has the `instance` of that. */
  | { readonly workload: Omit<PublishedWorkload, 'node'>; readonly instance?: number }
  | { readonly disks: DiskRecord }
  | { readonly snapshots: HeldSnapshots }
  | { readonly link: Omit<FleetLinkStatus, 'from'> }
  | { readonly relayed: readonly Omit<RelayedLink, 'from'>[] }
  | { readonly unreachable: readonly Omit<UnreachablePair, 'from'>[] }
  | { readonly warnings: readonly Warning[]; readonly unloaded?: readonly Unloaded[] }
  | { readonly members: readonly NodeId[] }
  | { readonly traits: Readonly<Record<string, HostTraits>> }

/** The snapshots that a node has of one machine, by their names and the times at which they were taken. */
export interface HeldSnapshots {
  readonly workload: WorkloadId
  readonly names: readonly string[]
  readonly takenMs: readonly number[]
}

/** The record of a workload that its node has told directly. `number` orders it among that node's other records and its writes. */
export interface EarlyRecord {
  readonly node: NodeId
  readonly number: number
  readonly record: FleetRecord
}

/** A durable workload that a node owns and has not loaded, so that it has no record of its own. */
export interface Unloaded {
  readonly id: WorkloadId
  readonly uid?: string
  readonly status?: WorkloadStatusName | undefined
}

/** Something that a node has found wrong with itself, or that a package above it has reported. */
export type Warning = ReportedProblem

/** On whose behalf an order is forwarded. */
export interface Origin {
  readonly tenant?: string
  readonly trace?: string
  /** The principal for which the sender has taken the order. It needs the right here too. */
  readonly onBehalfOf?: Principal
}

/** Asks for the archive of a workload with disks, or of its `snapshot`, in the place of a checkpoint. */
export interface ArchiveRequest {
  readonly since?: string
  readonly use?: 'snapshot' | 'clone'
  readonly snapshot?: string
  /** The state of a snapshot whose file is wanted as it is. */
  readonly file?: string
}

/** What one node asks of another. The table of operations has the schemas. */
export type FleetRequest = Request & { readonly job?: JobTicket }

type Request =
  | WorkloadRequest
  | LogRequest
  /** A call about a command of `exec`, to the node that has its session. */
  | (Origin & { readonly kind: `order.${string}`; readonly session: string; readonly workload?: never })
  | { readonly kind: 'copies' | 'verify-copies'; readonly workload?: WorkloadId; readonly after?: string }
  | { readonly kind: 'snapshots'; readonly workload?: WorkloadId }
  | { readonly kind: 'snapshot-progress'; readonly ticket: string; readonly workload?: never }
  | { readonly kind: 'secret-key'; readonly id: string; readonly shallFetch: boolean; readonly workload?: never }
  /** Asks a member to send an image that it keeps for a spec. */
  | { readonly kind: 'image'; readonly digest: string; readonly workload?: never }
  | { readonly kind: 'upload' | 'find-upload'; readonly digest: string; readonly isModule?: boolean; readonly workload?: never }
  | { readonly kind: 'news'; readonly number: number; readonly records: readonly FleetRecord[]; readonly workload?: never }
  | { readonly kind: 'records'; readonly workloads: readonly WorkloadId[]; readonly workload?: never }
  | { readonly kind: 'news-since'; readonly position: number; readonly workload?: never }
  | { readonly kind: 'job.find'; readonly id?: string; readonly isClaiming?: boolean; readonly workload?: never }
  | { readonly kind: 'job.cancel'; readonly id: string; readonly why: string; readonly workload?: never }
  | { readonly kind: 'job.wait' | 'job.witness' | 'job.settle'; readonly record: JobRecord; readonly workload?: never }
  | { readonly kind: 'security' | 'holdings'; readonly workload?: never }
  | {
      readonly kind: 'drain' | 'undrain'
      readonly timeoutMs?: number
      readonly toUntrusted?: boolean
      readonly prepare?: boolean
      readonly workload?: never
    }
  | { readonly kind: 'recover'; readonly lost?: readonly NodeId[]; readonly workload?: never }
  | {
      readonly kind: 'doubt-copies'
      readonly lost: readonly NodeId[]
      readonly workloads: readonly WorkloadId[]
      readonly workload?: never
    }
  | ({ readonly kind: 'reconfigure'; readonly workload?: never } & Readonly<Record<'add' | 'learn' | 'remove', readonly NodeId[]>>)
  | { readonly kind: 'flags'; readonly orders: readonly FlagOrder[]; readonly workload?: never }

type WorkloadRequest = Origin & { readonly workload: WorkloadId; readonly epoch?: number } & (
    | { readonly kind: 'find'; readonly isStarting: boolean; readonly wantsLast?: boolean }
    | { readonly kind: 'program' | 'figures' }
    /** Asks the owner of a durable workload to send a checkpoint for a backup. */
    | { readonly kind: 'checkpoint'; readonly ticket: string; readonly lanes?: string; readonly archive?: ArchiveRequest }
    /** Has the owner of a durable program go on from the checkpoint of a backup, or a machine from a new image. */
    | { readonly kind: 'restore' | 'upgrade-image'; readonly image: { readonly digest: string; readonly lengthBytes: number } | undefined }
    /** Has an owner give up a lost copy, so that a backup can take its name. */
    | { readonly kind: 'abandon-copy' }
    /** Gives the target of a migration the context of its trace. */
    | { readonly kind: 'trace' }
    /** Asks whether the node would carry out the effects that a class uses. */
    | { readonly kind: 'effects'; readonly uses: readonly EffectUse[] }
    /** Asks whether there is room. If a migration of the workload follows, it gets these needs. */
    | { readonly kind: 'expect'; readonly needs: Needs }
    /** Has `module` and `seed`, or else `fields` and `image`. A node that announces no kinds refuses a request without a module. */
    | {
        readonly kind: 'run'
        readonly needs: Needs
        readonly durable?: DurableOptions
        readonly module?: Uint8Array
        readonly seed?: number
        readonly fields?: Readonly<Record<string, unknown>>
        readonly image?: { readonly digest: string; readonly lengthBytes: number }
      }
    | { readonly kind: 'migrate'; readonly to: NodeId; readonly downtimeMs?: number; readonly exceedDowntime?: boolean }
    /** These go only to nodes that announce kinds. `module` is in base64. */
    | ({ readonly kind: 'upgrade'; readonly isDeclared?: boolean } & ({ readonly module: string } | { readonly digest: string }))
    | { readonly kind: 'revive' | 'revert' }
    | { readonly kind: 'end'; readonly reason?: string }
    /** These go only to nodes that know disks. */
    | { readonly kind: 'disks' | 'rest' }
    | { readonly kind: 'stop' | 'start'; readonly timeoutMs?: number; readonly isDeclared?: boolean | undefined }
    | { readonly kind: 'snapshot-step'; readonly ticket: string; readonly order: object }
    | { readonly kind: 'delete-disks'; readonly identity: string; readonly generation: number }
    | ({ readonly kind: 'env' } & EnvChange)
    /** An order to the driver of the workload, with the arguments of its operation. */
    | { readonly kind: `order.${string}` | `snapshot.${string}` }
  )

/** Asks for the lines of a program's log from a position on. With `waits`, the node holds the question for a moment if there are none. */
export interface LogRequest {
  readonly kind: 'logs'
  readonly workload: WorkloadId
  readonly position: number
  readonly waits: boolean
  readonly object?: string | undefined
  readonly level?: LogLevel | undefined
  readonly sinceMs?: number | undefined
}

export type RunRequest = Extract<FleetRequest, { kind: 'run' }>

/** What the owner of a workload says of it. `program` is the digest of the module of a durable one. */
export interface ProgramAnswer {
  readonly epoch: number
  readonly isDurable: boolean
  readonly program?: string
  /** 3.4.0 does not tell these. */
  readonly options?: KeptOptions
}

/** What a workload has kept of the options of its start. */
export interface KeptOptions {
  readonly needs: Needs
  readonly durable?: Omit<DurableOptions, 'failoverAfterMs'>
}

const Amount = v.pipe(v.number(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER))
const Resources = v.object({ cpuMilli: Amount, memoryBytes: Amount })
/** The most bytes of all labels together, as JSON. */
export const MAX_LABEL_BYTES = 512
export const LabelsSchema: v.GenericSchema<Labels> = v.pipe(
  v.record(Name, v.string()),
  v.check((labels) => Buffer.byteLength(JSON.stringify(labels)) <= MAX_LABEL_BYTES),
)
export const NeedsSchema: v.GenericSchema<Needs> = v.object({
  demand: Resources,
  nodeLabels: LabelsSchema,
  kind: v.exactOptional(Name),
  domain: v.exactOptional(v.picklist(['trusted', 'any'])),
  bridge: v.exactOptional(Name),
  hasDefaultReplicas: v.exactOptional(v.boolean()),
  askedBytes: v.exactOptional(Amount),
  uid: v.exactOptional(Name),
})
export const Epoch: v.GenericSchema<number> = v.pipe(Amount, v.integer())

/** The bytes of a member's record never change, and placement and each listing ask for those of all members. */
const parsedMetadata = new WeakMap<Uint8Array, NodeMetadata | undefined>()

export function parseMetadata(bytes: Uint8Array): NodeMetadata | undefined {
  if (!parsedMetadata.has(bytes)) parsedMetadata.set(bytes, readMetadata(bytes))
  return parsedMetadata.get(bytes)
}

const readMetadata: MessageParser<NodeMetadata> = messageParser(
  v.object({
    capacity: Resources,
    free: Resources,
    labels: LabelsSchema,
    isDraining: v.boolean(),
    isHostGoingDown: v.exactOptional(v.boolean()),
    isInGroup: v.boolean(),
    hasJoined: v.boolean(),
    kinds: v.exactOptional(v.array(Name)),
    flags: v.exactOptional(v.object({ digest: v.string(), v1: Amount })),
    level: v.exactOptional(Amount),
    version: v.exactOptional(Name),
    relays: v.exactOptional(v.boolean()),
    isHidden: v.exactOptional(v.boolean()),
    homes: v.exactOptional(v.array(Name)),
    disk: v.exactOptional(v.fallback(v.picklist(['failed', 'full']), 'failed')),
    isStarved: v.exactOptional(v.boolean()),
  }),
)

/** How many relayed links a node publishes, and how many members that it cannot reach. */
export const REACH_LISTED_MAX = 16
export const REASON_LENGTH_MAX = 512
const Reason = v.pipe(v.string(), v.maxLength(REASON_LENGTH_MAX))

const Phase = v.picklist(['preparing', 'copying', 'stopped', 'transferring', 'settling', 'starting', 'done'])
/** A status of a later version is left out, so that it is derived from the other fields. */
const Status = v.fallback(v.optional(v.picklist(WORKLOAD_STATUSES)), undefined)
const StandbySchema = v.object({
  to: Name,
  state: v.fallback(v.picklist(['copying', 'ready', 'waiting']), 'waiting'),
  memoryBytes: Amount,
  wireBytes: Amount,
  bytesPerSecond: Amount,
  endsMs: v.exactOptional(Amount),
})
const ImageStatusSchema = v.object({
  id: Name,
  label: v.exactOptional(v.string()),
  trialId: v.exactOptional(Name),
  formerId: v.exactOptional(Name),
  failure: v.exactOptional(v.object({ id: Name, reason: v.string() })),
  volumes: v.array(v.object({ name: Name, path: v.string(), disk: Amount, sizeBytes: Amount })),
})
export const RecordSchema: v.GenericSchema<unknown, FleetRecord> = v.union([
  v.object({
    workload: v.object({
      id: Name,
      uid: v.exactOptional(Name),
      status: Status,
      epoch: Epoch,
      demand: Resources,
      migration: v.exactOptional(
        v.object({
          to: Name,
          phase: Phase,
          round: Amount,
          ackedBytes: Amount,
          rawBytes: v.exactOptional(Amount),
          pendingBytes: v.exactOptional(Amount),
        }),
      ),
      standby: v.exactOptional(StandbySchema),
      from: v.exactOptional(Name),
      durable: v.exactOptional(
        v.object({
          // A later version may know more conditions. Its workload must still be listed.
          condition: v.fallback(v.picklist(['recovering', 'running', 'short of copies', 'held up', 'failed']), 'held up'),
          keepers: v.array(Name),
          wanted: Amount,
          reason: v.exactOptional(v.string()),
          stoppedBy: v.exactOptional(v.picklist(['order', 'spec'])),
          lastTrap: v.exactOptional(v.string()),
          program: v.exactOptional(Name),
          isAsleep: v.exactOptional(v.literal(true)),
        }),
      ),
      kind: v.exactOptional(Name),
      network: v.exactOptional(v.object({ run: Name, definition: v.string(), ports: v.array(Name) })),
      bridge: v.exactOptional(v.object({ name: Name, mac: Name })),
      whyEmulated: v.exactOptional(Reason),
      pending: v.exactOptional(Reason),
      outlivesNode: v.exactOptional(v.boolean()),
      image: v.exactOptional(ImageStatusSchema),
      restarts: v.exactOptional(Amount),
      condition: v.exactOptional(v.object({ name: Name, problem: v.exactOptional(v.string()) })),
    }),
    instance: v.exactOptional(Amount),
  }),
  v.object({
    link: v.object({
      to: Name,
      mode: v.picklist(['datacenter', 'hybrid', 'internet']),
      rttMs: v.exactOptional(Amount),
      bytesPerSecond: v.exactOptional(Amount),
      forecastBytesPerSecond: v.exactOptional(v.object({ p10: Amount, p50: Amount, p90: Amount })),
    }),
  }),
  v.object({ relayed: v.pipe(v.array(v.object({ to: Name, relay: Name })), v.maxLength(REACH_LISTED_MAX)) }),
  v.object({ unreachable: v.pipe(v.array(v.object({ to: Name, reason: Reason })), v.maxLength(REACH_LISTED_MAX)) }),
  v.object({
    warnings: v.array(
      v.object({ kind: Name, message: v.string(), workload: v.exactOptional(v.string()), isShared: v.exactOptional(v.boolean()) }),
    ),
    unloaded: v.exactOptional(v.array(v.object({ id: Name, uid: v.exactOptional(Name), status: Status }))),
  }),
  v.object({ disks: DiskRecordSchema }),
  v.object({ snapshots: v.object({ workload: Name, names: v.array(Name), takenMs: v.array(Amount) }) }),
  v.object({ members: v.array(Name) }),
  v.object({ traits: v.record(Name, v.record(Name, v.string())) }),
])

/** How many records are told in one message. */
export const NEWS_PAGE = 128
export const NewsPageSchema: v.GenericSchema<unknown, readonly (EarlyRecord & { readonly position: number })[]> = v.array(
  v.object({ node: Name, number: Epoch, record: RecordSchema, position: Epoch }),
)

const Setting = v.exactOptional(v.number())
const Durable = v.object({
  replicas: Setting,
  takeOverMs: Setting,
  replayMs: Setting,
  logBytes: Setting,
  whenFewer: v.exactOptional(v.picklist(['go on', 'wait'])),
})

export const ProgramSchema: v.GenericSchema<ProgramAnswer> = v.object({
  epoch: Epoch,
  isDurable: v.boolean(),
  program: v.exactOptional(Name),
  options: v.exactOptional(v.object({ needs: NeedsSchema, durable: v.exactOptional(Durable) })),
})
export const DURABLE_OPTIONS: readonly string[] = Object.keys(Durable.entries)

/** Names an image that is sent beforehand. */
export const ImageSchema: v.GenericSchema<NonNullable<RunRequest['image']>> = v.object({
  digest: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
  lengthBytes: Amount,
})

export const RunSchema: v.GenericSchema<RunRequest> = v.object({
  kind: v.literal('run'),
  workload: Name,
  needs: NeedsSchema,
  module: v.exactOptional(v.custom<Uint8Array<ArrayBuffer>>(isUint8Array)),
  seed: v.exactOptional(v.number()),
  fields: v.exactOptional(v.record(v.string(), v.unknown())),
  image: v.exactOptional(ImageSchema),
  durable: v.exactOptional(Durable),
})

export const ReportSchema: v.GenericSchema<FleetMigrationReport> = v.object({
  workload: Name,
  from: Name,
  to: Name,
  epoch: Epoch,
  totalMs: Amount,
  pausedMs: Amount,
  throttled: v.exactOptional(v.object({ stops: Amount, totalMs: Amount })),
  rawBytes: Amount,
  wireBytes: Amount,
  reusedBytes: v.exactOptional(
    v.object({
      disksFromReplica: Amount,
      disksFromOldCopy: Amount,
      disksFromImage: Amount,
      memoryFromDisks: Amount,
      memoryFromBaseline: Amount,
    }),
  ),
  prepared: v.exactOptional(v.object({ rawBytes: Amount, wireBytes: Amount })),
  standby: v.exactOptional(StandbySchema),
  isOff: v.exactOptional(v.boolean()),
  isUnmeasured: v.exactOptional(v.boolean()),
  condition: v.exactOptional(v.string()),
  placement: v.exactOptional(v.object({ node: Name, reason: v.string(), refused: v.record(Name, v.string()) })),
})
