import { MAX_FRAME_BYTES } from '@dwcp/base/moves'
import type {
  Clock,
  Logger,
  MessageTransport,
  NodeId,
  Ownership,
  RateAdvisor,
  RequestClient,
  StateCodec,
  WorkloadDriver,
} from '@dwcp/interface/internal'
import type { LeftBaselines } from './left-baselines.js'
import type { MigrationQuestion } from './migration-messages.js'
import type { AwaitedReplies } from './replies.js'

/** The channel of the state streams; questions go over `migration`. */
export const STATE_CHANNEL = 'migration/state'

/** How long a question about the outcome of a migration waits for its answer. */
export const OUTCOME_TIMEOUT_MS = 5_000

/** How long to wait before asking again who may run a workload. */
export const SETTLE_RETRY_MS = 250

/** What a migration uses of a `RateAdvisor`: forecasts and, where it has them, requests for other traffic to make way. */
export type MigrationAdvisor = Pick<RateAdvisor, 'forecast'> & Partial<Pick<RateAdvisor, 'demand'>>

/** What the source's and the target's side of a migration have in common. */
export interface MigrationContext {
  readonly self: NodeId
  readonly transport: MessageTransport
  readonly codec: StateCodec
  readonly ownership: Ownership
  readonly drivers: ReadonlyMap<string, WorkloadDriver>
  readonly advisor: MigrationAdvisor | undefined
  /** See `MigratorOptions.linkNamed`. */
  readonly linkNamed: ((peer: NodeId) => Promise<void>) | undefined
  /** See `MigratorOptions.usesPipe`. */
  readonly usesPipe: (peer: NodeId, isWayBack?: boolean, hasReplica?: boolean) => boolean
  /** See `MigratorOptions.rateOf`. */
  readonly rateOf: (peer: NodeId) => number | undefined
  /** For each workload that has arrived through a pipe, the node that it has come from. */
  readonly pipedFrom: WeakMap<object, NodeId>
  readonly leftBaselines: LeftBaselines
  readonly replies: AwaitedReplies
  readonly requestClient: RequestClient<MigrationQuestion>
  readonly clock: Clock
  readonly logger: Logger
  /** Aborted when the node closes. */
  readonly closing: AbortSignal
  readonly limits: Required<MigrationLimits>
}

/** Limits on the memory and the waiting times of migrations. */
export interface MigrationLimits {
  /** How long the target may take to prepare. @defaultValue 10000 */
  readonly prepareTimeoutMs: number
  /** How long a target waits without hearing from the source before it cancels the incoming migration. @defaultValue 30000 */
  readonly idleTimeoutMs: number
  /** How long a closing target stays reachable, so that sources learn the outcome of their migrations. @defaultValue 2000 */
  readonly partingTimeoutMs: number
  /** How long the source waits without any progress at the target before it gives up. @defaultValue 10000 */
  readonly stallTimeoutMs: number
  /** The most workloads that migrate to this node at the same time. @defaultValue 16 */
  readonly maxArrivals: number
  /** The most standbys that this node keeps for others. They do not count as arrivals. @defaultValue 64 */
  readonly maxStandbys?: number
  /** How long a prepared move waits for the command to move. @defaultValue 600000 */
  readonly standbyMs?: number
  /** This node drops the standbys that it keeps when its host has less memory free. @defaultValue 134217728 */
  readonly standbySpareBytes?: number
  /** The longest encoded frame that a node accepts, in bytes. @defaultValue 16777216 */
  readonly maxFrameBytes: number
  /** How much encoded state may wait for the transport, in bytes. @defaultValue 2097152 */
  readonly queueBytes: number
}

/** The default limits. */
export const MIGRATION_LIMITS: Required<MigrationLimits> = {
  prepareTimeoutMs: 10_000,
  idleTimeoutMs: 30_000,
  stallTimeoutMs: 10_000,
  partingTimeoutMs: 2_000,
  maxArrivals: 16,
  maxStandbys: 64,
  standbyMs: 600_000,
  standbySpareBytes: 128 * 1024 * 1024,
  maxFrameBytes: MAX_FRAME_BYTES,
  queueBytes: 2 * 1024 * 1024,
}
