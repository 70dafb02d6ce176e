import type { NodeId } from '@dwcp/interface'
import type { Answer, OwnershipCommand } from './ownership-command.js'
import { keepersWith, type OwnershipRecord } from './record.js'

export type WorkloadCommand = Pick<OwnershipCommand, 'from' | 'subject' | 'epoch' | 'object' | 'keepers'> & {
  readonly what: Exclude<OwnershipCommand['what'], 'begin' | 'bury'>
}

/**
 * Decides whether a command is allowed, and returns the workload's new record. It is the given object if nothing changes.
 *
 * @param nextEpoch - The epoch for a newly created workload. It must be higher than all that a workload of this name ever had.
 */
export function applyCommand(command: WorkloadCommand, record: OwnershipRecord | undefined, nextEpoch: number): Answer {
  const { epoch, from, keepers, object, subject, what } = command
  if (what === 'create') {
    if (record !== undefined && record.ended === undefined) return { outcome: 'wrong epoch', number: 0, record }
    return done({ workload: subject, epoch: nextEpoch, owner: from, active: false, ...(keepers && { keepers: [from] }) })
  }
  if (record === undefined) return { outcome: 'wrong epoch', number: 0 }
  if (what === 'transfer') return transfer(command, record)
  if (what === 'succeed') return succeed(command, record)
  const isOwners = record.owner === from && record.epoch === epoch
  // A node that does not know the outcome repeats its command.
  if (isOwners && what === 'end' && record.ended !== undefined) return done(record)
  if (!isOwners || record.ended !== undefined) return { outcome: 'wrong epoch', number: 0, record }
  if (what === 'keep')
    return record.keepers && keepers ? done({ ...record, keepers: keepersWith(from, keepers) }) : { outcome: 'unreadable', number: 0 }
  return done(what === 'end' ? { ...record, ended: object } : { ...record, active: true })
}

/** A keeper takes the workload over. The others remain keepers, so that one of them can do the same if this one fails. */
function succeed({ epoch, from }: WorkloadCommand, record: OwnershipRecord): Answer {
  const { ended, keepers, workload } = record
  if (ended !== undefined || record.epoch !== epoch || !keepers?.includes(from)) return { outcome: 'wrong epoch', number: 0, record }
  return done({ workload, epoch: epoch + 1, owner: from, active: true, keepers: keepersWith(from, keepers) })
}

/** The owner gives the workload away, or its former owner takes it back before the new one has started it. */
function transfer({ epoch, from, object: to }: WorkloadCommand, record: OwnershipRecord): Answer {
  const { active, ended, givenBy, keepers, owner, workload } = record
  const wrong: Answer = { outcome: 'wrong epoch', number: 0, record }
  if (ended !== undefined) return wrong
  if (record.epoch === epoch + 1 && owner === to && givenBy === from) return done(record)
  if (record.epoch !== epoch) return wrong
  if (to === from ? owner === from || givenBy !== from : owner !== from) return wrong
  if (to === from && active) return { outcome: 'active', number: 0, record }
  return done({
    workload,
    epoch: epoch + 1,
    owner: to,
    active: false,
    givenBy: from,
    ...(keepers && { keepers: keepersWith(to, keepers) }),
  })
}

/**
 * The record of a workload after the death of a node. Undefined if the workload is not affected. If the node ran it, it has ended. If the
 * node had been given it and had not started it, it goes back to its former owner.
 *
 * A durable workload is left to its keepers. It ends only if another node, the `reporter`, declares its last keeper dead.
 */
export function recordAfterNodeDeath(record: OwnershipRecord, node: NodeId, reason: string, reporter: NodeId): OwnershipRecord | undefined {
  const { active, epoch, givenBy, keepers, owner, workload } = record
  if (keepers !== undefined && record.ended === undefined) {
    if (reporter === node || !keepers.includes(node)) return undefined
    const others = keepers.filter((keeper) => keeper !== node)
    return others.length === 0 ? { ...record, ended: reason } : { ...record, keepers: others }
  }
  if (record.ended !== undefined || (owner !== node && givenBy !== node)) return undefined
  if (owner !== node) return { workload, epoch, owner, active }
  if (!active && givenBy !== undefined && givenBy !== node) return { workload, epoch: epoch + 1, owner: givenBy, active: false, givenBy }
  return { ...record, ended: reason }
}

const done = (record: OwnershipRecord): Answer => ({ outcome: 'done', number: 0, record })
