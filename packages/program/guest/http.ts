// Request, Response and fetch, with bodies that travel whole. https://fetch.spec.whatwg.org/
import { MAX_MESSAGE_BYTES } from '../src/messages/values.js'
import { joinBytes, textOf, utf8 } from './bytes.js'
import { checkStarted, tooLong } from './calls.js'
import { shared } from './host.js'
import { perform } from './outbox.js'

type Pairs = ConstructorParameters<typeof Headers>[0]
type Source = Uint8Array | Blob | AsyncIterable<Uint8Array> | null

interface RequestOptions {
  readonly method?: string
  readonly headers?: Pairs
  readonly body?: unknown
  readonly redirect?: string
  readonly signal?: AbortSignal | null
}

interface ResponseOptions {
  readonly status?: number
  readonly statusText?: string
  readonly headers?: Pairs
}

const WITHOUT_BODY = new Set([204, 205, 304])
const NOTHING = new Uint8Array(0)
const isStream = (value: unknown): value is ReadableStream<Uint8Array> => 'ReadableStream' in globalThis && value instanceof ReadableStream

/** What has come from the node. Nobody else has it, so it needs no copy. */
export class Received {
  readonly pairs: Pairs
  readonly bytes: Uint8Array | null

  constructor(pairs: Pairs, bytes: Uint8Array | null) {
    this.pairs = pairs
    this.bytes = bytes
  }
}

class Body {
  /** Headers are made when they are first read, which most calls never do. Until then this has their pairs. */
  #headers: Headers | Pairs
  #source: Source
  #isUsed = false

