import { DwcpError, type FleetNode, type FleetTask, type GpuDevice, type NodeId, type Resources } from '@dwcp/interface'
import { type GpuChoice, type GpuShape, GpuShapes } from './gpu-shapes.js'
import { type Condition, type Member, NodeState, type PlacedTask, type Site } from './node-state.js'
import { addCount, TopologySpread } from './topology-spread.js'
import { checkNode } from './validate.js'

/** How many changes are kept at least. A ranking that has missed older ones is built again. */
const MIN_CHANGES = 4096
/** How many combinations of free GPUs are remembered: so many for each node, and so many at least. */
const SHAPES_PER_NODE = 4
const MIN_SHAPES = 1 << 16
const WHOLE_MILLI = 1000
/** How much the outcome of one task changes the reputation of its node. */
const OUTCOME_SHARE = 0.2
const UNLIMITED = { diskBytes: Number.POSITIVE_INFINITY, networkBytesPerSecond: Number.POSITIVE_INFINITY }

/** The nodes of a fleet and their tasks. Equal nodes are grouped into states, so that a decision compares states and not single nodes. */
export class FleetState {
  readonly members: Map<NodeId, Member> = new Map()
  readonly tasks: Map<string, PlacedTask> = new Map()
  readonly topology: TopologySpread = new TopologySpread()
  readonly gpus: GpuShapes = new GpuShapes()
  readonly sites: Map<string, Site> = new Map()
  /** Counts up each time that a node is added, updated or removed. */
  nodeVersion = 0
  /** Counts up each time that a node may have got room: when it is added or updated, and when a task is released. */
  freeingVersion = 0
  readonly #states = new Map<string, NodeState>()
  /** The number of placed tasks of each priority. */
  readonly #priorities = new Map<number, number>()
  /** The share of successful tasks of each node on which one has ended, from 0 to 1. Recent tasks count more. */
  readonly #successes = new Map<NodeId, number>()
  /** The states that got another first node, in the order of the changes. `#forgotten` is the number of older changes that were dropped. */
  #changes: NodeState[] = []
  #forgotten = 0
  /** The nodes that have changed or left, in that order, and the number of older such changes that were dropped. */
  #changedMembers: Member[] = []
  #forgottenMembers = 0
  #byName: readonly Member[] | undefined
  #order = 0
  #siteNumber = 0

  get stateCount(): number {
    return this.#states.size
  }

  /** The nodes in an order that does not depend on when they joined, for searches that look at only some of them. */
  get byName(): readonly Member[] {
    this.#byName ??= [...this.members.values()].toSorted((one, other) => (one.node.id < other.node.id ? -1 : 1))
    return this.#byName
  }

