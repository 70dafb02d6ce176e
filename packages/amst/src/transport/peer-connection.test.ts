import { Socket } from 'node:net'
import { silentLogger } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import type { Route } from '../connect/routes.ts'
import { type AmstErrorCode, amstError } from '../errors.ts'
import { PeerConnection } from './peer-connection.ts'
import { PeerDialer } from './peer-dialer.ts'

/** Sends one message to a peer whose handshakes all fail. @returns when each was made, and on which route. */
async function handshakesFor(expiresAtMs: number, code: AmstErrorCode, names = ['direct']): Promise<{ atMs: number; host: string }[]> {
  const clock = new ManualClock(0)
  const logger = silentLogger
  const handshakes: { atMs: number; host: string }[] = []
  const routes = names.map(
    (host): Route => ({ name: host, isRelayed: false, connect: async () => ({ socket: new Socket(), address: { host, port: 1 } }) }),
  )
  const dialer = new PeerDialer('b', {
    clock,
    logger,
    turns: undefined,
    routes: () => routes,
    open: async ({ address: { host } }) => {
      handshakes.push({ atMs: clock.monotonicMs(), host })
      throw amstError(host === 'direct' ? code : 'ERR_AMST_REFUSED', 'it has failed')
    },
  })
  const ignore = (): void => undefined
  const link = new PeerConnection('b', {
    self: 'a',
    clock,
    logger,
    pendingMessages: { messages: 1, bytes: 1024 },
    redialMs: 60_000,
    mayCloseIdle: () => false,
    dialer,
    dialFailed: ignore,
    up: ignore,
    down: ignore,
  })
  onTestFinished(() => link.close())
  link.send({ channel: 'x', payload: new Uint8Array(0), expiresAtMs, datagram: false })
  await clock.advance(120_000)
  return handshakes
}

const FOREVER = Number.POSITIVE_INFINITY

test('a peer is dialled until its message expires, and at most for redialMs', async () => {
  for (const [expiresAtMs, untilMs] of [
    [3000, 3000],
    [FOREVER, 60_000],
  ] as const) {
    const { atMs = 0 } = (await handshakesFor(expiresAtMs, 'ERR_AMST_REFUSED')).at(-1) ?? {}
    expect(atMs).toBeLessThan(untilMs)
    expect(atMs).toBeGreaterThanOrEqual(untilMs - 1000)
  }
})

test('handshakes that time out are repeated less often than those that are refused', async () => {
  expect((await handshakesFor(FOREVER, 'ERR_AMST_REFUSED')).length).toBeGreaterThan(60)
  expect((await handshakesFor(FOREVER, 'ERR_AMST_TIMEOUT')).length).toBeLessThanOrEqual(34)
})

test('an address at which another node has answered is tried last', async () => {
  const handshakes = await handshakesFor(1000, 'ERR_AMST_IDENTITY', ['direct', 'other'])
  expect(handshakes.slice(0, 4).map(({ host }) => host)).toEqual(['direct', 'other', 'other', 'direct'])
})
