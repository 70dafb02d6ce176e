// Finds the pattern of each choice of options by formatting known times. guest/intl/date-patterns.ts describes the result.
const DIGITS = [undefined, 'numeric', '2-digit']
const WORDS = ['short', 'long', 'narrow']
const STYLES = ['full', 'long', 'medium', 'short']
const CYCLES = [{}, { hour12: true }, { hour12: false }, { hourCycle: 'h12' }, { hourCycle: 'h23' }]
/** Each field has one digit here, and the year has four. */
const PROBE = Date.UTC(2003, 0, 5, 4, 6, 7, 891)
const TIMES_OF_NAMES = {
  month: Array.from({ length: 12 }, (_, month) => Date.UTC(2003, month, 5)),
  weekday: Array.from({ length: 7 }, (_, day) => Date.UTC(2003, 0, 5 + day)),
  era: [Date.UTC(-5, 0), PROBE],
  dayPeriod: [PROBE, PROBE + 12 * 3_600_000],
}

const DATES = [
  ...product({ weekday: [undefined, ...WORDS], year: DIGITS, month: [...DIGITS, ...WORDS], day: DIGITS }).slice(1),
  ...product({ era: ['short'], year: ['numeric'], month: [...DIGITS.slice(1), 'short', 'long'], day: DIGITS.slice(1) }),
  ...product({ dateStyle: STYLES }),
]
const TIMES = [
  ...product({
    hour: DIGITS,
    minute: DIGITS,
    second: DIGITS,
    fractionalSecondDigits: [undefined, 3],
    timeZoneName: [undefined, 'short', 'long', 'shortOffset', 'longOffset'],
  })
    .filter(({ hour, minute, second }) => (hour || minute || second) && (minute || !hour || !second))
    .filter(({ hour, second, fractionalSecondDigits, timeZoneName }) => (second || !fractionalSecondDigits) && (hour || !timeZoneName)),
  ...product({ timeStyle: STYLES }),
].flatMap((options) => (options.hour || options.timeStyle ? CYCLES : [{}]).map((cycle) => ({ ...options, ...cycle })))

export function dateTable(locales) {
  const keysOf = (list) => `|${list.map(keyOf).join('|')}|`
  return {
    dateKeys: keysOf(DATES),
    timeKeys: keysOf(TIMES),
    hasNarrowSpace: new Date(0).toLocaleTimeString('en-US').includes('\u202f'),
    locales: Object.fromEntries(locales.map((locale) => [locale, JSON.stringify(localeData(locale))])),
  }
}

function localeData(locale) {
  const names = []
  const patterns = []
  const formatOf = (options) => new Intl.DateTimeFormat(locale, { ...options, timeZone: 'UTC' })
  function patternOf(options) {
    const format = formatOf(options)
    const fields = format.formatToParts(PROBE).map(({ type, value }) => {
      if (type === 'literal') return value
      if (type === 'timeZoneName') return `{${type}}`
      if (/^\d+$/.test(value)) return `{${type === 'hour' ? format.resolvedOptions().hourCycle : type} ${value.length}}`
      const list = TIMES_OF_NAMES[type].map((time) => format.formatToParts(time).find((part) => part.type === type).value)
      return `{${type} #${indexIn(names, list.join('|'))}}`
    })
    return fields.join('')
  }
  const dates = DATES.map(patternOf)
  const [clock, styledClock] = [{ hour: 'numeric', minute: 'numeric' }, { timeStyle: 'short' }].map((options) => [
    options,
    patternOf(options),
  ])
  // What stands around a date and a time. It is empty where the two together can have a pattern of their own.
  const joints = DATES.map((options, index) => {
    if (!options.dateStyle && !(options.month && options.day)) return ''
    const [more, time] = options.dateStyle ? styledClock : clock
    const joint = patternOf({ ...options, ...more })
      .replace(dates[index], '<date>')
      .replace(time, '<time>')
    return joint.includes('{') ? '' : joint
  })
  // With an hour cycle that is not the locale's own, a styled date can change too.
  const restyled = product({ dateStyle: STYLES, timeStyle: STYLES, cycle: CYCLES.slice(1) }).flatMap(({ dateStyle, timeStyle, cycle }) => {
    const at = DATES.findIndex((options) => options.dateStyle === dateStyle)
    const whole = patternOf({ dateStyle, timeStyle, ...cycle })
    const joined = joints[at].replace('<date>', dates[at]).replace('<time>', patternOf({ timeStyle, ...cycle }))
    return whole === joined ? [] : [[keyOf({ dateStyle, timeStyle, ...cycle }), indexIn(patterns, whole)]]
  })
  const zoneName = (timeZone, timeZoneName) =>
    new Intl.DateTimeFormat(locale, { timeZone, timeZoneName }).formatToParts(PROBE).find(({ type }) => type === 'timeZoneName').value
  const indexes = (list) => list.map((pattern) => indexIn(patterns, pattern))
  return {
    dates: indexes(dates),
    joints: indexes(joints),
    times: indexes(TIMES.map(patternOf)),
    restyled: Object.fromEntries(restyled),
    patterns,
    names,
    utc: { short: zoneName('UTC', 'short'), long: zoneName('UTC', 'long') },
    noOffset: { shortOffset: zoneName('UTC', 'shortOffset'), longOffset: zoneName('UTC', 'longOffset') },
    behind: zoneName('Etc/GMT+5', 'shortOffset').slice(0, -1),
  }
}

function keyOf(options) {
  return Object.entries(options)
    .flatMap(([name, value]) =>
      value === undefined ? [] : [name[0] + name.at(-1) + String(value).slice(0, 2) + (String(value).endsWith('Offset') ? 'O' : '')],
    )
    .join('')
}

function product(choices) {
  let all = [{}]
  for (const [name, values] of Object.entries(choices))
    all = all.flatMap((options) => values.map((value) => ({ ...options, [name]: value })))
  return all
}

function indexIn(list, item) {
  if (!list.includes(item)) list.push(item)
  return list.indexOf(item)
}
