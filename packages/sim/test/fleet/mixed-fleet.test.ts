// `npm run test:released` builds the last release, and names it in DWCP_RELEASED.
import { beforeAll, describe, test } from 'vitest'
import { loadProduct } from '../../src/bundle/load-product.ts'
import { drawSchedule } from '../../src/fleet/draw-schedule.ts'
import type { Products } from '../../src/fleet/fleet.ts'
import { passes, RUN_MS, today } from './products.ts'

const root = process.env['DWCP_RELEASED']
const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const COUNT = Math.ceil(Number(process.env['DWCP_SIM_SEEDS'] ?? 10) / 5)

describe.skipIf(root === undefined)('simulated nodes of the last release among those of today', { timeout: RUN_MS }, () => {
  let products: Products
  beforeAll(async () => void (products = { today: await today(), released: await loadProduct({ root }) }), RUN_MS)

  test.each(Array.from({ length: COUNT }, (_, index) => FIRST + index))('lose no answer and heal with the seed %i', async (seed) => {
    await passes(drawSchedule(seed, { isMixed: true }), { products, seed })
  })
})
