import { execFileSync } from 'node:child_process'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { connect as connectTcp } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { buildProgram } from '@dwcp/program'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { type ConnectOptions, connect, disconnect } from '../src/client.js'
import { type SocketOptions, serveProgram } from '../src/index.js'
import type Chat from './chat.js'
import type { Guest } from './chat.js'
import { startPair, WAIT } from './harness.js'

let pair: Awaited<ReturnType<typeof startPair>>
beforeAll(async () => {
  pair = await startPair()
  await pair.a.run(await buildProgram(join(import.meta.dirname, 'chat.ts'), { maxSteps: 2_000_000 }), { id: 'chat', durable: true })
}, 60_000)
afterAll(() => pair.close())

async function serve(options: Partial<SocketOptions> = {}) {
  const gateway = await serveProgram(pair.b, 'chat', { sockets: { method: 'join', ...options } })
  onTestFinished(() => gateway.close())
  return gateway
}

async function enter(urls: string | string[], options: ConnectOptions = {}) {
  const guest = await connect<Guest>(urls, { WebSocket, ...options })
  onTestFinished(() => disconnect(guest))
  return guest
}

function read<Event>(feed: AsyncIterable<Event>): Event[] {
  const events: Event[] = []
  void (async () => {
    for await (const event of feed) events.push(event)
  })().catch((error) => events.push(error.code))
  return events
}

async function plain(url: string, headers = {}) {
  const socket = new WebSocket(url, { headers, rejectUnauthorized: false })
  const frames: unknown[] = []
  socket.on('message', (data: Buffer, isBinary) => frames.push(isBinary ? [...data] : String(data)))
  await once(socket, 'open')
  onTestFinished(() => socket.terminate())
  return { socket, frames }
}

const gone = (room: string) => pair.a.program<Chat>('chat', room).gone()

test('carries calls, errors, and events to all or to one, and tells who has left', async () => {
  const { url } = await serve()
  const ann = await enter(`${url}/sockets/a?name=ann`)
  const bob = await enter(`${url}/sockets/a?name=bob`)
  expect(await ann.say('one')).toBe(1)
  const said = read(bob.said)
  const inbox = read(bob.inbox)
  await Promise.all(Array.from({ length: 600 }, (_, at) => ann.say(`${at}`)))
  await vi.waitFor(() => expect(said).toEqual(['ann:one', ...Array.from({ length: 600 }, (_, at) => `ann:${at}`)]), WAIT)
  expect(inbox).toEqual([{ welcome: 'bob' }])
  expect(await ann.later(new Map([[1n, new Date(5)]]))).toEqual(new Map([[1n, new Date(5)]]))
  await expect(ann.fail()).rejects.toMatchObject({ code: 'ERR_PROGRAM_THREW', name: 'RangeError', message: 'no' })
  for (const name of ['closed', 'room', '_x'])
    await expect(Reflect.get(ann, name)()).rejects.toMatchObject({ code: 'ERR_PROGRAM_NO_MEMBER' })
  await expect(ann.say('x'.repeat(200_000))).rejects.toMatchObject({ code: 'ERR_GATEWAY_TOO_LARGE' })
  disconnect(ann)
  expect(await bob.leave()).toBe('bye')
  await vi.waitFor(async () => expect((await gone('a')).toSorted()).toEqual(['ann', 'bob']), WAIT)
  await vi.waitFor(() => expect(said.at(-1)).toBe('ERR_GATEWAY_SOCKET_CLOSED'), WAIT)
})

test('counts the calls over a socket among the figures of the workload, and not the waits for events', async () => {
  const { url } = await serve()
  const ann = await enter(`${url}/sockets/counted?name=ann`)
  const said = read(ann.said)
  const counts = () => pair.a.figures().flatMap(({ calls, failures }) => [calls, failures])
  const [calls = 0, failures = 0] = counts()
  for (const line of ['one', '["result",1,"E', 'three']) await ann.say(line)
  await expect(ann.fail()).rejects.toMatchObject({ code: 'ERR_PROGRAM_THREW' })
  await expect(Reflect.get(ann, 'nothing')()).rejects.toMatchObject({ code: 'ERR_PROGRAM_NO_MEMBER' })
  await vi.waitFor(() => expect(said).toHaveLength(3), WAIT)
  expect(counts()).toEqual([calls + 5, failures + 2])
})

test('fails only the call that runs without end', async () => {
  const ann = await enter(`${(await serve()).url}/sockets/spin?name=ann`)
  const results = await Promise.all([ann.say('a'), ann.spin().catch(({ code }) => code), ann.say('b')])
  expect(results).toEqual([1, 'ERR_PROGRAM_STOPPED', 2])
})

