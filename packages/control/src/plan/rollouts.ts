import { healthRulesOf } from '../specs/health.js'
import { isImageVersion } from '../specs/image-specs.js'
import { type Declared, rolloutOf } from './declared.js'
import type { Release } from './health-types.js'
import { Intake } from './intake.js'
import { TRIES_MAX } from './outcome.js'
import type { Action, History, Memo, ObservedWorkload, WorkloadState } from './plan-types.js'
import { changesSettings, describeCalls, following, isInDoubt, judge, leadOf, settingsIn, shardsOf, Upgraded } from './releases.js'
import { AWAITS_TURN } from './states.js'
import { isStopped } from './stops.js'

/** What the rollouts need of the plan that is being made. */
export interface Round {
  readonly declared: ReadonlyMap<string, Declared>
  readonly history: History
  readonly nowMs: number
  /** The workload, unless it has ended. */
  live(name: string): ObservedWorkload | undefined
  memo(workload: Declared): Memo
  /** Whether another cluster has it, or may have it. */
  isAway(name: string): boolean
  /** Whether it runs, and nothing is being done to it. */
  isIdle(name: string): boolean
  /** Whether it has failed, and nothing is being done to it. */
  hasFailed(name: string): boolean
  /** Plans an action. @returns false if the action must wait, since an order to the owner has just failed. */
  order(workload: Declared, action: Action['action'], why: string, changes: Partial<Memo>, keepsProgram?: boolean): boolean
  stateOf(name: string): WorkloadState | undefined
  tell(name: string, state: WorkloadState, why: string): void
}

/**
 * Plans the releases. All workloads of a tenant that are to get the same program take turns, whichever specs declare them. They also halt
 * and go back together, except for those whose settings change: a failure there says nothing about the program with other settings.
 */
export class Rollouts {
  readonly #round: Round
  readonly #rollouts = new Map<string, Rollout>()
  /** The specs whose settings change. */
  readonly #resetting = new Set<string>()
  /** All workloads of a spec have the same key. */
  readonly #keys = new Map<string, string>()

  constructor(round: Round) {
    this.#round = round
    const members = new Map<string, Declared[]>()
    for (const workload of round.declared.values())
      if (lacksSettings(round, workload) || changesSettings(round.memo(workload).release)) this.#resetting.add(workload.spec.name)
    for (const workload of round.declared.values()) {
      const key = this.#keyOf(workload)
      if (!workload.isDeleted && members.get(key)?.push(workload) === undefined) members.set(key, [workload])
    }
    for (const [key, workloads] of members) this.#rollouts.set(key, new Rollout(round, workloads))
  }

  /** Halts the rollout if the workload has failed since its upgrade, and going back would not help. @returns whether it did. */
  haltOnTrap(workload: Declared): boolean {
    return this.#rollouts.get(this.#keyOf(workload))?.haltOnTrap(workload) ?? false
  }

  /** @returns the workloads that a halt concerns, each with its reason. */
  run(): ReadonlyMap<string, string> {
    const halts: Halt[] = []
    const going: Rollout[] = []
    for (const rollout of this.#rollouts.values()) {
      const halted = rollout.judge()
      if (halted === undefined) going.push(rollout)
      else halts.push(...halted)
    }
    const turns = new Map<string, readonly string[]>()
    for (const rollout of going) turns.set(rollout.program, [...(turns.get(rollout.program) ?? []), ...rollout.watch()])
    const { ahead = { total: 0, onNode: 0 }, room } = this.#round.history
    const intake = new Intake(room && { total: room.total + ahead.total, on: (node) => room.on(node) + ahead.onNode })
    for (const rollout of going) turns.set(rollout.program, rollout.upgrade(turns.get(rollout.program) ?? [], intake))
    return new Map(halts)
  }

