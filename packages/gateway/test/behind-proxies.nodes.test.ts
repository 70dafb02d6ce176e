// What proxies do to the client, each alone and at a chosen moment. scripts/nginx.scenario.test.ts has the real one.
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type HttpFleetClient } from '@dwcp/client'
import { type DwcpNode, defineOperation } from '@dwcp/core'
import { manage } from '@dwcp/core/manage'
import * as v from 'valibot'
import { afterAll, beforeAll, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { createApiClient } from '../src/client.ts'
import { addTokenOperations, type Gateway, serveApi } from '../src/index.ts'
import { buildRoom, startPair, statusOf, WAIT } from './harness.ts'
import type Room from './room.ts'

let pair: Awaited<ReturnType<typeof startPair>>
let gateways: Gateway[]
let url: string
let token: string
let direct: HttpFleetClient
let made = 0

const tokenOf = async (node: DwcpNode, ttlMs?: number): Promise<string> =>
  (await manage(node).call('token.create', { name: `t${made++}`, role: 'admin', ttlMs })).token
const fails = (call: Promise<unknown>, code: string, message = ''): Promise<void> =>
  expect(call).rejects.toMatchObject({ code, message: expect.stringContaining(message) })

beforeAll(async () => {
  pair = await startPair()
  addTokenOperations(pair.a)
  gateways = [await serveApi(pair.a), await serveApi(pair.b)]
  url = gateways[0]?.url ?? ''
  token = await tokenOf(pair.a)
  direct = connect({ urls: url, token })
  await vi.waitUntil(() => pair.a.fleet.supports('b', 'shared-uploads') && pair.b.fleet.supports('a', 'shared-uploads'), WAIT)
  await direct.programs.create({ name: 'shop/room', module: await buildRoom() })
}, 60_000)
afterAll(async () => {
  await Promise.all(gateways.map((one) => one.close()))
  await pair.close()
})

/** A client whose requests go to the members in turn, with at most 1 MiB. `during` ends all responses, and holds requests back. */
function balanced(): { fleet: HttpFleetClient; during(work: () => Promise<unknown>): Promise<void> } {
  let turn = 0
  let cut = new AbortController()
  let held: Promise<unknown> = Promise.resolve()
  const through = async (to: string, init: RequestInit): Promise<Response> => {
    await held
    if (typeof init.body === 'string' && init.body.length > 2 ** 20) return new Response('', { status: 413 })
    const signal = AbortSignal.any([init.signal as AbortSignal, cut.signal])
    return fetch(to.replace(url, gateways[turn++ % 2]?.url ?? '').replaceAll('%2F', '/'), { ...init, signal })
  }
  const fleet = connect({ urls: url, token, fetch: through })
  onTestFinished(() => fleet.close())
  return {
    fleet,
    async during(work) {
      cut.abort(new TypeError('terminated'))
      cut = new AbortController()
      await (held = work())
    },
  }
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

function gather<T>(items: AsyncIterable<T>): T[] {
  const seen: T[] = []
  void Array.fromAsync(items, (item) => seen.push(item)).catch(() => undefined)
  return seen
}

test('a class passes in pieces, whichever member gets each, also many at once', async () => {
  const { fleet } = balanced()
  const room = await buildRoom()
  expect(room.length).toBeGreaterThan(2 ** 20)
  // A custom section makes each module another.
  const variant = (mark: number): Uint8Array => Buffer.concat([room, Uint8Array.of(0, 3, 1, 120, mark)])
  const names = Array.from({ length: 10 }, (_, at) => `piece${at}`)
  await Promise.all(names.map((name, at) => fleet.programs.create({ name, module: variant(at) })))
  for (const name of names) expect(await fleet.invoke(name, 'add', [2])).toBe(2)
  const kept = await fleet.programs.create({ name: 'kept', module: variant(20), durable: true })
  expect(await kept.upgrade(variant(21))).toMatchObject({ id: 'kept' })
  await fails(fleet.call('kv.put', { key: 'k', value: 'A'.repeat(2 ** 20) }), 'ERR_GATEWAY_TOO_LARGE', 'a proxy')
  for (const name of [...names, 'kept']) await fleet.workloads.get(name).end()
}, 60_000)

test('a feed goes on where it was cut, also before its first event', async () => {
  const { fleet, during } = balanced()
  const say = (line: string): Promise<unknown> => direct.invoke('shop/room', 'say', [line])
  await say('before')
  const seen = gather(fleet.follow('shop/room', 'said', { from: 'next' }))
  await sleep(1000)
  const lines = ['one', 'two', 'three', 'four', 'five']
  for (const line of lines) {
    await during(() => say(line))
    await expect.poll(() => seen.at(-1)?.event, WAIT).toBe(line)
  }
  expect(seen.map(({ event }) => event)).toEqual(lines)
})

test('a log goes on where it was cut, with equal lines and without its limit', async () => {
  const { fleet, during } = balanced()
  const log = (times: number): Promise<unknown> => direct.invoke('shop/room', 'log', ['same', times])
  await log(3)
  const seen: unknown[] = []
  void fleet.call('logs.read', { workload: 'shop/room', follow: true, limit: 1 }, { onEvent: (event) => seen.push(event) }).catch(() => 0)
  await expect.poll(() => seen.length, WAIT).toBe(1)
  for (const count of [6, 11, 16]) {
    await during(() => log(5))
    await expect.poll(() => seen.length, WAIT).toBeGreaterThanOrEqual(count)
  }
  await direct.invoke('shop/room', 'log', ['last', 1])
  await expect.poll(() => seen.at(-1), WAIT).toMatchObject({ line: { text: 'last' } })
  expect(seen).toHaveLength(17)
})

test('the watch of a map tells what has changed while it was cut', async () => {
  const { fleet, during } = balanced()
  const write = (key: string, value?: unknown): Promise<unknown> => direct.call('state.write', { map: 'm', key, value })
  const isEverywhere = (key: string): Promise<unknown> => vi.waitUntil(() => pair.b.state.map('m').get(key) !== undefined, WAIT)
  await Promise.all([write('stays', 1), write('goes', 1)])
  const seen: unknown[] = []
  void fleet.call('state.watch', { map: 'm' }, { onEvent: (event) => seen.push(event) }).catch(() => 0)
  await expect.poll(() => seen, WAIT).toEqual([{ event: 'watching' }])
  await write('live', 1)
  await expect.poll(() => seen.length, WAIT).toBe(2)
  await during(() => write('goes').then(() => write('new', [2]).then(() => isEverywhere('new'))))
  await expect.poll(() => seen.length, WAIT).toBe(4)
  expect(seen.slice(1)).toEqual([
    { event: 'written', key: 'live', value: 1, author: 'a' },
    { event: 'deleted', key: 'goes', author: '' },
    { event: 'written', key: 'new', value: [2], author: '' },
  ])
})

test('events and an order outlast their token, and the events tell of no gap', async () => {
  using _added = pair.a.operations.add({
    slow: defineOperation({
      summary: '',
      right: 'deploy',
      role: 'deployer',
      args: v.object({}),
      result: v.string(),
      handle: (_, { signal }) => sleep(5000, 'done', { signal }),
    }),
  })
  await using fleet = connect({ urls: url, token: () => tokenOf(pair.a, 2000) })
  const events = gather(fleet.events())
  expect(await fleet.call('slow' as 'whoami')).toBe('done')
  await direct.programs.create({ name: 'late', program: 'kv' })
  await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'workload-added', workload: 'late' }))
  expect(events.map(({ kind }) => kind).filter((kind) => /^(state|gap)$/.test(kind))).toEqual(['state'])
})

