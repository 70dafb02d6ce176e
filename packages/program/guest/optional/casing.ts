// Upper and lower case in the languages that have rules of their own. https://www.unicode.org/Public/UCD/latest/ucd/SpecialCasing.txt
import { define, refusal } from '../intl/locales.js'
import { toText } from '../web/idl.js'

/** What a language changes in a way that is not written here, in decomposed text. */
const REFUSED: Readonly<Record<'upper' | 'lower', Readonly<Record<string, RegExp>>>> = {
  upper: { lt: /\u0307/, el: /\p{Script=Greek}\p{M}/u, hy: /\u0587/ },
  lower: { lt: /[IJ]\p{M}/u, tr: /I\p{M}+\u0307/u, az: /I\p{M}+\u0307/u },
}

function convert(given: unknown, locales: unknown, to: 'upper' | 'lower'): string {
  const text = toText(given)
  const language = toText(Array.isArray(locales) ? locales[0] : locales)
    .replace(/-.*/, '')
    .toLowerCase()
  if (language.includes('_')) throw new RangeError('the parts of a locale are joined by a hyphen')
  if (REFUSED[to][language]?.test(text.normalize('NFD'))) throw refusal(`put this text into ${to} case in the language ${language}`)
  const isTurkic = language === 'tr' || language === 'az'
  if (to === 'upper') return (isTurkic ? text.replaceAll('i', 'İ') : text).toUpperCase()
  return (isTurkic ? text.replaceAll(/İ|I\u0307/g, 'i').replaceAll('I', 'ı') : text).toLowerCase()
}

define(String.prototype, 'toLocaleUpperCase', function toLocaleUpperCase(this: unknown, locales?: unknown) {
  return convert(this, locales, 'upper')
})
define(String.prototype, 'toLocaleLowerCase', function toLocaleLowerCase(this: unknown, locales?: unknown) {
  return convert(this, locales, 'lower')
})
