// What is under way when a program leaves: timers, schedules, calls and effects. An upgrade carries data and no code, so it carries
// the schedules and the effects, ends the rest, and names it.
import type { UpgradeReport } from '@dwcp/interface'
import { Feed } from '../../src/feed.js'
import { fromBase64, toBase64 } from '../bytes.js'
import { type Held, Refusal, refuse, waiting } from '../calls.js'
import { classes } from '../objects.js'
import { continueNumbering, outbox } from '../outbox.js'
import {
  allSchedules,
  hasMethod,
  methodsOfConstructors,
  type Schedule,
  setSchedule,
  signatureOf,
  signaturesOfConstructors,
  unschedule,
} from '../schedules.js'
import { constructing, fieldsOfSetUp } from '../set-up.js'
import { timers } from '../timers.js'
import type { Header, Work } from './format.js'
import { migrations } from './migration-list.js'
import { countByMethod, noted } from './report.js'

export const ASK_FIRST = "import isUpgrading from '@dwcp/core/program', and begin that only `if (!isUpgrading())`"

const methodOf = (call: Held | undefined): string => call?.method ?? 'constructor'

/** Describes the work of the program that leaves. */
export function describeWork(): Work {
  const set = [...timers.values()]
  const effects = [...outbox.values()]
  const working = new Set([...set, ...effects].map(({ call }) => call))
  return {
    timerIds: set.filter(({ owner }) => owner === 'code' || owner === 'constructor').map(({ id }) => id),
    timers: countByMethod(set.filter(({ owner }) => owner === 'code').map(({ call }) => ({ method: methodOf(call) }))),
    calls: [...waiting].map((call) => ({ ticket: call.ticket, method: call.method, isWorking: working.has(call) })),
    effects: effects.map(({ id, fields, body, lane, isSent, call }) => {
      return { id, fields, body: toBase64(body), lane, isSent, method: methodOf(call) }
    }),
    methodsOfConstructors: [...methodsOfConstructors],
    signaturesOfConstructors: [...signaturesOfConstructors.keys()],
    fieldsOfSetUp: fieldsOfSetUp(),
    firstPosition: Feed.firstPosition,
    positions: { start: Feed.start, highest: Feed.highest },
  }
}

export function takeEffects({ incarnation, lastId, work }: Header): void {
  const carried = (work?.effects ?? []).map((effect) => ({ ...effect, body: fromBase64(effect.body) }))
  continueNumbering(incarnation, lastId, carried)
}

/**
 * Sets the former schedules. What the former constructor has scheduled too may have run or been cancelled, so it is not set again,
 * unless it has an id that is new.
 */
export function takeSchedules(carried: readonly Schedule[], { work }: Header): void {
  const signatures = new Set(work?.signaturesOfConstructors)
  const ids = new Set([...signatures].map((signature): unknown => JSON.parse(signature)[0]))
  const isAdded = ({ hasOwnId, id }: Schedule): boolean => hasOwnId === true && signatures.size > 0 && !ids.has(id)
  const fresh = allSchedules()
  for (const one of fresh) if (work?.methodsOfConstructors.includes(one.method) && !isAdded(one)) unschedule(one.target, one.id)
  const freshOf = groupByTarget(fresh)
  for (const former of carried) {
    const twins = (former.isOfConstructor && freshOf.get(former.target)?.filter(({ method }) => method === former.method)) || []
    const [unnamed, ...others] = twins.filter(({ hasOwnId }) => !hasOwnId)
    const twin = twins.find(({ id }) => id === former.id) ?? (others.length === 0 ? unnamed : undefined)
    // The period of a constructor's interval is part of the code.
    if (twin?.everyMs === undefined || former.everyMs === undefined || twin.everyMs === former.everyMs) setSchedule(former)
    else setSchedule({ ...former, everyMs: twin.everyMs, dueMs: Math.min(former.dueMs, twin.dueMs) })
    if (twin === undefined && twins.some(isAdded))
      noted.warnings.add(`the former constructor's schedule ${nameOf(former)} continues beside the new one; a method can unschedule it`)
  }
  const setOf = groupByTarget(allSchedules())
  for (const one of fresh) {
    const set = setOf.get(one.target) ?? []
    const isSet = set.some(({ args, everyMs, method }) => method === one.method && args === one.args && everyMs === one.everyMs)
    if (!isSet && (set.some(({ id }) => id === one.id) || (signatures.size > 0 && !signatures.has(signatureOf(one)))))
      noted.warnings.add(`the new constructor's schedule ${nameOf(one)} is discarded; give it a new id`)
  }
}

const nameOf = ({ hasOwnId, id, method }: Schedule): string => `${hasOwnId ? `${JSON.stringify(id)} ` : ''}of ${method}`

function groupByTarget(all: readonly Schedule[]): ReadonlyMap<object, readonly Schedule[]> {
  const groups = new Map<object, Schedule[]>()
  for (const one of all) if (groups.get(one.target)?.push(one) === undefined) groups.set(one.target, [one])
  return groups
}

