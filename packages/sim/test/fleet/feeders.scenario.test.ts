import { expect, test } from 'vitest'
import { drawSchedule } from '../../src/fleet/draw-schedule.ts'
import { passes, RUN_MS } from './products.ts'

const FIRST = Number(process.env['DWCP_SEED'] ?? 1)

test.each([
  ['a learner writes in time when its feeder fails', 'time a lost feeder'],
  ['a workload fails over in time between learners', 'time a silent owner'],
])('among 30 nodes whose feeders meet faults, the store stays right, and %s', { timeout: RUN_MS }, async (_, check) => {
  let seed = FIRST
  while (!drawSchedule(seed, { plan: 'feeders' }).steps.some((step) => step.do === check)) seed++
  const { story } = await passes(drawSchedule(seed, { plan: 'feeders' }), { seed })
  expect(story.join('\n')).toMatch(/learners write after|a workload fails over from/)
})
