// What the parts of Intl share. Each gives Node's result or refuses, and reads only tables that lie in the program.
import { toText } from '../web/idl.js'

export type Options = Readonly<Record<string, unknown>>

export const refusal = (what: string, instead = 'do that in the client, or in a function of the application'): RangeError =>
  new RangeError(`a program cannot ${what}; ${instead}`)

/** The first locale that was asked for, in its usual spelling. */
export function tagOf(locales: unknown): string {
  const first: unknown = Array.isArray(locales) ? locales[0] : locales
  if (first === undefined) return 'en-US'
  if (first === null) throw new TypeError('a locale cannot be null')
  const [, language, region] = /^([a-z]{2})(?:-([a-z]{2}|\d{3}))?$/i.exec(toText(first)) ?? []
  if (language === undefined && toText(first).includes('-u-ca-'))
    throw refusal(
      `use the calendar that the locale "${toText(first)}" names`,
      'it has only the Gregorian one, with which `Date` and luxon work',
    )
  if (language === undefined) throw refusal(`use the locale "${toText(first)}"`, 'give a language, or one with a region, such as en-US')
  return language.toLowerCase() + (region === undefined ? '' : `-${region.toUpperCase()}`)
}

/** Gives a function that finds a locale's entry in a table of JSON texts. A language alone means its first locale. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The caller knows what its table holds.
export function readerOf<Entry>(table: Readonly<Record<string, string>>, what: string): (tag: string) => Entry {
  const parsed = new Map<string, Entry>()
  return (tag) => {
    const text = table[Object.keys(table).find((one) => one === tag || one.startsWith(`${tag}-`)) ?? '']
    if (text === undefined) throw refusal(`${what} in the locale ${tag}`, `it has ${Object.keys(table).join(', ')}`)
    const entry: Entry = parsed.get(tag) ?? JSON.parse(text)
    parsed.set(tag, entry)
    return entry
  }
}

export function optionsOf(given: unknown): Options {
  if (given === null) throw new TypeError('the options cannot be null')
  return Object(given)
}

/** Refuses each of these options unless it is absent or has the value that is given here. */
export function allowOnly(options: Options, allowed: Options): void {
  for (const [name, value] of Object.entries(allowed))
    if (options[name] !== undefined && options[name] !== value) throw refusal(`use the option ${name}: ${toText(options[name])}`)
}

/** Gives a class methods that refuse. */
export function refuseMethods(owner: object, name: string, methods: readonly string[]): void {
  for (const method of methods) {
    define(owner, method, () => {
      throw refusal(`use ${name}.${method}`)
    })
  }
}

export function define(owner: object, name: string | symbol, value: unknown): void {
  Object.defineProperty(owner, name, { value, writable: true, configurable: true })
}

/** Puts a class into `Intl`, if the program has that. It can be called without `new`, as Node's can. */
export function offer(name: string, Class: new (locales?: unknown, options?: unknown) => object, lacks: readonly string[]): void {
  const callable = new Proxy(Class, { apply: (_class, _this, [locales, options]) => new Class(locales, options) })
  refuseMethods(Class.prototype, `Intl.${name}`, lacks)
  refuseMethods(Class, `Intl.${name}`, ['supportedLocalesOf'])
  define(Class.prototype, Symbol.toStringTag, `Intl.${name}`)
  if ('Intl' in globalThis) define(Intl, name, callable)
}
