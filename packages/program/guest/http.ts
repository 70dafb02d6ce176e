// Request, Response and fetch. https://fetch.spec.whatwg.org/
import { MAX_MESSAGE_BYTES } from '@dwcp/interface/internal'
import { utf8 } from './bytes.js'
import { checkStarted } from './calls.js'
import { download } from './streams/download.js'
import { Body, bytesOf, Received } from './web/body.js'
import { TOKEN } from './web/headers.js'
import { isObject, needArguments, tag, toText } from './web/idl.js'

export { Received }

type Options = Readonly<Record<string, unknown>>

const WITHOUT_BODY = new Set([204, 205, 304])
const REDIRECTS = new Set([301, 302, 303, 307, 308])
/** The options of a request that it only keeps, each with the values that it can have. The first one is the default. */
const CHOICES: Readonly<Record<string, string>> = {
  redirect: 'follow,manual,error',
  mode: 'cors,same-origin,no-cors',
  credentials: 'same-origin,omit,include',
  cache: 'default,no-store,reload,no-cache,force-cache,only-if-cached',
  duplex: 'half',
  referrerPolicy:
    ',no-referrer,no-referrer-when-downgrade,same-origin,origin,strict-origin,origin-when-cross-origin,strict-origin-when-cross-origin,unsafe-url',
}
const DEFAULT_SETTINGS: Options = {
  ...Object.fromEntries(Object.entries(CHOICES).map(([name, values]) => [name, values.split(',')[0]])),
  referrer: 'about:client',
  integrity: '',
  keepalive: false,
  destination: '',
  isReloadNavigation: false,
  isHistoryNavigation: false,
}

export class Request extends Body {
  declare readonly redirect: string
  declare readonly integrity: string
  readonly #url: string
  readonly #method: string
  readonly #settings: Options
  #signal: unknown

