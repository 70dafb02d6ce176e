import TinyQueue from 'tinyqueue'
import { blame, checkStarted, type Held, turn } from './calls.js'
import { host, WAKE } from './host.js'

interface Timer {
  readonly id: number
  readonly everyMs: number | undefined
  readonly call: Held | undefined
  atMs: number
  run: (() => void) | undefined
}

const earlier = (one: Timer, other: Timer): number => one.atMs - other.atMs || one.id - other.id
const timers = new Map<number, Timer>()
/** Has cleared timers too, until they come first or are the majority. */
let queue = new TinyQueue<Timer>([], earlier)
let lastId = 0

export function setTimeout(run: unknown, delayMs?: unknown, ...values: unknown[]): number {
  return add(run, delayMs, values, false)
}

export function setInterval(run: unknown, delayMs?: unknown, ...values: unknown[]): number {
  return add(run, delayMs, values, true)
}

export function isTimer(id: unknown): boolean {
  return typeof id === 'number' && timers.has(id)
}

/** Returns the call that began the timer. */
export function dropTimer(id: unknown): Held | undefined {
  const timer = timers.get(Number(id))
  if (timer === undefined) return undefined
  timers.delete(timer.id)
  timer.run = undefined
  if (queue.length > 2 * timers.size + 32) queue = new TinyQueue([...timers.values()], earlier)
  rewind()
  return timer.call
}

/** Runs the timer that is due first. An interval that is late does not catch up. */
export function fireTimer(): void {
  const timer = queue.pop()
  if (timer === undefined) return
  if (timer.everyMs === undefined) timers.delete(timer.id)
  else {
    const nextMs = timer.atMs + timer.everyMs
    timer.atMs = nextMs > Date.now() ? nextMs : Date.now() + timer.everyMs
    queue.push(timer)
  }
  rewind()
  turn.call = timer.call
  blame({ timer: timer.id })
  timer.run?.()
}

/** How many timers were set by a call, or by what followed from one. A constructor sets the others again. */
export function timersOfCalls(): number {
  return [...timers.values()].filter(({ call }) => call !== undefined).length
}

function add(run: unknown, delay: unknown, values: unknown[], repeats: boolean): number {
  checkStarted('a timer')
  if (typeof run !== 'function') throw new TypeError('a timer needs a function')
  // The clock stands still in a slice, so a timer never fires in the slice that set it.
  const delayMs = Math.max(1, Math.ceil(Number(delay)) || 0)
  const everyMs = repeats ? delayMs : undefined
  // An id that an upgrade has carried in a field must not be that of a new timer.
  lastId ||= Math.floor((1 + Math.random()) * 2 ** 48)
  const timer = { id: ++lastId, atMs: Date.now() + delayMs, everyMs, call: turn.call, run: () => run(...values) }
  timers.set(timer.id, timer)
  queue.push(timer)
  rewind()
  return timer.id
}

function rewind(): void {
  while (queue.length > 0 && queue.peek()?.run === undefined) queue.pop()
  host(WAKE, queue.peek()?.atMs ?? Number.POSITIVE_INFINITY)
}
