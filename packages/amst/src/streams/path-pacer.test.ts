import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { SessionPacer } from './path-pacer.ts'
import type { Stream } from './stream.ts'

test('measures a far path often only while bytes wait for it', async () => {
  const clock = new ManualClock(0)
  let notSentBytes = 1
  let samples = 0
  const stream = {
    serial: 1,
    path: 'far',
    congestion: { isWideArea: true, renewedMs: 0, pace() {}, renew() {} },
    pathSample: () => ({ serial: 1, deliveredBytes: samples++, rttMs: 40, minRttMs: 40, notSentBytes }),
  } as unknown as Stream
  new SessionPacer({ clock, streams: () => [stream], isSending: () => true, moved() {}, starved() {} }).begin()
  const samplesInASecond = async (waitingBytes: number): Promise<number> => {
    notSentBytes = waitingBytes
    const before = samples
    await clock.advance(1000)
    return samples - before
  }
  expect(await samplesInASecond(1)).toBe(200)
  await samplesInASecond(0)
  expect(await samplesInASecond(0)).toBe(20)
  expect(await samplesInASecond(1)).toBeGreaterThan(185)
})
