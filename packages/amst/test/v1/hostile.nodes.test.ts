import { randomBytes } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import type { Socket, TcpNetConnectOpts } from 'node:net'
import { networkInterfaces } from 'node:os'
import { Writable } from 'node:stream'
import { IS_WHOLE } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import { listenV1, sendV1, type V1Server } from '../../src/index.ts'
import { until } from '../pair.ts'
import { IN_TURN, V1Sender } from './sender.ts'
import { chunkOf, chunksOf, dialled, endOf, firstOf, listening, refused } from './wire.ts'

const OBJECT = randomBytes(30)
/** Three chunks of ten bytes. The limits below allow chunks that are so short. */
const CHUNKS = chunksOf(OBJECT, 10)
const SHORT = { chunkBytesMin: 10, handshakeTimeoutMs: 150, closeTimeoutMs: 500 }
const IMPATIENT = { ...SHORT, idleTimeoutMs: 150 }

/** Receives the listener's next transfer into memory. @returns its outcome. */
function taken(server: V1Server): Promise<PromiseSettledResult<Uint8Array>> {
  return Promise.allSettled([firstOf(server).then((transfer) => transfer.bytes())]).then(([result]) => result)
}

describe.each([
  ['ended', (socket: Socket): void => void socket.end()],
  ['reset', (socket: Socket): void => void socket.resetAndDestroy()],
] as const)('a connection that is %s', (_, leave) => {
  const stream = Buffer.concat(CHUNKS.slice(1))

  test('at any byte before its last never makes a whole transfer', async () => {
    const server = await listening({ limits: IMPATIENT })
    for (let cut = 0; cut < stream.byteLength; cut += 1) {
      const result = taken(server)
      const other = await dialled(server.address)
      const socket = await dialled(server.address)
      other.end(CHUNKS[0] ?? '')
      await new Promise<void>((resolve) => socket.write(stream.subarray(0, cut), () => resolve()))
      leave(socket)
      expect(await result, `cut at ${cut}`).toMatchObject({ reason: { code: expect.stringMatching(/^ERR_AMST_(PEER_LOST|TIMEOUT)$/) } })
      await until(() => server.stats().connections === 0)
    }
    expect(server.stats()).toMatchObject({ transfersOpen: 0, transfersStored: 0, transfersFailed: stream.byteLength })
  })
})

const header = (...words: readonly number[]): Buffer => {
  const bytes = Buffer.alloc(16)
  for (const [n, word] of words.entries()) bytes.writeUInt32BE(word, 4 * n)
  return bytes
}

