import type { Term } from './entry.js'
import type { CoreOptions } from './options.js'

const HURRIED_SHARE = 1 / 32
/** A leader that was late may be `ratio` times as late next time. That allowance halves in `halvingTimeouts` election timeouts. */
const PATIENCE = { ratio: 3, halvingTimeouts: 15 }

/** Says when a member campaigns, and until when it stays with the leader that it has heard. */
export class ElectionTimer {
  readonly #options: CoreOptions
  #nowMs = 0
  #dueMs = 0
  #heardLeaderMs = Number.NEGATIVE_INFINITY
  /** The term of the last leader that was heard, and when that was. It outlasts a broken link. */
  #heard: { readonly term: Term; readonly atMs: number } | undefined
  #patience = { ms: 0, sinceMs: 0 }
  #random: number
  /** The part of the election timeout that the next wait takes. */
  #share = 1

  /** @param seed - Spreads the timeouts. Each member needs its own. */
  constructor(seed: number, options: CoreOptions) {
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

  /**
   * The election timeout, or more if a leader was late a short while ago. Otherwise a busy fleet would elect one late leader after the
   * other. Leases and the refusal of votes keep the plain timeout, so one patient member holds no election up.
   */
  get timeoutMs(): number {
    const { electionTimeoutMs } = this.#options
    const { ms, sinceMs } = this.#patience
    return Math.max(electionTimeoutMs, ms * 2 ** ((sinceMs - this.#nowMs) / (PATIENCE.halvingTimeouts * electionTimeoutMs)))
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
    if (this.#heardLeaderMs === Number.POSITIVE_INFINITY) this.#restart()
  }

  heardLeader(term: Term): void {
    if (this.#heard?.term === term) this.leaderWasLate(this.#nowMs - this.#heard.atMs - this.#options.heartbeatMs)
    this.#heard = { term, atMs: this.#nowMs }
    this.#restart()
  }

  /** Notes that a leader which still lives, be it this member, has sent a heartbeat so much too late. */
  leaderWasLate(lateMs: number): void {
    const longestMs = this.#options.longestTimeouts * this.#options.electionTimeoutMs
    const ms = Math.min(PATIENCE.ratio * lateMs, longestMs)
    // A silence that no patience would have outlasted was an outage.
    if (lateMs <= longestMs && ms > this.timeoutMs) this.#patience = { ms, sinceMs: this.#nowMs }
  }

  #restart(): void {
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

  /** Sets the next campaign to a random time, one to two timeouts from now. */
  reset(): void {
    this.#dueMs = this.#nowMs + this.timeoutMs * this.#share * (1 + this.#nextRandom())
    this.#share = Math.min(1, this.#share * 2)
  }

  /** Returns a number from 0 up to 1. The generator of Numerical Recipes is good enough: it only has to differ between members. */
  #nextRandom(): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0
    return this.#random / 2 ** 32
  }
}
