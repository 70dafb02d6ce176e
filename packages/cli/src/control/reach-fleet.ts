import { usageError, versionMismatch } from '../errors.js'
import { askEach, closeAll, noNode, type ReachedNode, reachNodes } from '../state-directory.js'
import { hasFields, isUnknownOperation } from './call.js'
import type { FleetView } from './fleet-view.js'
import type { Listing } from './older-statuses.js'

export const isFleetView = (value: unknown): value is FleetView => hasFields<FleetView>(value, 'self', 'nodes', 'workloads', 'links')

/** Gives an answer in which each workload has a status, whichever version the node has. */
export async function completed<Answer extends Listing>(answer: Answer): Promise<Answer> {
  const { workloads, off = [], down = [] } = answer
  const isComplete = [...workloads, ...off, ...down].every(({ status }) => status !== undefined)
  return isComplete ? answer : (await import('./older-statuses.js')).withStatuses(answer)
}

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
  if (found !== undefined) return { ...found, view: await completed(found.view) }
  if (able.length === 0) throw failures.find(({ error }) => !isUnknownOperation(error))?.error ?? versionMismatch()
  const known = able.map(({ directory }) => directory).join(', ')
  throw usageError(`the nodes of this user are not in one fleet: choose one with --dir; there are ${known}`)
}
