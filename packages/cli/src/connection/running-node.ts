import type { ControlArguments } from '@dwcp/base'
import type {
  DoorStatus,
  FlagsStatus,
  Health,
  LinkStatus,
  MigrationProgress,
  NodeMigrationReport,
  OffWorkloadStatus,
  WorkloadStatus,
} from '@dwcp/core/internal'
import { type Address, DwcpError, isDwcpError, type LinkForecast } from '@dwcp/interface'
import { usageError } from '../errors.js'
import { answerWith, type ControlCaller, hasFields } from './call.js'
import type { FleetView } from './fleet-view.js'
import { reachFleet } from './reach-fleet.js'
import { askEach, closeAll, noNode, type ReachedNode, reachNodes } from './state-directory.js'

/** Nodes of former versions say nothing of their health. */
export interface NodeStatus extends Partial<Health> {
  readonly id: string
  readonly pid: number
  readonly address: Address
  readonly hasUserKey?: boolean
  readonly certificateEndsMs?: number
  readonly workloads: readonly WorkloadStatus[]
  /** The workloads that are off, and whose newest disks the node has. */
  readonly off?: readonly OffWorkloadStatus[]
  readonly doors?: readonly DoorStatus[]
  /** The node's links, each with a forecast for the next ten seconds. */
  readonly links: readonly (LinkStatus & { readonly forecast?: LinkForecast })[]
  readonly flags: FlagsStatus
}

export async function statusOf({ caller }: Pick<ReachedNode, 'caller'>): Promise<NodeStatus> {
  return answerWith<NodeStatus>(await caller.call('status'), 'workloads', 'links', 'address', 'pid')
}

/**
 * A name means one workload only within a fleet. One that runs goes before those that are off.
 * @throws `ERR_CLI_USAGE` if several nodes have one of that name, unless they prove to be in one fleet.
 */
export async function requireNoNamesake(
  workload: string,
  nodes: readonly { readonly directory: string; readonly answer: NodeStatus }[],
): Promise<void> {
  const running = nodes.filter(({ answer }) => answer.workloads.some(({ id, state }) => id === workload && state === 'running'))
  const holders = running.length > 0 ? running : nodes.filter(({ answer }) => answer.off?.some(({ id }) => id === workload))
  if (holders.length < 2) return
  const directories = holders.map(({ directory }) => directory)
  const member = await reachFleet(directories).catch(() => undefined)
  member?.caller.close()
  if (!holders.every(({ answer }) => member?.view.nodes.some(({ id }) => id === answer.id)))
    throw usageError(`several workloads have the name ${workload}: choose one with --dir; there are ${directories.join(', ')}`)
}

/**
 * Finds the node of this user that runs `workload`. Its caller stays open, and those of all other nodes are closed. `asked` gets
 * the names of those that have answered. @throws
 * `ERR_CLI_NO_NODE`, `ERR_CLI_NO_WORKLOAD`, `ERR_CLI_USAGE`.
 */
async function findWorkload(workload: string, directories: readonly string[], asked: Set<string>, isForOff: boolean): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes.length === 0) throw noNode('start one with dwcp run or dwcp node, or say where it is with --dir')
  const { answers, failures } = await askEach(nodes, statusOf)
  const presentOn = ({ workloads }: NodeStatus): readonly string[] =>
    workloads.flatMap(({ id, state, durable }) => (durable !== undefined || ['running', 'leaving', 'settling'].includes(state) ? [id] : []))
  for (const { answer } of answers) asked.add(answer.id)
  const found =
    answers.find(({ answer }) => presentOn(answer).includes(workload)) ??
    answers.find(({ answer }) => isForOff && answer.off?.some(({ id }) => id === workload))
  await requireNoNamesake(workload, answers).catch((error: unknown) => {
    closeAll(nodes)
    throw error
  })
  closeAll(nodes, found)
  if (found !== undefined) return found
  if (failures[0] !== undefined) throw failures[0].error
  const known = answers.flatMap(({ answer }) => presentOn(answer).map((id) => `${id} on ${answer.id}`))
  const ended = answers.flatMap(({ answer }) => answer.workloads).filter(({ id, state }) => id === workload && state === 'ended')
  const fate = ended.find(({ reason }) => reason !== undefined)?.reason
  if (ended.some(({ status }) => status === 'lost'))
    throw new DwcpError('ERR_CLI_NO_WORKLOAD', `${workload} is lost: restore it, or give it up. "dwcp fleet" names the commands`, {
      details: { reason: 'lost' },
    })
  const hint = fate === undefined ? `; there is ${known.join(', ') || 'none at all'}` : ` any more: ${fate}`
  const details = { wasEnded: ended.length > 0 && ended.every(({ cause }) => cause === 'ordered') }
  throw new DwcpError('ERR_CLI_NO_WORKLOAD', `no node of this user runs ${workload}${hint}`, { details })
}

