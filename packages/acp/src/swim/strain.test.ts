import { expect, test } from 'vitest'
import type { SwimContext } from './context.ts'
import { Strain } from './strain.ts'
import { SWIM_DEFAULTS } from './tuning.ts'

const LARGE = { liveCount: 500 }
const contextAt = (nowMs: number): SwimContext => ({ self: 'a', tuning: SWIM_DEFAULTS, outputs: [], random: () => 0, send() {}, nowMs })

test('one liar changes no timeout, and many mistaken accusers stretch them for a minute', () => {
  const context = contextAt(0)
  const strain = new Strain(context, LARGE)
  for (let count = 0; count < 100; count++) strain.refuted({ accuser: 'liar', id: `n${count}` })
  expect(strain.patience).toBe(1)
  for (let count = 0; count < 100; count++) strain.refuted({ accuser: `n${count}`, id: 'b' })
  expect(strain.patience).toBe(8)
  expect([200, 1000, 4000].map((timeoutMs) => strain.stretch(timeoutMs, 3))).toEqual([1600, 3000, 4000])
  context.nowMs = 60_000
  expect(strain.patience).toBe(1)
})

test('own mistakes count once for each accused, so one slow neighbour changes no timeout', () => {
  const strain = new Strain(contextAt(0), LARGE)
  for (let count = 0; count < 100; count++) strain.refuted({ accuser: 'a', id: 'slow' })
  expect(strain.patience).toBe(1)
  for (let count = 0; count < 5; count++) strain.refuted({ accuser: 'a', id: `n${count}` })
  expect(strain.patience).toBe(3)
})

test('a fleet of 64 takes at most twice as long to notice a death', () => {
  const strain = new Strain(contextAt(0), { liveCount: 64 })
  for (let count = 0; count < 100; count++) strain.refuted({ accuser: `n${count}`, id: 'b' })
  expect(strain.patience).toBe(2)
})

test('one long pause counts for little, and is soon forgotten', () => {
  const strain = new Strain(contextAt(0), LARGE)
  strain.timerFired(600_000)
  expect(strain.lagMs).toBe(250)
  for (let count = 0; count < 20; count++) strain.timerFired(0)
  expect(strain.lagMs).toBeLessThan(1)
})
