import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import tls from 'node:tls'
import { connectClient, joinCluster, renewCertificate, startNode } from '@dwcp/core'
import { openIdentity } from '@dwcp/core/security'
import { serveApi } from '@dwcp/gateway'
import { expect, onTestFinished, test } from 'vitest'
import { lastObject, run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

const REQUIRE = ['--post-quantum', 'require'] as const

/** Founds a cluster. The flag changes a default of this process, which is set back. */
async function found() {
  const former = tls.DEFAULT_ECDH_CURVE
  onTestFinished(() => void Object.assign(tls, { DEFAULT_ECDH_CURVE: former }))
  const home = await openHome()
  const at = (name: string) => ['--identity', join(home, name)] as const
  await run('trust', 'init', '--cluster', 'lab', '--node-id', 'a', ...at('a'))
  const identity = await openIdentity(join(home, 'a'))
  onTestFinished(() => identity[Symbol.dispose]())
  const token = String(lastObject(await run('trust', 'invite', ...at('a'), '--json'))['token'])
  return { home, at, identity, token }
}

async function classicalHandshake(port: number): Promise<string> {
  const socket = tls.connect({ host: '127.0.0.1', port, ecdhCurve: 'X25519', rejectUnauthorized: false })
  onTestFinished(() => void socket.destroy())
  return once(socket, 'secureConnect').then(
    () => 'accepted',
    (error) => error.code,
  )
}

test('nodes join and link with the exchange, ps names it, and both ports refuse a classical caller', LONG, async () => {
  const { home, at, identity, token } = await found()
  const { cert, key } = identity.credentials()
  await Promise.all([writeFile(join(home, 'cert'), cert), writeFile(join(home, 'key'), key)])
  const https = ['--api', '127.0.0.1:0', '--https-cert', join(home, 'cert'), '--https-key', join(home, 'key')]
  const a = await startIn(home, 'node', '--listen', '127.0.0.1:0', '--invite', ...https, ...at('a'), ...REQUIRE)
  expect(await run('trust', 'join', token, a.address, '--node-id', 'b', ...at('b'), ...REQUIRE)).toMatchObject({ status: 0 })
  const b = await startIn(home, 'node', '--listen', '127.0.0.1:0', '--join', a.address, ...at('b'), ...REQUIRE)
  for (const node of [a, b]) await expect.poll(async () => (await node.dwcp('ps')).stdout, WAIT).toContain('tls1.3 X25519MLKEM768')
  await a.prints('https://')
  const ports = [a.address.split(':')[1], /https:\/\/127.0.0.1:(\d+)/.exec(a.printed())?.[1]]
  for (const port of ports) expect(await classicalHandshake(Number(port))).toMatch(/HANDSHAKE_FAILURE$/)
  expect((await run('node', ...REQUIRE)).stderr).toContain('--post-quantum needs TLS')
  expect((await run('cluster', 'init', 'a=127.0.0.1:1', ...REQUIRE)).stderr).toContain('--post-quantum needs TLS')
})

test('from code, a node and its API refuse a classical caller, and no client accepts a classical node', LONG, async () => {
  const { home, identity, token } = await found()
  const postQuantum = 'require'
  await using node = await startNode({ id: 'a', dataDirectory: join(home, 'state'), tls: identity, postQuantum })
  await using api = await serveApi(node, { tls: identity.credentials(), postQuantum })
  for (const port of [node.address.port, Number(new URL(api.url).port)])
    expect(await classicalHandshake(port)).toMatch(/HANDSHAKE_FAILURE$/)

  const classical = tls.createServer({ ...identity.credentials(), ecdhCurve: 'X25519' })
  onTestFinished(() => void classical.close())
  await once(classical.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(classical.address() as AddressInfo).port}`
  const refusal = { code: 'ERR_AMST_SECURITY_MISMATCH' }
  await expect(joinCluster(join(home, 'b'), token, address, { postQuantum })).rejects.toMatchObject(refusal)
  await expect(renewCertificate(join(home, 'a'), address, { postQuantum })).rejects.toMatchObject(refusal)
  await using client = await connectClient({ nodes: [address], tls: identity, postQuantum })
  await expect(client.request('kv', Uint8Array.of(1))).rejects.toMatchObject(refusal)
})
