import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { connect as connectTls, createServer } from 'node:tls'
import { type Address, silentLogger } from '@dwcp/interface'
import { describe, expect, onTestFinished, test } from 'vitest'
import { connect, type ListenOptions, listen, requestEnrollment, type Server } from '../src/index.ts'
import { createAuthority } from './certificates.ts'
import { openProxy } from './proxy.ts'

const X25519_MLKEM768 = 0x11ec
const KEY_SHARE = 51
const authority = await createAuthority()
const a = await authority.credentials('a')
const b = await authority.credentials('b')
const required = { nodeId: 'a', tls: a, postQuantum: 'require', streams: 1 } as const
const request = async (): Promise<string> => 'hello'

async function serve(options: Partial<ListenOptions>): Promise<Server> {
  const server = await listen({ nodeId: 'b', tls: b, enroll: async (text) => text, ...options })
  onTestFinished(() => server.destroy())
  return server
}

/** Reads the group of the key share in a ServerHello (RFC 8446, 4.1.3). */
function groupIn(record: Buffer): number | undefined {
  expect([record[0], record[5]]).toEqual([0x16, 2])
  const sessionId = 5 + 4 + 2 + 32
  for (let at = sessionId + 1 + record.readUInt8(sessionId) + 5; at < 5 + record.readUInt16BE(3); at += 4 + record.readUInt16BE(at + 2))
    if (record.readUInt16BE(at) === KEY_SHARE) return record.readUInt16BE(at + 4)
  return undefined
}

/** Records what a server sends on each connection. */
async function tap(target: Address) {
  const sent: Buffer[] = []
  const proxy = await openProxy(target, (bytes, toServer, index) => {
    if (!toServer) sent[index] = Buffer.concat([sent[index] ?? Buffer.alloc(0), bytes])
    return bytes
  })
  onTestFinished(() => proxy.close())
  return { address: proxy.address, groups: () => sent.map(groupIn) }
}

test('the option needs TLS, and has one value', async () => {
  await expect(listen({ nodeId: 'b', plaintext: true, postQuantum: 'require' })).rejects.toThrow('"postQuantum" needs "tls"')
  // @ts-expect-error A mistyped value must not pass for no requirement.
  await expect(listen({ nodeId: 'b', tls: b, postQuantum: 'required' })).rejects.toThrow(/postQuantum/)
})

test('a caller whose handshake is refused is told that the listener may require the exchange', async () => {
  const server = createServer({ ...b, ecdhCurve: 'brainpoolP256r1' })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  await expect(connect({ host: '127.0.0.1', port }, { nodeId: 'a', tls: a })).rejects.toThrow(/may require the post-quantum key exchange/)
})

describe('the exchange', () => {
  test('the ServerHello of a session and of an enrollment has X25519MLKEM768, and both ends report it', async () => {
    const server = await serve({ postQuantum: 'require' })
    const { address, groups } = await tap(server.address)
    await using session = await connect(address, required)
    const accepted = (await server[Symbol.asyncIterator]().next()).value
    expect(await requestEnrollment(address, { request, postQuantum: 'require' })).toBe('hello')
    expect(groups()).toEqual([X25519_MLKEM768, X25519_MLKEM768])
    expect([session.stats().keyExchange, accepted.stats().keyExchange]).toEqual(['X25519MLKEM768', 'X25519MLKEM768'])
  })

  test('a listener refuses a classical caller and warns of it, also with a renewed certificate', async () => {
    const warnings: unknown[] = []
    const renewed = Promise.withResolvers<void>()
    async function* rotations() {
      yield b
      renewed.resolve()
    }
    const logger = { ...silentLogger, warn: (_: unknown, message: unknown) => void warnings.push(message) }
    const { address } = await serve({ tls: { credentials: () => b, rotations }, postQuantum: 'require', logger })
    await renewed.promise
    const [error] = await once(connectTls({ ...address, ...a, ecdhCurve: 'X25519', rejectUnauthorized: false }), 'error')
    expect(error.code).toMatch(/HANDSHAKE_FAILURE$/)
    await expect.poll(() => warnings).toEqual([expect.stringContaining('lacks the post-quantum key exchange')])
  })

  test('a caller refuses a classical listener, for a session and for an enrollment', async () => {
    const server = createServer({ ...b, ecdhCurve: 'X25519' })
    onTestFinished(() => void server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
    const refusal = { code: 'ERR_AMST_SECURITY_MISMATCH', message: expect.stringContaining(`${address.port} lacks the post-quantum`) }
    await expect(connect(address, required)).rejects.toMatchObject(refusal)
    await expect(requestEnrollment(address, { request, postQuantum: 'require' })).rejects.toMatchObject(refusal)
  })
})
