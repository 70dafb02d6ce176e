import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { buildProgram } from '@dwcp/program'
import { expect, expectTypeOf, onTestFinished, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import type { DwcpNode, EffectContext, Remote, RemoteFeed } from '../../src/index.ts'
import { openStage } from '../client/stage.ts'
import type Shop from './shop.ts'

const module = await buildProgram(join(import.meta.dirname, 'shop.ts'))
const WAIT = { timeout: 60_000 }
const NAMES = ['ann', 'bob', 'cem', 'dan', 'eva', 'fay', 'gus', 'hal']
const running = (node: DwcpNode): readonly string[] => node.workloads().flatMap(({ id, state }) => (state === 'running' ? [id] : []))

test('a client has the exact types of methods and feeds, and nothing else', () => {
  expectTypeOf<keyof Remote<Shop>>().toEqualTypeOf<
    'echo' | 'fail' | 'fetch' | 'load' | 'look' | 'open' | 'order' | 'queue' | 'sell' | 'sold' | 'use'
  >()
  expectTypeOf<Remote<Shop>['sell']>().toEqualTypeOf<(item: string) => Promise<number>>()
  expectTypeOf<Remote<Shop>['queue']>().toEqualTypeOf<() => Promise<number>>()
  expectTypeOf<Remote<Shop>['sold']>().toEqualTypeOf<RemoteFeed<{ readonly item: string; readonly at: Date }>>()
})

test('calls carry values with their types, errors with their lines, and end by time and signal', async () => {
  const stage = openStage()
  const node = await stage.node('a')
  await Promise.all([node.run(module, { id: 'shop' }), node.run(await loadWorkload('kv'), { id: 'raw' })])
  const client = await stage.client([node])
  const shop = await Promise.resolve(client.program<Shop>('shop'))
  const make = () => ({ at: new Date(5), map: new Map([[1n, new Set([undefined])]]), bytes: Uint8Array.of(1), list: [1] })
  const given = make()
  const echoed = shop.echo(given)
  given.list.push(2)
  given.map.clear()
  expect(await echoed).toEqual(make())

  const error = { code: 'ERR_PROGRAM_THREW', name: 'RangeError', message: 'sold out', stack: expect.stringMatching(/shop\.ts:30:/) }
  await expect(shop.fail()).rejects.toMatchObject(error)
  await expect(shop.echo(new Uint8Array(900_000))).rejects.toMatchObject({
    code: 'ERR_WORKLOAD_LIMIT',
    message: expect.stringContaining('bytes take a third more'),
  })
  await expect(shop.echo(() => 1)).rejects.toThrow('only data can be sent')
  await expect(client.programs.call({ workload: 'shop' }, '_hidden', [])).rejects.toMatchObject({ code: 'ERR_PROGRAM_NO_MEMBER' })
  for (const object of [undefined, 'ann']) {
    await expect(client.program<Shop>('raw', object).look()).rejects.toMatchObject({ code: 'ERR_PROGRAM_BAD_ANSWER' })
    await expect(client.program<Shop>('none', object).look()).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
    await expect(client.program<Shop>('shop', object, { timeoutMs: 20 }).queue()).rejects.toMatchObject({ code: 'ERR_CORE_NO_ANSWER' })
    await expect(node.program<Shop>('shop', object, { signal: AbortSignal.abort('gone') }).look()).rejects.toBe('gone')
  }
  const response = await node.program<Shop>('shop', 'ann').fetch('/cart', { method: 'POST', body: 'tea' })
  expect([response.status, await response.json()]).toEqual([201, { name: 'ann', path: '/cart', body: 'tea' }])
  expect(() => client.program('')).toThrow(RangeError)
  await expect(node.run(module, { id: 'many', shards: 257 })).rejects.toThrow(RangeError)
  for (const options of [{ allowFetch: ['a.test/path'] }, { effectTimeoutMs: 0 }, { maxOpenEffects: 0 }])
    await expect(stage.node('wrong', options)).rejects.toThrow(RangeError)
})

test('a reader gets each event once and in order through a move, a restart and an upgrade, or learns that it fell behind', async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b')
  await a.run(module, { id: 'shop', durable: true })
  const client = await stage.client([a])
  const shop = client.program<Shop>('shop')
  await shop.sell('first')
  const reader = shop.sold[Symbol.asyncIterator]()
  expect((await reader.next()).value).toEqual({ item: 'first', at: expect.any(Date) })
  const through = async (item: string, trouble: () => Promise<unknown>): Promise<void> => {
    const next = reader.next()
    await shop.look()
    await trouble()
    await shop.sell(item)
    expect((await next).value.item).toBe(item)
  }
  await through('moved', () => a.migrate('shop', b.address))
  await through('upgraded', () => b.upgrade('shop', module))
  await through('restarted', () => b.close().then(() => stage.node('b')))
  const open = reader.next()
  await reader.return?.()
  expect((await open).done).toBe(true)

  const first = async (options: Parameters<typeof shop.sold.entries>[0]) =>
    (await shop.sold.entries(options)[Symbol.asyncIterator]().next()).value
  expect(await first({ from: 2 })).toMatchObject({ position: 2, event: { item: 'upgraded' } })
  await expect(first({ from: 'next', signal: AbortSignal.timeout(20) })).rejects.toMatchObject({ name: 'TimeoutError' })
  await Promise.all(Array.from({ length: 50 }, () => shop.sell('more')))
  expect(await client.programs.bounds({ workload: 'shop' }, 'sold')).toEqual({ oldest: 4, next: 54 })
  await expect(first({ from: 3 })).rejects.toMatchObject({ code: 'ERR_PROGRAM_FEED_GAP' })
})

