import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { ProgramClock } from './program-clock.js'

const NOW_MS = 1_800_000_000_000
const HOUR_MS = 3_600_000

beforeEach(() => void vi.useFakeTimers({ now: NOW_MS }))
afterEach(() => void vi.useRealTimers())

/** The steady time that has passed, and the lead, after the host's clock was set by each of these. */
function after(...stepsMs: number[]): number[] {
  const clock = new ProgramClock(NOW_MS, 0)
  for (const stepMs of stepsMs) {
    vi.setSystemTime(Date.now() + stepMs)
    clock.follow(() => true)
    expect(clock.aheadMs).toBe(0)
  }
  return [clock.steadyMs - NOW_MS, clock.leadMs]
}

test.each([
  [[HOUR_MS], [0, -HOUR_MS]],
  [[-HOUR_MS], [0, HOUR_MS]],
  [[1000], [1000, 0]],
  [[-1000], [-1000, 0]],
  [[-1001], [0, 1001]],
  [
    [HOUR_MS, 300 - HOUR_MS],
    [300, 0],
  ],
])('the steps %j leave the steady time and the lead at %j', (stepsMs, expected) => expect(after(...stepsMs)).toEqual(expected))

test('the time for which the host was suspended has passed', () => {
  const uptime = vi.spyOn(os, 'uptime').mockReturnValue(0)
  syncBuiltinESMExports()
  onTestFinished(() => (uptime.mockRestore(), syncBuiltinESMExports()))
  const clock = new ProgramClock(NOW_MS, 0)
  uptime.mockReturnValue(HOUR_MS / 1000)
  vi.setSystemTime(NOW_MS + HOUR_MS)
  clock.follow(() => true)
  expect([clock.steadyMs - NOW_MS, clock.leadMs]).toEqual([HOUR_MS, 0])
})
