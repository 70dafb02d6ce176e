import type { SwimContext } from './context.js'
import type { MemberTable } from './member-table.js'
import type { Accusation } from './messages.js'
import { SMALL_FLEET } from './tuning.js'

/** One long pause says little about the next moments. */
const LATE_MS_MAX = 1000
const SMOOTHING = 4
/** For how many intervals a refuted accusation counts. */
const MISTAKE_INTERVALS = 60
/** So many accusers may be wrong, or lie, without any effect. */
const ACCUSERS_TOLERATED = 3
const PATIENCE_MAX = 8

/**
 * The signs that members are too busy to answer in time. Each false accusation makes every member verify two rumours, so without more
 * patience an overloaded fleet would keep itself overloaded.
 */
export class Strain {
  /** How late this member's own timers are. */
  lagMs = 0
  readonly #context: SwimContext
  readonly #table: Pick<MemberTable, 'liveCount'>
  /** When each other accuser was last refuted, and when each member last refuted this one. The oldest come first. */
  readonly #refutedAtMs = new Map<string, number>()

  constructor(context: SwimContext, table: Pick<MemberTable, 'liveCount'>) {
    this.#context = context
    this.#table = table
  }

  /** The factor by which timeouts are stretched. It delays the news of a real death, so it is bounded by what a mistake costs the fleet. */
  get patience(): number {
    const { nowMs, tuning } = this.#context
    for (const [key, atMs] of this.#refutedAtMs) {
      if (nowMs - atMs < MISTAKE_INTERVALS * tuning.probeIntervalMs) break
      this.#refutedAtMs.delete(key)
    }
    return Math.max(1, Math.min(PATIENCE_MAX, this.#table.liveCount / SMALL_FLEET, this.#refutedAtMs.size - ACCUSERS_TOLERATED))
  }

  /** Stretches a timeout, but not beyond so many intervals: a member that has really failed must still be noticed soon. */
  stretch(timeoutMs: number, intervalsMax: number): number {
    return Math.max(timeoutMs, Math.min(timeoutMs * this.patience, intervalsMax * this.#context.tuning.probeIntervalMs))
  }

  timerFired(lateMs: number): void {
    this.lagMs += (Math.min(Math.max(0, lateMs), LATE_MS_MAX) - this.lagMs) / SMOOTHING
  }

  /** A few idle members among busy ones make all the accusations. So this member's own mistakes count once for each accused. */
  refuted({ accuser, id }: Pick<Accusation, 'accuser' | 'id'>): void {
    const key = accuser === this.#context.self ? `\0${id}` : accuser
    this.#refutedAtMs.delete(key)
    this.#refutedAtMs.set(key, this.#context.nowMs)
  }
}
