import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { openKv } from '../../src/open-kv.js'
import { isInstalled, startEtcd } from './etcd-server.js'

async function ask(endpoint: string, path: string, body: unknown, token?: string): Promise<{ readonly token?: string }> {
  const headers = token === undefined ? {} : { authorization: token }
  const response = await fetch(`${endpoint}/v3/auth/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })
  expect(response.status).toBe(200)
  return (await response.json()) as { readonly token?: string }
}

/** Creates the users `root` and `team`, and turns on authentication. */
async function letInTeam(endpoint: string): Promise<void> {
  await (await openKv({ etcd: { endpoints: [endpoint] } })).close()
  const base64 = (text: string): string => Buffer.from(text).toString('base64')
  for (const name of ['root', 'team']) {
    await ask(endpoint, 'user/add', { name, password: 'secret' })
    await ask(endpoint, 'role/add', { name })
    await ask(endpoint, 'user/grant', { user: name, role: name })
  }
  const perm = { permType: 'READWRITE', key: base64('team/'), range_end: base64('team0') }
  await ask(endpoint, 'role/grant', { name: 'team', perm })
  await ask(endpoint, 'enable', {})
}

describe.skipIf(!isInstalled)('an etcd that lets in whom it knows', () => {
  test('shows its certificate over TLS, and is not let in without', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'dwcp-etcd-tls-'))
    const at = (name: string): string => join(folder, name)
    const openssl = (...given: readonly string[]): unknown => execFileSync('openssl', given, { stdio: 'ignore' })
    const keyTo = (name: string): readonly string[] => [
      '-newkey',
      'ec',
      '-pkeyopt',
      'ec_paramgen_curve:P-256',
      '-nodes',
      '-keyout',
      at(name),
    ]
    openssl('req', '-x509', ...keyTo('ca.key'), '-out', at('ca.pem'), '-subj', '/CN=authority')
    for (const name of ['server', 'client']) {
      const signed = ['-CA', at('ca.pem'), '-CAkey', at('ca.key'), '-addext', 'subjectAltName=IP:127.0.0.1']
      openssl('req', '-x509', ...keyTo(`${name}.key`), '-out', at(`${name}.pem`), '-subj', `/CN=${name}`, ...signed)
    }
    const flags = ['--cert-file', at('server.pem'), '--key-file', at('server.key'), '--trusted-ca-file', at('ca.pem'), '--client-cert-auth']
    await using etcd = await startEtcd(1, flags, 'https')
    const [ca, cert, key] = await Promise.all(['ca.pem', 'client.pem', 'client.key'].map((name) => readFile(at(name), 'utf8')))
    if (ca === undefined || cert === undefined || key === undefined) throw new Error('no certificates')
    await using kv = await openKv({ etcd: { endpoints: etcd.endpoints, tls: { ca, cert, key } } })
    expect(await kv.put('a', '')).toMatchObject({ succeeded: true })
    await expect(openKv({ etcd: { endpoints: etcd.endpoints, tls: { ca }, timeoutMs: 100 } })).rejects.toMatchObject({
      code: 'ERR_LOG_REFUSED',
    })
    // Each new connection takes the certificate that the source has then. etcd does not know the issuer of the first one.
    openssl('req', '-x509', ...keyTo('former.key'), '-out', at('former.pem'), '-subj', '/CN=client')
    const former = { ca, cert: await readFile(at('former.pem'), 'utf8'), key: await readFile(at('former.key'), 'utf8') }
    let asked = 0
    const credentials = () => (asked++ === 0 ? former : { ca, cert, key })
    await using renewed = await openKv({ etcd: { endpoints: etcd.endpoints, tls: { credentials } } })
    expect([(await renewed.put('b', '')).succeeded, asked > 1]).toEqual([true, true])
    // Without its authority, the server's certificate must be refused, whatever the environment says.
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0')
    const unknown = openKv({ etcd: { endpoints: etcd.endpoints, tls: { cert, key }, timeoutMs: 100 } })
    await expect(unknown.finally(() => vi.unstubAllEnvs())).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED' })
    await rm(folder, { recursive: true })
  })

  test('a user writes under his prefix, and nowhere else', async () => {
    await using etcd = await startEtcd(1)
    const { endpoints } = etcd
    await letInTeam(endpoints[0] ?? '')
    const user = { name: 'team', password: 'secret' }
    await using kv = await openKv({ etcd: { endpoints, user, prefix: 'team/' } })
    await (await kv.lock('x')).release()
    await kv.put('a', '')
    expect((await kv.range({ prefix: '' })).entries).toMatchObject([{ key: 'a' }])
    await expect(openKv({ etcd: { endpoints, user } })).rejects.toMatchObject({ code: 'ERR_KV_DENIED' })
    await expect(openKv({ etcd: { endpoints, user: { name: 'team', password: 'guess' } } })).rejects.toMatchObject({
      code: 'ERR_KV_DENIED',
    })
    await expect(openKv({ etcd: { endpoints, prefix: 'team/' } })).rejects.toMatchObject({ code: 'ERR_KV_DENIED' })
  })

  test('is reached below the path of a proxy', async () => {
    await using etcd = await startEtcd(1)
    const proxy = createServer((asked, response) => {
      const path = /^\/etcd(\/.*)/.exec(asked.url ?? '')?.[1]
      if (path === undefined) response.writeHead(404).end()
      else asked.pipe(request(etcd.endpoints[0] + path, { method: 'POST' }, (answer) => answer.pipe(response)).on('error', () => undefined))
    }).listen(0, '127.0.0.1')
    onTestFinished(() => proxy.close().closeAllConnections())
    await once(proxy, 'listening')
    await using kv = await openKv({ etcd: { endpoints: [`http://127.0.0.1:${(proxy.address() as AddressInfo).port}/etcd/`] } })
    await kv.put('a', '')
    expect(await kv.get('a')).toMatchObject({ key: 'a' })
  })

  test('a watch gets a new token where the one that there is has run out', async () => {
    await using etcd = await startEtcd(1)
    const [endpoint = ''] = etcd.endpoints
    await letInTeam(endpoint)
    await using kv = await openKv({ etcd: { endpoints: [endpoint], user: { name: 'team', password: 'secret' }, prefix: 'team/' } })
    const { revision } = await kv.put('a', '')
    // This makes all earlier tokens invalid.
    await ask(endpoint, 'disable', {}, (await ask(endpoint, 'authenticate', { name: 'root', password: 'secret' })).token)
    await ask(endpoint, 'enable', {})
    const next = kv.watch('a', { from: revision })[Symbol.asyncIterator]().next()
    expect((await next).value).toMatchObject({ revision, changes: [{ key: 'a' }] })
  })
})
