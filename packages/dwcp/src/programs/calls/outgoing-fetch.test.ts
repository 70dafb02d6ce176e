import dns from 'node:dns/promises'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import { type AddressInfo, createServer as createTcpServer } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { lookUpPermitted } from '@dwcp/base'
import { expect, onTestFinished, test, vi } from 'vitest'
import { allowedHosts } from './allowed-hosts.js'
import type { FetchEffect } from './downloads.js'
import { fetchFor } from './outgoing-fetch.js'

/** A server on loopback, to which each name leads, as it does if its owner wants that. */
async function serve(): Promise<{ port: number; connections: () => number }> {
  const spy = vi.spyOn(dns, 'lookup').mockResolvedValue([{ address: '127.0.0.1', family: 4 }] as never)
  syncBuiltinESMExports()
  onTestFinished(() => (spy.mockRestore(), syncBuiltinESMExports()))
  let count = 0
  const server = createServer(({ url }, response) =>
    url === '/away' ? response.writeHead(302, { location: `http://api.test:${port}/` }).end() : response.end('reached'),
  )
  await once(server.on('connection', () => count++).listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  return { port, connections: () => count }
}

const load = async (...given: Parameters<typeof bodyOf>): Promise<string> => new Response(await bodyOf(...given)).text()

async function bodyOf(url: string, allowFetch: readonly string[], ofTenant?: readonly string[]): Promise<ReadableStream | null> {
  const effect = { url, method: 'GET', headers: [], body: new Uint8Array(0), redirect: 'follow' } as unknown as FetchEffect
  const rights = { allowFetch, isAllowed: allowedHosts(allowFetch), tenant: ofTenant && { name: 'shop', allowFetch: ofTenant } }
  const { body } = await fetchFor(effect, { ...rights, idempotencyKey: 'key', signal: AbortSignal.timeout(20_000) })
  return body
}

const DENIED = { code: 'ERR_CORE_DENIED', message: expect.stringContaining('--allow-fetch 127.0.0.1:PORT') }

test('an allowed name does not lead to loopback, and no connection is made', async () => {
  const { connections, port } = await serve()
  for (const allowed of [['api.test'], ['*.test'], ['api.test', `127.0.0.1:${port - 1}`], ['api.test', 'https://localhost']])
    await expect(load(`http://api.test:${port}/`, allowed)).rejects.toMatchObject(DENIED)
  expect(connections()).toBe(0)
})

test('an address that is named literally is reached by an allowed name too, and localhost names loopback', async () => {
  const { port } = await serve()
  expect(await load(`http://api.test:${port}/`, ['api.test', `127.0.0.1:${port}`])).toBe('reached')
  expect(await load(`http://localhost:${port}/`, ['localhost'])).toBe('reached')
})

test('a redirect is checked too', async () => {
  const { port } = await serve()
  await expect(load(`http://app.localhost:${port}/away`, ['*.localhost', 'api.test'])).rejects.toMatchObject(DENIED)
})

test("a tenant gets neither the node's literal address nor the open connection of another program", async () => {
  const { port } = await serve()
  const allowed = ['api.test', '127.0.0.1']
  expect(await load(`http://api.test:${port}/`, allowed, allowed)).toBe('reached')
  await expect(load(`http://api.test:${port}/`, allowed, ['api.test'])).rejects.toMatchObject(DENIED)
})

/** More than `fetch` buffers before it pauses, and so little that it arrives at once. */
const BODY = 'x'.repeat(65_536 + 1000)

test.each([
  ['a length', `content-length: ${BODY.length}\r\n\r\n${BODY}`],
  ['chunks', `transfer-encoding: chunked\r\n\r\n${BODY.length.toString(16)}\r\n${BODY}\r\n0\r\n\r\n`],
  ['neither', `connection: close\r\n\r\n${BODY}`],
])('a reader gets the end of a body with %s, although the server has closed the connection meanwhile', async (_name, rest) => {
  const closed = Promise.withResolvers()
  const server = createTcpServer((socket) =>
    socket.on('close', closed.resolve).once('data', () => socket.end(`HTTP/1.1 200 OK\r\n${rest}`)),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const body = await bodyOf(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`, ['127.0.0.1'])
  // A parser that is paused in front of further bytes does not see the end, and so closes nothing.
  await Promise.race([closed.promise, setTimeout(300)])
  expect(await new Response(body).text()).toHaveLength(BODY.length)
})

// An address is its own result, so nothing is asked or sent.
test.each(['0.0.0.0', '127.9.9.9', '169.254.1.1', '224.0.0.1', '::', '::1', '::ffff:127.0.0.1', 'fe80::1', 'ff02::1'])(
  '%s is left out of a look-up',
  async (address) => expect(await lookUpPermitted(address, 0)).toEqual({ permitted: [], refused: [address] }),
)

test.each(['10.1.2.3', '192.0.2.1', '2001:db8::1'])('%s stays in a look-up', async (address) =>
  expect(await lookUpPermitted(address, 0)).toMatchObject({ permitted: [{ address }], refused: [] }),
)