test('objects are spread over shards, which run, upgrade and end together, and no client needs their number', async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b', { join: [a.address] })
  const options = { id: 'shop', durable: true, shards: 3 }
  expect(await a.run(module, options)).toMatchObject({ isNew: true, shards: 3 })
  const client = await stage.client([a])
  const sellAll = () => Promise.all([...NAMES, ...NAMES].map((name) => client.program<Shop>('shop', name).sell('tea')))
  const counts = (from: number) => [...NAMES.map(() => from), ...NAMES.map(() => from + 1)]
  expect(await sellAll()).toEqual(counts(1))
  await a.migrate('shop~1', b.address)
  await b.fleet.upgrade('shop', module)
  expect(await sellAll()).toEqual(counts(3))
  expect(b.workloads()).toMatchObject([{ id: 'shop~1', state: 'running', shards: 3 }])
  for await (const { item } of client.program<Shop>('shop', 'cem').sold) if (item === 'tea') break

  expect(await b.run(module, options)).toMatchObject({ isNew: false })
  await expect(a.run(module, { ...options, shards: 2 })).rejects.toThrow('shop exists with 3 shards')
  await expect(a.upgrade('shop', await loadWorkload('kv'))).rejects.toMatchObject({ code: 'ERR_CORE_UNSUPPORTED' })
  await expect(client.program<Shop>('shop~1', 'ann').look()).rejects.toMatchObject({
    code: 'ERR_PROGRAM_BAD_REQUEST',
    message: expect.stringContaining('is a shard'),
  })
  await b.end('shop~1')
  const reached = await Promise.allSettled(NAMES.map((name) => client.program<Shop>('shop', name).look()))
  // Stored objects depend on the shard that each name has.
  expect(NAMES.filter((_, at) => reached[at]?.status === 'rejected')).toEqual(['ann', 'dan', 'hal'])
  await b.fleet.end('shop')
  expect([...running(a), ...running(b)]).toEqual([])

  // The client still expects three shards, and must not make an object in two of them.
  await a.run(module, { id: 'shop', shards: 2, durable: true })
  await sellAll()
  expect(await Promise.all(NAMES.map((name) => b.program<Shop>('shop', name).sell('tea')))).toEqual(NAMES.map(() => 3))
  await a.migrate('shop~1', b.address)
  await b.close()
  await expect.poll(() => a.fleet.nodes().find(({ id }) => id === 'b')?.state, WAIT).toBe('gone')
  await expect(a.end('shop')).rejects.toThrow('end shop~1 when those are back')
  expect(running(a)).toEqual([])
  const demand = { cpuMilli: 400 }
  const small = await stage.node('c', { capacity: { cpuMilli: 1000 } })
  await expect(small.run(module, { id: 'big', shards: 3, demand })).rejects.toThrow('big~2 could not start')
  expect(running(small)).toEqual([])
})

test('calls to another workload count once, also when their caller restarts and moves while they are open', async () => {
  const stage = openStage()
  const b = await stage.node('b')
  let a = await stage.node('a', { join: [b.address] })
  await Promise.all([a.run(module, { id: 'buyer', durable: true }), b.run(module, { id: 'seller', shards: 2 })])
  const objects = ['ann', undefined, 'bob', 'ann', 'cem']
  const sellers = [...new Set(objects)].map((object) => b.program<Shop>('seller', object))
  const counts = () => Promise.all(sellers.map(async (seller) => (await seller.look()).count))
  const buyer = b.program<Shop>('buyer')
  await buyer.order('seller', objects)
  await expect.poll(counts, WAIT).toEqual([2, 1, 1, 1])
  await a.close()
  // These answers are given while no caller is there.
  await sellers[0]?.open()
  a = await stage.node('a', { join: [b.address] })
  await expect.poll(async () => (await buyer.look()).outcomes, WAIT).toEqual([1, 2])
  await a.migrate('buyer', b.address)
  for (const seller of sellers) await seller.open()
  await expect.poll(async () => (await buyer.look()).outcomes, WAIT).toEqual([1, 2, 1, 1, 1])
  expect(await counts()).toEqual([2, 1, 1, 1])
  await buyer.order('nobody', [undefined])
  await expect.poll(async () => (await buyer.look()).outcomes[5], WAIT).toContain('there is no workload nobody')
})

