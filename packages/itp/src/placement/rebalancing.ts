import { checkFields, checkFunction, numberIn, withoutUndefined } from '@dwcp/base'
import type { FleetNode, FleetTask, NodeId } from '@dwcp/interface'
import type { FleetState } from '../fleet/fleet-state.js'
import type { Member, PlacedTask } from '../fleet/node-state.js'
import { checkNames, checkTasks } from '../fleet/validate.js'
import type { NodeChooser } from './choose-node.js'
import { canLeave, type Preemption, sizeOf, tasksToRemove } from './preemption.js'

/** The goals and limits of a plan. @public */
export interface RebalanceOptions {
  readonly maxMoves: number
  /** Returns the cost of moving a task, in any unit. `Infinity` means that it must stay. @defaultValue the task's memory in bytes */
  readonly costOf?: (task: FleetTask, from: FleetNode, to: FleetNode) => number
  /** The most that all moves together may cost. @defaultValue no limit */
  readonly maxCost?: number
  /** Nodes that must be emptied. */
  readonly drain?: readonly NodeId[]
  /** Tasks without a place, for which room is made. */
  readonly waiting?: readonly FleetTask[]
  /** The most moves of tasks of one service. @defaultValue no limit */
  readonly maxMovesOfService?: number
}

/** One live migration. @public */
export interface Move extends PlannedPlace {
  readonly from: NodeId
  readonly cost: number
}

/** A planned place. Pass it to `Fleet.assign` when the task is there. @public */
export interface PlannedPlace {
  readonly task: FleetTask
  readonly to: NodeId
  /** The indexes of its GPUs in the node's list. */
  readonly devices: readonly number[]
}

/**
 * The moves, in the order in which they must be done, and the places of waiting tasks after them. Planning does not change the fleet: call
 * `Fleet.assign` for each move that is done. @public
 */
export interface RebalancePlan {
  readonly moves: readonly Move[]
  readonly placed: readonly PlannedPlace[]
  /** The free GPU capacity that an average next task could not use, in thousandths of a GPU, before and after the moves. */
  readonly fragmentMilli: { readonly before: number; readonly after: number }
}

/** The most tasks that may leave a node for one other task. */
const MAX_LEAVING = 4
/** The most nodes that are tried for one task. */
const MAX_TRIED = 64
/** A migration must reduce fragmentation by at least this many thousandths of a GPU. */
const MIN_GAIN_MILLI = 50

/** Plans moves by doing them in the fleet's data, and undoes them at the end. */
export class Rebalancing {
  readonly #fleet: FleetState
  readonly #choice: NodeChooser
  readonly #options: Required<Pick<RebalanceOptions, 'costOf' | 'maxCost' | 'maxMoves' | 'maxMovesOfService'>>
  readonly #drained: ReadonlySet<NodeId>
  /** Waiting tasks that the plan has placed. They do not run yet, so they cannot be moved. */
  readonly #planned = new Set<PlacedTask>()
  readonly #moves: Move[] = []
  readonly #undo: (() => void)[] = []

  constructor(fleet: FleetState, choice: NodeChooser, options: RebalanceOptions) {
    const limit = numberIn({ min: 0, max: Infinity })
    const optional = { costOf: checkFunction, maxCost: limit, drain: checkNames, maxMoves: limit, maxMovesOfService: limit }
    checkFields('options', options, {}, optional)
    checkTasks('options.waiting', options.waiting ?? [])
    this.#fleet = fleet
    this.#choice = choice
    const any = { maxCost: Number.POSITIVE_INFINITY, maxMovesOfService: Number.POSITIVE_INFINITY }
    this.#options = { costOf: ({ demand }) => demand.memoryBytes, ...any, ...withoutUndefined(options), maxMoves: options.maxMoves }
    this.#drained = new Set(options.drain)
  }

