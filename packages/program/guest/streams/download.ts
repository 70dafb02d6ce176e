// The body of a `fetch` while it arrives. Each piece is the result of an effect, so it is logged and taken once like any other.
// The connection lives only in the node that has made it. docs/internals/wire/streams.md has the messages.
import { DOWNLOAD_FUNCTION, MAX_MESSAGE_BYTES } from '@dwcp/interface/internal'
import { writeValue } from '../../src/messages/values.js'
import { joinBytes, utf8 } from '../bytes.js'
import { steadyMs } from '../clock.js'
import { type Outcome, perform } from '../outbox.js'

/** The fields of the effect `fetch`. */
interface FetchFields {
  readonly url: string
  readonly headers: readonly (readonly [string, string])[]
}

/** How a node names a response of which more follows, and the `Idempotency-Key` that it has sent. */
type Rest = readonly [token: string, idempotencyKey: string]
type Head = readonly [status: number, statusText: string, headers: [string, string][], url: string, rest?: Rest]

/** How large a body may be that is read whole. It has to fit into the heap a few times. */
export const MAX_WHOLE_BYTES: number = 16 << 20
/** So much is fetched before anybody reads. A small body thus ends by itself and frees its connection, and can be read at any later time. */
const READ_AHEAD_BYTES = MAX_MESSAGE_BYTES
/** So long after its reader last asked, a body is no longer fetched ahead. One that trickles would hold its connection for an hour. */
const READ_AHEAD_MS = 60_000
/** What a node answers that does not have the connection. One of an older version knows no such function. */
const LOST_CODES: readonly unknown[] = ['ERR_PROGRAM_INTERRUPTED', 'ERR_CORE_DENIED']
/** The headers that describe the bytes of one body, and would be wrong for those of another. */
const BODY_HEADERS = ['content-encoding', 'content-length', 'content-range', 'content-type', 'etag', 'last-modified']

const headerOf = (headers: Head[2], wanted: string): string | undefined => headers.find(([name]) => name === wanted)?.[1]

export const tooLargeForWhole = (): RangeError =>
  new RangeError(`a body that is read whole may have ${MAX_WHOLE_BYTES} bytes, and this one has more; read it in pieces from \`body\``)

/** Sends a request, and gives the head of its response with the whole body, or with the body that is still arriving. */
export async function download(fields: FetchFields, body: Uint8Array, signal?: AbortSignal): Promise<[Head, Uint8Array | ArrivingBody]> {
  signal?.throwIfAborted()
  const began = { name: crypto.randomUUID(), atMs: Date.now() }
  try {
    const [text, first] = await perform({ ...fields, stream: began.name }, body, signal)
    const head: Head = JSON.parse(text.slice(1))
    const { 0: status, 2: headers, 4: rest } = head
    if (rest === undefined) return [head, first]
    const length = headerOf(headers, 'content-length')
    const sent = {
      fields,
      body,
      signal,
      status,
      described: BODY_HEADERS.map((name) => headerOf(headers, name)),
      idempotencyKey: rest[1],
      ...began,
    }
    return [head, new Download(sent, rest[0], length === undefined ? undefined : Number(length)).begin(first)]
  } catch (error) {
    if (signal?.aborted) cancelAtNode(began.name)
    throw error
  }
}

/** One reader of a download. A clone of the response is another one. */
export class ArrivingBody implements AsyncIterableIterator<Uint8Array> {
  readonly #download: Download
  #pieces: Uint8Array[] = []
  queuedBytes = 0
  /** How it is read, once that has begun. */
  mode: 'whole' | 'pieces' | undefined

  constructor(source: Download) {
    this.#download = source
    source.readers.add(this)
  }

  get lengthBytes(): number | undefined {
    return this.#download.lengthBytes
  }

  add(piece: Uint8Array): void {
    this.#pieces.push(piece)
    this.queuedBytes += piece.length
  }

