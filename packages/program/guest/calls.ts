// The requests that wait for their answer, and the call on whose behalf the present turn runs.
import { MAX_MESSAGE_BYTES } from '@dwcp/interface/internal'
import { type Failure, failureOf } from '../src/messages/failure.js'
import { logError, withoutSecrets } from './console.js'
import { ANSWER, BUSY, host, NOTE } from './host.js'
import { framesOf } from './stack.js'

/** A request that the node holds for us. */
export interface Held {
  /** Is -1 while the request is open and the node has no room to hold it, and undefined if nobody waits for the answer. */
  ticket: number | undefined
  /** The method that was called. */
  method: string
  /** Calls with the same route are likely to wait alike. It is the method, or the verb and the path of an HTTP request. */
  route: string
  isAnswered: boolean
  /** When the chain of calls began of which it is a part, if a class has made it. */
  chainMs?: number
  /** The named object that it has called. */
  object?: object
  /** Whether the caller of `fetch` can read a response in pieces. */
  takesPieces?: boolean
  /** About how much of the heap its response takes while that is read in pieces. */
  bodyBytes?: number
  /** What has to be done once it is answered. */
  afterAnswer?: (() => void)[]
  /** Takes the answer of a call that has come over a socket. */
  readonly onAnswer?: (head: string) => void
}

/** The named object whose code runs, and the call of it from which that code follows. */
export interface Owner {
  readonly name: string
  /** Is undefined while its constructor runs. */
  object: object | undefined
  readonly call: Held | undefined
}

/** Timers and effects remember the call that began them. If what follows from them has to be stopped, that call fails. */
export const turn: {
  call: Held | undefined
  /** The timer or the effect that began this turn, if no client's request did. */
  cause: { readonly timer: number } | { readonly effect: number } | undefined
  /** Is false while the top level of the user's code runs, in the builder. */
  hasStarted: boolean
  /** Whose code runs. Timers and effects remember it. */
  owner: Owner | undefined
  /** Whether the code of several objects has gone on in this turn, so that `owner` may be wrong. */
  isMixed: boolean
  /** Is set while a migration runs, with what it has tried to use and must not. */
  migration?: { used?: string } | undefined
} = { call: undefined, cause: undefined, hasStarted: false, owner: undefined, isMixed: false }

/** The objects that were deleted. Their code may still run for a while. */
export const forgotten: WeakSet<object> = new WeakSet()

export const isGone = (owner: Owner | undefined): boolean => owner?.object !== undefined && forgotten.has(owner.object)

/** Begins a turn, or a part of one, with the code of an object or of none. */
export function runAs(owner: Owner | undefined): void {
  turn.owner = owner
  turn.isMixed = false
}

/** Names the cause of this turn. The node hears of it too, since a slow built-in or a crash of the engine leaves no time to tell it. */
export function blame(cause: NonNullable<typeof turn.cause>): void {
  turn.cause = cause
  host(NOTE, JSON.stringify(cause))
}

/** An error of the runtime, which keeps its code on the way to the caller. */
export class Refusal extends Error {
  readonly failure: Failure

  constructor(code: Failure['code'], message: string, details: Failure['details'] = {}) {
    super(message)
    this.failure = { code, name: 'ProgramError', message, stack: '', details }
  }
}

/**
 * How far the program has made way for an upgrade. From stage 1 on, intervals and schedules pause. In stage 2, effects that no call
 * waits for stay in the outbox, and the next program sends them.
 */
export const drain = { stage: 0, unsentEffects: 0 }
/** The calls that have not been answered in their first turn. */
export const waiting: Set<Held> = new Set()

let underWay = 0

/** When the chain began that a call made now continues. An upgrade that waits for this program must not be kept waiting by its calls. */
export function chainStart(): number {
  if (drain.stage > 0) return 0
  return Math.min(Date.now(), (turn.call?.isAnswered === false ? turn.call.chainMs : undefined) ?? Number.POSITIVE_INFINITY)
}

/** Counts the calls and effects for which an upgrade has to wait. */
export function countUnderWay(change: number): void {
  underWay += change
  host(BUSY, underWay - (drain.stage > 1 ? drain.unsentEffects : 0))
}

export function answer(held: Held, head: string, body?: Uint8Array): void {
  if (held.isAnswered) return
  const { ticket } = held
  if (ticket !== undefined) {
    const lengthBytes = body === undefined ? host(ANSWER, ticket, head) : host(ANSWER, ticket, head, body.slice().buffer)
    if (lengthBytes > MAX_MESSAGE_BYTES) throw tooLong('the answer', lengthBytes)
  }
  held.isAnswered = true
  held.onAnswer?.(head)
  if (waiting.delete(held)) countUnderWay(-1)
  if (held.afterAnswer !== undefined) for (const run of held.afterAnswer.splice(0)) run()
}

export function afterAnswer(held: Held, run: () => void): void {
  held.afterAnswer ??= []
  held.afterAnswer.push(run)
}

export function refuse(held: Held, thrown: unknown): void {
  if (held.ticket === undefined) logError(`uncaught in ${held.method}:`, thrown)
  answer(held, `E${withoutSecrets(JSON.stringify(thrown instanceof Refusal ? thrown.failure : failureOf(thrown, framesOf(thrown))))}`)
}

/** Passes the result to `finish`, at once or when it has come. An error of either refuses the call. */
export function whenDone(held: Held, result: unknown, finish: (value: unknown) => unknown): void {
  if (typeof result !== 'object' || result === null || !('then' in result) || typeof result.then !== 'function') return void finish(result)
  if (!waiting.has(held)) countUnderWay(1)
  waiting.add(held)
  Promise.resolve(result)
    .then(finish)
    .catch((thrown: unknown) => refuse(held, thrown))
}

export function tooLong(what: string, lengthBytes: number): RangeError {
  return new RangeError(`${what} has ${lengthBytes} bytes, and ${MAX_MESSAGE_BYTES} are allowed; send it in parts`)
}

export function refuseInMigration(used: string): never {
  if (turn.migration !== undefined) turn.migration.used = used
  throw new Error(`it has used ${used}, and a migration has only the stored fields`)
}

export function checkStarted(what: string): void {
  if (turn.migration !== undefined) refuseInMigration(what)
  if (!turn.hasStarted)
    throw new Error(
      `${what} cannot be used at the top level, which runs when the program is built; use it in the constructor or in a method`,
    )
}
