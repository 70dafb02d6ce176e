import { createHash, randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '@dwcp/compliance'
import type { TlsCredentials } from '@dwcp/interface'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { DIRECT } from '../src/carriers/direct-carrier.ts'
import { connect, type DirectCarrierKind, listen, type Session } from '../src/index.ts'
import type { TcpSession } from '../src/session/session.ts'
import { HOST, USABLE } from './carriers.ts'
import { createAuthority } from './certificates.ts'
import { openProxy } from './proxy.ts'

type Kinds = () => readonly DirectCarrierKind[]

async function pair(mine: Kinds, theirs: Kinds, { isTls = false, hasProxy = false } = {}): Promise<[Session, Session]> {
  const authority = isTls ? await createAuthority() : undefined
  const security = async (name: string): Promise<{ tls: TlsCredentials } | { plaintext: 'trusted-network' }> =>
    authority ? { tls: await authority.credentials(name) } : { plaintext: 'trusted-network' }
  const server = await listen({ nodeId: 'b', host: hasProxy ? '127.0.0.1' : HOST, carriers: theirs, ...(await security('b')) })
  const proxy = hasProxy ? await openProxy(server.address) : undefined
  const a = await connect((proxy ?? server).address, { nodeId: 'a', streams: 3, carriers: mine, ...(await security('a')) })
  const { value: b } = await server[Symbol.asyncIterator]().next()
  onTestFinished(async () => {
    a.destroy()
    server.destroy()
    await proxy?.close()
  })
  return [a, b]
}

const BLOCK = randomBytes(1_000_000)

/** Sends numbered blocks for as long as `goesOn` says, and compares what arrived with what was sent. */
async function transfer(
  from: Session,
  to: Session,
  goesOn: (blocks: number) => boolean | Promise<boolean> = (blocks) => blocks < 8,
): Promise<void> {
  const sent = createHash('sha1')
  const received = createHash('sha1')
  using _receiver = to.receiveObject('blocks', async ({ stream }) => {
    for await (const chunk of stream) received.update(chunk)
  })
  async function* numbered(): AsyncGenerator<Uint8Array> {
    for (let blocks = 0; await goesOn(blocks); blocks += 1) {
      const block = Buffer.concat([Buffer.from(String(blocks)), BLOCK])
      sent.update(block)
      yield block
    }
  }
  await from.send({ stream: numbered() }, { name: 'blocks' })
  expect(received.digest('hex')).toBe(sent.digest('hex'))
}

const tcpBytes = (session: Session): number => session.stats().sentBytes - (session.stats().directBytes ?? 0)
const carriersOf = (sessions: readonly Session[]): readonly unknown[] => sessions.map((session) => session.stats().carrier)

/** Opens a session, and sends objects until both ends use the carrier. */
async function pairOver(
  kind: DirectCarrierKind,
  options?: Parameters<typeof pair>[2],
  allowed: Kinds = () => [kind],
): Promise<[Session, Session]> {
  const [a, b] = await pair(allowed, () => [kind], options)
  await transfer(a, b, (blocks) => blocks < 1)
  await eventually(() => expect(carriersOf([a, b])).toEqual([kind, kind]))
  return [a, b]
}

describe.each(USABLE)('a session over %s', (kind) => {
  test.each([false, true])('carries objects in both directions without TCP, with TLS: %s', async (isTls) => {
    const prepare = DIRECT[kind].prepare
    const sealed: boolean[] = []
    using _watch = vi.spyOn(DIRECT[kind], 'prepare').mockImplementation(async (end) => {
      const prepared = await prepare(end)
      const open: typeof prepared.open = (invitation, options) => {
        sealed.push(options.secrets !== undefined)
        return prepared.open(invitation, options)
      }
      return { ...prepared, open }
    })
    const [a, b] = await pairOver(kind, { isTls })
    const before = [tcpBytes(a), tcpBytes(b)]
    await Promise.all([transfer(a, b), transfer(b, a)])
    for (const [at, session] of [a, b].entries()) {
      expect(session.stats().directBytes).toBeGreaterThan(8_000_000)
      expect(tcpBytes(session) - (before[at] ?? 0)).toBeLessThan(50_000)
    }
    // Shared memory never reaches the network.
    expect(sealed).toEqual([0, 1].map(() => isTls && kind === 'rdma'))
  })

  test.each(['sender', 'receiver'])('goes on over TCP when the %s loses the carrier, and takes a new one later', async (loser) => {
    const [a, b] = await pairOver(kind)
    const before = tcpBytes(a)
    await transfer(a, b, (blocks) => {
      if (blocks === 6) for (const stream of ((loser === 'sender' ? a : b) as TcpSession).streams.data()) stream.fail(new Error('cut'))
      return blocks < 16
    })
    expect(tcpBytes(a) - before).toBeGreaterThan(5_000_000)
    expect(a.stats()).toMatchObject({ streamsLost: 1, carrierProblems: { [kind]: expect.any(String) } })
    // The next attempt comes after a while, in which blocks go slowly.
    await transfer(a, b, () => sleep(50, a.stats().carrier !== kind))
  })

  test('leaves a carrier alone that is no longer allowed', async () => {
    let allowed = [kind]
    const [a, b] = await pairOver(kind, {}, () => allowed)
    allowed = []
    const before = tcpBytes(a)
    await transfer(a, b)
    expect([a.stats().carrier, tcpBytes(a) - before > 8_000_000]).toEqual(['tcp', true])
  })

  test('stays on TCP if a proxy stands between the ends, and says so', async () => {
    const [a, b] = await pair(
      () => [kind],
      () => [kind],
      { hasProxy: true },
    )
    await transfer(a, b)
    await eventually(() => expect(a.stats().carrierProblems?.[kind]).toContain('a proxy'))
    expect([...carriersOf([a, b]), a.stats().directBytes]).toEqual(['tcp', 'tcp', 0])
  })

  test('stays on TCP unless both ends allow it', async () => {
    const [a, b] = await pair(
      () => [kind],
      () => [],
    )
    await transfer(a, b)
    expect(a.stats()).toMatchObject({ carrier: 'tcp', carrierProblems: { [kind]: 'the peer does not offer it' } })
    const request = Buffer.concat([Buffer.from([0, kind.length]), Buffer.from(kind), Buffer.alloc(18)])
    await expect(a.request('amst.carrier', request)).rejects.toMatchObject({ details: { peerCode: 'ERR_AMST_NO_HANDLER' } })
    const [c, d] = await pair(
      () => [],
      () => [kind],
    )
    await transfer(c, d)
    expect(carriersOf([c, d])).toEqual(['tcp', 'tcp'])
  })

  test('refuses offers that cannot be read, and goes on', async () => {
    const [a, b] = await pairOver(kind)
    for (const offer of [Buffer.alloc(0), Buffer.from([0, 9, 1]), Buffer.alloc(40)])
      await expect(a.request('amst.carrier', offer)).rejects.toMatchObject({ code: 'ERR_AMST_REQUEST_FAILED' })
    await transfer(a, b)
    expect(carriersOf([a, b])).toEqual([kind, kind])
  })
})

test.runIf(process.env['CI'] === 'true')('in CI every carrier is tested', () => {
  expect(USABLE).toEqual(['shared-memory', 'rdma'])
})
