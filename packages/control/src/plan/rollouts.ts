import { healthRulesOf } from '../specs/health.js'
import { type Declared, rolloutOf } from './declared.js'
import type { Release } from './health-types.js'
import { TRIES_MAX } from './outcome.js'
import type { Action, History, Memo, ObservedWorkload, WorkloadState } from './plan-types.js'
import { describeCalls, following, judge, shardsOf, Upgraded } from './releases.js'
import { isStopped } from './stops.js'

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
  stateOf(name: string): WorkloadState | undefined
  tell(name: string, state: WorkloadState, why: string): void
}

/** Plans the upgrades. All workloads of a tenant that are to get the same program take turns, whichever specs declare them. */
export class Rollouts {
  readonly #round: Round
  readonly #rollouts = new Map<string, Rollout>()

  constructor(round: Round) {
    this.#round = round
    const members = new Map<string, Declared[]>()
    for (const workload of round.declared.values()) {
      const key = rolloutOf(workload)
      if (!workload.isDeleted && members.get(key)?.push(workload) === undefined) members.set(key, [workload])
    }
    for (const [key, workloads] of members) this.#rollouts.set(key, new Rollout(round, workloads))
  }

  /** Halts the rollout if the workload has failed since its upgrade, and going back would not help. @returns whether it did. */
  haltOnTrap(workload: Declared): boolean {
    return this.#rollouts.get(rolloutOf(workload))?.haltOnTrap(workload) ?? false
  }

