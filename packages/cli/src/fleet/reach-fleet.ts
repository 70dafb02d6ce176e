import { hasFields } from '../control/call.js'
import { cliError, usageError, versionMismatch } from '../errors.js'
import { type ReachedNode, reachNodes } from '../state-directory.js'
import type { FleetView } from './operations.js'

export const isFleetView = (value: unknown): value is FleetView => hasFields<FleetView>(value, 'self', 'nodes', 'workloads', 'links')

/**
 * Connects to a node of this user that can speak for the fleet. Close its caller afterwards.
 * @throws `ERR_CLI_NO_NODE`; `ERR_CLI_USAGE` if the nodes are in different fleets; `ERR_CLI_CONTROL` if all are of a former version.
 */
export async function reachFleet(directories: readonly string[]): Promise<ReachedNode & { readonly view: FleetView }> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0)
    throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: start one with dwcp node, or say where it is with --dir')
  const able: (ReachedNode & { readonly view: FleetView })[] = []
  for (const node of nodes) {
    // A node of a former version does not know the operation.
    const view = await node.caller.call('fleet').catch(() => undefined)
    if (isFleetView(view)) able.push({ ...node, view })
  }
  const found = able.find(({ view }) => able.every((other) => view.nodes.some(({ id }) => id === other.view.self)))
  for (const { caller } of nodes) if (caller !== found?.caller) caller.close()
  if (found !== undefined) return found
  if (able.length === 0) throw versionMismatch()
  const known = able.map(({ directory }) => directory).join(', ')
  throw usageError(`the nodes of this user are not in one fleet: choose one with --dir; there are ${known}`)
}
