import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { Turns } from './turns.ts'

test('eight handshakes run at once, the others wait in order, and a frozen one loses its turn after 2 s', async () => {
  const clock = new ManualClock()
  const turns = new Turns(clock, { atOnce: 8, turnMs: 2000 })
  const aborts = Array.from({ length: 12 }, () => new AbortController())
  const given = new Map<number, Disposable>()
  const waits = aborts.map(async ({ signal }, index) => given.set(index, await turns.take(signal)))
  await clock.advance(1000)
  expect(given.size).toBe(8)
  aborts[8]?.abort(new Error('not needed'))
  await expect(waits[8]).rejects.toThrow('not needed')
  given.get(0)?.[Symbol.dispose]()
  await clock.advance(999)
  expect([...given.keys()].slice(8)).toEqual([9])
  await clock.advance(1)
  expect([...given.keys()].slice(8)).toEqual([9, 10, 11])
})
