import dns from 'node:dns/promises'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import type { AddressInfo } from 'node:net'
import { lookUpPermitted } from '@dwcp/migration/host'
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

async function load(url: string, allowFetch: readonly string[], ofTenant?: readonly string[]): Promise<string> {
  const effect = { url, method: 'GET', headers: [], body: new Uint8Array(0), redirect: 'follow' } as unknown as FetchEffect
  const rights = { allowFetch, isAllowed: allowedHosts(allowFetch), tenant: ofTenant && { name: 'shop', allowFetch: ofTenant } }
  const { body } = await fetchFor(effect, { ...rights, idempotencyKey: 'key', signal: AbortSignal.timeout(20_000) })
  return new Response(body).text()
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

// An address is its own result, so nothing is asked or sent.
test.each(['0.0.0.0', '127.9.9.9', '169.254.1.1', '224.0.0.1', '::', '::1', '::ffff:127.0.0.1', 'fe80::1', 'ff02::1'])(
  '%s is left out of a look-up',
  async (address) => expect(await lookUpPermitted(address, 0)).toEqual({ permitted: [], refused: [address] }),
)

test.each(['10.1.2.3', '192.0.2.1', '2001:db8::1'])('%s stays in a look-up', async (address) =>
  expect(await lookUpPermitted(address, 0)).toMatchObject({ permitted: [{ address }], refused: [] }),
)
