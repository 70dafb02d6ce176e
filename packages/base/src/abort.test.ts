import { getEventListeners } from 'node:events'
import { systemClock } from '@dwcp/interface'
import { expect, test, vi } from 'vitest'
import { LinkedAbort, unlessAborted, unlessLate } from './abort.ts'
import { Notifier } from './notifier.ts'
import { SharedAbort } from './shared-abort.ts'

test('aborts with the reason of the first signal that does', () => {
  const first = new AbortController()
  const second = new AbortController()
  const linked = new LinkedAbort(first.signal, undefined, second.signal)
  expect(linked.signal.aborted).toBe(false)
  second.abort('second')
  first.abort('first')
  expect(linked.signal.reason).toBe('second')
})

test('each of many follows the same signal', () => {
  const source = new AbortController()
  const followers = Array.from({ length: 3 }, () => new LinkedAbort(source.signal))
  source.abort('over')
  expect(followers.map(({ signal }) => signal.reason)).toEqual(['over', 'over', 'over'])
})

test('is aborted from the beginning where a signal is', () => {
  expect(new LinkedAbort(AbortSignal.abort('before')).signal.reason).toBe('before')
})

test('once disposed it follows nobody and leaves nothing behind', () => {
  const source = new AbortController()
  const linked = new LinkedAbort(source.signal)
  linked[Symbol.dispose]()
  source.abort('late')
  expect(linked.signal.aborted).toBe(false)
  expect(getEventListeners(source.signal, 'abort')).toEqual([])
})

test('aborts after a time, unless it is disposed of before', async () => {
  const late = new LinkedAbort().abortAfter(systemClock, 1, () => 'late')
  const disposed = new LinkedAbort().abortAfter(systemClock, 1, () => 'late')
  disposed[Symbol.dispose]()
  await new Promise((resolve) => late.signal.addEventListener('abort', resolve))
  expect([late.signal.reason, disposed.signal.aborted]).toEqual(['late', false])
})

test('a promise settles as it would, unless the signal aborts first', async () => {
  const source = new AbortController()
  expect(await unlessAborted(source.signal, Promise.resolve(1))).toBe(1)
  await expect(unlessAborted(source.signal, Promise.reject(new Error('broken')))).rejects.toThrow('broken')
  expect(getEventListeners(source.signal, 'abort')).toEqual([])
  const waiting = unlessAborted(source.signal, new Promise(() => undefined))
  source.abort(new Error('enough'))
  await expect(waiting).rejects.toThrow('enough')
  await expect(unlessAborted(source.signal, new Promise(() => undefined))).rejects.toThrow('enough')
})

test('a wait with a limit gives the result, or nothing if the work fails or is late', async () => {
  expect(await unlessLate(systemClock, 60_000, Promise.resolve(7))).toBe(7)
  expect(await unlessLate(systemClock, 60_000, Promise.reject(new Error('no')))).toBeUndefined()
  expect(await unlessLate(systemClock, 1, new Promise(() => undefined))).toBeUndefined()
})

test('a wait for a condition ends when it holds, when the time is up, or with its signal', async () => {
  const changed = new Notifier()
  let tests = 0
  const waiting = changed.until(() => ++tests === 2, systemClock, 60_000)
  changed.notify()
  await waiting
  await changed.until(() => false, systemClock, 1)
  await changed.until(() => false, systemClock, 60_000, AbortSignal.abort())
  expect(tests).toBe(2)
})

test('only bytes that have not arrived before give a transfer more time', () => {
  const timers: (() => void)[] = []
  const after = (_delayMs: number, run: () => void): Disposable => (timers.push(run), { [Symbol.dispose]: () => undefined })
  using ending = new LinkedAbort()
  const onProgress = ending.abortIfStalled({ ...systemClock, after }, 1000, () => 'stalled')
  for (const ackedBytes of [0, 10, 5, 10, 11]) onProgress({ ackedBytes })
  expect(timers).toHaveLength(3)
  timers.at(-1)?.()
  expect(ending.signal.reason).toBe('stalled')
})

test('a shared signal has no limit of listeners', () => {
  const { signal } = new SharedAbort()
  const warnings = vi.spyOn(process, 'emitWarning')
  for (let count = 0; count < 20; count++) signal.addEventListener('abort', () => undefined)
  expect(warnings).not.toHaveBeenCalled()
})
