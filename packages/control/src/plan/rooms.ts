import type { NodeResources } from '@dwcp/core'
import { POOL_LABEL, SPOT_LABEL } from '@dwcp/interface'
import type { NodeSpec } from '../specs/spec.js'
import { type Declared, resourcesOf } from './declared.js'
import type { ObservedNode } from './plan-types.js'

const PROGRAMS = 'wasm'
const MACHINES = 'qemu'
export const ONLY_ON_SPOT = 'it is a spot machine, and no other kind would keep a copy'

/** What a workload asks of a node. */
export interface Claim {
  readonly workload: Declared
  readonly load: NodeResources
  /** How full the node may be with it, from 0 to 1. */
  readonly fullRatio: number
  /** The nodes that have just refused it, with their reasons. */
  readonly refused: Readonly<Record<string, string>>
  /** Whether it would outlive a spot machine, or has no state to lose. */
  readonly mayUseSpot: () => boolean
}

export const NOTHING: NodeResources = { cpuMilli: 0, memoryBytes: 0 }

export const greater = (one: NodeResources, other: NodeResources = NOTHING): NodeResources => ({
  cpuMilli: Math.max(one.cpuMilli, other.cpuMilli),
  memoryBytes: Math.max(one.memoryBytes, other.memoryBytes),
})

/** A node with the load that it will have when the plan is carried out. */
export class Room {
  readonly node: ObservedNode
  readonly spec: NodeSpec | undefined
  readonly isRented: boolean
  readonly isSpot: boolean
  /** How many workloads are here. */
  count = 0
  readonly #capacity: NodeResources
  #cpuMilli = 0
  #memoryBytes = 0
  /** How many workloads of each spec are here. */
  readonly #siblings = new Map<string | undefined, number>()

  constructor(node: ObservedNode, spec: NodeSpec | undefined) {
    const reserved = resourcesOf(spec?.reserved)
    this.node = node
    this.spec = spec
    this.isRented = POOL_LABEL in node.labels
    this.isSpot = SPOT_LABEL in node.labels
    this.#capacity = greater(
      { cpuMilli: node.capacity.cpuMilli - reserved.cpuMilli, memoryBytes: node.capacity.memoryBytes - reserved.memoryBytes },
      { cpuMilli: 1e-3, memoryBytes: 1 },
    )
  }

  add(load: NodeResources, spec: string | undefined, times: 1 | -1 = 1): void {
    this.count += times
    this.#cpuMilli += times * load.cpuMilli
    this.#memoryBytes += times * load.memoryBytes
    this.#siblings.set(spec, this.siblings(spec) + times)
  }

  siblings(spec: string | undefined): number {
    return this.#siblings.get(spec) ?? 0
  }

  /** The used share of its scarcer resource, with `times` that load more. */
  fullRatio(load: NodeResources = NOTHING, times: 1 | -1 = 1): number {
    const { cpuMilli, memoryBytes } = this.#capacity
    return Math.max((this.#cpuMilli + times * load.cpuMilli) / cpuMilli, (this.#memoryBytes + times * load.memoryBytes) / memoryBytes)
  }

  /** Gives the figures behind the words `before`, or nothing for a tenant's workload: they would tell it what the others have. */
  describeLoad({ tenant }: Declared, before: string, load: NodeResources = NOTHING): string {
    if (tenant !== undefined) return ''
    const cpuMilli = this.#cpuMilli + load.cpuMilli
    const memoryBytes = this.#memoryBytes + load.memoryBytes
    return cpuMilli / this.#capacity.cpuMilli >= memoryBytes / this.#capacity.memoryBytes
      ? `${before} ${cores(cpuMilli)} of ${cores(this.#capacity.cpuMilli)} cores`
      : `${before} ${mebibytes(memoryBytes)} of ${mebibytes(this.#capacity.memoryBytes)} MiB`
  }

  /** Why the workload may not be on this node, whatever room there is. */
  whyForbidden({ name: workload, rules, spec }: Declared): string | undefined {
    const { isUntrusted, labels } = this.node
    if (this.spec?.drain) return 'its spec drains it'
    if (isUntrusted && spec.domain !== 'any') return 'it is not in the trusted domain'
    const lacking = spec.nodeLabels && Object.entries(spec.nodeLabels).find(([name, value]) => labels[name] !== value)
    return lacking ? `it lacks the label ${lacking.join('=')}` : rules.whyNotOn(workload, this.node.id)
  }

  /** Why the workload cannot come here now. */
  whyNot(claim: Claim): string | undefined {
    return (
      this.#whyUnable(claim) ??
      (this.#fits(claim)
        ? undefined
        : `it has too little room${this.describeLoad(claim.workload, ': the workload would bring it to', claim.load)}`)
    )
  }

  takes(claim: Claim): boolean {
    return this.#fits(claim) && this.#whyUnable(claim) === undefined
  }

  mayKeep(workload: Declared | undefined): boolean {
    const { isDraining, state } = this.node
    return state === 'alive' && !isDraining && !this.isSpot && !this.spec?.drain && (workload && this.whyForbidden(workload)) === undefined
  }

  #whyUnable({ mayUseSpot, refused, workload }: Claim): string | undefined {
    const { id, isDraining, kinds, state } = this.node
    if (state !== 'alive') return `it is ${state}`
    if (kinds.length === 0) return 'its version takes no declared workloads'
    if (!kinds.includes(workload.spec.machine === undefined ? PROGRAMS : MACHINES))
      return workload.spec.machine === undefined ? 'it runs no programs' : 'it was started without --machines'
    if (this.isSpot && !mayUseSpot()) return ONLY_ON_SPOT
    return this.whyForbidden(workload) ?? (isDraining ? 'it is draining' : Object.hasOwn(refused, id) ? refused[id] : undefined)
  }

  #fits({ fullRatio, load }: Claim): boolean {
    // The margin is for the neighbours of a workload. One that needs a whole node has none.
    return this.fullRatio(load) <= (this.count === 0 ? 1 : fullRatio)
  }
}

/**
 * Prefers a node that keeps a copy already, then one with few workloads of the same spec, and then the emptiest. Rented machines come last,
 * and the fullest of them first, so that the others can be given back.
 */
export function bestRoom(rooms: Iterable<Room>, claim: Claim, keepers: readonly string[] = []): Room | undefined {
  let best: Room | undefined
  let bestCost = Number.POSITIVE_INFINITY
  for (const room of rooms) {
    const cost = room.isRented
      ? 2e6 - room.fullRatio(claim.load)
      : (keepers.includes(room.node.id) ? 0 : 1e6) +
        2 * room.siblings(claim.workload.spec.name) +
        room.fullRatio(claim.load) +
        room.count * 1e-6
    if (cost >= bestCost || !room.takes(claim)) continue
    best = room
    bestCost = cost
  }
  return best
}

const cores = (cpuMilli: number): number => Math.round(cpuMilli) / 1000
const mebibytes = (bytes: number): number => Math.round(bytes / 2 ** 20)
