import { expect, test } from 'vitest'
import { LinkForecasts } from '../src/link-forecasts.js'
import { modelFor } from '../src/model.js'
import { replayPath } from './path-errors.js'

const observed = (rttMs: number) => ({ bytesPerSecond: 1e6, seconds: 1, rttMs, lossRatio: 0 })
const errorsOf = (observations: readonly ReturnType<typeof observed>[]) =>
  replayPath({ name: 'a', observations }, new LinkForecasts(modelFor('internet')))

test('errors are of what was measured, from the tenth observation on, and of the next ones', () => {
  const steady = Array.from({ length: 29 }, () => observed(50))
  const errors = errorsOf([...steady, observed(100)])
  expect(Object.keys(errors)).toEqual(['rtt h1', 'rtt h5', 'loss h1', 'loss h5'])
  // Of twenty forecasts, only the last has an error of a half. Of sixteen forecasts of means over five, it has one of a sixth.
  expect(errors['rtt h1']?.['last']).toBeCloseTo(50 / 20, 6)
  expect(errors['rtt h5']?.['last']).toBeCloseTo(100 / 6 / 16, 6)
  expect(errors['loss h1']?.['ewma 0.4']).toBe(0)
})
