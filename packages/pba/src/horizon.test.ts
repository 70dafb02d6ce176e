import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { emptyDistribution } from './forecast-distribution.js'
import { HorizonForecast } from './horizon.js'
import { GUESSES } from './link-history.js'

test.each([1, 5, 20, 60])('over %i observations, the rule that is right is soon believed', (steps) => {
  const forecast = new HorizonForecast({ steps, guesses: GUESSES, stretch: 0 })
  const guesses = new Float64Array(GUESSES).fill(10)
  guesses[4] = 100
  const distribution = { ...emptyDistribution(), point: 30, median: 30, low: 20, high: 40 }
  for (let count = 1; count <= 20 * steps; count += 1)
    forecast.observe({ count, total: 100 * count, guesses, spread: 0.1, least: 5 }, distribution)
  expect(forecast.point).toBeGreaterThan(95)
})

test('over five observations, rules that are equally wrong are mixed, and none is taken for the best by chance', () => {
  const forecast = new HorizonForecast({ steps: 5, guesses: GUESSES, stretch: 0 })
  const wrong = (count: number, rule: number): number => 100 + 90 * Math.sin(count * count * (rule + 2))
  let error = 0
  let ruleError = 0
  for (let count = 1; count <= 200; count += 1) {
    const guesses = new Float64Array(GUESSES).map((_, rule) => wrong(count, rule))
    const point = wrong(count, GUESSES)
    forecast.observe({ count, total: 100 * count, guesses, spread: 0.1, least: 5 }, { ...emptyDistribution(), point, median: point })
    if (count <= 100) continue
    error += Math.abs(forecast.point - 100)
    ruleError += Math.abs(point - 100)
  }
  expect(error / ruleError).toBeLessThan(0.6)
})

test('the band holds four of five, however narrow it was at first', () => {
  const forecast = new HorizonForecast({ steps: 1, guesses: GUESSES, stretch: 0 })
  const distribution = { ...emptyDistribution(), point: 100, median: 100, low: 95, high: 105 }
  const guesses = new Float64Array(GUESSES).fill(100)
  let total = 0
  let held = 0
  for (let count = 1; count <= 4000; count += 1) {
    const rate = 100 + 30 * Math.sin(count * count)
    if (count > 1000 && rate >= forecast.low && rate <= forecast.high) held += 1
    total += rate
    forecast.observe({ count, total, guesses, spread: 0.1, least: 1 }, distribution)
  }
  expect(held / 3000).toBeGreaterThan(0.77)
  expect(held / 3000).toBeLessThan(0.83)
})

test('quantiles are in order and numbers, whatever comes', async () => {
  const figure = fc.double({ min: 0, max: 1e12, noNaN: true })
  await fc.assert(
    fc.property(fc.array(fc.tuple(figure, figure, figure), { minLength: 1, maxLength: 80 }), (steps) => {
      const forecast = new HorizonForecast({ steps: 5, guesses: GUESSES, stretch: 0 })
      let total = 0
      for (const [at, [rate, guess, point]] of steps.entries()) {
        total += rate
        const distribution = { ...emptyDistribution(), point, median: point * 1.1, low: point / 2, high: point * 2 }
        const history = { count: at + 1, total, guesses: new Float64Array(GUESSES).fill(guess), spread: 0.1, least: 1 }
        forecast.observe(history, distribution)
        const { high, low, median } = forecast
        expect(low).toBeGreaterThanOrEqual(0)
        expect(median).toBeGreaterThanOrEqual(low)
        expect(high).toBeGreaterThanOrEqual(median)
        expect(high).toBeLessThan(Number.POSITIVE_INFINITY)
      }
    }),
  )
})