  /** Gives all that has arrived, in a buffer of its own. */
  take(): Uint8Array {
    this.queuedBytes = 0
    return joinBytes(this.#pieces.splice(0))
  }

  clone(): ArrivingBody {
    const other = new ArrivingBody(this.#download)
    for (const piece of this.#pieces) other.add(piece)
    return other
  }

  async whole(): Promise<Uint8Array> {
    this.mode = 'whole'
    while (this.queuedBytes <= MAX_WHOLE_BYTES && this.#download.goOn()) await this.#download.changed()
    if (this.queuedBytes <= MAX_WHOLE_BYTES) this.#download.throwIfFailed()
    const whole = this.queuedBytes <= MAX_WHOLE_BYTES ? this.take() : undefined
    await this.return()
    return whole ?? Promise.reject(tooLargeForWhole())
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    const source = this.#download
    this.mode = 'pieces'
    while (source.readers.has(this) && source.goOn() && this.queuedBytes === 0) await source.changed()
    if (this.queuedBytes === 0) {
      if (source.readers.has(this)) source.throwIfFailed()
      return { done: true, value: undefined }
    }
    const value = this.take()
    source.isSeen = true
    source.goOn()
    return { done: false, value }
  }

  async return(): Promise<IteratorResult<Uint8Array>> {
    this.#pieces = []
    this.queuedBytes = 0
    this.#download.leave(this)
    return { done: true, value: undefined }
  }

  [Symbol.asyncIterator](): this {
    return this
  }
}

interface Sent {
  readonly fields: FetchFields
  readonly body: Uint8Array
  readonly signal: AbortSignal | undefined
  readonly status: number
  /** What the first response had for `BODY_HEADERS`. */
  readonly described: readonly (string | undefined)[]
  readonly idempotencyKey: string
  /** The class's name for the request. Unlike the token, it can cancel one that has no response yet. */
  readonly name: string
  readonly atMs: number
}

class Download {
  readonly readers: Set<ArrivingBody> = new Set()
  /** Whether the class has got a piece. From then on the request cannot be repeated, since another response may have other bytes. */
  isSeen = false
  /** What the server has announced. */
  readonly lengthBytes: number | undefined
  readonly #sent: Sent
  #token: string
  #position = 0
  #wantedMs = steadyMs()
  #hasAsked = false
  /** `asking` has an effect under way, `paused` waits for its readers, and `lost` has no connection any more. */
  #state: 'asking' | 'paused' | 'lost' | 'ended' = 'paused'
  #failure: { readonly error: unknown } | undefined
  readonly #waiting: (() => void)[] = []

  constructor(sent: Sent, token: string, lengthBytes: number | undefined) {
    this.lengthBytes = lengthBytes
    this.#sent = sent
    this.#token = token
  }

  begin(first: Uint8Array): ArrivingBody {
    const reader = new ArrivingBody(this)
    const { signal } = this.#sent
    signal?.addEventListener('abort', this.#abort)
    if (signal?.aborted) this.#abort()
    else this.#add(first, false)
    return reader
  }

  /** Is called by a reader that wants more. @returns whether more may come. */
  goOn(): boolean {
    this.#wantedMs = steadyMs()
    if (this.#state === 'lost' && this.isSeen) this.#end({ error: this.#cutOff('the class has read a part of it') })
    else if (this.#state === 'lost') this.#repeat()
    else this.#readAhead()
    return this.#state !== 'ended'
  }

  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.error
  }

  leave(reader: ArrivingBody): void {
    if (this.readers.delete(reader) && this.readers.size === 0) this.#cancel(undefined)
    this.#wake()
  }

  readonly #abort = (): void => {
    for (const reader of this.readers) reader.take()
    this.#cancel({ error: this.#sent.signal?.reason })
  }

  #readAhead(): void {
    const readers = [...this.readers]
    if (this.#state !== 'paused' || !readers.some(({ mode, queuedBytes }) => mode === 'whole' || queuedBytes <= READ_AHEAD_BYTES)) return
    // If nobody waits for single pieces, the node gathers them, and the log gets few records.
    const gathers = readers.some(({ mode }) => mode === 'whole') && readers.every(({ mode }) => mode !== 'pieces')
    // The first read is made before the code has the response, so it cannot tell whether the body will be read.
    const isUnread = this.#hasAsked && readers.every(({ mode }) => mode === undefined)
    this.#hasAsked = true
    const args = utf8(writeValue([this.#sent.name, this.#token, this.#position, gathers, isUnread]))
    this.#ask({ kind: 'function', name: DOWNLOAD_FUNCTION.read }, args, ([head, piece]) => this.#add(piece, JSON.parse(head.slice(1))[0]))
  }

  /** Sends the request again. The class keeps the head that it has, so the new response must be of the same kind. */
  #repeat(): void {
    const { fields, body, name, idempotencyKey, status, described } = this.#sent
    const hasOwnKey = fields.headers.some(([header]) => header === 'idempotency-key')
    const headers = hasOwnKey ? fields.headers : [...fields.headers, ['idempotency-key', idempotencyKey]]
    for (const reader of this.readers) reader.take()
    this.#position = 0
    this.#ask({ ...fields, headers, stream: name }, body, ([text, first]) => {
      const { 0: now, 2: given, 4: rest }: Head = JSON.parse(text.slice(1))
      if (Math.floor(now / 100) !== Math.floor(status / 100))
        return this.#cancel({ error: this.#cutOff(`its repetition has the status ${now} in the place of ${status}`) })
      const changed = BODY_HEADERS.find((header, at) => described[at] !== undefined && headerOf(given, header) !== described[at])
      if (changed !== undefined) return this.#cancel({ error: this.#cutOff(`its repetition has another ${changed}`) })
      this.#token = rest?.[0] ?? ''
      this.#add(first, rest === undefined)
    })
  }

  #ask(fields: object, body: Uint8Array, take: (outcome: Outcome) => void): void {
    this.#state = 'asking'
    const fail = (error: unknown): void => {
      if ('url' in fields || !LOST_CODES.includes(Object(error).code)) return this.#end({ error })
      this.#state = 'lost'
      this.#wake()
    }
    void perform(fields, body, undefined, this.#sent.atMs).then(
      (outcome) => this.#state === 'asking' && take(outcome),
      (error: unknown) => this.#state === 'asking' && fail(error),
    )
  }

  #add(piece: Uint8Array, isLast: boolean): void {
    this.#position += piece.length
    for (const reader of this.readers) reader.add(piece)
    if (isLast) return this.#end(undefined)
    this.#state = 'paused'
    if (steadyMs() - this.#wantedMs < READ_AHEAD_MS) this.#readAhead()
    this.#wake()
  }

  #cancel(failure: { readonly error: unknown } | undefined): void {
    if (this.#state === 'asking' || this.#state === 'paused') cancelAtNode(this.#sent.name)
    if (this.#state !== 'ended') this.#end(failure)
  }

  #end(failure: { readonly error: unknown } | undefined): void {
    this.#state = 'ended'
    this.#failure = failure
    this.#sent.signal?.removeEventListener('abort', this.#abort)
    this.#wake()
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve()
  }

  #cutOff(why: string): TypeError {
    const what = `the response of ${new URL(this.#sent.fields.url).host} was cut off by a move, a restart or a long pause of its reader`
    return Object.assign(new TypeError(`${what}, and ${why}`), { code: 'ERR_PROGRAM_INTERRUPTED' })
  }
}

function cancelAtNode(name: string): void {
  // Best effort: an older node refuses it, and lets the request run to its end.
  perform({ kind: 'function', name: DOWNLOAD_FUNCTION.cancel }, utf8(writeValue([name]))).catch(() => {})
}
