import { expect, test } from 'vitest'
import { drawSchedule } from '../../src/fleet/draw-schedule.ts'
import { passes, RUN_MS } from './products.ts'

/** `npm run test:long` sets both, and so draws new seeds. */
const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const COUNT = Number(process.env['DWCP_STORMS'] ?? 1)

test('in any storm of moves a workload runs in at most one place, and afterwards where the records say', {
  timeout: RUN_MS + COUNT * 30_000,
}, async () => {
  let arrivals = 0
  for (let seed = FIRST; seed < FIRST + COUNT; seed++) {
    const { story } = await passes(drawSchedule(seed, { plan: 'moves' }), { seed })
    arrivals += story.filter((line) => / has moved to n\d$/.test(line)).length
  }
  // A storm in which nothing ever arrives would prove nothing.
  expect(arrivals).toBeGreaterThan(COUNT)
})
