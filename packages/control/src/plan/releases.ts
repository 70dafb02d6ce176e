import { ENOUGH_CALLS, healthRulesOf } from '../specs/health.js'
import { namesOf } from '../specs/spec.js'
import type { Declared } from './declared.js'
import { addCounts, type Comparison, findWorse, NO_CALLS, toleratedShare } from './failure-test.js'
import type { Release } from './health-types.js'
import { versionIn } from './image-starts.js'
import type { Memo, ObservedWorkload } from './plan-types.js'

/** Why a release does worse, and the workload that shows it. Unless the former program did better, the rollout only halts. */
export interface Verdict {
  readonly workload: Declared
  readonly why: string
  readonly goesBack: boolean
}

/** How long the next workload waits for counts that do not come, and while calls fail, but too few to be sure. */
const DOUBT_WAIT_MS = 30_000
/** Once an image has been rolled out, a single restart of its command may have any cause. */
const RESTARTS_MAX = 2

/** The names of a workload and of those that are upgraded together with it, the first shard first. */
export const shardsOf = ({ name, spec }: Declared): readonly string[] => ((spec.shards ?? 1) > 1 ? namesOf(spec) : [name])

/** The workload whose memo has the release and the settings of this one: the first shard, or else itself. */
export const leadOf = ({ name, spec }: Declared): string => ((spec.shards ?? 1) > 1 ? spec.name : name)

/** The digest of the settings that a memo gives to a workload. @param runs - Says whether the workload runs a program. */
export const settingsIn = (memo: Memo | undefined, runs: (program: string) => boolean): string | undefined =>
  memo?.next !== undefined && runs(memo.next.program) ? memo.next.settings : memo?.settings

export const changesSettings = (release: Release | undefined): boolean => release?.fromSettings !== release?.toSettings

/** What outlasts a change of the spec. One that keeps program and settings does not end the watch, but the release is judged anew. */
export function carriedRelease(memo: Memo | undefined, workload: Declared): Pick<Memo, 'next' | 'release' | 'settings' | 'version'> {
  const { next, release, settings } = memo ?? {}
  const isSame = release?.to === workload.program && (release?.toSettings ?? workload.settings) === workload.settings
  const image = memo && workload.spec.image !== undefined && { version: versionIn(memo) }
  return {
    settings,
    next,
    ...image,
    ...(release && isSame && !release.isBack && { release: { ...release, worse: undefined, stuck: undefined } }),
  }
}

/** Whether the loop has ordered that a workload gives up `program`, and has not given that order up. */
export function isBeingReplaced(memo: Memo | undefined, { program: declared, revision }: Declared, program: string | undefined): boolean {
  if (memo?.revision !== revision || program === undefined) return false
  const { halt, release, upgradedMs } = memo
  if (release?.worse !== undefined) return program === release.to && program !== release.from && release.stuck === undefined
  return program !== declared && upgradedMs !== undefined && halt === undefined
}

/** If a release replaces one that is failing and could still have gone back, it takes over that way back. */
export function following(previous: Release | undefined, release: Release, watchMs: number): Release {
  const { atMs, from, fromSettings, hadTrapped, to, toSettings, wasUnwell } = release
  if (previous?.to !== from || previous.toSettings !== fromSettings) return release
  if (previous.isBack || previous.hadTrapped || previous.wasUnwell) return release
  const isFailing = previous.worse !== undefined || ((hadTrapped || wasUnwell) && atMs - previous.atMs < watchMs)
  if (!isFailing) return release
  const isReturn = previous.from === to && previous.fromSettings === toSettings
  const isOpen = !isReturn && previous.stuck === undefined
  // A program that stays keeps the trap that it has had.
  const longer = { from: previous.from, fromSettings: previous.fromSettings, to, toSettings, atMs, ...(from === to && { hadTrapped }) }
  return { ...(isOpen ? longer : release), unfit: from, unfitSettings: fromSettings }
}

/** One workload, or all shards of one, that the loop has given the program and the settings of its spec. */
export class Upgraded implements Comparison {
  readonly workload: Declared
  readonly release: Release
  readonly before: Comparison['before']
  readonly after: Comparison['after']
  /** The shards that have the release. */
  readonly shards: readonly (ObservedWorkload & { readonly name: string })[]
  readonly #rules: ReturnType<typeof healthRulesOf>
  readonly #ageMs: number

