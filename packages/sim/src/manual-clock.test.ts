import { expect, test } from 'vitest'
import { ManualClock } from './manual-clock.js'

test('timers fire in order at their own times, or all at the end of a jump', () => {
  const clock = new ManualClock(0)
  const fired: string[] = []
  const set = (name: string, delayMs: number): Disposable => clock.after(delayMs, () => fired.push(`${name} at ${clock.nowMs()}`))
  set('late', 90)
  set('first', 10)
  set('second', 10)
  set('disposed', 5)[Symbol.dispose]()
  clock.pass(50)
  expect([clock.monotonicMs(), clock.timers]).toEqual([50, 1])
  clock.jump(100)
  expect(fired).toEqual(['first at 10', 'second at 10', 'late at 150'])
})

test('code that awaits one timer after another keeps up with advance', async () => {
  const clock = new ManualClock(0)
  const sleep = (): Promise<void> => new Promise((resolve) => void clock.after(10, resolve))
  const woken = sleep()
    .then(sleep)
    .then(() => clock.nowMs())
  await clock.advance(100)
  expect([await woken, clock.nowMs()]).toEqual([20, 100])
})
