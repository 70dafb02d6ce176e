// The rules by which a group may run PBFT.
import type { Logger, NodeId } from '@dwcp/interface'
import { MEMBERS_MAX, MEMBERS_MIN, type PbftConfiguration } from '../../pbft/data/configuration.js'
import type { EpochEnd } from '../epoch-environment.js'
import type { MemberChanges } from '../group.js'
import { groupError } from '../state/group-errors.js'
import type { Card } from './introductions.js'

/** @throws `ERR_ACP_PROTOCOL` */
export function checkPbftMembers(members: readonly NodeId[]): void {
  const count = `${members.length} (${members.join(', ')})`
  if (members.length < MEMBERS_MIN) {
    const text = `PBFT needs at least ${MEMBERS_MIN} members, since it takes three honest ones to outvote one that lies, and this group would have ${count}: give it more members, or use Raft`
    throw groupError('ERR_ACP_PROTOCOL', text)
  }
  if (members.length > MEMBERS_MAX)
    throw groupError('ERR_ACP_PROTOCOL', `PBFT runs with at most ${MEMBERS_MAX} members, and this group would have ${count}: give it fewer`)
}

/** The members of a next epoch, sorted. @throws `ERR_ACP_PROTOCOL` */
export function changedMembers(present: readonly NodeId[], { add = [], addLearners = [], remove = [] }: MemberChanges): readonly NodeId[] {
  if (addLearners.length > 0) throw groupError('ERR_ACP_PROTOCOL', 'every member of a PBFT group votes: add them as voters')
  return [...new Set([...present, ...add])].filter((member) => !remove.includes(member)).sort()
}

/** The configuration of these members. Its operators are those that all of them name. */
export function configurationOf(members: readonly NodeId[], cards: ReadonlyMap<NodeId, Card>): PbftConfiguration {
  const all = members.flatMap((member) => cards.get(member) ?? [])
  const operators = [...new Set(all[0]?.operators)].filter((key) => all.every((card) => card.operators.includes(key))).sort()
  return { members, keys: all.map(({ key }) => key), operators, snapshotEntries: Math.min(...all.map((card) => card.snapshotEntries)) }
}

/**
 * A leader of Raft that lies could name itself as an operator, and then order Raft. So a member drops the operators that it does not know.
 * They are part of all that it signs, so it confirms no first state of an epoch that has them.
 */
export function withOwnOperators(
  end: EpochEnd,
  { logger, operators: own }: { readonly logger: Logger; readonly operators: readonly string[] },
): EpochEnd {
  const { pbft } = end
  const unknown = pbft?.operators.filter((key) => !own.includes(key)) ?? []
  if (!pbft || unknown.length === 0) return end
  logger.warn({ unknown }, 'the seal names operators that this member does not know: it begins the epoch without them')
  return { ...end, pbft: { ...pbft, operators: pbft.operators.filter((key) => own.includes(key)) } }
}
