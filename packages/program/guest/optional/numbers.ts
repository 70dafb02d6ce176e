// Intl.NumberFormat, and the methods of numbers and lists that stand for it.
import { digitsOf, type Precision, precisionOf } from '../intl/digits.js'
import { allowOnly, define, offer, optionsOf, readerOf, refusal, tagOf } from '../intl/locales.js'
import { toText } from '../web/idl.js'

interface Symbols {
  readonly group: string
  readonly decimal: string
  /** How many digits a number needs to be written in groups. */
  readonly groupedFrom: number
  /** Whether the groups before the last one have two digits, as in India. */
  readonly isInPairs: boolean
  readonly negative: string
  readonly nan: string
  readonly infinity: string
}

declare const NUMBERS: {
  /** The locales that have each set of symbols, which is JSON. A locale that is not listed has those of its language. */
  readonly tagsBySymbols: Readonly<Record<string, string>>
  /** Each code, followed by the number of its decimals. */
  readonly currencies: string
  /** For `percent`, `byCode` and each currency with a symbol: what stands around `#`, for a positive number and after a bar for a negative one. */
  readonly patterns: Readonly<Record<string, string>>
}

const table = NUMBERS
const patternsOf = readerOf<Readonly<Record<string, string>>>(table.patterns, 'write currencies and percentages')
const USUAL = { notation: 'standard', signDisplay: 'auto', roundingMode: 'halfExpand', roundingIncrement: 1, roundingPriority: 'auto' }

class NumberFormat {
  readonly #symbols: Symbols
  readonly #precision: Precision
  readonly #patterns: readonly string[]
  readonly #style: unknown
  readonly #groupedFrom: number

  constructor(locales?: unknown, given?: unknown) {
    const tag = tagOf(locales)
    const options = optionsOf(given)
    const { style = 'decimal', currency, currencyDisplay, useGrouping = 'auto' } = options
    allowOnly(options, { ...USUAL, numberingSystem: 'latn', currencySign: 'standard', trailingZeroDisplay: 'auto' })
    this.#style = style
    this.#symbols = symbolsOf(tag)
    if (useGrouping !== 'auto' && typeof useGrouping !== 'boolean') allowOnly(options, { useGrouping: 'auto' })
    this.#groupedFrom = useGrouping === 'auto' ? this.#symbols.groupedFrom : useGrouping ? 4 : Number.POSITIVE_INFINITY
    if (style === 'currency') {
      if (currency === undefined) throw new TypeError('the style currency needs the option currency')
      if (currencyDisplay !== 'code') allowOnly(options, { currencyDisplay: 'symbol' })
      const code = toText(currency).toUpperCase()
      const digits = /^[A-Z]{3}$/.test(code) ? new RegExp(`${code}(\\d)`).exec(table.currencies)?.[1] : undefined
      if (digits === undefined) throw refusal(`write the currency ${code}`, 'give a code such as USD')
      const { [code]: own, byCode = '' } = patternsOf(tag)
      this.#patterns = (own === undefined || currencyDisplay === 'code' ? byCode.replaceAll('¤', code) : own).split('|')
      this.#precision = precisionOf(options, Number(digits), Number(digits))
    } else {
      if (style !== 'percent') allowOnly(options, { style: 'decimal' })
      this.#patterns = style === 'percent' ? (patternsOf(tag)['percent'] ?? '').split('|') : ['#', this.#symbols.negative]
      this.#precision = precisionOf(options, 0, style === 'percent' ? 0 : 3)
    }
  }

  get format(): (value?: unknown) => string {
    return (value) => {
      // Text keeps all its digits, as an amount of money needs.
      const isExact = typeof value === 'bigint' || (typeof value === 'string' && /^-?\d{1,300}(\.\d{1,300})?$/.test(value))
      const number = Number(value)
      const text = isExact ? String(value) : Object.is(number, -0) ? '-0' : String(number)
      const [before, after] = this.#patterns[Number(text.startsWith('-'))]?.split('#') ?? []
      return `${before}${this.#unsigned(text.replace(/^-/, ''))}${after}`
    }
  }

  #unsigned(text: string): string {
    const { group, decimal, isInPairs, nan, infinity } = this.#symbols
    if (!/^\d/.test(text)) {
      if (this.#style === 'currency') throw refusal(`write ${text} as an amount of money`, 'check the number first')
      return text === 'NaN' ? nan : infinity
    }
    const [whole, fraction] = digitsOf(text, this.#style === 'percent' ? 2 : 0, this.#precision)
    const grouped =
      whole.length < this.#groupedFrom ? whole : whole.replaceAll(isInPairs ? /\B(?=(\d\d)*\d{3}$)/g : /\B(?=(\d{3})+$)/g, group)
    return fraction === '' ? grouped : grouped + decimal + fraction
  }
}

function symbolsOf(tag: string): Symbols {
  const find = (wanted: string): string | undefined =>
    Object.keys(table.tagsBySymbols).find((key) => table.tagsBySymbols[key]?.includes(` ${wanted} `))
  const symbols: Symbols | null = JSON.parse(find(tag) ?? find(tag.slice(0, 2)) ?? 'null')
  if (symbols === null) throw refusal(`write numbers in the locale ${tag}`)
  return symbols
}

offer('NumberFormat', NumberFormat, ['formatToParts', 'formatRange', 'formatRangeToParts', 'resolvedOptions'])
const usual = new NumberFormat()
for (const { prototype } of [Number, BigInt]) {
  define(prototype, 'toLocaleString', function toLocaleString(this: number | bigint, locales?: unknown, options?: unknown) {
    return (locales === undefined && options === undefined ? usual : new NumberFormat(locales, options)).format(this.valueOf())
  })
}
// The engine's own methods do not pass the locale on to the items.
for (const prototype of [Array.prototype, Object.getPrototypeOf(Uint8Array.prototype)]) {
  define(prototype, 'toLocaleString', function toLocaleString(this: ArrayLike<unknown>, locales?: unknown, options?: unknown) {
    return Array.from(this, (item) => (item === undefined || item === null ? '' : Object(item).toLocaleString(locales, options))).join()
  })
}
