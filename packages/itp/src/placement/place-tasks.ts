import { checkArray } from '@dwcp/base'
import { DwcpError, type FleetTask, type NodeId } from '@dwcp/interface'
import type { Constraint } from '../fleet/constraint.js'
import type { FleetState } from '../fleet/fleet-state.js'
import { checkTask } from '../fleet/validate.js'
import type { UtilisationPolicy } from '../scoring/utilisation.js'
import type { NodeChooser } from './choose-node.js'
import { constraintsOf } from './constraints.js'
import type { ObjectiveTerm } from './objectives.js'
import { cheapestPreemption, sizeOf } from './preemption.js'

/** The place of a task, and why it was chosen. @public */
export interface Placement {
  readonly task: string
  readonly node: NodeId
  /** The indexes of its GPUs in the node's list. */
  readonly devices: readonly number[]
  /** The sum of the points of `explanation`, from 0 to 1. Higher is better. */
  readonly score: number
  /** The constraints of the task. The node meets all of them. */
  readonly constraints: readonly Constraint[]
  readonly explanation: readonly ObjectiveTerm[]
  /** The next best nodes, without those that are in the same state as a better one. */
  readonly runnersUp: readonly { readonly node: NodeId; readonly score: number }[]
  /** The tasks of lower priority that lost their places to this one. */
  readonly preempted: readonly FleetTask[]
  readonly policy: UtilisationPolicy
}

/** Why a task has no place: the number of nodes that cannot take it, by the first reason of each. @public */
export interface Unschedulable {
  readonly task: string
  readonly unplaceable: Readonly<Partial<Record<Constraint, number>>>
}

const RUNNERS_UP = 2
const fleets = new WeakMap<Placement, FleetState>()

/** Returns the fleet in which a placement was made, or undefined for a copy of a placement. */
export const fleetOf = (placement: Placement): FleetState | undefined => fleets.get(placement)

/** Places tasks in one fleet. */
export class PlacementBatch {
  readonly #fleet: FleetState
  readonly #choice: NodeChooser
  readonly #policy: UtilisationPolicy

  constructor(fleet: FleetState, choice: NodeChooser, policy: UtilisationPolicy) {
    this.#fleet = fleet
    this.#choice = choice
    this.#policy = policy
  }

  place(task: FleetTask): Placement | Unschedulable {
    this.#check([task])
    return this.#place(task, task.priority, [])
  }

  placeAll(tasks: readonly FleetTask[]): readonly (Placement | Unschedulable)[] {
    checkArray('tasks', tasks)
    this.#check(tasks)
    const gangs = new Map<string | FleetTask, FleetTask[]>()
    for (const task of tasks) {
      const gang = gangs.get(task.gang ?? task) ?? []
      gang.push(task)
      gangs.set(task.gang ?? task, gang)
    }
    // A gang has the priority of its least important task. So no other task of the same call can preempt a part of it.
    const ordered = [...gangs.values()]
      .map((gang) => ({
        gang,
        priority: Math.min(...gang.map(({ priority }) => priority)),
        size: gang.reduce((sum, task) => sum + sizeOf(task), 0),
      }))
      .toSorted((one, other) => other.priority - one.priority || other.size - one.size)
    const decisions = ordered.flatMap(({ gang, priority }) => this.#placeGang(gang, priority))
    const byTask = new Map(decisions.map((decision) => [decision.task, decision]))
    return tasks.flatMap(({ id }) => byTask.get(id) ?? [])
  }

  /** Checks all tasks before any is placed. */
  #check(tasks: readonly FleetTask[]): void {
    const ids = new Set<string>()
    for (const task of tasks) {
      checkTask(task)
      if (this.#fleet.tasks.has(task.id) || ids.has(task.id))
        throw new DwcpError('ERR_ITP_TASK_PLACED', `${task.id} already has a place, or is in the list twice: release it first`)
      ids.add(task.id)
    }
  }

  /** Places all tasks of a gang, the largest first. If one has no place, none is placed and the fleet stays unchanged. */
  #placeGang(gang: readonly FleetTask[], priority: number): readonly (Placement | Unschedulable)[] {
    const undo: (() => void)[] = []
    const decisions: Placement[] = []
    for (const task of gang.toSorted((one, other) => sizeOf(other) - sizeOf(one))) {
      const decision = this.#place(task, priority, undo)
      if ('unplaceable' in decision) {
        for (const back of undo.toReversed()) back()
        return gang.map(({ id }) => (id === task.id ? decision : { task: id, unplaceable: { gang: this.#fleet.members.size } }))
      }
      decisions.push(decision)
    }
    return decisions
  }

  /** @param undo - Receives the functions that undo this, to be called from the last to the first. */
  #place(task: FleetTask, priority: number, undo: (() => void)[]): Placement | Unschedulable {
    this.#choice.demand.observe(task)
    const [best, ...others] = this.#choice.best(task, 1 + RUNNERS_UP)
    const mayPreempt = best === undefined && this.#fleet.hasLowerPriority(priority)
    const preemption = mayPreempt ? cheapestPreemption(task, priority, this.#fleet, this.#choice) : undefined
    for (const placed of preemption?.leaving ?? []) this.#fleet.release(placed.task.id)
    const chosen = preemption ? this.#choice.score(task, this.#choice.kindOf(task), preemption.member) : best
    if (chosen === undefined) return { task: task.id, unplaceable: this.#choice.refusals(task) }
    const { choice, member, score, terms } = chosen
    const { devices } = this.#fleet.take(task, member, choice)
    undo.push(() => {
      this.#fleet.release(task.id)
      for (const placed of preemption?.leaving ?? []) this.#fleet.restore(placed)
    })
    const runnersUp = others.map((other) => ({ node: other.member.node.id, score: other.score }))
    const placement: Placement = {
      task: task.id,
      node: member.node.id,
      devices,
      score,
      constraints: constraintsOf(task),
      explanation: terms,
      runnersUp,
      preempted: preemption?.leaving.map((placed) => placed.task) ?? [],
      policy: this.#policy,
    }
    fleets.set(placement, this.#fleet)
    return placement
  }
}
