// Each file of schedules/ has once shown a fault. Unlike a seed, it means the same when the product or the drawing of schedules changes.
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'vitest'
import type { Schedule } from '../../src/fleet/schedule.ts'
import { IS_WHOLE } from '../../src/index.ts'
import { passes, RUN_MS } from './products.ts'

const folder = new URL('schedules/', import.meta.url)
const schedules: Schedule[] = readdirSync(folder).map((name) => JSON.parse(readFileSync(new URL(name, folder), 'utf8')))

test.each(schedules.map((schedule) => [schedule.about, schedule] as const))('%s', { timeout: RUN_MS }, async (_, schedule) => {
  for (let seed = 1; seed <= (IS_WHOLE ? 5 : 1); seed++) await passes(schedule, { seed })
})
