// Snapshots stay on the node that has stored them, wherever their machine goes. So each order first asks the nodes what they have.
import { withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, type Snapshot, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { isRevoked } from '../../../membership/revoked.js'
import type { OperationContext } from '../../../operations/entry/operation.js'
import { Count, Text } from '../../../operations/entry/schemas.js'
import { MACHINE_KIND } from '../../kind-names.js'

/** A snapshot, and the node that keeps it. */
export interface PlacedSnapshot extends Snapshot {
  readonly node: NodeId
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

export const SnapshotSchema: v.GenericSchema<Snapshot> = v.object({
  workload: Text,
  name: Text,
  description: v.optional(v.string()),
  takenMs: Count,
  usedMs: Count,
  identity: v.string(),
  storedBytes: Count,
  problem: v.optional(v.string()),
})

export async function ownSnapshots(workload: WorkloadId | undefined, { context }: OperationContext): Promise<readonly Snapshot[]> {
  const all = (await context.kinds.find(MACHINE_KIND)?.archives?.snapshots?.list(workload)) ?? []
  // On the wire, undefined would become null.
  return all.map(({ description, problem, ...rest }) => ({ ...rest, ...withoutUndefined({ description, problem }) }))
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
    .filter(
      ({ domain, id, isSelf, kinds }) =>
        isSelf || (!isLocal && kinds?.includes(MACHINE_KIND) && domain !== 'untrusted' && view.supports(id, 'snapshots')),
    )
  const lists = await Promise.all(
    asked.map(async ({ id: node, isSelf, state }) => {
      const ask = (): Promise<unknown> => calls.call(node, { kind: 'snapshots', ...withoutUndefined({ workload }) }, signal)
      const answer = isSelf ? await ownSnapshots(workload, context) : state === 'gone' ? undefined : await ask().catch(() => undefined)
      if (v.is(v.array(SnapshotSchema), answer)) return answer.map((one) => ({ ...one, node }))
      if (!isRevoked(node, context.context.options)) unanswered.push(node)
      return []
    }),
  )
  signal.throwIfAborted()
  const known = disks.known()
  const isKnown = ({ identity, workload: id }: Snapshot): boolean =>
    identity === '' || known.some((one) => one.id === id && (one.identity === identity || one.replaces.includes(identity)))
  const snapshots = lists.flat().map((one) => ({ ...one, isOfFormerDisks: !isKnown(one) }))
  return { snapshots: snapshots.sort((one, other) => one.takenMs - other.takenMs), unanswered: unanswered.sort() }
}

/** @throws `ERR_CORE_SNAPSHOT` unless exactly one node has it */
export async function findSnapshot(
  { name, on, workload }: { readonly workload: WorkloadId; readonly name: string; readonly on?: NodeId | undefined },
  context: OperationContext,
): Promise<PlacedSnapshot> {
  const { snapshots, unanswered } = await surveySnapshots(workload, context)
  const [found, ...others] = snapshots.filter((one) => one.name === name && one.node === (on ?? one.node))
  if (found !== undefined && others.length === 0) return found
  if (found !== undefined)
    throw snapshotError(
      workload,
      `${[found, ...others].map(({ node }) => node).join(' and ')} each have a snapshot ${name}: choose one with --on`,
    )
  const names = snapshots.length === 0 ? '' : `; it has ${snapshots.map((one) => one.name).join(', ')}`
  const silent = unanswered.length === 0 ? '' : `. It may be on ${unanswered.join(' or ')}, which does not answer`
  throw snapshotError(workload, `${workload} has no snapshot ${name}${on === undefined ? '' : ` on ${on}`}${names}${silent}`)
}

export function snapshotInWords({ isOfFormerDisks, name, node, takenMs, workload }: PlacedSnapshot): string {
  const whose = isOfFormerDisks ? `an earlier machine named ${workload}` : workload
  return `the snapshot ${name} of ${whose} (taken ${new Date(takenMs).toISOString().slice(0, 19)}Z, on ${node})`
}

export const snapshotError = (workload: WorkloadId, message: string): DwcpError =>
  new DwcpError('ERR_CORE_SNAPSHOT', message, { details: { workload } })
