import type { Declared } from '../plan/declared.js'
import { chooseActions, isPaced } from '../plan/intake.js'
import { releaseTakenBack } from '../plan/outcome.js'
import type { Action, History, Plan } from '../plan/plan-types.js'
import { WIDE } from '../plan/rollouts.js'
import { AWAITS_TURN } from '../plan/states.js'

/** A backlog holds for `ratio` times as long as its plan has taken, within these bounds. The release is then judged again. */
const LIFE = { ratio: 40, leastMs: 1_000, mostMs: 5_000 }

type Pacing = Pick<History, 'busy' | 'room'> & { readonly declared: ReadonlyMap<string, Declared> }

/** How far a plan may look ahead. A release has no more turns than that. */
export function aheadOf(workloads: number, nodes: number): NonNullable<History['ahead']> {
  const total = workloads > WIDE.from ? Math.floor(WIDE.share * workloads) : 0
  return { total, onNode: Math.ceil(total / Math.max(nodes, 1)) }
}

/**
 * The upgrades of a wide release that have their turn, and wait only for room. They are given without a new plan, which goes through all
 * workloads. Otherwise the cost of each upgrade would grow with their number.
 */
export class Backlog {
  #actions: readonly Action[] = []
  #untilMs = 0

  /** Keeps what was not chosen of a plan, unless anything else waits for the next one. */
  fill(plan: Plan, chosen: readonly Action[], declared: Pacing['declared'], { nowMs, planMs }: Record<'nowMs' | 'planMs', number>): void {
    const program = declared.get(plan.actions[0]?.subject ?? '')?.program
    const isOfRelease = (name: string): boolean => declared.get(name)?.program === program
    const isAlone =
      plan.actions.every((one) => one.action === 'upgrade' && isPaced(one.action, declared.get(one.subject)) && !releaseTakenBack(one)) &&
      [...plan.workloads].every(([name, { state, why }]) => (state === 'upgrading' ? isOfRelease(name) : why !== AWAITS_TURN))
    this.#actions = isAlone ? plan.actions.filter((one) => !chosen.includes(one)) : []
    this.#untilMs = nowMs + Math.min(Math.max(LIFE.ratio * planMs, LIFE.leastMs), LIFE.mostMs)
  }

  /** Call this when anything has happened but the end of an upgrade. */
  drop(): void {
    this.#actions = []
  }

  /** @param nowMs - On the clock of `fill`. */
  holds(nowMs: number): boolean {
    return this.#actions.length > 0 && nowMs < this.#untilMs
  }

  /** Removes those for which there is room. Their watch begins at the given time of day. */
  take(pacing: Pacing, atMs: number): readonly Action[] {
    const chosen = chooseActions(this.#actions, pacing)
    this.#actions = this.#actions.filter((one) => !chosen.includes(one))
    return chosen.map(({ memo, ...action }) => ({
      ...action,
      ...(memo && { memo: { ...memo, upgradedMs: atMs, release: memo.release && { ...memo.release, atMs } } }),
    }))
  }
}
