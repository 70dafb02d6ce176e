// Sends the response of `fetch(request)`, whole or in pieces. Each piece is the answer to a request, so it leaves only when it is durable,
// and a stream goes on after a move or a crash. docs/internals/wire/streams.md has the messages.
import { BODY_POLL_MS, MAX_MESSAGE_BYTES, MAX_PIECE_BYTES, MAX_STREAM_BYTES, STREAM_TIMEOUT_MS } from '@dwcp/interface/internal'
import { joinBytes } from '../bytes.js'
import { afterAnswer, answer, countUnderWay, drain, type Held, Refusal, refuse, runAs, turn, waiting, whenDone } from '../calls.js'
import { steadyMs } from '../clock.js'
import { logError } from '../console.js'
import { host, RUN_JOBS } from '../host.js'
import type { Response } from '../http.js'
import { addTimer, dropTimer } from '../timers.js'
import { Body, bytesOf, lengthOf, piecesOf } from '../web/body.js'

/** After how many sweeps without a read the reader is taken to be gone. They are counted, so that a time without a node ends nothing. */
const SILENT_SWEEPS = 4
/** How many chunks are read ahead, however small they are, so that an endless source cannot use up the steps of a turn. */
const MAX_CHUNKS = 1024
/** About what a stream takes of the heap beside its chunks. */
const OWN_BYTES = 32 << 10

const streams = new Map<unknown, ResponseStream>()
/** The streams that may have something to send at the end of this turn. */
const changed = new Set<ResponseStream>()
let isGathering = false

export function respond(held: Held, response: Response): void {
  const list = [response.status, response.statusText, Body.pairsOf(response), '']
  const head = `H${JSON.stringify(list)}`
  const source = Body.take(response)
  const fits = source === null || (source instanceof Uint8Array && source.length + 3 * head.length < MAX_MESSAGE_BYTES)
  const canStream = held.takesPieces && held.ticket !== -1 && !held.isAnswered
  if (canStream && !fits) return new ResponseStream(held, list, lengthOf(source), piecesOf(source)).goOn()
  whenDone(held, bytesOf(source, MAX_MESSAGE_BYTES), (bytes) => answer(held, head, Object(bytes)))
}

/** Serves a request for the piece at a position. Without a position, the reader has left. */
export function readResponse(read: Held, id: unknown, position: unknown): void {
  const stream = streams.get(id)
  if (position !== undefined && stream?.expects(position)) return stream.read(read)
  stream?.cancel()
  if (position !== undefined)
    throw cutOff('an upgrade, a revert, the deletion of its object, its limit of time, or a long pause of its reader')
  answer(read, 'J')
}

/** Sends what was held back for an upgrade that has not come. */
export function resumeResponses(): void {
  for (const stream of streams.values()) stream.sendIfDue()
}

/**
 * The call stays open until the last piece has left, and has the ticket of the read that waits, if one does. So whatever ends a call
 * also ends its stream and tells the reader: an upgrade, a trap or the deletion of the object.
 */
class ResponseStream {
  readonly #id = crypto.randomUUID()
  readonly #call: Held
  readonly #owner = turn.owner
  readonly #lengthBytes: number | undefined
  readonly #source: AsyncIterator<Uint8Array>
  readonly #chunks: Uint8Array[] = []
  /** The head of the response, until it is sent. */
  #head: readonly unknown[] | undefined
  #queuedBytes = 0
  #sentBytes = 0
  #silentSweeps = 0
  #isPulling = false
  /** How the source has ended. */
  #end: 'done' | { readonly thrown: unknown } | undefined

