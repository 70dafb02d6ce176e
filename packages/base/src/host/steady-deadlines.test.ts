import { systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { SteadyDeadlines } from './steady-deadlines.js'

test.each([1e9, -1e9])('a clock that is set by %i ms ends nothing early or late', (stepMs) => {
  const time = { dayMs: 1e12, passedMs: 0 }
  const deadlines = new SteadyDeadlines({ ...systemClock, nowMs: () => time.dayMs, monotonicMs: () => time.passedMs }, 1000)
  const thing = {}
  const hasExpired = (): boolean => deadlines.hasExpired(thing, 1e12 - 400)
  expect(hasExpired()).toBe(false)
  Object.assign(time, { dayMs: time.dayMs + stepMs, passedMs: 600 })
  expect(hasExpired()).toBe(false)
  time.passedMs++
  expect(hasExpired()).toBe(true)
})
