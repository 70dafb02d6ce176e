import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { expect, onTestFinished, test } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { connectClient, type WorkloadAnswer } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'
import { Chain } from './chain.ts'
import { openStage } from './stage.ts'

const program = await loadWorkload('kv')
const statusOf = ({ payload }: WorkloadAnswer): string => kv.decode(payload).status
const MIB = 1 << 20

test('a workload that is away holds up no other, and its requests end by their own time and signal', async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b')
  await a.run(program, { id: 'away', durable: true })
  await b.run(program, { id: 'here' })
  const client = await connectClient({ nodes: [a.address, b.address], plaintext: true, maxOpenRequests: 3 })
  await client.request('away', kv.count())
  const { port } = a.address
  await a.close()

  const aborting = new AbortController()
  const zero = Uint8Array.of(0)
  const one = Uint8Array.of(1)
  const two = Uint8Array.of(2)
  const first = client.request('away', kv.cas('key', undefined, one))
  const aborted = Array.from({ length: 20 }, () => client.request('away', kv.put('key', zero), { signal: aborting.signal }).catch(String))
  const late = client.request('away', kv.put('key', zero), { timeoutMs: 20 })
  const last = client.request('away', kv.cas('key', one, two))
  await expect(late).rejects.toMatchObject({ code: 'ERR_CORE_NO_ANSWER', message: expect.stringContaining('it was not sent') })
  expect((await client.request('here', kv.count())).node).toBe('b')
  aborting.abort('gone')
  expect(new Set(await Promise.all(aborted))).toEqual(new Set(['gone']))

  await stage.node('a', { listen: { port } })
  expect([statusOf(await first), statusOf(await last)]).toEqual(['done', 'done'])
  const open = client.request('away', kv.count()).catch((error: unknown) => error)
  await client.close()
  expect(await open).toMatchObject({ code: 'ERR_CORE_CLOSED' })
  await expect(client.request('here', kv.count())).rejects.toMatchObject({ code: 'ERR_CORE_CLOSED' })
})

test('clients that share an identity, also that of the node, each get their own answers', async () => {
  const [op, app] = (await createCluster(60_000, 'app')).map(({ identity, trust }) => ({ tls: identity, trust }))
  const stage = openStage()
  const node = await stage.node('op', op)
  await node.run(program, { id: 'store' })
  const clients = await Promise.all([app, app, app, op].map((security) => stage.client([node], security)))
  await Promise.all(clients.map((client) => new Chain(client).finish()))
})

test('more open requests than a workload lets wait are all answered, in order, and one that is refused stops no other', async () => {
  const stage = openStage()
  const node = await stage.node('a', { wasm: { maxClients: 4, maxRequestBytes: 100 } })
  await node.run(program, { id: 'store' })
  const client = await stage.client([node], { resendMs: 10 })
  const chain = new Chain(client)
  await expect(client.request('store', new Uint8Array(101))).rejects.toMatchObject({ code: 'ERR_WORKLOAD_LIMIT' })
  await chain.finish()
})

