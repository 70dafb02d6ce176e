// The runtime that the builder evaluates in the engine before the user's code. It sets up the globals, and takes the glue's events.
import { noteFilled } from './full-heap.js'
import './sort.js'
import './web/globals.js'
import { Feed } from '../src/feed.js'
import { checkStarted, turn } from './calls.js'
import { performance, startClock } from './clock.js'
import { console, logError, speaker, withoutSecrets } from './console.js'
import { env, envStatus, useEnv } from './env.js'
import { takeHiddenMembers } from './hidden-members.js'
import { FAIL, host, RANDOM, shared } from './host.js'
import { fetch, Request, Response } from './http.js'
import { addClasses, classes, forget, objectNamed } from './objects.js'
import { effects, numbering, program } from './outbox.js'
import { followPromises } from './promise-owners.js'
import { type Note, serveRequest } from './requests.js'
import { rewind } from './rewind.js'
import { schedule, schedules, unschedule } from './schedules.js'
import { isUpgrading } from './set-up.js'
import { disconnect } from './sockets/sessions.js'
import { errorText, framesOf, lastError } from './stack.js'
import { dropTimer, fireTimer, setInterval, setTimeout, takeStep } from './timers.js'
import { checkFields } from './upgrade/check-fields.js'
import { enter } from './upgrade/enter.js'
import { leave } from './upgrade/leave.js'
import { meet, meetRuntime, noteTried, tryClasses } from './upgrade/origins.js'
import { split } from './upgrade/split.js'
import { watchVariables } from './upgrade/variable-watch.js'
import { checkStartsOver } from './upgrade/variables-in.js'
import { meetVariables } from './upgrade/variables-out.js'
import { staticList } from './upgrade/work.js'

const REASONS = [
  'the program was stopped because it ran too long without waiting, as in an endless loop (maxSteps)',
  'the program was stopped because it is out of memory (maxHeapBytes)',
  'the program was stopped because it is out of memory (demand.memory, or maxMemoryBytes of its node)',
]

const clearTimer = (id: unknown): void => void dropTimer(id)
/** The builder puts the functions and weak collections of the heap here. */
const found: unknown[] = []
const rejected = new Map<unknown, unknown>()

Object.assign(globalThis, { console, fetch, Request, Response, setTimeout, setInterval, self: globalThis, global: globalThis })
Object.assign(globalThis, { clearTimeout: clearTimer, clearInterval: clearTimer })
Object.defineProperty(globalThis, 'performance', { value: performance, writable: true, configurable: true })
// The engine's own generator would have the same seed in every workload of a module.
Math.random = () => host(RANDOM)
Error.stackTraceLimit = 24
speaker.name = () => turn.owner?.name ?? ''

/** Traps with what `run` throws. */
const orTrap = (run: () => void) => () => {
  turn.call = turn.cause = undefined
  try {
    run()
  } catch (thrown) {
    host(
      FAIL,
      withoutSecrets(errorText(thrown))
        .replace(/^Error: /, '')
        .replaceAll('\0', ' '),
    )
  }
}

function start(): void {
  turn.hasStarted = true
  startClock()
  numbering.incarnation = crypto.randomUUID().replaceAll('-', '')
  if (!envStatus.isUsed) objectNamed('')
}

function stop(reason: number, error: unknown = lastError()): void {
  const message = REASONS[reason] ?? ''
  const stack = framesOf(error)
  const note: Note = { ...turn.cause, message, stack }
  host(FAIL, `${message}\n${stack}`.trimEnd() + (turn.cause === undefined ? '' : `\0${JSON.stringify(note)}`))
}

function logRejections(): void {
  for (const reason of rejected.values()) logError('unhandled rejection:', reason)
  rejected.clear()
}

/** In the order of the glue's events. */
const handlers: readonly ((...values: never[]) => unknown)[] = [
  orTrap(start),
  serveRequest,
  fireTimer,
  orTrap(leave),
  orTrap(enter),
  stop,
  (thrown: unknown) => logError('uncaught:', thrown),
  (promise: unknown, reason: unknown) => rejected.set(promise, reason),
  (promise: unknown) => rejected.delete(promise),
  logRejections,
  orTrap(rewind),
  orTrap(split),
  noteFilled,
  checkFields,
  takeStep,
]

Object.assign(shared, {
  api: { Feed, disconnect, effects, program, schedule, schedules, unschedule, isUpgrading },
  /** A bundle calls this only if it imports `forget`. */
  importForget() {
    followPromises()
    return forget
  },
  importEnv: useEnv,
  unusedEnv: () => env,
  entry: (event: number, first: never, second: never, third: never) => void handlers[event]?.(first, second, third),
  /** The user's bundle ends in a call of this. */
  serve(exported: object): void {
    addClasses(exported)
    takeHiddenMembers()
    if (!classes.has('default')) throw new Error('the file must have a class as its default export: write `export default class …`')
    Reflect.deleteProperty(globalThis, '$dwcp')
  },
  /** For the builder. */
  errorText,
  found,
  tryClasses() {
    turn.hasStarted = true
    return tryClasses()
  },
  noteTried,
  meetRuntime: (): void => meetRuntime(found.splice(0)),
  meet(): string {
    try {
      const { own = [], words = '' } = shared.declared ?? {}
      meet(found.splice(0))
      meetVariables(own)
      watchVariables(own, classes.get('default'))
      checkStartsOver(words)
      return ''
    } catch (error) {
      return errorText(error)
    }
  },
  acceptedChanges: () => JSON.stringify(staticList('acceptedChanges')),
  sleeps: () => String(Reflect.get(classes.get('default') ?? {}, 'sleeps') === true),
  /** The builder calls this when the top level asks for the time or for randomness. Libraries do that for harmless ends. */
  refusalOf(what: string): string {
    try {
      checkStarted(what)
    } catch (error) {
      if (what === 'crypto' || !/^.*node_modules\//.test(framesOf(error))) return errorText(error)
    }
    return ''
  },
})
