import { once } from 'node:events'
import { connectClient, type DwcpNode, type ProgramCalls } from '@dwcp/core'
import { DwcpError, silentLogger } from '@dwcp/interface'
import { ManualClock } from '@dwcp/sim'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { serveProgram } from '../src/index.ts'
import { buildRoom, collect, idsOf, open, startPair, statusOf, WAIT } from './harness.ts'
import type Room from './room.ts'

let pair: Awaited<ReturnType<typeof startPair>>
let a: DwcpNode

beforeAll(async () => {
  pair = await startPair()
  a = pair.a
  await a.run(await buildRoom(), { id: 'room' })
}, 60_000)
afterAll(() => pair.close())

const upTo = (end: number, from = 0): readonly number[] => Array.from({ length: end - from }, (_, at) => from + at)

test('a request reaches fetch whole and its response comes back, also through a client', async () => {
  await using client = await connectClient({ nodes: [pair.b.address], plaintext: true })
  await using web = await serveProgram(client, 'room')
  expect(web.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
  const body = Uint8Array.of(0, 255, 10, 0)
  const response = await fetch(`${web.url}/a%20b?c=d`, { method: 'PUT', body, headers: { 'x-sent': 'yes' } })
  expect([response.status, response.headers.get('x-seen')]).toEqual([201, `PUT ${web.url}/a%20b?c=d yes`])
  expect(response.headers.getSetCookie()).toEqual(['a=1', 'b=2'])
  expect(new Uint8Array(await response.arrayBuffer())).toEqual(body)
  expect((await fetch(`${web.url}/empty`)).status).toBe(204)
})

test('a class gets the address of its visitor, who cannot choose it', async () => {
  await using web = await serveProgram(a, 'room')
  const response = await fetch(`${web.url}/address`, { headers: { 'DWCP-Client-Address': '192.0.2.1' } })
  expect(await response.text()).toBe('127.0.0.1')
})

test('an EventSource is asked to come back while no node runs the workload, and not after its end', async () => {
  await using web = await serveProgram(a, 'late', { feeds: ['said'], objects: 'admit' })
  const headers = { accept: 'text/event-stream', 'x-member': 'yes' }
  for (const path of ['/feeds/said', '/objects/ann/feeds/said']) {
    const response = await fetch(web.url + path, { headers })
    expect([response.status, response.headers.get('content-type')]).toEqual([200, 'text/event-stream'])
    expect(await response.text()).toBe('retry: 1000\n: ERR_CORE_UNKNOWN_WORKLOAD\n\n')
    expect(await statusOf(web.url + path)).toBe(503)
  }
  await a.run(await buildRoom(), { id: 'late' })
  expect(await statusOf(`${web.url}/feeds/said?from=9`, headers)).toBe(410)
  await a.end('late')
  expect(await statusOf(`${web.url}/feeds/said`, headers)).toBe(503)
})

test('a request that may have been carried out before a hand-over is redirected only if it is safe to repeat', async () => {
  const statusFor = async (method: string, details: object): Promise<number> => {
    const error = new DwcpError('ERR_CORE_HANDED_OVER', 'it is in paris', { details: { location: 'http://paris.test/', ...details } })
    await using web = await serveProgram({ programs: { ...a.programs, fetch: () => Promise.reject(error) } }, 'room')
    return (await fetch(web.url, { method, redirect: 'manual' })).status
  }
  const sent = { isOutcomeUnknown: true }
  const cases = [statusFor('POST', {}), statusFor('POST', sent), statusFor('GET', sent), statusFor('POST', { ...sent, countsOnce: true })]
  expect(await Promise.all(cases)).toEqual([307, 504, 307, 307])
})

test('only fetch and the given feeds are served', async () => {
  await using web = await serveProgram(a, 'room', { feeds: ['said', 'missing'] })
  const before = await a.program<Room>('room').add(0)
  expect((await fetch(`${web.url}/v1/workloads/room/calls/add`, { method: 'POST', body: '[1]' })).status).toBe(201)
  expect(await statusOf(`${web.url}/feeds/short`)).toBe(201)
  expect(await statusOf(`${web.url}/feeds/missing`)).toBe(404)
  expect(await a.program<Room>('room').add(0)).toBe(before)
})

test("a reader who names an object is refused, and does not get the main one's events", async () => {
  await using web = await serveProgram(a, 'room', { feeds: ['said'] })
  for (const [query, status] of Object.entries({ 'object=': 200, 'object=lobby': 400, 'from=next&object=hall': 400 })) {
    const response = await fetch(`${web.url}/feeds/said?${query}`)
    await response.body?.cancel()
    expect(response.status, query).toBe(status)
  }
})

test('a failure is logged, and tells the visitor nothing of the source', async () => {
  const logged: string[] = []
  await using web = await serveProgram(a, 'room', { logger: { ...silentLogger, warn: (_, text = '') => void logged.push(text) } })
  const response = await fetch(`${web.url}/fail`)
  expect([response.status, await response.json()]).toEqual([
    500,
    { error: { code: 'ERR_PROGRAM_THREW', message: 'Internal Server Error' } },
  ])
  expect(logged).toEqual([expect.stringMatching(/the secret is out.*room\.ts:\d+/s)])
})

test('a body past the limit is refused, with or without a length', async () => {
  await using web = await serveProgram(a, 'room')
  const large = new Blob([new Uint8Array(2 ** 20 + 1)])
  for (const body of [large, large.stream()]) {
    const response = await fetch(web.url, { method: 'POST', body, duplex: 'half' })
    expect([response.status, await response.text()]).toEqual([413, expect.stringContaining('1048576 bytes')])
  }
})

test('a loopback port refuses other names and pages of other sites', async () => {
  await using web = await serveProgram(a, 'room', { hosts: ['Shop.test'] })
  const cases: readonly (readonly [Record<string, string>, number])[] = [
    [{ host: 'other.test' }, 403],
    [{ host: 'localhost.other.test:80' }, 403],
    [{ origin: 'https://other.test' }, 403],
    [{ origin: 'null' }, 403],
    [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'image' }, 403],
    [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }, 201],
    [{ host: 'localhost:1', origin: 'http://[::1]:5173' }, 201],
    [{ host: 'shop.test', origin: 'https://other.test' }, 201],
  ]
  for (const [headers, status] of cases) expect([headers, await statusOf(web.url, headers)]).toEqual([headers, status])
})

