import { isDwcpError } from '@dwcp/interface'
import { reachFleet } from '../../connection/reach-fleet.js'
import { findOnlyNode, findOrderTaker } from '../../connection/running-node.js'
import { closeAll, type ReachedNode, reachNodes } from '../../connection/state-directory.js'

/** Finds a node that can give an order to a machine. If there is only one, it is asked nothing else, since a tenant may not do that. */
export async function reachMachine(operation: string, machine: string, directories: readonly string[]): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes[0] !== undefined && nodes.length === 1) return nodes[0]
  closeAll(nodes)
  return findOrderTaker(operation, machine, directories)
}

/** Finds a node that can start a machine. Among several, any will do for one that exists, since its start goes where its disks are. */
export function reachForStart(machine: string, directories: readonly string[]): Promise<ReachedNode> {
  return findOnlyNode(directories, 'on which one to start it').catch(async (error: unknown) => {
    const member = isDwcpError(error, 'ERR_CLI_USAGE') ? await reachFleet(directories).catch(() => undefined) : undefined
    if (member && [...(member.view.off ?? []), ...member.view.workloads].some(({ id }) => id === machine)) return member
    member?.caller.close()
    throw error
  })
}

/** If there is only one node, it is asked nothing else, since a tenant may not look at the fleet. */
export async function reachAnyNode(directories: readonly string[]): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes[0] !== undefined && nodes.length === 1) return nodes[0]
  closeAll(nodes)
  return reachFleet(directories)
}
