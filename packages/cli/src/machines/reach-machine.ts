import { findOrderTaker } from '../node/running-node.js'
import { closeAll, type ReachedNode, reachNodes } from '../state-directory.js'

/** Finds a node that can give an order to a machine. If there is only one, it is asked nothing else, since a tenant may not do that. */
export async function reachMachine(operation: string, machine: string, directories: readonly string[]): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes[0] !== undefined && nodes.length === 1) return nodes[0]
  closeAll(nodes)
  return findOrderTaker(operation, machine, directories)
}
