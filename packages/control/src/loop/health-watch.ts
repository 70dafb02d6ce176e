import { crowdDelayMs, sleepUntilAborted } from '@dwcp/base'
import { type CallCounts, moduleTraits, type WorkloadFigures, type WorkloadStatus } from '@dwcp/core/internal'
import type { Declared } from '../plan/declared.js'
import { addCounts, findWorse, NO_CALLS } from '../plan/failure-test.js'
import type { Release } from '../plan/health-types.js'
import { changesSettings, isBeingReplaced, leadOf } from '../plan/releases.js'
import { ENOUGH_CALLS, healthRulesOf } from '../specs/health.js'
import { digestOf } from '../specs/modules.js'
import { type CallsNote, type CheckNote, callsNoteOf, checkNoteOf, checkSubject, settingsNoteOf } from '../store/health-notes.js'
import { isAtRevision, LIVE, putLive } from '../store/store.js'
import { HealthCheck } from './health-checks.js'
import { programOf } from './observer.js'
import type { Parts } from './parts.js'
import { releasedTo, settingsNamed } from './released-settings.js'

/** How often it looks, and how often while it watches a release. */
const TICK_MS = 500
const QUICK_TICK_MS = 200
/** The counts are written again when they have grown by this factor, or after this time. So a steady load writes little. */
const GROWTH_RATIO = 1.25
const STALE_MS = 5000
/** The counts of the last minute are kept in steps, to notice that a workload began to fail shortly before its upgrade. */
const MARK_MS = 5000
const MARKS = 12
/** A transaction has at most 128 steps and conditions. */
const NOTES_MAX = 50

type Mark = WorkloadFigures['release']

