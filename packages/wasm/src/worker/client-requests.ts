import type { DwcpError } from '@dwcp/interface'
import { type WasmErrorCode, wasmError } from '../errors.js'
import { NODE_REQUEST_BYTE, NOTICE_CLIENT } from '../module/class-module.js'
import { ForgottenClients, type ForgottenState } from './forgotten-clients.js'
import { clientOfLane } from './lanes.js'
import { isKey, type KeyBatch, UsedKeys } from './used-keys.js'

/** One request of one client. `sequence` grows with each new request, and stays the same when a request is repeated. */
export interface WorkloadRequest {
  readonly client: string
  readonly sequence: number
  readonly payload: Uint8Array
  /** On a lane: the sequence of an earlier request of the same client, on any lane, that must have been accepted before this one. */
  readonly after?: number
  /** Whether an earlier send of it may have been accepted. It is then refused if the workload can no longer tell. */
  readonly isRepeated?: boolean
}

/** The last answer of a program to a client. */
export interface Answer {
  readonly client: string
  readonly sequence: number
  readonly payload: Uint8Array
}

export interface MailboxLimits {
  /** How many requests may wait, and of how many clients the last answers are kept. */
  readonly maxClients: number
  readonly maxRequestBytes: number
  readonly maxReplyBytes: number
  /** How many bytes the waiting requests may have together, and how many the kept answers. */
  readonly maxMailboxBytes: number
}

/** The requests and answers that move with the workload. */
export interface MailboxState {
  /** Requests that were accepted and that no slice has seen yet. */
  readonly arrivals: readonly WorkloadRequest[]
  readonly queue: readonly WorkloadRequest[]
  /** The request that the program has received and not answered yet. */
  readonly open: WorkloadRequest | undefined
  /** The last answer of each client or lane, oldest first. */
  readonly answers: readonly Answer[]
  /** The answers before the last `maxClients`. They are apart, since former versions refuse a longer list. */
  readonly olderAnswers?: readonly Answer[]
  /** Absent until the program holds its first request. */
  readonly held?: HeldRequests
  /** Absent until a call with an idempotency key is answered. */
  readonly usedKeys?: readonly KeyBatch[]
  /** Absent until an answer is forgotten. */
  readonly forgotten?: ForgottenState | undefined
}

/** The requests that the program has put aside, without their payloads. */
export interface HeldRequests {
  readonly nextTicket: number
  readonly requests: readonly (readonly [ticket: number, request: WorkloadRequest])[]
}

/** The lanes of all clients together keep at most `maxClients` times this many answers, which bounds what a move has to carry. */
export const ANSWERS_PER_CLIENT = 8

export const TICKETS: number = 2 ** 31
const HELD_PER_CLIENT = 4
/** Room for the requests of the node itself, which clients must not crowd out: held calls may be waiting for them. */
const HELD_FOR_NODE = 16

/** How many requests a program can hold. They do not count as waiting, or they would keep out the request that they wait for. */
export const maxHeld = ({ maxClients }: MailboxLimits): number => HELD_PER_CLIENT * maxClients + HELD_FOR_NODE

const NOTHING = new Uint8Array(0)
/** The most bytes that the numbers of a request take in a record. */
const REQUEST_HEAD_BYTES = 16

/**
 * Delivers each request once, however often it is sent and wherever the workload has moved meanwhile.
 *
 * arrivals ──slice──▶ queue ──receive──▶ open ──reply──▶ answers (one per client or lane)
 *                                      └──hold──▶ held ──answer──▶ answers
 *
 * Only slices change all but the first, so a recording of the slices' inputs reproduces them exactly. That is why the oldest answer is
 * dropped first, and not the one that was asked for least recently: a repeated request is not an input of the program.
 */
export class ClientRequests {
  readonly limits: MailboxLimits
  readonly #arrivals: WorkloadRequest[] = []
  readonly #queue: WorkloadRequest[] = []
  readonly #waiting = new Map<string, number>()
  readonly #answers = new Map<string, Answer>()
  /** The clients of which a request or an answer is here. */
  readonly #clients = new Map<string, { highestSequence: number; waiting: number; answers: number }>()
  /** How many of them have an answer. */
  #answeredClients = 0
  readonly #held = new Map<number, WorkloadRequest>()
  readonly #heldClients = new Set<string>()
  readonly #usedKeys: UsedKeys
  readonly #forgotten: ForgottenClients
  #nextTicket: number | undefined
  #open: WorkloadRequest | undefined
  #waitingBytes = 0
  #answerBytes = 0

