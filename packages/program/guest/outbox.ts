// What the program wants done outside waits here until its result has come. The node asks for it with a request, so that an effect leaves
// the program as an answer does: only when the state that asked for it is durable.
import { CLASS_REQUEST, EFFECT_NUMBERS_BYTES, MAX_EFFECTS_BYTES, MAX_MESSAGE_BYTES, noEffectsAnswer } from '@dwcp/interface/internal'
import type { Failure } from '../src/messages/failure.js'
import { withMembers } from '../src/messages/stand-in.js'
import { readValue, writeWithin } from '../src/messages/values.js'
import { joinBytes, textOf, utf8 } from './bytes.js'
import { calleeFrames, isToRepeat } from './call-results.js'
import { answer, blame, chainStart, checkStarted, countUnderWay, drain, type Held, type Owner, runAs, tooLong, turn } from './calls.js'
import { logError } from './console.js'
import { home, tellShard } from './home.js'
import { beginStep, resumeStep, type Step } from './set-up.js'

/** What came back, in the form of an answer. */
export type Outcome = readonly [head: string, body: Uint8Array]

/** What an upgrade carries of an effect. */
export interface Order {
  id: number
  /** JSON, without the lane. */
  readonly fields: string
  readonly body: Uint8Array
  lane: number | undefined
}

interface Effect extends Order {
  readonly lengthBytes: number
  readonly call: Held | undefined
  readonly owner?: Owner | undefined
  readonly step: Step | undefined
  /** Whether the node has been given it, or the effect that it continues. */
  isSent: boolean
  /** When it was begun. It is absent if an upgrade has carried it. */
  readonly begunMs?: number
  resolve(outcome: Outcome): void
}

const ERRORS: Readonly<Record<string, ErrorConstructor>> = { TypeError, RangeError, SyntaxError }

/** Is carried through an upgrade, so that no key is used twice. */
export const numbering = { incarnation: '', lastId: 0, lastLane: 0 }
/** The arguments with which each stand-in for functions or for a workload was made. */
export const standIns: WeakMap<object, readonly string[]> = new WeakMap()

/** The effects without a result, in the order of their ids. */
export const outbox: Map<number, Effect> = new Map()
const freeLanes: number[] = []
/** Whether the node's next poll may still name an id of the heap that this one has replaced. */
let isRewound = false
let poll: { readonly held: Held; readonly after: number } | undefined

/**
 * Adds an effect. Its promise rejects with the error that the node reports, which gets the stack of this call.
 *
 * @param continuesMs - When the effect began that this one continues. To an upgrade the two are one, so this one is never held back.
 */
export async function perform(fields: object, body: Uint8Array, signal?: AbortSignal, continuesMs?: number): Promise<Outcome> {
  checkStarted('an effect')
  signal?.throwIfAborted()
  const { stack } = new Error()
  const text = JSON.stringify(fields)
  const lengthBytes = lengthOf(text, body)
  if (lengthBytes > MAX_EFFECTS_BYTES) throw tooLong('what is to be sent', lengthBytes + 64)
  const lane = 'workload' in fields ? takeLane() : undefined
  const step = beginStep()
  queueMicrotask(servePoll)
  let abort = (): void => {}
  const outcome = await new Promise<Outcome>((resolve, reject) => {
    const { call, owner } = turn
    const id = ++numbering.lastId
    const begunMs = continuesMs ?? Date.now()
    const isSent = continuesMs !== undefined && !home.isOwn
    const effect = { id, fields: text, body, lengthBytes, call, owner, lane, step, isSent, begunMs, resolve }
    addEffect(effect)
    abort = () => {
      dropEffect(effect.id)
      reject(signal?.reason)
    }
    signal?.addEventListener('abort', abort)
  })
  signal?.removeEventListener('abort', abort)
  if (!outcome[0].startsWith('E')) return outcome
  const failure: Failure = JSON.parse(outcome[0].slice(1))
  const { code, name: given, message, details } = failure
  // Libraries know a fetch that was refused or has failed by this name.
  const name = 'url' in fields && given === 'DwcpError' ? 'TypeError' : given
  const error = new (Object.hasOwn(ERRORS, name) ? (ERRORS[name] ?? Error) : Error)(message)
  Object.defineProperties(error, {
    name: { value: name, writable: true },
    stack: { value: calleeFrames(failure, fields) + stack, writable: true },
  })
  throw Object.assign(error, code === 'ERR_PROGRAM_THREW' ? details['thrown'] : { code })
}

/**
 * Takes over the former program's numbers, and its effects without a result. Those keep their keys, and nobody waits for them. What the
 * new constructor has begun already comes after them.
 */
export function continueNumbering(incarnation: string, lastId: number, carried: readonly Order[]): void {
  const begun = [...outbox.values()]
  for (const { id } of begun) dropEffect(id)
  const lanes = new Set(carried.map(({ lane }) => lane ?? 0))
  Object.assign(numbering, { incarnation, lastId, lastLane: [...lanes].reduce((one, other) => Math.max(one, other), 0) })
  freeLanes.length = 0
  for (let lane = numbering.lastLane; lane > 0; lane--) if (!lanes.has(lane)) freeLanes.push(lane)
  for (const { id, fields, body, lane } of carried) {
    const lengthBytes = lengthOf(fields, body)
    // The shard of an object still has its effects.
    addEffect({ id, fields, body, lane, lengthBytes, call: undefined, step: undefined, isSent: home.isOwn, resolve: logFailure })
  }
  for (const effect of begun) addEffect(Object.assign(effect, { id: ++numbering.lastId, lane: effect.lane && takeLane() }))
}

