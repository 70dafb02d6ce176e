import type { RaftOptions } from './options.js'

const HURRIED_SHARE = 1 / 32

/** Says when a member campaigns, and until when it stays with the leader that it has heard. */
export class ElectionTimer {
  readonly #options: RaftOptions
  #nowMs = 0
  #dueMs = 0
  #heardLeaderMs = Number.NEGATIVE_INFINITY
  #random: number
  /** The part of the election timeout that the next wait takes. */
  #share = 1

  /** @param seed - Spreads the timeouts. Each member needs its own. */
  constructor(seed: number, options: RaftOptions) {
    this.#options = options
    // The golden ratio spreads the seeds. Those of 1, 2 and 3 themselves would give nearly equal first timeouts.
    this.#random = Math.imul(seed, 0x9e37_79b1) >>> 0
    // This member may have heard a leader right before it stopped, so it must respect that leader's lease. The first tick sets the time.
    if (options.leaseDriftRatio !== undefined) this.#heardLeaderMs = Number.POSITIVE_INFINITY
    this.reset()
  }

  get nowMs(): number {
    return this.#nowMs
  }

  /** Whether it is time to campaign. */
  get isDue(): boolean {
    return this.#nowMs >= this.#dueMs
  }

  get hearsLeader(): boolean {
    return this.#nowMs < this.#heardLeaderMs + this.#options.electionTimeoutMs
  }

  /** How long nothing can become due here, for a member that is told the time rarely. It is 0 unless it has just heard its leader. */
  get restMs(): number {
    const { electionTimeoutMs } = this.#options
    return this.#nowMs < this.#heardLeaderMs + electionTimeoutMs / 2 ? electionTimeoutMs / 4 : 0
  }

  /** Whether a leader's read lease may still rest on this member. Until it ends, this member votes for nobody, whatever the term. */
  get isHeldByLease(): boolean {
    return this.#options.leaseDriftRatio !== undefined && this.hearsLeader
  }

  /** The length of a read lease. Even on the slowest clock it ends before the fastest clock has measured an election timeout. */
  get leaseMs(): number {
    const { electionTimeoutMs, leaseDriftRatio: drift } = this.#options
    return drift === undefined ? 0 : (electionTimeoutMs * (1 - drift)) / (1 + drift)
  }

  tick(nowMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, nowMs)
    if (this.#heardLeaderMs === Number.POSITIVE_INFINITY) this.heardLeader()
  }

  heardLeader(): void {
    this.#heardLeaderMs = this.#nowMs
    this.#share = 1
    this.reset()
  }

  /** Until a leader is heard, the waits begin short. They double, so that slow links and disks get their time too. */
  hurry(): void {
    this.#share = HURRIED_SHARE
  }

  /** The link to the leader broke. This member campaigns early. */
  leaderLinkDown(): void {
    // With leases nobody may campaign before the election timeout is over.
    if (this.#options.leaseDriftRatio !== undefined) return
    this.#heardLeaderMs = Number.NEGATIVE_INFINITY
    // The delay gives the others time to notice the broken link, too. Its random part lets one member be first.
    const waitMs = this.#options.electionTimeoutMs * ((1 + 3 * this.#nextRandom()) / 8)
    this.#dueMs = Math.min(this.#dueMs, this.#nowMs + waitMs)
  }

  /** Sets the next campaign to a random time, one to two election timeouts from now. */
  reset(): void {
    this.#dueMs = this.#nowMs + this.#options.electionTimeoutMs * this.#share * (1 + this.#nextRandom())
    this.#share = Math.min(1, this.#share * 2)
  }

  /** Returns a number from 0 up to 1. The generator of Numerical Recipes is good enough: it only has to differ between members. */
  #nextRandom(): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0
    return this.#random / 2 ** 32
  }
}