test('a class that is restored under another name calls as itself, and not before the restore is over', async () => {
  const node = await openStage().node('a', { group: { members: ['a'] } })
  for (const id of ['buyer', 'seller']) await node.run(module, { id, durable: true })
  const pieces: Uint8Array[] = []
  await node.backups.copy('buyer', async (bytes) => {
    for await (const piece of bytes) pieces.push(new Uint8Array(piece))
  })
  const store = await node.kv
  const seller = node.program<Shop>('seller')
  await store.put(node.backups.restoringKey, '')
  await node.run({ kind: 'wasm', image: Buffer.concat(pieces), isCheckpoint: true }, { id: 'copy', durable: true })
  await node.program<Shop>('copy').order('seller', ['ann', undefined])
  await node.program<Shop>('buyer').order('seller', ['bob', undefined])
  await expect.poll(async () => (await seller.look()).count, WAIT).toBe(1)
  expect((await node.program<Shop>('seller', 'ann').look()).count).toBe(0)
  await store.delete(node.backups.restoringKey)
  await expect.poll(async () => (await seller.look()).count, WAIT).toBe(2)
})

test('a restored class repeats no position of a feed and no key of an effect, also after a restart', async () => {
  const keys: string[] = []
  function ask(this: EffectContext): void {
    keys.push(this.idempotencyKey)
  }
  const stage = openStage()
  let node = await stage.node('a', { effects: { ask } })
  await node.run(module, { id: 'shop', durable: true })
  await node.program<Shop>('shop').sell('kept')
  const waiting = node.program<Shop>('shop').queue()
  await node.program<Shop>('shop').look()
  const pieces: Uint8Array[] = []
  await node.backups.copy('shop', async (bytes) => {
    for await (const piece of bytes) pieces.push(new Uint8Array(piece))
  })
  await node.program<Shop>('shop').open()
  await waiting
  await node.run({ kind: 'wasm', image: Buffer.concat(pieces), isCheckpoint: true }, { id: 'copy', durable: true })
  for (const id of ['shop', 'copy']) await Promise.all([node.program<Shop>(id).sell(id), node.program<Shop>(id).use('ask')])
  expect(new Set(keys).size).toBe(2)
  await node.close()
  node = await stage.node('a')
  const read = (from: number | 'oldest') => node.program<Shop>('copy').sold.entries({ from })[Symbol.asyncIterator]().next()
  await expect(read(1)).rejects.toMatchObject({ code: 'ERR_PROGRAM_FEED_GAP' })
  expect((await read('oldest')).value.event.item).toBe('kept')
  expect((await node.program<Shop>('copy').look()).count).toBe(3)
})

test('a caller that restarts before the workload which it has called waits for that one, and gets its answer', async () => {
  const stage = openStage()
  const b = await stage.node('b')
  const a = await stage.node('a', { join: [b.address] })
  await Promise.all([a.run(module, { id: 'buyer', durable: true }), b.run(module, { id: 'seller', durable: true })])
  await a.program<Shop>('buyer').order('seller', [undefined])
  await expect.poll(async () => (await b.program<Shop>('seller').look()).count, WAIT).toBe(1)
  await expect.poll(() => a.fleet.workloads().length, WAIT).toBe(2)
  await a.close()
  await b.close()
  const again = await stage.node('a')
  const buyer = again.program<Shop>('buyer')
  await buyer.order('nobody', [undefined])
  await expect.poll(async () => (await buyer.look()).outcomes, WAIT).toEqual([expect.stringContaining('nobody')])
  const seller = (await stage.node('b', { join: [again.address] })).program<Shop>('seller')
  await seller.open()
  await expect.poll(async () => (await buyer.look()).outcomes[1], WAIT).toBe(1)
  expect((await seller.look()).count).toBe(1)
})

async function serve(answer: (request: IncomingMessage, response: ServerResponse) => void): Promise<string> {
  const server = createServer(answer).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `127.0.0.1:${Reflect.get(Object(server.address()), 'port')}`
}

