import { setImmediate } from 'node:timers/promises'
import type { Clock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { Wakeups } from './sleep.js'

test('work rests without a timer until something changes, or until it is aborted', async () => {
  const timers: (() => void)[] = []
  const clock: Clock = { nowMs: () => 0, monotonicMs: () => 0, after: (_ms, run) => (timers.push(run), { [Symbol.dispose]() {} }) }
  const wakeups = new Wakeups()
  const ending = new AbortController()
  const pause = wakeups.pauses(clock, 1000, ending.signal)
  /** Begins a pause, and says whether a timer has ended it. */
  const isDue = async (isBusy: boolean, meanwhile = (): void => undefined): Promise<boolean> => {
    const paused = pause(isBusy)
    meanwhile()
    await setImmediate()
    const timer = timers.pop()
    timer?.()
    return timer !== undefined && paused.then(() => true)
  }
  expect(await isDue(false)).toBe(true)
  expect(await isDue(true)).toBe(true)
  expect(await isDue(false, () => wakeups.wake())).toBe(true)
  wakeups.wake()
  expect(await isDue(false)).toBe(true)
  expect(await isDue(false)).toBe(false)
  const resting = pause(false)
  ending.abort()
  await resting
})
