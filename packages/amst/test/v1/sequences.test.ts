import { randomBytes, randomInt } from 'node:crypto'
import { expect, test } from 'vitest'
import { sendV1, type V1Refusal, type V1Server } from '../../src/index.ts'
import { until } from '../pair.ts'
import { AS_SEEN, IN_TURN, V1Sender } from './sender.ts'
import { firstOf, listening } from './wire.ts'

const CHUNK_BYTES = 4096

/** Receives every transfer. @returns the objects, or the errors of transfers that failed. */
function takeAll(server: V1Server): Promise<Buffer | string>[] {
  const taken: Promise<Buffer | string>[] = []
  void (async () => {
    for await (const transfer of server)
      taken.push(
        transfer.bytes().then(
          (bytes) => Buffer.from(bytes),
          (error: { readonly code: string }) => error.code,
        ),
      )
  })()
  return taken
}

test.each([
  [1, 'as seen', AS_SEEN],
  [4, 'as seen', AS_SEEN],
  [16, 'as seen', AS_SEEN],
  [16, 'in turn', IN_TURN],
])(
  'objects that follow each other on the same %i connections, chunks dealt %s, are stored each by itself',
  async (connections, _, deal) => {
    const server = await listening()
    const taken = takeAll(server)
    const sender = await V1Sender.connect(server.address, connections, deal)
    const objects = [300_000, 4096, 300_001, 1, 100_000, 2_000_000].map((lengthBytes) => randomBytes(lengthBytes))
    for (const object of objects) await sender.send(object, CHUNK_BYTES)
    await until(() => server.stats().transfersStored === objects.length)
    const stored = await Promise.all(taken)
    for (const object of objects) expect(stored.some((one) => object.equals(one as Buffer))).toBe(true)
    expect(server.stats()).toMatchObject({ transfersFailed: 0, connectionsRefused: 0, connections })
    sender.end()
    await until(() => server.stats().connections === 0)
  },
)

test('objects of different lengths that are sent right after each other arrive, whatever connections carry their chunks', async () => {
  for (const connections of [4, 16]) {
    const server = await listening()
    const taken = takeAll(server)
    const sender = await V1Sender.connect(server.address, connections, () => randomInt(connections))
    const objects = Array.from({ length: 30 }, (_, n) => randomBytes(150_000 + (n % 2 === 0 ? n : -n)))
    await Promise.all(objects.map((object) => sender.send(object, CHUNK_BYTES)))
    await until(() => server.stats().transfersStored === objects.length)
    const stored = await Promise.all(taken)
    for (const object of objects) expect(stored.some((one) => object.equals(one as Buffer))).toBe(true)
    expect(server.stats()).toMatchObject({ transfersFailed: 0, connectionsRefused: 0 })
  }
})

test('objects of one length arrive with a pause in between, whatever connections carry their chunks', async () => {
  const server = await listening()
  const taken = takeAll(server)
  const sender = await V1Sender.connect(server.address, 16, () => randomInt(16))
  const objects = Array.from({ length: 20 }, () => randomBytes(100_000))
  for (const [n, object] of objects.entries()) {
    await sender.send(object, CHUNK_BYTES)
    await until(() => server.stats().transfersStored === n + 1)
    expect(object.equals((await taken[n]) as Buffer)).toBe(true)
  }
})

test('objects of one length that follow each other on the same connections are stored in their order', async () => {
  const server = await listening()
  const taken = takeAll(server)
  const sender = await V1Sender.connect(server.address, 16)
  const objects = Array.from({ length: 20 }, () => randomBytes(100_000))
  for (const object of objects) await sender.send(object, CHUNK_BYTES)
  await until(() => server.stats().transfersStored === objects.length)
  for (const [n, object] of objects.entries()) expect(object.equals((await taken[n]) as Buffer)).toBe(true)
})

test('a connection may be silent for long between two objects', async () => {
  const server = await listening({ limits: { handshakeTimeoutMs: 30, closeTimeoutMs: 30 } })
  const taken = takeAll(server)
  const sender = await V1Sender.connect(server.address, 4)
  const one = randomBytes(50_000)
  const two = randomBytes(50_000)
  await sender.send(one, CHUNK_BYTES)
  await until(() => server.stats().transfersStored === 1)
  await new Promise((resolve) => setTimeout(resolve, 200))
  await sender.send(two, CHUNK_BYTES)
  await until(() => server.stats().transfersStored === 2)
  expect(one.equals((await taken[0]) as Buffer)).toBe(true)
  expect(two.equals((await taken[1]) as Buffer)).toBe(true)
})

