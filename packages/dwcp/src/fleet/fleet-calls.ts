import { randomUUID } from 'node:crypto'
import { detailsOf, isRecord, LinkedAbort, messageOf, SharedAbort, sleep, unlessAborted, withoutUndefined } from '@dwcp/base'
import {
  type Clock,
  DwcpError,
  isDwcpError,
  type MessageTransport,
  type NodeId,
  type ObjectProgress,
  type Principal,
} from '@dwcp/interface'
import { encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import { RETRY_MS } from '../limits.js'
import { setBounded } from '../links/bounded-map.js'
import { messageParser, Name } from '../links/message-parser.js'
import type { FleetRequest } from './fleet-messages.js'

export interface FleetCallParts {
  readonly transport: MessageTransport
  readonly clock: Clock
  readonly maxModuleBytes: number
  /** Whether the fleet has given a node up. */
  readonly isGone: (node: NodeId) => boolean
  /** Throws if this node does not work with that one. */
  readonly requirePeer: (node: NodeId) => void
  /** Throws if the peer may not send a module. It is called before one is read. */
  readonly authorize: (from: Principal) => void
}

type Answer = (from: Principal, request: unknown, signal: AbortSignal, onEvent?: (event: object) => void) => Promise<unknown>

const CHANNEL = 'fleet-calls'
/** How long a peer may be silent after a question. The caller gives up soon, since other nodes can be asked. */
const QUESTION_SILENCE_MS: ReadonlyMap<unknown, number> = new Map([
  ['find', 3_000],
  ['program', 3_000],
  ['records', 3_000],
  ['news', 3_000],
  ['news-since', 3_000],
  ['expect', 5_000],
  ['effects', 5_000],
  ['flags', 3_000],
  ['trace', 3_000],
  ['security', 5_000],
  ['disks', 5_000],
  ['holdings', 10_000],
  ['rest', 5_000],
  ['secret-key', 5_000],
  ['logs', 6_000],
  ['figures', 3_000],
  ['copies', 3_000],
  ['find-upload', 3_000],
  ['upload', 30_000],
  ['job.find', 3_000],
  ['job.witness', 3_000],
  ['job.cancel', 5_000],
  ['snapshots', 10_000],
  ['snapshot-progress', 3_000],
  ['order.console.read', 15_000],
  ['order.exec.read', 15_000],
  ['order.exec.write', 15_000],
])
/** All other requests are orders, whose outcome matters. */
const ORDER_SILENCE_MS = 30_000
/** How long a peer may be silent that the fleet calls gone. One that has just come back answers within this time. */
const GONE_SILENCE_MS = 3_000
/** A peer that says that it is at work is asked only once in this time, so that slow work attracts no more. */
const WORKING_POLL_MS = 1_000
const MESSAGE_LIFE_MS = 3_000
/** Requests that may be larger than a message. */
const WITH_MODULE: readonly string[] = ['run', 'upgrade', 'upload']
const TURNED_AWAY = ['ERR_CORE_DENIED', 'ERR_CORE_NO_MEMBER', 'ERR_CORE_OPERATION']
const MAX_WORKING = 1024
/** What a request may have besides its module. */
const HEADER_BYTES = 4096

const Details = v.optional(v.record(v.string(), v.unknown()))
const EnvelopeSchema = v.variant('kind', [
  v.object({ kind: v.literal('ask'), id: Name, request: v.unknown(), isFollowed: v.exactOptional(v.boolean()) }),
  v.object({ kind: v.literal('event'), id: Name, event: v.record(v.string(), v.unknown()) }),
  v.object({ kind: v.picklist(['poll', 'cancel', 'working', 'unknown']), id: Name }),
  v.object({ kind: v.literal('answer'), id: Name, value: v.unknown() }),
  v.object({ kind: v.literal('refusal'), id: Name, code: Name, message: v.string(), retryable: v.boolean(), details: Details }),
])
type Envelope = v.InferOutput<typeof EnvelopeSchema>
const parseEnvelope = messageParser<Envelope>(EnvelopeSchema)

/**
 * Calls between nodes. The caller polls until it has the answer, and sends its request again only if the peer has not got it. The peer
 * remembers its answers, so a lost connection never makes it carry out a request twice.
 */
export class FleetCalls implements Disposable {
  readonly #parts: FleetCallParts
  readonly #receivers: readonly Disposable[]
  readonly #closing = new SharedAbort()
  readonly #waiting = new Map<string, (reply: Envelope) => void>()
  readonly #working = new Map<string, AbortController>()
  readonly #answers = new Map<string, Envelope>()
  #answer: Answer | undefined

  constructor(parts: FleetCallParts) {
    this.#parts = parts
    const { transport, maxModuleBytes } = parts
    this.#receivers = [
      transport.receive(CHANNEL, (from, bytes) => this.#receive(from, bytes)),
      transport.receiveObject(CHANNEL, async (from, { lengthBytes = Number.POSITIVE_INFINITY, stream }) => {
        parts.authorize(from)
        // The module of an upgrade is in base64.
        if (lengthBytes > (maxModuleBytes * 4) / 3 + HEADER_BYTES)
          throw new DwcpError(
            'ERR_MIGRATION_UNSUPPORTED',
            `${transport.self} runs modules of at most ${maxModuleBytes} bytes (maxModuleBytes), and this one has about ${Math.round(0.75 * lengthBytes)}`,
          )
        const pieces: Uint8Array[] = []
        // A piece is valid only until the next one is asked for.
        for await (const piece of stream) pieces.push(new Uint8Array(piece))
        this.#receive(from, Buffer.concat(pieces))
      }),
    ]
  }

  /** Takes the requests of other nodes from now on. Those that came before are sent again. */
  answerWith(answer: Answer): void {
    this.#answer = answer
  }

  /**
   * @param onEvent - Gets the progress, some of which may be lost.
   * @throws what the peer has thrown, with the peer as `details.node` unless that names another node; `ERR_CORE_NO_ANSWER` if it is silent,
   * in which case it may have carried the request out.
   */
  async call(to: NodeId, request: FleetRequest, signal?: AbortSignal, onEvent?: (event: object) => void): Promise<unknown> {
    const { clock, isGone, requirePeer } = this.#parts
    requirePeer(to)
    const id = randomUUID()
    const silenceMs = QUESTION_SILENCE_MS.get(request.kind) ?? ORDER_SILENCE_MS
    using ending = new LinkedAbort(signal, this.#closing.signal)
    ending.signal.throwIfAborted()
    const unanswered = (waitedMs = silenceMs): DwcpError =>
      new DwcpError('ERR_CORE_NO_ANSWER', `${to} did not answer about ${request.workload ?? request.kind} for ${waitedMs} ms`, {
        retryable: true,
        details: { node: to, workload: request.workload },
      })
    const onProgress = ending.abortIfStalled(clock, silenceMs, () => unanswered())
    const result = Promise.withResolvers<unknown>()
    let isMissing = true
    let pollMs = RETRY_MS
    let heardMs = clock.monotonicMs()
    this.#waiting.set(keyOf(to, id), (reply) => {
      if (reply.kind === 'event') return onEvent?.(reply.event)
      heardMs = clock.monotonicMs()
      pollMs = reply.kind === 'working' ? WORKING_POLL_MS : RETRY_MS
      if (reply.kind === 'answer') result.resolve(reply.value)
      else if (reply.kind === 'refusal')
        ending.abort(new DwcpError(reply.code, reply.message, { retryable: reply.retryable, details: { node: to, ...reply.details } }))
      else if (reply.kind === 'unknown') isMissing = true
      else if (!QUESTION_SILENCE_MS.has(request.kind)) ending.abortAfter(clock, silenceMs, () => unanswered())
    })
    const repeat = async (): Promise<void> => {
      while (!ending.signal.aborted) {
        if (!isGone(to)) heardMs = clock.monotonicMs()
        if (clock.monotonicMs() - heardMs >= GONE_SILENCE_MS) throw unanswered(GONE_SILENCE_MS)
        if (!isMissing) this.#post(to, { kind: 'poll', id })
        else if (!WITH_MODULE.includes(request.kind)) this.#post(to, { kind: 'ask', id, request, ...(onEvent && { isFollowed: true }) })
        else await this.#sendModule(to, { kind: 'ask', id, request }, ending.signal, onProgress)
        isMissing = false
        await sleep(clock, pollMs, ending.signal)
      }
    }
    repeat().catch((error: unknown) => ending.abort(error))
    try {
      return await unlessAborted(ending.signal, result.promise)
    } finally {
      if (signal?.aborted) this.#post(to, { kind: 'cancel', id })
      this.#waiting.delete(keyOf(to, id))
      ending.abort()
    }
  }

  [Symbol.dispose](): void {
    for (const receiver of this.#receivers) receiver[Symbol.dispose]()
    this.#closing.abort(new DwcpError('ERR_CORE_CLOSED', `node ${this.#parts.transport.self} is closing`))
  }

  async #sendModule(to: NodeId, ask: Envelope, signal: AbortSignal, onProgress: (progress: ObjectProgress) => void): Promise<void> {
    try {
      await this.#parts.transport.sendObject(to, CHANNEL, encode(ask), { class: 'migration', signal, onProgress })
    } catch (cause) {
      const code = isDwcpError(cause) ? cause.details['peerCode'] : undefined
      // After any other failure, the next poll shows whether the request has arrived.
      if (typeof code === 'string' && /^ERR_(CORE|MIGRATION)_/.test(code)) throw new DwcpError(code, messageOf(cause), { cause })
    }
  }

  #receive(from: Principal, bytes: Uint8Array): void {
    const envelope = parseEnvelope(bytes)
    if (envelope === undefined) return
    const { id, kind } = envelope
    const key = keyOf(from.nodeId, id)
    if (kind === 'cancel') return this.#working.get(key)?.abort()
    if (kind !== 'ask' && kind !== 'poll') return this.#waiting.get(key)?.(envelope)
    const known: Envelope | undefined = this.#working.has(key) ? { kind: 'working', id } : this.#answers.get(key)
    if (known === undefined && envelope.kind === 'ask' && this.#answer && this.#working.size < MAX_WORKING)
      void this.#work(from, envelope, this.#answer)
    else this.#post(from.nodeId, known ?? { kind: 'unknown', id })
  }

  async #work(from: Principal, { id, request, isFollowed }: Extract<Envelope, { kind: 'ask' }>, answer: Answer): Promise<void> {
    const key = keyOf(from.nodeId, id)
    using cancel = new LinkedAbort(this.#closing.signal)
    this.#working.set(key, cancel)
    const tell = (event: object): void => {
      const envelope = { kind: 'event', id, event: withoutUndefined({ ...event }) } as const
      if (encode(envelope).length <= this.#parts.transport.maxMessageBytes) this.#post(from.nodeId, envelope)
    }
    let reply: Envelope
    try {
      reply = { kind: 'answer', id, value: await answer(from, request, cancel.signal, isFollowed ? tell : undefined) }
    } catch (error) {
      const { code, retryable } = isDwcpError(error) ? error : { code: 'ERR_WORKLOAD_FAILED', retryable: false }
      reply = { kind: 'refusal', id, code, retryable, message: messageOf(error).slice(0, 4096), details: detailsOf(error) }
    }
    this.#working.delete(key)
    // Questions may be answered twice, and a peer may be turned away twice. Neither must push the outcome of an order out of memory.
    const isTurnedAway = reply.kind === 'refusal' && TURNED_AWAY.includes(reply.code)
    if (isRecord(request) && !QUESTION_SILENCE_MS.has(request['kind']) && !isTurnedAway) setBounded(this.#answers, key, reply)
    this.#post(from.nodeId, reply)
  }

  #post(to: NodeId, envelope: Envelope): void {
    const { clock, transport } = this.#parts
    // An order that has waited for a connection must not arrive long after its caller has given up.
    transport.send(to, CHANNEL, encode(envelope), { class: 'sync', expiresAtMs: clock.nowMs() + MESSAGE_LIFE_MS })
  }
}

const keyOf = (peer: NodeId, id: string): string => JSON.stringify([peer, id])
