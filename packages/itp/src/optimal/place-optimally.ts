import { checkFields, numberIn } from '@dwcp/base'
import { DwcpError, type FleetNode, type FleetTask, type NodeId } from '@dwcp/interface'
import { checkCluster } from '../fleet/validate.js'
import { filterNode } from '../placement/constraints.js'
import { Geography, type GeographyOptions } from '../scoring/network-distance.js'
import { LinearProgram, sumOf } from './linear-program.js'

/** The options of {@link placeOptimally}. @public */
export interface OptimalOptions extends GeographyOptions {
  /** After this time the best placement so far is returned. @defaultValue 60,000 */
  readonly timeoutMs?: number
}

/** The best placement that was found. @public */
export interface OptimalPlacement {
  readonly placed: readonly { readonly task: string; readonly node: NodeId; readonly devices: readonly number[] }[]
  /** Whether it is proven that no other placement allocates more. */
  readonly isProven: boolean
}

/** The most pairs of a task and a node. With more, the solver would hardly ever finish. */
const MAX_PAIRS = 4000
/** The weight of CPU relative to GPUs. It only decides between placements that allocate the same number of GPUs. */
const CPU_SHARE = 1e-4

/**
 * Places tasks so that as many GPUs as possible are allocated, and then as much CPU as possible. All tasks are known in advance, and any
 * may be left out. It is made for some dozens of tasks and nodes.
 *
 * @throws `ERR_ITP_TOO_LARGE` for too many tasks and nodes; `ERR_ITP_NOT_SUPPORTED` for tasks with constraints that depend on other tasks.
 * @public
 */
export async function placeOptimally(
  tasks: readonly FleetTask[],
  nodes: readonly FleetNode[],
  options: OptimalOptions = {},
): Promise<OptimalPlacement> {
  checkCluster(tasks, nodes)
  checkFields('options', options, {}, { timeoutMs: numberIn({ min: 0, max: Infinity }) })
  for (const task of tasks) checkSupported(task)
  if (tasks.length * nodes.length > MAX_PAIRS)
    throw new DwcpError(
      'ERR_ITP_TOO_LARGE',
      `${tasks.length} tasks on ${nodes.length} nodes are too many for the optimum: use allocationBound, which computes an upper bound`,
    )
  const geography = new Geography(options)
  const program = new LinearProgram()
  const places = tasks.flatMap((task) =>
    nodes.flatMap((node) => {
      if (filterNode(task, node, geography) !== undefined || (node.reputation ?? 1) < (task.leastReputation ?? 0)) return []
      const isThere = program.variable(worthOf(task), 1, true)
      return [{ task, node, isThere, devices: task.gpu ? devicesOf(program, node) : [] }]
    }),
  )
  for (const task of tasks) program.atMost(1, sumOf(places.filter((place) => place.task === task).map(({ isThere }) => isThere)))
  for (const { devices, isThere, node, task } of places) {
    const { gpu } = task
    if (!gpu) continue
    const allowed = devices.filter((_, at) => gpu.models?.includes(node.gpus[at]?.model ?? '') ?? true)
    program.equal(0, [...sumOf(allowed), { variable: isThere, factor: -gpu.count }])
    program.atMost(0, sumOf(devices.filter((one) => !allowed.includes(one))))
  }
  for (const node of nodes) {
    const here = places.filter((place) => place.node === node)
    const bound = (most: number, of: (task: FleetTask) => number): void => {
      const terms = here.map(({ isThere, task }) => ({ variable: isThere, factor: of(task) }))
      program.atMost(most, terms)
    }
    bound(node.free.cpuMilli, ({ demand }) => demand.cpuMilli)
    bound(node.free.memoryBytes / 2 ** 20, ({ demand }) => demand.memoryBytes / 2 ** 20)
    bound((node.free.diskBytes ?? 0) / 2 ** 20, ({ demand }) => (node.free.diskBytes === undefined ? 0 : (demand.diskBytes ?? 0) / 2 ** 20))
    if (node.free.networkBytesPerSecond !== undefined)
      bound(node.free.networkBytesPerSecond, ({ demand }) => demand.networkBytesPerSecond ?? 0)
    for (const [at, { freeMilli }] of node.gpus.entries()) {
      const parts = here.flatMap(({ devices, task: { gpu } }) => (gpu ? [{ variable: devices[at] ?? 0, factor: gpu.milli }] : []))
      program.atMost(freeMilli, parts)
    }
  }
  const { isProven, values } = await program.solve(options.timeoutMs ?? 60_000)
  const isOne = (variable: number): boolean => (values[variable] ?? 0) > 0.5
  const placed = places.filter(({ isThere }) => isOne(isThere))
  return {
    placed: placed.map(({ devices, node, task }) => ({
      task: task.id,
      node: node.id,
      devices: devices.flatMap((variable, at) => (isOne(variable) ? [at] : [])),
    })),
    isProven,
  }
}

function checkSupported(task: FleetTask): void {
  if (task.near ?? task.apart ?? task.spread ?? task.gang)
    throw new DwcpError(
      'ERR_ITP_NOT_SUPPORTED',
      `${task.id} has near, apart, spread or gang, which the optimum does not support: leave them out`,
    )
}

/** Creates a variable for each GPU of a node. It is 1 if the task gets that GPU. */
const devicesOf = (program: LinearProgram, { gpus }: FleetNode): readonly number[] => gpus.map(() => program.variable(0, 1, true))

const worthOf = ({ demand, gpu }: FleetTask): number => (gpu ? (gpu.count * gpu.milli) / 1000 : 0) + (CPU_SHARE * demand.cpuMilli) / 1000
