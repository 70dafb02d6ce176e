// Chooses the pattern for the options of a date format. A pattern is text with fields: `{day 2}` has at least two digits, and
// `{month #3}` takes its word from the fourth list of names.
import { toText } from '../web/idl.js'
import { type Options, readerOf, refusal } from './locales.js'

/** How a locale writes dates. */
export interface DateLocale {
  /** For each key of a date, the index of its pattern, and of the pattern that joins it to a time. */
  readonly dates: readonly number[]
  readonly joints: readonly number[]
  readonly times: readonly number[]
  /** The index of the pattern for the keys of a date and a time together, where joining their patterns would be wrong. */
  readonly restyled: Readonly<Record<string, number>>
  readonly patterns: readonly string[]
  readonly names: readonly string[]
  /** The names of UTC, and of the offset 0, by the option `timeZoneName`. */
  readonly utc: Readonly<Record<string, string>>
  readonly noOffset: Readonly<Record<string, string>>
  /** What stands before a negative offset, such as `GMT-`. */
  readonly behind: string
}

/** What a method writes by default, if the options name none of its fields. */
export type Defaults = 'date' | 'time' | 'both' | 'format'

declare const DATES: {
  /** The choices of options that have a pattern, between bars. */
  readonly dateKeys: string
  readonly timeKeys: string
  readonly hasNarrowSpace: boolean
  readonly locales: Readonly<Record<string, string>>
}

const table = DATES
const DATE_FIELDS = ['weekday', 'era', 'year', 'month', 'day', 'dateStyle']
const TIME_FIELDS = ['hour', 'minute', 'second', 'fractionalSecondDigits', 'timeZoneName', 'timeStyle', 'hour12', 'hourCycle']
const VALUES = /^(numeric|2-digit|narrow|short|medium|long|full|h12|h23|true|false|3|shortOffset|longOffset)$/

export const PATTERN_OPTIONS: string[] = [...DATE_FIELDS, ...TIME_FIELDS]
/** Whether `format` keeps the narrow space that `formatToParts` has before AM and PM. */
export const KEEPS_NARROW_SPACE: boolean = table.hasNarrowSpace
export const dateLocaleOf: (tag: string) => DateLocale = readerOf(table.locales, 'write dates')

export function patternOf(locale: DateLocale, given: Options, defaults: Defaults): string {
  const options = completed(given, defaults)
  const dateKey = keyOf(options, DATE_FIELDS)
  const timeKey = keyOf(options, TIME_FIELDS)
  const whole = locale.patterns[locale.restyled[dateKey + timeKey] ?? -1]
  if (whole !== undefined) return whole
  const find = (indexes: readonly number[], keys: string, key: string): string | undefined => {
    const at = keys.indexOf(`|${key}|`)
    return at < 0 ? undefined : locale.patterns[indexes[keys.slice(0, at).split('|').length - 1] ?? -1]
  }
  const hasClock = hasAny(options, 'hour', 'timeStyle')
  const date = find(locale.dates, table.dateKeys, dateKey)
  const time =
    hasAny(options, 'timeZoneName') && !hasAny(options, 'hour', 'minute', 'second', 'fractionalSecondDigits')
      ? '{timeZoneName}'
      : find(locale.times, table.timeKeys, timeKey)
  const isJoinable = hasClock || time === '{timeZoneName}'
  const joint = isJoinable && date && time ? find(locale.joints, table.dateKeys, dateKey) : undefined
  const pattern = timeKey === '' ? date : dateKey === '' ? time : joint?.replace('<date>', date ?? '').replace('<time>', time ?? '')
  if (!pattern) throw refusal(`write a date with the options ${JSON.stringify(given, PATTERN_OPTIONS)}`)
  return pattern
}

/** Adds the default fields, and drops what has no effect. https://tc39.es/ecma402/#sec-createdatetimeformat */
function completed(given: Options, defaults: Defaults): Options {
  const options = Object.fromEntries(PATTERN_OPTIONS.map((name) => [name, given[name]]))
  const hasDate = hasAny(options, 'weekday', 'year', 'month', 'day')
  const hasTime = hasAny(options, 'hour', 'minute', 'second', 'fractionalSecondDigits')
  if (hasAny(options, 'dateStyle', 'timeStyle')) {
    const isOfOtherMethod = (defaults === 'date' && hasAny(options, 'timeStyle')) || (defaults === 'time' && hasAny(options, 'dateStyle'))
    if (hasDate || hasTime || isOfOtherMethod || hasAny(options, 'era', 'timeZoneName'))
      throw new TypeError('dateStyle and timeStyle go neither with single fields nor with the method for the other')
  } else if (defaults === 'date' ? !hasDate : defaults === 'time' ? !hasTime : !hasDate && !hasTime) {
    if (defaults !== 'time') Object.assign(options, { year: 'numeric', month: 'numeric', day: 'numeric' })
    if (defaults === 'time' || defaults === 'both') Object.assign(options, { hour: 'numeric', minute: 'numeric', second: 'numeric' })
  }
  if (hasAny(options, 'hour12')) Object.assign(options, { hour12: Boolean(options['hour12']), hourCycle: undefined })
  if (!hasAny(options, 'hour', 'timeStyle')) Object.assign(options, { hour12: undefined, hourCycle: undefined })
  return options
}

function hasAny(options: Options, ...names: string[]): boolean {
  return names.some((name) => options[name] !== undefined)
}

/** As scripts/intl/dates.mjs makes it. */
function keyOf(options: Options, names: readonly string[]): string {
  const pieces = names.map((name) => {
    if (options[name] === undefined) return ''
    const value = toText(options[name])
    if (!VALUES.test(value)) throw refusal(`use the option ${name}: ${value}`)
    return `${name[0]}${name.at(-1)}${value.slice(0, 2)}${value.endsWith('Offset') ? 'O' : ''}`
  })
  return pieces.join('')
}
