// The requests that wait for their answer, and the call on whose behalf the present turn runs.
import { type Failure, failureOf } from '../src/messages/failure.js'
import { MAX_MESSAGE_BYTES } from '../src/messages/values.js'
import { log } from './console.js'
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
}

/** Timers and effects remember the call that began them. If what follows from them has to be stopped, that call fails. */
export const turn: {
  call: Held | undefined
  /** The timer or the effect that began this turn, if no client's request did. */
  cause: { readonly timer: number } | { readonly effect: number } | undefined
  /** Is false while the top level of the user's code runs, in the builder. */
  hasStarted: boolean
} = { call: undefined, cause: undefined, hasStarted: false }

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
  if (waiting.delete(held)) countUnderWay(-1)
}

export function refuse(held: Held, thrown: unknown): void {
  if (held.ticket === undefined) log(`uncaught in ${held.method}:`, thrown)
  answer(held, `E${JSON.stringify(thrown instanceof Refusal ? thrown.failure : failureOf(thrown, framesOf(thrown)))}`)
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

export function checkStarted(what: string): void {
  if (!turn.hasStarted)
    throw new Error(
      `${what} cannot be used at the top level, which runs when the program is built; use it in the constructor or in a method`,
    )
}
