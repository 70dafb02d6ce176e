// Snapshots follow their machine only in the background, and some cannot. So each order first asks the nodes what they have.
import { withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, type Snapshot, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { isRevoked } from '../../certificates/revoked.js'
import { askEach } from '../../fleet/ask-each.js'
import type { NodeDisks } from '../../fleet/disk-records.js'
import { MACHINE_KIND } from '../../kinds/kind-names.js'
import type { OperationContext } from '../../operations/entry/operation.js'
import { Count, Text } from '../../operations/entry/schemas.js'
import { belongsTo } from '../snapshot-custody.js'

/** A snapshot as its node tells of it. */
interface KeptSnapshot extends Snapshot {
  /** Why it has not followed its machine. */
  readonly stays?: string | undefined
}

/** A snapshot, and the node that keeps it. */
export interface PlacedSnapshot extends KeptSnapshot {
  readonly node: NodeId
  /** All nodes that have it. There are two until a transfer has ended. */
  readonly holders: readonly NodeId[]
  /** Whether its disks were deleted since, so that any machine of that name is another one. */
  readonly isOfFormerDisks: boolean
}

/** What the nodes have said of their snapshots. */
export interface SnapshotSurvey {
  /** The oldest first. */
  readonly snapshots: readonly PlacedSnapshot[]
  /** The nodes for machines that have not said what they have. */
  readonly unanswered: readonly NodeId[]
}

export const SnapshotSchema: v.GenericSchema<KeptSnapshot> = v.object({
  workload: Text,
  name: Text,
  description: v.optional(v.string()),
  takenMs: Count,
  usedMs: Count,
  identity: v.string(),
  storedBytes: Count,
  problem: v.optional(v.string()),
  stays: v.optional(v.string()),
})

export async function ownSnapshots(
  workload: WorkloadId | undefined,
  { context, fleet }: Pick<OperationContext, 'context' | 'fleet'>,
): Promise<readonly KeptSnapshot[]> {
  const all = (await context.kinds.find(MACHINE_KIND)?.archives?.snapshots?.list(workload)) ?? []
  // On the wire, undefined would become null.
  return all.map(({ description, problem, ...rest }) => ({
    ...rest,
    ...withoutUndefined({ description, problem, stays: fleet.snapshots.whyStays(rest) }),
  }))
}

/** Asks all nodes for the snapshots of one machine, or of all. A node outside the trusted domain has none, and is not believed. */
export async function surveySnapshots(
  workload: WorkloadId | undefined,
  context: OperationContext,
  isLocal = false,
): Promise<SnapshotSurvey> {
  const { fleet, signal } = context
  const { calls, disks, view } = fleet
  const unanswered: NodeId[] = []
  const asked = view
    .nodes()
    .filter(({ domain, isSelf, kinds }) => isSelf || (!isLocal && kinds?.includes(MACHINE_KIND) && domain !== 'untrusted'))
  const lists = await askEach(asked, async ({ id: node, isSelf, state }) => {
    const ask = (): Promise<unknown> => calls.call(node, { kind: 'snapshots', ...withoutUndefined({ workload }) }, signal)
    const answer = isSelf ? await ownSnapshots(workload, context) : state === 'gone' ? undefined : await ask().catch(() => undefined)
    if (v.is(v.array(SnapshotSchema), answer)) return answer.map((one) => ({ ...one, node }))
    if (!isRevoked(node, context.context.options)) unanswered.push(node)
    return []
  })
  signal.throwIfAborted()
  const newest = disks.newest()
  // A node that was silent at a deletion still has the former disks.
  const known = [...newest, ...disks.known().filter(({ id }) => !newest.some((one) => one.id === id))]
  const rankOf = ({ node, problem, workload: id }: Snapshot & { readonly node: NodeId }): number =>
    problem !== undefined ? 2 : Number(!newest.some((one) => one.id === id && one.node === node))
  const ranked = lists.flat().sort((one, other) => rankOf(one) - rankOf(other))
  const copies = Map.groupBy(ranked, (one) => JSON.stringify([one.workload, one.name, one.identity, one.takenMs]))
  const snapshots = [...copies.values()].flatMap((all) =>
    all.slice(0, 1).map((one) => ({
      ...one,
      holders: all.map(({ node }) => node),
      isOfFormerDisks: one.identity !== '' && !known.some((each) => belongsTo(one, each)),
    })),
  )
  return { snapshots: snapshots.sort((one, other) => one.takenMs - other.takenMs), unanswered: unanswered.sort() }
}

/** Whether a snapshot is of that machine, and not of another one with its name. One whose file does not tell is refused when it is read. */
export const isOfMachine = (snapshot: Snapshot, machine: NodeDisks): boolean => snapshot.identity === '' || belongsTo(snapshot, machine)

/**
 * Finds a snapshot of the machine that has the name now, or else of an earlier one.
 * @throws `ERR_CORE_SNAPSHOT` unless exactly one has that name
 */
export async function findSnapshot(
  { name, on, workload }: { readonly workload: WorkloadId; readonly name: string; readonly on?: NodeId | undefined },
  context: OperationContext,
): Promise<PlacedSnapshot> {
  const { snapshots, unanswered } = await surveySnapshots(workload, context)
  const named = snapshots.filter((one) => one.name === name && one.holders.includes(on ?? one.node))
  const [found, ...others] = named.filter((one) => !one.isOfFormerDisks || named.every((each) => each.isOfFormerDisks))
  if (found !== undefined && others.length === 0) return found
  if (found !== undefined)
    throw snapshotError(
      workload,
      'ambiguous',
      `${[found, ...others].map(({ node }) => node).join(' and ')} each have a snapshot ${name}: choose one with --on`,
    )
  const names = snapshots.length === 0 ? '' : `; it has ${snapshots.map((one) => one.name).join(', ')}`
  const silent = unanswered.length === 0 ? '' : `. It may be on ${unanswered.join(' or ')}, which does not answer`
  throw snapshotError(
    workload,
    unanswered.length === 0 ? 'missing' : 'unreachable',
    `${workload} has no snapshot ${name}${on === undefined ? '' : ` on ${on}`}${names}${silent}`,
  )
}

export function snapshotInWords({ isOfFormerDisks, name, node, takenMs, workload }: PlacedSnapshot): string {
  const whose = isOfFormerDisks ? `an earlier machine named ${workload}` : workload
  return `the snapshot ${name} of ${whose} (taken ${new Date(takenMs).toISOString().slice(0, 19)}Z, on ${node})`
}

type SnapshotReason =
  'other-machine' | 'missing' | 'unreachable' | 'ambiguous' | 'name-taken' | 'too-many' | 'not-allowed' | 'moved' | 'not-started'

export const snapshotError = (workload: WorkloadId, reason: SnapshotReason, message: string): DwcpError =>
  new DwcpError('ERR_CORE_SNAPSHOT', message, { details: { workload, reason } })
