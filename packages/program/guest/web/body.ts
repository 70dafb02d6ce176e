// What requests and responses share: headers, and a body that can be read once. https://fetch.spec.whatwg.org/#body-mixin
import { joinBytes, textOf, utf8 } from '../bytes.js'
import { tooLong } from '../calls.js'
import { shared } from '../host.js'
import { ArrivingBody, MAX_WHOLE_BYTES, tooLargeForWhole } from '../streams/download.js'
import { Headers, TOKEN, trustedHeaders } from './headers.js'
import { toText } from './idl.js'

type Pairs = readonly (readonly [string, string])[]
type Source = Uint8Array | Blob | AsyncIterable<Uint8Array> | null

const NOTHING = new Uint8Array(0)
/** The download behind what `body` has given. Libraries look at `body` before they read it whole. */
const downloads = new WeakMap<object, ArrivingBody>()
const isStream = (value: unknown): value is ReadableStream<Uint8Array> => 'ReadableStream' in globalThis && value instanceof ReadableStream
/** The standard has no public way to ask whether a stream has been read, so this reads a field of web-streams-polyfill. */
const isDisturbed = (source: unknown): boolean => isStream(source) && Reflect.get(source, '_disturbed') === true
const isLocked = (source: unknown): boolean => isStream(source) && source.locked
const usedUp = (): TypeError => new TypeError('the body has been read already')

/** What has come from the node. It is checked already, and nobody else has it, so it needs no copy. */
export class Received {
  readonly pairs: Pairs
  readonly bytes: Source

  constructor(pairs: Pairs, bytes: Source) {
    this.pairs = pairs
    this.bytes = bytes
  }
}

export class Body {
  /** Headers are made when they are first read, which most calls never do. Until then this has their pairs. */
  #headers: Headers | Pairs
  #source: Source
  /** What `body` has given. */
  #chunks: AsyncIterable<Uint8Array> | undefined
  #isUsed = false

