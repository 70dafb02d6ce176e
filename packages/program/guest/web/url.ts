// The engine parses URLs with Ada, as Node does. Its binding lacks the query as an object, which is added here.
// https://url.spec.whatwg.org/#interface-urlsearchparams
import { isObject, needArguments, PairList, pairsOf, tag, toWellFormed, withPair } from './idl.js'

type Pair = [name: string, value: string]

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const queries = new WeakMap<URL, URLSearchParams>()
let bind: (query: URLSearchParams, url: URL) => void
/** The URL whose `searchParams` a query is. */
export let urlOf: (query: object) => URL | undefined

class URLSearchParams extends PairList {
  #pairs: Pair[]
  #url: URL | undefined
  /** The URL's query when the pairs last agreed with it. */
  #search = ''

  constructor(init: unknown = '') {
    super()
    this.#pairs = isObject(init)
      ? pairsOf(init, 'URLSearchParams').map(([name, value]) => [toWellFormed(name), toWellFormed(value)])
      : parse(toWellFormed(init ?? ''))
  }

  static {
    bind = (query, url) => void (query.#url = url)
    urlOf = (query) => (#url in query ? query.#url : undefined)
  }

  get size(): number {
    return this._pairs().length
  }

  append(name: unknown, value: unknown): void {
    needArguments(arguments.length, 2, 'append')
    this._pairs().push([toWellFormed(name), toWellFormed(value)])
    this.#write(this.#pairs)
  }

  delete(name: unknown, value?: unknown): void {
    needArguments(arguments.length, 1, 'delete')
    const matches = matcher(name, value)
    this.#write(this._pairs().filter((pair) => !matches(pair)))
  }

  get(name: unknown): string | null {
    needArguments(arguments.length, 1, 'get')
    return this._pairs().find(matcher(name))?.[1] ?? null
  }

  getAll(name: unknown): string[] {
    needArguments(arguments.length, 1, 'getAll')
    return this._pairs()
      .filter(matcher(name))
      .map((pair) => pair[1])
  }

  has(name: unknown, value?: unknown): boolean {
    needArguments(arguments.length, 1, 'has')
    return this._pairs().some(matcher(name, value))
  }

  set(name: unknown, value: unknown): void {
    needArguments(arguments.length, 2, 'set')
    this.#write(withPair(this._pairs(), [toWellFormed(name), toWellFormed(value)]))
  }

  sort(): void {
    this.#write(this._pairs().toSorted(([one], [other]) => (one < other ? -1 : Number(one > other))))
  }

  override toString(): string {
    return serialize(this._pairs())
  }

  _pairs(): Pair[] {
    const search = this.#url?.search ?? ''
    if (search !== this.#search) [this.#pairs, this.#search] = [parse(search), search]
    return this.#pairs
  }

  #write(pairs: Pair[]): void {
    this.#pairs = pairs
    if (this.#url === undefined) return
    this.#url.search = serialize(pairs)
    this.#search = this.#url.search
  }
}

function matcher(name: unknown, value?: unknown): (pair: Pair) => boolean {
  const wantedName = toWellFormed(name)
  const wantedValue = value === undefined ? undefined : toWellFormed(value)
  return (pair) => pair[0] === wantedName && (wantedValue === undefined || pair[1] === wantedValue)
}

function parse(text: string): Pair[] {
  const pieces = (text.startsWith('?') ? text.slice(1) : text).replaceAll('+', ' ').split('&').filter(Boolean)
  return pieces.map((piece) => {
    const at = piece.indexOf('=')
    return at < 0 ? [decode(piece), ''] : [decode(piece.slice(0, at)), decode(piece.slice(at + 1))]
  })
}

function decode(text: string): string {
  if (!text.includes('%')) return text
  return text.replaceAll(/(%[\da-f]{2})+/gi, (run) => decoder.decode(Reflect.get(Uint8Array, 'fromHex')(run.replaceAll('%', ''))))
}

function serialize(pairs: readonly Pair[]): string {
  const text = pairs.map(([name, value]) => `${encodeURIComponent(name)}=${encodeURIComponent(value)}`).join('&')
  return text.replaceAll(/%20|[!'()~]/g, (mark) => (mark === '%20' ? '+' : `%${mark.charCodeAt(0).toString(16).toUpperCase()}`))
}

Object.defineProperty(URL.prototype, 'searchParams', {
  configurable: true,
  get(this: URL) {
    let query = queries.get(this)
    if (query === undefined) {
      queries.set(this, (query = new URLSearchParams()))
      bind(query, this)
    }
    return query
  },
})
// The binding would pass half a character on as bytes that are no UTF-8.
for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(URL.prototype))) {
  const write: unknown = Reflect.get(property, 'set')
  if (typeof write !== 'function') continue
  Object.defineProperty(URL.prototype, name, {
    set(value: unknown) {
      write.call(this, toWellFormed(value))
      // After a host that it has refused, Ada refuses the next port too, until it has parsed the URL again.
      if (name.startsWith('host')) Reflect.set(this, 'href', Reflect.get(this, 'href'))
    },
  })
}

const EngineUrl = URL
const canParse = URL.canParse.bind(URL)
const textsOf = ([url, base]: unknown[]): [string, string?] =>
  base === undefined ? [toWellFormed(url)] : [toWellFormed(url), toWellFormed(base)]

function Url(...parts: unknown[]): URL {
  if (new.target === undefined) throw new TypeError('URL needs `new`')
  const texts = textsOf(parts)
  try {
    return Reflect.construct(EngineUrl, texts, new.target)
  } catch {
    throw Object.assign(new TypeError('Invalid URL'), { code: 'ERR_INVALID_URL', input: texts[0] })
  }
}

Object.defineProperty(Url, 'name', { value: 'URL' })
Object.defineProperty(EngineUrl.prototype, 'constructor', { value: Url })
Object.assign(Url, {
  prototype: EngineUrl.prototype,
  canParse: (...parts: unknown[]) => canParse(...textsOf(parts)),
  parse(...parts: unknown[]) {
    const texts = textsOf(parts)
    try {
      return new EngineUrl(...texts)
    } catch {
      return null
    }
  },
})
tag(Url, URLSearchParams)
Object.assign(globalThis, { URL: Url, URLSearchParams })
