import type { NodeResources } from '@dwcp/core'
import { type PlacementNode, siteOf, whyForbidden, whyIneligible } from '@dwcp/core/internal/placement'
import { POOL_LABEL, SPOT_LABEL } from '@dwcp/interface/internal'
import { isMachine } from '../specs/image-specs.js'
import type { NodeSpec } from '../specs/spec.js'
import { type Declared, resourcesOf } from './declared.js'
import type { ObservedNode } from './plan-types.js'

export const ONLY_ON_SPOT = 'it is a spot machine, and no other kind would keep a copy'

/** What a workload asks of a node. */
export interface Claim {
  readonly workload: Declared
  /** Those of its spec, with the bridge that it is on if it runs. */
  readonly requirements: Declared['requirements']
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
export class NodeLoad implements PlacementNode {
  readonly id: string
  readonly labels: ObservedNode['labels']
  readonly reputation: number | undefined
  readonly node: ObservedNode
  readonly spec: NodeSpec | undefined
  readonly site: string
  readonly isRented: boolean
  readonly isSpot: boolean
  /** Whether it takes any workloads at all. */
  readonly isOpen: boolean
  /** Its capacity less what its spec reserves. */
  readonly capacity: NodeResources
  /** How many workloads are here. */
  count = 0
  #cpuMilli = 0
  #memoryBytes = 0

  constructor(node: ObservedNode, spec: NodeSpec | undefined) {
    const reserved = resourcesOf(spec?.reserved)
    this.id = node.id
    this.labels = node.labels
    this.reputation = node.reputation
    this.node = node
    this.spec = spec
    this.site = siteOf(node)
    this.isRented = POOL_LABEL in node.labels
    this.isSpot = SPOT_LABEL in node.labels
    this.isOpen = node.state === 'alive' && !node.isDraining && node.disk === undefined && !spec?.drain
    this.capacity = greater(
      { cpuMilli: node.capacity.cpuMilli - reserved.cpuMilli, memoryBytes: node.capacity.memoryBytes - reserved.memoryBytes },
      { cpuMilli: 1e-3, memoryBytes: 1 },
    )
  }

  get free(): NodeResources {
    return { cpuMilli: this.capacity.cpuMilli - this.#cpuMilli, memoryBytes: this.capacity.memoryBytes - this.#memoryBytes }
  }

  add(load: NodeResources, times: 1 | -1 = 1): void {
    this.count += times
    this.#cpuMilli += times * load.cpuMilli
    this.#memoryBytes += times * load.memoryBytes
  }

  /** The used share of its scarcer resource, with `times` that load more. */
  fullRatio(load: NodeResources = NOTHING, times: 1 | -1 = 1): number {
    const { cpuMilli, memoryBytes } = this.capacity
    return Math.max((this.#cpuMilli + times * load.cpuMilli) / cpuMilli, (this.#memoryBytes + times * load.memoryBytes) / memoryBytes)
  }

  /** Gives the figures behind the words `before`, or nothing for a tenant's workload: they would tell it what the others have. */
  describeLoad({ tenant }: Declared, before: string, load: NodeResources = NOTHING): string {
    if (tenant !== undefined) return ''
    const cpuMilli = this.#cpuMilli + load.cpuMilli
    const memoryBytes = this.#memoryBytes + load.memoryBytes
    return cpuMilli / this.capacity.cpuMilli >= memoryBytes / this.capacity.memoryBytes
      ? `${before} ${cores(cpuMilli)} of ${cores(this.capacity.cpuMilli)} cores`
      : `${before} ${mebibytes(memoryBytes)} of ${mebibytes(this.capacity.memoryBytes)} MiB`
  }

  /** Why the workload may not be on this node, whatever room there is. */
  whyForbidden({ name, requirements, rules }: Declared): string | undefined {
    return this.spec?.drain ? 'its spec drains it' : (whyForbidden(this.node, requirements) ?? rules.whyNotOn(name, this.id))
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
    return (
      this.isOpen &&
      !this.isSpot &&
      (workload && (this.whyForbidden(workload) ?? whyIneligible(this.node, workload.requirements))) === undefined
    )
  }

  /** Adds what only the control plane knows to the filter that all placements share. */
  #whyUnable({ mayUseSpot, refused, requirements, workload }: Claim): string | undefined {
    const { id, kinds, state } = this.node
    if (state === 'alive') {
      if (kinds.length === 0) return 'its version takes no declared workloads'
      if (isMachine(workload.spec) && !kinds.includes(requirements.kind)) return 'it was started without --machines'
      if (this.spec?.drain) return 'its spec drains it'
    }
    const why = whyIneligible(this.node, requirements) ?? workload.rules.whyNotOn(workload.name, id)
    return why ?? (this.isSpot && !mayUseSpot() ? ONLY_ON_SPOT : Object.hasOwn(refused, id) ? refused[id] : undefined)
  }

  #fits({ fullRatio, load }: Claim): boolean {
    // The margin is for the neighbours of a workload. One that needs a whole node has none.
    return this.fullRatio(load) <= (this.count === 0 ? 1 : fullRatio)
  }
}

const cores = (cpuMilli: number): number => Math.round(cpuMilli) / 1000
const mebibytes = (bytes: number): number => Math.round(bytes / 2 ** 20)
