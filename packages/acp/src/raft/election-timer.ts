import type { CoreOptions } from './options.js'

const HURRIED_SHARE = 1 / 32
/**
 * A second stall within `repeatTimeouts` election timeouts shows busy hosts. The next one may then be `ratio` times as long, if it comes
 * within `lastingTimeouts`.
 */
const PATIENCE = { ratio: 3, repeatTimeouts: 15, lastingTimeouts: 5 }

/** Says when a member campaigns, and until when it stays with the leader that it has heard. */
export class ElectionTimer {
  readonly #options: CoreOptions
  #nowMs = 0
  #dueMs = 0
  #heardLeaderMs = Number.NEGATIVE_INFINITY
  /** When a leader was last heard. It outlasts a broken link. */
  #lastMessageMs = Number.NEGATIVE_INFINITY
  #hasTicked = false
  /** When the last stall of this member or of a leader has ended. */
  #stalledMs = Number.NEGATIVE_INFINITY
  #patience = { ms: 0, untilMs: 0 }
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
   * The election timeout, or more while this member or its leaders keep stalling. Otherwise a busy fleet would elect one late leader after
   * the other. Leases and the refusal of votes keep the plain timeout, so one patient member holds no election up.
   */
  get timeoutMs(): number {
    return this.#nowMs < this.#patience.untilMs ? this.#patience.ms : this.#options.electionTimeoutMs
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

  /** @returns whether this member has stalled since the last tick. */
  tick(nowMs: number): boolean {
    const gapMs = this.#hasTicked ? nowMs - this.#nowMs : 0
    this.#hasTicked = true
    this.#nowMs = Math.max(this.#nowMs, nowMs)
    if (this.#heardLeaderMs === Number.POSITIVE_INFINITY) this.#restart()
    return this.#noteStall(gapMs)
  }

  heardLeader(): void {
    this.#lastMessageMs = this.#nowMs
    this.#restart()
  }

  /** Notes that a leader says that it has stalled. Silence alone does not count, since an outage of the network looks the same. */
  leaderStalled(isReplaced: boolean): void {
    const { electionTimeoutMs, heartbeatMs } = this.#options
    this.#noteStall(isReplaced ? electionTimeoutMs + heartbeatMs : this.#nowMs - this.#lastMessageMs)
  }

  /** @returns whether a gap of this length, which has ended now, is a stall. */
  #noteStall(gapMs: number): boolean {
    const { electionTimeoutMs, heartbeatMs, longestTimeouts } = this.#options
    const lateMs = gapMs - heartbeatMs
    const longestMs = longestTimeouts * electionTimeoutMs
    const ms = Math.min(PATIENCE.ratio * lateMs, longestMs)
    // No patience would have outlasted a longer gap.
    if (ms <= electionTimeoutMs || lateMs > longestMs) return false
    // Stalls that overlap have one cause, such as a pause of all hosts.
    const calmMs = this.#nowMs - lateMs - this.#stalledMs
    if (calmMs > 0 && calmMs < PATIENCE.repeatTimeouts * electionTimeoutMs)
      this.#patience = { ms: Math.max(ms, this.timeoutMs), untilMs: this.#nowMs + PATIENCE.lastingTimeouts * electionTimeoutMs }
    this.#stalledMs = this.#nowMs
    return true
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
