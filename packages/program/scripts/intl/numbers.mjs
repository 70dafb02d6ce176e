// Finds how each locale writes numbers by formatting known ones. guest/optional/numbers.ts describes the result.

export function numberTable(locales, languages, regions) {
  const tagsBySymbols = {}
  for (const language of languages) {
    const own = symbolsOf(language)
    // Most pairs of a language and a region are no locale, and this class is the quickest to tell.
    const tags = regions.map((region) => `${language}-${region}`).filter((tag) => new Intl.ListFormat(tag).resolvedOptions().locale === tag)
    for (const tag of [language, ...tags]) {
      const symbols = symbolsOf(tag)
      if (tag === language || symbols !== own) tagsBySymbols[symbols] = `${tagsBySymbols[symbols] ?? ' '}${tag} `
    }
  }
  const currencies = Intl.supportedValuesOf('currency')
  const digitsOf = (currency) => new Intl.NumberFormat('en', { style: 'currency', currency }).resolvedOptions().maximumFractionDigits
  return {
    tagsBySymbols,
    currencies: currencies.map((currency) => currency + digitsOf(currency)).join(' '),
    patterns: Object.fromEntries(locales.map((locale) => [locale, JSON.stringify(patternsOf(locale, currencies))])),
  }
}

function symbolsOf(tag) {
  const format = new Intl.NumberFormat(tag)
  if (format.resolvedOptions().numberingSystem !== 'latn') return 'null'
  const parts = format.formatToParts(1_234_567.5)
  const [group, decimal] = ['group', 'decimal'].map((wanted) => parts.find(({ type }) => type === wanted)?.value ?? '')
  const groupedFrom = format.format(1234) === '1234' ? (format.format(12_345) === '12345' ? 6 : 5) : 4
  const [negative, nan, infinity] = [-1, Number.NaN, Number.POSITIVE_INFINITY].map((value) => format.format(value))
  return JSON.stringify({
    group,
    decimal,
    groupedFrom,
    isInPairs: parts[0].value === '12',
    negative: negative.replace('1', '#'),
    nan,
    infinity,
  })
}

function patternsOf(locale, currencies) {
  const patternOf = (options) => {
    const format = new Intl.NumberFormat(locale, { ...options, minimumFractionDigits: 0 })
    return [1, -1].map((value) => format.format(value).replace(/\d+/, '#')).join('|')
  }
  const byCode = patternOf({ style: 'currency', currency: 'CHF', currencyDisplay: 'code' }).replaceAll('CHF', '¤')
  const own = currencies.map((currency) => [currency, patternOf({ style: 'currency', currency })])
  const differing = own.filter(([currency, pattern]) => pattern !== byCode.replaceAll('¤', currency))
  return { percent: patternOf({ style: 'percent' }), byCode, ...Object.fromEntries(differing) }
}
