import {
  type Clock,
  DwcpError,
  decodeBounded,
  isDwcpError,
  type MessageTransport,
  type NodeId,
  type Principal,
  type RequestClient,
} from '@dwcp/interface/internal'
import { decode, encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import { LinkedAbort } from '../abort.js'
import { messageOf } from '../error-text.js'
import { sleep } from '../sleep.js'
import { parserOf, Reason } from './parser.js'

export interface RequestClientOptions {
  readonly transport: MessageTransport
  readonly channel: string
  readonly clock: Clock
  /** Answers a peer's question; what it throws reaches the peer as `ERR_MIGRATION_REFUSED`. */
  readonly answer: (from: NodeId, question: unknown, principal: Principal) => Promise<unknown>
  /** How long to wait for an answer before a question is sent again. Each further wait is twice as long, up to 1 s. @defaultValue 200 */
  readonly resendMs?: number
  /**
   * The most questions that are remembered with their answers, including those that are being answered. If all are being answered,
   * further questions are ignored until they are sent again. @defaultValue 1024
   */
  readonly maxRemembered?: number
  /** The most questions of one peer that are answered at the same time. @defaultValue 256 */
  readonly maxAnsweringPerPeer?: number
}

const Id = v.pipe(v.string(), v.maxLength(64))
const Envelope = v.variant('kind', [
  v.strictObject({ kind: v.picklist(['ask', 'answer']), id: Id, body: v.unknown() }),
  v.strictObject({ kind: v.literal('refusal'), id: Id, reason: Reason, code: Id, retryable: v.boolean() }),
])
type Envelope = v.InferOutput<typeof Envelope>
const parseEnvelope = parserOf<Envelope>(Envelope)

/** The longest wait before a question is sent again. A target that was restarted must hear of it soon: the workload may be paused. */
const MAX_RESEND_MS = 1_000

interface Waiting {
  readonly to: NodeId
  resolve(body: unknown): void
  reject(error: unknown): void
}

export function createRequestClient(options: RequestClientOptions): RequestClient {
  const { transport, channel, clock, answer, resendMs = 200, maxRemembered = 1024, maxAnsweringPerPeer = 256 } = options
  const waiting = new Map<string, Waiting>()
  /** The answers by sender and question. An answer is undefined while it is being worked out. */
  const answers = new Map<string, Envelope | undefined>()
  const answering = new Map<NodeId, number>()
  let disposed = false
  const post = (to: NodeId, envelope: Envelope): boolean => transport.send(to, channel, encode(envelope), { class: 'consensus' })
  const count = (from: NodeId, change: 1 | -1): void => {
    const now = (answering.get(from) ?? 0) + change
    if (now === 0) answering.delete(from)
    else answering.set(from, now)
  }
  /**
   * Forgets the oldest answer if there are too many. Answers that are being worked out stay, since the question would otherwise be
   * handled twice.
   */
  const evictIfFull = (): boolean => {
    if (answers.size < maxRemembered) return true
    for (const [key, envelope] of answers) if (envelope !== undefined) return answers.delete(key)
    return false
  }

  const reply = async (principal: Principal, id: string, body: unknown): Promise<void> => {
    const from = principal.nodeId
    const key = JSON.stringify([from, id])
    if (answers.has(key)) {
      const known = answers.get(key)
      // If it is undefined, the question is still being answered. That answer will do for this repetition as well.
      if (known !== undefined) post(from, known)
      return
    }
    if ((answering.get(from) ?? 0) >= maxAnsweringPerPeer || !evictIfFull()) return
    answers.set(key, undefined)
    count(from, 1)
    const envelope = await answer(from, body, principal).then(
      (value): Envelope => ({ kind: 'answer', id, body: value }),
      (error: unknown) => refusal(id, error),
    )
    count(from, -1)
    const fits =
      encode(envelope).length <= transport.maxMessageBytes ? envelope : refusal(id, new Error('the answer is too long to be sent'))
    answers.set(key, fits)
    if (!disposed) post(from, fits)
  }

  const receiver = transport.receive(channel, (from, payload) => {
    // A peer without proof of its name may claim the name of this node. It cannot be answered.
    if (from.nodeId === transport.self) return
    const envelope = parseEnvelope(decodeBounded(payload, decode))
    if (envelope === undefined) return
    if (envelope.kind === 'ask') return void reply(from, envelope.id, envelope.body)
    const pending = waiting.get(envelope.id)
    if (pending === undefined || pending.to !== from.nodeId) return
    if (envelope.kind !== 'refusal') return pending.resolve(envelope.body)
    const { reason, code, retryable } = envelope
    pending.reject(new DwcpError('ERR_MIGRATION_REFUSED', reason, { retryable, details: { peer: from.nodeId, peerCode: code } }))
  })

  return {
    async request(to, question, { timeoutMs, signal }) {
      if (disposed) throw closedError()
      const id = crypto.randomUUID()
      using ending = new LinkedAbort(signal).abortAfter(clock, timeoutMs, () => unanswered(to, timeoutMs))
      const repeat = async (): Promise<never> => {
        // Repeats until there is an answer, or until the time is over.
        for (let waitMs = resendMs; ; waitMs = Math.min(2 * waitMs, Math.max(resendMs, MAX_RESEND_MS))) {
          ending.signal.throwIfAborted()
          post(to, { kind: 'ask', id, body: question })
          await sleep(clock, waitMs, ending.signal)
        }
      }
      try {
        return await Promise.race([new Promise<unknown>((resolve, reject) => waiting.set(id, { to, resolve, reject })), repeat()])
      } finally {
        waiting.delete(id)
        ending.abort()
      }
    },
    [Symbol.dispose]() {
      disposed = true
      receiver[Symbol.dispose]()
      for (const pending of [...waiting.values()]) pending.reject(closedError())
    },
  }
}

/** Whether a peer has refused a question or an object with an error of this code. */
export function isRefusal(error: unknown, code: string): error is DwcpError {
  return isDwcpError(error) && error.details['peerCode'] === code
}

export function closedError(): DwcpError {
  return new DwcpError('ERR_MIGRATION_CLOSED', 'this node is closing')
}

function unanswered(peer: NodeId, timeoutMs: number): DwcpError {
  return new DwcpError('ERR_MIGRATION_UNANSWERED', `${peer} did not answer within ${timeoutMs} ms; is it running and reachable?`, {
    retryable: true,
    details: { peer },
  })
}

function refusal(id: string, error: unknown): Envelope {
  const reason = messageOf(error).slice(0, 4096)
  const [code, retryable] = isDwcpError(error) ? [error.code, error.retryable] : ['', false]
  return { kind: 'refusal', id, reason, code, retryable }
}
