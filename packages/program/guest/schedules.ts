// Timers that name a method and hold only data, so that an upgrade can carry them. src/schedule.ts has what users see of them.
import { readValue, writeValue } from '../src/messages/values.js'
import type { ScheduledCall } from '../src/schedule.js'
import { answer, checkStarted, forgotten, type Held, isGone, type Owner, refuse, turn, whenDone } from './calls.js'
import { isObject } from './contents.js'
import { nameOfObject, objects } from './objects.js'
import { constructing } from './set-up.js'
import { addTimer, dropTimer, type Timer } from './timers.js'

/** A schedule as an upgrade carries it. */
export interface Schedule {
  readonly target: object
  readonly id: string
  readonly method: string
  /** As {@link writeValue} gives them. */
  readonly args: string
  readonly dueMs: number
  /** When it was made, if it waits for a duration and has not run yet. Former versions did not note it. */
  readonly madeMs?: number | undefined
  readonly everyMs: number | undefined
  readonly isOfConstructor: boolean
  /** Whether the code has chosen the id. */
  readonly hasOwnId?: boolean
  /** The named object with which it ends. Former versions did not note it. */
  readonly objectName?: string | undefined
}

const OPTIONS = ['at', 'afterMs', 'everyMs', 'args', 'id']
const LATEST_MS = 8.64e15
const MAX_ID_LENGTH = 1024

const byTarget = new Map<unknown, Map<unknown, { readonly schedule: Schedule; readonly timer: Timer }>>()

/** The methods that constructors have scheduled. After an upgrade a constructor does not schedule those again. */
export const methodsOfConstructors: Set<string> = new Set()

/** How often they have scheduled what, by {@link signatureOf}. With it an upgrade tells what a new constructor adds or changes. */
export const signaturesOfConstructors: Map<string, number> = new Map()

/** A list in JSON, which begins with the id if the code has chosen one. */
export function signatureOf({ args, everyMs, hasOwnId, id, method }: Schedule): string {
  return JSON.stringify([hasOwnId ? id : null, method, args, everyMs])
}

export function schedule(target: unknown, method: unknown, options: unknown): string {
  checkStarted('schedule')
  if (!isObject(target)) throw new TypeError('schedule needs the object first, as in schedule(this, "remind", { afterMs: 1000 })')
  if (typeof method !== 'string' || !hasMethod(target, method))
    throw new TypeError(`schedule needs the name of a method, and the object has no method ${JSON.stringify(String(method))}`)
  const given: Record<string, unknown> = Object(options)
  const unknown = Object.keys(given).find((name) => !OPTIONS.includes(name))
  if (unknown !== undefined) throw new TypeError(`schedule has no option ${unknown}; it has ${OPTIONS.join(', ')}`)
  const { args = [], id = crypto.randomUUID() } = given
  if (!Array.isArray(args)) throw new TypeError('args must be a list')
  if (typeof id !== 'string' || id.length > MAX_ID_LENGTH) throw new TypeError(`id must be a string of at most ${MAX_ID_LENGTH} characters`)
  const isOfConstructor = constructing.depth > 0
  const { owner } = turn
  const ownName = owner?.object === undefined || owner.object === target ? undefined : nameOfObject(target)
  const objectName = ownName ?? owner?.name
  const hasOwnId = id === given['id']
  const entry = { target, id, method, args: writeValue(args), ...timesOf(given), isOfConstructor, hasOwnId, objectName }
  if (forgotten.has(target) || (ownName === undefined && isGone(owner))) return id
  setSchedule(entry)
  if (isOfConstructor) {
    methodsOfConstructors.add(method)
    countSignature(entry, 1)
  }
  return id
}

export function schedules(target: unknown): ScheduledCall[] {
  return [...(byTarget.get(target)?.values() ?? [])]
    .toSorted((one, other) => one.timer.dueMs - other.timer.dueMs)
    .map(({ schedule: { id, method, args, everyMs }, timer }) => ({
      id,
      method,
      args: Object(readValue(args)),
      at: new Date(timer.dueMs),
      ...(everyMs !== undefined && { everyMs }),
    }))
}

