// Intl.DateTimeFormat, and the methods of Date that stand for it.
import { shared } from '../host.js'
import { type DateLocale, type Defaults, dateLocaleOf, KEEPS_NARROW_SPACE, PATTERN_OPTIONS, patternOf } from '../intl/date-patterns.js'
import { allowOnly, define, type Options, offer, optionsOf, refusal, tagOf } from '../intl/locales.js'
import type { Zone } from '../intl/zone.js'
import { toText } from '../web/idl.js'

interface Part {
  readonly type: string
  readonly value: string
}

const UTC: Zone = { name: 'UTC', offsetAt: () => 0, namesAt: () => undefined }
const OPTION_NAMES = [...PATTERN_OPTIONS, 'timeZone', 'calendar', 'numberingSystem', 'dayPeriod']
const MAX_MS = 8.64e15
const DAY_MS = 86_400_000
/** The number that each field has at a time. */
const FIELDS: Readonly<Record<string, (time: Date) => number>> = {
  era: (time) => Number(time.getUTCFullYear() > 0),
  year: (time) => Math.max(time.getUTCFullYear(), 1 - time.getUTCFullYear()),
  month: (time) => time.getUTCMonth() + 1,
  day: (time) => time.getUTCDate(),
  weekday: (time) => time.getUTCDay(),
  dayPeriod: (time) => Number(time.getUTCHours() >= 12),
  h11: (time) => time.getUTCHours() % 12,
  h12: (time) => time.getUTCHours() % 12 || 12,
  h23: (time) => time.getUTCHours(),
  h24: (time) => time.getUTCHours() || 24,
  minute: (time) => time.getUTCMinutes(),
  second: (time) => time.getUTCSeconds(),
  fractionalSecond: (time) => time.getUTCMilliseconds(),
}

class DateTimeFormat {
  readonly #tag: string
  readonly #locale: DateLocale
  readonly #options: Options
  readonly #zone: Zone
  /** The pieces of the pattern, each a type and a form. The form of a literal is its text. */
  readonly #pieces: (readonly [type: string, form: string])[]

