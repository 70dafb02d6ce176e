// What a cluster remembers about the hand-overs of one workload. docs/internals/wire/handover.md describes the protocol.
import type { TransactionStep } from '@dwcp/core/consensus'
import * as v from 'valibot'
import type { WorkloadReport } from '../plan/plan-types.js'
import { putLive } from './store.js'

/** One attempt to hand a workload over. */
export interface Attempt {
  readonly id: string
  /** The other cluster. */
  readonly cluster: string
  /** The id of the incarnation, which tells this cluster's copy from any other workload of that name. */
  readonly life: string
  /** The identity of the workload, which is the same in all clusters. Earlier versions send none. */
  readonly identity?: string | undefined
}

/** It stays for ever, since the other cluster may ask about an attempt at any time. */
export interface HandOverRecord {
  /** While this is present, the copy must not run. A copy that is `spare` was given away or refused, and is to be deleted. */
  readonly open?: (Attempt & { readonly step: 'offered' | 'arriving' | 'spare' }) | undefined
  /** The cluster that has taken the workload from this one. */
  readonly awayAt?: string | undefined
  /** The cluster against whose quota it counts here. */
  readonly guestOf?: string | undefined
  /** The identity of the workload that has left or arrived. It tells that workload from a namesake when it comes back. */
  readonly identity?: string | undefined
  /** Marks a shard that has never been here, while others of its program have arrived. `awayAt` is the cluster that sent those. */
  readonly isAwaited?: boolean | undefined
  /** The last attempt that this cluster has accepted from each other one. */
  readonly accepted: readonly (readonly [cluster: string, attempt: string])[]
}

/** The source writes `offer`, and then `give` or `keep`. The target writes `arrive`, and then `accept` or `refuse`. */
export type HandOverEvent = 'offer' | 'give' | 'keep' | 'arrive' | 'accept' | 'refuse' | 'clear'

const Text = v.string()
export const RecordSchema: v.GenericSchema<HandOverRecord> = v.object({
  open: v.optional(
    v.object({ id: Text, cluster: Text, life: Text, identity: v.optional(Text), step: v.picklist(['offered', 'arriving', 'spare']) }),
  ),
  awayAt: v.optional(Text),
  guestOf: v.optional(Text),
  identity: v.optional(Text),
  isAwaited: v.optional(v.boolean()),
  accepted: v.array(v.tuple([Text, Text])),
})

export const NO_RECORD: HandOverRecord = { accepted: [] }

/** The record after an event. It is the given object if the event comes too late, or is about another attempt. */
export function after(record: HandOverRecord, event: HandOverEvent, attempt: Attempt): HandOverRecord {
  const { awayAt, open } = record
  const { cluster, id } = attempt
  if (open === undefined) {
    if (event === 'arrive') return { ...record, open: { ...attempt, step: 'arriving' } }
    return event === 'offer' && awayAt === undefined ? { ...record, open: { ...attempt, step: 'offered' } } : record
  }
  if (open.id !== id || open.cluster !== cluster) return record
  switch (`${open.step} ${event}`) {
    case 'offered give':
      return { ...record, open: { ...open, step: 'spare' }, awayAt: cluster, identity: open.identity }
    case 'arriving refuse':
      return { ...record, open: { ...open, step: 'spare' } }
    case 'arriving accept': {
      const accepted = [...record.accepted.filter(([from]) => from !== cluster), [cluster, id] as const]
      // A workload that comes back is what it was before it left.
      return { accepted, guestOf: awayAt === undefined ? cluster : record.guestOf, identity: open.identity ?? record.identity }
    }
    case 'offered keep':
    case 'spare clear':
      return { ...record, open: undefined }
    default:
      return record
  }
}

export const hasAccepted = ({ accepted }: HandOverRecord, { cluster, id }: Omit<Attempt, 'life'>): boolean =>
  accepted.some(([from, attempt]) => from === cluster && attempt === id)

/** Writes a record together with the hold that core obeys. */
export function stepsFor(workload: string, record: HandOverRecord, holdKey: string): readonly TransactionStep[] {
  const held = record.open?.life ?? (record.awayAt === undefined ? undefined : '')
  return [putLive(`handovers/${workload}`, record), held === undefined ? { delete: holdKey } : { put: holdKey, value: held }]
}

/** Frees the name of a workload that another cluster has, and the quota of a guest. It gives no steps if there is nothing to forget. */
export function forgetting(workload: string, record: HandOverRecord | undefined, holdKey: string): readonly TransactionStep[] {
  const { accepted, awayAt, guestOf, identity, open } = record ?? NO_RECORD
  return open !== undefined || (awayAt ?? guestOf ?? identity) === undefined ? [] : stepsFor(workload, { accepted }, holdKey)
}

/** Whether an arriving workload is another than the one that has left under its name. Between earlier versions, that cannot be told. */
export function isNamesake({ awayAt, guestOf, identity }: HandOverRecord, from: string, arriving: string | undefined): boolean {
  // A guest that has left holds its name against all but the cluster that sent it, whose quota a later one counts against too.
  if (awayAt === undefined || arriving === undefined || from === guestOf) return false
  // Only its home gives a workload an identity, so one that has left home without any comes back without.
  return identity === undefined ? guestOf === undefined : identity !== arriving
}

/** The state of a workload that the loop must leave alone. @param isSplit - Whether it is a shard, away from others that are here. */
export function reportFor({ awayAt, open }: HandOverRecord, isSplit = false): WorkloadReport | undefined {
  if (open?.step === 'arriving') return { state: 'starting', why: `the cluster ${open.cluster} is handing it over` }
  if (isSplit) {
    const remedy = 'Hand the program over again, or move its shards back. If that one was deleted there, delete the program here too'
    return { state: 'waiting', why: `this shard was last in the cluster ${awayAt}, and calls from those that are here wait. ${remedy}` }
  }
  if (awayAt !== undefined) return { state: 'handed over', why: `it was handed over to the cluster ${awayAt}` }
  if (open?.step === 'spare') return { state: 'ending', why: `its hand-over from the cluster ${open.cluster} was given up` }
  const why = `it was offered to the cluster ${open?.cluster}, and stays paused until that cluster says whether it has taken it`
  return open && { state: 'paused', why }
}
