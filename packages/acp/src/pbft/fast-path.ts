import type { Peers } from './peers.js'
import type { Replica } from './replica.js'
import type { Slot } from './slots.js'

/** How long a member waits for the votes of all, beyond a round trip. */
const WAIT_MS = 10
/** Votes may reach a member later if none of its clients waits for them. */
const UNHURRIED_WAIT_MS = 50
const FIRST_REST_MS = 100
const LONGEST_REST_MS = 10_000

/** Says when a batch is worth trying to decide by the votes of all members, and when to give that up. Safety depends on neither. */
export class FastPath {
  readonly #replica: Replica
  readonly #peers: Peers
  #restMs = FIRST_REST_MS
  #restsUntilMs = 0

  constructor(replica: Replica, peers: Peers) {
    this.#replica = replica
    this.#peers = peers
  }

  /** With several open batches, the group is busy enough to share its signatures, and should not wait for its slowest member. */
  suits(sequence: number): boolean {
    const { executed, nowMs, others } = this.#replica
    return sequence === executed + 1 && nowMs >= this.#restsUntilMs && !others.some((member) => this.#peers.isSilent(member))
  }

  isLate({ acceptedMs }: Slot, isAwaited: boolean): boolean {
    return this.#replica.nowMs - acceptedMs > (isAwaited ? WAIT_MS : UNHURRIED_WAIT_MS) + this.#peers.roundTripMs
  }

  succeeded(): void {
    this.#restMs = FIRST_REST_MS
  }

  failed(): void {
    if (this.#replica.nowMs < this.#restsUntilMs) return
    this.#restsUntilMs = this.#replica.nowMs + this.#restMs
    this.#restMs = Math.min(2 * this.#restMs, LONGEST_REST_MS)
  }
}
