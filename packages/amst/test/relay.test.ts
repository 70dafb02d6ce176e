import { once } from 'node:events'
import { connect as connectTcp, type Socket } from 'node:net'
import type { Address } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { exchangeHellos } from '../src/connect/join-stream.ts'
import { type ConnectOptions, connect, type Session, type TransportOptions } from '../src/index.ts'
import { encodeHello } from '../src/protocol/handshake-messages.ts'
import { CALL_CHANNEL, TICKET_CHANNEL } from '../src/protocol/relay-messages.ts'
import { createAuthority } from './certificates.ts'
import { until } from './pair.ts'
import { authority, Network, NOWHERE } from './relays.ts'

const echo = (session: Session): void => void session.handle('echo', async (payload) => payload)
const startRelay = (network: Network, options: Partial<TransportOptions> = {}) =>
  network.startRelay('relay', { services: { echo }, ...options })

async function call(nodeId: string, address: Address, options: Partial<ConnectOptions> = {}): Promise<Session> {
  const session = await connect(address, { nodeId, tls: await authority.credentials(nodeId), streams: 1, ...options })
  onTestFinished(() => session.destroy())
  return session
}

const callThrough = (home: Session, target: string, options: Partial<ConnectOptions> = {}): Promise<Session> =>
  call('client', NOWHERE, { expect: target, service: 'echo', relays: [async () => home], ...options })

const ticketOf = (caller: Session, target = 'target'): Promise<Uint8Array> => caller.request(TICKET_CHANNEL, Buffer.from(target))

function open(address: Address): Socket {
  const socket = connectTcp(address).on('error', () => undefined)
  onTestFinished(() => void socket.destroy())
  return socket
}

/** @returns the answer's kind, or the reason of the refusal. */
const redeem = (address: Address, ticket: Uint8Array, socket = open(address)): Promise<string> =>
  exchangeHellos(socket, { address, security: {} }, { kind: 'relay', ticket }, new AbortController().signal).then(
    ({ hello }) => hello.kind,
    (error: Error) => error.message,
  )

/** A target that gets calls, and leaves it to the test to call back. */
async function startTarget(relay: Address, callsBack: boolean): Promise<{ session: Session; tokens: Uint8Array[] }> {
  const session: Session = await call('target', relay)
  const tokens: Uint8Array[] = []
  session.handle(CALL_CHANNEL, async (token) => {
    tokens.push(Uint8Array.from(token))
    if (callsBack)
      open(relay)
        .resume()
        .write(encodeHello({ kind: 'callBack', token }))
    return undefined
  })
  return { session, tokens }
}

test('a client reaches the service of a hidden node through the home that works, for as long as it has a session there', async () => {
  const network = new Network()
  const relay = await startRelay(network)
  await network.startHidden('hidden', ['relay'], { services: { echo } })
  const home = await call('client', relay.address, { service: 'echo' })
  const relays = [() => Promise.reject(new Error('this home is down')), async () => home]
  const session = await callThrough(home, 'hidden', { relays, datagrams: true, limits: { reconnectMs: 0 } })
  expect([...(await session.request('echo', Uint8Array.of(7)))]).toEqual([7])
  expect(session.stats()).toMatchObject({ peer: 'hidden', relay: 'relay', datagrams: undefined })
  await home.close()
  expect(await session.closed).toMatchObject({ code: 'ERR_AMST_PEER_LOST' })
})

test('a relay leads only to nodes that have a session with it, and only where "allows" agrees', async () => {
  const network = new Network()
  const relay = await startRelay(network, { relay: { allows: (caller, target) => caller.nodeId !== 'guest' && target.nodeId !== 'guest' } })
  await network.startHidden('hidden', ['relay'])
  const [guest, client] = await Promise.all([call('guest', relay.address), call('client', relay.address, { service: 'echo' })])
  const refusal = (text: string) => ({ code: 'ERR_AMST_RELAY', message: expect.stringContaining(text) })
  await expect(callThrough(guest, 'hidden')).rejects.toMatchObject(refusal('does not serve "guest"'))
  await expect(callThrough(client, 'guest')).rejects.toMatchObject(refusal('does not lead to that node'))
  await expect(callThrough(client, `127.0.0.1:${relay.address.port}`)).rejects.toMatchObject(refusal('has no session with the relay'))
  await expect(ticketOf(guest, 'client')).rejects.toThrow('has no session with the relay')
  await expect(ticketOf(client, 'x'.repeat(1025))).rejects.toThrow('at most 1024 bytes')
})

