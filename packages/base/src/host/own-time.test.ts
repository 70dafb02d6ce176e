import { type Clock, systemClock } from '@dwcp/interface'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { DEFERRAL_MS_MAX } from '../failover-limits.js'
import { every } from '../sleep.js'
import { OwnTime, patientClock } from './own-time.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** The clock of a process. `stall` lets time pass in which none of its timers fires. */
function processClock(): { clock: Clock; pass: (ms: number) => void; stall: (ms: number) => void } {
  let stalledMs = 0
  const clock = { ...systemClock, monotonicMs: () => performance.now() + stalledMs }
  return { clock, pass: (ms) => void vi.advanceTimersByTime(ms), stall: (ms) => void (stalledMs += ms) }
}

test('a stall counts as one tick, also for a reading before the late timer, and starves the process for a second', () => {
  const { clock, pass, stall } = processClock()
  const time = new OwnTime(clock)
  using _ticks = every(time, 250, () => undefined)
  const silence = time.stopwatch()
  pass(1000)
  expect([silence.elapsedMs, time.isStarved]).toEqual([1000, false])
  stall(60_000)
  expect([silence.elapsedMs, time.isStarved, silence.hasReached(1000)]).toEqual([1250, true, false])
  pass(1249)
  expect([silence.elapsedMs, time.isStarved, time.stalledMs]).toEqual([2249, true, 60_000])
  pass(1)
  expect(time.isStarved).toBe(false)
})

test('a timer that is 100 ms late shows no stall, and neither does one that was disposed of', () => {
  const { clock, pass, stall } = processClock()
  const time = new OwnTime(clock)
  time.after(10, () => undefined)[Symbol.dispose]()
  time.after(250, () => undefined)
  stall(100)
  pass(5000)
  expect([time.stalledMs, time.isStarved, vi.getTimerCount()]).toEqual([0, false, 0])
})

test('a process that stays starved puts a verdict off for 30 s, and no longer', () => {
  const { clock, pass, stall } = processClock()
  const time = new OwnTime(clock)
  using _ticks = every(time, 250, () => undefined)
  const silence = time.stopwatch()
  for (let waitedMs = 0; waitedMs <= DEFERRAL_MS_MAX; waitedMs += 500) {
    expect(silence.hasReached(3000)).toBe(false)
    stall(250)
    pass(250)
  }
  expect(silence.hasReached(3000)).toBe(true)
  silence.reset()
  expect(silence.elapsedMs).toBe(0)
})

test('a patient limit ends on time, but not at once after a stall', () => {
  const { clock, pass, stall } = processClock()
  const ended = vi.fn<() => void>()
  patientClock(clock).after(2000, ended)
  pass(1999)
  expect(ended).toHaveBeenCalledTimes(0)
  pass(1)
  expect(ended).toHaveBeenCalledTimes(1)

  patientClock(clock).after(2000, ended)
  pass(1950)
  stall(5000)
  pass(1000)
  expect(ended).toHaveBeenCalledTimes(1)
  pass(50)
  expect(ended).toHaveBeenCalledTimes(2)

  const limit = patientClock(clock).after(2000, ended)
  pass(1000)
  limit[Symbol.dispose]()
  expect(vi.getTimerCount()).toBe(0)
})