/** The operations that are also for a workload that is off. */
const FOR_OFF = ['migrate', 'stop', 'start']

/** A node that can give orders about a workload. `owner` is absent if it is that node. */
export interface OrderTaker extends ReachedNode {
  readonly owner?: string
  /** The fleet as that node sees it. Present with `owner`. */
  readonly view?: FleetView
}

/** Finds the node of this user that runs the workload, or else one that forwards the operation to its owner. Close it afterwards. */
export async function findOrderTaker(operation: string, workload: string, directories: readonly string[]): Promise<OrderTaker> {
  const asked = new Set<string>()
  const isForOff = FOR_OFF.includes(operation)
  try {
    return await findWorkload(workload, directories, asked, isForOff)
  } catch (error) {
    // A tenant may not ask how a node does. The answer to the order itself tells it more.
    if (isDwcpError(error, 'ERR_CORE_DENIED') && directories.length === 1) return findOnlyNode(directories, 'which one to ask')
    const member = await reachFleet(directories).catch(() => undefined)
    if (member === undefined) throw error
    const { down = [], off = [], unloaded = [], workloads } = member.view
    // What a node has just said itself is newer than what the fleet has heard of it.
    const owner = [...workloads, ...down, ...unloaded, ...(isForOff ? off : [])].find(
      ({ id, node, status }) => id === workload && status !== 'lost' && !asked.has(node),
    )?.node
    if (owner !== undefined) return { ...member, owner }
    // Only a member's control plane knows whether a workload without an owner has lost its state, and waits for this order.
    if ((operation === 'end' || operation === 'revive') && (await isLost(member, workload, operation))) return member
    if (await isCounted(member, workload)) return member
    member.caller.close()
    throw error
  }
}

/** Whether a name is that of a spec with `count`. Any member gives an order to its workloads, or lists them in its refusal. */
function isCounted({ caller }: ReachedNode, name: string): Promise<boolean> {
  return caller.call('spec.list', { kind: 'workload', name }).then(
    (answer) => hasFields<{ specs: readonly { spec: object }[] }>(answer, 'specs') && answer.specs.some(({ spec }) => 'count' in spec),
    () => false,
  )
}

function isLost({ caller }: ReachedNode, workload: string, step: string): Promise<boolean> {
  return caller.call('losses', { workload, step }).then(
    (answer) => hasFields<{ notice: string }>(answer, 'notice'),
    () => false,
  )
}

/** @throws `ERR_CLI_NO_NODE`; `ERR_CLI_USAGE` if several nodes run. */
export async function findOnlyNode(directories: readonly string[], choice: string): Promise<ReachedNode> {
  const nodes = await reachNodes(directories)
  if (nodes[0] === undefined) throw noNode()
  if (nodes.length === 1) return nodes[0]
  closeAll(nodes)
  const known = nodes.map(({ directory }) => directory).join(', ')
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
  return answerWith<NodeMigrationReport>(await caller.call('migrate', args, { signal, onEvent }), 'totalMs', 'wireBytes')
}
