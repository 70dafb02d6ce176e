import { decodeBounded } from '@dwcp/interface/internal'
import { decode, encode } from '@msgpack/msgpack'
import { invalidState } from '../errors.js'
import { SECRET_KEY_BYTES, type SecretRandomState } from '../secret-random.js'
import type { RandomState } from '../seeded-random.js'
import {
  ANSWERS_PER_CLIENT,
  type Answer,
  type HeldRequests,
  type MailboxLimits,
  type MailboxState,
  maxHeld,
  TICKETS,
  type WorkloadRequest,
} from './client-requests.js'
import { type ForgottenState, GENERATION_CLIENTS, type Generation } from './forgotten-clients.js'
import { KEY_BATCH_BYTES, type KeyBatch, MAX_KEY_BATCHES } from './used-keys.js'

/** The state of a workload that is not in its memory. */
export interface HostState {
  /** Whether the start function and `init` have run. */
  readonly begun: boolean
  readonly finished: boolean
  readonly memoryPages: number
  /** Mutable globals in the order of their index, as raw bits: 32 or 64 of them. */
  readonly globals: readonly (number | bigint)[]
  /** The program's clock in the last slice. */
  readonly nowMs: number
  /** How far that clock is ahead of the program's time of day. */
  readonly leadMs: number
  /** How much time has passed since then on the program's clock. */
  readonly sinceMs: number
  /** When the program wants to run again, on its own clock. If undefined, it runs at the next tick. */
  readonly wakeMs: number | undefined
  /** Whether the last slice left more to do. */
  readonly more: boolean
  readonly seed: number
  readonly random: RandomState
  readonly slices: number
  readonly budget: number
  readonly inputDigest: Uint8Array
  readonly mailbox: MailboxState
  /** Only for a module that imports `random_get`. */
  readonly secret?: SecretRandomState
}

const VERSION = 1
/** Has the lead as its next field. 3.4.0 refuses it, and would otherwise run the program at a wrong time. */
const VERSION_WITH_LEAD = 2
export const INPUT_DIGEST_BYTES = 16
export const MAX_CLIENT_NAME_BYTES = 256
const MAX_GLOBALS = 100_000

export function encodeHostState(state: HostState): Uint8Array {
  const { mailbox, secret } = state
  const { forgotten, held, olderAnswers = [], usedKeys = [] } = mailbox
  const later = [
    olderAnswers.map(requestFields),
    held ? [held.nextTicket, held.requests.map(([ticket, { client, sequence }]) => [ticket, client, sequence])] : [],
    secret ? [secret.key, secret.position] : [],
    usedKeys,
    forgotten ? [forgotten.recent, forgotten.older, ...forgotten.fullMs] : [],
  ]
  // A state that needs none of these fields has the bytes that former versions gave it.
  while (later.at(-1)?.length === 0) later.pop()
  return encode(
    [
      ...(state.leadMs === 0 ? [VERSION] : [VERSION_WITH_LEAD, state.leadMs]),
      state.begun,
      state.finished,
      state.memoryPages,
      state.globals,
      state.nowMs,
      state.sinceMs,
      state.wakeMs ?? null,
      state.more,
      state.seed,
      state.random,
      state.slices,
      state.budget,
      state.inputDigest,
      mailbox.arrivals.map(requestFields),
      mailbox.queue.map(requestFields),
      mailbox.open === undefined ? [] : [requestFields(mailbox.open)],
      mailbox.answers.map(requestFields),
      ...later,
    ],
    { useBigInt64: true, forceIntegerToFloat: false },
  )
}

