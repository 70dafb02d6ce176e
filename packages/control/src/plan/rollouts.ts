import { millisecondsIn } from '../specs/spec.js'
import { type Declared, rolloutOf } from './declared.js'
import type { Action, History, Memo, ObservedWorkload, WorkloadState } from './plan-types.js'

/** What the rollouts need of the plan that is being made. */
export interface Round {
  readonly declared: ReadonlyMap<string, Declared>
  readonly history: History
  readonly nowMs: number
  /** The workload, unless it has ended. */
  live(name: string): ObservedWorkload | undefined
  memo(workload: Declared): Memo
  /** Whether it runs, and nothing is being done to it. */
  isIdle(name: string): boolean
  /** Whether it has failed, and nothing is being done to it. */
  hasFailed(name: string): boolean
  /** Plans an action. @returns false if the action must wait, since an order to the owner has just failed. */
  order(workload: Declared, action: Action['action'], why: string, changes: Partial<Memo>): boolean
  tell(name: string, state: WorkloadState, why: string): void
}

/** Plans the upgrades. All workloads of a tenant that are to get the same program take turns, whichever specs declare them. */
export class Rollouts {
  readonly #round: Round
  /** The halts that this plan adds. */
  readonly #halts = new Map<string, string>()

  constructor(round: Round) {
    this.#round = round
  }

  /** Halts the rollout if the workload has trapped since its upgrade. @returns whether it did. */
  haltOnTrap(workload: Declared): boolean {
    const { halt, upgradedMs } = this.#round.memo(workload)
    const trap = this.#round.live(workload.name)?.report?.trap
    if (trap === undefined || upgradedMs === undefined || halt !== undefined) return false
    if (!this.#isCurrent(workload) || !this.#isRollingOut(workload)) return false
    const why = `${workload.name} has failed after its upgrade: ${trap}`
    this.#halts.set(workload.name, why)
    return this.#round.order(workload, 'halt', why, { halt: why })
  }

  /** @returns the workloads that a halt concerns, each with its reason. */
  run(): ReadonlyMap<string, string> {
    const round = this.#round
    const halted = new Map<string, string>()
    const halts = new Map<string, string>()
    const turns = new Map<string, string>()
    for (const workload of round.declared.values()) {
      const { isDeleted, name } = workload
      const { halt = this.#halts.get(name), upgradedMs } = round.memo(workload)
      if (isDeleted) continue
      if (halt !== undefined) halts.set(rolloutOf(workload), halt)
      const isWatched = this.#isWatched(workload)
      const isUnproven = upgradedMs !== undefined && round.live(name)?.report === undefined && round.live(name) !== undefined
      if (isWatched || isUnproven || round.history.busy.get(name)?.action === 'upgrade') turns.set(rolloutOf(workload), name)
      if (isWatched && round.isIdle(name)) round.tell(name, 'upgrading', 'it is watched for a moment after its upgrade')
    }
    for (const workload of round.declared.values()) {
      const { isDeleted, name, spec } = workload
      const isBehind = !isDeleted && !this.#isCurrent(workload)
      const [halt, turn] = [halts.get(rolloutOf(workload)), turns.get(rolloutOf(workload))]
      if (halt !== undefined && !isDeleted && (isBehind || round.memo(workload).halt !== undefined)) halted.set(name, halt)
      else if (!isBehind || !(round.isIdle(name) || round.hasFailed(name)) || turn === name) continue
      else if (turn !== undefined) round.tell(name, 'upgrading', `it waits for the upgrade of ${turn}`)
      else if (
        round.order(workload, 'upgrade', `its spec names another program, ${spec.program?.slice(0, 19)}`, { upgradedMs: round.nowMs })
      )
        turns.set(rolloutOf(workload), name)
    }
    return halted
  }

  /** A workload whose owner does not name its program counts as current. */
  #isCurrent({ name, spec }: Declared): boolean {
    return spec.program === undefined || (this.#round.live(name)?.report?.program ?? spec.program) === spec.program
  }

  #isWatched(workload: Declared): boolean {
    const { upgradedMs } = this.#round.memo(workload)
    return upgradedMs !== undefined && this.#round.nowMs < upgradedMs + millisecondsIn(workload.spec.upgradePause ?? '2s')
  }

  #isRollingOut(workload: Declared): boolean {
    return [...this.#round.declared.values()].some(
      (one) => rolloutOf(one) === rolloutOf(workload) && (this.#isWatched(one) || !this.#isCurrent(one)),
    )
  }
}
