import type { FlagsStatus, LinkStatus, MigrationProgress, NodeMigrationReport, WorkloadStatus } from '@dwcp/core'
import type { Address, LinkForecast } from '@dwcp/interface'
import { answerWith, type ControlCaller, hasFields } from '../control/call.js'
import type { ControlArguments } from '../control/serve.js'
import { cliError, usageError } from '../errors.js'
import { type ReachedNode, reachNodes } from '../state-directory.js'

export interface NodeStatus {
  readonly id: string
  readonly pid: number
  readonly address: Address
  readonly workloads: readonly WorkloadStatus[]
  /** The node's links, each with a forecast for the next ten seconds. */
  readonly links: readonly (LinkStatus & { readonly forecast?: LinkForecast })[]
  readonly flags: FlagsStatus
}

export async function statusOf({ caller }: Pick<ReachedNode, 'caller'>): Promise<NodeStatus> {
  return answerWith<NodeStatus>(await caller.call('status'), 'workloads', 'links', 'address', 'pid')
}

/**
 * Finds the node of this user that runs `workload`. Its caller stays open, and those of all other nodes are closed. @throws
 * `ERR_CLI_NO_NODE`, `ERR_CLI_NO_WORKLOAD`.
 */
export async function findWorkload(workload: string, directories: readonly string[]): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0)
    throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: start one with dwcp run or dwcp node, or say where it is with --dir')
  const known: string[] = []
  let found: ReachedNode | undefined
  for (const node of nodes) {
    const { id, workloads } = await statusOf(node)
    const present = workloads.filter(
      ({ state, durable }) => durable !== undefined || state === 'running' || state === 'leaving' || state === 'settling',
    )
    known.push(...present.map((each) => `${each.id} on ${id}`))
    if (found === undefined && present.some((each) => each.id === workload)) found = node
  }
  for (const node of nodes) if (node !== found) node.caller.close()
  if (found === undefined)
    throw cliError('ERR_CLI_NO_WORKLOAD', `no node of this user runs ${workload}; there is ${known.join(', ') || 'none at all'}`)
  return found
}

/** @throws `ERR_CLI_NO_NODE`; `ERR_CLI_USAGE` if several nodes run. */
export async function findOnlyNode(directories: readonly string[], choice: string): Promise<ReachedNode> {
  const [node, ...others] = await reachNodes(directories)
  if (node === undefined)
    throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: start one with dwcp node, or say where it is with --dir')
  if (others.length === 0) return node
  for (const { caller } of [node, ...others]) caller.close()
  const known = [node, ...others].map(({ directory }) => directory).join(', ')
  throw usageError(`several nodes of this user run: say with --dir ${choice}; there are ${known}`)
}

export async function callMigrate(
  caller: ControlCaller,
  order: { readonly args: ControlArguments; readonly signal: AbortSignal; readonly onProgress: (progress: MigrationProgress) => void },
): Promise<NodeMigrationReport> {
  const { args, signal, onProgress } = order
  const onEvent = (event: object): void => {
    if (hasFields<MigrationProgress>(event, 'phase', 'round', 'roundRawBytes')) onProgress(event)
  }
  return answerWith<NodeMigrationReport>(await caller.call('migrate', args, { signal, onEvent }), 'rounds', 'totalMs', 'wireBytes')
}