  /** @param having - Gives a shard if it has the release. */
  constructor(workload: Declared, release: Release, having: (name: string) => ObservedWorkload | undefined, nowMs: number) {
    this.workload = workload
    this.release = release
    this.#rules = healthRulesOf(workload.spec)
    this.#ageMs = nowMs - release.atMs
    this.shards = shardsOf(workload).flatMap((name) => {
      const seen = having(name)
      return seen === undefined ? [] : [{ ...seen, name }]
    })
    const counted = this.shards.flatMap((shard) => this.#callsOf(shard) ?? [])
    this.before = counted.reduce((sum, { before }) => addCounts(sum, before), NO_CALLS)
    this.after = counted.reduce((sum, { after }) => addCounts(sum, after), NO_CALLS)
  }

  /** Whether it may still be found worse. Its owner stops counting earlier, once it has had enough calls. */
  get isJudged(): boolean {
    return this.shards.length > 0 && this.#rules.watchMsMax > 0 && this.#ageMs < this.#rules.watchMsMax
  }

  get isCompared(): boolean {
    return this.#rules.check === undefined && this.workload.spec.image === undefined
  }

  /** Whether its check fails although the time for its start is over. */
  get isFailing(): boolean {
    const { pauseMs, startMs } = this.#rules
    return this.#check()?.status === 'failing' && this.#ageMs >= startMs + pauseMs
  }

  /** The shard whose new program has trapped, if the former one had not. */
  get trapped(): Upgraded['shards'][number] | undefined {
    return this.release.hadTrapped ? undefined : this.shards.find(({ report }) => report?.hasTrapped)
  }

  /** Judges it by its traps and its health check. */
  verdict(isRollingOut: boolean): Verdict | undefined {
    const { release, trapped, workload } = this
    const isFresh = this.#ageMs < this.#rules.watchMs
    if (trapped !== undefined && (isRollingOut || (isFresh && trapped.report?.condition === 'failed')))
      return { workload, why: `${trapped.name} has failed after its upgrade: ${trapped.report?.trap}`, goesBack: true }
    const { restarts = 0 } = (!release.hadTrapped && this.shards[0]?.report) || {}
    if (isFresh && restarts > RESTARTS_MAX)
      return { workload, why: `the command of ${workload.name} has ended ${restarts} times since its upgrade`, goesBack: true }
    const check = this.#check()
    if (check?.status !== 'unwell' || !(isFresh || isRollingOut)) return undefined
    const why = `${workload.name} is not healthy after its upgrade${release.wasUnwell ? ', and was not before it' : ''}: ${check.why}`
    return { workload, why, goesBack: !release.wasUnwell }
  }

  /** Says why the next workload must wait, although the pause is over by `overMs`. */
  whyHold(overMs: number): string | undefined {
    const { after, shards } = this
    const { check, pauseMs } = this.#rules
    if (check !== undefined) {
      const isDue = this.#ageMs < this.#rules.watchMs && this.#check()?.status !== 'well'
      return isDue ? `${check} has yet to say that it is healthy after its upgrade` : undefined
    }
    if (!this.isCompared) return undefined
    const isAwaited = (shard: ObservedWorkload): boolean => shard.health !== undefined && (this.#callsOf(shard)?.watchedMs ?? 0) < pauseMs
    // An owner that has had enough calls stops counting when the watch is over.
    const isCounted = after.calls < ENOUGH_CALLS || this.#ageMs < this.#rules.watchMs
    if (overMs < DOUBT_WAIT_MS && isCounted && shards.some(isAwaited)) return 'it is watched for a moment after its upgrade'
    return overMs < DOUBT_WAIT_MS && looksWorse(this) ? `it is watched for longer, since ${figuresOf([this])}` : undefined
  }

  #check(): NonNullable<ObservedWorkload['health']>['check'] {
    return this.shards.find(({ name }) => name === this.workload.name)?.health?.check
  }

  #callsOf({ health }: ObservedWorkload): NonNullable<ObservedWorkload['health']>['calls'] {
    return health?.calls?.releaseMs === this.release.atMs ? health.calls : undefined
  }
}

/** @param count - How many workloads are to get the program. */
export function judge(all: readonly Upgraded[], count: number, isRollingOut: boolean): Verdict | undefined {
  const verdicts = all.flatMap((one) => one.verdict(isRollingOut) ?? [])
  const compared = all.filter(({ isCompared }) => isCompared)
  const worse = findWorse(compared, count)
  const [first] = worse
  const who = worse.length > 1 ? `${worse.length} workloads have regressed after their` : `${first?.workload.name} has regressed after its`
  if (first !== undefined) verdicts.push({ workload: first.workload, why: `${who} upgrade: ${figuresOf(worse)}`, goesBack: true })
  return verdicts.find(({ goesBack }) => goesBack) ?? verdicts[0]
}

const looksWorse = ({ after, before }: Comparison): boolean => after.failures > 0 && after.failures > after.calls * toleratedShare(before)

const sumOf = (all: readonly Comparison[], when: keyof Comparison): Comparison['after'] =>
  all.reduce((sum, one) => addCounts(sum, one[when]), NO_CALLS)

/** Whether a check of a release fails, or all its calls together look worse than before, although that is no verdict yet. */
export function isInDoubt(all: readonly Upgraded[]): boolean {
  const compared = all.filter(({ isCompared }) => isCompared)
  return all.some(({ isFailing }) => isFailing) || looksWorse({ before: sumOf(compared, 'before'), after: sumOf(compared, 'after') })
}

/** Says how the calls of a release compare, unless a health check judges it. */
export function describeCalls(all: readonly Upgraded[], isRollingOut: boolean): string | undefined {
  const compared = all.filter(({ isCompared }) => isCompared)
  if (compared.length === 0) return undefined
  const isEnough = compared.reduce((sum, { after }) => sum + after.calls, 0) >= ENOUGH_CALLS
  const meanwhile = isRollingOut ? 'so the rollout continues, and' : 'but'
  return [
    figuresOf(compared),
    ...(isEnough ? [] : [`these are too few calls to judge, ${meanwhile} later failures still roll it back`]),
  ].join('; ')
}

function figuresOf(all: readonly Comparison[]): string {
  const [before, after] = (['before', 'after'] as const).map((when) => {
    const { calls, failures } = sumOf(all, when)
    return { text: `${failures} of ${calls}`, share: calls === 0 ? '' : ` (${Number(((100 * failures) / calls).toFixed(1))} %)` }
  })
  return `${after?.text} calls${after?.share} have failed since the upgrade, and ${before?.text}${before?.share} before it`
}