export function checkSchedules(): void {
  const missing = countByMethod(allSchedules().filter(({ target, method }) => !hasMethod(target, method)))
  if (missing.length === 0) return
  const names = missing.map(({ method, count }) => `${method} (${count})`).join(', ')
  throw new Error(`the new code lacks methods that are scheduled: ${names}; keep them until those schedules have run or been cancelled`)
}

/** Whether a constructor still waits for something, and has not asked whether this is an upgrade. */
export const isSettingUp = (): boolean => !constructing.hasAsked && constructing.effects + constructing.shortTimers > 0

/**
 * Fails if what the new constructor does after its wait would overwrite carried fields.
 *
 * @param hasChanged - Whether a carried field differs from what the constructor gave it.
 */
export function checkSetUp({ variables = [], work }: Header, hasChanged: () => boolean): void {
  const written = work?.fieldsOfSetUp?.filter((name) => noted.kept.has(name) || noted.changed.has(name))
  if (written !== undefined && written.length > 0) {
    const what = `the constructor sets ${written.join(', ')} after it has waited, and would overwrite what the upgrade carries`
    throw new Error(`${what}; ${ASK_FIRST}, or list the fields in \`static transient\``)
  }
  if (constructing.effects === 0) return
  // Nobody has seen where this result goes, and the class has no other place for it than what is carried.
  if (
    written === undefined &&
    noted.added.size + noted.transient.size === 0 &&
    (variables.some(([how]) => how !== 'cached') || hasChanged())
  )
    throw new Error(
      `the constructor begins an effect, whose result could overwrite ${[...noted.kept].slice(0, 20).join(', ')}; ${ASK_FIRST}`,
    )
  noted.warnings.add(`the constructor has begun its effects again, with new idempotency keys; isUpgrading() lets it leave them out`)
}

/** It comes after the constructors, whose feeds are replaced by the carried ones. */
export function takePositions({ work }: Header): void {
  Feed.start = work?.positions?.start ?? 0
  Feed.highest = Math.max(Feed.highest, work?.positions?.highest ?? 0)
}

/** Fails the calls that still waited, and says what has ended. */
export function endWork({ timers: count, work }: Header): Pick<UpgradeReport, 'endedTimers' | 'endedCalls' | 'unawaitedEffects'> {
  const message = 'an upgrade has ended this call while it waited; what it had done until then stays done'
  const refusal = new Refusal('ERR_PROGRAM_INTERRUPTED', message)
  for (const { ticket, method } of work?.calls ?? [])
    if (ticket !== undefined) refuse({ ticket, method, route: '', isAnswered: false }, refusal)
  if (work === undefined && count > 0)
    noted.warnings.add('the former program is too old to name its timers, so a field may still hold the id of one that has ended')
  return {
    endedTimers: work?.timers ?? (count > 0 ? [{ method: '', count }] : []),
    endedCalls: countByMethod(work?.calls ?? []),
    unawaitedEffects: countByMethod(work?.effects ?? []),
  }
}

/** The methods that are in the middle of their own work, and that the new class does not allow to be ended. */
export function obstaclesOf({ work }: Header): string[] {
  const allowed = interruptible()
  const working = [...(work?.calls ?? []).filter(({ isWorking }) => isWorking), ...(work?.effects ?? []).filter(({ isSent }) => isSent)]
  return countByMethod(working.filter(({ method }) => !allowed.includes(method))).map(({ method }) => method)
}

/**
 * The methods that are in the middle of their own work in the heap of one object. An effect that was begun after the upgrade, and that no
 * call waits for, is taken for that of an endless loop.
 */
export function methodsAtWork(upgradedMs: number): string[] {
  const effects = [...outbox.values()]
  const working = new Set([...timers.values(), ...effects].map(({ call }) => call))
  const earlier = effects.filter(({ begunMs = upgradedMs }) => begunMs < upgradedMs).map(({ call }) => call)
  return [...new Set([...[...waiting].filter((call) => working.has(call)), ...earlier].map(methodOf))]
}

/** Whether a timer or a schedule may belong to what a constructor sets up. An interval or a loop does not. */
export const hasTimerOfSetUp = (): boolean =>
  [...timers.values()].some(({ everyMs, owner, step }) => everyMs === undefined && (owner === 'schedule' || step?.isWork === false))

/** The methods whose work an upgrade to this class may end. */
const interruptible = (): string[] => staticList('interruptible')

/** What a shard has to know of this class to upgrade objects to it. Without `upgraded` or migrations, it cannot take the fields of another build. */
export function upgradeRules(): object {
  const converts = 'upgraded' in Object(classes.get('default')?.prototype)
  return { interruptible: interruptible(), converts, upgradesFrom: converts || migrations.size > 0 ? staticList('upgradesFrom') : [] }
}

export function staticList(name: string): string[] {
  const listed: unknown = Reflect.get(classes.get('default') ?? {}, name)
  return Array.isArray(listed) ? listed.filter((item) => typeof item === 'string') : []
}
