import { usageError, versionMismatch } from '../errors.js'
import { hasFields, isUnknownOperation } from './call.js'
import type { FleetView } from './fleet-view.js'
import { askEach, closeAll, noNode, type ReachedNode, reachNodes } from './state-directory.js'

export const isFleetView = (value: unknown): value is FleetView => hasFields<FleetView>(value, 'self', 'nodes', 'workloads', 'links')

/**
 * Connects to a node of this user that can speak for the fleet. Close it afterwards.
 * @throws `ERR_CLI_NO_NODE`; `ERR_CLI_USAGE` if the nodes are in different fleets; `ERR_CLI_CONTROL` if all are of a former version.
 */
export async function reachFleet(directories: readonly string[]): Promise<ReachedNode & { readonly view: FleetView }> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0) throw noNode()
  const { answers, failures } = await askEach(nodes, ({ caller }) => caller.call('fleet'))
  const able = answers.flatMap(({ answer: view, ...node }) => (isFleetView(view) ? [{ ...node, view }] : []))
  const found = able.find(({ view }) => able.every((other) => view.nodes.some(({ id }) => id === other.view.self)))
  closeAll(nodes, found)
  if (found !== undefined) return found
  if (able.length === 0) throw failures.find(({ error }) => !isUnknownOperation(error))?.error ?? versionMismatch()
  const known = able.map(({ directory }) => directory).join(', ')
  throw usageError(`the nodes of this user are not in one fleet: choose one with --dir; there are ${known}`)
}
