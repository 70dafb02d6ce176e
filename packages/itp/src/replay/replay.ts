import { checkBoolean, checkFields, checkFunction, checkNumber, numberIn, seededRandom } from '@dwcp/base'
import { DwcpError, type FleetNode, type FleetTask } from '@dwcp/interface'
import type { ItpErrorCode } from '../errors.js'
import { CONSTRAINTS, type Constraint } from '../fleet/constraint.js'
import { checkCluster } from '../fleet/validate.js'
import type { Placement, Unschedulable } from '../placement/place-tasks.js'
import { createPlacer, type PlacerOptions } from '../placement/placer.js'
import type { RecordedTask } from './cluster-trace.js'
import { type Amounts, arrivalsOf, capacityOf, gpuMilliOf } from './task-arrivals.js'

/** The options of {@link replayCluster}. @public */
export interface ClusterReplayOptions extends PlacerOptions {
  readonly nodes: readonly FleetNode[]
  readonly tasks: readonly RecordedTask[]
  /** Tasks arrive until they ask for this share of all GPUs, or of all CPUs if there are no GPUs. @defaultValue 1 */
  readonly arrivalRatio?: number
  /** The seed for the order in which tasks arrive. @defaultValue 1 */
  readonly seed?: number
  /** Whether each task arrives and leaves once, at its recorded times. `arrivalRatio` and `seed` then have no effect. */
  readonly departures?: boolean
  /** The most moves to make room for tasks that fit nowhere, as a share of all tasks. @defaultValue 0 */
  readonly moveRatio?: number
  /** Is called with each decision. */
  readonly onDecision?: (decision: Placement | Unschedulable) => void
}

/** How much of a cluster was allocated. @public */
export interface ClusterReplay {
  /** The allocated share of all GPUs in percent. With `departures` it is the mean over time. */
  readonly gpuAllocationRatio: number
  readonly cpuAllocationRatio: number
  readonly arrived: number
  readonly moved: number
  /** The number of tasks without a place, by the reason that most nodes had. */
  readonly unplaced: Readonly<Partial<Record<Constraint, number>>>
  /** How long each decision took. */
  readonly latenciesMs: Float64Array
}

/** Places recorded tasks on recorded nodes, like Weng et al. (USENIX ATC 2023). After all tasks, it draws more of them. @public */
export function replayCluster(options: ClusterReplayOptions): ClusterReplay {
  checkReplay(options)
  const { arrivalRatio = 1, departures = false, moveRatio = 0, nodes, onDecision, seed = 1, tasks } = options
  const placer = createPlacer({ workload: tasks, ...options })
  const fleet = placer.fleet()
  for (const node of nodes) fleet.upsert(node)
  const capacity = capacityOf(nodes)
  const arriving = departures ? tasks : arrivalsOf(tasks, capacity, arrivalRatio, seededRandom(seed))
  const allocated = { gpuMilli: 0, cpuMilli: 0 }
  const latenciesMs: number[] = []
  const unplaced: Partial<Record<Constraint, number>> = {}
  let moved = 0

  const count = (task: FleetTask, sign: 1 | -1): void => {
    allocated.gpuMilli += sign * gpuMilliOf(task)
    allocated.cpuMilli += sign * task.demand.cpuMilli
  }
  const makeRoom = (task: FleetTask): boolean => {
    const maxMoves = Math.floor(moveRatio * arriving.length) - moved
    if (maxMoves <= 0) return false
    const { moves, placed } = placer.rebalance(fleet, { maxMoves, waiting: [task] })
    if (placed.length === 0) return false
    for (const { devices, task: one, to } of [...moves, ...placed]) fleet.assign(one, to, devices)
    moved += moves.length
    return true
  }
  const place = (task: FleetTask): void => {
    const startMs = performance.now()
    const decision = placer.place(task, fleet)
    latenciesMs.push(performance.now() - startMs)
    onDecision?.(decision)
    if (!('unplaceable' in decision) || makeRoom(task)) return count(task, 1)
    const nodesBy = (constraint: Constraint): number => decision.unplaceable[constraint] ?? 0
    const [reason = 'cpu'] = CONSTRAINTS.filter(nodesBy).toSorted((one, other) => nodesBy(other) - nodesBy(one))
    unplaced[reason] = (unplaced[reason] ?? 0) + 1
  }
  const release = (task: FleetTask): void => {
    if (fleet.release(task.id)) count(task, -1)
  }

  if (!departures) for (const task of arriving) place(task)
  const { gpuMilli, cpuMilli } = departures ? replayTimes(tasks, { allocated, place, release }) : allocated
  return {
    gpuAllocationRatio: capacity.gpuMilli > 0 ? (100 * gpuMilli) / capacity.gpuMilli : 0,
    cpuAllocationRatio: (100 * cpuMilli) / capacity.cpuMilli,
    arrived: latenciesMs.length,
    moved,
    unplaced,
    latenciesMs: Float64Array.from(latenciesMs),
  }
}

/** @throws `TypeError`, `RangeError` */
export function checkReplay(options: ClusterReplayOptions): void {
  const ratio = numberIn({ min: 0 })
  const optional = { arrivalRatio: ratio, seed: checkNumber, departures: checkBoolean, moveRatio: ratio, onDecision: checkFunction }
  checkFields('options', options, {}, optional)
  checkCluster(options.tasks, options.nodes)
  if (options.nodes.length === 0) throw new RangeError('options.nodes is empty: there is no cluster to fill')
  for (const task of options.tasks) checkFields(task.id, task, {}, { createdS: checkNumber, deletedS: checkNumber })
}

/** A cluster that is being filled, and what is allocated in it now. */
interface ClusterFilling {
  readonly allocated: Amounts
  place(task: FleetTask): void
  release(task: FleetTask): void
}

/** Places and releases tasks at their recorded times. @returns the mean allocation over time */
function replayTimes(tasks: readonly RecordedTask[], filling: ClusterFilling): Amounts {
  if (tasks.every(({ createdS, deletedS }) => createdS === undefined && deletedS === undefined))
    throw new DwcpError<ItpErrorCode>('ERR_ITP_TRACE', 'no task has a time: departures need the columns creation_time and deletion_time')
  // A task without a creation time was there from the beginning.
  const beginS = tasks.reduce((first, { createdS = first }) => Math.min(first, createdS), Number.POSITIVE_INFINITY)
  const events = tasks.flatMap((task) => {
    const { createdS = Number.isFinite(beginS) ? beginS : 0, deletedS } = task
    // Such a task never ran.
    if (deletedS !== undefined && deletedS <= createdS) return []
    const coming = { atS: createdS, isComing: true, task }
    return deletedS === undefined ? [coming] : [coming, { atS: deletedS, isComing: false, task }]
  })
  let gpuMilli = 0
  let cpuMilli = 0
  let beforeS = 0
  // Of events at the same time, departures come first, because they make room.
  const ordered = events.toSorted((one, other) => one.atS - other.atS || Number(one.isComing) - Number(other.isComing))
  const firstS = ordered[0]?.atS ?? 0
  for (const { atS, isComing, task } of ordered) {
    const seconds = atS - Math.max(firstS, beforeS)
    gpuMilli += seconds * filling.allocated.gpuMilli
    cpuMilli += seconds * filling.allocated.cpuMilli
    beforeS = atS
    if (isComing) filling.place(task)
    else filling.release(task)
  }
  const allS = beforeS - firstS
  // All tasks arrived at the same time, and none left.
  if (allS === 0) return filling.allocated
  return { gpuMilli: gpuMilli / allS, cpuMilli: cpuMilli / allS }
}
