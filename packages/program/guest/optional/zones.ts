// The time zones of the IANA database.
import { shared } from '../host.js'
import type { Zone } from '../intl/zone.js'

declare const ZONES: {
  /** A line for each zone: its name in lower case, its canonical name, and its indexes in `rules` and `names`. */
  readonly zones: string
  /** The kinds of periods, and their order as one character each. A kind is the seconds since the last change, and the new offset. */
  readonly rules: readonly string[]
  readonly names: readonly string[]
}

/** The rules end after these 28 years, which have every calendar. A later year is read as the one among them that has its calendar. */
const FIRST_MODEL_YEAR = 2101
const LAST_MODEL_YEAR = 2128
const END_MS = Date.UTC(LAST_MODEL_YEAR + 1, 0)
const table = ZONES
const zones = new Map<string, Zone>()

shared.zoneNamed = (given) => {
  const name = given.toLowerCase()
  const at = /^[\w/+-]+$/.test(name) && !zones.has(name) ? table.zones.indexOf(`\n${name} `) : -1
  if (at >= 0) zones.set(name, zoneOf(table.zones.slice(at, table.zones.indexOf('\n', at + 1)).split(' ')))
  return zones.get(name)
}

function zoneOf([, name = '', rules, names]: readonly string[]): Zone {
  const text = table.rules[Number(rules)] ?? ''
  const [kindsText = '', order = ''] = text.split(' ')
  const kinds = kindsText.split(',').map((kind) => kind.split(':'))
  const starts = new Float64Array(order.length)
  const offsets = new Int32Array(order.length)
  for (let index = 0, startMs = 0; index < order.length; index++) {
    const [step = '', offset] = kinds[order.charCodeAt(index) - 35] ?? []
    starts[index] = startMs += 1000 * (Number.parseInt(step, 36) || 0)
    offsets[index] = Number(offset)
  }
  const named: { sinceMs?: number; byOffset?: Record<number, string[]> } = JSON.parse(table.names[Number(names)] ?? '{}')
  function offsetAt(given: number): number {
    const ms = given < END_MS ? given : inModelYear(given)
    let low = 1
    let high = starts.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((starts[middle] ?? 0) <= ms) low = middle + 1
      else high = middle
    }
    return offsets[low - 1] ?? 0
  }
  return { name, offsetAt, namesAt: (ms) => (ms >= (named.sinceMs ?? 0) ? named.byOffset?.[offsetAt(ms)] : undefined) }
}

function inModelYear(ms: number): number {
  const calendarOf = (year: number): number => 7 * new Date(Date.UTC(year, 0)).getUTCDay() + new Date(Date.UTC(year, 2)).getUTCDay()
  const year = new Date(ms).getUTCFullYear()
  let model = FIRST_MODEL_YEAR
  while (model < LAST_MODEL_YEAR && calendarOf(model) !== calendarOf(year)) model++
  return ms - Date.UTC(year, 0) + Date.UTC(model, 0)
}