  constructor(limits: MailboxLimits, state?: MailboxState) {
    this.limits = limits
    this.#usedKeys = new UsedKeys(state?.usedKeys)
    this.#forgotten = new ForgottenClients(state?.forgotten)
    if (state === undefined) return
    for (const answer of [...(state.olderAnswers ?? []), ...state.answers]) this.#keep(answer)
    this.#queue.push(...state.queue)
    this.#arrivals.push(...state.arrivals)
    this.#open = state.open
    this.#nextTicket = state.held?.nextTicket
    for (const [ticket, request] of state.held?.requests ?? []) this.#putAside(ticket, request)
    for (const request of this.#unanswered()) this.#beginWaiting(request)
  }

  /**
   * @returns the answer if it is known, else undefined: it will come from {@link ClientRequests.reply}.
   * @throws `ERR_WORKLOAD_STALE_REQUEST`, `ERR_WORKLOAD_BUSY` or `ERR_WORKLOAD_LIMIT`.
   */
  accept(request: WorkloadRequest): Uint8Array | undefined {
    const { client, sequence } = request
    const known = this.known(request)
    if (known !== undefined) return known
    const answer = this.#answers.get(client)
    if (answer !== undefined && sequence < answer.sequence) throw stale(request, answer.sequence)
    const waiting = this.#waiting.get(client)
    if (waiting !== undefined && sequence < waiting) throw stale(request, waiting)
    if (waiting === sequence) return undefined
    if (waiting !== undefined) {
      throw wasmError('ERR_WORKLOAD_BUSY', `client "${client}" still waits for request ${waiting}; ask ${sequence} after its answer`, {
        client,
        waiting,
      })
    }
    this.#checkOrder(request)
    this.#usedKeys.requireNew(client)
    // An answer to this request would have replaced the earlier one of its lane.
    if (answer === undefined && !isKey(client)) this.#checkForgotten(request)
    if (this.waiting - this.#held.size >= this.limits.maxClients) {
      throw wasmError('ERR_WORKLOAD_BUSY', `${this.waiting - this.#held.size} requests are waiting already; ask again later`, {
        maxClients: this.limits.maxClients,
      })
    }
    if (request.payload.length > this.limits.maxRequestBytes) {
      throw wasmError(
        'ERR_WORKLOAD_LIMIT',
        `a request of ${request.payload.length} bytes; ${this.limits.maxRequestBytes} are allowed (maxRequestBytes)`,
      )
    }
    if (this.#waitingBytes + request.payload.length > this.limits.maxMailboxBytes) {
      throw wasmError('ERR_WORKLOAD_BUSY', `requests of ${this.#waitingBytes} bytes are waiting already; ask again later`, {
        maxMailboxBytes: this.limits.maxMailboxBytes,
      })
    }
    this.acceptRecorded(request)
    return undefined
  }

  /** Accepts a request that was accepted in the first run, whatever the node of that run remembered of its client. */
  acceptRecorded({ client, sequence, payload }: WorkloadRequest): void {
    if (this.#waiting.get(client) === sequence) return
    const request = { client, sequence, payload }
    this.#beginWaiting(request)
    this.#arrivals.push(request)
  }

  /** Returns the answer to `request`, if it is the client's last one. */
  known({ client, sequence }: WorkloadRequest): Uint8Array | undefined {
    const answer = this.#answers.get(client)
    return answer?.sequence === sequence ? answer.payload : undefined
  }

  isWaiting({ client, sequence }: WorkloadRequest): boolean {
    return this.#waiting.get(client) === sequence
  }

  holdsRequestOf(client: string): boolean {
    return this.#heldClients.has(client)
  }

  /** The request that the program has received, and neither answered nor held. */
  get open(): WorkloadRequest | undefined {
    return this.#open
  }

  /** The number of requests that were accepted and not answered yet. */
  get waiting(): number {
    return this.#waiting.size
  }

  get hasArrivals(): boolean {
    return this.#arrivals.length > 0
  }

  /** The number of requests that a slice has seen and the program has not received. */
  get unreceived(): number {
    return this.#queue.length
  }

  /** Makes the requests that have arrived visible to the slice that begins now: the first one, and more up to `maxBytes`. */
  admit(maxBytes: number = Number.POSITIVE_INFINITY): readonly WorkloadRequest[] {
    let bytes = 0
    const over = this.#arrivals.findIndex(({ client, payload }) => {
      bytes += REQUEST_HEAD_BYTES + 3 * client.length + payload.length
      return bytes > maxBytes
    })
    const admitted = this.#arrivals.splice(0, over < 0 ? this.#arrivals.length : Math.max(1, over))
    // A class must learn of its trap before it runs into it again.
    for (const request of admitted) this.#queue[request.client.startsWith(NOTICE_CLIENT) ? 'unshift' : 'push'](request)
    return admitted
  }

