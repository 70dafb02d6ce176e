import { ManualClock } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { patientClock } from './patient-clock.ts'

test('a limit ends on time, and a stall counts as only one step of it', () => {
  const clock = new ManualClock()
  const late = vi.fn<() => void>()
  patientClock(clock).after(10_000, late)
  clock.goTo(clock.nowMs() + 60_000)
  clock.pass(9499)
  expect(late).not.toHaveBeenCalled()
  clock.pass(1)
  expect(late).toHaveBeenCalledOnce()

  const limit = patientClock(clock).after(10_000, late)
  clock.pass(5000)
  limit[Symbol.dispose]()
  expect(clock.timers).toBe(0)
})
