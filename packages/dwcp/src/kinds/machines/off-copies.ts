// The copies of a durable machine that is off. Each start and each move takes a new epoch, so the group's log says which are still equal.
import type { Grant, NodeId } from '@dwcp/interface'
import { isUnrelated, type NodeDisks } from '../../fleet/disk-records.js'

/** What is known of the disks of one name. */
export interface KnownDisks {
  readonly all: readonly NodeDisks[]
  readonly newest: readonly NodeDisks[]
  /** The group's record of the name. */
  readonly grant: Grant | undefined
  readonly answers: (node: NodeId) => boolean
}

/** Whether these disks are a keeper's copy with every write of the machine. */
export function isEqualCopy(one: NodeDisks, { grant, newest }: Pick<KnownDisks, 'grant' | 'newest'>): boolean {
  const isOfLastRun = grant?.ended !== undefined && grant.epoch === one.finalEpoch && grant.keepers?.includes(one.node) === true
  // A restore gives the machine other disks without a run.
  return isOfLastRun && !isUnrelated(one, newest)
}

/** The disks from which the machine could start now without any loss, the owner's first. */
export function usableOf(known: KnownDisks): readonly NodeDisks[] {
  const { all, answers, newest } = known
  return [...newest.filter((one) => !one.isIncomplete), ...all.filter((one) => isEqualCopy(one, known))].filter(({ node }) => answers(node))
}

/** Names the best disks that are left beside those of the node `except`. */
export function copiesInWords(known: KnownDisks, except?: NodeId): string {
  const { all, answers, newest } = known
  const others = all.filter(({ node, sizeBytes }) => node !== except && sizeBytes > 0)
  const nodesOf = (some: readonly NodeDisks[]): string => some.map(({ node }) => `${node}${answers(node) ? '' : ' (silent)'}`).join(', ')
  const whole = others.filter((one) => (newest.includes(one) && !one.isIncomplete) || isEqualCopy(one, known))
  const old = others
    .filter((one) => !whole.includes(one) && !isUnrelated(one, newest))
    .sort((one, other) => other.generation - one.generation)
  const parts = [
    ...(whole.length > 0 ? [`all its writes are on ${nodesOf(whole)}`] : []),
    ...(old.length > 0
      ? [old.length > 1 ? `old copies are on ${nodesOf(old)}, the newest first` : `an old copy is on ${nodesOf(old)}`]
      : []),
  ]
  return parts.join(', and ') || `no ${except === undefined ? '' : 'other '}node is known to have a copy`
}
