import { isDwcpError } from '@dwcp/interface'
import { reachFleet } from '../../connection/reach-fleet.js'
import { findOrderTaker } from '../../connection/running-node.js'
import { closeAll, noNode, type ReachedNode, reachNodes } from '../../connection/state-directory.js'

/** Finds the node for an operation about a workload that may not run: the only one, the one that runs it, or else one of the fleet. */
export async function reachAny(operation: string, workload: string, directories: readonly string[]): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes[0] === undefined) throw noNode()
  if (nodes.length === 1) return nodes[0]
  closeAll(nodes)
  return findOrderTaker(operation, workload, directories).catch((error: unknown) =>
    isDwcpError(error, 'ERR_CLI_NO_WORKLOAD') ? reachFleet(directories) : Promise.reject(error),
  )
}
