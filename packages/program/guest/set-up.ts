// Follows what a constructor goes on to do after it has waited. An upgrade runs the constructor again, and such a set-up would then
// overwrite carried state. A loop that a constructor starts is ordinary work, and is told from a set-up by coming back to the same place.
import { turn, waiting } from './calls.js'
import { areAlike, contentsOf } from './contents.js'
import { host, IS_ENTERING, PRIVATE_KEYS, RUN_JOBS } from './host.js'
import { afterConstructor, beforeConstructor, beginWatch, endWatch, namedValues } from './upgrade/variable-watch.js'
import { type Write, watchWrites } from './upgrade/variable-writes.js'

/** One wait of a constructor, or of the code that follows from it. */
export interface Step {
  readonly made: { object?: object }
  readonly before: Step | undefined
  /** The frames of the user's code that has begun to wait. */
  readonly site: string
  /** When the wait ends, counted from the constructor. Effects count as taking no time. */
  readonly afterMs: number
  /** Whether it is a loop or a deadline, and so no set-up. */
  isWork: boolean
  /** The fields that were changed when the wait ended, with their new values. It is absent where that is not known. */
  changed?: readonly (readonly [key: string | symbol, value: unknown])[]
  /** The same for variables and static fields. */
  writes?: readonly Write[]
}

/** The objects of a class have one constructor, so the first steps of a program show what it does. */
const MAX_STEPS = 64
/** A constructor's timer that is longer is a deadline. */
const LONGEST_SET_UP_MS = 5000

const steps: Step[] = []
let present: Step | undefined

/** What the constructors of this program have done so far. */
export const constructing = { depth: 0, effects: 0, shortTimers: 0, hasAsked: false }

/** Runs a constructor, and all that follows from it without a timer or an effect. That belongs to the object, and to no call. */
export function construct<Made extends object>(make: () => Made): Made {
  const { call } = turn
  const outer = present
  const made: Step['made'] = {}
  turn.call = undefined
  present = { made, before: undefined, site: '', afterMs: 0, isWork: false }
  if (constructing.depth++ === 0) beforeConstructor()
  try {
    const object = make()
    made.object = object
    host(RUN_JOBS)
    return object
  } finally {
    if (--constructing.depth === 0) afterConstructor()
    turn.call = call
    present = outer
  }
}

export function isUpgrading(): boolean {
  constructing.hasAsked = true
  return host(IS_ENTERING) === 1
}

/** When a timer that is set now is due, counted from the constructor from which the running code follows. */
export const afterConstructorMs = (delayMs: number): number | undefined => present && present.afterMs + delayMs

/** Call this when code begins to wait for an effect, or for a timer of `delayMs`. */
export function beginStep(delayMs?: number): Step | undefined {
  if (present === undefined) return undefined
  const isWork = present.isWork || (delayMs ?? 0) > LONGEST_SET_UP_MS
  if (constructing.depth > 0 && !isWork) constructing[delayMs === undefined ? 'effects' : 'shortTimers']++
  if (steps.length >= MAX_STEPS) return undefined
  const site =
    String(new Error().stack)
      .match(/program\.js:\d+:\d+\)/g)
      ?.join() ?? ''
  const chain: Step[] = []
  for (let step: Step | undefined = present; step !== undefined; step = step.before) chain.push(step)
  // The first round of a loop has the constructor's frames too.
  const round = chain.slice(0, site === '' ? 0 : chain.findIndex((step) => step.site.startsWith(site)) + 1)
  for (const step of round) step.isWork = true
  if (round.length > 0) return undefined
  steps.push({ made: present.made, before: present, site, afterMs: present.afterMs + (delayMs ?? 0), isWork })
  return steps.at(-1)
}

/** Runs what has waited in a step, and notes which fields and variables that changes. */
export function resumeStep(step: Step | undefined, run: () => void): void {
  const object = step?.made.object
  if (step === undefined || object === undefined) return run()
  // A call that waits may go on in this turn, and its changes are not the constructor's.
  const before = waiting.size === 0 && !step.isWork ? fieldsOf(object) : undefined
  const writes = before && watchWrites(object)
  if (!step.isWork) beginWatch()
  present = step
  try {
    run()
    host(RUN_JOBS)
  } finally {
    present = undefined
  }
  if (!step.isWork) endWatch()
  if (before === undefined || writes === undefined) return
  step.writes = writes()
  const changed = [...fieldsOf(object)].filter(([key, now]) => now[0] !== before.get(key)?.[0] || !areAlike(now, before.get(key) ?? []))
  step.changed = changed.map(([key, [value]]) => [key, value])
}

/** The fields that a set-up has written, or undefined if none was seen to its end. A flag that is still as it was set is no data. */
export function fieldsOfSetUp(): string[] | undefined {
  if (!steps.some(({ changed }) => changed !== undefined)) return undefined
  const written = steps.flatMap(({ made, isWork, changed = [] }) =>
    isWork ? [] : changed.filter(([key, value]) => typeof value !== 'boolean' || Object(made.object)[key] !== value),
  )
  return [...new Set(written.map(([key]) => (typeof key === 'string' ? key : (key.description ?? ''))))]
}

/** What a set-up has written to variables and static fields, apart from such flags. */
export function writesOfSetUp(): Write[] {
  const all = steps.flatMap(({ isWork, writes = [] }) => (isWork ? [] : writes))
  const now = new Map(all.length === 0 ? [] : Array.from(namedValues(), ([named, value]) => [named.join(), value]))
  return all.filter(({ named, value }) => typeof value !== 'boolean' || now.get(named.join()) !== value)
}

function fieldsOf(object: object): Map<string | symbol, readonly unknown[]> {
  const keys = [...Object.getOwnPropertyNames(object), ...host(PRIVATE_KEYS, object)]
  return new Map(keys.map((key) => [key, contentsOf(Reflect.getOwnPropertyDescriptor(object, key)?.value, object)]))
}
