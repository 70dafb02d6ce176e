// A machine that has shut down with its host starts again with it. While that host is down, only the group can take a stop for it.
import { decodeEnding, encodeEnding, type WorkloadId } from '@dwcp/interface/internal'
import { giveUpState } from '../../durable/give-up-state.js'
import type { OperationContext } from '../../operations/entry/operation.js'

/**
 * Whether this node can stop such a machine. A further epoch would turn the replicas of a durable one into old copies, and the control
 * loop would start a declared one all the same.
 */
export function isOffWithItsHost(workload: WorkloadId, { context, fleet, node, runtime }: OperationContext): boolean {
  const { ended, keepers } = runtime.ownership.known(workload) ?? {}
  const home = fleet.statuses.off().find(({ id }) => id === workload)?.node
  if (context.group === undefined || home === undefined || home === node.id || fleet.view.isMember(home)) return false
  const cause = ended === undefined ? undefined : decodeEnding(ended).cause
  return (cause === 'node-closed' || cause === 'stopped') && keepers === undefined && context.rules.declaredOf(workload) === undefined
}

/** Its node reads this end before it starts anything. @throws `ERR_OWNERSHIP_EPOCH` if that has been quicker */
export const stopInGroup = (workload: WorkloadId, { context, runtime }: OperationContext): Promise<void> =>
  giveUpState(runtime.ownership, { workload, ending: encodeEnding('stopped', 'its host was down') }, context)