export function unschedule(target: unknown, id: unknown): boolean {
  if (!isObject(target)) throw new TypeError('unschedule needs the object first, as in unschedule(this, id)')
  const found = byTarget.get(target)?.get(id)
  if (found !== undefined) dropTimer(found.timer.id)
  return found !== undefined
}

/** Takes the place of the target's schedule with the same id. */
export function setSchedule(entry: Schedule): void {
  const { target, id, dueMs, madeMs, everyMs } = entry
  unschedule(target, id)
  const of = ownerOf(entry)
  const forget = (): void => {
    // A signature may have the object's name, and a deleted object must leave nothing.
    if (entry.isOfConstructor && isGone(of)) countSignature(entry, -1)
    byTarget.get(target)?.delete(id)
    if (byTarget.get(target)?.size === 0) byTarget.delete(target)
  }
  const run = (): void => {
    if (everyMs === undefined) forget()
    carryOut(entry)
  }
  const timer = addTimer(run, { owner: 'schedule', of, dueMs, madeMs, everyMs, onDropped: forget })
  byTarget.set(target, (byTarget.get(target) ?? new Map()).set(id, { schedule: entry, timer }))
}

function ownerOf({ target, objectName: name = nameOfObject(target) }: Schedule): Owner | undefined {
  if (name === undefined) return undefined
  const object = objects.get(name)
  // An object is not listed while its constructor runs.
  return object === undefined ? turn.owner : { name, object, call: undefined }
}

function countSignature(entry: Schedule, change: number): void {
  const signature = signatureOf(entry)
  const count = (signaturesOfConstructors.get(signature) ?? 0) + change
  if (count > 0) signaturesOfConstructors.set(signature, count)
  else signaturesOfConstructors.delete(signature)
}

export function allSchedules(): Schedule[] {
  return [...byTarget.values()].flatMap((ofTarget) =>
    [...ofTarget.values()].map((one) => ({ ...one.schedule, dueMs: one.timer.dueMs, madeMs: one.timer.madeMs })),
  )
}

export function hasMethod(target: object, method: string): boolean {
  return !(method in Object.prototype) && typeof Reflect.get(target, method) === 'function'
}

/** It is a call that nobody waits for, so an upgrade waits for its end, and its error is logged. */
function carryOut({ target, method, args }: Schedule): void {
  const held: Held = { ticket: undefined, method, route: '', isAnswered: false }
  turn.call = held
  if (turn.owner?.object !== undefined) {
    held.object = turn.owner.object
    turn.owner = { ...turn.owner, call: held }
  }
  try {
    whenDone(held, Reflect.apply(Reflect.get(target, method), target, Object(readValue(args))), () => answer(held, 'J'))
  } catch (thrown) {
    refuse(held, thrown)
  }
}

function timesOf({ at, afterMs, everyMs }: Record<string, unknown>): Pick<Schedule, 'dueMs' | 'madeMs' | 'everyMs'> {
  if (at !== undefined && afterMs !== undefined) throw new TypeError('schedule takes at or afterMs, but not both')
  if ((at ?? afterMs ?? everyMs) === undefined) throw new TypeError('schedule needs one of the options at, afterMs and everyMs')
  const periodMs = everyMs === undefined ? undefined : checkMs('everyMs', everyMs, 1)
  if (at !== undefined) return { dueMs: checkMs('at', at instanceof Date ? at.getTime() : at, -LATEST_MS), everyMs: periodMs }
  return { dueMs: Date.now() + checkMs('afterMs', afterMs ?? periodMs, -LATEST_MS), madeMs: Date.now(), everyMs: periodMs }
}

function checkMs(name: string, value: unknown, least: number): number {
  if (typeof value === 'number' && value >= least && value <= LATEST_MS) return Math.ceil(value)
  const wanted = `${name === 'at' ? 'a Date or ' : ''}a finite number of ms${least > 0 ? ` of at least ${least}` : ''}`
  throw new RangeError(`${name} must be ${wanted}, and is ${typeof value === 'string' ? JSON.stringify(value) : String(value)}`)
}