  /** @returns the workloads that a halt concerns, each with its reason. */
  run(): ReadonlyMap<string, string> {
    return new Map([...this.#rollouts.values()].flatMap((rollout) => rollout.run()))
  }

  /** Says what is known of a workload's health: the result of its check, or the calls of its release. */
  healthOf(name: string): string | undefined {
    const workload = this.#round.declared.get(name)
    if (workload === undefined) return undefined
    if (healthRulesOf(workload.spec).check !== undefined) return this.#round.live(name)?.health?.check?.why
    return this.#rollouts.get(rolloutOf(workload))?.describeCalls()
  }
}

type Halt = readonly [workload: string, why: string]

const NAMES_SHOWN = 5

const listed = (names: readonly string[]): string => `${names.slice(0, NAMES_SHOWN).join(', ')}${names.length > NAMES_SHOWN ? ', …' : ''}`

class Rollout {
  readonly #round: Round
  /** Those that are stopped take no turn, but their halts hold. */
  readonly #all: readonly Declared[]
  readonly #workloads: readonly Declared[]
  readonly #stopped: ReadonlySet<string>
  readonly #upgraded: ReadonlyMap<string, Upgraded>
  readonly #isRollingOut: boolean
  /** The halts that this plan adds. */
  readonly #halts = new Map<string, string>()

  constructor(round: Round, workloads: readonly Declared[]) {
    this.#round = round
    this.#all = workloads
    this.#stopped = new Set(workloads.flatMap((one) => (isStopped(one, round.live(one.name)) ? [one.name] : [])))
    this.#workloads = workloads.filter(({ name }) => !this.#stopped.has(name))
    this.#upgraded = new Map(
      workloads.flatMap((workload) => {
        const { release } = round.memo(workload)
        return release ? [[workload.name, new Upgraded(workload, release, (name) => round.live(name), round.nowMs)] as const] : []
      }),
    )
    this.#isRollingOut = this.#workloads.some((one) => this.#overMs(one) < 0 || !this.#isCurrent(one))
  }

  haltOnTrap(workload: Declared): boolean {
    const { halt, upgradedMs } = this.#round.memo(workload)
    const trap = this.#round.live(workload.name)?.report?.trap
    if (trap === undefined || upgradedMs === undefined || halt !== undefined) return false
    const upgraded = this.#upgraded.get(workload.name)
    if (!this.#isCurrent(workload) || !this.#isRollingOut || (upgraded?.isJudged && upgraded.trapped)) return false
    const why = `${workload.name} has failed after its upgrade: ${trap}`
    this.#halts.set(workload.name, why)
    return this.#round.order(workload, 'halt', why, { halt: why })
  }

  run(): readonly Halt[] {
    for (const workload of this.#workloads) this.#tellCheck(workload)
    const worse = [...this.#upgraded.values()].find(({ release }) => release.worse !== undefined)?.release.worse
    if (worse !== undefined) return this.#goBack(worse)
    const halt = this.#all.map((one) => this.#haltOf(one)).findLast((why) => why !== undefined)
    const verdict = judge(this.#judged(), this.#workloads.length, this.#isRollingOut)
    if (verdict === undefined || (halt !== undefined && !verdict.goesBack)) return halt === undefined ? this.#upgrade() : this.#halted(halt)
    // The order that is under way for a busy workload would overwrite its memo.
    const holder = [verdict.workload, ...this.#judged().map(({ workload }) => workload)].find(({ name }) => this.#isFree(name))
    const { release } = this.#upgraded.get(holder?.name ?? '') ?? {}
    if (holder !== undefined && release !== undefined) {
      const { goesBack, why } = verdict
      this.#round.order(holder, 'halt', why, { halt: why, release: { ...release, worse: goesBack ? why : undefined } })
      this.#halts.set(holder.name, why)
    }
    return verdict.goesBack ? this.#tellGoingBack(verdict.why) : this.#halted(verdict.why)
  }

  describeCalls(): string | undefined {
    return [...this.#upgraded.values()].some(({ release }) => release.worse !== undefined)
      ? undefined
      : describeCalls(this.#judged(), this.#isRollingOut)
  }

  #upgrade(): readonly Halt[] {
    const round = this.#round
    let turn: string | undefined
    for (const workload of this.#workloads) {
      const { name } = workload
      const upgraded = this.#upgraded.get(name)
      const overMs = this.#overMs(workload)
      const hold = overMs < 0 ? 'it is watched for a moment after its upgrade' : upgraded?.isJudged ? upgraded.whyHold(overMs) : undefined
      const isUnproven = Number.isFinite(overMs) && round.live(name) !== undefined && round.live(name)?.report === undefined
      if (hold !== undefined || isUnproven || round.history.busy.get(name)?.action === 'upgrade') turn = name
      if (hold !== undefined && round.isIdle(name)) round.tell(name, 'upgrading', hold)
    }
    for (const workload of this.#workloads) {
      const { name, spec } = workload
      if (this.#isCurrent(workload) || !this.#isFree(name) || turn === name) continue
      const first = (spec.shards ?? 1) > 1 && name !== spec.name ? round.declared.get(spec.name) : undefined
      const awaited = turn ?? (first === undefined || this.#isCurrent(first) ? undefined : first.name)
      const why = `its spec names another program, ${spec.program?.slice(0, 19)}`
      if (awaited !== undefined) round.tell(name, 'upgrading', `it waits for the upgrade of ${awaited}`)
      else if (round.order(workload, 'upgrade', why, { upgradedMs: round.nowMs, release: first ? undefined : this.#releaseOf(workload) }))
        turn = name
    }
    return []
  }

  #releaseOf(workload: Declared): Release | undefined {
    const { health, report } = this.#round.live(workload.name) ?? {}
    const from = report?.program
    const to = workload.spec.program
    if (from === undefined || to === undefined) return undefined
    const { history, nowMs } = this.#round
    const { errors, release: tried } = this.#round.memo(workload)
    // An order that is repeated keeps the way back that it has taken over.
    if (errors !== undefined && tried?.unfit === from) return { ...tried, atMs: nowMs }
    const hadTrapped = shardsOf(workload).some((name) => this.#round.live(name)?.report?.hasTrapped)
    // The method may be new in this release.
    const wasUnwell = health?.check !== undefined && health.check.status !== 'well' && !health.check.isMissing
    const release = { from, to, atMs: nowMs, ...(hadTrapped && { hadTrapped }), ...(wasUnwell && { wasUnwell }) }
    return following(history.memos.get(workload.name)?.release, release, healthRulesOf(workload.spec).watchMs)
  }

  /** Gives the former program to all that have got the new one, without pauses. */
  #goBack(worse: string): readonly Halt[] {
    const round = this.#round
    const stuck: string[] = []
    const left: string[] = []
    let isUnderWay = false
    for (const { release, shards, workload } of this.#upgraded.values()) {
      const { name } = workload
      if (release.isBack) continue
      const isBusy = shardsOf(workload).some((shard) => round.history.busy.has(shard))
      const isSilent = round.live(name) !== undefined && round.live(name)?.report === undefined
      if (release.stuck !== undefined) stuck.push(`${name} cannot go back, and keeps the new program: ${release.stuck}`)
      else if (isBusy) isUnderWay = true
      else if (shards.length > 0 && this.#isFree(name)) {
        const why = `it goes back to ${release.from.slice(0, 19)}, since ${worse}`
        const isOrdered = round.order(workload, 'upgrade', why, { halt: worse, release: { ...release, worse } })
        const { byNode = {}, count = 0 } = round.memo(workload).errors ?? {}
        if (isOrdered || count < TRIES_MAX) isUnderWay = true
        else left.push(`${name} (${Object.values(byNode).at(-1)})`)
      } else if (shards.length > 0 || isSilent) left.push(name)
    }
    if (isUnderWay) return this.#tellGoingBack(worse)
    const born = this.#workloads.filter((one) => !this.#upgraded.has(shardsOf(one)[0] ?? '') && this.#runsIt(one))
    const outcomes = [
      ...stuck.slice(0, 1).map((first) => (stuck.length > 1 ? `${first}; nor can ${stuck.length - 1} more` : first)),
      ...(left.length > 0 ? [`still to go back: ${listed(left)}`] : []),
      ...(born.length > 0
        ? [`the new program still runs in those that were started with it: ${listed(born.map(({ name }) => name))}`]
        : []),
    ]
    const why = `${worse}; ${outcomes.join('; ') || 'the release was taken back'}`
    // A spec that has had this program from its start has no rollout to halt.
    const specs = new Set(Array.from(this.#upgraded.values(), ({ workload }) => workload.spec.name))
    return [...this.#halted(why), ...born.flatMap(({ name, spec }) => (specs.has(spec.name) ? [[name, why] as const] : []))]
  }

  /** The state is not yet `halted`, so that whoever waits learns how it has ended. */
  #tellGoingBack(worse: string): readonly Halt[] {
    for (const [name] of this.#halted(worse))
      if (this.#round.isIdle(name) || this.#halts.has(name))
        this.#round.tell(name, 'upgrading', `${worse}; the release is being taken back`)
    return []
  }

  #halted(why: string): readonly Halt[] {
    return this.#workloads.flatMap((one) => (!this.#isCurrent(one) || this.#haltOf(one) !== undefined ? [[one.name, why] as const] : []))
  }

  /** A workload with a health check counts as running only while it passes. Of shards, the first has the main object. */
  #tellCheck({ name, spec }: Declared): void {
    const round = this.#round
    if (spec.health === undefined || round.stateOf(name) !== 'running' || ((spec.shards ?? 1) > 1 && name !== spec.name)) return
    const { check } = healthRulesOf(spec)
    const found = round.live(name)?.health?.check
    if (check === undefined || found?.status === 'well') return
    if (found === undefined) round.tell(name, 'starting', `${check} has yet to say that it is well`)
    else round.tell(name, 'degraded', `it is not well: ${found.why}`)
  }

  #judged(): readonly Upgraded[] {
    return [...this.#upgraded.values()].filter(({ isJudged, workload }) => isJudged && !this.#stopped.has(workload.name))
  }

  #haltOf(workload: Declared): string | undefined {
    return this.#round.memo(workload).halt ?? this.#halts.get(workload.name)
  }

  #isFree(name: string): boolean {
    return !this.#stopped.has(name) && (this.#round.isIdle(name) || this.#round.hasFailed(name))
  }

  #runsIt({ name, spec }: Declared): boolean {
    return this.#round.live(name)?.report?.program === spec.program
  }

  /** A workload whose owner does not name its program counts as current. */
  #isCurrent({ name, spec }: Declared): boolean {
    return spec.program === undefined || (this.#round.live(name)?.report?.program ?? spec.program) === spec.program
  }

  /** For how long the pause after its upgrade has been over. It is infinite without an upgrade. */
  #overMs(workload: Declared): number {
    const { upgradedMs } = this.#round.memo(workload)
    return upgradedMs === undefined ? Number.POSITIVE_INFINITY : this.#round.nowMs - upgradedMs - healthRulesOf(workload.spec).pauseMs
  }
}
