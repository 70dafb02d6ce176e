import TinyQueue from 'tinyqueue'
import { afterAnswer, blame, checkStarted, drain, type Held, isGone, type Owner, runAs, turn, waiting } from './calls.js'
import { clock, steadyMs } from './clock.js'
import { host, WAKE } from './host.js'
import { afterConstructorMs, beginStep, constructing, resumeStep, type Step } from './set-up.js'

export interface Timer {
  readonly id: number
  /** What has set the timer. An upgrade ends the timers of `code`, runs the `constructor` again, and carries a `schedule`. */
  readonly owner: 'code' | 'constructor' | 'schedule' | 'runtime'
  /** The named object with which it ends. */
  readonly of: Owner | undefined
  readonly everyMs: number | undefined
  readonly call: Held | undefined
  readonly step: Step | undefined
  /** Is called when the timer has been dropped. */
  readonly onDropped: (() => void) | undefined
  /** When it is due, counted from the constructor from which it follows. A loop and an interval have this only in their first round. */
  setUpMs: number | undefined
  /** A time of day, and the clock's lead for which that was reckoned. */
  dueMs: number
  leadMs: number
  /** When a schedule was made that waits for a duration, until its first run. */
  madeMs: number | undefined
  /** Whether a schedule is due within its period, so that any run with the same phase would do. */
  isRepeating: boolean
  /** When it is looked at next, in steady time. That is after it is due while it waits for an upgrade. */
  atMs: number
  run: (() => void) | undefined
}

/** How often a timer that waits for an upgrade looks whether that has failed. */
const PAUSE_MS = 250

const earlier = (one: Timer, other: Timer): number => one.atMs - other.atMs || one.id - other.id
const byId = new Map<number, Timer>()
const byObject = new Map<string, Set<Timer>>()
/** Has cleared timers too, until they come first or are the majority. */
let queue = new TinyQueue<Timer>([], earlier)
let lastId = 0

export const timers: ReadonlyMap<unknown, Timer> = byId

export function setTimeout(run: unknown, delayMs?: unknown, ...values: unknown[]): number {
  return add(run, delayMs, values, false)
}

export function setInterval(run: unknown, delayMs?: unknown, ...values: unknown[]): number {
  return add(run, delayMs, values, true)
}

/** Sets a timer. The clock stands still in a slice, so a timer never fires in the slice that set it. */
export function addTimer(
  run: () => void,
  { owner, of, dueMs, madeMs, everyMs, call, step, setUpMs, onDropped }: Pick<Timer, 'owner' | 'dueMs'> & Partial<Timer>,
): Timer {
  // An id that an upgrade has carried in a field must not be that of a new timer.
  lastId ||= Math.floor((1 + Math.random()) * 2 ** 48)
  const { leadMs } = clock
  const isRepeating = everyMs !== undefined && dueMs - Date.now() <= everyMs
  const atMs = Math.max(dueMs, Date.now() + 1) + leadMs
  const timer = { id: ++lastId, owner, of, everyMs, call, step, setUpMs, onDropped, dueMs, leadMs, madeMs, isRepeating, atMs, run }
  byId.set(timer.id, timer)
  if (of !== undefined) byObject.set(of.name, (byObject.get(of.name) ?? new Set<Timer>()).add(timer))
  queue.push(timer)
  rewind()
  if (isGone(of)) endWithCall(timer)
  return timer
}

/** Ends the timers and schedules of a deleted object of this name. */
export function endTimersOf(name: string): void {
  for (const timer of byObject.get(name) ?? []) if (isGone(timer.of)) endWithCall(timer)
}

/** The call that has deleted its object goes on, and may wait for a timer. */
function endWithCall({ id, of }: Timer): void {
  if (of?.call?.isAnswered === false) afterAnswer(of.call, () => void dropTimer(id))
  else dropTimer(id)
}

function unlist(timer: Timer): void {
  byId.delete(timer.id)
  if (timer.of === undefined) return
  const ofObject = byObject.get(timer.of.name)
  if (ofObject?.delete(timer) && ofObject.size === 0) byObject.delete(timer.of.name)
}

/** Returns the call that began the timer. */
export function dropTimer(id: unknown): Held | undefined {
  const timer = byId.get(Number(id))
  if (timer === undefined) return undefined
  unlist(timer)
  timer.run = undefined
  timer.onDropped?.()
  if (queue.length > 2 * byId.size + 32) queue = new TinyQueue([...byId.values()], earlier)
  rewind()
  return timer.call
}

