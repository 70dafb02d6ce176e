import { randomBytes } from 'node:crypto'
import { type Address, type Clock, type LinkSample, type NodeId, type PeerDirectory, silentLogger, systemClock } from '@dwcp/interface'
import { tcpInfo } from '@dwcp/native-rdma/socket'
import { expect, onTestFinished, test } from 'vitest'
import { type AmstTransport, connect, createTransport, type Session, type TransportOptions } from '../src/index.ts'
import { until } from './pair.ts'
import { openProxy } from './proxy.ts'

/** A peer directory whose entries the test sets. */
function book(): PeerDirectory & { readonly entries: Map<NodeId, Address[]>; tell: (node: NodeId) => void } {
  const entries = new Map<NodeId, Address[]>()
  let tell: (node: NodeId) => void = () => undefined
  return {
    entries,
    lookup: (node) => entries.get(node) ?? [],
    async *changes() {
      for (;;)
        yield await new Promise<NodeId>((resolve) => {
          tell = resolve
        })
    },
    tell: (node) => tell(node),
  }
}

async function open(self: NodeId, directory: PeerDirectory, options: Partial<TransportOptions> = {}): Promise<AmstTransport> {
  const transport = await createTransport({ self, directory, plaintext: true, ...options })
  onTestFinished(() => transport.close())
  return transport
}

test('a client is answered over the session it opened, and needs no address', async () => {
  const directory = book()
  const node = await open('node', directory, { listen: {} })
  if (node.address) directory.entries.set('node', [node.address])
  const client = await open('client', directory)
  expect(client.address).toBeUndefined()
  node.receive('ask', (from, payload) => node.send(from.nodeId, 'answer', payload))
  const got: number[] = []
  client.receive('answer', (_from, payload) => got.push(payload[0] ?? -1))
  client.send('node', 'ask', Uint8Array.of(9))
  await until(() => got.length === 1)
  expect(client.sessionStats('node')).toMatchObject({ peer: 'node', security: 'plaintext' })
  await client.close()
  await until(() => node.sessionStats('client') === undefined)
  expect(node.send('client', 'answer', Uint8Array.of(1))).toBe(false)
  await expect(node.sendObject('client', 'x', new Uint8Array(1), { class: 'bulk' })).rejects.toMatchObject({ code: 'ERR_AMST_UNREACHABLE' })
})

test('two nodes that dial each other at once keep one session, and lose no message', async () => {
  for (let round = 0; round < 20; round += 1) {
    const directory = book()
    const [a, b] = await Promise.all([open('a', directory, { listen: {} }), open('b', directory, { listen: {} })])
    for (const node of [a, b]) if (node.address) directory.entries.set(node.self, [node.address])
    const got: string[] = []
    for (const node of [a, b]) node.receive('x', (from, payload) => got.push(`${from.nodeId} ${payload[0]}`))
    for (let n = 0; n < 5; n += 1) {
      a.send('b', 'x', Uint8Array.of(n))
      b.send('a', 'x', Uint8Array.of(n))
    }
    await until(() => got.length >= 10)
    for (const name of ['a', 'b']) expect(got.filter((line) => line.startsWith(name))).toEqual([0, 1, 2, 3, 4].map((n) => `${name} ${n}`))
    await Promise.all([a.close(), b.close()])
  }
})

test('two nodes with one name stop replacing each other, and both ends report the reason', async () => {
  const directory = book()
  const said: string[] = []
  const logger = {
    ...silentLogger,
    warn: ({ error }: Readonly<Record<string, unknown>>): void => void said.push(error instanceof Error ? error.message : ''),
  }
  const node = await open('node', directory, { listen: {}, logger })
  if (node.address) directory.entries.set('node', [node.address])
  const twins = [await open('twin', directory, { logger }), await open('twin', directory, { logger })]
  for (const twin of twins) twin.send('node', 'x', Uint8Array.of(1))
  const reason = 'another node called "twin" is linked to "node"'
  await until(() => said.some((text) => text.startsWith(reason)) && said.some((text) => text.startsWith(`the listener refused: ${reason}`)))
  // The other node is accepted after the first one has gone.
  const [linked, refused] = twins[0]?.sessionStats('node') ? twins : twins.toReversed()
  await linked?.close()
  await until(() => refused?.sessionStats('node') !== undefined)
})

