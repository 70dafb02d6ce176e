// Writes guest/intl/tables.json.gz, the tables behind a program's Intl, from this Node's ICU and from moment-timezone. The file is
// committed, so that neither a program nor a build of this package asks its host. Run `pnpm tables` when the rules of a time zone change.
import { writeFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { collationTable } from './collation.mjs'
import { dateTable } from './dates.mjs'
import { numberTable } from './numbers.mjs'
import { zoneTable } from './zones.mjs'

/** The locales that have dates, currencies and percentages. A language alone means its first locale here. */
const LOCALES = [
  'en-US',
  'en-GB',
  'en-CA',
  'en-AU',
  'en-IN',
  'de-DE',
  'es-ES',
  'fr-FR',
  'it-IT',
  'nl-NL',
  'pt-BR',
  'sv-SE',
  'ja-JP',
  'zh-CN',
]

/** The constants that the files of guest/intl declare. */
function intlTables() {
  if (Intl.DateTimeFormat.supportedLocalesOf(LOCALES).length < LOCALES.length) throw new Error('the tables need a Node with the full ICU')
  const letters = Array.from({ length: 26 }, (_, index) => String.fromCharCode(97 + index))
  const pairs = letters.flatMap((first) => letters.map((second) => first + second))
  const languages = [...new Set(Intl.NumberFormat.supportedLocalesOf(pairs))].filter((tag) => tag.length === 2)
  const regionNames = new Intl.DisplayNames('en', { type: 'region', fallback: 'none' })
  const regions = [...pairs.map((pair) => pair.toUpperCase()).filter((region) => regionNames.of(region)), '001', '150', '419']
  const weekOf = (tag) => new Intl.Locale(tag).getWeekInfo()
  return {
    WEEKS: Object.fromEntries(LOCALES.map((tag) => [tag, JSON.stringify(weekOf(tag))])),
    DATES: dateTable(LOCALES),
    NUMBERS: numberTable(LOCALES, languages, regions),
    ZONES: zoneTable(),
    COLLATION: collationTable(languages, pairs),
  }
}

const madeWith = { node: process.versions.node.split('.')[0], icu: process.versions.icu }
writeFileSync(
  new URL('../../guest/intl/tables.json.gz', import.meta.url),
  gzipSync(JSON.stringify({ madeWith, tables: intlTables() }), { level: 9 }),
)