/** Lets the effects of a rewound heap count on from `lastId`. Those that it had begun keep their keys, and are sent again. */
export function skipNumbers(lastId: number): void {
  numbering.lastId = Math.max(numbering.lastId, lastId)
  if (poll !== undefined) answer(poll.held, noEffectsAnswer(numbering.incarnation))
  poll = undefined
  isRewound = true
}

function logFailure([head]: Outcome): void {
  if (head.startsWith('E')) logError(`an effect from before the upgrade has failed: ${JSON.parse(head.slice(1)).message}`)
}

export function pollEffects(held: Held, after: number): void {
  if (poll !== undefined) answer(poll.held, noEffectsAnswer(numbering.incarnation))
  poll = { held, after: isRewound ? 0 : after }
  isRewound = false
  servePoll()
}

/** Takes the first result of an effect, and ignores those of its repetitions. */
export function settleEffect(id: number, result: Uint8Array): void {
  const effect = outbox.get(id)
  if (effect === undefined) return
  turn.call = dropEffect(id)
  if (effect.lane !== undefined && isToRepeat(effect, result)) {
    addEffect(Object.assign(effect, { id: ++numbering.lastId, lane: takeLane(), isSent: false }))
    return servePoll()
  }
  runAs(effect.owner)
  blame({ effect: id })
  const zero = result.indexOf(0)
  const outcome: Outcome = zero < 0 ? [textOf(result), new Uint8Array(0)] : [textOf(result.subarray(0, zero)), result.slice(zero + 1)]
  resumeStep(effect.step, () => effect.resolve(outcome))
}

/** Returns the call that began the effect. */
export function dropEffect(id: number): Held | undefined {
  const effect = outbox.get(id)
  if (effect === undefined) return undefined
  outbox.delete(id)
  if (effect.lane !== undefined) freeLanes.push(effect.lane)
  if (!effect.isSent) drain.unsentEffects--
  countUnderWay(-1)
  return effect.call
}

export function effects(): object {
  return standIn([], (name, args) => perform({ kind: 'function', name }, utf8(writeWithin(args, MAX_MESSAGE_BYTES))))
}

export function program(workload: unknown, object: unknown = ''): object {
  if (typeof workload !== 'string' || typeof object !== 'string')
    throw new TypeError('the names of a workload and of an object are strings')
  return standIn([workload, object], (method, args) => {
    const call = writeWithin([object, method, ...args], MAX_MESSAGE_BYTES).replace(/^J/, CLASS_REQUEST.plainCall)
    return perform({ kind: 'call', workload, object }, utf8(`${call}\0${chainStart()}`))
  })
}

export class StandIn {
  declare protected readonly brand: never
}

function standIn(madeWith: readonly string[], start: (name: string, args: unknown[]) => Promise<Outcome>): object {
  const method =
    (name: string) =>
    async (...args: unknown[]) => {
      const [head] = await start(name, args)
      if (!/^[JD]/.test(head)) throw new TypeError(`"${madeWith[0]}" does not answer as a class does`)
      return readValue(head)
    }
  const made = withMembers(new StandIn(), method)
  standIns.set(made, madeWith)
  return made
}

function addEffect(effect: Effect): void {
  outbox.set(effect.id, effect)
  if (!effect.isSent) drain.unsentEffects++
  countUnderWay(1)
}

function takeLane(): number {
  return freeLanes.pop() ?? ++numbering.lastLane
}

function lengthOf(fields: string, body: Uint8Array): number {
  return utf8(fields).length + EFFECT_NUMBERS_BYTES + body.length
}

/** The node asks for what follows the last id that it has got, so only the end of the outbox can be held back for an upgrade. */
function lastIdToSend(): number {
  if (drain.stage < 2) return numbering.lastId
  return [...outbox.values()].findLast(({ isSent, call }) => isSent || call?.isAnswered === false)?.id ?? 0
}

/** Gives the node the effects that it has asked for, if there are any. */
export function servePoll(): void {
  if (home.isOwn) return giveToShard()
  const lastId = poll === undefined ? 0 : lastIdToSend()
  if (poll === undefined || lastId <= poll.after) return
  const fresh: Effect[] = []
  let lengthBytes = 0
  for (const [id, effect] of outbox) {
    if (id <= poll.after) continue
    lengthBytes += effect.lengthBytes
    if (id > lastId || lengthBytes > MAX_EFFECTS_BYTES) break
    fresh.push(effect)
    if (!effect.isSent) drain.unsentEffects--
    effect.isSent = true
  }
  if (fresh.length === 0) return
  countUnderWay(0)
  const heads = fresh.map(({ id, body, fields, lane }) => `[${id},${body.length},${lane ? `{"lane":${lane},${fields.slice(1)}` : fields}]`)
  answer(poll.held, `X["${numbering.incarnation}",[${heads.join()}]]`, joinBytes(fresh.map(({ body }) => body)))
  poll = undefined
}

/** The shard keeps an effect until its result has come, so that the object can sleep meanwhile. */
function giveToShard(): void {
  for (const effect of outbox.values()) {
    if (effect.isSent) continue
    effect.isSent = true
    drain.unsentEffects--
    tellShard(['effect', effect.id, effect.lane !== undefined, JSON.parse(effect.fields)], effect.body)
  }
}
