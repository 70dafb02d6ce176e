import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { watchStarvation } from './starvation-watch.js'

function watch() {
  const clock = new ManualClock(0)
  const changesMs: number[] = []
  let kinds: readonly string[] = []
  const change = (to: readonly string[]): void => {
    kinds = to
    changesMs.push(clock.nowMs())
  }
  watchStarvation(clock, (find) => {
    change(find().map(({ kind }) => kind))
    return { [Symbol.dispose]: () => change([]) }
  })
  /** The process runs only once in each `turnMs`. */
  const starve = (forMs: number, turnMs: number): void => {
    for (let ms = 0; ms < forMs; ms += turnMs) clock.jump(turnMs)
  }
  return { clock, changesMs, starve, kinds: () => kinds }
}

test('a starved process is a problem after about 30 s, which outlasts a pause of the load and ends with it', () => {
  const { clock, changesMs, kinds, starve } = watch()
  starve(30_000, 700)
  expect(kinds()).toEqual([])
  starve(10_000, 700)
  expect(kinds()).toEqual(['processor'])
  for (let round = 0; round < 5; round++) {
    clock.pass(15_000)
    starve(20_000, 700)
    starve(30_000, 400)
  }
  expect(changesMs).toHaveLength(1)
  clock.pass(41_000)
  expect([kinds(), changesMs.length]).toEqual([[], 2])
})

test('bursts of work, one long stall and a busy host are no problem, and a calm process looks every 5 s', () => {
  const { clock, changesMs, starve } = watch()
  for (let round = 0; round < 5; round++) {
    starve(20_000, 1000)
    clock.pass(20_000)
  }
  for (let stall = 0; stall < 2; stall++) clock.jump(3_600_000)
  clock.pass(20_000)
  starve(120_000, 450)
  clock.pass(20_000)
  expect(changesMs).toEqual([])
  let looks = 0
  for (const endMs = clock.nowMs() + 60_000; clock.next(endMs);) looks++
  expect(looks).toBe(12)
})
