import type { FleetNode, FleetTask, GpuDevice, Resources } from '@dwcp/interface'
import TinyQueue from 'tinyqueue'
import type { GpuShape } from './gpu-shapes.js'

/** A group of nodes with the same properties and location, so that they meet the same constraints. */
export interface Site {
  readonly key: string
  readonly number: number
  /** An example of these nodes. */
  readonly example: FleetNode
  readonly states: Set<NodeState>
}

/** A task and its place. */
export interface PlacedTask {
  readonly task: FleetTask
  readonly member: Member
  /** The indexes of its GPUs in the node's list. */
  readonly devices: readonly number[]
}

/** A node of a fleet in its present state. */
export interface Member {
  /** Counts up with each node that joins, so that nodes can be sorted by age. */
  readonly order: number
  /** The node as it was last passed to `upsert`. */
  node: FleetNode
  state: NodeState
  devices: readonly GpuDevice[]
  readonly tasks: Map<string, PlacedTask>
}

/** Cached estimates of how useful a node is for typical tasks, for one version of these. */
export interface ConditionNotes {
  version: number
  fragmentMilli: number
  /** The forecast waste in GPUs, or a negative number if it was not computed yet. */
  waste: number
}

/** Everything about a node that matters for placing the next task. */
export interface Condition {
  readonly site: Site
  readonly capacity: Resources
  readonly free: Required<Resources>
  readonly gpus: GpuShape
  /** The node's own reputation times its share of successful tasks, from 0 to 1. */
  readonly reputation: number
  /** A cache that belongs to `DemandEstimate`. */
  readonly notes: ConditionNotes
}

/** The queue is built again when it has about this many nodes more than needed. */
const SPARE = 16
const GOLDEN_RATIO = 0.618_033_988_75
const byOrder = (one: Member, other: Member): number => one.order - other.order

/** A group of nodes in the same condition. What is computed for one holds for all. */
export class NodeState {
  readonly key: string
  readonly condition: Condition
  /** A number from 0 to 1 that looks random, and follows only from what is free. It draws a sample of a large fleet's states. */
  readonly lot: number
  readonly members: Set<Member> = new Set()
  /** The node of this state that joined the fleet first, or undefined if there is none. */
  first: Member | undefined
  /** The nodes by the order of joining. It may still have nodes that have left this state. */
  #byOrder = new TinyQueue<Member>([], byOrder)

  constructor(key: string, condition: Condition) {
    this.key = key
    this.condition = condition
    const { free, gpus } = condition
    this.lot = (GOLDEN_RATIO * (free.cpuMilli + gpus.freeMilli * Math.SQRT2 + (free.memoryBytes % 1_000_003 || 0))) % 1
  }

  add(member: Member): void {
    this.members.add(member)
    this.#byOrder.push(member)
    if (this.#byOrder.length > 2 * this.members.size + SPARE) this.#byOrder = new TinyQueue([...this.members], byOrder)
    this.first = this.#byOrder.peek()
  }

  delete(member: Member): void {
    this.members.delete(member)
    while (this.first && !this.members.has(this.first)) {
      this.#byOrder.pop()
      this.first = this.#byOrder.peek()
    }
  }
}