  /** Says what is known of a workload's health: the result of its check, or the calls of its release. */
  healthOf(name: string): string | undefined {
    const workload = this.#round.declared.get(name)
    if (workload === undefined) return undefined
    if (healthRulesOf(workload.spec).check !== undefined) return this.#round.live(name)?.health?.check?.why
    return this.#rollouts.get(this.#keyOf(workload))?.describeCalls()
  }

  #keyOf(workload: Declared): string {
    const key = this.#keys.get(workload.spec.name) ?? this.#makeKey(workload)
    this.#keys.set(workload.spec.name, key)
    return key
  }

  #makeKey(workload: Declared): string {
    // The machines of one image take turns, but each version of it is judged by itself.
    if (workload.spec.image !== undefined) return `${rolloutOf(workload)} ${workload.program}`
    return this.#resetting.has(workload.spec.name) ? `${rolloutOf(workload)} ${workload.settings}` : rolloutOf(workload)
  }
}

/** What a workload has, once its owner has reported on it. One whose owner does not name its program has that of its spec. */
function versionOf(
  round: Round,
  workload: Declared,
  name = workload.name,
): { program?: string | undefined; settings?: string | undefined } {
  const { report } = round.live(name) ?? {}
  if (report === undefined || workload.program === undefined) return {}
  const { program = workload.program } = report
  return { program, settings: settingsIn(round.history.memos.get(leadOf(workload)), (one) => one === program) }
}

/** The first shard stands for all, since they get their settings together. */
const lacksSettings = (round: Round, workload: Declared): boolean =>
  leadOf(workload) === workload.name && (versionOf(round, workload).settings ?? workload.settings) !== workload.settings

type Halt = readonly [workload: string, why: string]

const NAMES_SHOWN = 5
/** A rollout to more workloads than `from` would take hours in single turns. It upgrades and watches at most `share` of them at once. */
export const WIDE: { readonly from: number; readonly share: number } = { from: 100, share: 0.1 }

const partOf = ({ from, to }: Release): string => (from === to ? 'settings' : isImageVersion(to) ? 'version' : 'program')

const listed = (names: readonly string[]): string => `${names.slice(0, NAMES_SHOWN).join(', ')}${names.length > NAMES_SHOWN ? ', …' : ''}`

