import type { NodeId } from '@dwcp/interface'
import type { SwimContext } from './context.js'
import type { MemberTable } from './member-table.js'
import { SMALL_FLEET } from './tuning.js'

/** In intervals: how long the answer to an exchange is awaited, how long rumours count as under way, and the longest wait for them. */
const INTERVALS = { answer: 5, underWay: 2, between: 10 }
const AWAITED_MAX = 4096

/** Decides whether a differing digest is worth a full exchange, whose cost grows with the fleet. */
export class ExchangePace {
  readonly #context: SwimContext
  readonly #table: MemberTable
  /** Since when the answer of each peer is awaited, the oldest first. */
  readonly #awaitedSinceMs = new Map<NodeId, number>()
  #spreadAtMs = -Infinity
  #begunAtMs = -Infinity

  constructor(context: SwimContext, table: MemberTable) {
    this.#context = context
    this.#table = table
  }

  /** @param isGreeting - Whether the peer may be new, so that no rumour would bring it what it lacks. */
  begin(peer: NodeId, isGreeting: boolean): boolean {
    const { nowMs, tuning } = this.#context
    const since = (atMs: number): number => (nowMs - atMs) / tuning.probeIntervalMs
    for (const [other, atMs] of this.#awaitedSinceMs) {
      if (since(atMs) < INTERVALS.answer && this.#awaitedSinceMs.size < AWAITED_MAX) break
      this.#awaitedSinceMs.delete(other)
    }
    // While a large fleet forms, a seed lists few members yet, but many wait for it.
    const isSmall = this.#table.liveCount + this.#awaitedSinceMs.size <= SMALL_FLEET
    // A peer that is too busy to answer would find a heap of exchanges waiting.
    const isAwaited = this.#awaitedSinceMs.has(peer)
    const leavesItToRumours = !isGreeting && since(this.#spreadAtMs) < INTERVALS.underWay && since(this.#begunAtMs) < INTERVALS.between
    if (!isSmall && (isAwaited || leavesItToRumours)) return false
    this.#awaitedSinceMs.delete(peer)
    this.#awaitedSinceMs.set(peer, nowMs)
    this.#begunAtMs = nowMs
    return true
  }

  answered(peer: NodeId): void {
    this.#awaitedSinceMs.delete(peer)
  }

  rumoursSpread(): void {
    this.#spreadAtMs = this.#context.nowMs
  }
}
