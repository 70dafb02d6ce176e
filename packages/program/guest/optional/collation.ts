// Intl.Collator and localeCompare. Letters decide first, then accents, and then case. NaN stands for an order that the table cannot tell.
import { allowOnly, define, offer, optionsOf, refusal, tagOf } from '../intl/locales.js'
import { LANGUAGES, type Letter, lettersOf } from '../intl/weights.js'
import { toText } from '../web/idl.js'

const SENSITIVITIES = ['base', 'accent', 'case', 'variant']
const PRINTABLE = /^[ -~]*$/
const ASCII_WEIGHTS = Array.from({ length: 127 }, (_, code) => lettersOf(String.fromCharCode(code), false)[0]?.primary ?? 0)

class Collator {
  readonly #tag: string
  readonly #sensitivity: string
  readonly #isNumeric: boolean
  readonly #isUpperFirst: boolean
  readonly #ignoresPunctuation: boolean
  /** The kinds of text that the locale sorts as English does, unless that is all text. */
  readonly #alphabets: readonly RegExp[] | undefined

  constructor(locales?: unknown, given?: unknown) {
    const options = optionsOf(given)
    const { sensitivity = 'variant', numeric, caseFirst, ignorePunctuation } = options
    allowOnly(options, { usage: 'sort', collation: 'default' })
    if (caseFirst !== 'upper' && caseFirst !== 'lower') allowOnly(options, { caseFirst: 'false' })
    this.#tag = tagOf(locales)
    this.#sensitivity = toText(sensitivity)
    if (!SENSITIVITIES.includes(this.#sensitivity)) throw new RangeError(`sensitivity must be one of ${SENSITIVITIES.join(', ')}`)
    this.#isNumeric = Boolean(numeric)
    this.#isUpperFirst = caseFirst === 'upper'
    this.#ignoresPunctuation = Boolean(ignorePunctuation)
    const has = (kind: keyof typeof LANGUAGES): boolean => LANGUAGES[kind].includes(this.#tag.slice(0, 2))
    // Canadian French compares accents from the end of a word.
    if (!has('all') || this.#tag === 'fr-CA')
      this.#alphabets = [...(has('ascii') ? [/^[\t-~]*$/] : []), ...(has('cyrillic') ? [/^[\t-@\u0400-\u045f]*$/] : [])]
  }

  get compare(): (one: unknown, other: unknown) => number {
    return (one, other) => Collator.order(this, toText(one), toText(other))
  }

  static order(collator: Collator, one: string, other: string): number {
    if (one === other) return 0
    const order = collator.#order(one, other)
    if (Number.isNaN(order))
      throw refusal(
        `tell the order of ${JSON.stringify(one.slice(0, 40))} and ${JSON.stringify(other.slice(0, 40))} in ${collator.#tag}`,
        'compare them with <',
      )
    return Math.sign(order)
  }

  #order(one: string, other: string): number {
    const both = one + other
    if (this.#alphabets?.some((alphabet) => alphabet.test(both)) === false) return Number.NaN
    if (this.#ignoresPunctuation && /[^\p{L}\p{Nd}]/u.test(both)) return Number.NaN
    if (!this.#isNumeric && PRINTABLE.test(both)) {
      // Most comparisons end here, after few of the steps that a program may take.
      for (let at = 0; at < one.length && at < other.length; at++) {
        const order = (ASCII_WEIGHTS[one.charCodeAt(at)] ?? 0) - (ASCII_WEIGHTS[other.charCodeAt(at)] ?? 0)
        if (order !== 0) return order
      }
      if (one.length !== other.length) return one.length - other.length
    }
    const left = lettersOf(one, this.#isNumeric)
    const right = lettersOf(other, this.#isNumeric)
    const first = (compare: (one: Letter, other: Letter) => number): number => {
      for (let at = 0; at < left.length || at < right.length; at++) {
        const mine = left[at]
        const theirs = right[at]
        // A letter that is not known may count for nothing.
        const order = mine && theirs ? compare(mine, theirs) : Math.sign((mine?.primary ?? 0) - (theirs?.primary ?? 0))
        if (order !== 0) return order
      }
      return 0
    }
    const byLetters = first(byLetter)
    if (byLetters !== 0 || this.#sensitivity === 'base') return byLetters
    const byAccents = this.#sensitivity === 'case' ? 0 : first(byAccent)
    if (byAccents !== 0 || this.#sensitivity === 'accent') return byAccents
    const byForms = first(byForm)
    if (!this.#isUpperFirst && this.#sensitivity === 'variant') return byForms
    // Only in plain Latin letters is every other form a matter of case.
    if (!/^([ -~]|[\u0300-\u0308])*$/.test(both.normalize('NFD'))) return Number.NaN
    return this.#isUpperFirst && byForms !== 0 ? -byForms : byForms
  }
}

function byLetter(one: Letter, other: Letter): number {
  if (one.digits === undefined || other.digits === undefined) return one.primary - other.primary
  return one.digits.length - other.digits.length || byCode(one.digits, other.digits)
}

function byAccent(one: Letter, other: Letter): number {
  const isSure = one.variantOf === other.variantOf || (Number.isInteger(one.secondary) && Number.isInteger(other.secondary))
  if (one.secondary === other.secondary) return isSure ? byCode(one.accents, other.accents) : Number.NaN
  const lower = one.secondary < other.secondary ? one : other
  const isPlain = lower.accents === '' && (lower.secondary === 0 || (isSure && one.accents === other.accents))
  return isPlain ? one.secondary - other.secondary : Number.NaN
}

function byForm(one: Letter, other: Letter): number {
  if (one.variantOf === other.variantOf) return one.tertiary - other.tertiary
  const isPlain = ({ variantOf, tertiary }: Letter): boolean => variantOf === undefined && tertiary === 0
  return isPlain(one) ? -1 : isPlain(other) ? 1 : Number.NaN
}

function byCode(one: string, other: string): number {
  return one < other ? -1 : Number(one > other)
}

offer('Collator', Collator, ['resolvedOptions'])
const usual = new Collator()
/** A sort asks with the same arguments many times. */
let last = { key: '', collator: usual }
define(String.prototype, 'localeCompare', function localeCompare(this: unknown, other: unknown, locales?: unknown, options?: unknown) {
  if (locales === undefined && options === undefined) return Collator.order(usual, toText(this), toText(other))
  const { sensitivity, numeric, caseFirst, ignorePunctuation, usage, collation } = optionsOf(options)
  const key = JSON.stringify([String(locales), sensitivity, numeric, caseFirst, ignorePunctuation, usage, collation])
  if (key !== last.key) last = { key, collator: new Collator(locales, options) }
  return Collator.order(last.collator, toText(this), toText(other))
})
