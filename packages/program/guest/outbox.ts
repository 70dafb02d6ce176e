// What the program wants done outside waits here until its result has come. The node asks for it with a request, so that an effect leaves
// the program as an answer does: only when the state that asked for it is durable.
import type { Failure } from '../src/messages/failure.js'
import { MAX_MESSAGE_BYTES, readValue, writeValue } from '../src/messages/values.js'
import { joinBytes, textOf, utf8 } from './bytes.js'
import { answer, blame, checkStarted, countUnderWay, type Held, tooLong, turn } from './calls.js'

/** What came back, in the form of an answer. */
export type Outcome = readonly [head: string, body: Uint8Array]

interface Effect {
  id: number
  readonly fields: string
  readonly body: Uint8Array
  readonly lengthBytes: number
  readonly call: Held | undefined
  readonly lane: number | undefined
  resolve(outcome: Outcome): void
}

/** The rest of an answer is for the incarnation and the brackets. */
const MAX_EFFECT_BYTES = MAX_MESSAGE_BYTES - 64
/** Is room for an effect's id and the length of its body. */
const NUMBERS_BYTES = 32
const ERRORS: Readonly<Record<string, ErrorConstructor>> = { TypeError, RangeError, SyntaxError }

/** Is carried through an upgrade, so that no key is used twice. */
export const numbering = { incarnation: '', lastId: 0, lastLane: 0 }
/** The arguments with which each stand-in for functions or for a workload was made. */
export const standIns: WeakMap<object, readonly string[]> = new WeakMap()

const outbox = new Map<number, Effect>()
const freeLanes: number[] = []
let poll: { readonly held: Held; readonly after: number } | undefined

/** Adds an effect. Its promise rejects with the error that the node reports, which gets the stack of this call. */
export async function perform(fields: object, body: Uint8Array, signal?: AbortSignal): Promise<Outcome> {
  checkStarted('an effect')
  signal?.throwIfAborted()
  const { stack } = new Error()
  const lane = 'workload' in fields ? (freeLanes.at(-1) ?? numbering.lastLane + 1) : undefined
  const text = JSON.stringify({ ...fields, lane })
  const lengthBytes = utf8(text).length + NUMBERS_BYTES + body.length
  if (lengthBytes > MAX_EFFECT_BYTES) throw tooLong('what is to be sent', lengthBytes + 64)
  if (lane !== undefined && freeLanes.pop() === undefined) numbering.lastLane = lane
  countUnderWay(1)
  queueMicrotask(servePoll)
  let abort = (): void => {}
  const outcome = await new Promise<Outcome>((resolve, reject) => {
    const effect = { id: ++numbering.lastId, fields: text, body, lengthBytes, call: turn.call, lane, resolve }
    outbox.set(effect.id, effect)
    abort = () => {
      dropEffect(effect.id)
      reject(signal?.reason)
    }
    signal?.addEventListener('abort', abort)
  })
  signal?.removeEventListener('abort', abort)
  if (!outcome[0].startsWith('E')) return outcome
  const { code, name: given, message, details }: Failure = JSON.parse(outcome[0].slice(1))
  // Libraries know a fetch that was refused or has failed by this name.
  const name = 'url' in fields && given === 'DwcpError' ? 'TypeError' : given
  const error = new (Object.hasOwn(ERRORS, name) ? (ERRORS[name] ?? Error) : Error)(message)
  Object.defineProperties(error, { name: { value: name, writable: true }, stack: { value: stack, writable: true } })
  throw Object.assign(error, code === 'ERR_PROGRAM_THREW' ? details['thrown'] : { code })
}

/** After an upgrade, what the new constructor has begun already comes after the former program's effects. */
export function continueNumbering(incarnation: string, lastId: number): void {
  const begun = [...outbox.values()]
  outbox.clear()
  Object.assign(numbering, { incarnation, lastId })
  for (const effect of begun) {
    effect.id = ++numbering.lastId
    outbox.set(effect.id, effect)
  }
}

export function pollEffects(held: Held, after: number): void {
  if (poll !== undefined) answer(poll.held, `X["${numbering.incarnation}",[]]`)
  poll = { held, after }
  servePoll()
}

/** Takes the first result of an effect, and ignores those of its repetitions. */
export function settleEffect(id: number, result: Uint8Array): void {
  const effect = outbox.get(id)
  if (effect === undefined) return
  turn.call = dropEffect(id)
  blame({ effect: id })
  const zero = result.indexOf(0)
  effect.resolve(zero < 0 ? [textOf(result), new Uint8Array(0)] : [textOf(result.subarray(0, zero)), result.slice(zero + 1)])
}

/** Returns the call that began the effect. */
export function dropEffect(id: number): Held | undefined {
  const effect = outbox.get(id)
  if (effect === undefined) return undefined
  outbox.delete(id)
  if (effect.lane !== undefined) freeLanes.push(effect.lane)
  countUnderWay(-1)
  return effect.call
}

export function effects(): object {
  return standIn([], (name, args) => perform({ kind: 'function', name }, utf8(writeValue(args))))
}

export function program(workload: unknown, object: unknown = ''): object {
  if (typeof workload !== 'string' || typeof object !== 'string')
    throw new TypeError('the names of a workload and of an object are strings')
  return standIn([workload, object], (method, args) => {
    return perform({ kind: 'call', workload, object }, utf8(writeValue([object, method, ...args]).replace(/^J/, 'P')))
  })
}

export class StandIn {
  declare private readonly brand: never
}

function standIn(madeWith: readonly string[], start: (name: string, args: unknown[]) => Promise<Outcome>): object {
  const method =
    (name: string) =>
    async (...args: unknown[]) => {
      const [head] = await start(name, args)
      if (!/^[JD]/.test(head)) throw new TypeError(`"${madeWith[0]}" does not answer as a class does`)
      return readValue(head)
    }
  // With `then` it would pass for a promise, and with `toJSON` a log line would call it.
  const isMethod = (name: string | symbol): name is string => typeof name === 'string' && name !== 'then' && name !== 'toJSON'
  const made = new Proxy(new StandIn(), { get: (_, name) => (isMethod(name) ? method(name) : undefined) })
  standIns.set(made, madeWith)
  return made
}

function servePoll(): void {
  if (poll === undefined || numbering.lastId <= poll.after) return
  const fresh: Effect[] = []
  let lengthBytes = 0
  for (const [id, effect] of outbox) {
    if (id <= poll.after) continue
    lengthBytes += effect.lengthBytes
    if (lengthBytes > MAX_EFFECT_BYTES) break
    fresh.push(effect)
  }
  if (fresh.length === 0) return
  answer(
    poll.held,
    `X["${numbering.incarnation}",[${fresh.map(({ id, body, fields }) => `[${id},${body.length},${fields}]`).join()}]]`,
    joinBytes(fresh.map(({ body }) => body)),
  )
  poll = undefined
}
