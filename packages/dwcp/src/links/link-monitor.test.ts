import { setTimeout as sleep } from 'node:timers/promises'
import type { AmstTransport } from '@dwcp/amst'
import { type Clock, type NetworkMode, type PeerChange, silentLogger } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { createLinks, type Links } from './link-monitor.ts'

/** Links to one peer, on which `tookMs` says how long each probe takes. */
function near(
  tookMs: (probe: number) => number,
  isUsed = true,
  streams: readonly object[] = [],
  carrier = 'tcp',
): {
  readonly links: Links
  readonly steered: NetworkMode[]
  readonly probes: () => number
} {
  let nowMs = 0
  let probes = 0
  const steered: NetworkMode[] = []
  const transport = {
    async *peers({ signal }: { readonly signal: AbortSignal }): AsyncGenerator<PeerChange> {
      yield { kind: 'up', peer: { nodeId: 'b', roles: [], domain: 'trusted' } }
      await new Promise((resolve) => signal.addEventListener('abort', resolve))
    },
    receiveObject: () => ({ [Symbol.dispose]: () => undefined }),
    sendObject: async () => {
      await sleep(0)
      nowMs += tookMs(probes++)
    },
    sessionStats: () => ({ rttMs: 0.1, minRttMs: 0.1, retransmittedRatio: 0, objectsOpen: 0, streams }),
    carrier: () => carrier,
    setMode: (_peer: string, mode: NetworkMode) => steered.push(mode),
  }
  const links = createLinks({
    forced: undefined,
    isV1: () => false,
    clock: { monotonicMs: () => nowMs } as Clock,
    logger: silentLogger,
    onChange: () => undefined,
  })
  onTestFinished(() => links[Symbol.dispose]())
  if (isUsed) links.use('b')
  links.watchSessions(transport as unknown as AmstTransport)
  return { links, steered, probes: () => probes }
}

test('a near link that one probe found slow is probed until it is sure', async () => {
  const { links, steered } = near((probe) => (probe === 0 ? 500 : 1))
  await expect.poll(() => links.mode('b')).toBe('datacenter')
  expect(steered).toEqual(['hybrid', 'internet', 'datacenter'])
})

test('a near link that is slow is probed ten times', async () => {
  const { links, probes } = near(() => 500)
  await expect.poll(probes).toBe(10)
  await sleep(20)
  expect([probes(), links.mode('b')]).toEqual([10, 'internet'])
})

test("a shaper's burst is not taken for the rate of its link", async () => {
  const { links } = near(() => 210, true, [{ remoteHost: '192.0.2.1', deliveryRateBytesPerSecond: 2e8 }])
  await expect.poll(() => links.mode('b')).toBe('internet')
  expect(links.status('b')[0]?.bytesPerSecond).toBeCloseTo(5e6, -5)
})

test.each(['127.0.0.1', '::1', '::ffff:127.0.0.1'])('the link to %s is fast although the host is busy', async (remoteHost) => {
  const { links } = near(() => 210, true, [{ remoteHost, deliveryRateBytesPerSecond: 2e8 }])
  await expect.poll(() => links.mode('b')).toBe('datacenter')
})

test('a link is not probed until it is used', async () => {
  const { links, steered, probes } = near(() => 1, false)
  await expect.poll(() => links.status('b')[0]?.up).toBe(true)
  expect([probes(), steered]).toEqual([0, []])
  links.use('b')
  await expect.poll(() => links.mode('b')).toBe('datacenter')
})

test('a link through shared memory is fast however slow its probes are', async () => {
  const { links, probes, steered } = near(() => 500, true, [], 'shared-memory')
  await expect.poll(probes).toBe(10)
  expect([links.mode('b'), steered]).toEqual(['datacenter', ['datacenter']])
})
