import {
  type Check,
  checkBoolean,
  checkFields,
  checkFunction,
  checkInteger,
  checkNumber,
  checkObject,
  checkOneOf,
  checkString,
  listOf,
  oneOf,
  withMethods,
} from '@dwcp/base'
import { type Clock, DwcpError, type FleetNode, type FleetTask, type NodeId, systemClock } from '@dwcp/interface'
import { devicesOf, FleetState } from '../fleet/fleet-state.js'
import { checkId, checkTask, checkTasks, withDemand, withDemands } from '../fleet/validate.js'
import { autoPolicy, loadWeights } from '../scoring/load-weights.js'
import { Geography, type GeographyOptions } from '../scoring/network-distance.js'
import { POLICIES, type UtilisationPolicy } from '../scoring/utilisation.js'
import { NodeChooser, type SelectOptions } from './choose-node.js'
import { DEFAULT_OBJECTIVES, OBJECTIVES, type ObjectiveTerm, type ObjectiveWeights } from './objectives.js'
import { fleetOf, type Placement, PlacementBatch, type Unschedulable } from './place-tasks.js'
import { type RebalanceOptions, type RebalancePlan, Rebalancing } from './rebalancing.js'

/** The options of a {@link Placer}. @public */
export interface PlacerOptions extends GeographyOptions {
  /** The weights of the objectives. @defaultValue `{ utilisation: 1, reliability: 0.5 }` */
  readonly objectives?: ObjectiveWeights
  /** The policy for `utilisation`. `auto` is the one that was best on workloads that were not used for training. @defaultValue 'auto' */
  readonly policy?: UtilisationPolicy | 'auto'
  /** Examples of the tasks that will be placed. Without them, the placer learns from the tasks as they come. */
  readonly workload?: readonly FleetTask[]
  readonly clock?: Pick<Clock, 'nowMs'>
}

/** The nodes of a fleet, and the tasks that are placed on them. @public */
export interface Fleet {
  readonly size: number
  /** Adds or updates a node. `free` must not include what placed tasks use. @throws `RangeError` for invalid numbers. */
  upsert(node: FleetNode): void
  /** Removes a node. @returns the tasks that were placed there, which now have no place */
  remove(id: NodeId): readonly FleetTask[]
  /**
   * Registers a task that already runs on a node, or was moved there.
   * @param devices - The indexes of its GPUs in the node's list.
   * @throws `ERR_ITP_UNKNOWN_NODE`; `RangeError` if the GPUs are not as many as it asks for or do not exist.
   */
  assign(task: FleetTask, node: NodeId, devices?: readonly number[]): void
  /** Frees the place of a task that has ended. @returns whether it had one */
  release(task: string): boolean
  /** Returns the node of a task. */
  nodeOf(task: string): NodeId | undefined
}

/** The outcome of a task. @public */
export interface TaskOutcome {
  /** Whether the task succeeded, as far as that depends on its node. */
  readonly isWell: boolean
}

/** Chooses the nodes on which tasks run. @public */
export interface Placer {
  /** Creates an empty fleet. */
  fleet(): Fleet
  /**
   * Gives a task the best place that meets all its constraints. For the same fleet and task, the place is always the same.
   * @throws `ERR_ITP_TASK_PLACED`; `RangeError` for an invalid demand.
   */
  place(task: FleetTask, fleet: Fleet): Placement | Unschedulable
  /**
   * Places several tasks, those of higher priority and the larger ones first. Of a gang, all or none are placed. The decisions are in the
   * order of `tasks`.
   */
  placeAll(tasks: readonly FleetTask[], fleet: Fleet): readonly (Placement | Unschedulable)[]
  /** Plans live migrations that improve the placement. */
  rebalance(fleet: Fleet, options: RebalanceOptions): RebalancePlan
  /** Learns how reliable nodes are, from the outcome of a placement of this placer. */
  observe(placement: Placement, outcome: TaskOutcome): void
}

/** The node that {@link Selector.select} has chosen, and why. @public */
export interface Selection {
  readonly node: NodeId
  /** The indexes of the GPUs that the task would get. */
  readonly devices: readonly number[]
  readonly explanation: readonly ObjectiveTerm[]
}

/** A placer for callers that have rules of their own, such as a scheduler. @public */
export interface Selector extends Placer {
  /**
   * Chooses a node and reserves nothing: call `fleet.assign` if the task goes there. It preempts no task.
   *
   * If the objective `spread` has a weight, it goes before all others. Only the nodes with the fewest tasks of the service compete, and of
   * those the ones in the zones with the fewest. Then the four emptiest of each zone are scored, however large the fleet is.
   * @returns undefined if no node can take the task
   */
  select(task: FleetTask, fleet: Fleet, options?: SelectOptions): Selection | undefined
}