test('the hidden node checks the certificate of a relayed caller itself', async () => {
  const network = new Network()
  const relay = await startRelay(network)
  await network.startHidden('hidden', ['relay'], { services: { echo } })
  const tls = { ...(await (await createAuthority()).credentials('client')), ca: authority.pem }
  const home = await call('client', relay.address)
  await expect(callThrough(home, 'hidden', { tls })).rejects.toMatchObject({ code: expect.stringMatching(/^ERR_AMST_/) })
  expect((await callThrough(home, 'hidden')).peer.nodeId).toBe('hidden')
})

test('a transport without "allows" or without TLS is no relay', async () => {
  const network = new Network()
  const off = await network.start('off')
  const home = await call('client', off.address)
  expect(home.stats().offersRelay).toBeFalsy()
  await expect(callThrough(home, 'hidden')).rejects.toThrow('relaying is switched off there')
  await expect(ticketOf(home)).rejects.toThrow(TICKET_CHANNEL)
  expect(await redeem(off.address, new Uint8Array(16))).toContain('this node is no relay')
  await using plain = await connect((await startRelay(network, { plaintext: true })).address, { nodeId: 'client', plaintext: true })
  expect(plain.stats().offersRelay).toBeFalsy()
})

test('a ticket serves once, for a minute, while its session lasts and "allows" agrees', async () => {
  const clock = new ManualClock(Date.now())
  let isAllowed = true
  const { address, transport } = await startRelay(new Network(), { clock, relay: { allows: () => isAllowed } })
  const [caller] = await Promise.all([call('caller', address), startTarget(address, true)])
  const late = await ticketOf(caller)
  clock.jump(1)
  const used = await ticketOf(caller)
  const denied = await ticketOf(caller)
  const orphan = await ticketOf(caller)
  clock.jump(59_999)
  expect(await redeem(address, used)).toBe('joined')
  for (const ticket of [used, late, new Uint8Array(16)]) expect(await redeem(address, ticket)).toContain('unknown, used or expired')
  isAllowed = false
  expect(await redeem(address, denied)).toContain('does not serve "caller"')
  await caller.close()
  await until(() => transport.sessionStats('caller') === undefined)
  expect(await redeem(address, orphan)).toContain('unknown, used or expired')
})

test('a call back needs the token of a waiting caller, who is refused if the target goes', async () => {
  const { address } = await startRelay(new Network())
  const [caller, target] = await Promise.all([call('caller', address), startTarget(address, false)])
  const answer = redeem(address, await ticketOf(caller))
  await until(() => target.tokens.length === 1)
  const guess = open(address).resume()
  guess.write(encodeHello({ kind: 'callBack', token: new Uint8Array(16) }))
  await once(guess, 'close')
  expect(guess.bytesRead).toBe(0)
  target.session.destroy()
  expect(await answer).not.toBe('joined')
})

test.each(['tickets', 'waiting', 'pairs'] as const)('a relay bounds its %s, in all and for each caller, and frees them', async (kind) => {
  const limits = { [kind]: 3, [`${kind}PerCaller`]: 2 }
  const { address } = await startRelay(new Network(), { relay: { allows: () => true, limits } })
  const [a, b, { tokens }] = await Promise.all([call('a', address), call('b', address), startTarget(address, kind !== 'waiting')])
  /** @returns what frees it again. */
  const take = async (caller: Session): Promise<() => unknown> => {
    const ticket = await ticketOf(caller)
    if (kind === 'tickets') return () => redeem(address, ticket)
    const socket = open(address)
    const before = tokens.length
    let answer: string | undefined
    void redeem(address, ticket, socket).then((text) => (answer = text))
    await until(() => answer !== undefined || (kind === 'waiting' && tokens.length > before))
    if (answer !== undefined && answer !== 'joined') throw new Error(answer)
    return () => socket.destroy()
  }
  const free = await take(a)
  await take(a)
  await expect(take(a)).rejects.toThrow(`its limit "${kind}PerCaller" of 2`)
  await take(b)
  await expect(take(b)).rejects.toThrow(`its limit "${kind}" of 3`)
  await free()
  await expect.poll(() => take(a), { timeout: 5000, interval: 5 }).toBeDefined()
})

test('wrong options of a relay and of "relays" are refused', async () => {
  await expect(startRelay(new Network(), { relay: { allows: () => true, limits: { pairs: 0 } } })).rejects.toThrow(RangeError)
  await expect(call('client', NOWHERE, { relays: [() => Promise.reject(new Error('unused'))] })).rejects.toThrow('needs "expect"')
})