test('a token that is refused is asked for once more, and its function may neither hang nor fail unnoticed', async () => {
  const tokens = ['stale', token]
  expect(await connect({ urls: url, token: () => tokens.shift() ?? '' }).call('whoami')).toMatchObject({ role: 'admin' })
  const hanging = connect({ urls: url, token: () => new Promise(() => undefined), timeoutMs: 300 })
  await fails(hanging.call('whoami'), 'ERR_GATEWAY_TOKEN', '300 ms')
  await expect(hanging.invoke('w', 'm', [], { signal: AbortSignal.timeout(10) })).rejects.toMatchObject({ name: 'TimeoutError' })
  await fails(connect({ urls: url, token: () => Promise.reject(new Error('down')) }).call('whoami'), 'ERR_GATEWAY_TOKEN', 'down')
})

test('a call with a key is repeated when its answer is lost, and runs once', async () => {
  let losses = 2
  const losing = async (to: string, init: RequestInit): Promise<Response> => {
    const response = await fetch(to, init)
    return to.includes('/calls/') && losses-- > 0 ? new Response('', { status: 502 }) : response
  }
  const fleet = connect({ urls: url, token, fetch: losing })
  expect(await fleet.invoke('shop/room', 'add', [1], { idempotencyKey: 'once' })).toBe(1)
  losses = 100
  await fails(fleet.invoke('shop/room', 'add', [1], { idempotencyKey: 'twice' }), 'ERR_CLIENT_OUTCOME_UNKNOWN')
  await fails(fleet.invoke('shop/room', 'add', [1]), 'ERR_CLIENT_OUTCOME_UNKNOWN')
  expect(await direct.invoke('shop/room', 'add', [0])).toBe(3)
})

