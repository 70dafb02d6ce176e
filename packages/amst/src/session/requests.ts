import { codeOf, messageOf, onAbort, PendingMap, registerOnce, reportThrown, TIMER_MS_MAX } from '@dwcp/base'
import { amstError } from '../errors.js'
import { EMPTY, FRAME, type ReceivedFrame, type SendControl } from '../protocol/frame.js'
import { decodeFailure, decodeLabelled, encodeFailure, encodeLabelled } from '../protocol/frame-bodies.js'
import type { SessionEnvironment } from './session-environment.js'

/** Handles the requests of a channel. Resolving to undefined sends an empty answer. */
export type ChannelHandler = (payload: Uint8Array) => Promise<Uint8Array | undefined>

/** Options of a request. */
export interface RequestOptions {
  readonly signal?: AbortSignal
  /** How long to wait for the answer. @defaultValue 30 s */
  readonly timeoutMs?: number
}

interface Pending {
  readonly channel: string
  readonly timeoutMs: number
  readonly dueMs: number
  readonly resolve: (answer: Uint8Array) => void
  readonly reject: (reason: unknown) => void
  readonly abortListener: Disposable
}

export interface RequestEvents {
  readonly sendControl: SendControl
  /** A request has ended, in whatever way. */
  readonly settled: () => void
}

const REQUEST_TIMEOUT_MS = 30_000

/** The requests of both ends of a session, and the handlers of this end. */
export class Requests {
  readonly #environment: SessionEnvironment
  readonly #events: RequestEvents
  readonly #handlers = new Map<string, ChannelHandler>()
  readonly #pending = new PendingMap<number, Pending>()
  #nextId = 1
  #answering = 0
  #timer: Disposable | undefined
  /** When the timer next looks for requests that have timed out. */
  #timerDueMs = Number.POSITIVE_INFINITY

  constructor(environment: SessionEnvironment, events: RequestEvents) {
    this.#environment = environment
    this.#events = events
  }

  get pending(): number {
    return this.#pending.size
  }

  handle(channel: string, handler: ChannelHandler): Disposable {
    const limit = this.#environment.limits.channels
    if (this.#handlers.size >= limit && !this.#handlers.has(channel))
      throw amstError('ERR_AMST_LIMIT', `${limit} channels have handlers: raise limits.channels`, { details: { limit } })
    return registerOnce(this.#handlers, channel, handler)
  }

  request(channel: string, payload: Uint8Array, { signal, timeoutMs = REQUEST_TIMEOUT_MS }: RequestOptions): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      const { allowance, limits } = this.#environment
      const limit = Math.min(limits.pendingRequests, allowance.pendingRequests)
      if (this.#pending.size >= limit)
        throw amstError('ERR_AMST_LIMIT', `${limit} requests wait for an answer, and the peer accepts no more`, { retryable: true })
      const id = this.#nextId
      const body = encodeLabelled(channel, payload)
      this.#nextId = (this.#nextId + 1) >>> 0
      const dueMs = this.#environment.clock.monotonicMs() + timeoutMs
      const abortListener = onAbort(signal, () => this.#settle(id)?.reject(signal?.reason))
      this.#pending.set(id, { channel, resolve, reject, timeoutMs, dueMs, abortListener })
      this.#armTimer(dueMs)
      this.#events.sendControl(FRAME.request, id, body)
    })
  }

  /** Removes a request from the pending ones. The caller resolves or rejects it. */
  #settle(id: number): Pending | undefined {
    const pending = this.#pending.get(id)
    if (!pending) return undefined
    this.#pending.delete(id)
    pending.abortListener[Symbol.dispose]()
    this.#events.settled()
    return pending
  }

  /** Sets the timer, which all requests share because most are answered long before they time out. */
  #armTimer(dueMs: number): void {
    if (dueMs >= this.#timerDueMs) return
    this.#timer?.[Symbol.dispose]()
    this.#timerDueMs = dueMs
    const { clock } = this.#environment
    this.#timer = clock.after(Math.min(TIMER_MS_MAX, Math.max(0, dueMs - clock.monotonicMs())), () => {
      const nowMs = clock.monotonicMs()
      this.#timerDueMs = Number.POSITIVE_INFINITY
      let next = Number.POSITIVE_INFINITY
      for (const [id, { channel, dueMs: endMs, timeoutMs }] of this.#pending) {
        if (endMs > nowMs) next = Math.min(next, endMs)
        else
          this.#settle(id)?.reject(
            amstError('ERR_AMST_TIMEOUT', `no answer on channel "${channel}" within ${timeoutMs} ms`, { retryable: true }),
          )
      }
      if (next < Number.POSITIVE_INFINITY) this.#armTimer(next)
    })
  }

  /** Handles a control frame about messages, requests or answers. */
  take({ body, id, type }: ReceivedFrame): void {
    if (type === FRAME.message) this.takeMessage(body)
    else if (type === FRAME.request) this.#takeRequest(id, body)
    else if (type === FRAME.response) this.#settle(id)?.resolve(body)
    else this.#takeFailure(id, body)
  }

  takeMessage(body: Buffer): void {
    const { label, payload } = decodeLabelled(body)
    const handler = this.#handlers.get(label)
    if (!handler) return this.#environment.unhandled?.(label, payload)
    void this.#notify(label, handler, payload)
  }

  async #notify(channel: string, handler: ChannelHandler, payload: Uint8Array): Promise<void> {
    try {
      await handler(payload)
    } catch (error) {
      reportThrown(this.#environment.logger, { channel, error }, 'the handler of a notification threw')
    }
  }

  #takeRequest(id: number, body: Buffer): void {
    const { label, payload } = decodeLabelled(body)
    const handler = this.#handlers.get(label)
    if (!handler) return this.#fail(id, 'ERR_AMST_NO_HANDLER', `no handler is registered for channel "${label}"`)
    const limit = this.#environment.limits.pendingRequests
    if (this.#answering >= limit) return this.#fail(id, 'ERR_AMST_LIMIT', `${limit} requests are being answered`)
    void this.#respond(id, handler, payload)
  }

  async #respond(id: number, handler: ChannelHandler, payload: Uint8Array): Promise<void> {
    this.#answering += 1
    try {
      const answer = (await handler(payload)) ?? EMPTY
      const limitBytes = this.#environment.limits.messageBytes
      if (answer.byteLength > limitBytes)
        throw new RangeError(`an answer of ${answer.byteLength} bytes is past ${limitBytes}: send an object`)
      this.#events.sendControl(FRAME.response, id, answer)
    } catch (error) {
      this.#fail(id, codeOf(error), messageOf(error))
    } finally {
      this.#answering -= 1
    }
  }

  #takeFailure(id: number, body: Buffer): void {
    const { code, message } = decodeFailure(body)
    const pending = this.#settle(id)
    pending?.reject(
      amstError('ERR_AMST_REQUEST_FAILED', `the peer could not answer on "${pending.channel}": ${message}`, {
        details: { peerCode: code },
      }),
    )
  }

  failAll(reason: Error): void {
    this.#timer?.[Symbol.dispose]()
    for (const [id] of this.#pending) this.#settle(id)?.reject(reason)
  }

  #fail(id: number, code: string, message: string): void {
    this.#events.sendControl(FRAME.failure, id, encodeFailure(code, message))
  }
}
