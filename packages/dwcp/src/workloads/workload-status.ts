import type { Address, EndCause, HostedWorkload, ImageStatus, NodeId, WorkloadId } from '@dwcp/interface'
import type { MigrationPhase } from '@dwcp/migration'
import type { DurableStatus } from './durable-types.js'

/** All values of `status`, the most urgent first. docs/operating/check-a-workload.md says what each means, and what to do. */
export const WORKLOAD_STATUSES = [
  'lost',
  'failed',
  'unreachable',
  'blocked',
  'pending',
  'recovering',
  'degraded',
  'unknown',
  'starting',
  'stopping',
  'upgrading',
  'migrating',
  'paused',
  'stopped',
  'running',
  'sleeping',
  'finished',
  'ended',
] as const

/** How a workload does, in the one word that all nodes, commands and metrics use for it. A later version may add values. */
export type WorkloadStatusName = (typeof WORKLOAD_STATUSES)[number]

/** What is being done to a workload. */
export type WorkloadActivity = Extract<WorkloadStatusName, 'starting' | 'stopping' | 'upgrading' | 'migrating'>

/**
 * Where a workload is, as far as this node knows:
 * - `running`: it runs here.
 * - `leaving`: it is here, and a migration is in progress.
 * - `settling`: it was offered to another node that does not say whether it took over, or it was lost with an earlier process and the
 *   group does not know yet. It runs nowhere until that is settled. A workload that has outlived an earlier process is also settling
 *   until its owner is known, and is left as it was meanwhile.
 * - `moved`: it is on `owner`. A member of a group also knows workloads that were never here.
 * - `ended`: it has finished, was closed, has failed or was lost with its process. `cause` says which.
 * - `waiting`: it was given to this node, which has not begun to run it. The source takes it back, or says that it no longer can. A
 *   durable workload also waits while it is recovering or has failed.
 */
export type WorkloadState = 'running' | 'leaving' | 'settling' | 'moved' | 'ended' | 'waiting'

/** A move that is prepared, and what that costs. */
export interface StandbyStatus {
  readonly to: NodeId
  /** `copying` until its first round has arrived. It is `waiting` while it has given way to other work, and is then sent anew. */
  readonly state: 'copying' | 'ready' | 'waiting'
  /** The memory of its guest, which it takes on its target. */
  readonly memoryBytes: number
  /** What it has sent so far. */
  readonly wireBytes: number
  /** What it has sent on average since it became ready. */
  readonly bytesPerSecond: number
  /** When it ends by itself, in ms since 1970. Absent until it has been ready. */
  readonly endsMs?: number
}

/** How one workload does and where it is, as far as this node knows. */
export interface WorkloadStatus {
  readonly id: WorkloadId
  /** Tells it from all other workloads of that name, from its creation to its end. Absent if this node has not heard it. */
  readonly uid?: string
  /** How it does, on whichever node it is. The other fields give the details. */
  readonly status: WorkloadStatusName
  readonly state: WorkloadState
  readonly epoch: number
  readonly owner?: NodeId
  readonly address?: Address
  readonly reason?: string
  /** Present if it has ended. Programs decide by this, since `reason` is a sentence for people. */
  readonly cause?: EndCause
  readonly phase?: MigrationPhase
  /** Present while the move of a machine that is here is prepared. */
  readonly standby?: StandbyStatus
  /** The kind of a workload that is here. Absent for a WebAssembly program. */
  readonly kind?: string
  /** Set for a workload here that runs on when the node closes. */
  readonly outlivesNode?: boolean
  /** Present while a workload here stands still, as a machine does that is paused or has crashed. Its `state` says only where it is. */
  readonly condition?: NonNullable<HostedWorkload['condition']>
  /** Present for an image here that has the option `restart`: how often its command was started again since it was last off. */
  readonly restarts?: number
  /** Present for a machine that has fallen back to emulation: why it does not run under KVM. */
  readonly whyEmulated?: string
  /** Present for a machine on a bridge: the name of that, and the machine's MAC address. */
  readonly bridge?: NonNullable<HostedWorkload['bridge']>
  /** Present while a change waits, as for the next start of a machine, with what it is. */
  readonly pending?: string
  /** Present for a class that is here and has stored what would fail its next upgrade: a sentence for each such field. */
  readonly warnings?: readonly string[]
  /** Present for the machine of a container image that is here, a moment after it is on. */
  readonly image?: ImageStatus
  /** Present for a shard that is here: how many its program has. */
  readonly shards?: number
  /** Present for a durable workload that this node owns. */
  readonly durable?: DurableStatus
}

/** What decides the status of a workload. The entries of `workloads()` and `fleet.workloads()` are such facts, also those of older nodes. */
export interface StatusFacts extends Partial<Pick<WorkloadStatus, 'cause' | 'condition' | 'phase' | 'state'>> {
  /** What its owner has derived. An owner of an older version publishes only the other facts. */
  readonly status?: WorkloadStatusName | undefined
  readonly durable?: Pick<DurableStatus, 'condition' | 'isAsleep' | 'isCopyLost' | 'stoppedBy' | 'waitsForKeeper'>
  readonly migration?: { readonly phase: MigrationPhase }
  readonly activity?: WorkloadActivity | undefined
  /** Whether its owner is suspect or gone. */
  readonly isOwnerSilent?: boolean
  /** Whether its durable state is gone, and nobody has restored it or given it up. */
  readonly isLost?: boolean
  /** Present if it is off, and only its disks are left. `problem` says what is wrong with those, or why it is off against all orders. */
  readonly off?: { readonly problem?: string | undefined; readonly isPending?: boolean | undefined }
}

/** Derives the status of a workload. Nothing else decides what to call one. */
export function deriveStatus(facts: StatusFacts): WorkloadStatusName {
  const { activity, cause, condition, durable, isOwnerSilent, migration, off, phase = migration?.phase, state, status } = facts
  if (facts.isLost) return 'lost'
  if (off !== undefined) return off.problem !== undefined ? 'failed' : off.isPending ? 'pending' : 'stopped'
  if (state === 'ended') return cause === 'finished' || cause === 'stopped' ? cause : 'ended'
  // What a silent owner has said last may no longer be true.
  if (isOwnerSilent) return 'unreachable'
  if (status !== undefined) return status
  if (phase !== undefined) return phase === 'settling' ? 'blocked' : 'migrating'
  if (activity !== undefined) return activity
  if (state === 'moved') return 'unknown'
  if (durable?.isCopyLost) return 'lost'
  if (durable?.waitsForKeeper) return 'blocked'
  if (durable?.condition === 'failed' || condition?.problem !== undefined) return 'failed'
  if (durable?.condition === 'recovering') return 'recovering'
  if (state === 'settling' || state === 'waiting') return 'blocked'
  if (durable?.stoppedBy !== undefined || condition?.name === 'off') return 'stopped'
  if (durable?.condition === 'held up') return 'blocked'
  if (condition !== undefined) return 'paused'
  if (durable?.condition === 'short of copies') return 'degraded'
  return durable?.isAsleep ? 'sleeping' : 'running'
}

/** What a caller is told of a lost workload, after `is` or `was`. It names no backup, since a client is not to learn the paths of a node. */
export const LOST_IN_WORDS =
  'lost, since its last copy is missing or damaged. An operator must restore it or give it up: "dwcp fleet" names the commands'

/** Completes a sentence that begins with the name of a workload, as in `is migrating` and `has failed`. */
export const statusInWords = (status: WorkloadStatusName): string =>
  `${status === 'failed' || status === 'finished' || status === 'ended' ? 'has' : 'is'} ${status}`
