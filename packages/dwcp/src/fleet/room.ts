import { withoutUndefined } from '@dwcp/base'
import { type Clock, DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { kindOnWire } from '../kinds/kind-names.js'
import { setBounded } from '../links/bounded-map.js'
import { type Labels, LabelsSchema, MAX_LABEL_BYTES, type Needs, type NodeMetadata } from './fleet-messages.js'
import type { FleetMember, NodeResources } from './fleet-types.js'
import { hostCapacity } from './host-capacity.js'
import { type FilteredNode, type NodeRequirements, whyIneligible } from './node-filter.js'

export const NO_NEEDS: Needs = { demand: { cpuMilli: 0, memoryBytes: 0 }, nodeLabels: {} }
/** How long room is kept for a workload that was admitted, and whose state has not begun to arrive. */
const PREPARE_MS = 5_000
/** How long its needs are remembered after that, in case the preparation takes longer. */
const REMEMBER_MS = 600_000

interface RoomParts {
  readonly self: NodeId
  readonly capacity: Partial<NodeResources> | undefined
  readonly labels: Labels | undefined
  readonly kinds: readonly string[]
  readonly clock: Clock
  /** A disk that is only full refuses a workload by itself, and at once. */
  readonly hasFailedDisk?: () => boolean
  /** The labels that a workload's spec asks for now, which replace those of its start. */
  readonly declaredLabels?: (workload: WorkloadId) => Labels | undefined
}

/** The capacity of this node, and what its workloads have reserved of it. A reservation ends when its workload is no longer present. */
export class Room {
  readonly capacity: NodeResources
  readonly labels: Labels
  isDraining = false
  isHostGoingDown = false
  readonly #parts: RoomParts
  readonly #reserved = new Map<WorkloadId, { readonly needs: Needs; readonly untilMs: number }>()
  readonly #expected = new Map<string, Needs>()
  readonly #holders: ((workload: WorkloadId) => boolean)[] = []

  constructor(parts: RoomParts) {
    this.#parts = parts
    this.capacity = checkResources(parts.capacity, hostCapacity(), 'capacity')
    this.labels = checkLabels(parts.labels, 'labels')
  }

  /** Keeps the reservation of each workload for which `isPresent` holds. */
  keepWhile(isPresent: (workload: WorkloadId) => boolean): void {
    this.#holders.push(isPresent)
  }

  free(except?: WorkloadId): NodeResources {
    let { cpuMilli, memoryBytes } = this.capacity
    for (const workload of this.reserved()) {
      if (workload === except) continue
      const { demand } = this.needsOf(workload)
      cpuMilli -= demand.cpuMilli
      memoryBytes -= demand.memoryBytes
    }
    return { cpuMilli: Math.max(0, cpuMilli), memoryBytes: Math.max(0, memoryBytes) }
  }

  needsOf(workload: WorkloadId): Needs {
    const needs = this.#reserved.get(workload)?.needs ?? NO_NEEDS
    const nodeLabels = this.#parts.declaredLabels?.(workload)
    return nodeLabels === undefined ? needs : { ...needs, nodeLabels }
  }

  /** @throws `ERR_CORE_NO_ROOM` */
  reserve(workload: WorkloadId, needs: Needs, untilMs = 0): void {
    this.require(workload, needs)
    this.#reserved.set(workload, { needs, untilMs })
  }

  /** Notes the needs of a workload that `from` is about to send. @throws `ERR_CORE_NO_ROOM` */
  expect(workload: WorkloadId, from: NodeId, needs: Needs): void {
    this.require(workload, needs)
    setBounded(this.#expected, `${from} ${workload}`, needs)
  }

  /** Returns the needs that `from` has announced, once. */
  takeExpected(workload: WorkloadId, from: NodeId): Needs {
    const needs = this.#expected.get(`${from} ${workload}`)
    this.#expected.delete(`${from} ${workload}`)
    return needs ?? NO_NEEDS
  }

  /** Reserves room for an incoming migration. @throws `ERR_CORE_NO_ROOM` */
  admit(workload: WorkloadId, from: NodeId, kind: string): void {
    this.reserve(workload, withKind(this.takeExpected(workload, from), kind), this.#parts.clock.monotonicMs() + PREPARE_MS)
  }

  /** Reserves room for a workload that this node has to run, even if it is full. */
  restore(workload: WorkloadId, needs: Needs): void {
    this.#reserved.set(workload, { needs, untilMs: 0 })
  }

  /** The workloads that are here, or were admitted and may still come. */
  reserved(): readonly WorkloadId[] {
    const nowMs = this.#parts.clock.monotonicMs()
    const reserved: WorkloadId[] = []
    for (const [workload, { untilMs }] of this.#reserved) {
      if (nowMs < untilMs || this.#holders.some((isPresent) => isPresent(workload))) reserved.push(workload)
      else if (untilMs === 0 || nowMs >= untilMs + REMEMBER_MS) this.#reserved.delete(workload)
    }
    return reserved
  }

  /** Reserves nothing. @throws `ERR_CORE_NO_ROOM` */
  require(workload: WorkloadId, needs: Needs): void {
    const { labels, isDraining } = this
    const nodeLabels = this.#parts.declaredLabels?.(workload) ?? needs.nodeLabels
    const disk = this.#parts.hasFailedDisk?.() ? 'failed' : undefined
    const why = whyNoRoom({ free: this.free(workload), labels, isDraining, disk, kinds: this.#parts.kinds }, { ...needs, nodeLabels })
    if (why !== undefined) throw noRoom(workload, { [this.#parts.self]: why })
  }
}

export function withKind({ kind: _former, ...needs }: Needs, kind: string): Needs {
  return kindOnWire(kind) === undefined ? needs : { ...needs, kind }
}

/** The needs as a start has named them, for the next one. */
export function asAsked(given: Needs): Omit<Needs, 'askedBytes' | 'bridge' | 'hasDefaultReplicas' | 'kind' | 'uid'> {
  const { askedBytes, bridge: _bridge, hasDefaultReplicas: _default, kind: _kind, uid: _uid, ...needs } = given
  return { ...needs, demand: { ...needs.demand, memoryBytes: askedBytes ?? needs.demand.memoryBytes } }
}

/** The needs of a workload whose guest has this memory. With 0, that is not known. */
export function withMemory(needs: Needs, memoryBytes: number): Needs {
  if (memoryBytes === 0) return needs
  const { askedBytes = needs.demand.memoryBytes, ...rest } = needs
  const demand = { ...needs.demand, memoryBytes: Math.max(memoryBytes, askedBytes) }
  return { ...rest, demand, ...(memoryBytes > askedBytes && { askedBytes }) }
}

/** Says why a member gets no workload at all. */
export function whyUnfit({ reputation, state }: FleetMember): string | undefined {
  if (reputation === 0) return 'it is excluded'
  return state === 'alive' ? undefined : `it is ${state}`
}

/** Says why a node cannot take a workload. Undefined if it can. */
export function whyNoRoom(
  node: FilteredNode & Pick<NodeMetadata, 'free'>,
  needs: NodeRequirements & Pick<Needs, 'demand'>,
): string | undefined {
  const { free } = node
  const { demand } = needs
  const ineligible = whyIneligible(node, needs)
  if (ineligible !== undefined) return ineligible
  if (free.cpuMilli === 0 || free.memoryBytes === 0) return 'it is full'
  if (free.cpuMilli < demand.cpuMilli) return `it has ${free.cpuMilli / 1000} of the ${demand.cpuMilli / 1000} cores needed`
  if (free.memoryBytes < demand.memoryBytes) return `it has ${mebibytes(free)} of the ${mebibytes(demand)} MiB of memory needed`
  return undefined
}

export const mebibytes = ({ memoryBytes }: NodeResources): number => Math.round(memoryBytes / 2 ** 20)

/** @param cause - Why the one node that was asked cannot run the workload, whatever room it has. */
export function noRoom(workload: WorkloadId, refused: Readonly<Record<NodeId, string>>, cause?: unknown): DwcpError {
  const reasons = Object.entries(refused).map(([node, why]) => `${node}: ${why}`)
  const text = `${reasons.slice(0, 10).join('; ') || 'the fleet has no other node'}${reasons.length > 10 ? '; …' : ''}`
  return new DwcpError('ERR_CORE_NO_ROOM', `there is no place for ${workload} (${text})`, {
    retryable: true,
    details: { workload, refused, ...(isDwcpError(cause) && withoutUndefined({ causeCode: cause.code, reason: cause.details['reason'] })) },
  })
}

/** Fills in what is not given. @throws RangeError */
export function checkResources(given: Partial<NodeResources> | undefined, defaults: NodeResources, option: string): NodeResources {
  const { cpuMilli = defaults.cpuMilli, memoryBytes = defaults.memoryBytes, ...others } = given ?? {}
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw new RangeError(`${option} has no "${unknown}": give cpuMilli and memoryBytes`)
  for (const [name, amount] of Object.entries({ cpuMilli, memoryBytes }))
    if (!(Number.isFinite(amount) && amount >= 0 && amount <= Number.MAX_SAFE_INTEGER))
      throw new RangeError(`${option}.${name} is ${amount}: give a number from 0 to 2^53 - 1`)
  return { cpuMilli, memoryBytes }
}

/** @throws RangeError */
export function checkLabels(labels: Labels | undefined, option: string): Labels {
  const result = v.safeParse(LabelsSchema, labels ?? {})
  if (result.success) return result.output
  throw new RangeError(`${option} must map names to texts, and have at most ${MAX_LABEL_BYTES} bytes as JSON`)
}
