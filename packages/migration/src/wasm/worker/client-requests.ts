import type { DwcpError } from '@dwcp/interface'
import { type WasmErrorCode, wasmError } from '../errors.js'

/** One request of one client. `sequence` grows with each new request, and stays the same when a request is repeated. */
export interface WorkloadRequest {
  readonly client: string
  readonly sequence: number
  readonly payload: Uint8Array
}

/** The last answer of a program to a client. */
export interface Answer {
  readonly client: string
  readonly sequence: number
  readonly payload: Uint8Array
}

export interface MailboxLimits {
  /** How many clients may have a request waiting, and of how many the last answer is kept. */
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
  /** The last answer of each client, oldest first. */
  readonly answers: readonly Answer[]
}

const NOTHING = new Uint8Array(0)
/** The most bytes that the numbers of a request take in a record. */
const REQUEST_HEAD_BYTES = 16

/**
 * Delivers each request once, however often it is sent and wherever the workload has moved meanwhile.
 *
 * arrivals ──slice──▶ queue ──receive──▶ open ──reply──▶ answers (one per client)
 *
 * Only slices change the last three, so a recording of the slices' inputs reproduces them exactly. That is why the oldest answer is
 * dropped first, and not the one that was asked for least recently: a repeated request is not an input of the program.
 */
export class ClientRequests {
  readonly limits: MailboxLimits
  readonly #arrivals: WorkloadRequest[] = []
  readonly #queue: WorkloadRequest[] = []
  readonly #waiting = new Map<string, number>()
  readonly #answers = new Map<string, Answer>()
  #open: WorkloadRequest | undefined
  #waitingBytes = 0
  #answerBytes = 0

  constructor(limits: MailboxLimits, state?: MailboxState) {
    this.limits = limits
    if (state === undefined) return
    for (const answer of state.answers) this.#answers.set(answer.client, answer)
    this.#queue.push(...state.queue)
    this.#arrivals.push(...state.arrivals)
    this.#open = state.open
    for (const { client, sequence, payload } of this.#unanswered()) {
      this.#waiting.set(client, sequence)
      this.#waitingBytes += payload.length
    }
    for (const { payload } of state.answers) this.#answerBytes += payload.length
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
    if (this.#waiting.size >= this.limits.maxClients) {
      throw wasmError('ERR_WORKLOAD_BUSY', `${this.#waiting.size} clients are waiting already; ask again later`, {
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
    this.#waiting.set(client, sequence)
    this.#waitingBytes += request.payload.length
    this.#arrivals.push(request)
    return undefined
  }

  /** Returns the answer to `request`, if it is the client's last one. */
  known({ client, sequence }: WorkloadRequest): Uint8Array | undefined {
    const answer = this.#answers.get(client)
    return answer?.sequence === sequence ? answer.payload : undefined
  }

  /** The number of requests that were accepted and not answered yet. */
  get waiting(): number {
    return this.#waiting.size
  }

  get hasArrivals(): boolean {
    return this.#arrivals.length > 0
  }

  /** Makes the requests that have arrived visible to the slice that begins now: the first one, and more up to `maxBytes`. */
  admit(maxBytes: number = Number.POSITIVE_INFINITY): readonly WorkloadRequest[] {
    let bytes = 0
    const over = this.#arrivals.findIndex(({ client, payload }) => {
      bytes += REQUEST_HEAD_BYTES + 3 * client.length + payload.length
      return bytes > maxBytes
    })
    const admitted = this.#arrivals.splice(0, over < 0 ? this.#arrivals.length : Math.max(1, over))
    this.#queue.push(...admitted)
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
    if (this.#open === undefined) return undefined
    const { client, sequence } = this.#open
    const answer = { client, sequence, payload }
    this.#waitingBytes -= this.#open.payload.length
    this.#open = undefined
    this.#waiting.delete(client)
    this.#forget(client)
    this.#answers.set(client, answer)
    this.#answerBytes += payload.length
    for (const oldest of this.#answers.keys()) {
      if (oldest === client || (this.#answers.size <= this.limits.maxClients && this.#answerBytes <= this.limits.maxMailboxBytes)) break
      this.#forget(oldest)
    }
    return answer
  }

  /** Removes the unanswered requests that a slice has seen, and returns them. */
  withdraw(): readonly WorkloadRequest[] {
    const seen = [...(this.#open === undefined ? [] : [this.#open]), ...this.#queue.splice(0)]
    this.#open = undefined
    for (const { client, payload } of seen) {
      this.#waiting.delete(client)
      this.#waitingBytes -= payload.length
    }
    return seen
  }

  state(): MailboxState {
    return { arrivals: [...this.#arrivals], queue: [...this.#queue], open: this.#open, answers: [...this.#answers.values()] }
  }

  #forget(client: string): void {
    this.#answerBytes -= this.#answers.get(client)?.payload.length ?? 0
    this.#answers.delete(client)
  }

  *#unanswered(): Iterable<WorkloadRequest> {
    if (this.#open !== undefined) yield this.#open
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