test('a port that is taken is named', async () => {
  await using web = await serveProgram(a, 'room')
  const listen = { port: Number(new URL(web.url).port) }
  await expect(serveProgram(a, 'room', { listen })).rejects.toMatchObject({ code: 'ERR_GATEWAY_LISTEN', message: /EADDRINUSE/ })
})

test('a reader whose events are gone, or who names no event, is told so', async () => {
  await using web = await serveProgram(a, 'room', { feeds: ['short'] })
  await a.program<Room>('room').tick(5)
  for (const [id, status] of Object.entries({ 1: 410, 9: 410, x: 400 }))
    expect(await statusOf(`${web.url}/feeds/short`, { 'last-event-id': id })).toBe(status)
  const read = collect(await open(`${web.url}/feeds/short`))
  await expect.poll(() => idsOf(read()), WAIT).toEqual([3, 4])
  await a.program<Room>('room').tick(5)
  await expect.poll(read, WAIT).toMatch(/event: error\ndata: .*ERR_PROGRAM_FEED_GAP/)
})

test('a slow reader holds nobody up and misses nothing, and one that takes nothing is dropped', async () => {
  const clock = new ManualClock(Date.now())
  await using web = await serveProgram(a, 'room', { feeds: ['large'], clock })
  const url = `${web.url}/feeds/large`
  const quick = collect(await open(url))
  const slow = await open(url)
  const stalled = await open(url)
  await a.program<Room>('room').flood(100, 100_000)
  const hasAll = (read: () => string): Promise<void> => expect.poll(() => read().length, WAIT).toBeGreaterThan(100 * 100_016)
  await hasAll(quick)
  const late = collect(slow)
  await hasAll(late)
  for (let beat = 0; beat < 3; beat++) clock.jump(10_000)
  await expect(once(stalled.resume(), 'end')).rejects.toThrow('aborted')
  expect([idsOf(quick()), idsOf(late()), slow.destroyed]).toEqual([upTo(100), upTo(100), false])
})

test('readers share one request, go on through a move, and resume at another gateway', async () => {
  let following = 0
  const programs: ProgramCalls = {
    ...a.programs,
    async *follow(...args) {
      following++
      using _ended = { [Symbol.dispose]: () => void following-- }
      yield* a.programs.follow(...args)
    },
  }
  const room = a.program<Room>('room')
  await room.say('one\ntwo')
  const web = await serveProgram({ programs }, 'room', { feeds: ['said'] })
  const readers = await Promise.all(upTo(20).map(async () => collect(await open(`${web.url}/feeds/said`))))
  const fresh = collect(await open(`${web.url}/feeds/said?from=next`))
  await room.say('b')
  await a.migrate('room', 'b')
  await room.say('c')
  for (const read of readers) await expect.poll(() => idsOf(read()), WAIT).toEqual([0, 1, 2])
  await expect.poll(fresh, WAIT).toMatch(/^retry: 1000\nid: 0\n\nid: 1\ndata: "b"\n\n/)
  expect(readers[0]?.()).toContain('id: 0\ndata: "one\\ntwo"\n\n')
  expect(following).toBe(1)
  await web.close()
  await expect.poll(() => following, WAIT).toBe(0)

  await room.say('d', 'e')
  await using other = await serveProgram(pair.b, 'room', { feeds: ['said'] })
  const resumed = collect(await open(`${other.url}/feeds/said?from=next`, { 'last-event-id': '2' }))
  await room.say('f')
  await expect.poll(() => idsOf(resumed()), WAIT).toEqual(upTo(6, 3))
})
