// Tries a new build on copies of some objects. A trial is in no log, so it may read the real clock.
import { type Context, createContext, runInContext } from 'node:vm'
import { codeOf, messageOf } from '@dwcp/base'
import type { UpgradeReport, UpgradeWork } from '@dwcp/interface'
import { numberOf } from '../module/class-migrations.js'
import { SILENCE } from './awake-objects.js'
import { type Carried, type Carrier, type CarrierParts, nameOf, type Run, reportOf, runIn, type Target } from './carrier.js'
import { type ObjectRecord, PRESENCE } from './records.js'
import { missedWayDown, nextStop, type routeAfter } from './stops.js'

/** When a trial ends. */
export interface TrialLimits {
  readonly objects: number
  readonly ms: number
  /** How long one named object may take. No other is begun after so long. */
  readonly objectMs?: number
}

interface Trial extends CarrierParts {
  readonly carrier: Carrier
  readonly target: Target
  readonly route: ReturnType<typeof routeAfter>
  readonly upgradesFrom: readonly string[]
}

/** A trial takes at least so many named objects. */
const MIN_TRIED = 3
/** The upgrade fails if the first objects, up to so many, all fail. A dry run looks at the same ones, so that it has the same outcome. */
const DECIDING_OBJECTS = 16
const MAX_NAMES = 100
const MAX_WARNED_OBJECTS = 10
const SKIPS_FAULTY =
  'objects that have not passed a corrected migration leave out the releases with the faulty one, so later migrations must not count on the fields that those have added'

/**
 * Carries copies of the main object and of the first others, and changes nothing. All objects must be saved.
 *
 * @throws Error if the main object cannot be carried, or none of several others.
 */
export function rehearse(trial: Trial, limits: TrialLimits): UpgradeReport {
  const { objects, store } = trial
  const { objectMs = Number.POSITIVE_INFINITY } = limits
  const attempt = attemptsOf(trial)
  const reports = new Array<UpgradeReport>()
  const failures = new Array<string>()
  const main = objects.named('')
  const ofMain = main?.presence === PRESENCE.kept ? attempt(main, runIn(SILENCE)) : undefined
  if (typeof ofMain === 'string') throw new Error(ofMain)
  const startMs = performance.now()
  const context = createContext()
  // It ends when any object may take the new code. One that is listed already, or that is only slow, says nothing against that code.
  let isInDoubt = true
  let busy = 0
  for (let id = objects.records.idAfter(0), left = limits.objects; id !== undefined && left > 0; id = objects.records.idAfter(id)) {
    const spentMs = performance.now() - startMs
    if (isInDoubt && failures.length >= DECIDING_OBJECTS) break
    if (spentMs >= objectMs) isInDoubt = false
    if (spentMs >= objectMs || (!isInDoubt && spentMs >= limits.ms && reports.length + failures.length >= MIN_TRIED)) break
    const record = id === main?.id ? undefined : objects.byId(id)
    if (record?.presence !== PRESENCE.kept) continue
    left--
    if (record.isBusy) busy++
    const outcome = record.isBusy ? undefined : attempt(record, runWithin(objectMs, context))
    if (typeof outcome === 'string') failures.push(`${nameOf(record)} cannot be carried: ${outcome.split('\n')[0]}`)
    else if (outcome !== undefined) reports.push(outcome)
    isInDoubt &&= typeof outcome === 'string' && !trial.versions.hasFailed(record) && performance.now() - startMs < objectMs
  }
  if (isInDoubt && failures.length >= MIN_TRIED)
    throw new Error(`none of the ${failures.length} named objects that were tried has taken the new code; ${failures[0]}`)
  if (ofMain !== undefined) reports.unshift(ofMain)
  const counts = { objects: store.state.objects, tried: reports.length + failures.length, notCarried: failures.length }
  const warnings = failures.slice(0, MAX_WARNED_OBJECTS)
  if (busy > 0) warnings.push(`${busy} of the objects that were looked at have work under way, and keep their code until that has ended`)
  if (trial.route.skipsFaulty) warnings.push(SKIPS_FAULTY)
  return { ...counts, ...joinReports(reports, warnings) }
}

/** The report of an upgrade that has tried no object. */
export const untried = (objects: number): UpgradeReport => ({ objects, tried: 0, notCarried: 0, ...joinReports([], []) })

/**
 * Gives a function that takes a copy of an object the way that the object itself will go. That returns the report, or why it has failed.
 * A copy cannot finish what the constructor of a missed release begins, so a failure after that says nothing.
 */
