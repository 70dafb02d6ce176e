// Random uses of the libraries that schedule and count in time zones.
import { CronExpressionParser } from 'cron-parser'
import { Cron } from 'croner'
import { DateTime } from 'luxon'
import type { Subject } from './draw.ts'
import { timeOf, ZONES } from './intl-subjects.ts'

const SCHEDULES = ['30 2 * * *', '0 9 * * 1-5', '*/20 1-3 * * 0', '0 0 1 * *']
/** Days before clocks change in Europe, America and Australia. */
const STARTS = ['2031-03-08', '2031-03-29', '2031-04-05', '2031-10-25', '2031-11-01', '2200-03-08'].map((day) => new Date(day))

export const subjects: Record<string, Subject> = {
  async luxon(draw, note) {
    const ms = timeOf(draw)
    const zone = draw.one(ZONES)
    const other = draw.one(ZONES)
    const days = draw.below(400)
    const time = DateTime.fromMillis(ms, { zone, locale: 'en-US' })
    await note([ms, zone, days], () => [time.toISO(), time.plus({ days }).startOf('day').toISO(), time.isInDST, time.isWeekend])
    await note(other, () => time.setZone(other).toFormat('cccc d LLL yyyy HH:mm ZZ'))
    await note('parse', () => DateTime.fromISO('2031-03-30T02:30', { zone }).toMillis())
    await note('German', () => time.setLocale('de').toLocaleString(DateTime.DATETIME_MED))
    await note('name', () => DateTime.fromJSDate(draw.one(STARTS), { zone }).setLocale('en-US').toLocaleString(DateTime.DATETIME_FULL))
  },
  async 'cron-parser'(draw, note) {
    const schedule = draw.one(SCHEDULES)
    const tz = draw.one(ZONES)
    const currentDate = draw.one(STARTS)
    await note([schedule, tz, currentDate], () =>
      CronExpressionParser.parse(schedule, { tz, currentDate })
        .take(2)
        .map((time) => time.getTime()),
    )
  },
  async croner(draw, note) {
    const schedule = draw.one(SCHEDULES)
    const timezone = draw.one(ZONES)
    const start = draw.one(STARTS)
    await note([schedule, timezone, start], () => new Cron(schedule, { timezone }).nextRuns(3, start))
  },
}