  constructor(input: unknown, init?: unknown) {
    needArguments(arguments.length, 1, 'Request')
    const options = optionsOf(init)
    const former = input instanceof Request ? input : undefined
    const body = options['body'] ?? (former === undefined || Body.isEmpty(former) ? null : former)
    const isChecked = body instanceof Received
    const url = former?.url ?? addressOf(input, isChecked)
    const method = isChecked ? String(options['method']) : methodOf(options['method'], former)
    const settings = isChecked && former === undefined ? DEFAULT_SETTINGS : settingsOf(options, former && former.#settings)
    if (body !== null && !isChecked && (method === 'GET' || method === 'HEAD'))
      throw new TypeError(`a ${method} request cannot have a body`)
    super(body, options['headers'] === undefined ? former?.headers : options['headers'])
    this.#url = url
    this.#method = method
    this.#settings = settings
    this.#signal = options['signal'] === undefined ? former && former.#signal : options['signal']
  }

  static {
    for (const name of Object.keys(DEFAULT_SETTINGS)) {
      Object.defineProperty(Request.prototype, name, {
        configurable: true,
        get(this: Request) {
          return this.#settings[name]
        },
      })
    }
  }

  get url(): string {
    return this.#url
  }

  get method(): string {
    return this.#method
  }

  get signal(): AbortSignal | undefined {
    if ('AbortController' in globalThis) this.#signal ??= new AbortController().signal
    return this.#signal ? Object(this.#signal) : undefined
  }

  clone(): Request {
    return new Request(this, { ...this.#settings, method: this.#method, body: Body.copyOf(this) })
  }
}

/** What a response has that its constructor cannot be told. */
interface Origin {
  readonly type: string
  readonly url: string
  readonly redirected: boolean
  /** A server may send a status that the constructor refuses, such as 999. */
  readonly status?: number
}

const MADE_HERE: Origin = { type: 'default', url: '', redirected: false }
let withOrigin: (response: Response, origin: Origin) => Response

export class Response extends Body {
  readonly #status: number
  readonly #statusText: string
  #origin = MADE_HERE

  constructor(body?: unknown, init?: unknown) {
    const { status: number = 200, statusText: text = '', headers } = optionsOf(init)
    const status = Number(number) & 0xffff
    const statusText = toText(text)
    if (status < 200 || status > 599) throw new RangeError(`the status is ${String(number)}; it must be from 200 to 599`)
    if (statusText !== '' && /[^\t -~\x80-\xff]/.test(statusText)) throw new TypeError('the status text must be one line in Latin-1')
    super(body, headers)
    if (WITHOUT_BODY.has(status) && !Body.isEmpty(this)) throw new TypeError(`status ${status} cannot have a body`)
    this.#status = status
    this.#statusText = statusText
  }

  static {
    withOrigin = (response, origin) => {
      response.#origin = origin
      return response
    }
  }

  get status(): number {
    return this.#origin.status ?? this.#status
  }

  get statusText(): string {
    return this.#statusText
  }

  get ok(): boolean {
    return this.status >= 200 && this.status < 300
  }

  get type(): string {
    return this.#origin.type
  }

  get url(): string {
    return this.#origin.url
  }

  get redirected(): boolean {
    return this.#origin.redirected
  }

  clone(): Response {
    return withOrigin(new Response(Body.copyOf(this), { status: this.#status, statusText: this.#statusText }), this.#origin)
  }

  static error(): Response {
    return withOrigin(new Response(), { ...MADE_HERE, type: 'error', status: 0 })
  }

  static json(value: unknown, init?: unknown): Response {
    const text: string | undefined = JSON.stringify(value)
    if (text === undefined) throw new TypeError(`JSON cannot hold a value of the type ${typeof value}`)
    const response = new Response(utf8(text), init)
    if (!response.headers.has('content-type')) response.headers.set('content-type', 'application/json')
    return response
  }

  /** Unlike Node's, it also takes a path, which a browser resolves. */
  static redirect(url: unknown, status: unknown = 302): Response {
    const text = toText(url)
    const location = /^(\.{0,2}\/|\?)/.test(text) ? text : addressOf(text, true)
    if (!REDIRECTS.has(Number(status) & 0xffff)) throw new RangeError(`the status of a redirect must be ${[...REDIRECTS].join(', ')}`)
    return new Response(null, { status, headers: { location } })
  }
}

tag(Request, Response)

export function fetch(input: unknown, options?: unknown): Promise<Response> {
  checkStarted('fetch')
  return send(input, options)
}

async function send(input: unknown, options?: unknown): Promise<Response> {
  const request = new Request(input, options)
  const { method, url, redirect, integrity } = request
  const read = bytesOf(Body.take(request), MAX_MESSAGE_BYTES)
  const fields = { kind: 'fetch', method: method.toUpperCase(), url, headers: [...request.headers], redirect }
  // Without an `await` in between, an error of the effect has the line of the user's call.
  const [[status, statusText, headers, from], given] = await download(
    fields,
    read instanceof Uint8Array ? read : await read,
    request.signal,
  )
  const body = integrity === '' ? given : await checked(integrity, await bytesOf(given))
  const received = new Received(headers, WITHOUT_BODY.has(status) || method === 'HEAD' ? null : body)
  const response = new Response(received, { statusText: statusText.replaceAll(/[^\t -~\x80-\xff]/g, '?') })
  const asked = url.replace(/#.*/, '')
  return withOrigin(response, { type: 'basic', status, url: from || asked, redirected: from !== '' && from !== asked })
}

/** Only the digests of the strongest algorithm count. https://www.w3.org/TR/sri/ */
async function checked(integrity: string, body: Uint8Array): Promise<Uint8Array> {
  const bits = ['512', '384', '256'].find((one) => integrity.includes(`sha${one}-`))
  if (bits === undefined) return body
  const digest = btoa(String.fromCharCode(...new Uint8Array(await crypto.subtle.digest(`SHA-${bits}`, body.slice()))))
  if (
    !integrity
      .replaceAll('_', '/')
      .replaceAll('-', '+')
      .includes(`sha${bits}+${digest.replaceAll('=', '')}`)
  )
    throw new TypeError('the response does not have the digest that `integrity` names')
  return body
}

function optionsOf(init: unknown): Options {
  if (init !== undefined && init !== null && !isObject(init)) throw new TypeError('the options must be an object')
  return Object(init)
}

function addressOf(input: unknown, mayHaveUser: boolean): string {
  const text = toText(input)
  const url = URL.parse(text)
  if (url === null) throw new TypeError(`${JSON.stringify(text)} is no whole URL, such as https://example.com/`)
  if (!mayHaveUser && url.username + url.password !== '')
    throw new TypeError('the URL of a request cannot have a user or a password; send the header Authorization')
  return url.href
}

function methodOf(given: unknown, former: Request | undefined): string {
  if (given === undefined) return former?.method ?? 'GET'
  const method = toText(given)
  if (!TOKEN.test(method) || /^(connect|trace|track)$/i.test(method)) throw new TypeError(`a request cannot have the method "${method}"`)
  return /^(delete|get|head|options|post|put)$/i.test(method) ? method.toUpperCase() : method
}

function settingsOf(options: Options, former: Options = DEFAULT_SETTINGS): Options {
  const settings = { ...former }
  for (const name of ['integrity', 'referrer', ...Object.keys(CHOICES)]) {
    if (options[name] === undefined) continue
    const value = toText(options[name])
    const choices = CHOICES[name]?.split(',')
    if (choices?.includes(value) === false) throw new TypeError(`${name} is "${value}"; it must be one of ${JSON.stringify(choices)}`)
    settings[name] = name === 'referrer' && value !== '' ? addressOf(value, true) : value
  }
  if (options['keepalive'] !== undefined) settings['keepalive'] = Boolean(options['keepalive'])
  return settings
}
