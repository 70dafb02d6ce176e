import type { DwcpError, NodeId } from '@dwcp/interface'
import type { NamedCaller, RequestLabels } from '../workloads/batch-types.js'
import type { NodeLink } from './node-link.js'

/** The answer of a workload, and how long and how many attempts it took. */
export interface WorkloadAnswer {
  readonly payload: Uint8Array
  /** The node that answered. */
  readonly node: NodeId
  /** How often the request was sent, to all nodes together. It was carried out once. */
  readonly sends: number
  readonly ms: number
}

/** One request, from its call until it is answered or given up. */
export interface OpenRequest extends RequestLabels {
  readonly sequence: number
  readonly payload: Uint8Array
  readonly startedMs: number
  readonly named: NamedCaller | undefined
  /** Tells whether the workload is expected to come, so that its absence is no error. */
  readonly isExpected?: ((absence?: Error) => boolean) | undefined
  /** Tells whether the request stays open despite a refusal. */
  readonly outlasts?: ((refusal: DwcpError, wasSent: boolean) => boolean) | undefined
  /** The message of the last refusal despite which it has stayed open. */
  refusal?: string
  /** Undefined until the request gets its turn. */
  lane: number | undefined
  /** The link whose node has the request and owes a result. */
  heldBy: NodeLink | undefined
  /** Whether the program has put it aside. It then no longer counts as one of the open requests that a client may have. */
  isAside: boolean
  sends: number
  /** How many of its sends a node may have taken. */
  doubts: number
  resolve(answer: WorkloadAnswer): void
  reject(reason: unknown): void
}
