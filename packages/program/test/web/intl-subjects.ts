// Random calls of Intl and of the methods that stand for it. Each names its locale and zone, since those of the host can be any.
import type { Draw, Loose, Subject } from './draw.ts'
import { decode } from './subjects.ts'

const LOCALES =
  'en en-US en-us en-GB en-CA en-AU en-IN de de-DE es es-ES fr fr-FR it it-IT nl nl-NL pt pt-BR sv sv-SE ja ja-JP zh zh-CN'.split(' ')
const OTHER_LOCALES =
  'de-CH de-AT en-NZ en-ZA es-MX es-419 fr-CA pt-PT pl ru uk cs da fi hu ko th tr az lt el hy he hi ar ar-EG fa zh-TW de-JP xx'.split(' ')
/** No government has changed these for years, so that the data of Node and ours agree. */
export const ZONES: string[] =
  'UTC utc Etc/UTC Etc/GMT-3 Europe/Berlin europe/london America/New_York America/Los_Angeles America/Sao_Paulo America/St_Johns Asia/Tokyo Asia/Kolkata Asia/Kathmandu Australia/Lord_Howe Pacific/Apia US/Central'.split(
    ' ',
  )
const DIGITS = ['numeric', '2-digit']
const WORDS = ['short', 'long', 'narrow']
const STYLES = ['full', 'long', 'medium', 'short']
const LETTERS = Array.from('aAbBeEoOsSzZlch019 -_.,!$+')
const OTHERS = [
  ...Array.from('äÄáàâéÉèêñçøØåłßæœıİ²½ﬁ…·\t\0\u0301\u0308\u00adаАяЯеёийЙαΆωあアかがｱ日本中文한국เกาאבأا😀👍€٣'),
  'ss',
  'ae',
  '10',
  '007',
]

const localeOf = (draw: Draw): string => draw.one(draw.below(8) ? LOCALES : OTHER_LOCALES)
/** Most times are near today, and a few are far away. */
export const timeOf = (draw: Draw): number =>
  draw.below(6)
    ? (draw.below(1_200_000) + 300_000) * 1_800_000 - draw.one([0, 1, 1234])
    : (draw.below(2_000_000) - 1_000_000) * draw.one([7_654_321, 98_765_432])

function dateOptions(draw: Draw): Loose {
  const date = () => draw.options({ weekday: WORDS, year: DIGITS, month: [...DIGITS, ...WORDS], day: DIGITS }, 2)
  const time = () => ({ hour: draw.one(DIGITS), ...draw.options({ minute: DIGITS, second: DIGITS }, 2) })
  const whole = () => draw.options({ year: DIGITS, month: [...DIGITS, 'short', 'long'], day: DIGITS, hour: DIGITS, minute: DIGITS }, 1)
  const styles = () => draw.options({ dateStyle: STYLES, timeStyle: STYLES }, 2)
  return {
    timeZone: draw.one(ZONES),
    ...draw.one([() => ({}), date, time, whole, styles, () => ({ ...date(), ...time() })])(),
    ...draw.options({ hour12: [true, false], hourCycle: ['h12', 'h23'], timeZoneName: ['short', 'long', 'shortOffset', 'longOffset'] }, 5),
    ...draw.options(
      { era: ['short'], second: DIGITS, fractionalSecondDigits: [3], dayPeriod: ['short'], calendar: ['gregory', 'buddhist'] },
      30,
    ),
  }
}