test('invoke takes the type of a class, and refuses what JSON would lose', async () => {
  expectTypeOf(await direct.invoke<Room, 'add'>('shop/room', 'add', [0])).toEqualTypeOf<number>()
  expectTypeOf(await direct.invoke<Room, 'say'>('shop/room', 'say')).toEqualTypeOf<null>()
  await direct.invoke<Room>('shop/room', 'add', [0])
  // @ts-expect-error a misspelt method
  await fails(direct.invoke<Room>('shop/room', 'ad', [0]), 'ERR_PROGRAM_NO_MEMBER')
  // @ts-expect-error a wrong argument
  await fails(direct.invoke<Room>('shop/room', 'add', [new Map()]), 'ERR_CORE_OPERATION', 'no Map')
  for (const lost of [Buffer.of(1), { deep: [Uint8Array.of(1)] }, new Set(), [undefined], Number.NaN, 1n, () => 0])
    await fails(direct.invoke('shop/room', 'add', [lost]), 'ERR_CORE_OPERATION', 'JSON')
  await fails(direct.invoke('shop/room', 'add', [0], { idempotencyKey: '' }), 'ERR_CORE_OPERATION')
})

test('invoke leaves out the last arguments that are undefined, and compiles with no Date', async () => {
  type Tree = string | Tree[] | { [name: string]: Tree }
  type Diary = { note(text?: string, tree?: Tree, pair?: [number, string]): void; plan(entry: { at: Date }): void }
  const bodies: unknown[] = []
  const fleet = connect({ urls: url, fetch: async (_to, { body }) => (bodies.push(body), Response.json(null)) })
  await fleet.invoke<Diary, 'note'>('diary', 'note', ['a', [{ b: 'c' }], undefined])
  expect(bodies.at(-1)).toBe('["a",[{"b":"c"}]]')
  await fails(fleet.invoke<Diary, 'note'>('diary', 'note', [undefined, 'b', [1, 'c']]), 'ERR_CORE_OPERATION', 'undefined')
  // @ts-expect-error the method would get text
  await fleet.invoke<Diary, 'plan'>('diary', 'plan', [{ at: new Date(0) }])
  expect(bodies.at(-1)).toBe('[{"at":"1970-01-01T00:00:00.000Z"}]')
})

test('the renewal of a lock is one request, so that it meets a frozen member as seldom as it can', async () => {
  const names: string[] = []
  await using fleet = connect({ urls: url, token, fetch: (to, init) => (names.push(to.slice(to.lastIndexOf('/') + 1)), fetch(to, init)) })
  await using _lock = await fleet.lock('renewed', { ttlMs: 6000 })
  await expect.poll(() => names.length, WAIT).toBeGreaterThan(1)
  expect(names.slice(0, 2)).toEqual(['kv.renew-lock', 'kv.renew-lock'])
})

test('a call that a member of 3.4.0 lacks goes to another', async () => {
  const error = { code: 'ERR_GATEWAY_NOT_FOUND', message: 'no route', retryable: false, details: { isUnknownOperation: true } }
  let turn = 0
  const through = async (to: string, init: RequestInit): Promise<Response> =>
    ++turn % 3 === 0 ? fetch(to, init) : Response.json({ error }, { status: 404 })
  expect(await connect({ urls: url, token, fetch: through }).jobs.list()).toEqual([])
})

test('a workload named like a route is found when a proxy has decoded its slash', async () => {
  await direct.programs.create({ name: 'shop/calls', module: await buildRoom() })
  const { fleet } = balanced()
  expect(await fleet.invoke('shop/calls', 'add', [7])).toBe(7)
  const outcome = (client: HttpFleetClient): Promise<unknown> => client.request('shop/calls', Uint8Array.of(1)).catch(String)
  expect(await outcome(fleet)).toEqual(await outcome(direct))
})

