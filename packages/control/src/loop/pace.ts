import type { Clock } from '@dwcp/interface'
import { isLater } from '../plan/outcome.js'
import type { History } from '../plan/plan-types.js'

/** How many orders may be under way at first, under the heaviest load, and at best. */
const WIDTH = { first: 4, least: 2, most: 64 }
/** A node works on a few orders at a time. More would only wait in its queue, each with its module. */
const ON_NODE_MAX = 4
/** An order is slow if it takes `ratio` times as long as the quickest of its kind, within these bounds. */
const SLOW = { ratio: 3, leastMs: 1_000, mostMs: 5_000 }
/** After these times an order no longer counts against the width, and against its node. So a few that hang do not stop the others. */
const OVERDUE_MS = { width: 10_000, node: 60_000 }
/** How long a node gets no order after it has answered "later". */
const LATER_MS = 2_000
const KINDS_MAX = 1024

interface Order {
  readonly node: string
  readonly beganMs: number
}

/**
 * Says how many starts and upgrades of programs the fleet takes now. That number doubles while orders are quick, and is at least halved
 * when one is slow or refused, like a window of TCP. So it also follows load that no queue shows, as that of the group or of a shared host.
 */
export class Pace {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #orders = new Set<Order>()
  readonly #quickestMs = new Map<string, number>()
  /** Until when each node gets no order. */
  readonly #pausedUntilMs = new Map<string, number>()
  #width = WIDTH.first
  #narrowedMs = Number.NEGATIVE_INFINITY
  #endedMs = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  room(): NonNullable<History['room']> {
    const nowMs = this.#clock.monotonicMs()
    const taken = new Map<string, number>()
    let counted = 0
    for (const order of this.#orders) {
      const { beganMs, node } = order
      if (nowMs - beganMs < OVERDUE_MS.node) taken.set(node, (taken.get(node) ?? 0) + 1)
      if (nowMs - beganMs < OVERDUE_MS.width) counted++
      // If no order has ended meanwhile, it does not hang alone: the whole fleet is slow.
      else if (this.#endedMs <= beganMs) this.#narrow(order, 0)
    }
    for (const [node, untilMs] of this.#pausedUntilMs)
      if (nowMs < untilMs) taken.set(node, ON_NODE_MAX)
      else this.#pausedUntilMs.delete(node)
    return {
      total: Math.max(0, Math.min(this.#width - counted, WIDTH.most - this.#orders.size)),
      on: (node) => ON_NODE_MAX - (taken.get(node) ?? 0),
    }
  }

  /**
   * Notes that an order is given.
   * @param kind - The same for orders that should take equally long.
   * @returns what to call when it is over, with its error if it has failed.
   */
  begin(node: string, kind: string): (error?: unknown) => void {
    const order = { node, beganMs: this.#clock.monotonicMs() }
    this.#orders.add(order)
    return (error) => {
      const nowMs = this.#clock.monotonicMs()
      const tookMs = nowMs - order.beganMs
      const quickestMs = Math.min(tookMs, this.#quickestMs.get(kind) ?? tookMs)
      const slowMs = Math.min(Math.max(SLOW.ratio * quickestMs, SLOW.leastMs), SLOW.mostMs)
      // A width that is not used has not been tried.
      const isUsed = 2 * this.#orders.size >= this.#width
      this.#orders.delete(order)
      this.#endedMs = nowMs
      if (this.#quickestMs.size >= KINDS_MAX) this.#quickestMs.clear()
      if (error === undefined) this.#quickestMs.set(kind, quickestMs)
      if (isLater(error)) this.#pausedUntilMs.set(node, nowMs + LATER_MS)
      if (isLater(error) || tookMs > slowMs) this.#narrow(order, slowMs / Math.max(tookMs, slowMs))
      else if (error === undefined && isUsed && tookMs < slowMs / 2) this.#width = Math.min(this.#width + 1, WIDTH.most)
    }
  }

  /** Keeps `share` of the width, or half if that is less. The orders from before the last narrowing tell of the same load. */
  #narrow({ beganMs }: Order, share: number): void {
    if (beganMs < this.#narrowedMs) return
    this.#width = Math.max(Math.floor(this.#width * Math.min(share, 0.5)), WIDTH.least)
    this.#narrowedMs = this.#clock.monotonicMs()
  }
}
