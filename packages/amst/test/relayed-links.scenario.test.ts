import { randomBytes } from 'node:crypto'
import { PassThrough, Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { type Clock, type Logger, silentLogger, systemClock } from '@dwcp/interface'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { AmstTransport } from '../src/index.ts'
import { QUIET_MS } from '../src/transport/idle-release.ts'
import { until } from './pair.ts'
import { openProxy } from './proxy.ts'
import { Network, NOWHERE } from './relays.ts'

const warningsInto = (warnings: string[]): Logger => ({ ...silentLogger, warn: (_fields, text) => void warnings.push(text) })

test('two hidden nodes exchange messages and objects over four streams, and their relay sees only ciphertext', async () => {
  const network = new Network()
  const relay = await network.startRelay('relay')
  const seen: Buffer[] = []
  const proxy = await openProxy(relay.address, (bytes) => {
    seen.push(bytes)
    return bytes
  })
  network.announce('relay', proxy.address)
  const [a, b] = await Promise.all([network.startHidden('a', ['relay'], { streams: () => 8 }), network.startHidden('b', ['relay'])])
  a.say('b', 'a secret')
  await until(() => b.got.length === 1 && (b.transport.sessionStats('a')?.streams.length ?? 0) >= 4)
  const object = Buffer.concat([Buffer.from('a secret'), randomBytes(1_000_000)])
  let received = Buffer.alloc(0)
  a.transport.receiveObject('x', async (_from, { stream }) => void (received = await buffer(stream)))
  await b.transport.sendObject('a', 'x', object, { class: 'bulk' })
  expect(received.equals(object)).toBe(true)
  expect(b.got).toEqual(['a a secret'])
  expect(a.transport.sessionStats('b')).toMatchObject({ relay: 'relay', isCaller: true, datagrams: undefined })
  expect(b.transport.sessionStats('a')).toMatchObject({ relay: 'relay', isCaller: false, datagrams: undefined })
  expect(a.transport.sessionStats('b')?.streams).toHaveLength(4)
  expect(Buffer.concat(seen).byteLength).toBeGreaterThan(2 * object.byteLength)
  expect(Buffer.concat(seen).includes('a secret')).toBe(false)
  await proxy.close()
})

test('two hidden nodes that dial each other at once through different homes keep one session, and lose no message', async () => {
  const network = new Network()
  await Promise.all([network.startRelay('east'), network.startRelay('west')])
  const [a, b] = await Promise.all([network.startHidden('a', ['east']), network.startHidden('b', ['west'])])
  for (const text of ['1', '2']) expect(a.say('b', text) && b.say('a', text)).toBe(true)
  await until(() => a.got.length === 2 && b.got.length === 2)
  expect([...a.got, ...b.got]).toEqual(['b 1', 'b 2', 'a 1', 'a 2'])
  expect(a.transport.sessionStats('b')?.relay).toBe(b.transport.sessionStats('a')?.relay)
  expect([...a.failures, ...b.failures]).toEqual([])
})

test.each(['another member', 'the caller itself'])('a hidden node is reached although %s answers at its address', async (who) => {
  const network = new Network()
  const warnings: string[] = []
  await network.startRelay('relay')
  const [a, b, c] = await Promise.all([
    network.start('a', { logger: warningsInto(warnings) }),
    network.startHidden('b', ['relay']),
    network.start('c'),
  ])
  network.announce('c', c.address)
  a.say('c', 'first')
  await until(() => c.got.length === 1)
  const changes = changesOf(c.transport)
  network.announce('b', (who === 'another member' ? c : a).address)
  a.say('b', 'for b')
  await until(() => b.got.length === 1)
  a.say('c', 'second')
  await until(() => c.got.length === 2)
  expect([...b.got, ...c.got]).toEqual(['a for b', 'a first', 'a second'])
  expect(changes).toEqual(['up a'])
  expect([...warnings, ...a.failures]).toEqual([])
})

test('a failed dial names the reason for the address and for each home', async () => {
  const network = new Network()
  await Promise.all([network.startRelay('relay'), network.startRelay('off', { relay: {} })])
  network.announce('down', NOWHERE)
  network.announce('b', NOWHERE, ['relay', 'off', 'down'])
  const a = await network.start('a')
  a.say('b', 'hello')
  await until(() => a.failures.some(({ code }) => code === 'ERR_AMST_RELAY'))
  const { message = '' } = a.failures.find(({ code }) => code === 'ERR_AMST_RELAY') ?? {}
  for (const reason of ['ECONNREFUSED', 'has no session with the relay', 'switched off', '"down" cannot be reached'])
    expect(message).toContain(reason)
})

test('hidden nodes find each other again after their relay has restarted', async () => {
  const network = new Network()
  const listen = { port: await reservePort() }
  const relay = await network.startRelay('relay', { listen })
  const [a, b] = await Promise.all([network.startHidden('a', ['relay']), network.startHidden('b', ['relay'])])
  a.say('b', 'before')
  await until(() => b.got.length === 1)
  await relay.transport.close()
  await until(() => a.transport.sessionStats('b') === undefined && b.transport.sessionStats('a') === undefined)
  a.say('b', 'meanwhile')
  await network.startRelay('relay', { listen })
  await until(() => b.got.length === 2)
  expect(b.got).toEqual(['a before', 'a meanwhile'])
})

test('the dead connections of a hidden node that has a new address do not keep its new ones out', async () => {
  const network = new Network()
  const relay = await network.startRelay('relay')
  const a = await network.startHidden('a', ['relay'])
  const nat = await openProxy(relay.address)
  network.announce('relay', nat.address)
  const b = await network.startHidden('b', ['relay'], { limits: { keepAliveMs: 100, idleTimeoutMs: 500 }, datagrams: false })
  network.announce('relay', relay.address)
  await until(() => a.say('b', 'before') && b.got.length > 0)
  const changes = changesOf(relay.transport)
  nat.freeze()
  await until(() => changes.includes('down b'))
  await until(() => a.say('b', 'after') && b.got.includes('a after'))
  await nat.close()
})

test('a session through a frozen relay that is doubted goes on through the other home', async () => {
  const network = new Network()
  const first = await network.startRelay('first')
  await network.startRelay('second')
  const proxy = await openProxy(first.address)
  network.announce('first', proxy.address)
  const options = { limits: { idleTimeoutMs: 600_000 }, datagrams: false }
  const a = await network.startHidden('a', ['first', 'second'], options)
  const b = await network.startHidden('b', ['first'], options)
  await until(() => a.say('b', 'before') && b.got.length > 0)
  b.say('second', 'join')
  await until(() => b.transport.sessionStats('second') !== undefined)
  network.announce('a', NOWHERE, ['second'])
  network.announce('b', NOWHERE, ['second'])
  proxy.freeze()
  for (const { transport } of [a, b]) transport.doubtRelay?.('first')
  await until(() => a.transport.sessionStats('b')?.relay === 'second')
  await until(() => a.say('b', 'after') && b.got.includes('a after'))
  expect(b.transport.sessionStats('a')?.relay).toBe('second')
  await proxy.close()
})

test('a relay keeps an idle session for as long as a relayed one needs it', async () => {
  const network = new Network()
  const idle = { afterMs: 40, mayClose: (peer: string) => peer !== 'b' }
  const relay = await network.startRelay('relay', { idle })
  const b = await network.startHidden('b', ['relay'])
  const [a, c] = await Promise.all([network.start('a', { idle }), network.start('c', { idle })])
  for (const node of ['a', 'c']) network.announce(node, NOWHERE)
  await until(() => a.say('b', 'hello') && a.transport.sessionStats('b') !== undefined)
  const changes = changesOf(a.transport)
  // The session of "c" begins later, so it shows that the time has passed.
  c.say('relay', 'hello')
  await until(() => relay.got.length === 1 && relay.transport.sessionStats('c') === undefined)
  expect(changes.toSorted()).toEqual(['up b', 'up relay'])
  await b.transport.close()
  await until(() => changes.includes('down relay'))
})

test('a relayed session makes way for a direct one only when it is quiet at both ends, and no message is lost', async () => {
  const network = new Network()
  await network.startRelay('relay')
  // The time of "a" stands still, so that its last message is recent until the test moves it on. The test counts how often "b" waits for quiet.
  let nowMs = 0
  let waits = 0
  let refusals = 0
  const after: Clock['after'] = (delayMs, callback) => {
    if (delayMs === QUIET_MS) waits += 1
    return systemClock.after(delayMs, callback)
  }
  const debug: Logger['debug'] = ({ error }) => void (refusals += Number(String(error).includes('a session first')))
  const [a, b] = await Promise.all([
    network.startHidden('a', ['relay'], { clock: { ...systemClock, monotonicMs: () => nowMs } }),
    network.startHidden('b', ['relay'], { clock: { ...systemClock, after }, logger: { ...silentLogger, debug } }),
  ])
  const source = new PassThrough()
  let received = ''
  b.transport.receiveObject('x', async (_from, { stream }) => void (received = String(await buffer(stream))))
  const sending = a.transport.sendObject('b', 'x', { stream: Readable.toWeb(source) as ReadableStream<Uint8Array> }, { class: 'bulk' })
  source.write('begun ')
  await until(() => b.transport.sessionStats('a')?.objectsOpen === 1)
  network.announce('a', a.address)
  await until(() => waits >= 3)
  expect(refusals).toBe(0)
  source.end('and ended')
  await sending
  expect(received).toBe('begun and ended')
  await until(() => refusals > 0)
  expect(b.transport.sessionStats('a')?.relay).toBe('relay')

  nowMs += QUIET_MS
  for await (const change of b.transport.peers()) {
    if (change.kind !== 'down') continue
    expect(change).toMatchObject({ peer: { nodeId: 'a' }, reason: 'idle' })
    b.say('a', 'meanwhile')
    break
  }
  await until(() => a.got.length > 0)
  expect(a.got).toEqual(['b meanwhile'])
  expect(b.transport.sessionStats('a')).toMatchObject({ isCaller: true })
  expect(b.transport.sessionStats('a')?.relay).toBeUndefined()
})

/** Collects the changes of a transport's peers, beginning with those that are up. */
function changesOf(transport: AmstTransport): readonly string[] {
  const changes: string[] = []
  void (async () => {
    for await (const { kind, peer } of transport.peers()) changes.push(`${kind} ${peer.nodeId}`)
  })()
  return changes
}