  /** Tells whether any placed task has a lower priority. */
  hasLowerPriority(priority: number): boolean {
    for (const one of this.#priorities.keys()) if (one < priority) return true
    return false
  }

  /** The number of changes so far, including dropped ones. */
  get changeCount(): number {
    return this.#forgotten + this.#changes.length
  }

  /** Calls `look` for each change after the first `count`. @returns false if some of these were dropped; then it calls nothing */
  eachChangeSince(count: number, look: (state: NodeState) => void): boolean {
    if (count < this.#forgotten) return false
    for (let at = count - this.#forgotten; at < this.#changes.length; at += 1) {
      const state = this.#changes[at]
      if (state) look(state)
    }
    return true
  }

  /** The number of changes of single nodes so far, including dropped ones. */
  get memberChangeCount(): number {
    return this.#forgottenMembers + this.#changedMembers.length
  }

  /** Like {@link eachChangeSince}, for single nodes. */
  eachMemberSince(count: number, look: (member: Member) => void): boolean {
    if (count < this.#forgottenMembers) return false
    for (const member of this.#changedMembers.slice(count - this.#forgottenMembers)) look(member)
    return true
  }

  upsert(node: FleetNode): void {
    checkNode(node)
    this.freeingVersion += 1
    const known = this.members.get(node.id)
    const before = known?.state.condition.site
    if (known) {
      for (const placed of known.tasks.values()) this.topology.countTask(placed, -1)
      this.#leave(known)
    }
    const tasks = known?.tasks ?? new Map<string, PlacedTask>()
    const free = { ...UNLIMITED, ...node.free }
    const state = this.#stateOf(node, this.#siteOf(node), free, this.gpus.shape(node.gpus))
    const member: Member = known ?? { order: this.#order++, node, state, devices: node.gpus, tasks }
    member.node = node
    for (const placed of member.tasks.values()) this.topology.countTask(placed, 1)
    this.members.set(node.id, member)
    if (!known) this.#byName = undefined
    this.nodeVersion += 1
    this.#enter(member, state, node.gpus)
    if (before) this.#forgetSite(before)
  }

  /** Removes a node. @returns the tasks that were placed there */
  remove(id: NodeId): readonly FleetTask[] {
    const member = this.members.get(id)
    if (!member) return []
    const tasks = [...member.tasks.values()].map(({ task }) => task)
    for (const task of tasks) this.release(task.id)
    this.#leave(member)
    this.#forgetSite(member.state.condition.site)
    this.members.delete(id)
    this.#noteChange(member)
    this.#byName = undefined
    this.#successes.delete(id)
    this.nodeVersion += 1
    return tasks
  }

  /** Places a task on a node. @param choice - The GPUs that it gets, chosen in the node's present state. */
  take(task: FleetTask, member: Member, choice: GpuChoice | undefined): PlacedTask {
    const placed = { task, member, devices: devicesOf(member, choice) }
    this.restore(placed, choice?.after)
    return placed
  }

  /**
   * Returns a task to a place that it had, or registers one that already runs.
   *
   * @param gpus - What is free on the GPUs afterwards, if that is known.
   */
  restore(placed: PlacedTask, gpus?: GpuShape): void {
    const { member, task } = placed
    if (this.tasks.has(task.id)) throw new DwcpError('ERR_ITP_TASK_PLACED', `${task.id} already has a place: release it first`)
    member.tasks.set(task.id, placed)
    this.tasks.set(task.id, placed)
    this.topology.countTask(placed, 1)
    this.#changeFree(placed, 1, gpus)
    this.#forgetShapes()
  }

  /** Frees the place of a task. @returns the place, or undefined if it had none */
  release(id: string): PlacedTask | undefined {
    const placed = this.tasks.get(id)
    if (!placed) return undefined
    this.freeingVersion += 1
    this.tasks.delete(id)
    placed.member.tasks.delete(id)
    this.topology.countTask(placed, -1)
    this.#changeFree(placed, -1)
    return placed
  }

  /** Updates the reputation of a node by the outcome of a task. Later outcomes count more. */
  learn(id: NodeId, isWell: boolean): void {
    const member = this.members.get(id)
    if (!member) return
    const before = this.#successes.get(id) ?? 1
    this.#successes.set(id, before + OUTCOME_SHARE * ((isWell ? 1 : 0) - before))
    this.#move(member, member.state.condition.free, member.devices)
  }

  /** Drops unused combinations of free GPUs, which would otherwise take ever more memory. */
  #forgetShapes(): void {
    if (this.gpus.size < MIN_SHAPES + SHAPES_PER_NODE * this.members.size) return
    this.gpus.clear()
    for (const member of this.members.values()) this.#move(member, member.state.condition.free, member.devices)
    this.#forgotten = this.changeCount + 1
    this.#changes = []
  }

  #changeFree({ devices, member, task: { demand, gpu, priority } }: PlacedTask, sign: 1 | -1, gpus?: GpuShape): void {
    const { capacity, free: before } = member.state.condition
    // A node may have been updated after a task had ended but before it was released. So the free amount is limited to the capacity.
    const left = (name: keyof Resources): number =>
      Math.min(capacity[name] ?? Number.POSITIVE_INFINITY, before[name] - sign * (demand[name] ?? 0))
    const free = {
      cpuMilli: left('cpuMilli'),
      memoryBytes: left('memoryBytes'),
      diskBytes: left('diskBytes'),
      networkBytesPerSecond: left('networkBytesPerSecond'),
    }
    const milli = sign * (gpu?.milli ?? 0)
    addCount(this.#priorities, priority, sign)
    const used = (device: GpuDevice, at: number): GpuDevice =>
      devices.includes(at) ? { ...device, freeMilli: Math.min(WHOLE_MILLI, device.freeMilli - milli) } : device
    if (devices.length > 0) this.#move(member, free, member.devices.map(used), gpus)
    else this.#move(member, free, member.devices, member.state.condition.gpus)
  }

  #move(member: Member, free: Required<Resources>, devices: readonly GpuDevice[], gpus: GpuShape = this.gpus.shape(devices)): void {
    const { site } = member.state.condition
    this.#leave(member)
    this.#enter(member, this.#stateOf(member.node, site, free, gpus), devices)
  }

  #leave(member: Member): void {
    const { state } = member
    state.delete(member)
    if (state.members.size > 0) return
    this.#states.delete(state.key)
    state.condition.site.states.delete(state)
  }

  #enter(member: Member, state: NodeState, devices: readonly GpuDevice[]): void {
    const { first } = state
    member.state = state
    member.devices = devices
    state.add(member)
    this.#noteChange(member)
    this.#states.set(state.key, state)
    state.condition.site.states.add(state)
    if (first && first.order < member.order) return
    this.#changes.push(state)
    if (this.#changes.length > MIN_CHANGES + 2 * this.members.size) {
      const half = this.#changes.length >>> 1
      this.#changes = this.#changes.slice(half)
      this.#forgotten += half
    }
  }

  #noteChange(member: Member): void {
    if (this.#changedMembers.length > MIN_CHANGES + this.members.size) {
      this.#forgottenMembers += this.#changedMembers.length
      this.#changedMembers = []
    }
    this.#changedMembers.push(member)
  }

