import { randomInt } from 'node:crypto'
import type { Clock, DwcpError, NodeId } from '@dwcp/interface'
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
  /** Set if it is sent under the client's own name and not on its lane. */
  ownSequence: number | undefined
  /** The link whose node has the request and owes a result. */
  heldBy: NodeLink | undefined
  /** Whether the program has put it aside. It then no longer counts as one of the open requests that a client may have. */
  isAside: boolean
  sends: number
  /** How many of its sends a node may have taken. Only while there are none may the request change its name. */
  doubts: number
  resolve(answer: WorkloadAnswer): void
  reject(reason: unknown): void
}

const PER_MS = 1000

/**
 * The sequences under a client's own name. They follow the time of day, so that a restarted client does not get an answer to its former
 * run, and advance by chance, so that two clients of one name rarely meet.
 */
export class OwnSequences {
  readonly #clock: Clock
  #last = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  next(): number {
    this.#last = Math.max(this.#last + 1, Math.floor(this.#clock.nowMs()) * PER_MS + randomInt(PER_MS))
    return this.#last
  }

  /**
   * Goes on above the sequence that has made a request stale, as after a restart with a clock that was set back.
   *
   * @returns false if the request may have been carried out, and then overtaken by that of a client which shares the name.
   */
  overtake({ ownSequence = Infinity, doubts }: OpenRequest, newest: number): boolean {
    if (!Number.isSafeInteger(newest + 2 * PER_MS) || newest < ownSequence) return false
    if (doubts > 0 && newest <= (Math.floor(this.#clock.nowMs()) + 1) * PER_MS) return false
    this.#last = Math.max(this.#last, newest + randomInt(PER_MS))
    return true
  }
}