  constructor(call: Held, head: readonly unknown[], lengthBytes: number | undefined, source: AsyncIterator<Uint8Array>) {
    this.#call = call
    this.#head = head
    this.#lengthBytes = lengthBytes
    this.#source = source
    if (!waiting.has(call)) countUnderWay(1)
    waiting.add(call)
    streams.set(this.#id, this)
    const begunMs = steadyMs()
    const sweep = addTimer(() => this.#sweep(begunMs), { owner: 'runtime', dueMs: Date.now() + BODY_POLL_MS, everyMs: BODY_POLL_MS })
    afterAnswer(call, () => {
      streams.delete(this.#id)
      dropTimer(sweep.id)
      // The source gets a turn of its own, since this one may be cleaning up after a trap.
      if (this.#end === undefined) addTimer(() => this.#stopSource(), { owner: 'runtime', dueMs: Date.now() })
    })
  }

  expects(position: unknown): boolean {
    return position === this.#sentBytes && this.#call.ticket === undefined
  }

  read({ ticket }: Held): void {
    this.#call.ticket = ticket
    this.#silentSweeps = 0
    this.#enter()
    this.goOn()
    if (this.#call.isAnswered || this.#call.ticket !== -1) return
    this.#call.ticket = undefined
    throw new Refusal('ERR_PROGRAM_BAD_REQUEST', 'too many calls and readers wait; ask again later', { isFull: true })
  }

  cancel(): void {
    this.#enter()
    this.#stopSource()
    answer(this.#call, `E${JSON.stringify(cutOff('its reader').failure)}`)
  }

  /** Reads on, and sends all that the source gives in this turn as one piece. */
  goOn(): void {
    this.#pull()
    changed.add(this)
    if (isGathering) return
    isGathering = true
    host(RUN_JOBS)
    isGathering = false
    for (const stream of changed) if (changed.delete(stream)) stream.sendIfDue()
  }

  sendIfDue(): void {
    if (this.#isDue()) this.#send()
  }

  #pull(): void {
    if (this.#isPulling || this.#end !== undefined || this.#call.isAnswered || this.#isFull()) return
    this.#isPulling = true
    const take = (result: IteratorResult<Uint8Array>): void => {
      this.#isPulling = false
      if (result.done) this.#end ??= 'done'
      else if (this.#end === undefined) {
        this.#chunks.push(result.value)
        this.#queuedBytes += result.value.length
      }
      this.goOn()
    }
    void this.#source.next().then(take, (thrown: unknown) => this.#fail(thrown))
  }

  #fail(thrown: unknown): void {
    this.#end ??= { thrown }
    this.goOn()
  }

  #isFull(): boolean {
    return this.#queuedBytes >= MAX_PIECE_BYTES || this.#chunks.length >= MAX_CHUNKS
  }

  /** An upgrade holds back the next read. So the one that waits takes as much as it can, and the end if that comes in time. */
  #isDue(): boolean {
    return this.#end !== undefined || this.#isFull() || (drain.stage === 0 && (this.#queuedBytes > 0 || this.#head !== undefined))
  }

  #send(): void {
    const call = this.#call
    const head = this.#head
    if (call.ticket === undefined || call.isAnswered) return
    // What comes before an error is sent first, unless the caller can still be spared the whole response.
    if (typeof this.#end === 'object' && (head !== undefined || this.#queuedBytes === 0)) return refuse(call, this.#end.thrown)
    const piece = this.#takePiece()
    const isLast = this.#end === 'done' && this.#queuedBytes === 0
    const text = head === undefined ? `B[${isLast}]` : `H${JSON.stringify(isLast ? head : [...head, this.#id, this.#lengthBytes])}`
    try {
      if (this.#sentBytes > MAX_STREAM_BYTES) throw new RangeError(`the response is larger than the limit of ${MAX_STREAM_BYTES} bytes`)
      if (isLast) return answer(call, text, piece)
      answer({ ticket: call.ticket, method: '', route: '', isAnswered: false }, text, piece)
    } catch (thrown) {
      return refuse(call, thrown)
    }
    call.ticket = this.#head = undefined
    call.bodyBytes = this.#chunks.reduce((sum, { buffer }) => sum + buffer.byteLength, OWN_BYTES)
  }

  #takePiece(): Uint8Array {
    const parts: Uint8Array[] = []
    const lengthBytes = Math.min(this.#queuedBytes, MAX_PIECE_BYTES)
    let left = lengthBytes
    for (const chunk of this.#chunks.splice(0)) {
      if (left > 0) parts.push(chunk.subarray(0, left))
      if (chunk.length > left) this.#chunks.push(chunk.subarray(left))
      left = Math.max(0, left - chunk.length)
    }
    this.#queuedBytes -= lengthBytes
    this.#sentBytes += lengthBytes
    return joinBytes(parts)
  }

  #sweep(begunMs: number): void {
    const call = this.#call
    this.#enter()
    if (steadyMs() - begunMs >= STREAM_TIMEOUT_MS)
      refuse(call, new DOMException(`the response has not ended within ${STREAM_TIMEOUT_MS} ms`, 'TimeoutError'))
    // An empty piece makes the reader ask again, which shows that it is still there.
    else if (call.ticket !== undefined) this.#send()
    else if (++this.#silentSweeps >= SILENT_SWEEPS) answer(call, '')
  }

  #stopSource(): void {
    if (this.#end !== undefined) return
    this.#end = 'done'
    this.#enter()
    this.#source.return?.().catch((thrown: unknown) => logError('uncaught while a response was cancelled:', thrown))
  }

  /** What the source begins or frees next belongs to the call and to its object. */
  #enter(): void {
    turn.call = this.#call
    runAs(this.#owner)
  }
}

const cutOff = (by: string): Refusal => new Refusal('ERR_PROGRAM_INTERRUPTED', `the response was cut off by ${by}`)