  plan(waiting: readonly FleetTask[]): RebalancePlan {
    this.#choice.demand.update()
    const before = this.#fragmentMilli()
    try {
      for (const id of this.#drained) this.#drain(id)
      const gangs = new Set(waiting.map((task) => task.gang ?? task))
      const placed = [...gangs].flatMap((gang) => this.#makeRoomFor(waiting.filter((task) => (task.gang ?? task) === gang)))
      if (waiting.length === 0 && this.#drained.size === 0) this.#defragment()
      return { moves: this.#moves, placed, fragmentMilli: { before, after: this.#fragmentMilli() } }
    } finally {
      for (const undo of this.#undo.toReversed()) undo()
    }
  }

  readonly #isOpen = ({ node }: Member): boolean => !this.#drained.has(node.id)

  #fragmentMilli(): number {
    let sum = 0
    for (const member of this.#fleet.members.values()) sum += this.#fragmentOf(member)
    return sum
  }

  #fragmentOf({ state }: Member): number {
    const { free, gpus } = state.condition
    return this.#choice.demand.fragmentation.of(gpus, free.cpuMilli)
  }

  #drain(id: NodeId): void {
    const tasks = [...(this.#fleet.members.get(id)?.tasks.values() ?? [])]
    for (const placed of tasks.toSorted((one, other) => sizeOf(other.task) - sizeOf(one.task))) this.#relocate(placed, this.#isOpen)
  }

  /** Moves a task to the best other node. @returns by how many thousandths of a GPU this reduces fragmentation, or undefined if it stays */
  #relocate(placed: PlacedTask, isOpen: (member: Member) => boolean): number | undefined {
    const { member: from, task } = placed
    if (this.#moves.length >= this.#options.maxMoves || !this.#mayMoveOf(task.service)) return undefined
    const before = this.#fragmentOf(from)
    const back = (): void => {
      this.#fleet.release(task.id)
      this.#fleet.restore(placed)
    }
    // This is registered first, so that the fleet is restored even if something below throws.
    this.#undo.push(back)
    this.#fleet.release(task.id)
    const [best] = this.#choice.best(task, 1, (member) => member !== from && isOpen(member))
    const cost = best ? this.#options.costOf(task, from.node, best.member.node) : Number.POSITIVE_INFINITY
    const spent = this.#moves.reduce((sum, move) => sum + move.cost, 0)
    if (!best || cost === Number.POSITIVE_INFINITY || spent + cost > this.#options.maxCost) {
      this.#undo.pop()
      back()
      return undefined
    }
    const beforeThere = this.#fragmentOf(best.member)
    const { devices } = this.#fleet.take(task, best.member, best.choice)
    this.#moves.push({ task, from: from.node.id, to: best.member.node.id, devices, cost })
    return before + beforeThere - this.#fragmentOf(from) - this.#fragmentOf(best.member)
  }

  #mayMoveOf(service: string | undefined): boolean {
    if (service === undefined || this.#options.maxMovesOfService === Number.POSITIVE_INFINITY) return true
    const moved = this.#moves.filter(({ task }) => task.service === service)
    return moved.length < this.#options.maxMovesOfService
  }

  /** Undoes everything after the first `moves` moves and `steps` undo steps. */
  #undoTo(moves: number, steps: number): void {
    for (const undo of this.#undo.splice(steps).toReversed()) undo()
    this.#moves.length = moves
  }

  /** Makes room for all tasks of a gang, or for none. */
  #makeRoomFor(gang: readonly FleetTask[]): readonly PlannedPlace[] {
    const moves = this.#moves.length
    const steps = this.#undo.length
    const places: PlannedPlace[] = []
    for (const task of gang) {
      const there = this.#makeRoom(task)
      if (there === undefined) {
        this.#undoTo(moves, steps)
        return []
      }
      places.push({ task, to: there.member.node.id, devices: there.devices })
    }
    return places
  }

  /** Places a waiting task. If it fits nowhere, other tasks move away from a node, if they all find another place. */
  #makeRoom(task: FleetTask): PlacedTask | undefined {
    const [free] = this.#choice.best(task, 1, this.#isOpen)
    if (free) return this.#placeWaiting(task, free.member)
    for (const { leaving, member } of this.#preemptions(task)) {
      const moves = this.#moves.length
      const steps = this.#undo.length
      // The tasks that leave must not move within the same node.
      const isOpen = (other: Member): boolean => other !== member && this.#isOpen(other)
      if (leaving.every((placed) => this.#relocate(placed, isOpen) !== undefined)) return this.#placeWaiting(task, member)
      this.#undoTo(moves, steps)
    }
    return undefined
  }

  #placeWaiting(task: FleetTask, member: Member): PlacedTask {
    const placed = this.#fleet.take(task, member, this.#choice.score(task, this.#choice.kindOf(task), member).choice)
    this.#undo.push(() => this.#fleet.release(task.id))
    this.#planned.add(placed)
    return placed
  }

  /** Returns the nodes on which room can be made, those with the least to move first. */
  #preemptions(task: FleetTask): readonly Preemption[] {
    const kind = this.#choice.kindOf(task)
    const rooms: (Preemption & { readonly cost: number })[] = []
    for (const member of this.#fleet.members.values()) {
      if (!this.#isOpen(member) || kind.verdict(member.state.condition.site).refusal !== undefined) continue
      const movable = [...member.tasks.values()].filter((placed) => !this.#planned.has(placed) && canLeave(placed, task))
      const largestFirst = movable.toSorted((one, other) => sizeOf(other.task) - sizeOf(one.task))
      const leaving = tasksToRemove(member, task, largestFirst, this.#fleet, this.#choice)
      if (leaving === undefined || leaving.length === 0 || leaving.length > MAX_LEAVING) continue
      rooms.push({ member, leaving, cost: leaving.reduce((sum, placed) => sum + 1 + sizeOf(placed.task), 0) })
    }
    return rooms.toSorted((one, other) => one.cost - other.cost).slice(0, MAX_TRIED)
  }

  /** Moves single tasks, the smallest first, if that reduces fragmentation enough. */
  #defragment(): void {
    const tasks = [...this.#fleet.tasks.values()].filter(({ task }) => task.gpu !== undefined)
    for (const placed of tasks.toSorted((one, other) => sizeOf(one.task) - sizeOf(other.task))) {
      const moves = this.#moves.length
      const steps = this.#undo.length
      if (moves >= this.#options.maxMoves) return
      const gainMilli = this.#relocate(placed, this.#isOpen)
      if (gainMilli !== undefined && gainMilli < MIN_GAIN_MILLI) this.#undoTo(moves, steps)
    }
  }
}
