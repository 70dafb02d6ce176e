import { isDwcpError } from '@dwcp/interface'
import { usageError, versionMismatch } from '../errors.js'
import { type ControlCaller, hasFields, isUnknownOperation } from './call.js'
import type { FleetView } from './fleet-view.js'
import { askEach, closeAll, noNode, type ReachedNode, reachNodes } from './state-directory.js'

export const isFleetView = (value: unknown): value is FleetView => hasFields<FleetView>(value, 'self', 'nodes', 'workloads', 'links')

/** Calls `fleet` or `fleet-watch` for a page, or without a `limit` for all. A node of 3.4.0 has no pages, and gives all. */
export async function callForPage(
  caller: ControlCaller,
  name: 'fleet' | 'fleet-watch',
  limit: number | undefined,
  options?: Parameters<ControlCaller['call']>[2],
): Promise<unknown> {
  try {
    return await caller.call(name, limit === undefined ? {} : { limit }, options)
  } catch (error) {
    // A socket has another code for a refused argument than the API.
    if (limit === undefined || !(isDwcpError(error, 'ERR_CORE_OPERATION') || isDwcpError(error, 'ERR_CLI_CONTROL'))) throw error
    return await caller.call(name, {}, options)
  }
}

/**
 * Connects to a node of this user that can speak for the fleet. Close it afterwards.
 * @param limit - With it, the view of a large fleet is a page.
 * @throws `ERR_CLI_NO_NODE`; `ERR_CLI_USAGE` if the nodes are in different fleets; `ERR_CLI_CONTROL` if all are of a former version.
 */
export async function reachFleet(directories: readonly string[], limit?: number): Promise<ReachedNode & { readonly view: FleetView }> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0) throw noNode()
  // Only whole lists show whether several nodes are in one fleet.
  const { answers, failures } = await askEach(nodes, ({ caller }) => callForPage(caller, 'fleet', nodes.length === 1 ? limit : undefined))
  const able = answers.flatMap(({ answer: view, ...node }) => (isFleetView(view) ? [{ ...node, view }] : []))
  const found = able.find(({ view }) => able.every((other) => view.nodes.some(({ id }) => id === other.view.self)))
  closeAll(nodes, found)
  if (found !== undefined) return found
  if (able.length === 0) throw failures.find(({ error }) => !isUnknownOperation(error))?.error ?? versionMismatch()
  const known = able.map(({ directory }) => directory).join(', ')
  throw usageError(`the nodes of this user are not in one fleet: choose one with --dir; there are ${known}`)
}
