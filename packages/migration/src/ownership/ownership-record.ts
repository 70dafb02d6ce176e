import { Count, Name, parserOf, Reason } from '@dwcp/base/moves'
import type { NodeId, Parser, WorkloadId } from '@dwcp/interface/internal'
import * as v from 'valibot'

/**
 * One attempt to hand a workload over. Each has its own number, so that a refused attempt can never be accepted late. `lineage` is a
 * random id from the creation of the workload; it tells apart workloads that were given the same name. `epoch` is the one that the
 * attempt would create.
 */
export interface Attempt {
  readonly lineage: string
  readonly epoch: number
  readonly number: number
}

interface Common {
  readonly workload: WorkloadId
  readonly lineage: string
  readonly epoch: number
  /** For each lineage, the last attempt that this node has refused for good when it was the target. */
  readonly refused: readonly Attempt[]
  /** The lineages that had this name before, and the epochs that they reached. Other nodes may still ask about them. */
  readonly former?: readonly Former[]
}

interface Former {
  readonly lineage: string
  readonly epoch: number
}

/** What one node knows of the owner of a workload: one record of its journal. */
export type OwnershipRecord =
  /** This node owns it. `active` says that it has run or is about to run; `attempts` counts its offers to other nodes in this epoch. */
  | (Common & { readonly state: 'held'; readonly active: boolean; readonly attempts: number; readonly givenBy?: NodeId })
  /** This node has offered it to `to`, and must not run it until the outcome is known. */
  | (Common & { readonly state: 'offered'; readonly active: boolean; readonly attempts: number; readonly to: NodeId })
  /** `owner` owns it, as far as this node knows. */
  | (Common & { readonly state: 'moved'; readonly owner: NodeId })
  | (Common & { readonly state: 'ended'; readonly reason: string })
  /** This node knows only that it refused an attempt. */
  | (Common & { readonly state: 'none' })

/** What nodes ask each other about ownership. */
export type OwnershipQuestion =
  | { readonly question: 'offer'; readonly workload: WorkloadId; readonly attempt: Attempt }
  | { readonly question: 'inquire'; readonly workload: WorkloadId; readonly attempt: Attempt }
  | { readonly question: 'return'; readonly workload: WorkloadId; readonly lineage: string; readonly epoch: number }
  /** Tells the node from which a workload has come that it has ended. */
  | { readonly question: 'ended'; readonly workload: WorkloadId; readonly lineage: string; readonly reason: string }

export interface OwnershipAnswer {
  readonly outcome: 'accepted' | 'refused' | 'returned' | 'active' | 'stale'
  readonly reason?: string
}

/** Names should be unique, so that more than one lineage for a name is a rare mistake. */
const MAX_REFUSED = 16
const MAX_FORMER = 16
/** The highest epoch and number that a peer may name. A hostile one must not bring an epoch so high that it can no longer be increased. */
const MAX_ASKED = 2 ** 48

const Asked = v.pipe(Count, v.maxValue(MAX_ASKED))
const AttemptSchema = v.strictObject({ lineage: Name, epoch: Asked, number: Asked })
const common = {
  workload: Name,
  lineage: Name,
  epoch: Count,
  refused: v.pipe(v.array(AttemptSchema), v.maxLength(MAX_REFUSED)),
  former: v.exactOptional(v.pipe(v.array(v.strictObject({ lineage: Name, epoch: Count })), v.maxLength(MAX_FORMER))),
}

export const parseRecord: Parser<OwnershipRecord> = parserOf(
  v.variant('state', [
    v.strictObject({ state: v.literal('held'), ...common, active: v.boolean(), attempts: Count, givenBy: v.exactOptional(Name) }),
    v.strictObject({ state: v.literal('offered'), ...common, active: v.boolean(), attempts: Count, to: Name }),
    v.strictObject({ state: v.literal('moved'), ...common, owner: Name }),
    v.strictObject({ state: v.literal('ended'), ...common, reason: Reason }),
    v.strictObject({ state: v.literal('none'), ...common }),
  ]),
)

export const parseQuestion: Parser<OwnershipQuestion> = parserOf(
  v.variant('question', [
    v.strictObject({ question: v.literal('offer'), workload: Name, attempt: AttemptSchema }),
    v.strictObject({ question: v.literal('inquire'), workload: Name, attempt: AttemptSchema }),
    v.strictObject({ question: v.literal('return'), workload: Name, lineage: Name, epoch: Asked }),
    v.strictObject({ question: v.literal('ended'), workload: Name, lineage: Name, reason: Reason }),
  ]),
)

export const parseAnswer: Parser<OwnershipAnswer> = parserOf(
  v.strictObject({
    outcome: v.picklist(['accepted', 'refused', 'returned', 'active', 'stale']),
    reason: v.exactOptional(Reason),
  }),
)

/** Whether this node has refused `attempt` for good. */
export function isRefused(record: OwnershipRecord | undefined, attempt: Attempt): boolean {
  const last = record?.refused.find((refused) => refused.lineage === attempt.lineage)
  return last !== undefined && (attempt.epoch < last.epoch || (attempt.epoch === last.epoch && attempt.number <= last.number))
}

/** The fields that every later record of the same lineage keeps. */
export function carriedFields({ workload, lineage, epoch, refused, former }: OwnershipRecord): Common {
  return { workload, lineage, epoch, refused, ...(former ? { former } : {}) }
}

/** The common fields of the first record of a lineage, some of which come from the record that it replaces. */
export function firstRecordOf(before: OwnershipRecord | undefined, next: { readonly workload: WorkloadId } & Former): Common {
  const { workload, lineage, epoch } = next
  if (before === undefined || before.state === 'none') return { workload, lineage, epoch, refused: before?.refused ?? [] }
  if (before.lineage === lineage) return { ...carriedFields(before), epoch }
  const others = (before.former ?? []).filter((each) => each.lineage !== before.lineage)
  const former = [...others.slice(1 - MAX_FORMER), { lineage: before.lineage, epoch: before.epoch }]
  return { workload, lineage, epoch, refused: before.refused, former }
}

/**
 * Whether `attempt` was accepted. Only its source can bring its lineage to its epoch, and the source has one attempt open at a time: so
 * if the epoch was reached, it was by this attempt.
 */
export function hasReached(record: OwnershipRecord | undefined, attempt: Attempt): boolean {
  if (record === undefined || record.state === 'none') return false
  return [record, ...(record.former ?? [])].some((each) => each.lineage === attempt.lineage && each.epoch >= attempt.epoch)
}

/** The record, with `attempt` refused for good. */
export function withRefusal(record: OwnershipRecord | undefined, workload: WorkloadId, attempt: Attempt): OwnershipRecord {
  const before: OwnershipRecord = record ?? { state: 'none', workload, lineage: attempt.lineage, epoch: 0, refused: [] }
  if (isRefused(before, attempt)) return before
  const others = before.refused.filter((refused) => refused.lineage !== attempt.lineage)
  return { ...before, refused: [...others.slice(1 - MAX_REFUSED), attempt] }
}