  constructor(body: unknown, headers: Pairs) {
    if (body instanceof Received) {
      this.#headers = body.pairs
      this.#source = body.bytes
      return
    }
    const given = headers === undefined ? undefined : new Headers(headers)
    const [source, type] = body instanceof Body ? [body.#take()] : sourceOf(body)
    this.#source = source
    this.#headers = given ?? (type ? [['content-type', type]] : [])
    if (type && given?.has('content-type') === false) given.set('content-type', type)
  }

  get headers(): Headers {
    if (!(this.#headers instanceof Headers)) this.#headers = new Headers(this.#headers)
    return this.#headers
  }

  static pairsOf(body: Body): Pairs {
    return body.#headers instanceof Headers ? [...body.#headers] : body.#headers
  }

  /** A program that names no stream has none. It can still pass the body on, and read it with `for await`. */
  get body(): AsyncIterable<Uint8Array> | null {
    if (this.#source === null || isStream(this.#source)) return this.#source
    const whole = this.#source
    const chunks = {
      async *[Symbol.asyncIterator]() {
        yield await bytesOf(whole)
      },
    }
    if ('ReadableStream' in globalThis) this.#source = Reflect.get(ReadableStream, 'from').call(ReadableStream, chunks)
    return isStream(this.#source) ? this.#source : chunks
  }

  get bodyUsed(): boolean {
    return this.#isUsed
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
    return new Blob([await this.bytes()], { type: this.headers.get('content-type') ?? '' })
  }

  async formData(): Promise<FormData | undefined> {
    return shared.forms?.read(await this.bytes(), this.headers.get('content-type') ?? '')
  }

  /** Gives the bytes at once if they are there. */
  static read(body: Body): Uint8Array | Promise<Uint8Array> {
    return bytesOf(body.#take())
  }

  protected copyOfBody(): Source {
    if (this.#isUsed) throw new TypeError('the body has been read already')
    if (!isStream(this.#source)) return this.#source
    const [mine, other] = this.#source.tee()
    this.#source = mine
    return other
  }

  #take(): Source {
    if (this.#isUsed) throw new TypeError('the body has been read already')
    this.#isUsed = this.#source !== null
    return this.#source
  }
}

export class Request extends Body {
  readonly url: string
  readonly method: string
  readonly redirect: string
  #signal: AbortSignal | undefined

  constructor(input: unknown, options: RequestOptions = {}) {
    const former = input instanceof Request ? input : undefined
    const body = options.body ?? former
    super(body, options.headers ?? former?.headers)
    this.url = former?.url ?? new URL(String(input)).href
    this.method = (options.method ?? former?.method ?? 'GET').toUpperCase()
    this.redirect = options.redirect ?? former?.redirect ?? 'follow'
    this.#signal = options.signal ?? (former && former.#signal)
    if (body !== former && !(body instanceof Received) && (this.method === 'GET' || this.method === 'HEAD'))
      throw new TypeError(`a ${this.method} request cannot have a body`)
  }

  get signal(): AbortSignal | undefined {
    if ('AbortController' in globalThis) this.#signal ??= new AbortController().signal
    return this.#signal
  }

  clone(): Request {
    return new Request(this, { method: this.method, body: this.copyOfBody() })
  }
}

export class Response extends Body {
  readonly status: number
  readonly statusText: string
  readonly type = 'default'
  url = ''
  redirected = false

  constructor(body?: unknown, options: ResponseOptions = {}) {
    super(body, options.headers)
    this.status = options.status ?? 200
    this.statusText = options.statusText ?? ''
    if (!(this.status >= 200 && this.status <= 599)) throw new RangeError(`the status is ${this.status}; it must be from 200 to 599`)
    if (WITHOUT_BODY.has(this.status) && body !== undefined && body !== null)
      throw new TypeError(`status ${this.status} cannot have a body`)
  }

  get ok(): boolean {
    return this.status < 300
  }

  clone(): Response {
    return Object.assign(new Response(this.copyOfBody(), this), { url: this.url, redirected: this.redirected })
  }

  static json(value: unknown, options: ResponseOptions = {}): Response {
    const response = new Response(utf8(JSON.stringify(value)), options)
    if (!response.headers.has('content-type')) response.headers.set('content-type', 'application/json')
    return response
  }

  static redirect(url: unknown, status = 302): Response {
    return new Response(null, { status, headers: { location: String(url) } })
  }
}

export function fetch(input: unknown, options?: RequestOptions): Promise<Response> {
  checkStarted('fetch')
  return send(input, options)
}

async function send(input: unknown, options?: RequestOptions): Promise<Response> {
  const request = new Request(input, options)
  const { method, url, redirect } = request
  const read = Body.read(request)
  const fields = { kind: 'fetch', method, url, headers: [...request.headers], redirect }
  // Without an `await` in between, an error of the effect has the line of the user's call.
  const [head, body] = await perform(fields, read instanceof Uint8Array ? read : await read, request.signal)
  const [status, statusText, headers, from]: [number, string, [string, string][], string] = JSON.parse(head.slice(1))
  const response = new Response(WITHOUT_BODY.has(status) ? null : body, { status, statusText, headers })
  return Object.assign(response, { url: from || url, redirected: from !== '' && from !== url })
}

function sourceOf(body: unknown): [source: Source, type?: string] {
  if (body === undefined || body === null) return [null]
  if (typeof body === 'object') {
    if (ArrayBuffer.isView(body)) return [new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice()]
    if (body instanceof ArrayBuffer) return [new Uint8Array(body).slice()]
    if (body instanceof URLSearchParams) return [utf8(body.toString()), 'application/x-www-form-urlencoded;charset=UTF-8']
    if (shared.forms !== undefined && body instanceof FormData) return sourceOf(shared.forms.write(body))
    if (shared.forms !== undefined && body instanceof Blob) return [body, body.type]
    if (isChunks(body)) return [body]
  }
  // oxlint-disable-next-line typescript/no-base-to-string -- The standard turns everything else into text.
  return [utf8(String(body)), 'text/plain;charset=UTF-8']
}

function isChunks(value: object): value is AsyncIterable<Uint8Array> {
  return Symbol.asyncIterator in value
}

function bytesOf(source: Source): Uint8Array | Promise<Uint8Array> {
  if (source === null || source instanceof Uint8Array) return source ?? NOTHING
  return isChunks(source) ? collect(source) : source.arrayBuffer().then((buffer) => new Uint8Array(buffer))
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const pieces: Uint8Array[] = []
  let lengthBytes = 0
  for await (const chunk of chunks) {
    if (!(chunk instanceof Uint8Array)) throw new TypeError('the chunks of a body must be Uint8Arrays; use a TextEncoder')
    pieces.push(chunk)
    lengthBytes += chunk.length
    if (lengthBytes > MAX_MESSAGE_BYTES) throw tooLong('the body', lengthBytes)
  }
  return joinBytes(pieces)
}
