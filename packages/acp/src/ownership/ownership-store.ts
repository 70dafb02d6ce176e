import { LinkedAbort } from '@dwcp/base'
import type { Clock, NodeId, WorkloadId } from '@dwcp/interface'
import type { Answer } from './ownership-command.js'
import type { OwnershipRecord } from './record.js'
import type { WorkloadCommand } from './rules.js'

export type StoreCommand = WorkloadCommand['what'] | 'bury'

export interface CommandOptions {
  readonly epoch?: number
  readonly object?: string
  readonly keepers?: readonly NodeId[]
  readonly signal?: AbortSignal | undefined
}

/** Where nodes agree on who owns what. A command is applied once at most, and never after a later call was answered. */
export interface OwnershipStore {
  /** @throws `ERR_OWNERSHIP_REFUSED` or `signal.reason` if the command was not applied; `ERR_OWNERSHIP_OUTCOME_UNKNOWN`. */
  submit(what: StoreCommand, subject: string, options?: CommandOptions): Promise<Answer>
  /** Does ahead what the first durable command would wait for, if there is such a thing. */
  prepareDurable?(signal: AbortSignal): Promise<void>
  /** The current record. No earlier command of this node can still change it. @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN` */
  read(workload: WorkloadId): Promise<OwnershipRecord | undefined>
  /** All current records. @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN` */
  list(): Promise<readonly OwnershipRecord[]>
  /** Whether the local records follow the group only in batches, or after a `ping`. */
  isPaced?(): boolean
  /** Resolves when the group or store answers. */
  ping(signal: AbortSignal): Promise<unknown>
}

/** Aborts after `delayMs`, or when the caller's signal does. */
export const deadlineIn = (clock: Clock, delayMs: number, signal?: AbortSignal): LinkedAbort =>
  new LinkedAbort(signal).abortAfter(clock, delayMs, () => new Error(`no answer for ${delayMs} ms`))
