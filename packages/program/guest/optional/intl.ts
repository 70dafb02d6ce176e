// The global Intl. The parts for dates, numbers and collation put their classes into it.
import { define, readerOf, refusal, refuseMethods, tagOf } from '../intl/locales.js'

declare const WEEKS: Readonly<Record<string, string>>

const weekOf = readerOf<object>(WEEKS, 'tell the days of the week')

/** It has what libraries of dates ask of it. */
class Locale {
  readonly #tag: string

  constructor(tag: unknown, options?: unknown) {
    if (options !== undefined) throw refusal('give options to Intl.Locale')
    this.#tag = tagOf(tag)
  }

  get baseName(): string {
    return this.#tag
  }

  get language(): string {
    return this.#tag.slice(0, 2)
  }

  get region(): string | undefined {
    return this.#tag.slice(3) || undefined
  }

  get weekInfo(): object {
    return this.getWeekInfo()
  }

  getWeekInfo(): object {
    return JSON.parse(JSON.stringify(weekOf(this.#tag)))
  }

  toString(): string {
    return this.#tag
  }
}

refuseMethods(Locale.prototype, 'Intl.Locale', ['maximize', 'minimize'])
for (const name of ['calendars', 'collations', 'hourCycles', 'numberingSystems', 'textInfo', 'timeZones']) {
  Object.defineProperty(Locale.prototype, name, {
    get() {
      throw refusal(`use Intl.Locale.${name}`)
    },
  })
}

const namespace = { Locale }
refuseMethods(namespace, 'Intl', ['getCanonicalLocales', 'supportedValuesOf'])
// If these were absent, luxon would silently write English. Segmenter is absent, since libraries that ask for it can do without.
for (const name of ['Collator', 'DateTimeFormat', 'NumberFormat', 'DisplayNames', 'ListFormat', 'PluralRules', 'RelativeTimeFormat']) {
  define(namespace, name, function refuse() {
    throw refusal(`use Intl.${name}`)
  })
}
define(namespace, Symbol.toStringTag, 'Intl')
define(globalThis, 'Intl', namespace)
