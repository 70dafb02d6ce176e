import { setTimeout as sleep } from 'node:timers/promises'
import type { AmstTransport } from '@dwcp/amst'
import { type NetworkMode, type PeerChange, silentLogger, systemClock } from '@dwcp/interface'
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
    clock: { ...systemClock, monotonicMs: () => nowMs },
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
  expect(steered).toEqual(['hybrid', 'internet', 'hybrid', 'datacenter'])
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

test.each([
  { link: 'a gigabit link of a busy host', carrier: 'tcp', tookMs: 100, burst: 117e6, probes: 1, estimate: 117e6, steered: 'hybrid' },
  { link: 'a link of 100 Mbit/s', carrier: 'tcp', tookMs: 90.1, burst: 11e6, probes: 1, estimate: 2 ** 20 / 0.09, steered: 'internet' },
  { link: 'a link of 10 Gbit/s', carrier: 'tcp', tookMs: 4.1, burst: 1e9, probes: 2, estimate: 2 ** 22 / 0.004, steered: 'datacenter' },
  { link: 'shared memory', carrier: 'shared-memory', tookMs: 1, burst: 0, probes: 0, estimate: 0, steered: 'datacenter' },
])('a workload waits only for the probes that its encoder needs: $link', async ({ burst, carrier, estimate, tookMs, ...expected }) => {
  const { links, probes, steered } = near(() => tookMs, false, [{ remoteHost: '192.0.2.1', deliveryRateBytesPerSecond: burst }], carrier)
  await expect.poll(() => links.status('b')[0]?.up).toBe(true)
  links.use('b', 'state')
  expect(probes()).toBe(0)
  await links.classified('b', 60_000)
  await sleep(20)
  expect([probes(), steered.at(-1)]).toEqual([expected.probes, expected.steered])
  expect(links.estimatedBytesPerSecond('b') ?? 0).toBeCloseTo(estimate, -3)
})