test.each([
  [1, 1],
  [4, 2],
  [4, 5],
  [16, 20],
])(
  'of a sender that dies on %i connections after %i chunks nothing gets into the next object of that length',
  async (connections, chunks) => {
    const server = await listening()
    const taken = takeAll(server)
    const old = randomBytes(100_000)
    const changed = randomBytes(100_000)
    const dying = await V1Sender.connect(server.address, connections, IN_TURN)
    await until(() => server.stats().connections === connections)
    await dying.send(old, CHUNK_BYTES, chunks)
    dying.end()
    await until(() => server.stats().transfersFailed === 1)
    const next = await V1Sender.connect(server.address, connections, IN_TURN)
    await next.send(changed, CHUNK_BYTES)
    next.end()
    await until(() => server.stats().transfersStored === 1)
    expect(await taken[0]).toBe('ERR_AMST_PEER_LOST')
    expect(changed.equals((await taken[1]) as Buffer)).toBe(true)
    expect(server.stats()).toMatchObject({ transfersFailed: 1, connectionsRefused: 0 })
  },
)

test('the object of a dead sender fails, and the next one, which has waited unread, is stored', async () => {
  const server = await listening()
  const old = randomBytes(100_000)
  const changed = randomBytes(100_000)
  const dying = await V1Sender.connect(server.address, 4, IN_TURN)
  await dying.send(old, CHUNK_BYTES, 9)
  const broken = await firstOf(server)
  dying.end()
  // The listener notes now and then which connections have ended.
  await new Promise((resolve) => setTimeout(resolve, 300))
  // The next transfer is complete before anybody has read the broken one.
  const next = await V1Sender.connect(server.address, 4, IN_TURN)
  await next.send(changed, CHUNK_BYTES)
  next.end()
  await until(() => server.stats().connections === 8)
  await expect(broken.bytes()).rejects.toMatchObject({ code: 'ERR_AMST_PEER_LOST' })
  expect(changed.equals(await (await firstOf(server)).bytes())).toBe(true)
})

test('two objects of the same length that arrive at once and cannot be told apart are refused, never mixed', async () => {
  const server = await listening()
  const taken = takeAll(server)
  const senders = await Promise.all([0, 1].map(() => V1Sender.connect(server.address, 2, IN_TURN)))
  const objects = senders.map(() => randomBytes(40_960))
  await Promise.all(senders.map((sender, n) => sender.send(objects[n] ?? objects[0] ?? randomBytes(1), CHUNK_BYTES).catch(() => undefined)))
  for (const sender of senders) sender.end()
  await until(() => server.stats().connections === 0)
  const outcomes = await Promise.all(taken)
  for (const outcome of outcomes) if (typeof outcome !== 'string') expect(objects.some((object) => object.equals(outcome))).toBe(true)
})

test('whatever connections carry the chunks of objects of one length, each stored object is one of those sent', async () => {
  for (let connections = 2; connections <= 8; connections += 1) {
    const server = await listening()
    const taken = takeAll(server)
    const sender = await V1Sender.connect(server.address, connections, () => randomInt(connections))
    const objects = Array.from({ length: 5 }, () => randomBytes(40_000))
    // The connections are reset if two objects cannot be told apart.
    for (const object of objects) await sender.send(object, CHUNK_BYTES).catch(() => undefined)
    sender.end()
    // The first object cannot be confused with another one. Without it the listener may not have seen the connections yet.
    await until(() => taken.length > 0 && server.stats().connections === 0 && server.stats().transfersOpen === 0)
    for (const stored of await Promise.all(taken))
      expect(typeof stored === 'string' || objects.some((object) => object.equals(stored))).toBe(true)
  }
})

test('the listener reports which senders were cut, and why', async () => {
  const refusals: V1Refusal[] = []
  const onRefused = (refusal: V1Refusal): void => void refusals.push(refusal)
  const server = await listening({ limits: { transferBytes: 5000 }, onRefused })
  const sent = sendV1(server.address, randomBytes(5001), { plaintext: true, connections: 1 })
  await expect(sent).rejects.toMatchObject({ code: 'ERR_AMST_PEER_LOST' })
  expect(refusals).toMatchObject([{ from: '127.0.0.1', reason: { code: 'ERR_AMST_LIMIT' } }])
  const strict = await listening({ from: ['10.0.0.1'], onRefused })
  await sendV1(strict.address, randomBytes(1), { plaintext: true, connections: 1 }).catch(() => undefined)
  expect(refusals.at(-1)).toMatchObject({ from: '127.0.0.1', reason: { code: 'ERR_AMST_REFUSED' } })
})
