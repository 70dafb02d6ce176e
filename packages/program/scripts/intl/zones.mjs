// The IANA time zones, as moment-timezone packs them, with their English names from ICU. guest/optional/zones.ts describes the result.
import { createRequire } from 'node:module'

const require = createRequire(import.meta.url)
/** No zone has other than yearly rules after 2100, so the 28 years from then on have every calendar that can follow. */
const END_MS = Date.UTC(2130, 0)

export function zoneTable() {
  const moment = require('moment-timezone')
  const rules = []
  const names = []
  const zones = moment.tz.names().map((name) => {
    const { offsets, untils } = moment.tz.zone(name)
    const changes = untils.filter((until) => until < END_MS).map((until) => until / 1000)
    const steps = changes.map((at, index) => (at - (changes[index - 1] ?? 0)).toString(36))
    const periods = offsets.slice(0, changes.length + 1).map((minutes, index) => `${steps[index - 1] ?? ''}:${Math.round(-60 * minutes)}`)
    // A zone repeats a few periods many times, so each is written once and then named by a character.
    const kinds = [...new Set(periods)]
    const order = periods.map((period) => String.fromCharCode(35 + kinds.indexOf(period))).join('')
    const { canonical = name, named } = namesOf(name)
    return `${name.toLowerCase()} ${canonical} ${indexIn(rules, `${kinds.join()} ${order}`)} ${indexIn(names, JSON.stringify(named ?? {}))}`
  })
  return { zones: `\n${zones.join('\n')}\n`, rules, names }
}

/** The name by which ICU knows the zone, and what it calls each offset. It goes back in time until an offset has had another name. */
function namesOf(timeZone) {
  let formats
  try {
    formats = ['longOffset', 'short', 'long'].map((timeZoneName) => new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName }))
  } catch {
    // The zone is newer than this ICU.
    return {}
  }
  const named = { byOffset: {} }
  for (let half = 2 * 2037; half >= 2 * 1971; half--) {
    const time = Date.UTC(half >> 1, 6 * (half & 1), 15)
    const [offset, ...both] = formats.map((format) => format.format(time).replace(/^.*?, /, ''))
    const [, sign = '+', hours = 0, minutes = 0] = /([+-])(\d+):(\d+)/.exec(offset) ?? []
    const seconds = Number(`${sign}1`) * (3600 * hours + 60 * minutes)
    if ((named.byOffset[seconds] ??= both).join() !== both.join()) break
    named.sinceMs = time
  }
  return { canonical: formats[0].resolvedOptions().timeZone, named }
}

function indexIn(list, item) {
  if (!list.includes(item)) list.push(item)
  return list.indexOf(item)
}