/** Decodes the host state that another node has sent, and checks every field. Throws `ERR_MIGRATION_STATE_INVALID`. */
export function decodeHostState(bytes: Uint8Array, limits: MailboxLimits): HostState {
  const fields = new Fields(parse(bytes, limits), 'host state')
  const version = fields.number()
  if (version !== VERSION && version !== VERSION_WITH_LEAD) throw invalidState('a host state of another version')
  const state = {
    leadMs: version === VERSION ? 0 : fields.integer(Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER),
    begun: fields.boolean(),
    finished: fields.boolean(),
    memoryPages: fields.integer(65_536),
    globals: fields.list(MAX_GLOBALS).map(globalBits),
    nowMs: fields.duration(),
    sinceMs: fields.duration(),
    wakeMs: fields.optionalTime(),
    more: fields.boolean(),
    seed: fields.integer(Number.MAX_SAFE_INTEGER),
    random: randomState(fields.list(4)),
    slices: fields.integer(Number.MAX_SAFE_INTEGER),
    budget: Math.max(1, fields.integer(2 ** 31 - 1)),
    inputDigest: fields.bytes(INPUT_DIGEST_BYTES, INPUT_DIGEST_BYTES),
    mailbox: readMailbox(fields, limits),
    ...readSecret(fields.optionalGroup('random stream')),
  }
  const usedKeys = fields.isAtEnd ? [] : fields.list(MAX_KEY_BATCHES).map(readKeyBatch)
  const forgotten = fields.isAtEnd ? undefined : readForgotten(new Fields(fields.list(4), 'list of forgotten clients'))
  return { ...state, mailbox: { ...state.mailbox, ...(usedKeys.length > 0 && { usedKeys }), ...(forgotten && { forgotten }) } }
}

function readForgotten(fields: Fields): ForgottenState {
  const generation = (): Generation => {
    const lists = new Fields(fields.list(2), 'generation of clients')
    const hashes = lists.integers(GENERATION_CLIENTS)
    const sequences = lists.integers(GENERATION_CLIENTS)
    if (hashes.length !== sequences.length) throw invalidState('forgotten clients that do not match their sequences')
    return [hashes, sequences]
  }
  return { recent: generation(), older: generation(), fullMs: [fields.duration(), fields.duration()] }
}

function readKeyBatch(item: unknown): KeyBatch {
  const fields = new Fields(item, 'batch of keys')
  return [fields.duration(), fields.bytes(1, KEY_BATCH_BYTES)]
}

function readSecret(fields: Fields | undefined): Pick<HostState, 'secret'> {
  if (fields === undefined) return {}
  return { secret: { key: fields.bytes(SECRET_KEY_BYTES, SECRET_KEY_BYTES), position: fields.integer(Number.MAX_SAFE_INTEGER) } }
}

function readHeld(fields: Fields, limits: MailboxLimits): HeldRequests {
  const nextTicket = fields.integer(TICKETS - 1)
  const requests = fields.list(maxHeld(limits)).map((item) => {
    const held = new Fields(item, 'held request')
    const ticket = held.integer(TICKETS - 1)
    const client = held.text(MAX_CLIENT_NAME_BYTES)
    return [ticket, { client, sequence: held.integer(Number.MAX_SAFE_INTEGER), payload: new Uint8Array(0) }] as const
  })
  if (new Map(requests).size !== requests.length) throw invalidState('two held requests with one ticket')
  return { nextTicket, requests }
}

function readMailbox(fields: Fields, limits: MailboxLimits): MailboxState {
  const letters = (most: number, mostBytes: number): WorkloadRequest[] => fields.list(most).map((item) => readRequest(item, mostBytes))
  const arrivals = letters(limits.maxClients, limits.maxRequestBytes)
  const queue = letters(limits.maxClients, limits.maxRequestBytes)
  const [open] = letters(1, limits.maxRequestBytes)
  const answers: readonly Answer[] = letters(limits.maxClients, limits.maxReplyBytes)
  const olderAnswers = fields.isAtEnd ? [] : letters(ANSWERS_PER_CLIENT * limits.maxClients, limits.maxReplyBytes)
  const waiting = [...arrivals, ...queue, ...(open === undefined ? [] : [open])]
  const heldFields = fields.optionalGroup('list of held requests')
  const held = heldFields && readHeld(heldFields, limits)
  const unanswered = [...waiting, ...(held?.requests ?? []).map(([, request]) => request)]
  if (new Set(unanswered.map(({ client }) => client)).size !== unanswered.length) throw invalidState('two requests of one client at a time')
  if (total(waiting) > limits.maxMailboxBytes || total(answers) + total(olderAnswers) > limits.maxMailboxBytes) {
    throw invalidState(`more than ${limits.maxMailboxBytes} bytes of requests or of answers (maxMailboxBytes)`)
  }
  if (waiting.length > limits.maxClients) throw invalidState(`${waiting.length} clients wait, ${limits.maxClients} are allowed`)
  return { arrivals, queue, open, answers, ...(olderAnswers.length > 0 && { olderAnswers }), ...(held && { held }) }
}

function total(letters: readonly WorkloadRequest[]): number {
  return letters.reduce((sum, { payload }) => sum + payload.length, 0)
}

