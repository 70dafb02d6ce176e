import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { HANG_MS } from './failover-limits.js'
import { HangWatch } from './hang-watch.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function watch(ask: () => Promise<unknown>, isExcused = () => false) {
  const changes: boolean[] = []
  const onChange = () => void changes.push(watched.signal.aborted)
  const watched: HangWatch = new HangWatch({ ask, isExcused, onChange, reason: () => new Error('it hangs') })
  return { watched, changes }
}

test('a question that stays open for the limit is a hang, which ends with its answer', async () => {
  const answer = Promise.withResolvers<void>()
  const ask = vi.fn<() => Promise<unknown>>(() => answer.promise)
  const { watched, changes } = watch(ask)
  const { signal } = watched
  await vi.advanceTimersByTimeAsync(HANG_MS)
  expect(changes).toEqual([])
  await vi.advanceTimersByTimeAsync(1000)
  expect([signal.reason?.message, ask.mock.calls.length]).toEqual(['it hangs', 1])
  answer.resolve()
  await vi.advanceTimersByTimeAsync(3 * HANG_MS)
  expect(changes).toEqual([true, false])
})

test('slow answers are no hang, and failures are no answers', async () => {
  const slow = watch(() => new Promise((resolve) => setTimeout(resolve, HANG_MS - 500)))
  const failing = watch(() => Promise.reject(new Error('EIO')))
  await vi.advanceTimersByTimeAsync(10 * HANG_MS)
  expect([slow.changes, failing.changes]).toEqual([[], [true]])
})

test('excused time does not count, and a watch that is disposed reports nothing', async () => {
  let isExcused = true
  const never = () => Promise.withResolvers<void>().promise
  const excused = watch(never, () => isExcused)
  const disposed = watch(never)
  disposed.watched[Symbol.dispose]()
  await vi.advanceTimersByTimeAsync(3 * HANG_MS)
  expect([excused.changes, disposed.changes]).toEqual([[], []])
  isExcused = false
  await vi.advanceTimersByTimeAsync(HANG_MS)
  expect(excused.changes).toEqual([true])
})