function attemptsOf(trial: Trial): (record: ObjectRecord, run: Run) => UpgradeReport | string | undefined {
  const { carrier, objects, route, store, target, upgradesFrom, versions } = trial
  let hasSetUp = false
  const inOrder = (record: ObjectRecord, run: Run, failed: readonly number[] = []): Carried | string => {
    const rest = { ...route, stops: route.stops.filter((stop) => !failed.includes(stop)) }
    let position = versions.positionOf(record, true)
    let from = versions.versionOf(record.base)
    let carried: Carried | string | undefined = versions.gapBefore(record)
    const whyNotTo = (version: number, module: Uint8Array): string | undefined =>
      from === 0 ? undefined : missedWayDown(route, { version: from, module: versions.code(from).module }, { version, module })
    for (let stop = nextStop(rest, position); stop !== undefined && typeof carried !== 'string'; stop = nextStop(rest, position)) {
      const refusal = versions.has(stop) ? whyNotTo(stop, versions.code(stop).module) : undefined
      const step: Carried | string = refusal ?? carrier.carryTo(record, stop, run, carried)
      // The failed step has used up the copy, so the way begins again.
      const mayLeaveOut = route.optionalStops?.includes(stop) && (versions.has(stop) || route.steps === undefined)
      if (typeof step === 'string' && mayLeaveOut) return inOrder(record, run, [...failed, stop])
      if (typeof step !== 'string') position = { ...position, version: (from = stop), migration: () => numberOf(step.module) }
      hasSetUp ||= typeof step !== 'string' && (step.heap.isBusy || step.heap.wakeMs < record.wakeMs)
      carried = step
    }
    if (typeof carried !== 'string')
      return whyNotTo(store.state.version + 1, target.code.module) ?? carrier.carry(record, target, run, carried)
    if (upgradesFrom.includes(versions.buildOf(record))) return carrier.carry(record, target, run)
    return versions.withWayOut(record, carried)
  }
  return (record, run) => {
    hasSetUp = false
    const isDirect = versions.hasFailed(record) && upgradesFrom.includes(versions.buildOf(record))
    const carried = isDirect ? carrier.carry(record, target, run) : inOrder(record, run)
    if (typeof carried === 'string') return hasSetUp && record.name !== '' ? undefined : carried
    objects.awake.release(carried.heap, carried.ground)
    // Its work under way ends before it is carried.
    return { ...reportOf(carried), ...(record.isBusy && { endedTimers: [], endedCalls: [], unawaitedEffects: [] }) }
  }
}

/** The engine counts no steps inside a built-in function. Without this limit, one object could have the whole thread ended. */
function runWithin(limitMs: number, context: Context): Run {
  const untilMs = performance.now() + limitMs
  return (heap, turn) => {
    const timeout = Math.ceil(Math.max(1, untilMs - performance.now()))
    try {
      context['run'] = () => heap.run(turn, SILENCE)
      return runInContext('run()', context, Number.isFinite(timeout) ? { timeout } : {})
    } catch (error) {
      const isLate = codeOf(error) === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
      return { sent: [], sentBytes: 0, trap: isLate ? `it takes longer than ${Math.round(limitMs)} ms` : messageOf(error) }
    }
  }
}

function joinReports(reports: readonly UpgradeReport[], warnings: readonly string[]): Omit<UpgradeReport, 'objects'> {
  const names = (key: 'kept' | 'added' | 'changed' | 'dropped' | 'transient' | 'warnings'): string[] =>
    [...new Set(reports.flatMap((report) => report[key]))].slice(0, MAX_NAMES - warnings.length)
  const work = (key: 'keptSchedules' | 'endedTimers' | 'endedCalls' | 'unawaitedEffects'): UpgradeWork[] => {
    const counts = new Map<string, number>()
    for (const { method, count } of reports.flatMap((report) => report[key])) counts.set(method, (counts.get(method) ?? 0) + count)
    return [...counts].slice(0, MAX_NAMES).map(([method, count]) => ({ method, count }))
  }
  return {
    kept: names('kept'),
    added: names('added'),
    changed: names('changed'),
    dropped: names('dropped'),
    transient: names('transient'),
    keptSchedules: work('keptSchedules'),
    endedTimers: work('endedTimers'),
    endedCalls: work('endedCalls'),
    unawaitedEffects: work('unawaitedEffects'),
    warnings: [...names('warnings'), ...warnings],
  }
}
