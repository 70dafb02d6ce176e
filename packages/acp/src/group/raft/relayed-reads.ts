import { randomInt } from 'node:crypto'
import type { Clock, NodeId } from '@dwcp/interface'

/** A read of a member, with that member's number for it. */
export interface AskedRead {
  readonly from: NodeId
  readonly id: number
}

/** A question without an answer is forgotten after so many times `retryMs`. Its learners have long asked again. */
const KEPT_RETRIES = 10
/** The numbers of questions begin above those of this member's own reads. */
const FIRST_ID = 2 ** 48

/** The reads of the learners that a feeder feeds. A read shares only a question that is asked after it has arrived, so it is never stale. */
export class RelayedReads {
  readonly #keptMs: number
  #arrived: AskedRead[] = []
  /** The questions that wait for their index, the earliest first. */
  readonly #asked = new Map<number, { readonly reads: readonly AskedRead[]; readonly untilMs: number }>()
  /** Begins at a random number, because answers to the questions of an earlier run may still arrive, and are outdated. */
  #lastId: number | undefined

  constructor(retryMs: number) {
    this.#keptMs = KEPT_RETRIES * retryMs
  }

  add(read: AskedRead): void {
    this.#arrived.push(read)
  }

  /** Makes one question of the reads that have arrived. @returns its number, or undefined if there are none. */
  close(clock: Clock): number | undefined {
    if (this.#arrived.length === 0) return undefined
    const nowMs = clock.monotonicMs()
    for (const [id, { untilMs }] of this.#asked) {
      if (nowMs < untilMs) break
      this.#asked.delete(id)
    }
    this.#lastId = (this.#lastId ?? FIRST_ID + randomInt(2 ** 47)) + 1
    this.#asked.set(this.#lastId, { reads: this.#arrived, untilMs: nowMs + this.#keptMs })
    this.#arrived = []
    return this.#lastId
  }

  /** Returns the reads that the answer to a question is for. */
  take(id: number): readonly AskedRead[] {
    const reads = this.#asked.get(id)?.reads ?? []
    this.#asked.delete(id)
    return reads
  }
}