function requestFields({ client, sequence, payload }: WorkloadRequest): readonly unknown[] {
  return [client, sequence, payload]
}

function readRequest(item: unknown, mostBytes: number): WorkloadRequest {
  const fields = new Fields(item, 'request')
  return {
    client: fields.text(MAX_CLIENT_NAME_BYTES),
    sequence: fields.integer(Number.MAX_SAFE_INTEGER),
    payload: fields.bytes(0, mostBytes),
  }
}

function globalBits(value: unknown): number | bigint {
  if (typeof value === 'bigint' || (typeof value === 'number' && Number.isInteger(value))) return value
  throw invalidState('a global that is not an integer')
}

function randomState(words: readonly unknown[]): RandomState {
  const [a, b, c, d] = words.map((word) => (typeof word === 'bigint' ? Number(word) : word))
  if (typeof a !== 'number' || typeof b !== 'number' || typeof c !== 'number' || typeof d !== 'number')
    throw invalidState('a generator without state')
  if ((a | b | c | d) === 0) throw invalidState('a generator whose state is all zero')
  return [a >>> 0, b >>> 0, c >>> 0, d >>> 0]
}

function parse(bytes: Uint8Array, limits: MailboxLimits): unknown {
  const options = {
    useBigInt64: true,
    maxStrLength: MAX_CLIENT_NAME_BYTES,
    maxBinLength: Math.max(limits.maxRequestBytes, limits.maxReplyBytes, KEY_BATCH_BYTES),
    maxArrayLength: Math.max(MAX_GLOBALS, ANSWERS_PER_CLIENT * limits.maxClients),
    maxMapLength: 0,
    maxExtLength: 0,
  }
  return decodeBounded(bytes, (whole) => decode(whole, options))
}

/** Reads the items of a list one after the other, each with its type and bounds. */
class Fields {
  readonly #items: readonly unknown[]
  readonly #what: string
  #next = 0

  constructor(items: unknown, what: string) {
    if (!Array.isArray(items)) throw invalidState(`a ${what} that is no list`)
    this.#items = items
    this.#what = what
  }

  get isAtEnd(): boolean {
    return this.#next >= this.#items.length
  }

  boolean(): boolean {
    const value = this.#take()
    return typeof value === 'boolean' ? value : this.#refuse('a truth value')
  }

  number(): number {
    const value = this.#take()
    if (typeof value === 'bigint') return Number(value)
    return typeof value === 'number' ? value : this.#refuse('a number')
  }

  integer(most: number, least = 0): number {
    const value = this.number()
    return Number.isInteger(value) && value >= least && value <= most ? value : this.#refuse(`an integer from ${least} to ${most}`)
  }

  integers(most: number): readonly number[] {
    const list = this.list(most)
    const items = new Fields(list, this.#what)
    return list.map(() => items.integer(Number.MAX_SAFE_INTEGER))
  }

  duration(): number {
    const value = this.number()
    return Number.isFinite(value) && value >= 0 ? value : this.#refuse('a duration')
  }

  optionalTime(): number | undefined {
    if (this.#items[this.#next] === null) {
      this.#next++
      return undefined
    }
    const value = this.number()
    return Number.isNaN(value) ? this.#refuse('a time') : value
  }

  bytes(least: number, most: number): Uint8Array {
    const value = this.#take()
    if (!(value instanceof Uint8Array) || value.length < least || value.length > most) return this.#refuse(`${least} to ${most} bytes`)
    // This is a copy, so that a stored value neither keeps the whole message in memory nor is transferred with it.
    return value.slice()
  }

  text(most: number): string {
    const value = this.#take()
    return typeof value === 'string' && value.length <= most ? value : this.#refuse(`a text of at most ${most} characters`)
  }

  list(most: number): readonly unknown[] {
    const value = this.#take()
    return Array.isArray(value) && value.length <= most ? value : this.#refuse(`a list of at most ${most}`)
  }

  /** Two fields that belong together. They are absent if their list is empty or missing. */
  optionalGroup(what: string): Fields | undefined {
    const items = this.isAtEnd ? [] : this.list(2)
    return items.length === 0 ? undefined : new Fields(items, what)
  }

  #take(): unknown {
    return this.#items[this.#next++]
  }

  #refuse(expected: string): never {
    throw invalidState(`field ${this.#next} of the ${this.#what} is not ${expected}`)
  }
}
