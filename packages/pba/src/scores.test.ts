import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { replayTrace } from './replay-trace.js'
import { meanScores, meansAhead } from './scores.js'
import type { Trace } from './traces.js'

const traceOf = (rates: readonly number[]): Trace => ({
  name: 'a',
  observations: rates.map((rate) => ({ bytesPerSecond: rate, seconds: 1 })),
})

test('scores of the last value are what the protocol says', () => {
  // Of the 24 scored forecasts, 21 are exact. The others have errors of 1, 0.75 and far more than 1, which counts as 1.
  const replay = replayTrace(traceOf([...Array.from({ length: 31 }, () => 100), 50, 200, 1]), { horizons: [1] })
  const scores = replay?.scores['last']?.['h1']
  expect(scores?.acc).toBeCloseTo(100 * (1 - (1 + 0.75 + 1) / 24), 6)
  expect(scores?.wape).toBeCloseTo((100 * (50 + 150 + 199)) / (2100 + 251), 6)
  expect(scores).not.toHaveProperty('coverage')
  expect(replay?.forecasts['h1']).toHaveLength(25)
})

test('no forecast knows what comes after it', async () => {
  const rates = fc.array(fc.double({ min: 0, max: 1e9, noNaN: true }), { minLength: 40, maxLength: 60 })
  await fc.assert(
    fc.property(rates, fc.double({ min: 0, max: 1e9, noNaN: true }), (all, other) => {
      const one = replayTrace(traceOf(all))?.forecasts['h5'] ?? []
      const changed = replayTrace(traceOf([...all.slice(0, 30), ...all.slice(30).map(() => other)]))?.forecasts['h5'] ?? []
      expect(changed.slice(0, 21)).toEqual(one.slice(0, 21))
    }),
    { numRuns: 30 },
  )
})

test('means ahead are of the next observations', () => {
  expect(meansAhead([9, 1, 3, 5, 7], 1, 2)).toEqual([2, 4, 6])
  expect(meansAhead([9, 1, 3], 1, 5)).toEqual([])
})

test('a trace that is too short has no scores', () => {
  expect(replayTrace(traceOf([1, 2, 3, 4, 5, 6, 7, 8, 9]))).toBeUndefined()
  expect(replayTrace(traceOf([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]))?.forecasts['h5']).toHaveLength(6)
})

test('the mean over traces is of each figure', () => {
  const table = (acc: number): { pba: { h1: { acc: number; wape: number; p50: number; p90: number; coverage: number } } } => ({
    pba: { h1: { acc, wape: 1, p50: 2, p90: 3, coverage: 2 * acc } },
  })
  expect(meanScores([table(10), table(20)])).toEqual({ pba: { h1: { acc: 15, wape: 1, p50: 2, p90: 3, coverage: 30 } } })
  expect(meanScores([])).toEqual({})
})

test('a link that carries nothing is forecast exactly, and one that falls idle has finite scores', () => {
  const idle = replayTrace(traceOf(Array.from({ length: 40 }, () => 0)))
  for (const horizons of Object.values(idle?.scores ?? {})) expect(horizons['h1']).toMatchObject({ acc: 100, wape: 0, p90: 0 })
  expect(idle?.forecasts['h5']?.at(-1)?.point).toBe(0)
  const fallen = replayTrace(traceOf(Array.from({ length: 40 }, (_, at) => (at < 10 ? 1e6 : 0))))
  expect(fallen?.scores['pba']?.['h1']?.wape).toBeLessThan(1000)
})
