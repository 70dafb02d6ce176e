import { encodeCall, encodeError, encodeResult } from '@dwcp/program/internal/wire'
import { ManualClock, settled } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { Meters } from './meters.ts'

const CALL = encodeCall({ method: 'add', args: [] })

function open() {
  const clock = new ManualClock()
  const closing = new AbortController()
  const workload = {}
  const meters = new Meters('a', clock)
  void meters.run(() => [], closing.signal)
  onTestFinished(() => closing.abort())
  async function pass(seconds: number) {
    for (let left = seconds; left > 0; left--) {
      await clock.advance(1000)
      await settled()
    }
  }
  return { meters, pass, begin: () => meters.begin(workload, CALL, 0), figures: () => meters.figures('w', workload) }
}

test('a call without an answer fails after 30 s, and once, unless it was withdrawn', async () => {
  const { begin, figures, meters, pass } = open()
  const late = begin()
  const withdrawn = begin()
  begin()
  meters.withdraw(withdrawn)
  await pass(29)
  expect(figures()).toMatchObject({ calls: 0, failures: 0 })
  await pass(7)
  expect(figures()).toMatchObject({ calls: 2, failures: 2 })
  meters.end(late, { answer: encodeResult(1), hasFailed: false, durationMs: 36_000 })
  await pass(40)
  expect(figures()).toMatchObject({ calls: 2, failures: 2, latency: { sumMs: 36_000 } })
})

test('a call of a missing method fails', () => {
  const { begin, figures, meters } = open()
  const missing = Buffer.from(
    Buffer.from(encodeError(new Error('no')))
      .toString()
      .replace('THREW', 'NO_MEMBER'),
  )
  for (const answer of [missing, encodeResult(1)]) meters.end(begin(), { answer, hasFailed: false, durationMs: 1 })
  expect(figures()).toMatchObject({ calls: 2, failures: 1 })
})