  constructor(body: unknown, headers: unknown) {
    if (body instanceof Received) {
      this.#headers = body.pairs
      this.#source = body.bytes
      return
    }
    const given = headers === undefined ? undefined : new Headers(headers)
    const [source, type] = body instanceof Body ? [body.#take()] : sourceOf(body)
    // The former body must no longer hand out the stream that is now this one's.
    if (body instanceof Body && source !== null) body.#source = NOTHING
    this.#source = source
    this.#headers = given ?? (type ? [['content-type', type]] : [])
    if (type && given?.has('content-type') === false) given.set('content-type', type)
  }

  get headers(): Headers {
    if (!(this.#headers instanceof Headers)) this.#headers = trustedHeaders(this.#headers)
    return this.#headers
  }

  /** A program that names no stream has none. It can still pass the body on, and read it with `for await`. */
  get body(): AsyncIterable<Uint8Array> | null {
    const source = this.#source
    if (source === null || isStream(source)) return source
    const stream = shared.streamOf?.(piecesOf(source))
    if (this.#isUsed) stream?.getReader()
    this.#source = stream ?? source
    const given = stream ?? (this.#chunks ??= { [Symbol.asyncIterator]: () => this.#iterate() })
    const arriving = untouchedIn(source)
    if (arriving !== undefined) downloads.set(given, arriving)
    return given
  }

  get bodyUsed(): boolean {
    return this.#isUsed || isDisturbed(this.#source)
  }

  async bytes(): Promise<Uint8Array<ArrayBuffer>> {
    return (await bytesOf(this.#take())).slice()
  }

  async arrayBuffer(): Promise<ArrayBufferLike> {
    return (await this.bytes()).buffer
  }

  async text(): Promise<string> {
    return textOf(await bytesOf(this.#take()))
  }

  async json(): Promise<unknown> {
    return JSON.parse(textOf(await bytesOf(this.#take())))
  }

  async blob(): Promise<Blob> {
    // A MIME type is written without spaces between its parameters, and without needless quotes.
    const tidy = (all: string, quoted?: string): string => (quoted === undefined ? ';' : TOKEN.test(quoted) ? quoted : all)
    return new Blob([await this.bytes()], { type: (this.headers.get('content-type') ?? '').replaceAll(/"([^"]*)"|\s*;\s*/g, tidy) })
  }

  async formData(): Promise<FormData> {
    if (shared.forms === undefined) throw new TypeError('the program was built without FormData, since its code does not name it')
    return shared.forms.read(await this.bytes(), this.headers.get('content-type') ?? '')
  }

  static pairsOf(body: Body): Pairs {
    return body.#headers instanceof Headers ? body.#headers._pairs() : body.#headers
  }

  static isEmpty(body: Body): boolean {
    return body.#source === null
  }

  static take(body: Body): Source {
    return body.#take()
  }

  static copyOf(body: Body): Received {
    if (body.bodyUsed || isLocked(body.#source)) throw usedUp()
    let other = body.#source
    const arriving = untouchedIn(other)
    if (arriving !== undefined) other = arriving.clone()
    else if (isStream(other)) [body.#source, other] = other.tee()
    else if (other !== null && isChunks(other)) {
      // Its chunks come only once, so both bodies wait for the same reading.
      const chunks = other
      let whole: Uint8Array | Promise<Uint8Array> | undefined
      body.#source = other = {
        async *[Symbol.asyncIterator]() {
          yield await (whole ??= bytesOf(chunks))
        },
      }
    }
    return new Received(Body.pairsOf(body), other)
  }

  #iterate(): AsyncIterator<Uint8Array> {
    const source = this.#take()
    // A clone may have the same bytes.
    return piecesOf(source instanceof Uint8Array ? source.slice() : source)
  }

  #take(): Source {
    if (this.bodyUsed || isLocked(this.#source)) throw usedUp()
    this.#isUsed = this.#source !== null
    return this.#source
  }
}

function sourceOf(body: unknown): [source: Source, type?: string] {
  if (body === undefined || body === null) return [null]
  if (typeof body === 'object') {
    if (ArrayBuffer.isView(body)) return [new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice()]
    if (body instanceof ArrayBuffer) return [new Uint8Array(body).slice()]
    if (body instanceof URLSearchParams) return [utf8(body.toString()), 'application/x-www-form-urlencoded;charset=UTF-8']
    if (shared.forms !== undefined && body instanceof FormData) return sourceOf(shared.forms.write(body))
    if (shared.forms !== undefined && body instanceof Blob) return [body, body.type]
    if (isDisturbed(body) || isLocked(body)) throw usedUp()
    if (isChunks(body)) return [body]
  }
  return [utf8(toText(body)), 'text/plain;charset=UTF-8']
}

function isChunks(value: object): value is AsyncIterable<Uint8Array> {
  return Symbol.asyncIterator in value
}

/** Gives the bytes at once if they are there. A download is read whole if at all possible, since only then can it be repeated. */
export function bytesOf(source: Source, maxBytes: number = MAX_WHOLE_BYTES): Uint8Array | Promise<Uint8Array> {
  if (source === null || source instanceof Uint8Array) return source ?? NOTHING
  const arriving = untouchedIn(source)
  if (arriving === undefined) return collect(piecesOf(source), maxBytes)
  if (isStream(source)) source.getReader()
  return arriving.whole()
}

/** Begins to read a body. Unlike that of a generator, `return` reaches a stream or a download at once, also while `next` waits. */
export function piecesOf(source: Source): AsyncIterator<Uint8Array> {
  if (source === null || source instanceof Uint8Array || !isChunks(source)) return onePiece(source)
  // A stream that was read as a body stays locked.
  const reader = isStream(source) ? source.getReader() : undefined
  let chunks: AsyncIterator<unknown> | undefined
  const open = (): AsyncIterator<unknown> => (chunks ??= source[Symbol.asyncIterator]())
  const stop = async (): Promise<IteratorResult<Uint8Array>> => {
    await (reader ? reader.cancel() : open().return?.())
    return { done: true, value: undefined }
  }
  return {
    async next() {
      const { done, value } = await (reader?.read() ?? open().next())
      if (done) return { done, value: undefined }
      const chunk = typeof value === 'string' && reader === undefined ? utf8(value) : value
      // A source may fill the same buffer again for its next chunk.
      if (chunk instanceof Uint8Array) return { done: false, value: source instanceof ArrivingBody ? chunk : new Uint8Array(chunk) }
      await stop()
      throw new TypeError('the chunks of a body must be Uint8Arrays; use a TextEncoder')
    },
    return: stop,
  }
}

async function* onePiece(source: Uint8Array | Blob | null): AsyncGenerator<Uint8Array> {
  const bytes = source === null || source instanceof Uint8Array ? (source ?? NOTHING) : new Uint8Array(await source.arrayBuffer())
  if (bytes.length > 0) yield bytes
}

/** How many bytes a source will give, if that is certain before it is read. */
export function lengthOf(source: Source): number | undefined {
  if (source === null || source instanceof Uint8Array) return source?.length ?? 0
  return isChunks(source) ? untouchedIn(source)?.lengthBytes : source.size
}

/** The download behind a source, if nobody has begun to read it. */
function untouchedIn(source: Source): ArrivingBody | undefined {
  const arriving = source instanceof ArrivingBody ? source : downloads.get(source ?? NOTHING)
  return arriving?.mode === undefined ? arriving : undefined
}

async function collect(chunks: AsyncIterator<Uint8Array>, maxBytes: number): Promise<Uint8Array> {
  const pieces: Uint8Array[] = []
  let lengthBytes = 0
  for await (const chunk of { [Symbol.asyncIterator]: () => chunks }) {
    pieces.push(chunk)
    lengthBytes += chunk.length
    if (lengthBytes > maxBytes) throw maxBytes < MAX_WHOLE_BYTES ? tooLong('the body', lengthBytes) : tooLargeForWhole()
  }
  return joinBytes(pieces)
}
