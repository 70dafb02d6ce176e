import type { LinkSample } from '@dwcp/interface'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { createForecaster, type Forecaster } from './forecaster.js'

const sampleOf = (second: number, bytesPerSecond: number, other: Partial<LinkSample> = {}): LinkSample => {
  const path = { rttMs: 40, minRttMs: 40, lossRatio: 0, limitedBy: 'network' } as const
  return { link: 'b', timeMs: 1000 * second, deliveredBytesPerSecond: bytesPerSecond, ...path, ...other }
}
const after = (rates: readonly number[], other: Partial<LinkSample> = {}): Forecaster => {
  const forecaster = createForecaster({ mode: 'internet' })
  for (const [second, rate] of rates.entries()) forecaster.observe(sampleOf(second, rate, other))
  return forecaster
}
const steady = Array.from({ length: 60 }, () => 5e6)

test('knows nothing at first, and says so', () => {
  const forecast = createForecaster({ link: 'b' }).forecast({ horizonMs: 1000 })
  expect(forecast).toMatchObject({ link: 'b', source: 'prior', capacityBytesPerSecond: { p10: 0, p50: 0, p90: 0 } })
})

test('a steady link is forecast nearly exactly, far ahead as well', () => {
  for (const horizonMs of [1000, 5000, 30_000, 600_000]) {
    const { capacityBytesPerSecond: capacity, rttMs } = after(steady).forecast({ horizonMs })
    expect(Math.abs(capacity.p50 / 5e6 - 1), `${horizonMs}`).toBeLessThan(0.03)
    for (const rtt of Object.values(rttMs)) expect(Math.abs(rtt / 40 - 1)).toBeLessThan(0.01)
  }
})

test.each([
  ['falls to a fifth', 1e6],
  ['becomes five times as fast', 25e6],
])('a link that %s is forecast at its new rate after five samples', (_, rate) => {
  const forecaster = after([...steady, rate, rate, rate, rate, rate])
  expect(Math.abs(forecaster.forecast({ horizonMs: 5000 }).capacityBytesPerSecond.p50 / rate - 1)).toBeLessThan(0.1)
})

test('what an application did not send says nothing of the link, and what it did send proves as much', () => {
  const forecaster = after(steady)
  const before = forecaster.forecast({ horizonMs: 5000 }).capacityBytesPerSecond
  for (let second = 60; second < 90; second += 1) forecaster.observe(sampleOf(second, 1e5, { limitedBy: 'sender' }))
  expect(forecaster.forecast({ horizonMs: 5000 }).capacityBytesPerSecond).toEqual(before)
  for (let second = 90; second < 95; second += 1) forecaster.observe(sampleOf(second, 20e6, { limitedBy: 'pacing' }))
  expect(forecaster.forecast({ horizonMs: 5000 }).capacityBytesPerSecond.p50).toBeGreaterThan(15e6)
})

test('nothing is known of a link before it was at its limit, but the round trip is', () => {
  const forecaster = after([1e3, 1e3, 1e8], { limitedBy: 'sender' })
  expect(forecaster.forecast({ horizonMs: 1000 })).toMatchObject({
    source: 'pba',
    capacityBytesPerSecond: { p90: 0 },
    rttMs: { p50: expect.closeTo(40) },
  })
  expect(new Set(Object.values(forecaster.completionMs(1)))).toEqual(new Set([Number.POSITIVE_INFINITY]))
})

test('a transfer over a steady link takes what it takes', () => {
  for (const seconds of [0.5, 3, 40, 1000]) {
    const { p10, p50, p90, point } = after(steady).completionMs(5e6 * seconds)
    for (const said of [point, p50]) expect(Math.abs(said / (1000 * seconds) - 1)).toBeLessThan(0.03)
    expect(p10 <= p50 && p50 <= p90).toBe(true)
  }
})

test('a path that becomes another one is forecast anew, and says when', () => {
  const forecaster = after(steady)
  expect(forecaster.forecast({ horizonMs: 1000 }).changedAtMs).toBeUndefined()
  for (let second = 60; second < 64; second += 1) forecaster.observe(sampleOf(second, 5e6, { rttMs: 200 }))
  const { changedAtMs, rttMs } = forecaster.forecast({ horizonMs: 5000 })
  expect(changedAtMs).toBe(63_000)
  expect(Math.abs(rttMs.p50 / 200 - 1)).toBeLessThan(0.05)
})

test('never throws, and gives numbers, whatever is measured', async () => {
  const figure = fc.oneof(fc.double(), fc.constantFrom(0, -1, Number.NaN, Number.POSITIVE_INFINITY, 1e300))
  const sample = fc.record({ timeMs: figure, deliveredBytesPerSecond: figure, rttMs: figure, lossRatio: figure, cwndBytes: figure })
  await fc.assert(
    fc.property(fc.array(sample, { maxLength: 40 }), fc.double({ min: 0, max: 1e12, noNaN: true }), (samples, horizonMs) => {
      const forecaster = createForecaster()
      for (const [second, other] of samples.entries()) forecaster.observe(sampleOf(second, 0, other))
      const { capacityBytesPerSecond, lossRatio, rttMs } = forecaster.forecast({ horizonMs })
      for (const { p10, p50, p90 } of [capacityBytesPerSecond, rttMs]) {
        expect([p10, p50, p90].every((value) => value >= 0 && value < Number.POSITIVE_INFINITY)).toBe(true)
        expect(p10 <= p50 && p50 <= p90).toBe(true)
      }
      expect(lossRatio >= 0 && lossRatio <= 1).toBe(true)
    }),
  )
})

test('a link that changes between outages and bursts has quantiles in order, and none beyond reason', () => {
  const rates = Array.from({ length: 2000 }, (_, at) => (Math.sin(at * at) > 0.6 ? 1e6 * (1 + (at % 10)) : 0))
  const forecaster = createForecaster()
  for (const [second, rate] of rates.entries()) {
    forecaster.observe(sampleOf(second, rate))
    for (const horizonMs of [1000, 3000, 20_000, 40_000]) {
      const { p10, p50, p90 } = forecaster.forecast({ horizonMs }).capacityBytesPerSecond
      expect(p10 <= p50 && p50 <= p90 && p90 < 1e10, `${second}: ${p10} ${p50} ${p90}`).toBe(true)
    }
  }
})
