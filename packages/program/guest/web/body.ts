// What requests and responses share: headers, and a body that can be read once. https://fetch.spec.whatwg.org/#body-mixin
import { MAX_MESSAGE_BYTES } from '@dwcp/interface'
import { joinBytes, textOf, utf8 } from '../bytes.js'
import { tooLong } from '../calls.js'
import { shared } from '../host.js'
import { Headers, trustedHeaders } from './headers.js'
import { toText } from './idl.js'

type Pairs = readonly (readonly [string, string])[]
type Source = Uint8Array | Blob | AsyncIterable<Uint8Array> | null

const NOTHING = new Uint8Array(0)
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
    if (shared.streamOf === undefined) return (this.#chunks ??= { [Symbol.asyncIterator]: () => this.#iterate() })
    const stream = shared.streamOf(async () => (await bytesOf(source)).slice())
    if (this.#isUsed) stream.getReader()
    return (this.#source = stream)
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
    return new Blob([await this.bytes()], { type: (this.headers.get('content-type') ?? '').replaceAll(/\s*;\s*/g, ';') })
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

  /** Gives the bytes at once if they are there. */
  static read(body: Body): Uint8Array | Promise<Uint8Array> {
    return bytesOf(body.#take())
  }

  static copyOf(body: Body): Received {
    if (body.bodyUsed || isLocked(body.#source)) throw usedUp()
    let other = body.#source
    if (isStream(other)) [body.#source, other] = other.tee()
    else if (other !== null && isChunks(other)) {
      // Its chunks come only once, so both bodies wait for the same reading.
      const chunks = other
      let whole: Promise<Uint8Array> | undefined
      body.#source = other = {
        async *[Symbol.asyncIterator]() {
          yield await (whole ??= collect(chunks))
        },
      }
    }
    return new Received(Body.pairsOf(body), other)
  }

  async *#iterate(): AsyncGenerator<Uint8Array> {
    const bytes = await this.bytes()
    if (bytes.length > 0) yield bytes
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

function bytesOf(source: Source): Uint8Array | Promise<Uint8Array> {
  if (source === null || source instanceof Uint8Array) return source ?? NOTHING
  return isChunks(source) ? collect(source) : source.arrayBuffer().then((buffer) => new Uint8Array(buffer))
}

async function collect(chunks: AsyncIterable<unknown>): Promise<Uint8Array> {
  const pieces: Uint8Array[] = []
  let lengthBytes = 0
  for await (const given of chunks) {
    const chunk = typeof given === 'string' && !isStream(chunks) ? utf8(given) : given
    if (!(chunk instanceof Uint8Array)) throw new TypeError('the chunks of a body must be Uint8Arrays; use a TextEncoder')
    pieces.push(chunk)
    lengthBytes += chunk.length
    if (lengthBytes > MAX_MESSAGE_BYTES) throw tooLong('the body', lengthBytes)
  }
  // A stream that was read as a body stays locked.
  if (isStream(chunks)) chunks.getReader()
  return joinBytes(pieces)
}
