import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { inHandshakeTurn } from './handshake-turns.js'

function openQueue() {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(() => now.mockRestore())
  const begun: string[] = []
  return { now, begun, ask: (name: string) => inHandshakeTurn(() => void begun.push(name)) }
}

test('one handshake begins in a turn: the first at once, and then the newest that is still wanted', async () => {
  const { begun, ask } = openQueue()
  for (const name of ['first', 'old', 'new']) ask(name)
  ask('withdrawn')[Symbol.dispose]()
  expect(begun).toEqual(['first'])
  await nextTurn()
  expect(begun).toEqual(['first', 'new'])
  await nextTurn()
  await nextTurn()
  ask('later')
  expect(begun).toEqual(['first', 'new', 'old', 'later'])
  await nextTurn()
})

test('after a long turn several begin', async () => {
  const { now, begun, ask } = openQueue()
  for (const name of 'abcdef') ask(name)
  now.mockReturnValue(120)
  await nextTurn()
  expect(begun).toEqual(['a', 'd', 'e', 'f'])
})
