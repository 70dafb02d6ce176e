// `npm run test:released` builds the last release, and names it in DWCP_RELEASED.
import { beforeAll, describe, expect, test } from 'vitest'
import { loadProduct } from '../../src/bundle/load-product.ts'
import { drawSchedule } from '../../src/fleet/draw-schedule.ts'
import type { Products } from '../../src/fleet/fleet.ts'
import type { Run } from '../../src/fleet/run-state.ts'
import { says, soon } from './in-group.ts'
import { passes, RUN_MS, today } from './products.ts'
import { kill, restart } from './stores.ts'
import { call, DAY_MS, leadOf, putWatch, startWatch, trueTimeOf } from './watches.ts'

const root = process.env['DWCP_RELEASED']
const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const COUNT = Math.ceil(Number(process.env['DWCP_SIM_SEEDS'] ?? 10) / 5)

describe.skipIf(root === undefined)('simulated nodes of the last release among those of today', { timeout: RUN_MS }, () => {
  let products: Products
  beforeAll(async () => void (products = { today: await today(), released: await loadProduct({ root }) }), RUN_MS)

  test.each(Array.from({ length: COUNT }, (_, index) => FIRST + index))('lose no answer and heal with the seed %i', async (seed) => {
    await passes(drawSchedule(seed, { isMixed: true }), { products, seed })
  })

  const cases = [false, true].flatMap((sleeps) => [false, true].map((hasSchedule) => ({ hasSchedule, sleeps })))
  test.each(cases)('bring a class back to the true time that the release has left ahead: %j', async ({ hasSchedule, sleeps }) => {
    const ending = async ({ fleet }: Run): Promise<void> => {
      const { first: on } = fleet
      await soon(fleet, () => startWatch(fleet, on, { by: products.released, sleeps }))
      on.host.skewMs += DAY_MS
      await (hasSchedule ? call(on, 'plan', 'tick', { everyMs: 600_000 }) : leadOf(on))
      on.host.skewMs -= DAY_MS
      expect(await leadOf(on)).toBe(DAY_MS / 1000)
      kill(on)
      on.product = products.today
      await restart(fleet, on)
      if (hasSchedule) {
        await soon(fleet, () => says(on, 'fleet --check', 1, /the clock of w is 24 hours ahead/))
        await says(on, `upgrade w ${putWatch(fleet, on, { sleeps })}`, 0)
        await soon(fleet, async () => expect(await leadOf(on)).toBe(0))
        expect((await call<number[]>(on, 'planned')).map((atMs) => atMs - trueTimeOf(on) < 600_000)).toEqual([true])
      }
      expect(await leadOf(on)).toBe(0)
      await soon(fleet, () => says(on, 'fleet --check', 0))
    }
    await passes({ fleet: { nodes: 1, released: ['n0'] }, steps: [] }, { products, ending })
  })
})