test('keeps no object that has refused or was deleted', async () => {
  const { url } = await serve()
  await expect(enter(`${url}/sockets/no`)).rejects.toMatchObject({ status: 401, message: 'who are you?' })
  await expect(plain(`${url}/sockets/no`)).rejects.toThrow('401')
  const onState = vi.fn<(state: string) => void>()
  expect(await (await enter(`${url}/sockets/nothing?name=ann`, { onState })).erase()).toBe('erased')
  await vi.waitFor(() => expect(onState.mock.lastCall?.[0]).toBe('closed'), WAIT)
  expect(await pair.a.operations.call('objects', { workload: 'chat', prefix: 'no' })).toMatchObject({ objects: [] })
})

test('serves a plain WebSocket up to the size of a message', async () => {
  const { socket, frames } = await plain(`${(await serve({ maxMessageBytes: 4 })).url}/sockets/p?name=ann`)
  socket.send('four')
  socket.send(Uint8Array.of(0, 255))
  await vi.waitFor(() => expect(frames).toEqual(['{"welcome":"ann"}', 'ann:four', [0, 255]]), WAIT)
  socket.send('fives')
  expect((await once(socket, 'close'))[0]).toBe(1009)
  await vi.waitFor(async () => expect(await gone('p')).toEqual(['ann']), WAIT)
})

test('checks the origin and the number of sockets', async () => {
  const url = `${(await serve({ origins: ['https://Friend.example/'], maxSockets: 2 })).url}/sockets?name=ann`
  for (const origin of ['https://other.example', 'null', 'http://friend.example'])
    await expect(plain(url, { origin })).rejects.toThrow('403')
  for (const origin of ['https://friend.example', 'http://localhost:5173']) await plain(url, { origin })
  await expect(plain(url)).rejects.toThrow('503')
})

test('refuses a page of plain HTTP where the browser is known to reach the port over TLS', async () => {
  const words = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=shop.example'
  const pem = execFileSync('openssl', words.split(' '), { encoding: 'utf8', stdio: 'pipe' })
  const options = { hosts: ['shop.example'], sockets: { method: 'join' } }
  await using clear = await serveProgram(pair.b, 'chat', options)
  await using secure = await serveProgram(pair.b, 'chat', { ...options, tls: { cert: pem, key: pem } })
  for (const [{ url }, told, takesHttp] of [
    [clear, {}, true],
    [clear, { 'x-forwarded-proto': 'http' }, true],
    [clear, { 'x-forwarded-proto': 'https, http' }, false],
    [clear, { 'x-forwarded-proto': 'wss' }, false],
    [clear, { forwarded: 'for=192.0.2.1;proto=https' }, false],
    [secure, {}, false],
    [secure, { 'x-forwarded-proto': 'http' }, true],
  ] as const) {
    const from = (origin: string) => plain(`${url}/sockets/tls?name=ann`, { ...told, host: 'shop.example', origin })
    await from('https://shop.example')
    if (takesHttp) await from('http://shop.example')
    else await expect(from('http://shop.example')).rejects.toThrow('403')
  }
})

test.each([
  ['/sockets/100%', 400],
  ['/sockets/%ff', 400],
  [`/sockets/${'n'.repeat(1025)}`, 400],
  ['/sockets/r', 401],
])('tells the typed client at once why it is refused (%#)', async (path, status) => {
  await expect(enter((await serve()).url + path, { timeoutMs: Infinity })).rejects.toMatchObject({ status })
})

test('tells a reader that the workload of its name is a new one', async () => {
  const module = await buildProgram(join(import.meta.dirname, 'chat.ts'))
  const open = (port = 0) => serveProgram(pair.b, 'again', { sockets: { method: 'join' }, listen: { port } })
  await pair.a.run(module, { id: 'again' })
  const first = await open()
  const other = await open()
  onTestFinished(() => other.close())
  const ann = await enter(`${first.url}/sockets/r?name=ann`)
  const said = read(ann.said)
  await ann.say('old')
  await vi.waitFor(() => expect(said).toHaveLength(1), WAIT)
  await first.close()
  await pair.a.operations.call('end', { workload: 'again' })
  await pair.a.run(module, { id: 'again' })
  const bob = await enter(`${other.url}/sockets/r?name=bob`)
  for (const line of ['a', 'b']) await bob.say(line)
  const back = await open(Number(new URL(first.url).port))
  onTestFinished(() => back.close())
  await vi.waitFor(() => expect(said.slice(1)).toEqual(['ERR_PROGRAM_FEED_GAP']), WAIT)
})

test('publishes how many sockets are open', async () => {
  const counts: unknown[] = []
  const { url } = await serve()
  const { socket } = await plain(`${url}/sockets?name=ann`)
  const hear = (event: unknown) => void counts.push(event)
  subscribe('dwcp:sockets', hear)
  onTestFinished(() => void unsubscribe('dwcp:sockets', hear))
  await enter(`${url}/sockets?name=bob`)
  expect(counts.at(-1)).toMatchObject({ node: 'b', open: 2 })
  socket.close()
  await vi.waitFor(() => expect(counts.at(-1)).toMatchObject({ node: 'b', open: 1 }), WAIT)
})