export const subjects: Record<string, Subject> = {
  async dates(draw, note) {
    const locale = localeOf(draw)
    const options = dateOptions(draw)
    const date = new Date(timeOf(draw))
    const method = draw.one(['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString'] as const)
    await note([method, locale, options, date], () => date[method](locale, options))
    await note('parts', () => new Intl.DateTimeFormat(locale, options).formatToParts(date).map(({ type, value }) => `${type}=${value}`))
    // Node takes letters in the words of a pattern for fields of the time, so those are left out.
    const fields = ['locale', 'calendar', 'numberingSystem', 'timeZone', 'hourCycle', 'year', 'dateStyle', 'timeStyle']
    await note('resolved', () => JSON.stringify(Intl.DateTimeFormat(locale, options).resolvedOptions(), fields))
  },
  async numbers(draw, note) {
    const options = {
      ...draw.one([
        {},
        { style: 'percent' },
        { style: 'currency', currency: draw.one(['USD', 'eur', 'JPY', 'GBP', 'CHF', 'KWD', 'SEK', 'BRL', 'INR']) },
      ]),
      ...draw.options({ minimumFractionDigits: [0, 2, 4], maximumFractionDigits: [0, 1, 2, 20], useGrouping: [true, false] }, 4),
      ...draw.options({ minimumIntegerDigits: [0, 2, 5], minimumSignificantDigits: [1, 3], maximumSignificantDigits: [1, 2, 6] }, 10),
      ...draw.options({ currencyDisplay: ['code', 'name'], notation: ['compact'], signDisplay: ['always'] }, 30),
    }
    const special = draw.one([0, -0, 0.5, 1.005, 0.0005, 999.9995, 1e21, 1e-7, Number.NaN, Number.NEGATIVE_INFINITY, 12345678901234567890n])
    const locale = localeOf(draw)
    const value = draw.below(4) ? Number(`${draw.below(20_000) - 5000}e${draw.below(12) - 7}`) : special
    await note([locale, options, value], () => value.toLocaleString(locale, options))
    await note('list', () => [value, null, 'a', Float64Array.of(1234.5)].toLocaleString(locale, options))
    await note('text', () => new Intl.NumberFormat(locale, options).format('-12345678901234567890.125' as never))
    const other = draw.one(OTHER_LOCALES)
    await note(other, () => value.toLocaleString(other))
  },
  async collation(draw, note) {
    const pieces = draw.below(3) ? [...LETTERS, ...OTHERS] : LETTERS
    const start = draw.text(pieces, 2)
    const kin = draw.one([
      pieces,
      Array.from('aAäÄáâåª'),
      Array.from('oOøØöóº'),
      ['s', 'S', 'ss', 'ß', 'ś'],
      Array.from('еЕёЁиИй'),
      Array.from('あアｱぁかが'),
      Array.from('0129²'),
    ])
    const one = start + draw.text(kin, 3)
    const other = start + draw.text(kin, 3)
    const locale = draw.below(2) ? 'en' : localeOf(draw)
    const options = {
      ...draw.options({ numeric: [true], sensitivity: ['base', 'accent', 'case', 'variant'] }),
      ...draw.options({ caseFirst: ['upper', 'lower'], ignorePunctuation: [true] }, 12),
    }
    await note([one, other, locale, options], () => one.localeCompare(other, locale, options))
    const any = (): string => draw.many(2, () => String.fromCodePoint(draw.below(draw.one([0x250, 0x2000, 0xd800])))).join('')
    const left = any()
    const right = any()
    await note([left, right], () => new Intl.Collator('en').compare(left, right))
  },
  async casing(draw, note) {
    const text = draw.text(Array.from('iIıİjJÌßάΣσև\u0307\u0301 a'))
    const locale = draw.one(['en', 'de-DE', 'tr', 'az-Latn', 'lt', 'el', 'hy'])
    await note([text, locale], () => text.toLocaleUpperCase(locale))
    await note('lower', () => text.toLocaleLowerCase(locale))
  },
  async decoders(draw, note) {
    const label = draw.one(['UTF8', 'utf-16le', 'utf-16be', 'iso-8859-2', 'iso-8859-15', 'koi8-r', 'windows-1251', 'macintosh', 'none'])
    const decoder = await note(label, () => new TextDecoder(label, draw.options({ fatal: [true], ignoreBOM: [true] })))
    if (decoder) await decode(draw, note, decoder)
  },
}
