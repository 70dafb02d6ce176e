import { silentLogger } from '@dwcp/interface'
import { expect, test, vi } from 'vitest'
import { Listeners, reportThrown } from './listeners.js'

test('a listener that is added during an event hears only later ones, and one that is removed hears none', () => {
  const listeners = new Listeners<[number]>()
  const heard: string[] = []
  const first = listeners.add((event) => {
    heard.push(`first ${event}`)
    for (const each of [first, removed]) each[Symbol.dispose]()
    listeners.add((later) => heard.push(`added ${later}`))
  })
  const removed = listeners.add((event) => heard.push(`removed ${event}`))
  for (const event of [1, 2]) listeners.emit(event)
  expect(heard).toEqual(['first 1', 'added 2'])
})

test('what a listener throws goes to the log, or without one to the process, and the other listeners are called', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const error = new Error('oops')
  const logged = vi.fn<() => void>()
  const next = vi.fn<() => void>()
  for (const logger of [silentLogger, { ...silentLogger, error: logged }]) {
    const listeners = new Listeners<[]>((thrown) => reportThrown(logger, { error: thrown }, 'a listener threw'))
    listeners.add(() => {
      throw error
    })
    listeners.add(next)
    listeners.emit()
  }
  expect(warn.mock.calls).toEqual([['a listener threw', { type: 'DwcpWarning', detail: error.stack }]])
  expect(logged.mock.calls).toEqual([[{ error }, 'a listener threw']])
  expect(next).toHaveBeenCalledTimes(2)
})