/** Runs the health checks of the declared workloads on this node, and counts their calls after an upgrade. The leader judges both. */
export class HealthWatch {
  readonly #parts: Parts
  /** What the status of a workload would call each module that is not durable, by its outline. */
  readonly #names = new WeakMap<Uint8Array, string>()
  #checks = new Map<string, HealthCheck>()
  #marks = new Map<string, readonly Mark[]>()
  #markedMs = Number.NEGATIVE_INFINITY
  #isWatching = false
  #delayMs = 0
  /** Whether a check or a note needs another look, even if all workloads sleep. */
  #isBusy = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async run(): Promise<void> {
    const { contents, report, rounds, store } = this.#parts
    const pause = rounds.pauses(TICK_MS)
    while (!store.closing.aborted) {
      if (this.#isWatching) await sleepUntilAborted(store.clock, QUICK_TICK_MS, store.closing)
      else await pause(this.#isBusy || rounds.hasActiveWorkload)
      if (!contents.isPaused && !store.closing.aborted) await this.#tick().catch(report)
      if (this.#delayMs > 0) await sleepUntilAborted(store.clock, this.#delayMs, store.closing)
    }
  }

  async #tick(): Promise<void> {
    const { contents, node, store } = this.#parts
    const owned = contents.declared.size === 0 ? [] : node.ownership.allKnown(node.id)
    const here = owned.filter(({ ended }) => ended === undefined)
    this.#delayMs = crowdDelayMs(here.length)
    const isMarkDue = here.length > 0 && store.clock.monotonicMs() - this.#markedMs >= MARK_MS
    const checks = new Map<string, HealthCheck>()
    const notes: (readonly [key: string, note: CallsNote | CheckNote | string | undefined])[] = []
    let figures: ReadonlyMap<string, WorkloadFigures> | undefined
    const figuresNow = (): ReadonlyMap<string, WorkloadFigures> => (figures ??= new Map(node.figures().map((one) => [one.workload, one])))
    this.#isWatching = false
    this.#isBusy = false
    for (const { workload: id } of here) {
      const workload = contents.declared.get(id)
      if (workload === undefined) continue
      const settings = releasedTo(this.#parts, workload, (program) => program === this.#programOf(id))
      const isChanging = settings !== undefined && changesSettings(contents.memo(leadOf(workload))?.release)
      const values = isChanging ? settingsNamed(this.#parts, workload, settings) : undefined
      const hasTaken = values && node.env.hasDeclared?.(id, values)
      this.#isBusy ||= hasTaken === false
      // What it does with its former settings says nothing about the new ones.
      if (hasTaken === false) continue
      if (isChanging && settingsNoteOf(store, id) !== settings) notes.push([`settings/${id}`, settings])
      const [status] = healthRulesOf(workload.spec).check === undefined ? [] : node.workloads(id)
      if (status !== undefined) notes.push([`checks/${id}`, this.#check(workload, status, settings, checks)])
      const release = this.#releaseOf(workload, settings)
      const counted = release && figuresNow().get(id)
      if (!release || !counted) continue
      // Settings cannot harm a program that does not read them, and its counts do not begin anew with them.
      const isUntouched = release.from === release.to && hasTaken === undefined
      const none = { former: NO_CALLS, release: { ...counted.release, ...NO_CALLS } }
      notes.push([`calls/${id}`, this.#count(workload, release, isUntouched ? { ...counted, ...none } : counted)])
    }
    for (const [id, check] of this.#checks) if (checks.get(id) !== check) check.stop()
    this.#checks = checks
    if (isMarkDue) this.#mark(figuresNow())
    const due = notes.filter(([, note]) => note !== undefined).slice(0, NOTES_MAX)
    this.#isBusy ||= checks.size + due.length > 0
    if (due.length === 0) return
    // A note goes on from the one before it, which a former owner may just have written.
    const conditions = due.map(([key]) => isAtRevision(LIVE + key, store.get(key)?.revision))
    const steps = due.map(([key, note]) => putLive(key, note))
    await store.use(undefined, (kv, options) => kv.txn(steps, { ...options, if: conditions }))
  }

  /** @returns the result, if the store has another. */
  #check(
    workload: Declared,
    status: WorkloadStatus,
    settings: string | undefined,
    checks: Map<string, HealthCheck>,
  ): CheckNote | undefined {
    const { name } = workload
    const { condition = 'running', keepers = [], stoppedBy } = status.durable ?? {}
    // What keeps the answer back in the other states is not the program's fault.
    const isAnswering = status.state === 'running' && stoppedBy === undefined && ['running', 'short of copies'].includes(condition)
    if (!isAnswering || leadOf(workload) !== name) return undefined
    // Its answers also wait for a replica that has fallen silent, until that is replaced.
    if (keepers.flatMap((id) => this.#parts.node.fleet.nodes(id)).some(({ state }) => state !== 'alive')) return undefined
    const program =
      workload.spec.image === undefined ? status.durable && workload.spec.program && this.#programOf(name) : status.image?.label
    // A check that never returns would make each attempt to replace its program fail.
    if (isBeingReplaced(this.#parts.contents.memo(name), workload, program)) return undefined
    const subject = checkSubject(workload, status.epoch, program, settings)
    const known = this.#checks.get(name)
    const check = known?.subject === subject ? known : new HealthCheck(this.#parts, subject)
    checks.set(name, check)
    check.tick(workload)
    const { result } = check
    const stored = checkNoteOf(this.#parts.store, name, subject)
    return result?.status === stored?.status && result?.isMissing === stored?.isMissing ? undefined : result
  }

  /** The release that it runs, if its calls are to be counted. */
  #releaseOf(workload: Declared, settings: string | undefined): Release | undefined {
    const { contents, store } = this.#parts
    const { name, spec } = workload
    const { release } = contents.memo(leadOf(workload)) ?? {}
    if (release === undefined || release.to !== spec.program || release.isBack) return undefined
    if (settings !== undefined && settings !== (release.toSettings ?? settings)) return undefined
    const { check, pauseMs, watchMs, watchMsMax } = healthRulesOf(spec)
    const ageMs = store.clock.nowMs() - release.atMs
    const stored = callsNoteOf(store, name)
    const hasEnough = stored?.releaseMs === release.atMs && stored.after.calls >= ENOUGH_CALLS
    if (ageMs >= (hasEnough ? watchMs : watchMsMax)) return undefined
    this.#isWatching ||= ageMs < pauseMs + STALE_MS
    return check === undefined && this.#programOf(name) === release.to ? release : undefined
  }

  /** @returns the counts, if the store should have them now. */
  #count({ name, spec }: Declared, { atMs: releaseMs }: Release, figures: WorkloadFigures): CallsNote | undefined {
    const { store } = this.#parts
    const nowMs = store.clock.nowMs()
    const meter = `${figures.node} ${figures.release.sinceMs}`
    const stored = callsNoteOf(store, name)
    if (stored?.releaseMs !== releaseMs) {
      const before = this.#baseline(figures)
      const after = addCounts(NO_CALLS, figures.release)
      return { releaseMs, before, after, sinceMs: nowMs, watchedMs: 0, meter, earlier: NO_CALLS }
    }
    // The counts of a node begin anew after a move or a restart.
    const earlier = stored.meter === meter ? stored.earlier : stored.after
    const after = addCounts(earlier, figures.release)
    const watchedMs = nowMs - stored.sinceMs
    const { pauseMs } = healthRulesOf(spec)
    const hasGrown = (count: keyof CallCounts): boolean => after[count] > GROWTH_RATIO * stored.after[count]
    const isStale = after.calls !== stored.after.calls && watchedMs - stored.watchedMs >= STALE_MS
    const isDue = hasGrown('failures') || hasGrown('calls') || isStale || (stored.watchedMs < pauseMs && watchedMs >= pauseMs)
    return isDue ? { ...stored, after, watchedMs, meter, earlier } : undefined
  }

  /** All calls of the former program, or only the last ones if those have failed more often. */
  #baseline({ former = NO_CALLS, release, workload }: WorkloadFigures): CallCounts {
    const marks = (this.#marks.get(workload) ?? []).filter(({ sinceMs }) => sinceMs !== release.sinceMs)
    const splits = marks
      .filter(({ calls, failures, sinceMs }) => sinceMs === marks.at(-1)?.sinceMs && calls <= former.calls && failures <= former.failures)
      .map((mark) => ({ before: mark, after: addCounts(former, mark, -1) }))
    return splits.findLast((split) => findWorse([split]).length > 0)?.after ?? addCounts(NO_CALLS, former)
  }

  #mark(figures: ReadonlyMap<string, WorkloadFigures>): void {
    this.#markedMs = this.#parts.store.clock.monotonicMs()
    this.#marks = new Map([...figures].map(([id, { release }]) => [id, [...(this.#marks.get(id) ?? []), release].slice(-MARKS)]))
  }

  #programOf(name: string): string | undefined {
    const workload = this.#parts.node.workload(name)
    const outline = workload?.outline ?? workload?.module
    if (outline === undefined) return undefined
    // A durable one knows its digest, for which a sleeper's module would have to be read and hashed.
    const known: unknown = Object(workload).program
    if (typeof known === 'string') return programOf(this.#parts, name, known)
    const named = this.#names.get(outline) ?? nameOf(workload?.module ?? outline)
    this.#names.set(outline, named)
    return programOf(this.#parts, name, named)
  }
}

const nameOf = (module: Uint8Array): string =>
  `${digestOf(module).replace('sha256', 'sha-256')};source=${moduleTraits(module).source ?? ''}`
