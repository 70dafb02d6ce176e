// The copies that are left of a program whose last keeper was buried. Their nodes report them as problems.
import type { NodeId, WorkloadId } from '@dwcp/interface'
import { programOfShard } from '../workloads/shard-count.js'
import { copyOn } from './copy-operations.js'
import type { OperationContext } from './entry/operation.js'

/** The node with the newest of them, from which `revive` goes on. One that does not say how far its copy reaches comes last. */
export async function lastCopyOf(workload: WorkloadId, context: OperationContext): Promise<NodeId | undefined> {
  const ask = async (node: NodeId) => {
    const { index = -1, term = -1 } = (await copyOn(node, workload, context).catch(() => undefined))?.position ?? {}
    return { node, term, index }
  }
  const copies = await Promise.all(holdersOf(workload, context).map(ask))
  return copies.sort((one, other) => other.term - one.term || other.index - one.index)[0]?.node
}

/** The lost workloads that `end` gives up for this name: itself, and the other shards if it is the first. */
export function lostOf(workload: WorkloadId, context: OperationContext): readonly WorkloadId[] {
  const { statuses } = context.fleet
  const declared = context.context.rules.lostOf(workload)
  if (declared.includes(workload)) return declared
  if (statuses.lost(workload).length > 0) return statuses.lost().filter((id) => id === workload || programOfShard(id) === workload)
  return holdersOf(workload, context).length === 0 ? [] : [workload]
}

function holdersOf(workload: WorkloadId, { fleet, node, runtime }: OperationContext): readonly NodeId[] {
  const { ended, keepers } = runtime.ownership.known(workload) ?? {}
  if (ended === undefined || keepers === undefined) return []
  const others = fleet.view
    .warnings()
    .flatMap((one) => (one.kind === 'leftover' && one.workload === workload && one.node !== node.id ? [one.node] : []))
  return [...(runtime.durable.current?.keepers?.isLeftOver(workload) ? [node.id] : []), ...others]
}