/** Makes the first timer that follows within `lastedMs` from the constructor due at `atMs`. @returns false if there is none. */
export function hastenTimer(lastedMs: number, atMs: number): boolean {
  const missed = [...byId.values()].filter(({ setUpMs }) => setUpMs !== undefined && setUpMs <= lastedMs)
  const [first] = missed.sort((one, other) => Number(one.setUpMs) - Number(other.setUpMs) || one.id - other.id)
  if (first === undefined) return false
  Object.assign(first, { atMs, dueMs: atMs - clock.leadMs, leadMs: clock.leadMs, setUpMs: undefined })
  queue = new TinyQueue([...byId.values()], earlier)
  rewind()
  return true
}

/** Runs the timer that is due first. An interval that is late does not catch up. */
export function fireTimer(): void {
  const timer = queue.pop()
  if (timer === undefined) return
  const waits = waitsForUpgrade(timer)
  if (waits) timer.atMs = steadyMs() + PAUSE_MS
  else if (timer.everyMs !== undefined) {
    timer.dueMs = nextAfter(timer, timer.everyMs)
    timer.leadMs = clock.leadMs
    timer.atMs = timer.dueMs + timer.leadMs
    timer.madeMs = undefined
    timer.isRepeating = true
  }
  if (waits || timer.everyMs !== undefined) queue.push(timer)
  else unlist(timer)
  rewind()
  if (waits) return
  timer.setUpMs = undefined
  turn.call = timer.call
  runAs(timer.of)
  blame({ timer: timer.id })
  if (timer.run !== undefined) resumeStep(timer.step, timer.run)
}

/** Call this when the time of day has been set forward or back. */
export function takeStep(leadMs: number): void {
  clock.leadMs = leadMs
  for (const timer of byId.values()) {
    const shiftMs = shiftOf(timer, leadMs - timer.leadMs)
    timer.dueMs -= shiftMs
    timer.leadMs += shiftMs
    if (timer.madeMs !== undefined) timer.madeMs -= shiftMs
    if (timer.owner === 'schedule') timer.atMs = timer.dueMs + leadMs
  }
  queue = new TinyQueue([...byId.values()], earlier)
  rewind()
}

/** How much earlier in the day a timer is due when the clock has gone back by `backMs`. Both are negative if it has gone forward. */
function shiftOf({ everyMs, isRepeating, leadMs, madeMs, owner }: Timer, backMs: number): number {
  if (owner !== 'schedule') return backMs
  // A node that began with a wrong clock has taken the error for time that had passed. A schedule from before that is right as it is.
  if (madeMs !== undefined) return backMs > 0 && leadMs >= 0 && madeMs <= Date.now() ? 0 : backMs
  // Whole periods keep its time of day, and a small step makes it run neither twice nor late.
  return isRepeating && everyMs !== undefined ? Math.round(backMs / everyMs) * everyMs : 0
}

/** Intervals and schedules begin new work, so they pause before an upgrade. A call that waits may need them, and gets some time. */
function waitsForUpgrade({ everyMs, owner, call }: Timer): boolean {
  if (drain.stage === 0 || (everyMs === undefined && owner !== 'schedule') || call?.isAnswered === false) return false
  return drain.stage > 1 || waiting.size === 0
}

/** A schedule keeps its time of day, however late it has run. */
function nextAfter({ dueMs, owner }: Timer, everyMs: number): number {
  const lateMs = Date.now() - dueMs
  if (lateMs < everyMs) return dueMs + everyMs
  return Date.now() + everyMs - (owner === 'schedule' ? lateMs % everyMs : 0)
}

function add(run: unknown, delay: unknown, values: unknown[], repeats: boolean): number {
  checkStarted('a timer')
  if (typeof run !== 'function') throw new TypeError('a timer needs a function')
  const delayMs = Math.max(1, Math.ceil(Number(delay)) || 0)
  const step = repeats ? undefined : beginStep(delayMs)
  return addTimer(() => run(...values), {
    owner: constructing.depth > 0 ? 'constructor' : 'code',
    of: turn.owner,
    dueMs: Date.now() + delayMs,
    everyMs: repeats ? delayMs : undefined,
    call: turn.call,
    step,
    setUpMs: repeats ? afterConstructorMs(delayMs) : step?.afterMs,
  }).id
}

function rewind(): void {
  while (queue.length > 0 && queue.peek()?.run === undefined) queue.pop()
  host(WAKE, queue.peek()?.atMs ?? Number.POSITIVE_INFINITY)
}