test.each([
  ['a length of 0', header(0, 0, 0, 100)],
  ['a transfer of 0', header(0, 0, 0, 0)],
  ['an end past the transfer', header(0, 0, 101, 100)],
  ['an offset past the transfer', header(1, 0xffff_ffff, 0xffff_ffff, 100)],
  ['a transfer past transferBytes', header(0, 0, 4096, 1_000_001)],
  ['a chunk past chunkBytesMax', header(0, 0, 65_537, 1_000_000)],
  ['a chunk below chunkBytesMin', header(0, 0, 4095, 1_000_000)],
  ['an id too large for its offset', header(2, 8191, 4096, 1_000_000)],
  ['an id too small for its offset', header(1, 65_537, 4096, 1_000_000)],
  ['HTTP', Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n')],
  ['TLS', Buffer.from('16030100f5010000f1030312345678901234567890', 'hex')],
  ['AMST of v3', Buffer.from('AMS3\x01\x01\x00\xb0\x86\xa4node\xa1a', 'latin1')],
])('%s costs its connection, and the listener serves on', async (_, bytes) => {
  const server = await listening({ limits: { transferBytes: 1_000_000, chunkBytesMax: 65_536 } })
  const socket = await dialled(server.address)
  const end = endOf(socket)
  socket.write(bytes)
  expect(await end).toBe('reset')
  expect(server.stats()).toMatchObject({ connectionsRefused: 1, transfersOpen: 0, transfersFailed: 0 })
  const [, received] = await Promise.all([sendV1(server.address, OBJECT, { plaintext: true }), taken(server)])
  expect(received).toMatchObject({ status: 'fulfilled' })
})

test('a transfer exactly at the limits is accepted', async () => {
  const server = await listening({ limits: { transferBytes: 131_073, chunkBytesMax: 65_536, chunkBytesMin: 65_536 } })
  const object = randomBytes(131_073)
  const result = taken(server)
  const sender = await V1Sender.connect(server.address, 3, IN_TURN)
  await sender.send(object, 65_536)
  const outcome = await result
  expect(outcome.status === 'fulfilled' && object.equals(outcome.value)).toBe(true)
})

test.each([
  ['a chunk that came before', [0, 0, 1, 2]],
  ['a chunk with a lower id than the one before', [1, 2, 0, 1, 2]],
])('%s begins the next transfer, and the one before it is over', async (_, order) => {
  const server = await listening({ limits: SHORT })
  const first = taken(server)
  ;(await dialled(server.address)).end(Buffer.concat(order.map((n) => CHUNKS[n] ?? Buffer.alloc(0))))
  expect(await first).toMatchObject({ reason: { code: 'ERR_AMST_PEER_LOST' } })
  expect(await taken(server)).toMatchObject({ status: 'fulfilled', value: OBJECT })
  await until(() => server.stats().connections === 0)
})

test.each([
  [
    'overlap',
    [chunkOf(0, 0, OBJECT.subarray(0, 15), 40), chunkOf(1, 10, OBJECT.subarray(0, 15), 40), chunkOf(2, 30, OBJECT.subarray(0, 10), 40)],
  ],
  [
    'are numbered in another order than they lie',
    [chunkOf(0, 0, OBJECT.subarray(0, 10), 40), chunkOf(1, 10, OBJECT.subarray(0, 10), 40), chunkOf(1, 20, OBJECT.subarray(0, 20), 40)],
  ],
])('chunks that %s are found before the transfer is stored', async (_, chunks) => {
  const server = await listening({ limits: SHORT })
  const result = taken(server)
  ;(await dialled(server.address)).end(Buffer.concat(chunks))
  expect(await result).toMatchObject({ reason: { code: 'ERR_AMST_PROTOCOL' } })
})

test('a chunk of another length of transfer, on the only connection, ends the transfer that lacks bytes', async () => {
  const server = await listening({ limits: SHORT })
  const result = taken(server)
  ;(await dialled(server.address)).end(Buffer.concat([CHUNKS[0] ?? '', chunkOf(1, 10, OBJECT.subarray(10, 20), 31)] as Buffer[]))
  expect(await result).toMatchObject({ reason: { code: 'ERR_AMST_PEER_LOST' } })
})

test('a connection that breaks after all bytes came ends nothing else: the transfer is stored', async () => {
  const server = await listening({ limits: SHORT })
  const parts: Buffer[] = []
  let store: () => void = () => undefined
  const sink = new Writable({
    write: (part, _, done) => {
      parts.push(part)
      done()
    },
    final: (done) => void (store = done),
  })
  const saved = firstOf(server).then((transfer) => transfer.saveTo(sink))
  const socket = await dialled(server.address)
  const other = await dialled(server.address)
  socket.write(Buffer.concat(CHUNKS.slice(0, 2)))
  other.end(CHUNKS[2] ?? '')
  await until(() => sink.writableEnded)
  socket.resetAndDestroy()
  await until(() => server.stats().connections === 1)
  store()
  expect(await saved).toMatchObject({ lengthBytes: 30 })
  expect(OBJECT.equals(Buffer.concat(parts))).toBe(true)
  expect(await endOf(other)).toBe('ended')
})

test('with a transfer that fails go its connections, silent ones too, and those that have gone on to the next one are kept', async () => {
  const server = await listening({ limits: SHORT })
  const [broken, silent, next] = await Promise.all([0, 1, 2].map(() => dialled(server.address)))
  const ends = Promise.all([broken, silent, next].map((socket) => endOf(socket as Socket)))
  broken?.write(CHUNKS[0] ?? '')
  const transfer = await firstOf(server)
  transfer.bytes().catch(() => undefined)
  const following = firstOf(server)
  next?.write(chunkOf(0, 0, OBJECT.subarray(0, 10), 20))
  const received = (await following).bytes()
  transfer.reject()
  next?.end(chunkOf(1, 10, OBJECT.subarray(10, 20), 20))
  expect(await received).toEqual(OBJECT.subarray(0, 20))
  expect(await ends).toEqual(['reset', 'reset', 'ended'])
  await until(() => server.stats().connections === 0)
  expect(server.stats()).toMatchObject({ transfersOpen: 0, transfersFailed: 1, transfersStored: 1 })
})

test('a bit that flips in a payload arrives flipped, as v1 has it, and the report says that nothing was checked', async () => {
  const server = await listening({ limits: SHORT })
  const stream = Buffer.concat(CHUNKS)
  stream[20] = (stream[20] ?? 0) ^ 1
  const ranges = Buffer.alloc(30)
  const saved = firstOf(server).then((transfer) =>
    transfer.saveTo({ write: (offset: number, bytes: Uint8Array) => ranges.set(bytes, offset) }),
  )
  ;(await dialled(server.address)).end(stream)
  expect(await saved).toMatchObject({ integrity: 'none' })
  expect(ranges.equals(OBJECT)).toBe(false)
})

test('a slow sender is given up, however often it brings a byte, and one that brings enough is not', async () => {
  const limits = { chunkBytesMin: 10, idleTimeoutMs: 200, progressBytes: 4 }
  const server = await listening({ limits })
  const bytes = chunkOf(0, 0, randomBytes(60), 60)
  const trickle = async (everyMs: number): Promise<PromiseSettledResult<Uint8Array>> => {
    const result = taken(server)
    const socket = await dialled(server.address)
    socket.setNoDelay()
    let at = 0
    const timer = setInterval(() => socket.write(bytes.subarray(at, ++at)), everyMs)
    const outcome = await result
    clearInterval(timer)
    return outcome
  }
  expect(await trickle(120)).toMatchObject({ reason: { code: 'ERR_AMST_TIMEOUT', retryable: true } })
  expect(await trickle(5)).toMatchObject({ status: 'fulfilled' })
})

test('silent connections are cut after a timeout, unless their sender has a transfer under way', async () => {
  const server = await listening({ limits: SHORT })
  const silent = await dialled(server.address)
  const half = await dialled(server.address)
  half.write(CHUNKS[0]?.subarray(0, 15) ?? '')
  expect(await Promise.all([endOf(silent), endOf(half)])).toEqual(['reset', 'reset'])
  expect(server.stats().connectionsRefused).toBe(2)
  const result = taken(server)
  const one = await dialled(server.address)
  const two = await dialled(server.address)
  one.write(CHUNKS[0] ?? '')
  await new Promise((resolve) => setTimeout(resolve, 3 * SHORT.handshakeTimeoutMs))
  two.write(Buffer.concat(CHUNKS.slice(1)))
  expect(await result).toMatchObject({ status: 'fulfilled' })
})

test('an announced length takes no memory, and unread transfers stop their senders', async () => {
  const server = await listening({ limits: { transferBytes: 4_294_967_295, transfers: 1 } })
  const before = process.memoryUsage()
  const sockets = await Promise.all(Array.from({ length: 64 }, () => dialled(server.address)))
  for (const [n, socket] of sockets.entries()) socket.write(header(n, n * 1_048_576, 1_048_576, 4_294_967_295))
  const transfer = await firstOf(server)
  await until(() => server.stats().receivedBytes === 64 * 16)
  expect(process.memoryUsage().arrayBuffers - before.arrayBuffers).toBeLessThan(1_000_000)
  // Before the application takes the transfer, at most one read of each connection is held.
  const chunk = Buffer.alloc(1_048_576)
  for (const socket of sockets) socket.write(chunk)
  await new Promise((resolve) => setTimeout(resolve, 300))
  expect(server.stats().receivedBytes).toBeLessThanOrEqual(64 * (16 + 65_536))
  // When it is received into memory, memory is used only as bytes arrive.
  const rss = process.memoryUsage().rss
  const received = transfer.bytes().catch((error: unknown) => error)
  await until(() => server.stats().receivedBytes === 64 * (16 + 1_048_576))
  expect(process.memoryUsage().rss - rss).toBeLessThan(512 * 1_048_576)
  transfer.reject(new Error('enough'))
  expect(await received).toMatchObject({ message: 'enough' })
})

test('connections, those of one address, and transfers are bounded', async () => {
  const server = await listening({ limits: { connections: 3, connectionsPerAddress: 2, transfers: 1 } })
  const from = (localAddress: string): TcpNetConnectOpts => ({ ...server.address, localAddress })
  const one = await dialled(from('127.0.0.1'))
  const two = await dialled(from('127.0.0.1'))
  expect(await refused(from('127.0.0.1'))).toBe('reset')
  const three = await dialled(from('127.0.0.2'))
  expect(await refused(from('127.0.0.3'))).toBe('reset')
  one.write(CHUNKS[0] ?? '')
  two.write(chunkOf(0, 0, OBJECT, 30))
  const transfer = await firstOf(server)
  expect(transfer.from).toBe('127.0.0.1')
  const end = endOf(three)
  three.write(chunkOf(0, 0, OBJECT, 30))
  expect(await end).toBe('reset')
  expect(server.stats()).toMatchObject({ transfersOpen: 1 })
})

test('transfers that break before anybody reads them are dropped, and the place is free again', async () => {
  const server = await listening({ limits: { transfers: 1 } })
  for (let n = 0; n < 50; n += 1) {
    const socket = await dialled(server.address)
    socket.end(chunkOf(0, 0, OBJECT.subarray(0, 20), 30, 30))
    // The transfer is not read before it is taken, so only the sender's reset shows that it has failed.
    await until(() => server.stats().transfersOpen === 1)
    socket.resetAndDestroy()
    const result = taken(server)
    expect(await result).toMatchObject({ reason: { code: 'ERR_AMST_PEER_LOST' } })
  }
  expect(server.stats()).toMatchObject({ transfersOpen: 0, transfersFailed: 50 })
})

test('only senders at the configured addresses are accepted, and others are cut unread', async () => {
  const server = await listening({ from: ['10.1.0.0/16', '127.0.0.2', '::1'] })
  expect(await refused(server.address)).toBe('reset')
  expect(server.stats()).toMatchObject({ connectionsRefused: 1, receivedBytes: 0 })
  const named = await listening({ from: ['127.0.0.0/8'] })
  await Promise.all([sendV1(named.address, OBJECT, { plaintext: true }), taken(named)])
  for (const wrong of ['host', '10.0.0.0/33', '10.0.0.0/', '10.0.0.0/1/2', '::1/129', '10.0.0.0/-1'])
    await expect(listenV1({ plaintext: true, from: [wrong] })).rejects.toThrow(RangeError)
})

test('plaintext must be configured, and beyond loopback as a trusted network', async () => {
  await expect(listenV1(JSON.parse('{}'))).rejects.toMatchObject({ code: 'ERR_AMST_PLAINTEXT_REFUSED' })
  await expect(listenV1({ plaintext: true, host: '0.0.0.0' })).rejects.toMatchObject({ code: 'ERR_AMST_PLAINTEXT_REFUSED' })
  const open = await listening({ plaintext: 'trusted-network', host: '::' })
  // A listener for IPv4 and IPv6 recognises an IPv4 sender by its IPv4 address.
  const { port } = open.address
  await Promise.all([sendV1({ host: '127.0.0.1', port }, OBJECT, { plaintext: true }), taken(open)])
  const outside = Object.values(networkInterfaces())
    .flat()
    .find((one) => one?.family === 'IPv4' && !one.internal)
  // Other addresses than loopback are refused unless `from` lists them.
  if (outside) expect(await refused({ host: outside.address, port })).toBe('reset')
})

test('limits are refused if they are unknown, not positive, or more than v1 allows', async () => {
  for (const limits of [
    '{"transferBites":1}',
    '{"transfers":0}',
    '{"transferBytes":4294967296}',
    '{"chunkBytesMax":1048577}',
    '{"chunkBytesMin":1048577}',
  ])
    await expect(listenV1({ plaintext: true, limits: JSON.parse(limits) })).rejects.toThrow(RangeError)
})

test('close() waits for transfers that are being stored, cuts the others, and leaves nothing open', async () => {
  const server = await listening({ limits: SHORT })
  const socket = await dialled(server.address)
  socket.write(CHUNKS[0] ?? '')
  const transfer = await firstOf(server)
  const received = transfer.bytes()
  const silent = await dialled(server.address)
  await until(() => server.stats().connections === 2)
  const closed = server.close()
  silent.write(Buffer.concat(CHUNKS.slice(1)))
  expect(await received).toEqual(OBJECT)
  silent.end()
  socket.end()
  await closed
  const other = await listening({ limits: SHORT })
  const unread = await dialled(other.address)
  const end = endOf(unread)
  unread.write(CHUNKS[0] ?? '')
  const untaken = await firstOf(other)
  await other.close()
  expect(await end).toBe('reset')
  await expect(untaken.bytes()).rejects.toMatchObject({ code: 'ERR_AMST_CLOSED' })
  await expect(untaken.bytes()).rejects.toMatchObject({ code: 'ERR_AMST_CLOSED' })
})

test('a transfer can be taken only once', async () => {
  const server = await listening()
  const sending = sendV1(server.address, OBJECT, { plaintext: true })
  const transfer = await firstOf(server)
  const bytes = transfer.bytes()
  await expect(transfer.bytes()).rejects.toThrow(TypeError)
  expect(await bytes).toEqual(OBJECT)
  await expect(transfer.bytes()).rejects.toThrow(TypeError)
  transfer.reject()
  await sending
})

test('an onProgress that throws ends its transfer and nothing else', async () => {
  const server = await listening()
  const onProgress = (): void => {
    throw new Error('mine')
  }
  const [sent, saved] = await Promise.allSettled([
    sendV1(server.address, OBJECT, { plaintext: true }),
    firstOf(server).then((transfer) => transfer.bytes({ onProgress })),
  ])
  expect(saved).toMatchObject({ reason: { message: 'mine' } })
  expect(sent).toMatchObject({ reason: { code: 'ERR_AMST_PEER_LOST' } })
  const other = Promise.allSettled([firstOf(server).then((transfer) => transfer.bytes())])
  await expect(sendV1(server.address, OBJECT, { plaintext: true, onProgress })).rejects.toThrow('mine')
  server.destroy()
  await other
})

const TRANSFERS = IS_WHOLE ? 500 : 100

test(`${TRANSFERS} transfers leave no descriptor behind`, async () => {
  const server = await listening()
  const descriptors = async (): Promise<number> => (await readdir('/proc/self/fd')).length
  const carryOne = (): Promise<unknown> => Promise.all([sendV1(server.address, OBJECT, { plaintext: true, connections: 4 }), taken(server)])
  await carryOne()
  const before = await descriptors()
  for (let n = 0; n < TRANSFERS; n += 1) await carryOne()
  let after = await descriptors()
  while (after > before) after = await descriptors()
  expect(server.stats()).toMatchObject({ connections: 0, transfersOpen: 0, transfersStored: TRANSFERS + 1 })
})
