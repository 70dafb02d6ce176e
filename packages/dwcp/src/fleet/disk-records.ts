// What nodes say of their disks, and which of those are a workload's newest.
import { type NodeId, uidOfDisks, type WorkloadDisks, type WorkloadId } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { Name } from '../links/message-parser.js'
import { deriveStatus, type WorkloadStatusName } from '../workloads/workload-status.js'

/** What a node publishes about the disks that it has of one workload. */
export interface DiskRecord extends Omit<WorkloadDisks, 'note' | 'wasCutOff'> {
  readonly kind: string
  readonly isOff: boolean
  /** Whether `stop` has turned it off. The control loop then leaves it off. */
  readonly isStopped: boolean
  /** Set while it is off, and its node is going to start it. */
  readonly isPending?: boolean
  /** The name of its run while it is being stopped. A replica that takes that run over finishes the stop. */
  readonly stoppingRun?: string
}

/** A {@link DiskRecord} and the node that it is from. */
export interface NodeDisks extends DiskRecord {
  readonly node: NodeId
}

/** A workload that is off, such as a virtual machine that was stopped, and the node that has its newest disks. */
export interface OffWorkload {
  readonly id: WorkloadId
  /** Tells it from all other workloads of that name. Only a node of 3.4.0 leaves it out. */
  readonly uid?: string
  readonly node: NodeId
  readonly kind: string
  /** Whether `stop` has turned it off. The control loop then leaves it off until somebody starts it. */
  readonly isStopped: boolean
  /** The room that its disks take. */
  readonly sizeBytes: number
  /** Present if it was durable in its last run: the nodes that answer and have all its writes, and how many should. */
  readonly copies?: { readonly keepers: readonly NodeId[]; readonly wanted: number }
}

/** Such a workload as a node lists it. */
export interface OffWorkloadStatus extends OffWorkload {
  readonly status: WorkloadStatusName
}

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const ENTRIES = {
  id: Name,
  kind: Name,
  identity: Name,
  generation: Count,
  replaces: v.array(Name),
  standing: v.fallback(v.picklist(['own', 'unsettled', 'copy']), 'unsettled'),
  fields: v.record(Name, v.string()),
  sizeBytes: Count,
  isIncomplete: v.exactOptional(v.boolean()),
  finalEpoch: v.exactOptional(Count),
  damage: v.exactOptional(v.string()),
  damagedEpoch: v.exactOptional(Count),
  checksum: v.exactOptional(v.string()),
  replicas: v.exactOptional(Count),
  problem: v.exactOptional(v.string()),
  isOff: v.boolean(),
  isStopped: v.boolean(),
  isPending: v.exactOptional(v.boolean()),
  stoppingRun: v.exactOptional(v.string()),
}
export const DiskRecordSchema: v.GenericSchema<DiskRecord> = v.object(ENTRIES)
export const NodeDisksSchema: v.GenericSchema<unknown, NodeDisks> = v.object({ ...ENTRIES, node: Name })

/** Tells these disks from all others of their workload, and from themselves after a further boot. */
export const keyOfDisks = ({ generation, identity, node }: NodeDisks): string => `${node}/${identity}/${generation}`

/**
 * Picks the newest among all that is known of one name. There are several only if the name was given to unrelated disks. A node outside
 * the trusted domain cannot make the disks of a trusted one look old.
 */
export function newestOf(all: readonly NodeDisks[], isUntrusted: (node: NodeId) => boolean): readonly NodeDisks[] {
  // Any other copy may be part of an arrival, which already has the generation that it would get.
  const hasRunAs = ({ finalEpoch, generation, standing }: NodeDisks): number =>
    standing === 'own' || finalEpoch !== undefined ? generation : generation - 1
  const outdates = (other: NodeDisks, { generation, identity }: NodeDisks): boolean =>
    other.replaces.includes(identity) || (other.identity === identity && hasRunAs(other) > generation)
  const among = (some: readonly NodeDisks[]): readonly NodeDisks[] =>
    some.filter((one) => one.standing === 'own' && !some.some((other) => outdates(other, one)))
  const trusted = among(all.filter(({ node }) => !isUntrusted(node)))
  return trusted.length > 0 ? trusted : among(all)
}

/** Picks the newest disks of each name, sorted by name. */
export function newestOfEach(all: readonly NodeDisks[], isUntrusted: (node: NodeId) => boolean): readonly NodeDisks[] {
  const byName = new Map<WorkloadId, NodeDisks[]>()
  for (const one of all) byName.set(one.id, [...(byName.get(one.id) ?? []), one])
  return [...byName.keys()].sort().flatMap((id) => newestOf(byName.get(id) ?? [], isUntrusted))
}

/** Whether disks are neither among the `newest` of their name nor an earlier state of those, as when an operator has given them up. */
export function isUnrelated({ id, identity, standing }: NodeDisks, newest: readonly NodeDisks[]): boolean {
  const others = newest.filter((one) => one.id === id)
  return others.length > 0 ? others.every((one) => one.identity !== identity) : standing === 'own'
}

/** Lists the workloads that are off, each with its newest disks. */
export function offWorkloads(all: readonly NodeDisks[], isUntrusted: (node: NodeId) => boolean): readonly OffWorkloadStatus[] {
  return newestOfEach(all, isUntrusted).flatMap((disks) => {
    const { id, isOff, isPending, isStopped, kind, node, problem, sizeBytes } = disks
    const status = deriveStatus({ off: { problem, isPending } })
    return isOff ? [{ id, uid: uidOfDisks(disks), node, status, kind, isStopped, sizeBytes }] : []
  })
}
