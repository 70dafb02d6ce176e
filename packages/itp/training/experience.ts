import type { FleetNode, FleetTask } from '@dwcp/interface'
import { FleetState } from '../src/fleet/fleet-state.js'
import type { Member } from '../src/fleet/node-state.js'
import { NodeChooser } from '../src/placement/choose-node.js'
import { capacityOf, gpuMilliOf } from '../src/replay/task-arrivals.js'
import { Geography } from '../src/scoring/network-distance.js'
import type { UtilisationPolicy } from '../src/scoring/utilisation.js'
import { describeNode, WASTE_INPUTS } from '../src/scoring/waste-forecast.js'
import type { WasteNetwork } from '../src/scoring/waste-network.js'

/** The state of a node after it has taken a task, or before its first one. */
export interface Step {
  readonly inputs: Float64Array
  /** The free capacity in GPUs. */
  readonly free: number
  /** The fragmentation of the node in GPUs, which is what the rule `fgd` expects to be wasted. */
  readonly fragment: number
  /** The state after the node's next task. */
  next: Step | undefined
  /** The capacity of the node that was still free when the fleet was full, in GPUs. */
  idle: number
}

export interface Experience {
  readonly steps: readonly Step[]
  /** The allocated share of all GPUs in percent. */
  readonly gpuAllocationRatio: number
}

/** Fills a cluster, and records the states of each node. */
export function recordFilling(
  nodes: readonly FleetNode[],
  tasks: readonly FleetTask[],
  arriving: readonly FleetTask[],
  policy: UtilisationPolicy,
  network: WasteNetwork,
): Experience {
  const fleet = new FleetState()
  for (const node of nodes) fleet.upsert(node)
  const clock = { nowMs: () => 0 }
  const options = { clock, geography: new Geography(), network, objectives: { utilisation: 1 }, policy, workload: tasks }
  const choice = new NodeChooser(fleet, options)
  const steps: Step[] = []
  const latest = new Map<Member, Step>()
  const note = (member: Member): void => {
    const { free, gpus } = member.state.condition
    const inputs = new Float64Array(WASTE_INPUTS)
    describeNode(gpus, free.cpuMilli, free.memoryBytes, choice.demand, inputs)
    const fragment = choice.demand.fragmentation.of(gpus, free.cpuMilli) / 1000
    const step: Step = { inputs, free: gpus.freeMilli / 1000, fragment, next: undefined, idle: 0 }
    const before = latest.get(member)
    if (before) before.next = step
    latest.set(member, step)
    steps.push(step)
  }
  let allocated = 0
  for (const task of arriving) {
    choice.demand.observe(task)
    const [best] = choice.best(task, 1)
    if (!best) continue
    if (!latest.has(best.member)) note(best.member)
    fleet.take(task, best.member, best.choice)
    note(best.member)
    allocated += gpuMilliOf(task)
  }
  for (const step of steps.toReversed()) step.idle = step.next ? step.next.idle : step.free
  return { steps, gpuAllocationRatio: (100 * allocated) / capacityOf(nodes).gpuMilli }
}