  /** Returns the length of the next request in bytes, or undefined if there is none. */
  peek(): number | undefined {
    return this.#queue[0]?.payload.length
  }

  /**
   * Gives the next request to the program. If the one before it is still open, it gets an empty answer: a program that skips a request
   * must not block its client.
   */
  receive(): { readonly payload: Uint8Array; readonly abandoned: Answer | undefined } | undefined {
    const next = this.#queue.shift()
    if (next === undefined) return undefined
    const abandoned = this.reply(NOTHING)
    this.#open = next
    return { payload: next.payload, abandoned }
  }

  /** Answers the open request. @returns undefined if none is open. */
  reply(payload: Uint8Array): Answer | undefined {
    const open = this.#open
    this.#open = undefined
    return open && this.#settle(open, payload)
  }

  /** Puts the open request aside. @returns its ticket, or -1 if none is open or there is no room. */
  hold(): number {
    const open = this.#open
    if (open === undefined) return -1
    if (this.#held.size >= maxHeld(this.limits) - (open.payload[0] === NODE_REQUEST_BYTE ? 0 : HELD_FOR_NODE)) return -1
    let ticket = this.#nextTicket ?? 0
    while (this.#held.has(ticket)) ticket = (ticket + 1) % TICKETS
    this.#nextTicket = (ticket + 1) % TICKETS
    this.#putAside(ticket, { ...open, payload: NOTHING })
    this.#waitingBytes -= open.payload.length
    this.#open = undefined
    return ticket
  }

  /** Answers a held request. @returns undefined if none has this ticket. */
  answer(ticket: number, payload: Uint8Array): Answer | undefined {
    const held = this.#held.get(ticket)
    if (held === undefined) return undefined
    this.#held.delete(ticket)
    this.#heldClients.delete(held.client)
    return this.#settle(held, payload)
  }

  /** Answers all held requests with zero bytes, since the program that knew their tickets is gone. */
  dropHeld(nextTicket?: number): void {
    for (const ticket of this.#held.keys()) this.answer(ticket, NOTHING)
    this.#nextTicket = nextTicket
  }

  #putAside(ticket: number, request: WorkloadRequest): void {
    this.#held.set(ticket, request)
    this.#heldClients.add(request.client)
  }

  #settle(request: WorkloadRequest, payload: Uint8Array): Answer {
    const answer = { client: request.client, sequence: request.sequence, payload }
    this.#keep(answer)
    this.#usedKeys.add(answer.client)
    this.#endWaiting(request)
    const { maxClients, maxMailboxBytes } = this.limits
    while (
      this.#answers.size > 1 &&
      (this.#answeredClients > maxClients || this.#answers.size > ANSWERS_PER_CLIENT * maxClients || this.#answerBytes > maxMailboxBytes)
    ) {
      const [oldest] = this.#answers.values()
      if (oldest === undefined) break
      this.#forget(oldest)
      if (!isKey(oldest.client)) this.#forgotten.add(clientOfLane(oldest.client), oldest.sequence)
    }
    return answer
  }

  /** Removes requests that a slice has seen and that are neither answered nor held, and returns them. */
  withdraw(isChosen: (request: WorkloadRequest) => boolean = () => true): readonly WorkloadRequest[] {
    const seen = [...(this.#open === undefined ? [] : [this.#open]), ...this.#queue].filter(isChosen)
    if (seen[0] === this.#open) this.#open = undefined
    this.#queue.push(...this.#queue.splice(0).filter((request) => !isChosen(request)))
    for (const request of seen) this.#endWaiting(request)
    return seen
  }

  state(): MailboxState {
    const answers = [...this.#answers.values()]
    const olderAnswers = answers.splice(0, Math.max(0, answers.length - this.limits.maxClients))
    const usedKeys = this.#usedKeys.state()
    const forgotten = this.#forgotten.state()
    return {
      arrivals: [...this.#arrivals],
      queue: [...this.#queue],
      open: this.#open,
      answers,
      ...(olderAnswers.length > 0 && { olderAnswers }),
      ...(usedKeys.length > 0 && { usedKeys }),
      ...(forgotten && { forgotten }),
      ...(this.#nextTicket !== undefined && { held: { nextTicket: this.#nextTicket, requests: [...this.#held] } }),
    }
  }

  /** The requests of one client begin in the order of their sequences, so one that is not above the highest has had its turn. */
  #checkOrder(request: WorkloadRequest): void {
    const { client, sequence, after = -1 } = request
    const owner = clientOfLane(client)
    const highest = (owner === client ? undefined : this.#clients.get(owner)?.highestSequence) ?? -1
    if (sequence <= highest) throw stale(request, highest)
    if (after > highest)
      throw wasmError('ERR_WORKLOAD_BUSY', `request ${after} of "${client}" has not arrived; ask again after it`, { after })
  }

  #checkForgotten(request: WorkloadRequest): void {
    const highest = this.#forgotten.highestOf(clientOfLane(request.client))
    if (request.sequence <= highest) throw stale(request, highest)
    if (request.isRepeated && this.#forgotten.isOverrun) {
      const message = 'the request may have been carried out; the workload has had too many other clients in the last minute to tell'
      throw wasmError('ERR_WORKLOAD_STALE_REQUEST', message)
    }
  }

  #beginWaiting(request: WorkloadRequest): void {
    this.#waiting.set(request.client, request.sequence)
    this.#waitingBytes += request.payload.length
    this.#count(request, 1, 0)
  }

  #endWaiting(request: WorkloadRequest): void {
    this.#waiting.delete(request.client)
    this.#waitingBytes -= request.payload.length
    this.#count(request, -1, 0)
  }

  #keep(answer: Answer): void {
    const former = this.#answers.get(answer.client)
    if (former !== undefined) this.#forget(former)
    this.#answers.set(answer.client, answer)
    this.#answerBytes += answer.payload.length
    this.#count(answer, 0, 1)
  }

  #forget(answer: Answer): void {
    this.#answers.delete(answer.client)
    this.#answerBytes -= answer.payload.length
    this.#count(answer, 0, -1)
  }

  #count({ client: lane, sequence }: Answer, waiting: number, answers: number): void {
    const name = clientOfLane(lane)
    const client = this.#clients.get(name) ?? { highestSequence: sequence, waiting: 0, answers: 0 }
    if (client.waiting + client.answers === 0) this.#clients.set(name, client)
    this.#answeredClients += Math.sign(client.answers + answers) - Math.sign(client.answers)
    client.highestSequence = Math.max(client.highestSequence, sequence)
    client.waiting += waiting
    client.answers += answers
    if (client.waiting + client.answers === 0) this.#clients.delete(name)
  }

  *#unanswered(): Iterable<WorkloadRequest> {
    if (this.#open !== undefined) yield this.#open
    yield* this.#held.values()
    yield* this.#queue
    yield* this.#arrivals
  }
}

function stale({ client, sequence }: WorkloadRequest, newest: number): DwcpError<WasmErrorCode> {
  return wasmError('ERR_WORKLOAD_STALE_REQUEST', `client "${client}" asks ${sequence} after ${newest}; its answer is no longer kept`, {
    client,
    sequence,
    newest,
  })
}