  constructor(locales?: unknown, given?: unknown, defaults: Defaults = 'format') {
    const options = optionsOf(given)
    allowOnly(options, { calendar: 'gregory', numberingSystem: 'latn', dayPeriod: undefined })
    this.#tag = tagOf(locales)
    this.#locale = dateLocaleOf(this.#tag)
    this.#options = { ...options }
    this.#zone = zoneOf(options['timeZone'])
    const matches = patternOf(this.#locale, options, defaults).matchAll(/\{(\w+) ?(.*?)\}|[^{]+/g)
    this.#pieces = Array.from(matches, ([text, type, form = '']) => (type === undefined ? ['literal', text] : [type, form]))
  }

  get format(): (date?: unknown) => string {
    return (date) => {
      const text = this.formatToParts(date)
        .map(({ value }) => value)
        .join('')
      return KEEPS_NARROW_SPACE ? text : text.replaceAll('\u202f', ' ')
    }
  }

  formatToParts(date: unknown = Date.now()): Part[] {
    const ms = Math.trunc(Number(date))
    if (!(Math.abs(ms) <= MAX_MS)) throw new RangeError('Invalid time value')
    if (Math.abs(ms) > MAX_MS - 366 * DAY_MS && this.#zone !== UTC)
      throw refusal('write the first or last year that a Date can hold in a time zone')
    const time = new Date(ms + 1000 * this.#zone.offsetAt(ms))
    return this.#pieces.map(([type, form]) => {
      if (type === 'literal') return { type, value: form }
      if (type === 'timeZoneName') return { type, value: this.#zoneName(ms) }
      const number = FIELDS[type]?.(time) ?? 0
      if (form[0] === '#')
        return { type, value: this.#locale.names[Number(form.slice(1))]?.split('|')[type === 'month' ? number - 1 : number] ?? '' }
      const value = form === '4' ? String(number) : String(type === 'year' ? number % 100 : number).padStart(Number(form), '0')
      return { type: type[0] === 'h' ? 'hour' : type, value }
    })
  }

  resolvedOptions(): Options {
    const { dateStyle, timeStyle } = this.#options
    const resolved: Record<string, unknown> = { locale: this.#tag, calendar: 'gregory', numberingSystem: 'latn', timeZone: this.#zone.name }
    const hourCycle = this.#pieces.find(([type]) => type[0] === 'h')?.[0]
    if (hourCycle !== undefined) Object.assign(resolved, { hourCycle, hour12: hourCycle[1] === '1' })
    if (dateStyle !== undefined) resolved['dateStyle'] = dateStyle
    if (timeStyle !== undefined) resolved['timeStyle'] = timeStyle
    if (dateStyle !== undefined || timeStyle !== undefined) return resolved
    for (const name of ['weekday', 'era', 'year', 'month', 'day', 'hour', 'minute', 'second', 'fractionalSecond', 'timeZoneName']) {
      const form = this.#pieces.find(([type]) => type === (name === 'hour' ? hourCycle : name))?.[1]
      if (form === '3') resolved['fractionalSecondDigits'] = 3
      else if (form !== undefined) resolved[name] = /^\d/.test(form) ? (form === '2' ? '2-digit' : 'numeric') : this.#options[name]
    }
    return resolved
  }

  #zoneName(ms: number): string {
    const style = toText(this.#options['timeZoneName'] ?? (this.#options['timeStyle'] === 'full' ? 'long' : 'short'))
    if (style.endsWith('Offset')) return offsetText(this.#zone.offsetAt(ms), style, this.#locale)
    const isAmerican = this.#tag === 'en' || this.#tag === 'en-US'
    const name =
      this.#zone.name === 'UTC' ? this.#locale.utc[style] : isAmerican ? this.#zone.namesAt(ms)?.[Number(style === 'long')] : undefined
    if (name === undefined)
      throw refusal(`tell the name of the zone ${this.#zone.name} at that time in ${this.#tag}`, "use timeZoneName: 'shortOffset'")
    return name
  }
}

function zoneOf(given: unknown): Zone {
  const name = given === undefined ? 'UTC' : toText(given)
  if (name.toUpperCase() === 'UTC') return UTC
  if (shared.zoneNamed === undefined) throw refusal('use time zones unless its code has the word timeZone', 'name that option in the class')
  const zone = shared.zoneNamed(name)
  if (zone === undefined) throw new RangeError(`Invalid time zone specified: ${name}`)
  return zone
}

function offsetText(offset: number, style: string, { behind, noOffset }: DateLocale): string {
  if (offset === 0) return noOffset[style] ?? ''
  const [hours = '', ...rest] = new Date(1000 * Math.abs(offset)).toISOString().slice(11, 19).split(':')
  const text = [style === 'longOffset' ? hours : Number(hours), ...rest].join(':')
  return (offset < 0 ? behind : `${behind.slice(0, -1)}+`) + text.replace(style === 'longOffset' ? /:00$/ : /(:00)+$/, '')
}

offer('DateTimeFormat', DateTimeFormat, ['formatRange', 'formatRangeToParts'])
for (const [name, defaults] of [
  ['toLocaleString', 'both'],
  ['toLocaleDateString', 'date'],
  ['toLocaleTimeString', 'time'],
] as const) {
  /** A loop asks with the same arguments many times, and choosing a pattern costs more than using it. */
  let last: { readonly key: string; readonly format: DateTimeFormat } | undefined
  define(Date.prototype, name, function toLocale(this: Date, locales?: unknown, options?: unknown) {
    if (Number.isNaN(this.getTime())) return 'Invalid Date'
    const key = JSON.stringify([tagOf(locales), optionsOf(options)], OPTION_NAMES)
    if (last?.key !== key) last = { key, format: new DateTimeFormat(locales, options, defaults) }
    return last.format.format(this.getTime())
  })
}
