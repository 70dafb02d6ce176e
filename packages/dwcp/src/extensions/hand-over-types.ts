import type { WorkloadId } from '@dwcp/interface'
import type { LogShipping } from '@dwcp/wasm/durable'
import type { DurableOptions } from '../workloads/durable-types.js'
import type { EffectUse } from '../workloads/owned-programs.js'
import type { CheckpointReport } from './backup-types.js'

/** A durable workload of this node that is on its way to another cluster. */
export interface Departure extends Omit<LogShipping, 'replay' | 'resume'> {
  /** The id of its incarnation, which tells it from any other workload of that name. */
  readonly life: string
  readonly epoch: number
  readonly module: Uint8Array
  readonly durable: DurableOptions
  /** Ends the departure. A workload that was stopped goes on as soon as it is not held. */
  release(): Promise<void>
}

/** How a workload comes from another cluster. */
export interface ArrivalOptions extends Omit<CheckpointReport['options'], 'durable'> {
  readonly signal?: AbortSignal
  readonly checkpoint: AsyncIterable<Uint8Array>
  readonly durable: DurableOptions
  readonly life: string
  /** Writes the hold. It is called when this node owns the name, and before anything is stored that could run. */
  readonly hold: () => Promise<void>
}

/** What a package needs of a member of a group in order to move durable workloads out of the group, or into it. */
export interface HandOverAccess {
  /**
   * The key of a workload's hold, which is a lock in the group's store. While the key exists, no member starts a durable workload of that
   * name, and the incarnation whose `life` is the key's value stays paused.
   */
  holdKey(workload: WorkloadId): string
  /** The hosts and functions for which a class of this node waits, or which it has used in the last ten minutes. */
  effectsOf(workload: WorkloadId): readonly EffectUse[]
  /** Says why this node would refuse one of the effects that another has named with `effectsOf`. Undefined if it allows all. */
  whyEffectsFail(workload: WorkloadId, uses: unknown): string | undefined
  /** @throws `ERR_CORE_NOT_DURABLE`, `ERR_WORKLOAD_STATE` */
  depart(workload: WorkloadId): Promise<Departure>
  /** Resolves when the workload is held on this node, and has all the copies that it can get. */
  receive(workload: WorkloadId, options: ArrivalOptions): Promise<Pick<LogShipping, 'replay' | 'safe'>>
  /** Lets a workload of this node go on at once if it is no longer held. */
  review(workload: WorkloadId): Promise<void>
  /**
   * Ends a workload if it has this life and is on this node. Its clients are sent on to `cluster`, if one is given.
   * @returns whether it is certain that no copy of that life is left.
   */
  discard(workload: WorkloadId, life: string, cluster: string | undefined): Promise<boolean>
}