test('a node keeps its name against a clone, whose messages are not heard, until it falls silent', async () => {
  // Time passes ten times as fast for the listener.
  const clock: Clock = { ...systemClock, after: (delayMs, callback) => systemClock.after(delayMs / 10, callback) }
  const said: unknown[] = []
  const logger = { ...silentLogger, warn: ({ error }: Readonly<Record<string, unknown>>): void => void said.push(error) }
  const nodeBook = book()
  const originalBook = book()
  const cloneBook = book()
  const node = await open('node', nodeBook, { listen: {}, clock, limits: { keepAliveMs: 50_000, idleTimeoutMs: 200_000 } })
  const proxy = await openProxy(node.address as Address)
  onTestFinished(() => proxy.close())
  nodeBook.entries.set('twin', [{ host: '127.0.0.1', port: 1 }])
  originalBook.entries.set('node', [proxy.address])
  cloneBook.entries.set('node', [node.address as Address])
  const got: number[] = []
  node.receive('x', (_from, payload) => got.push(payload[0] ?? -1))
  const original = await open('twin', originalBook, { datagrams: false })
  original.send('node', 'x', Uint8Array.of(1))
  await until(() => got.length === 1)
  const clone = await open('twin', cloneBook, { logger })
  clone.send('node', 'x', Uint8Array.of(2))
  await until(() => said.some((error) => String(error).includes('another node called "twin"')))
  original.send('node', 'x', Uint8Array.of(3))
  await until(() => got.length === 2)
  await clone.close()

  proxy.freeze()
  const restarted = await open('twin', cloneBook)
  await until(() => restarted.send('node', 'x', Uint8Array.of(4)) && got.length > 2)
  expect(got.slice(0, 3)).toEqual([1, 3, 4])
  proxy.cut()
})

test('every address of a peer is tried, and a change of its addresses ends the pause between attempts', async () => {
  const directory = book()
  const node = await open('node', directory, { listen: {} })
  directory.entries.set('node', [{ host: '127.0.0.1', port: 1 }])
  const client = await open('client', directory)
  const got: number[] = []
  node.receive('x', (_from, payload) => got.push(payload[0] ?? -1))
  expect(client.send('node', 'x', Uint8Array.of(1))).toBe(true)
  if (node.address) directory.entries.set('node', [{ host: '127.0.0.1', port: 1 }, node.address])
  directory.tell('node')
  await until(() => got.length === 1)
  expect(client.send('nobody', 'x', Uint8Array.of(1))).toBe(false)
})

test('sending an object to a peer that does not answer fails after a timeout, or with its signal', async () => {
  const directory = book()
  directory.entries.set('gone', [{ host: '127.0.0.1', port: 1 }])
  const client = await open('client', directory, { dialTimeoutMs: 60 })
  await expect(client.sendObject('gone', 'x', new Uint8Array(1), { class: 'bulk' })).rejects.toMatchObject({
    code: 'ERR_AMST_UNREACHABLE',
    retryable: true,
  })
  const stop = new AbortController()
  const waiting = client.sendObject('gone', 'x', new Uint8Array(1), { class: 'bulk', signal: stop.signal })
  stop.abort(new Error('no more'))
  await expect(waiting).rejects.toThrow('no more')
  const left = client.sendObject('gone', 'x', new Uint8Array(1), { class: 'bulk' })
  await Promise.all([expect(left).rejects.toMatchObject({ code: 'ERR_AMST_CLOSED' }), client.close()])
})

test('the advisor gets what the kernel measured of each object sent', async () => {
  const directory = book()
  const samples: LinkSample[] = []
  const node = await open('node', directory, { listen: {} })
  if (node.address) directory.entries.set('node', [node.address])
  const client = await open('client', directory, { advisor: { observe: (sample) => samples.push(sample) } })
  node.receiveObject('x', async (_from, object) => {
    for await (const chunk of object.stream) if (chunk.byteLength === 0) throw new Error('an empty chunk')
  })
  await client.sendObject('node', 'x', randomBytes(60_000_000), { class: 'bulk' })
  // Only Linux with the addon can measure. Elsewhere there must be no samples at all.
  if (client.sessionStats('node')?.streams[0]?.rttSource !== 'tcp-info') return expect(samples).toEqual([])
  expect(tcpInfo(-1)).toBeUndefined()
  const sample = samples.at(-1)
  expect(sample).toMatchObject({ link: 'node', limitedBy: expect.stringMatching(/^(network|sender|receiver)$/) })
  expect(sample?.deliveredBytesPerSecond).toBeGreaterThan(1_000_000)
  expect(sample?.minRttMs).toBeLessThanOrEqual(sample?.rttMs ?? 0)
  expect(sample?.lossRatio).toBeLessThan(0.5)
})

