import { expect, onTestFinished, test, vi } from 'vitest'
import { connect, listen, type Session } from '../src/index.ts'
import { until } from './pair.ts'
import { openProxy } from './proxy.ts'

const REST_MS = 50_000
/** The idle timeout, and the two keep-alive intervals by which it may be late. */
const NOTICED_MS = 30_000
const PING_BYTES = 44

/** A session whose caller offers to rest. Its connection carries nothing after the first pings, and the test moves its time. */
async function frozen(listenerRestMs: number): Promise<{ readonly a: Session; readonly b: Session }> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  const server = await listen({ nodeId: 'b', plaintext: true, limits: { restMs: listenerRestMs, reconnectMs: 0 } })
  const proxy = await openProxy(server.address)
  const a = await connect(proxy.address, { nodeId: 'a', plaintext: true, streams: 1, limits: { restMs: REST_MS } })
  const b: Session = (await server[Symbol.asyncIterator]().next()).value
  onTestFinished(async () => {
    vi.useRealTimers()
    a.destroy()
    server.destroy()
    await proxy.close()
  })
  await until(() => [a, b].every((end) => end.stats().receivedBytes >= 2 * PING_BYTES))
  b.handle('echo', async () => new Uint8Array(1))
  await a.request('echo', new Uint8Array(1))
  proxy.freeze()
  return { a, b }
}

test('a quiet session rests, and then finds that its peer is dead', async () => {
  const { a } = await frozen(REST_MS)
  vi.advanceTimersByTime(REST_MS)
  expect(a.stats().streamsLost).toBe(0)
  vi.advanceTimersByTime(NOTICED_MS)
  expect(a.stats().streamsLost).toBe(1)
})

test('a message ends the rest, and the peer has the usual time to show that it lives', async () => {
  const { a } = await frozen(REST_MS)
  vi.advanceTimersByTime(25_000)
  a.notify('news', new Uint8Array(1))
  vi.advanceTimersByTime(15_000)
  expect(a.stats().streamsLost).toBe(0)
  vi.advanceTimersByTime(NOTICED_MS - 15_000)
  expect(a.stats().streamsLost).toBe(1)
})

test('no session rests unless both ends offer it', async () => {
  const { a, b } = await frozen(0)
  vi.advanceTimersByTime(NOTICED_MS)
  expect([a.stats().streamsLost, b.stats().streamsLost]).toEqual([1, 1])
})