test('a named request whose answer is forgotten is refused, and not carried out again', async () => {
  const stage = openStage()
  const node = await stage.node('a', { wasm: { maxClients: 2 } })
  await node.run(program, { id: 'store', durable: true })
  const put = (name: string) => node.request('store', kv.put('last', Buffer.from(name)), { caller: { name, sequence: 1 } })
  for (const name of ['first', 'second', 'third']) await put(name)
  await expect(put('first')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_STALE_REQUEST' })
  const { payload } = await node.request('store', kv.get('last'))
  expect(Buffer.from(payload.subarray(1)).toString()).toBe('third')
})

test('requests and answers of the greatest length go through, also more than a session holds', async () => {
  const stage = openStage()
  const node = await stage.node('a')
  await node.run(program, { id: 'store' })
  const client = await stage.client([node])
  const value = Buffer.alloc(MIB - 4, 'any text')
  const put = kv.put('k', value)
  const putting = client.request('store', put)
  put.fill(0)
  expect([put.length, statusOf(await putting)]).toEqual([MIB, 'done'])
  const answers = await Promise.all(Array.from({ length: 24 }, () => client.request('store', kv.get('k'))))
  expect(answers.filter(({ payload }) => !value.equals(payload.subarray(1)))).toEqual([])
  for (const bytes of [MIB + 1, 17 * MIB]) await expect(client.request('store', new Uint8Array(bytes))).rejects.toThrow('maxRequestBytes')
})

test('a node asks a workload wherever it runs, and passes on the tenant and the trace', async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b', { join: [a.address] })
  await a.run(program, { id: 'store' })
  const events: unknown[] = []
  const listener = (event: unknown): void => void events.push(event)
  subscribe('dwcp:request', listener)
  onTestFinished(() => void unsubscribe('dwcp:request', listener))
  const labels = { tenant: 'acme', traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` }
  expect((await b.request('store', kv.count(), labels)).node).toBe('a')
  expect(events).toMatchObject([{ workload: 'store', caller: { nodeId: 'b' }, ...labels }])

  const chains = [new Chain(a), new Chain(b)]
  await a.migrate('store', 'b')
  await Promise.all(chains.map((chain) => chain.finish()))
  await expect(a.request('none', kv.count())).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  await b.end('store')
  await expect.poll(() => a.request('store', kv.count()).catch((error) => error.code)).toBe('ERR_CORE_WORKLOAD_ENDED')
  await a.close()
  await expect(a.request('store', kv.count())).rejects.toMatchObject({ code: 'ERR_CORE_CLOSED' })
})

test('wrong arguments are refused at once, by their name', async () => {
  const good = { nodes: ['127.0.0.1:1'], plaintext: true }
  const options = {
    nodes: ['127.0.0.1:1', [], [7], [{ host: 'a', port: 0 }], undefined],
    id: ['', 7],
    tls: ['cert'],
    trust: [{}],
    plaintext: ['yes'],
    clock: [{}],
    logger: [7],
    resendMs: [-1, Number.NaN, '5'],
    maxOpenRequests: [0, 1.5, 1025],
  }
  for (const [name, values] of Object.entries(options)) {
    for (const value of values) await expect(connectClient({ ...good, [name]: value })).rejects.toThrow(name.replace(/s$/, ''))
  }
  await using client = await connectClient(good)
  const request = (...given: unknown[]): unknown => Reflect.apply(client.request, client, given)
  for (const workload of ['', 7, 'w'.repeat(257)]) await expect(request(workload, kv.count())).rejects.toThrow('workload must')
  for (const payload of ['text', new ArrayBuffer(1), undefined]) await expect(request('w', payload)).rejects.toThrow('payload must')
  for (const [name, values] of Object.entries({ timeoutMs: [-1, Number.NaN, '5'], signal: [{}], tenant: ['', 7], traceparent: ['00-1'] })) {
    for (const value of values) await expect(request('w', kv.count(), { [name]: value })).rejects.toThrow(`${name} must`)
  }
})

test('the requests of a named caller count once and begin in order, whichever clients send them', async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b')
  await a.run(program, { id: 'store' })
  const client = await stage.client([a])
  const swap = (from: Pick<typeof a, 'request'>, sequence: number, name = 'order'): Promise<string> => {
    const request = kv.cas('key', sequence === 1 ? undefined : Uint8Array.of(sequence - 1), Uint8Array.of(sequence))
    return from.request('store', request, { caller: { name, sequence, lane: sequence } }).then(statusOf)
  }
  const all = (from: Pick<typeof a, 'request'>): Promise<string>[] => [1, 2, 1, 3].map((sequence) => swap(from, sequence))
  expect(new Set(await Promise.all([...all(client), ...all(a)]))).toEqual(new Set(['done']))
  await a.migrate('store', b.address)
  expect(new Set(await Promise.all(all(b)))).toEqual(new Set(['done']))
  expect(await swap(client, 1, 'another')).toBe('differs')
  await expect(swap(client, 0)).rejects.toThrow(RangeError)
})
