// What a transport does behind a NAT, on loopback. The host's addresses and TCP's counters are stood in for, and the test moves the time.
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import type { Address } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type AmstTransport, createTransport } from '../src/index.ts'
import * as nat from '../src/streams/nat.ts'
import { Stream } from '../src/streams/stream.ts'
import { until } from './pair.ts'
import { openProxy } from './proxy.ts'

const STREAMS = 3
const PING_BYTES = 44

/** A laptop with a session to a server. From then on that session carries nothing, and is not closed. */
async function frozen({ isBehindNat = true, isAcknowledged = false } = {}) {
  const host = { address: '127.0.0.1' }
  let deliveredSegments = 0
  vi.spyOn(os, 'networkInterfaces').mockImplementation(() => ({ eth0: [host as never] }))
  syncBuiltinESMExports()
  vi.spyOn(nat, 'crossesNat').mockReturnValue(isBehindNat)
  // The proxy's kernel acknowledges everything, also when the proxy is frozen.
  vi.spyOn(Stream.prototype, 'info').mockImplementation(() =>
    isAcknowledged ? ({ deliveredSegments: ++deliveredSegments } as never) : undefined,
  )
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] })
  const common = { plaintext: true, datagrams: false, carriers: () => [], limits: { restMs: 50_000 } }
  const changes = async function* () {}
  // The server's time stands still, so that all that happens is the laptop's doing.
  const clock = { nowMs: () => 0, monotonicMs: () => 0, after: () => ({ [Symbol.dispose]() {} }) }
  const server = await createTransport({ ...common, self: 'server', listen: {}, clock, directory: { lookup: () => [], changes } })
  const proxy = await openProxy(server.address as Address)
  const directory = { lookup: () => [proxy.address], changes }
  const hostChanged = vi.fn<() => void>()
  const laptop = await createTransport({ ...common, self: 'laptop', directory, streams: () => STREAMS, hostChanged })
  onTestFinished(async () => {
    vi.useRealTimers()
    vi.restoreAllMocks()
    syncBuiltinESMExports()
    await proxy.close()
    await Promise.all([laptop.close(), server.close()])
  })
  laptop.send('server', 'news', new Uint8Array(1))
  const answered = (end: AmstTransport, peer: string) =>
    end.sessionStats(peer)?.streams.filter(({ receivedBytes }) => receivedBytes >= 2 * PING_BYTES).length
  await until(() => answered(laptop, 'server') === STREAMS && answered(server, 'laptop') === STREAMS)
  const stats = () => laptop.sessionStats('server')
  for (let index = 0; index < STREAMS; index += 1) proxy.freezeOne(index)
  const first = laptop.peers()[Symbol.asyncIterator]()
  await first.next()
  let reason: string | undefined
  void first.next().then(({ value }) => (reason = value?.kind === 'down' ? value.reason : undefined))
  /** Resolves once the laptop has a new session, over which the server answers. */
  const isBack = () => until(() => reason !== undefined && (answered(laptop, 'server') ?? 0) > 0)
  return { host, laptop, stats, hostChanged, isBack, reason: () => reason }
}

test.each([
  ['across a NAT', true, 15_000],
  ['on a LAN', false, 50_000],
])('a quiet stream %s is pinged, and then given up', async (_where, isBehindNat, pingedAfterMs) => {
  const { stats } = await frozen({ isBehindNat, isAcknowledged: true })
  await vi.advanceTimersByTimeAsync(pingedAfterMs + 20_000)
  expect(stats()?.streamsLost).toBe(0)
  await vi.advanceTimersByTimeAsync(5000)
  expect(stats()?.streamsLost ?? STREAMS).toBe(STREAMS)
})

test('a session ends with the path of its first stream, although the others rest', async () => {
  const { isBack, laptop, reason } = await frozen({ isBehindNat: false })
  laptop.send('server', 'news', new Uint8Array(1))
  await vi.advanceTimersByTimeAsync(30_000)
  expect(reason()).toContain('nothing has arrived for 25000 ms')
  await isBack()
})

test('a session across a NAT that has lost its flows ends after two pings', async () => {
  const { isBack, reason } = await frozen()
  await vi.advanceTimersByTimeAsync(20_000)
  expect(reason()).toBeUndefined()
  await vi.advanceTimersByTimeAsync(5000)
  expect(reason()).toContain('nothing has arrived')
  await isBack()
})

test('a peer that is only paused keeps its session', async () => {
  const { laptop, reason, stats } = await frozen({ isBehindNat: false, isAcknowledged: true })
  laptop.send('server', 'news', new Uint8Array(1))
  await vi.advanceTimersByTimeAsync(30_000)
  expect([reason(), stats()?.streamsLost]).toEqual([undefined, 1])
})

test('a new address ends a session across a NAT at once', async () => {
  const { host, hostChanged, isBack, reason } = await frozen()
  host.address = '192.168.1.77'
  await vi.advanceTimersByTimeAsync(2000)
  expect(reason()).toContain('this host has lost its address 127.0.0.1')
  expect(hostChanged).toHaveBeenCalledOnce()
  await isBack()
})

test('a session on a LAN outlasts a short loss of its address', async () => {
  const { host, stats } = await frozen({ isBehindNat: false })
  host.address = '192.168.1.77'
  await vi.advanceTimersByTimeAsync(15_000)
  expect(stats()?.streamsLost).toBe(0)
})

test('after a sleep, a session that gets no answer is replaced', async () => {
  const { isBack, reason } = await frozen()
  vi.setSystemTime(Date.now() + 3 * 3_600_000)
  await vi.advanceTimersByTimeAsync(6000)
  expect(reason()).toContain('since this host woke')
  await isBack()
})

test('after a sleep, a session with a peer that is only busy stays', async () => {
  const { hostChanged, stats } = await frozen({ isAcknowledged: true })
  vi.setSystemTime(Date.now() + 3 * 3_600_000)
  await vi.advanceTimersByTimeAsync(15_000)
  expect([hostChanged.mock.calls.length, stats()?.streamsLost]).toEqual([1, 0])
})