class Rollout {
  /** The rollouts that have the same one take turns. */
  readonly program: string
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
    this.program = workloads.slice(0, 1).map(rolloutOf).join()
    this.#stopped = new Set(workloads.filter((one) => isStopped(one, round.live(one.name))).map(({ name }) => name))
    this.#workloads = workloads.filter(({ name }) => !this.#stopped.has(name))
    this.#upgraded = new Map(
      workloads.flatMap((workload) => {
        const { release } = round.memo(workload)
        if (release === undefined) return []
        const having = (name: string): ObservedWorkload | undefined => {
          const { program, settings = release.toSettings } = versionOf(round, workload, name)
          return program === release.to && settings === (release.toSettings ?? settings) ? round.live(name) : undefined
        }
        return [[workload.name, new Upgraded(workload, release, having, round.nowMs)] as const]
      }),
    )
    this.#isRollingOut = this.#workloads.some((one) => this.#overMs(one) < 0 || !this.#isCurrent(one))
  }

  haltOnTrap(workload: Declared): boolean {
    const { halt, release, upgradedMs } = this.#round.memo(workload)
    const { health, report } = this.#round.live(workload.name) ?? {}
    const { hasTrapped, trap } = report ?? {}
    if (trap === undefined || upgradedMs === undefined || halt !== undefined) return false
    // A failure of its node says nothing about the release, and neither does a trap from before its new settings.
    if ((health !== undefined && hasTrapped === false) || (release?.hadTrapped && release.from === release.to)) return false
    const upgraded = this.#upgraded.get(workload.name)
    if (!this.#isCurrent(workload) || !this.#isRollingOut || (upgraded?.isJudged && upgraded.trapped)) return false
    const why = `${workload.name} has failed after its upgrade: ${trap}`
    this.#halts.set(workload.name, why)
    return this.#round.order(workload, 'halt', why, { halt: why })
  }

  /** Halts the rollout or takes it back, if it has to. @returns undefined if it goes on. */
  judge(): readonly Halt[] | undefined {
    for (const workload of this.#workloads) this.#tellCheck(workload)
    const worse = [...this.#upgraded.values()].find(({ release }) => release.worse !== undefined)?.release.worse
    if (worse !== undefined) return this.#goBack(worse)
    const halt = this.#all.map((one) => this.#haltOf(one)).findLast((why) => why !== undefined)
    const verdict = judge(this.#judged(), this.#workloads.length, this.#isRollingOut)
    if (verdict === undefined || (halt !== undefined && !verdict.goesBack)) return halt === undefined ? undefined : this.#halted(halt)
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

  /** @returns the workloads that have a turn. */
  watch(): readonly string[] {
    const round = this.#round
    const turns: string[] = []
    for (const workload of this.#workloads) {
      const { name } = workload
      const upgraded = this.#upgraded.get(name)
      const overMs = this.#overMs(workload)
      const watch = overMs < 0 ? 'it is watched for a moment after its upgrade' : upgraded?.isJudged ? upgraded.whyHold(overMs) : undefined
      const hold = this.#isTakingSettings(workload) ? 'it has yet to take its new settings' : watch
      const { report } = round.live(name) ?? {}
      const isDown = report === undefined || (report.condition === 'failed' && report.hasTrapped === false)
      const isUnproven = Number.isFinite(overMs) && round.live(name) !== undefined && isDown
      if (hold !== undefined || isUnproven || round.history.busy.get(name)?.action === 'upgrade') turns.push(name)
      if (hold !== undefined && round.isIdle(name)) round.tell(name, 'upgrading', hold)
    }
    return turns
  }

  /** Gives the next workloads their release, as far as turns are free. @returns those that have a turn then. */
  upgrade(taken: readonly string[], intake: Intake): readonly string[] {
    if (!this.#isRollingOut) return taken
    const round = this.#round
    const turns = [...taken]
    const hasTurn = new Set(taken)
    const width = this.#width(hasTurn)
    for (const workload of this.#workloads) {
      const { name, spec } = workload
      const turn = turns.length >= width || hasTurn.has(name) ? turns.at(-1) : undefined
      if (this.#isCurrent(workload) || !this.#isFree(name) || turn === name) continue
      // The shards that are in another cluster could not follow.
      if (shardsOf(workload).some((shard) => round.isAway(shard))) continue
      const first = (spec.shards ?? 1) > 1 && name !== spec.name ? round.declared.get(spec.name) : undefined
      // A first shard that is silent may not have the release yet, and only its memo could take that back.
      const isLed = first === undefined || round.live(first.name) === undefined || this.#runsIt(first)
      const awaited = turn ?? (isLed ? undefined : first.name)
      if (awaited !== undefined) {
        round.tell(name, 'upgrading', `it waits for the upgrade of ${awaited}`)
        continue
      }
      const { node = '' } = round.live(name) ?? {}
      if (width > 1 && !intake.hasRoomOn(node)) {
        round.tell(name, 'upgrading', AWAITS_TURN)
        continue
      }
      const other =
        spec.image === undefined
          ? `names another program, ${spec.program?.slice(0, 19)}`
          : `has another version, of the image ${spec.image.slice(0, 19)}`
      const news = [
        ...(versionOf(round, workload).program === workload.program ? [] : [other]),
        ...(lacksSettings(round, workload) ? ['has other settings'] : []),
      ]
      const changes = { upgradedMs: round.nowMs, release: first ? undefined : this.#releaseOf(workload) }
      const to = { program: workload.program ?? '', settings: workload.settings }
      if (!this.#give(workload, to, `its spec ${news.join(', and ')}`, changes)) continue
      turns.push(name)
      if (width > 1) intake.take(node)
    }
    return turns
  }

  /**
   * How many workloads may have a turn at once. Each that has passed adds one, so the width doubles with each wave. Machines reboot, and
   * shards serve one class together, so those go one by one.
   */
  #width(taken: ReadonlySet<string>): number {
    const all = this.#workloads
    if (all.length <= WIDE.from || all.some(({ spec }) => spec.program === undefined || (spec.shards ?? 1) > 1)) return 1
    if (isInDoubt(this.#judged())) return 1
    const passed = all.filter(({ name }) => this.#upgraded.get(name)?.shards.length === 1 && !taken.has(name))
    return Math.min(1 + passed.length, Math.floor(WIDE.share * all.length))
  }

  /** Orders a program together with its settings. */
  #give(workload: Declared, to: { program: string; settings: string | undefined }, why: string, changes: Partial<Memo>): boolean {
    const round = this.#round
    const { program } = to
    const { settings } = leadOf(workload) === workload.name ? versionOf(round, workload) : {}
    const next = settings === undefined ? undefined : { program, settings: to.settings ?? settings }
    const keepsProgram = shardsOf(workload).every((name) => (versionOf(round, workload, name).program ?? program) === program)
    return round.order(workload, 'upgrade', why, { ...changes, settings, next }, keepsProgram)
  }

  /** Whether a class that runs has not got the settings yet that its release, or the way back, has given it. */
  #isTakingSettings(workload: Declared): boolean {
    const round = this.#round
    if (!changesSettings(round.memo(workload).release)) return false
    return shardsOf(workload).some((name) => {
      const { health } = round.live(name) ?? {}
      const { settings = health?.settings } = versionOf(round, workload, name)
      return health !== undefined && health.settings !== settings && round.isIdle(name) && !this.#stopped.has(name)
    })
  }

  #releaseOf(workload: Declared): Release | undefined {
    const { health } = this.#round.live(workload.name) ?? {}
    const { program: from, settings: fromSettings } = versionOf(this.#round, workload)
    const to = workload.program
    if (from === undefined || to === undefined) return undefined
    const { history, nowMs } = this.#round
    const { errors, release: tried } = this.#round.memo(workload)
    // An order that is repeated keeps the way back that it has taken over.
    if (errors !== undefined && tried?.unfit === from) return { ...tried, atMs: nowMs }
    const hadTrapped = shardsOf(workload).some((name) => this.#round.live(name)?.report?.hasTrapped)
    // The method may be new in this release.
    const wasUnwell = health?.check !== undefined && health.check.status !== 'well' && !health.check.isMissing
    const settings = fromSettings !== undefined && { fromSettings, toSettings: workload.settings }
    const release = { from, to, ...settings, atMs: nowMs, ...(hadTrapped && { hadTrapped }), ...(wasUnwell && { wasUnwell }) }
    const previous = history.memos.get(workload.name)?.release
    const mistypedBefore = previous?.mistyped ?? (errors && previous?.mistypedBefore)
    return { ...following(previous, release, healthRulesOf(workload.spec).watchMs), ...(mistypedBefore && { mistypedBefore }) }
  }

  /** Gives the former program and settings to all that have got the new ones, without pauses. */
  #goBack(worse: string): readonly Halt[] {
    const round = this.#round
    const stuck: string[] = []
    const left: string[] = []
    let isUnderWay = false
    for (const { release, shards, workload } of this.#upgraded.values()) {
      const { name } = workload
      isUnderWay ||= shards.length === 0 && this.#isTakingSettings(workload)
      isUnderWay ||= workload.spec.image !== undefined && round.stateOf(name) === 'starting'
      if (release.isBack) continue
      const isBusy = shardsOf(workload).some((shard) => round.history.busy.has(shard))
      const isSilent = round.live(name) !== undefined && round.live(name)?.report === undefined
      if (release.stuck !== undefined) stuck.push(`${name} cannot be rolled back, and keeps the new ${partOf(release)}: ${release.stuck}`)
      else if (isBusy) isUnderWay = true
      else if (shards.length > 0 && this.#isFree(name)) {
        const { from: program, fromSettings: settings } = release
        const former = [
          ...(program === release.to ? [] : [isImageVersion(program) ? 'its former version' : program.slice(0, 19)]),
          ...(changesSettings(release) ? ['its former settings'] : []),
        ]
        const why = `it is being rolled back to ${former.join(' and ')}, since ${worse}`
        const isOrdered = this.#give(workload, { program, settings }, why, { halt: worse, release: { ...release, worse } })
        const { byNode = {}, count = 0 } = round.memo(workload).errors ?? {}
        if (isOrdered || count < TRIES_MAX) isUnderWay = true
        else left.push(`${name} (${Object.values(byNode).at(-1)})`)
      } else if (shards.length > 0 || isSilent) left.push(name)
    }
    if (isUnderWay) return this.#tellGoingBack(worse)
    const born = this.#workloads.filter((one) => !this.#upgraded.has(shardsOf(one)[0] ?? '') && this.#runsIt(one))
    const outcomes = [
      ...stuck.slice(0, 1).map((first) => (stuck.length > 1 ? `${first}; nor can ${stuck.length - 1} more` : first)),
      ...(left.length > 0 ? [`still to roll back: ${listed(left)}`] : []),
      ...(born.length > 0
        ? [
            `the new ${[...this.#upgraded.values()].some(({ release }) => changesSettings(release)) ? 'release' : 'program'} still runs in those that were started with it: ${listed(born.map(({ name }) => name))}`,
          ]
        : []),
    ]
    const why = `${worse}; ${outcomes.join('; ') || 'the release was rolled back'}`
    // A spec that has had this program from its start has no rollout to halt.
    const specs = new Set(Array.from(this.#upgraded.values(), ({ workload }) => workload.spec.name))
    return [...this.#halted(why), ...born.flatMap(({ name, spec }) => (specs.has(spec.name) ? [[name, why] as const] : []))]
  }

  /** The state is not yet `halted`, so that whoever waits learns how it has ended. */
  #tellGoingBack(worse: string): readonly Halt[] {
    for (const [name] of this.#halted(worse))
      if (this.#round.isIdle(name) || this.#halts.has(name))
        this.#round.tell(name, 'upgrading', `${worse}; the release is being rolled back`)
    return []
  }

  #halted(why: string): readonly Halt[] {
    const lacks = (one: Declared): boolean =>
      !this.#isCurrent(one) || lacksSettings(this.#round, this.#round.declared.get(leadOf(one)) ?? one)
    return this.#workloads.flatMap((one) => (lacks(one) || this.#haltOf(one) !== undefined ? [[one.name, why] as const] : []))
  }

  /** A workload with a health check counts as running only while it passes. Of shards, the first has the main object. */
  #tellCheck({ name, spec }: Declared): void {
    const round = this.#round
    if (spec.health === undefined || round.stateOf(name) !== 'running' || ((spec.shards ?? 1) > 1 && name !== spec.name)) return
    const { check } = healthRulesOf(spec)
    const found = round.live(name)?.health?.check
    if (check === undefined || found?.status === 'well') return
    if (found === undefined) round.tell(name, 'starting', `${check} has yet to say that it is healthy`)
    else round.tell(name, 'degraded', `it is not healthy: ${found.why}`)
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

  #runsIt(workload: Declared): boolean {
    const { program, settings = workload.settings } = versionOf(this.#round, workload)
    return program === workload.program && settings === workload.settings
  }

  /** A workload of which its owner says nothing counts as current. */
  #isCurrent(workload: Declared): boolean {
    const { program = workload.program } = versionOf(this.#round, workload)
    return program === workload.program && !lacksSettings(this.#round, workload)
  }

  /** For how long the pause after its upgrade has been over. It is infinite without an upgrade. */
  #overMs(workload: Declared): number {
    const { upgradedMs } = this.#round.memo(workload)
    return upgradedMs === undefined ? Number.POSITIVE_INFINITY : this.#round.nowMs - upgradedMs - healthRulesOf(workload.spec).pauseMs
  }
}
