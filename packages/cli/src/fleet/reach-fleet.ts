import { isDwcpError } from '@dwcp/interface'
import { hasFields } from '../control/call.js'
import { cliError, usageError, versionMismatch } from '../errors.js'
import { type ReachedNode, reachNodes, unlessSilent } from '../state-directory.js'
import type { FleetView } from './fleet-view.js'

export const isFleetView = (value: unknown): value is FleetView => hasFields<FleetView>(value, 'self', 'nodes', 'workloads', 'links')

/**
 * Connects to a node of this user that can speak for the fleet. Close its caller afterwards.
 * @throws `ERR_CLI_NO_NODE`; `ERR_CLI_USAGE` if the nodes are in different fleets; `ERR_CLI_CONTROL` if all are of a former version.
 */
export async function reachFleet(directories: readonly string[]): Promise<ReachedNode & { readonly view: FleetView }> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0)
    throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: start one with dwcp node, or say where it is with --dir')
  const answers = await Promise.allSettled(nodes.map((node) => unlessSilent(node, node.caller.call('fleet'))))
  const able = nodes.flatMap((node, at) => {
    const answer = answers[at]
    return answer?.status === 'fulfilled' && isFleetView(answer.value) ? [{ ...node, view: answer.value }] : []
  })
  const found = able.find(({ view }) => able.every((other) => view.nodes.some(({ id }) => id === other.view.self)))
  for (const { caller } of nodes) if (caller !== found?.caller) caller.close()
  if (found !== undefined) return found
  // A node of a former version does not know the operation.
  const reasons = answers.flatMap((one) =>
    one.status === 'rejected' && (isDwcpError(one.reason, 'ERR_CLI_NO_ANSWER') || isDwcpError(one.reason, 'ERR_CORE_DENIED'))
      ? [one.reason]
      : [],
  )
  if (able.length === 0) throw reasons[0] ?? versionMismatch()
  const known = able.map(({ directory }) => directory).join(', ')
  throw usageError(`the nodes of this user are not in one fleet: choose one with --dir; there are ${known}`)
}
