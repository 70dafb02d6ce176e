import { type LinkSample, systemClock } from '@dwcp/interface'
import { expect, test } from 'vitest'
import type { TcpSession } from '../session/session.js'
import { LinkSampler } from './link-sampler.js'

/** Samples a second in which the kernel was busy throughout, as it is whenever anything is unacknowledged. */
function sampleWith({ objectsSent = 0, backlogBytes = 0, notSentBytes = 0 }) {
  const samples: LinkSample[] = []
  let timeMs = 0
  const path = { bytesRetransmitted: 0, cwndBytes: 14_480, rttMs: 20, minRttMs: 20, rwndLimitedMs: 0, sndbufLimitedMs: 0, notSentBytes }
  const session = {
    streams: {
      totals: () =>
        new Map([
          [0, { ...path, rttMs: 100, busyMs: timeMs, bytesAcked: 4 * timeMs, bytesSent: 4 * timeMs }],
          [1, { ...path, busyMs: 0, bytesAcked: 0, bytesSent: 0 }],
        ]),
    },
    stats: () => ({ objectsSent, rateHeldMs: 0, streams: [{ remoteHost: '192.0.2.1' }] }),
    sender: { starvedMs: 0, chunks: { backlogBytes: new Map([['bulk', backlogBytes]]) } },
  } as unknown as TcpSession
  const sampler = new LinkSampler('b', session, { ...systemClock, monotonicMs: () => timeMs }, { observe: (one) => samples.push(one) })
  timeMs = 1000
  sampler.sample()
  return samples[0]
}

test('one small request after the other does not pass for all that the network carries', () => {
  expect(sampleWith({})?.limitedBy).toBe('sender')
})

test.each([{ objectsSent: 1 }, { backlogBytes: 1 }, { notSentBytes: 1 }])(
  'the network is the limit of a busy session with %o',
  (backlog) => {
    expect(sampleWith(backlog)?.limitedBy).toBe('network')
  },
)

test('an idle stream does not hide that the path has become long', () => {
  expect(sampleWith({})?.rttMs).toBe(100)
})
