import type { FleetTask } from '@dwcp/interface'
import type { FleetState } from '../fleet/fleet-state.js'
import type { Condition, Member, PlacedTask } from '../fleet/node-state.js'
import type { NodeChooser } from './choose-node.js'

/** The most nodes that are checked for preemption, for one task. */
const MAX_CHECKED_NODES = 512
const WHOLE_MILLI = 1000

/** A node, and the tasks that must leave it to make room for another one. */
export interface Preemption {
  readonly member: Member
  readonly leaving: readonly PlacedTask[]
}

/** Returns the node on which the fewest and least important tasks must be preempted for this one, or undefined if there is none. */
export function cheapestPreemption(task: FleetTask, priority: number, fleet: FleetState, choice: NodeChooser): Preemption | undefined {
  const kind = choice.kindOf(task)
  let best: Preemption | undefined
  let sought = 0
  for (const member of fleet.byName) {
    if (sought >= MAX_CHECKED_NODES) break
    if (kind.verdict(member.state.condition.site).refusal !== undefined) continue
    const lower = [...member.tasks.values()].filter((placed) => placed.task.priority < priority && canLeave(placed, task))
    if (lower.length === 0) continue
    sought += 1
    const leaving = tasksToRemove(
      member,
      task,
      // Among tasks of the same priority the small ones stay, so that fewer have to leave.
      lower.toSorted((one, other) => other.task.priority - one.task.priority || sizeOf(one.task) - sizeOf(other.task)),
      fleet,
      choice,
    )
    if (leaving === undefined) continue
    // Of equals, the node that joined first wins, as in every other choice.
    const isEarlier = best !== undefined && member.order < best.member.order && !isCheaper(best.leaving, leaving)
    if (best === undefined || isEarlier || isCheaper(leaving, best.leaving)) best = { member, leaving }
  }
  return best
}

/** Tells whether a task may be removed for another one. It may not if the other one must be near it. */
export const canLeave = (placed: PlacedTask, { near = [] }: FleetTask): boolean =>
  !near.some(({ service }) => service === placed.task.service)

/** Compares two lists of tasks, by their most important task and then by their length. */
function isCheaper(one: readonly PlacedTask[], other: readonly PlacedTask[]): boolean {
  const most = (placed: readonly PlacedTask[]): number => Math.max(...placed.map(({ task }) => task.priority))
  return most(one) < most(other) || (most(one) === most(other) && one.length < other.length)
}

/**
 * Returns the tasks that must leave so that another one fits, or undefined if it does not fit even without all of them.
 *
 * @param movable - The tasks that may leave. Those that should rather stay come first.
 */
export function tasksToRemove(
  member: Member,
  task: FleetTask,
  movable: readonly PlacedTask[],
  fleet: FleetState,
  choice: NodeChooser,
): readonly PlacedTask[] | undefined {
  const kind = choice.kindOf(task)
  const fits = (leaving: readonly PlacedTask[]): boolean =>
    choice.refusal(task, kind, member, conditionWithout(member, leaving, fleet)) === undefined
  if (!fits(movable)) return undefined
  let leaving = movable
  for (const placed of movable) {
    const fewer = leaving.filter((one) => one !== placed)
    if (fits(fewer)) leaving = fewer
  }
  return leaving
}

function conditionWithout({ devices, state }: Member, leaving: readonly PlacedTask[], fleet: FleetState): Condition {
  const free = { ...state.condition.free }
  const left = devices.map(({ freeMilli, model }) => ({ freeMilli, model }))
  for (const placed of leaving) {
    const { demand, gpu } = placed.task
    free.cpuMilli += demand.cpuMilli
    free.memoryBytes += demand.memoryBytes
    free.diskBytes += demand.diskBytes ?? 0
    free.networkBytesPerSecond += demand.networkBytesPerSecond ?? 0
    for (const at of placed.devices) {
      const device = left[at]
      if (device) device.freeMilli = Math.min(WHOLE_MILLI, device.freeMilli + (gpu?.milli ?? 0))
    }
  }
  return { ...state.condition, free, gpus: fleet.gpus.shape(left) }
}

/** How much CPU counts as one GPU. It is about the ratio that nodes have. */
const CPU_MILLI_PER_GPU = 16_000

/** Returns the size of a task in GPUs, including its CPU demand. */
export const sizeOf = ({ demand, gpu }: FleetTask): number =>
  (gpu ? (gpu.count * gpu.milli) / 1000 : 0) + demand.cpuMilli / CPU_MILLI_PER_GPU