  #forgetSite({ key, states }: Site): void {
    if (states.size === 0) this.sites.delete(key)
  }

  #siteOf(node: FleetNode): Site {
    const { architecture, certifications, domain, gramsCo2PerHour, labels, location, maintenance, taints, usdPerHour } = node
    const sorted = Object.entries(labels).toSorted(([one], [other]) => (one < other ? -1 : 1))
    const key = JSON.stringify([architecture, sorted, taints, location, usdPerHour, gramsCo2PerHour, certifications, domain, maintenance])
    let site = this.sites.get(key)
    if (site === undefined) {
      site = { key, number: this.#siteNumber++, example: node, states: new Set() }
      this.sites.set(key, site)
    }
    return site
  }

  #stateOf(node: FleetNode, site: Site, free: Required<Resources>, gpus: GpuShape): NodeState {
    const { capacity } = node
    const { cpuMilli, diskBytes, memoryBytes, networkBytesPerSecond } = free
    const reputation = (node.reputation ?? 1) * (this.#successes.get(node.id) ?? 1)
    const numbers = [site.number, capacity.cpuMilli, capacity.memoryBytes, cpuMilli, memoryBytes, diskBytes, networkBytesPerSecond]
    const key = `${numbers.join(' ')} ${capacity.diskBytes} ${capacity.networkBytesPerSecond} ${gpus.number} ${reputation}`
    const condition: Condition = { site, capacity, free, gpus, reputation, notes: { version: 0, fragmentMilli: 0, waste: -1 } }
    return this.#states.get(key) ?? new NodeState(key, condition)
  }
}

/** Returns the indexes of the chosen GPUs in the node's list. */
export function devicesOf({ devices }: Member, choice: GpuChoice | undefined): readonly number[] {
  const numbers: number[] = []
  for (const { freeMilli, model } of choice?.devices ?? []) {
    const at = devices.findIndex((device, number) => device.model === model && device.freeMilli === freeMilli && !numbers.includes(number))
    if (at < 0) throw new RangeError(`no ${model} with ${freeMilli} thousandths free is left`)
    numbers.push(at)
  }
  return numbers
}