const checkWeights: Check = (name, weights) => {
  checkObject(name, weights)
  for (const [objective, weight] of Object.entries(weights)) {
    if (weight) checkOneOf(`each key of ${name}`, objective, OBJECTIVES)
    checkNumber(`${name}.${objective}`, weight ?? 0, { min: 0 })
  }
}

const states = new WeakMap<Fleet, FleetState>()

/**
 * Creates a placer, which chooses the nodes on which workloads run and explains its choices. See docs/internals/decisions/011-placement.md.
 *
 * @example
 * ```ts
 * import { createPlacer } from '@dwcp/itp'
 * const placer = createPlacer({ objectives: { utilisation: 1, cost: 0.5 } })
 * const fleet = placer.fleet()
 * const room = { cpuMilli: 8000, memoryBytes: 32e9 }
 * fleet.upsert({ id: 'a', capacity: room, free: room, gpus: [], architecture: 'x64', labels: {}, taints: [] })
 * const decision = placer.place({ id: 'job', demand: { cpuMilli: 2000, memoryBytes: 4e9 }, tolerations: [], priority: 0 }, fleet)
 * if (!('node' in decision)) throw new Error(JSON.stringify(decision.unplaceable))
 * ```
 *
 * @public
 */
export function createPlacer(options: PlacerOptions = {}): Placer {
  return createSelector(options)
}

/** Creates a placer that can also {@link Selector.select}. @public */
export function createSelector(options: PlacerOptions = {}): Selector {
  checkFields('options', options, {}, { objectives: checkWeights, policy: oneOf(['auto', ...POLICIES]), clock: withMethods('nowMs') })
  const { clock = systemClock, objectives = DEFAULT_OBJECTIVES, policy: asked = 'auto' } = options
  const workload = withDemands(options.workload ?? [])
  checkTasks('options.workload', workload)
  const policy = asked === 'auto' ? autoPolicy() : asked
  const geography = new Geography(options)
  const choices = new WeakMap<FleetState, NodeChooser>()

  const open = (fleet: Fleet): { readonly state: FleetState; readonly choice: NodeChooser; readonly placing: PlacementBatch } => {
    const state = states.get(fleet)
    if (state === undefined) throw new TypeError('that is not a fleet of a placer: make one by placer.fleet()')
    const choice = choices.get(state) ?? new NodeChooser(state, { clock, geography, network: loadWeights(), objectives, policy, workload })
    choices.set(state, choice)
    return { state, choice, placing: new PlacementBatch(state, choice, policy) }
  }

  return {
    fleet: openFleet,
    place: (task, fleet) => open(fleet).placing.place(withDemand(task)),
    placeAll: (tasks, fleet) => open(fleet).placing.placeAll(withDemands(tasks)),

    select(given, fleet, wanted = {}) {
      const task = withDemand(given)
      checkTask(task)
      checkFields('options', wanted, {}, { accepts: checkFunction, among: listOf(checkString), moveMs: checkFunction })
      const chosen = open(fleet).choice.select(task, wanted)
      return chosen && { node: chosen.member.node.id, devices: devicesOf(chosen.member, chosen.choice), explanation: chosen.terms }
    },

    rebalance(fleet, wanted) {
      const { choice, state } = open(fleet)
      checkObject('options', wanted)
      const waiting = withDemands(wanted.waiting ?? [])
      return new Rebalancing(state, choice, { ...wanted, waiting }).plan(waiting)
    },

    observe(placement, outcome) {
      checkObject('placement', placement)
      checkFields('outcome', outcome, { isWell: checkBoolean })
      fleetOf(placement)?.learn(placement.node, outcome.isWell)
    },
  }
}

function openFleet(): Fleet {
  const state = new FleetState()
  const fleet: Fleet = {
    get size() {
      return state.members.size
    },
    upsert: (node) => state.upsert(node),
    remove(id) {
      checkId('id', id)
      return state.remove(id)
    },
    assign(given, node, devices = []) {
      const task = withDemand(given)
      checkTask(task)
      checkId('node', node)
      listOf(checkInteger)('devices', devices)
      const member = state.members.get(node)
      if (member === undefined) throw new DwcpError('ERR_ITP_UNKNOWN_NODE', `${task.id} cannot be on ${node}: the fleet has no such node`)
      const isRight = devices.length === (task.gpu?.count ?? 0) && new Set(devices).size === devices.length
      if (!isRight || devices.some((at) => member.devices[at] === undefined))
        throw new RangeError(
          `${task.id} has ${task.gpu?.count ?? 0} GPUs of ${node}, not those numbered ${devices.join(', ') || 'nothing'}`,
        )
      state.release(task.id)
      state.restore({ task, member, devices })
    },
    release(task) {
      checkId('the id of the task', task)
      return state.release(task) !== undefined
    },
    nodeOf(task) {
      checkId('the id of the task', task)
      return state.tasks.get(task)?.member.node.id
    },
  }
  states.set(fleet, state)
  return fleet
}