test('links that an advisor does not handle are neither reported to it nor limited by it', async () => {
  const directory = book()
  const asked: string[] = []
  const node = await open('node', directory, { listen: {} })
  if (node.address) directory.entries.set('node', [node.address])
  const advisor = {
    advises: () => false,
    observe: ({ link }: LinkSample) => asked.push(link),
    rates: (link: string) => {
      asked.push(link)
      return new Map()
    },
  }
  const client = await open('client', directory, { advisor })
  node.receiveObject('x', async (_from, object) => {
    for await (const chunk of object.stream) if (chunk.byteLength === 0) throw new Error('an empty chunk')
  })
  await client.sendObject('node', 'x', randomBytes(60_000_000), { class: 'bulk' })
  expect(asked).toEqual([])
})

test('a service has sessions with any number of callers of one name, also of its own', async () => {
  const echo = (session: Session): void => void session.handle('echo', async (payload) => payload)
  const node = await open('node', book(), { listen: {}, services: { echo } })
  const call = (nodeId: string, service: string): Promise<Session> =>
    connect(node.address ?? '', { nodeId, service, plaintext: true, streams: 1 })
  const sessions = await Promise.all(['app', 'app', 'node'].map((nodeId) => call(nodeId, 'echo')))
  for (const session of sessions) expect([...(await session.request('echo', Uint8Array.of(7)))]).toEqual([7])
  expect(node.sessionStats('app')).toBeUndefined()
  await using ordinary = await call('app', 'other')
  expect([ordinary.stats().services, node.sessionStats('app')?.peer]).toEqual([['echo'], 'app'])
})

test('an idle session closes only if both ends agree, stays closed, and loses nothing that is sent meanwhile', async () => {
  const directory = book()
  const allows = { a: true, b: false }
  const asked = { a: 0, b: 0 }
  const start = (self: 'a' | 'b') =>
    open(self, directory, { listen: {}, idle: { afterMs: 8, mayClose: () => ++asked[self] > 0 && allows[self] } })
  const [a, b] = await Promise.all([start('a'), start('b')])
  const got: string[] = []
  for (const node of [a, b]) {
    if (node.address) directory.entries.set(node.self, [node.address])
    node.receive('x', (from, payload) => got.push(`${from.nodeId} ${payload[0]}`))
  }
  b.receiveObject('x', async (_from, { stream }) => {
    for await (const _ of stream);
  })
  const ends: string[] = []
  void (async () => {
    for await (const change of a.peers()) if (change.kind === 'down') ends.push(change.reason)
  })()
  a.send('b', 'y', new Uint8Array(0))
  await until(() => asked.a > 3 && asked.b > 3)
  expect(ends).toEqual([])
  allows.b = true
  const numbers = Array.from({ length: 60 }, (_, number) => number)
  for (const number of numbers) {
    // The pauses meet each step of the agreement.
    await new Promise((resolve) => setTimeout(resolve, 6 + (number % 12)))
    ;(number % 2 === 0 ? a : b).send(number % 2 === 0 ? 'b' : 'a', 'x', Uint8Array.of(number))
    if (number % 10 === 0) await a.sendObject('b', 'x', new Uint8Array(1), { class: 'bulk' })
  }
  await until(() => got.length === numbers.length && a.sessionStats('b') === undefined && b.sessionStats('a') === undefined)
  expect(got.map((line) => Number(line.slice(2))).sort((one, other) => one - other)).toEqual(numbers)
  expect(new Set(ends)).toEqual(new Set(['idle']))
  const count = ends.length
  await new Promise((resolve) => setTimeout(resolve, 100))
  expect([ends.length, a.sessionStats('b')]).toEqual([count, undefined])
})