test('the answers of a proxy are told as what they are', async () => {
  const answering = async (status: number, headers: Record<string, string>, body = ''): Promise<Promise<unknown>> => {
    const urls = await serve(({ url: path }, response) =>
      path?.endsWith('whoami') ? response.end('{}') : response.writeHead(status, headers).end(body),
    )
    return connect({ urls }).call('undrain')
  }
  const json = { 'content-type': 'application/json; charset=utf-8' }
  await Promise.all([
    fails(answering(403, json, '{"error":{"code":"ERR_CORE_DENIED","message":"no","retryable":false}}'), 'ERR_CORE_DENIED', 'no'),
    fails(answering(401, json, '{"message":"Unauthorized"}'), 'ERR_CLIENT_UNREACHABLE', 'status 401 ({"message":"Unauthorized"})'),
    fails(answering(302, { location: 'https://login.example/' }), 'ERR_CLIENT_UNREACHABLE', 'redirects to https://login.example/'),
    fails(answering(504, json, '{"error":{"code":"Timeout"}}'), 'ERR_CLIENT_OUTCOME_UNKNOWN', 'status 504'),
  ])
})

test('the error of a listener stays its own in createApiClient', async () => {
  const bug = new TypeError('a bug')
  await expect(createApiClient(url, { token }).call('fleet-watch', {}, { onEvent: () => Promise.reject(bug) })).rejects.toBe(bug)
})

test('public metrics are not passed on by a proxy, and idle connections outlast those of a balancer', async () => {
  const page = async () => ({ status: 200, type: 'text/plain', body: 'ok' })
  await using api = await serveApi(pair.a, { publicMetrics: true, pages: { '/metrics': page, '/healthz': page, '/readyz': page } })
  expect(await statusOf(`${api.url}/metrics`, { 'x-forwarded-for': '192.0.2.1' })).toBe(401)
  expect((await fetch(`${api.url}/metrics`)).headers.get('keep-alive')).toBe('timeout=620')
})

test('the client leaves a member that has lost its majority, and uses it if there is no other', async () => {
  const other = await startPair()
  onTestFinished(() => other.close())
  addTokenOperations(other.b)
  await using doomed = await serveApi(other.b)
  const headers = { authorization: `Bearer ${await tokenOf(other.b)}` }
  const through = (to: string, init: RequestInit): Promise<Response> =>
    fetch(to, to.startsWith(doomed.url) ? { ...init, headers: { ...Object(init.headers), ...headers } } : init)
  await using fleet = connect({ urls: [doomed.url, url], token, fetch: through })
  const events = gather(fleet.events())
  await expect.poll(() => events, WAIT).toMatchObject([{ kind: 'state', workloads: [] }])
  await other.a.close()
  await expect.poll(() => JSON.stringify(events), WAIT).toContain('shop/room')
  const fresh = (...urls: string[]): HttpFleetClient => connect({ urls, token, fetch: through })
  expect(await fresh(doomed.url, url).call('kv.put', { key: 'k' })).toHaveProperty('revision')
  expect(await fresh(doomed.url).call('status')).toMatchObject({ id: 'b' })
  expect(await fresh(doomed.url, await serve(({ socket }) => socket.destroy())).call('undrain')).toBe(null)
}, 60_000)

test('a member without a majority calls nothing missing, and its events tell of a gap', async () => {
  const other = await startPair()
  onTestFinished(() => other.close())
  addTokenOperations(other.a)
  await using api = await serveApi(other.a)
  const own = await tokenOf(other.a)
  await using fleet = connect({ urls: api.url, token: own })
  const events = gather(fleet.events())
  await fails(fleet.workloads.get('new').info(), 'ERR_CORE_UNKNOWN_WORKLOAD')
  await fails(fleet.workloads.get('new').end(), 'ERR_CORE_UNKNOWN_WORKLOAD')
  await fails(fleet.jobs.get({ key: 'k' }).info(), 'ERR_CORE_UNKNOWN_JOB')
  await other.b.close()
  const unproven = { code: 'ERR_CORE_BUSY', retryable: true, details: { reason: 'no-majority' } }
  await expect.poll(() => events.find(({ kind }) => kind === 'gap'), { timeout: 30_000 }).toMatchObject({ error: unproven })
  const calls: Promise<unknown>[] = [fleet, manage(other.a)].flatMap(({ jobs, workloads }) => [
    workloads.get('new').info(),
    workloads.get('new').end(),
    workloads.get('new').migrate('b', { key: 'k' }),
    jobs.get({ key: 'k' }).wait(),
  ])
  const errors = await Promise.all(calls.map((call) => call.catch((error: unknown) => error)))
  expect(errors).toMatchObject(calls.map(() => unproven))
  const headers = { authorization: `Bearer ${own}`, 'content-type': 'application/json' }
  expect((await fetch(`${api.url}/v1/jobs.get`, { method: 'POST', headers, body: '{"key":"k"}' })).status).toBe(503)
}, 90_000)