test('fetch reaches only allowed hosts, also by redirects, within limits, and is repeated with its key', async () => {
  const seen: string[] = []
  const note = ({ method, url, headers }: IncomingMessage) => seen.push(`${method} ${url} ${headers.authorization}`)
  const forbidden = await serve((request, response) => response.end(String(note(request))))
  const other = await serve((request, response) => response.end(`other ${note(request)}`))
  const keys: unknown[] = []
  const packed = gzipSync('some tea')
  const host = await serve((request, response) => {
    const [, path, to] = request.url?.split('/') ?? []
    if (path === 'to') response.writeHead(302, { location: to === 'loop' ? '/to/loop' : `http://${to}/` }).end()
    else if (path === 'large') response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync(Buffer.alloc(17 << 20)))
    else if (path === 'range')
      response
        .writeHead(206, { 'content-encoding': 'gzip', 'content-range': `bytes 0-${Number(to) - 1}/${packed.length}` })
        .end(packed.subarray(0, Number(to)))
    else if (keys.push(request.headers['idempotency-key']) > 1) response.end('at last')
  })
  const stage = openStage()
  const a = await stage.node('a', { allowFetch: [host, `http://${other}`] })
  const b = await stage.node('b', { allowFetch: [host] })
  await a.run(module, { id: 'shop' })
  const shop = a.program<Shop>('shop')
  await expect(shop.load(`http://${forbidden}/`)).rejects.toThrow(`--allow-fetch ${forbidden}`)
  await expect(shop.load(`http://${host}/to/${forbidden}`)).rejects.toThrow('may not follow a redirect')
  const post = { method: 'POST', body: 'tea', headers: { authorization: 'secret' } }
  expect(await shop.load(`http://${host}/to/${other}`, post)).toEqual({ status: 200, text: 'other 1', url: `http://${other}/` })
  expect(await shop.load(`http://${host}/to/${other}`, { redirect: 'manual' })).toMatchObject({ status: 302 })
  expect(seen).toEqual(['GET / undefined'])
  await expect(shop.load(`http://${host}/to/loop`)).rejects.toThrow('more than 20 redirects')
  await expect(shop.load(`http://${host}/range/15`)).rejects.toThrow('a part of a body that is packed with gzip')
  expect(await shop.load(`http://${host}/range/${packed.length}`)).toMatchObject({ status: 206, text: 'some tea' })
  await expect(shop.load(`http://${host}/large`)).rejects.toThrow('read whole may have 16777216 bytes')

  const slow = shop.load(`http://${host}/slow`, post)
  await expect.poll(() => keys.length, WAIT).toBe(1)
  await a.migrate('shop', b.address)
  expect((await slow).text).toBe('at last')
  await shop.load(`http://${host}/again`)
  expect(keys.map((key) => key === keys[0])).toEqual([true, true, false])
  const closed = await stage.node('c')
  await expect(b.migrate('shop', closed.address)).rejects.toThrow("which that node's --allow-fetch lacks")
  await closed.run(module, { id: 'other' })
  await expect(closed.program<Shop>('other').load(`http://${host}/`)).rejects.toThrow('fetch may not reach')
})

test('the functions of the application get and give values, take turns, and end in time', async () => {
  const contexts: EffectContext[] = []
  const gate = Promise.withResolvers<void>()
  async function ask(this: EffectContext, question: unknown): Promise<unknown> {
    contexts.push(this)
    if (question === 'fail') throw new TypeError('no way')
    if (question === 'wait') await gate.promise
    if (question === 'hang') await new Promise(() => undefined)
    return question === 'much' ? new Uint8Array(1 << 20) : question
  }
  const stage = openStage()
  const node = await stage.node('a', { effects: { ask }, maxOpenEffects: 2 })
  await node.run(module, { id: 'shop' })
  const shop = node.program<Shop>('shop')
  const waiting = Promise.all([1, 2, 3].map(() => shop.use('ask', 'wait')))
  await expect.poll(() => contexts.length, WAIT).toBe(2)
  await shop.look()
  expect(contexts.length).toBe(2)
  gate.resolve()
  await waiting
  expect(new Set(contexts.map(({ workload, idempotencyKey }) => `${workload} ${idempotencyKey}`)).size).toBe(3)
  expect(await shop.use('ask', new Map([[1, new Date(1)]]))).toEqual(new Map([[1, new Date(1)]]))
  await expect(shop.use('ask', 'fail')).rejects.toMatchObject({ name: 'TypeError', message: 'no way' })
  await expect(shop.use('ask', 'much')).rejects.toThrow('larger than 1 MiB')
  await expect(shop.use('missing')).rejects.toThrow('the node has no function "missing"')
  await node.migrate('shop', (await stage.node('b', { effects: { ask }, effectTimeoutMs: 10 })).address)
  await expect(shop.use('ask', 'hang')).rejects.toMatchObject({ name: 'TimeoutError' })
  expect(contexts.at(-1)?.signal.aborted).toBe(true)
})