test('names the session that an upgrade cannot carry, and says why a revert closes a plain socket', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-sockets-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  async function build(name: string) {
    await writeFile(join(folder, 'room.ts'), `export class ${name} {}\nexport default class Room { join() { return new ${name}() } }`)
    return buildProgram(join(folder, 'room.ts'))
  }
  const module = await build('Guest')
  await pair.a.run(module, { id: 'renamed', durable: true })
  await using gateway = await serveProgram(pair.a, 'renamed', { sockets: { method: 'join' } })
  const closed = once((await plain(`${gateway.url}/sockets`)).socket, 'close')
  await expect(pair.a.upgrade('renamed', await build('Visitor'))).rejects.toThrow(
    /the session of a socket is an instance of Guest, which an upgrade cannot carry; .* as "Guest" .*, or upgrade when its client has left/,
  )
  await pair.a.upgrade('renamed', module)
  await pair.a.operations.call('revert', { workload: 'renamed' })
  expect((await closed).map(String)).toEqual(['1012', 'the program no longer knows this socket, as after a revert'])
})

test('stops reading a socket that is past its rate', async () => {
  const { socket, frames } = await plain(`${(await serve({ messagesPerSecond: 1 })).url}/sockets/rate?name=ann`)
  const other = await plain(`${(await serve()).url}/sockets/rate?name=bob`)
  for (let at = 0; at < 200; at++) socket.send('early')
  await vi.waitFor(() => expect(frames).toContain('ann:early'), WAIT)
  socket.send('late')
  other.socket.send('free')
  await vi.waitFor(() => expect(frames).toContain('bob:free'), WAIT)
  expect(frames).not.toContain('ann:late')
  socket.terminate()
})

test('drops a reader that takes nothing', async () => {
  const { url } = await serve({ maxBufferedBytes: 1000 })
  const { socket } = await plain(`${url}/sockets/slow?name=slow`)
  socket.pause()
  const room = await enter(`${url}/sockets/slow?name=ann`)
  await vi.waitFor(async () => {
    await Promise.all(Array.from({ length: 5 }, () => room.say('x'.repeat(100_000))))
    expect(await gone('slow')).toEqual(['slow'])
  }, WAIT)
})

test('reads a long backlog in pages, and resumes at another gateway', async () => {
  const one = await serve()
  const other = await serve()
  const onState = vi.fn<(state: string) => void>()
  const ann = await enter(
    [one, other].map(({ url }) => `${url}/sockets/r?name=ann`),
    { onState },
  )
  await ann.flood(20)
  const inbox = read(ann.inbox)
  const calls = Promise.all([ann.later(1), ann.say('a')])
  await one.close()
  expect([await calls, await ann.say('b')]).toEqual([[1, 1], 2])
  await vi.waitFor(() => expect(inbox).toHaveLength(21), WAIT)
  expect(onState.mock.lastCall).toMatchObject(['open', { isNewSession: false }])
})

/** A WebSocket class whose last socket the test can close, as a proxy or a browser does. */
function tapped(offer: (protocols: string[]) => string[] = (protocols) => protocols) {
  const sockets: WebSocket[] = []
  class Tapped extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, offer(protocols))
      sockets.push(this)
    }
  }
  return { WebSocket: Tapped, close: (code?: number) => sockets.at(-1)?.close(code), sockets }
}

test('keeps a session when a proxy closes its socket, and ends it at once when its page is left', async () => {
  const page = new EventTarget()
  for (const name of ['addEventListener', 'removeEventListener'] as const) vi.stubGlobal(name, page[name].bind(page))
  onTestFinished(() => void vi.unstubAllGlobals())
  const { url } = await serve()
  const proxy = tapped()
  const ann = await enter(`${url}/sockets/proxied?name=ann`, proxy)
  let count = 0
  for (const code of [1001, 1011, 1013, undefined]) {
    const open = ann.later(code)
    proxy.close(code)
    expect([await open, await ann.say('a')]).toEqual([code, ++count])
  }
  expect(await gone('proxied')).toEqual([])
  page.dispatchEvent(new Event('pagehide'))
  await vi.waitFor(async () => expect(await gone('proxied')).toEqual(['ann']), WAIT)
  // The page has come back from the browser's cache.
  expect(await ann.say('a')).toBe(1)
})

