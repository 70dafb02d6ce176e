import { type Clock, systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { disposable, disposeOnError } from './disposable.ts'
import { ignoring } from './error-text.ts'
import { every } from './sleep.ts'

test('a resource is disposed of only if its preparation fails', async () => {
  let disposals = 0
  const resource = { [Symbol.asyncDispose]: async () => void (disposals += 1) }
  expect(await disposeOnError(resource, async () => disposals)).toBe(0)
  await expect(disposeOnError(resource, () => Promise.reject(new Error('no')))).rejects.toThrow('no')
  expect(disposals).toBe(1)
})

test('a repeated task can end its own repetition', () => {
  const timers = new Set<() => void>()
  const after: Clock['after'] = (_delayMs, run) => (timers.add(run), disposable(() => timers.delete(run)))
  let runs = 0
  const repetition = every({ ...systemClock, after }, 10, () => ++runs === 3 && repetition[Symbol.dispose]())
  for (const run of timers) if (timers.delete(run) && runs < 9) run()
  expect(runs).toBe(3)
})

test('only the errors that are named are ignored', () => {
  const missing = Object.assign(new Error('missing'), { code: 'ENOENT' })
  expect(ignoring('EEXIST', 'ENOENT')(missing)).toBeUndefined()
  expect(() => ignoring('EEXIST')(missing)).toThrow(missing)
})
