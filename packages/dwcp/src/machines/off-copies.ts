// The copies of a durable machine that is off. Each start and each move takes a new epoch, so the group's log says which are still equal.
import type { Grant, NodeId } from '@dwcp/interface'
import { isUnrelated, type NodeDisks } from '../fleet/disk-records.js'
import type { Problem } from '../workloads/health-types.js'

/** What is known of the disks of one name. */
export interface KnownDisks {
  readonly all: readonly NodeDisks[]
  readonly newest: readonly NodeDisks[]
  /** The group's record of the name. */
  readonly grant: Grant | undefined
  readonly answers: (node: NodeId) => boolean
}

/** Whether these disks are a keeper's copy that got every write of the machine. It may have gone bad since. */
export function isOfLastRun(one: NodeDisks, { grant, newest }: KnownDisks): boolean {
  const isFinal = grant?.ended !== undefined && grant.epoch === (one.finalEpoch ?? one.damagedEpoch)
  // A restore gives the machine other disks without a run.
  return isFinal && grant.keepers?.includes(one.node) === true && !isUnrelated(one, newest)
}

/** Whether these disks are a keeper's copy with every write of the machine. */
export const isEqualCopy = (one: NodeDisks, known: KnownDisks): boolean => isOfLastRun(one, known) && faultOf(one, known) === undefined

/** Why the owner's disks or those of a keeper are bad. A change before their first checksum shows only beside the other copies. */
export function faultOf(one: NodeDisks, known: KnownDisks): string | undefined {
  if (one.damage !== undefined || one.checksum === undefined) return one.damage
  const voters = lastOf(known).filter(({ checksum, identity }) => checksum !== undefined && identity === one.identity)
  const agreeWith = ({ checksum }: NodeDisks): readonly NodeDisks[] => voters.filter((other) => other.checksum === checksum)
  const majority = voters.map(agreeWith).find(({ length }) => 2 * length > voters.length)
  if (majority === undefined || majority.includes(one) || !voters.includes(one)) return undefined
  return `it differs from the copies on ${majority.map(({ node }) => node).join(' and ')}, which agree`
}

/** Present if copies that should be equal are not, and nothing says which is right. */
export function differenceOf(known: KnownDisks): string | undefined {
  const compared = wholeOf(known).filter(({ checksum }) => checksum !== undefined)
  if (known.newest.length > 1 || new Set(compared.map(({ checksum }) => checksum)).size < 2) return undefined
  return `the copies on ${compared.map(({ node }) => node).join(' and ')} differ, and nothing says which is right`
}

/** The disks that have all writes of the machine, the owner's first. */
export const wholeOf = (known: KnownDisks): readonly NodeDisks[] =>
  lastOf(known).filter((one) => !one.isIncomplete && faultOf(one, known) === undefined)

/** The disks from which the machine could start now without any loss, the owner's first. */
export const usableOf = (known: KnownDisks): readonly NodeDisks[] => wholeOf(known).filter(({ node }) => known.answers(node))

/** The problem of a durable machine that has moved while it was off. That takes an epoch without keepers, so its copies are old since. */
export function loneDisksProblems(newest: NodeDisks, grant: Grant | undefined): readonly (Problem & { readonly node: NodeId })[] {
  const { id: workload, isOff, node, replicas = 0 } = newest
  if (!isOff || replicas === 0 || grant === undefined || grant.keepers !== undefined) return []
  const message = `${workload} is off, and short of copies: it has 1 of ${1 + replicas}, on ${node}. Start the machine, which makes new ones`
  return [{ kind: 'workload', node, workload, message }]
}

const lastOf = (known: KnownDisks): readonly NodeDisks[] => [...known.newest, ...known.all.filter((one) => isOfLastRun(one, known))]

/** Names the best disks that are left beside those of the node `except`. */
export function copiesInWords(known: KnownDisks, except?: NodeId): string {
  const { all, answers, newest } = known
  const others = all.filter(({ node, sizeBytes }) => node !== except && sizeBytes > 0)
  const nodesOf = (some: readonly NodeDisks[]): string => some.map(({ node }) => `${node}${answers(node) ? '' : ' (silent)'}`).join(', ')
  const whole = others.filter((one) => wholeOf(known).includes(one))
  const bad = others.filter((one) => faultOf(one, known) !== undefined)
  const old = others
    .filter((one) => !whole.includes(one) && !bad.includes(one) && !isUnrelated(one, newest))
    .sort((one, other) => other.generation - one.generation)
  const parts = [
    ...(whole.length > 0 ? [`all its writes are on ${nodesOf(whole)}`] : []),
    ...(old.length > 0
      ? [old.length > 1 ? `old copies are on ${nodesOf(old)}, the newest first` : `an old copy is on ${nodesOf(old)}`]
      : []),
    ...(bad.length > 0 ? [`the disks on ${nodesOf(bad)} are bad`] : []),
    differenceOf(known) ?? [],
  ]
  return parts.flat().join(', and ') || `no ${except === undefined ? '' : 'other '}node is known to have a copy`
}
