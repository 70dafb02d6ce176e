import type { Agreement } from './agreement.js'
import { OPEN_BATCHES } from './options.js'
import type { Peers } from './peers.js'
import type { Replica } from './replica.js'
import type { RequestPool } from './request-pool.js'

/** What a primary may need for a proposal beyond the network's delay, as a share of the timeout: its disk, and the gathering. */
const TURNAROUND_RATIO = 0.025
/** An open batch that takes longer than this share of the timeout counts against the primary, which may have kept it from some members. */
const AGREEMENT_RATIO = 0.25
const DOUBLINGS_MAX = 6
/** The timeout halves again after so many of them without a view change. */
const CALM_TIMEOUTS = 5

/**
 * Decides whether this member suspects the primary: it is silent, has lied, leaves a request out, or is slower than the round trips between
 * the members explain (as in Prime: Amir et al., 2008). A suspicion alone changes nothing, and is dropped when its cause has gone.
 */
export class PrimaryWatch {
  readonly #replica: Replica
  readonly #pool: RequestPool
  readonly #peers: Peers
  readonly #agreement: Agreement
  #doublings = 0
  #calmMs = 0
  /** When a batch was last executed, or nothing waited for that. During a view change, when a quorum was last missing. */
  #progressMs = 0
  #executed = 0
  /** The time for which the primary has kept requests or batches waiting without need, less half of the time for which it has not. */
  #idleMs = 0
  #repeatedMs = 0

  constructor(replica: Replica, pool: RequestPool, peers: Peers, agreement: Agreement) {
    this.#replica = replica
    this.#pool = pool
    this.#peers = peers
    this.#agreement = agreement
  }

  get #timeoutMs(): number {
    return this.#replica.options.electionTimeoutMs * 2 ** this.#doublings + 4 * this.#peers.roundTripMs
  }

  /** The view was left. The first new primary gets the usual time, and each further one twice as much. */
  changed(wasActive: boolean): void {
    const hasFailed = !wasActive || this.#replica.nowMs - this.#calmMs < CALM_TIMEOUTS * this.#timeoutMs
    if (hasFailed) this.#doublings = Math.min(DOUBLINGS_MAX, this.#doublings + 1)
    this.begun()
  }

  begun(): void {
    this.#calmMs = this.#replica.view === 0 ? Number.NEGATIVE_INFINITY : this.#replica.nowMs
    this.#progressMs = this.#replica.nowMs
    this.#idleMs = 0
  }

  /** @param hasQuorum - Whether a quorum has left the earlier views. Until then no primary could begin this one. */
  suspects(elapsedMs: number, hasQuorum: boolean): boolean {
    const { executed, id, isActive, nowMs, primary } = this.#replica
    const isWaiting = isActive ? this.#agreement.highest > executed && executed === this.#executed : hasQuorum
    if (!isWaiting) this.#progressMs = nowMs
    this.#executed = executed
    const isGone = primary !== id && (this.#peers.isSilent(primary) || this.#peers.lacksKey(primary))
    const isUnfit = isGone || this.#replica.isLiar(primary)
    if (!isActive) return (hasQuorum && isUnfit) || nowMs - this.#progressMs > this.#timeoutMs
    if (this.#doublings > 0 && nowMs - this.#calmMs > CALM_TIMEOUTS * this.#timeoutMs) {
      this.#doublings -= 1
      this.#calmMs = nowMs
    }
    const openMs = Math.max(nowMs - this.#progressMs, this.#agreement.undecidedMs)
    const isIdle = this.#forwardLate() || openMs > AGREEMENT_RATIO * this.#timeoutMs + 3 * this.#peers.roundTripMs
    this.#idleMs = Math.min(2 * this.#timeoutMs, Math.max(0, this.#idleMs + (isIdle ? elapsedMs : -elapsedMs / 2)))
    const isLate = Math.max(this.#idleMs, this.#pool.longestWaitMs, nowMs - this.#progressMs) > this.#timeoutMs
    // A member that lags behind sees everything late.
    return isUnfit || (isLate && this.#peers.honest((status) => status.executed) <= executed + OPEN_BATCHES)
  }

  /** Sends the primary the requests that it should have proposed by now. @returns whether it still keeps one of them waiting. */
  #forwardLate(): boolean {
    const { id, nowMs, outbox, primary } = this.#replica
    if (primary === id) return false
    const turnaroundMs = TURNAROUND_RATIO * this.#timeoutMs + 3 * this.#peers.roundTripMs
    const isRepeated = nowMs - this.#repeatedMs > this.#peers.resendMs
    if (isRepeated) this.#repeatedMs = nowMs
    const { open } = this.#agreement
    let isIdle = false
    for (const { pending, proposedMs } of this.#pool.unproposed()) {
      if (nowMs - pending.arrivedMs < turnaroundMs) continue
      if (pending.forwardedMs === undefined || isRepeated) outbox.send([primary], { kind: 'request', request: pending.request })
      pending.forwardedMs ??= nowMs
      const isPassedOver = open < OPEN_BATCHES / 2 && nowMs - proposedMs > turnaroundMs
      isIdle ||= isPassedOver && nowMs - pending.forwardedMs > turnaroundMs
    }
    return isIdle
  }
}
