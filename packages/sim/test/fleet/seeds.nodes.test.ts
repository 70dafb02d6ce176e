// All runs of today's code are in one file, since each process would have to bundle the product and warm it up again.
import { createHook } from 'node:async_hooks'
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { loadProduct } from '../../src/bundle/load-product.ts'
import { drawSchedule, PLANS } from '../../src/fleet/draw-schedule.ts'
import { largeFleet } from '../../src/fleet/large-fleet.ts'
import { readSchedule } from '../../src/fleet/read-schedule.ts'
import type { Schedule } from '../../src/fleet/schedule.ts'
import { IS_WHOLE } from '../../src/index.ts'
import { passes, RUN_MS, today } from './products.ts'

/** `npm run test:long` sets both, and so draws new seeds. */
const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const COUNT = Number(process.env['DWCP_SIM_SEEDS'] ?? 2)

/** The first seeds give each plan its turn, beginning with those that have the most faults. */
const plans = [...new Set(['storm', 'replication', ...Object.keys(PLANS)])]
const runs = Array.from({ length: COUNT }, (_, index) => ({ seed: FIRST + index, plan: plans[index] }))

test.each(runs)('whole nodes lose no answer, heal and tell the truth with the seed $seed', { timeout: RUN_MS }, async ({ plan, seed }) => {
  const { answers } = await passes(drawSchedule(seed, { plan }), { seed })
  expect(answers).toBeGreaterThan(0)
})

/** Each has once shown a fault. Unlike a seed, it means the same when the product or the drawing of schedules changes. */
const folder = new URL('schedules/', import.meta.url)
const kept = readdirSync(folder).map((name) => readSchedule(name, readFileSync(new URL(name, folder), 'utf8')))
const due = kept.filter(({ isLong }) => IS_WHOLE || !isLong)

test.each(due.map((schedule) => [schedule.about, schedule] as const))('%s', { timeout: RUN_MS }, async (_, schedule) => {
  for (let seed = 1; seed <= (IS_WHOLE ? 5 : 1); seed++) await passes(schedule, { seed })
})

test.runIf(IS_WHOLE)(
  'a large group that loses a tenth of its hosts and is split loses nothing, and is soon calm',
  { timeout: RUN_MS },
  async () => {
    // It has just enough nodes for the rules of a large group and of a large fleet.
    expect((await passes(largeFleet(27, 6))).answers).toBeGreaterThan(0)
  },
)

const SHORT: Schedule = {
  fleet: { nodes: 3, identities: true },
  steps: [
    { do: 'start', as: { kind: 'program' } },
    { do: 'settle' },
    { do: 'power cut in a sync', on: 'owner', forMs: 5000 },
    { do: 'settle', afterMs: 5000 },
  ],
}

test('a seed gives the same trace again, another seed another, and nothing waits for the real system', { timeout: RUN_MS }, async () => {
  await today()
  // Immediates drive the simulation, and the two requests are the synchronous forms of hkdf and sign. The end of a stream only
  // carries a context.
  const harmless = /^(PROMISE|TickObject|Microtask|Immediate|DERIVEBITSREQUEST|SIGNREQUEST|STREAM_END_OF_STREAM)$/
  const leaks = new Set<string>()
  const init = (_: number, type: string): void => void (!harmless.test(type) && new Error().stack?.includes('dwcp-sim') && leaks.add(type))
  const hook = createHook({ init }).enable()
  const first = await passes(SHORT, { seed: 1 }).finally(() => hook.disable())
  const other = await passes(SHORT, { seed: 2 })
  expect(await passes(SHORT, { seed: 1 })).toEqual(first)
  expect(other.digest).not.toBe(first.digest)
  expect([...leaks]).toEqual([])
})

test.runIf(IS_WHOLE)('the trace is the same if no two threads share any code', { timeout: RUN_MS }, async () => {
  const products = { today: await loadProduct({ isShared: false }) }
  for (const schedule of [SHORT, drawSchedule(FIRST)])
    expect((await passes(schedule, { products })).digest).toBe((await passes(schedule)).digest)
})

test.each([
  [{ do: 'kill', on: 'n7' }, 'the fleet has no node n7'],
  [{ do: 'rot', on: 'n0', files: 'consensos' }, 'no file of n0 matches consensos'],
])('a step that would miss fails the run: %j', { timeout: RUN_MS }, async (step, message) => {
  await expect(passes({ fleet: { nodes: 1 }, steps: [step] })).rejects.toThrow(message)
})
