import type { ControlArguments } from '@dwcp/base'
import type { FlagsStatus, Health, LinkStatus, MigrationProgress, NodeMigrationReport, WorkloadStatus } from '@dwcp/core'
import type { Address, LinkForecast } from '@dwcp/interface'
import { answerWith, type ControlCaller, hasFields } from '../control/call.js'
import { cliError, usageError } from '../errors.js'
import { reachFleet } from '../fleet/reach-fleet.js'
import { type ReachedNode, reachNodes, unlessSilent } from '../state-directory.js'

/** Nodes of former versions say nothing of their health. */
export interface NodeStatus extends Partial<Health> {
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
 * Finds the node of this user that runs `workload`. Its caller stays open, and those of all other nodes are closed. `asked` gets
 * the names of those that have answered. @throws
 * `ERR_CLI_NO_NODE`, `ERR_CLI_NO_WORKLOAD`.
 */
async function findWorkload(workload: string, directories: readonly string[], asked: Set<string>): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0)
    throw cliError('ERR_CLI_NO_NODE', 'no node of this user runs: start one with dwcp run or dwcp node, or say where it is with --dir')
  const known: string[] = []
  let found: ReachedNode | undefined
  let fate: string | undefined
  const answers = await Promise.allSettled(nodes.map((node) => unlessSilent(node, statusOf(node))))
  for (const [at, node] of nodes.entries()) {
    const answer = answers[at]
    if (answer?.status !== 'fulfilled') continue
    const { id, workloads } = answer.value
    asked.add(id)
    const present = workloads.filter(
      ({ state, durable }) => durable !== undefined || state === 'running' || state === 'leaving' || state === 'settling',
    )
    known.push(...present.map((each) => `${each.id} on ${id}`))
    if (found === undefined && present.some((each) => each.id === workload)) found = node
    fate ??= workloads.find((each) => each.id === workload && each.state === 'ended')?.reason
  }
  for (const node of nodes) if (node !== found) node.caller.close()
  if (found !== undefined) return found
  const failure = answers.find((answer) => answer.status === 'rejected')
  if (failure !== undefined) throw failure.reason
  const hint = fate === undefined ? `; there is ${known.join(', ') || 'none at all'}` : ` any more: ${fate}`
  throw cliError('ERR_CLI_NO_WORKLOAD', `no node of this user runs ${workload}${hint}`)
}

/** A node that can give orders about a workload. `owner` is absent if it is that node. */
export interface OrderTaker extends ReachedNode {
  readonly owner?: string
}

/** Finds the node of this user that runs the workload, or else one that forwards the operation to its owner. Close its caller afterwards. */
export async function findOrderTaker(operation: string, workload: string, directories: readonly string[]): Promise<OrderTaker> {
  const asked = new Set<string>()
  try {
    return await findWorkload(workload, directories, asked)
  } catch (error) {
    const member = await reachFleet(directories).catch(() => undefined)
    if (member === undefined) throw error
    const { down, self, workloads } = member.view
    // What a node has just said itself is newer than what the fleet has heard of it.
    const owner = [...workloads, ...(down ?? [])].find(({ id, node }) => id === workload && !asked.has(node))?.node
    // Versions that do not list what is down forward only migrations.
    if (owner !== undefined && (down !== undefined || operation === 'migrate')) return { ...member, owner }
    member.caller.close()
    if (owner === undefined) throw error
    const message = `${workload} is on ${owner}, and ${self} runs an older version that cannot pass "${operation}" on: upgrade it, or type the command on the machine of ${owner}`
    throw cliError('ERR_CLI_CONTROL', message)
  }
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