test('takes 1001 for the goodbye of a plain socket, and of a client of a former version', async () => {
  const { url } = await serve()
  const former = tapped((protocols) => protocols.filter((one) => one !== 'dwcp.goodbye'))
  await (await enter(`${url}/sockets/tabs?name=former`, former)).say('a')
  former.close(1001)
  const { socket } = await plain(`${url}/sockets/tabs?name=plain`)
  socket.close(1001)
  await vi.waitFor(async () => expect((await gone('tabs')).toSorted()).toEqual(['former', 'plain']), WAIT)
})

test('ends the readers of a feed that a session has replaced, and gives a plain socket the new one', async () => {
  const url = `${(await serve()).url}/sockets/replaced?name=listed`
  const room = pair.a.program<Chat>('chat', 'replaced')
  await room.announce('old news')
  const proxy = tapped()
  const ann = await enter(url, proxy)
  const { socket, frames } = await plain(url)
  const said = read(ann.said)
  const inbox = read(ann.inbox)
  await ann.say('here')
  await ann.goTo()
  socket.send('lobby')
  await vi.waitFor(() => expect(said).toEqual(['listed:here', 'ERR_PROGRAM_FEED_GAP']), WAIT)
  const lobby = read(ann.said)
  await vi.waitFor(() => expect(frames).toContain('old news'), WAIT)
  // The notice is lost with the connection, and the new feed has the position at which the reader goes on.
  proxy.sockets.at(-1)?.pause()
  await room.clearInboxes()
  await room.announce('news')
  await vi.waitFor(() => expect(frames).toEqual(['{"welcome":"listed"}', 'listed:here', 'old news', 'cleared', 'news']), WAIT)
  proxy.sockets.at(-1)?.removeAllListeners('message').terminate()
  await vi.waitFor(() => expect(inbox).toEqual([{ welcome: 'listed' }, 'ERR_PROGRAM_FEED_GAP']), WAIT)
  await vi.waitFor(() => expect(lobby).toEqual(['old news', 'news']), WAIT)
})

test('blames no call and ends no socket while a program that keeps failing pauses', async () => {
  await pair.a.run(await buildProgram(join(import.meta.dirname, 'chat.ts'), { maxSteps: 200_000 }), { id: 'failing', durable: true })
  await using gateway = await serveProgram(pair.b, 'failing', { sockets: { method: 'join' } })
  const ann = await enter(`${gateway.url}/sockets?name=ann`)
  await ann.say('a')
  const room = pair.b.program<Chat>('failing')
  await vi.waitFor(() => expect(room.spin()).rejects.toThrow('keeps failing'), WAIT)
  let refused = 0
  const count = (event: unknown) => void (refused += Number(Object(event).workload === 'failing'))
  subscribe('dwcp:request', count)
  onTestFinished(() => void unsubscribe('dwcp:request', count))
  const said = ann.say('b').catch(({ code }) => code)
  await vi.waitFor(() => expect(refused).toBeGreaterThan(5), WAIT)
  await pair.a.revive('failing')
  expect(await said).toBe(2)
})

test('ends only the connection that asks for a WebSocket behind a request that is still open', async () => {
  const { url } = await serve()
  const { host, hostname, port } = new URL(url)
  const socket = connectTcp(Number(port), hostname).on('error', () => undefined)
  const head = (path: string): string => `GET ${path} HTTP/1.1\r\nhost: ${host}\r\n`
  socket.resume().write(`${head('/')}\r\n${head('/sockets')}connection: upgrade\r\nupgrade: websocket\r\n\r\n`)
  await vi.waitFor(() => expect(socket.closed).toBe(true), 3000)
  expect((await fetch(url)).status).toBe(200)
})

test('answers a request for h2c in its turn, behind one that is still open', async () => {
  const { host, hostname, port } = new URL((await serve()).url)
  await using socket = connectTcp(Number(port), hostname)
  const head = `GET / HTTP/1.1\r\nhost: ${host}\r\n`
  let received = ''
  socket.on('data', (piece) => (received += piece)).write(`${head}\r\n${head}connection: upgrade\r\nupgrade: h2c\r\n\r\n`)
  await vi.waitFor(() => expect(received.match(/HTTP\/1.1 200/g)).toHaveLength(2), WAIT)
})

test('answers other requests as before, and serves a client of less than 10 KB', async () => {
  const { url } = await serve()
  const sent = request(url, { method: 'POST', headers: { connection: 'upgrade', upgrade: 'h2c' }, agent: false }).end('body')
  expect(await text((await once(sent, 'response'))[0])).toBe('<p>body')
  const headers = { connection: 'upgrade', upgrade: 'websocket', 'content-length': 4 }
  const [withBody] = await once(request(`${url}/sockets?name=ann`, { headers, agent: false }).end('body'), 'response')
  expect([withBody.statusCode, await text(withBody)]).toEqual([200, '<p>'])
  const script = await (await fetch(`${url}/sockets.js`)).text()
  expect(script).not.toContain('node:')
  expect(gzipSync(script).length).toBeLessThan(10_000)
})
