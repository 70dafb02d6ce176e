// https://fetch.spec.whatwg.org/#headers-class
import { isObject, needArguments, PairList, pairsOf, tag, toText } from './idl.js'

type Pair = readonly [name: string, value: string]

/** The form of a header's name and of a method. */
export const TOKEN: RegExp = /^[\w!#$%&'*+.^`|~-]+$/
/** A value that needs neither trimming nor a closer look, as most do. */
const SIMPLE = /^[!-~]([ -~]*[!-~])?$/
const COOKIE = 'set-cookie'

/** Makes headers of pairs that the node has checked already. */
export let trustedHeaders: (pairs: readonly Pair[]) => Headers

export class Headers extends PairList {
  /** The values of each name. Only those of `set-cookie` are kept apart. */
  readonly #values = new Map<string, string[]>()
  #sorted: Pair[] | undefined

  constructor(init?: unknown) {
    super()
    if (init === undefined) return
    if (!isObject(init)) throw new TypeError('headers must be an object, or pairs of a name and a value')
    for (const [name, value] of pairsOf(init, 'Headers')) this.#add(nameOf(name), valueOf(value))
  }

  static {
    trustedHeaders = (pairs) => {
      const headers = new Headers()
      for (const pair of pairs) headers.#add(pair[0].toLowerCase(), pair[1])
      return headers
    }
  }

  append(name: unknown, value: unknown): void {
    needArguments(arguments.length, 2, 'append')
    this.#add(nameOf(name), valueOf(value))
  }

  delete(name: unknown): void {
    needArguments(arguments.length, 1, 'delete')
    this.#values.delete(nameOf(name))
    this.#sorted = undefined
  }

  get(name: unknown): string | null {
    needArguments(arguments.length, 1, 'get')
    return this.#values.get(nameOf(name))?.join(', ') ?? null
  }

  getSetCookie(): string[] {
    return [...(this.#values.get(COOKIE) ?? [])]
  }

  has(name: unknown): boolean {
    needArguments(arguments.length, 1, 'has')
    return this.#values.has(nameOf(name))
  }

  set(name: unknown, value: unknown): void {
    needArguments(arguments.length, 2, 'set')
    this.#values.set(nameOf(name), [valueOf(value)])
    this.#sorted = undefined
  }

  _pairs(): Pair[] {
    this.#sorted ??= [...this.#values.keys()]
      .toSorted()
      .flatMap((name) => (this.#values.get(name) ?? []).map((value): Pair => [name, value]))
    return this.#sorted
  }

  #add(name: string, value: string): void {
    const values = this.#values.get(name)
    if (values === undefined) this.#values.set(name, [value])
    else if (name === COOKIE) values.push(value)
    else values[0] += (name === 'cookie' ? '; ' : ', ') + value
    this.#sorted = undefined
  }
}

function nameOf(given: unknown): string {
  const name = toText(given)
  if (!TOKEN.test(name)) throw new TypeError(`${JSON.stringify(name)} cannot be the name of a header`)
  return name.toLowerCase()
}

function valueOf(given: unknown): string {
  const text = toText(given)
  if (SIMPLE.test(text)) return text
  const value = text.replace(/^[\t\n\r ]+/, '').replace(/(?<![\t\n\r ])[\t\n\r ]+$/, '')
  if (/[\0\n\r\u0100-\uffff]/.test(value))
    throw new TypeError('the value of a header cannot have a line break, a zero or a character beyond Latin-1; use encodeURIComponent')
  return value
}

tag(Headers)
Object.assign(globalThis, { Headers })
