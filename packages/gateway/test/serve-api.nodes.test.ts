import { execFileSync, fork } from 'node:child_process'
import { once } from 'node:events'
import { get } from 'node:https'
import { DwcpError, type DwcpNode, defineOperation, ROLES, type Role } from '@dwcp/core/internal'
import { kv } from '@dwcp/core/samples'
import { ManualClock } from '@dwcp/sim'
import { Validator } from '@seriousme/openapi-schema-validator'
import { OAuth2Issuer } from 'oauth2-mock-server'
import * as v from 'valibot'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { type ApiClient, createApiClient } from '../src/client.ts'
import { addTokenOperations, type Gateway, serveApi, serveProgram } from '../src/index.ts'
import { buildRoom, collect, open, startPair, statusOf, WAIT } from './harness.ts'

let pair: Awaited<ReturnType<typeof startPair>>
let a: DwcpNode
let api: Gateway
let other: Gateway
const tokens = { viewer: '', caller: '', deployer: '', admin: '' }

const create = async (name: string, role: Role, ttlMs?: number): Promise<string> =>
  ((await a.operations.call('token.create', { name, role, ttlMs })) as { token: string }).token
const as = (role: Role, { url }: Gateway = api): ApiClient => createApiClient(url, { token: tokens[role] })
const bearer = (token: string): Record<string, string> => ({ authorization: `Bearer ${token}` })
const post = (url: string, token: string, body: string | Uint8Array = '{}'): Promise<Response> =>
  fetch(url, { method: 'POST', headers: bearer(token), body })
const fails = (call: Promise<unknown>, code: string, message = ''): Promise<void> =>
  expect(call).rejects.toMatchObject({ code, message: expect.stringContaining(message) })
const page = async () => ({ status: 200, type: 'text/plain', body: 'ok' })
const pages = { '/metrics': page, '/healthz': page, '/readyz': page }

beforeAll(async () => {
  pair = await startPair()
  a = pair.a
  addTokenOperations(a)
  api = await serveApi(a, { pages })
  other = await serveApi(pair.b)
  for (const role of ROLES) tokens[role] = await create(role, role)
  await as('deployer').call('run', { module: Buffer.from(await buildRoom()).toString('base64'), id: 'shop/room' })
}, 60_000)
afterAll(async () => {
  await Promise.all([api.close(), other.close()])
  await pair.close()
})

test('/openapi.json is valid OpenAPI 3.1, and lists just the operations that have a role', async () => {
  const document = (await (await fetch(`${api.url}/openapi.json`)).json()) as { paths: object }
  const validator = new Validator()
  expect(await validator.validate(document)).toEqual({ valid: true })
  expect(validator.version).toBe('3.1')
  const offered = a.operations.list().flatMap(({ name, role }) => (role ? [`/v1/${name}`] : []))
  expect(Object.keys(document.paths).filter((path) => !path.includes('{'))).toEqual(offered)
})

test('each operation of the table refuses a stranger and each role below its own', async () => {
  const handle = async (): Promise<null> => null
  using _added = a.operations.add({
    roleless: defineOperation({ summary: '', right: 'view', args: v.object({}), result: v.null(), handle }),
  })
  // Arguments are checked after the role. These are wrong for each operation that changes something, so none is carried out.
  const wrong = JSON.stringify({ program: 1, add: 1, key: 1, timeoutMs: 'x', revisionsKept: 'x', reason: 1, map: 1, without: 1 })
  const operations = a.operations.list()
  for (const { name, role, right } of operations) {
    expect([name, (await post(`${api.url}/v1/${name}`, `${tokens.admin}x`)).status]).toEqual([name, expect.toBeOneOf([401, 429])])
    // The names of a program's objects are its data, which is for those who may call it.
    const due = name === 'objects' ? 'caller' : right === 'view' ? 'viewer' : right === 'deploy' ? 'deployer' : 'admin'
    if (role !== undefined) expect([name, role]).toEqual([name, due])
    for (const caller of ROLES) {
      const isAllowed = role !== undefined && ROLES.indexOf(caller) >= ROLES.indexOf(role)
      if (isAllowed && (name === 'fleet-watch' || name === 'kv.export')) continue
      const { status } = await post(`${api.url}/v1/${name}`, tokens[caller], wrong)
      expect([name, caller, status]).toEqual([name, caller, isAllowed ? expect.toBeOneOf([200, 400]) : 403])
    }
  }
  expect(operations.filter(({ role }) => !role).map(({ name }) => name)).toEqual(['carry-libvirt', 'kv.backup', 'kv.restore', 'roleless'])
  await fails(as('viewer').invoke('shop/room', 'add', [1]), 'ERR_GATEWAY_FORBIDDEN')
  await fails(as('viewer').request('shop/room', new Uint8Array()), 'ERR_GATEWAY_FORBIDDEN')
  expect(await statusOf(`${api.url}/v1/workloads/shop%2Froom/feeds/said`, bearer(tokens.viewer))).toBe(403)
  await fails(as('admin').call('run', { program: import.meta.filename }), 'ERR_CORE_DENIED', 'names no file')
})

test('a wrong request is refused with its cause, and without its body', async () => {
  const cases: readonly (readonly [string, string | Uint8Array, number, string])[] = [
    ['statsu', '{}', 404, 'the nearest is POST /v1/status'],
    ['status', '{"secret', 400, 'not JSON'],
    ['status', '["secret"]', 400, 'JSON object'],
    ['status', new Uint8Array(2 ** 20 + 1), 413, 'limit'],
    ['workloads/shop%2Froom/calls/add', '{"secret":1}', 400, 'JSON array'],
    ['workloads/shop%2Froom/calls/nothing', '', 404, 'nothing'],
    ['workloads/%ff/requests', '', 400, 'UTF-8'],
    ['workloads/room/feeds/said', '', 404, 'GET feeds'],
  ]
  for (const [path, body, status, cause] of cases) {
    const response = await post(`${api.url}/v1/${path}`, tokens.caller, body)
    const text = await response.text()
    expect([path, response.status, text, text.includes('secret')]).toEqual([path, status, expect.stringContaining(cause), false])
  }
  expect((await fetch(`${api.url}/v1/status`, { method: 'POST' })).headers.get('www-authenticate')).toBe('Bearer')
})

test('an error has its details at each gateway, without the files of the node', async () => {
  for (const gateway of [api, other]) {
    const move = (to: string): Promise<unknown> => as('deployer', gateway).call('fleet-migrate', { workload: 'shop/room', to })
    await expect(move('nowhere')).rejects.toMatchObject({
      code: 'ERR_CORE_UNKNOWN_NODE',
      details: { node: 'nowhere', reason: 'unknown-node' },
    })
    await expect(move(a.id)).rejects.toMatchObject({
      code: 'ERR_GATEWAY_REQUEST',
      details: { workload: 'shop/room', reason: 'already-there' },
    })
  }
  const refused = { a: 'it is draining', b: 'cannot read /data/b/db', c: 'db.json differs' }
  const details = { workload: 'shop/room', path: '/data/a', directory: 'data', limitBytes: 7, refused }
  const handle = (): Promise<null> => Promise.reject(new DwcpError('ERR_CORE_NO_ROOM', 'no room', { details }))
  using _added = a.operations.add({
    failing: defineOperation({ summary: '', right: 'view', role: 'viewer', args: v.object({}), result: v.null(), handle }),
  })
  expect(
    await as('viewer')
      .call('failing', {})
      .catch((error: DwcpError) => error.details),
  ).toEqual({
    workload: 'shop/room',
    limitBytes: 7,
    refused: { a: 'it is draining', b: 'see the message', c: 'see the message' },
  })
})

test('an added operation gets its user and trace, streams its events, and is cancelled when its caller leaves', async () => {
  const cancelled: unknown[] = []
  using _added = a.operations.add({
    count: defineOperation({
      summary: 'Counts.',
      right: 'view',
      role: 'viewer',
      args: v.object({ next: v.picklist(['end', 'fail', 'wait']) }),
      result: v.array(v.unknown()),
      async handle({ next }, { send, signal, user, trace }) {
        for (const number of [1, 2]) await send({ number, text: 'a\n\nb' })
        if (next === 'fail') throw new RangeError('too far')
        if (next === 'wait') cancelled.push(signal.aborted || (await once(signal, 'abort')))
        return [user, trace]
      },
    }),
  })
  const events: unknown[] = []
  expect(await as('viewer').call('count', { next: 'end' }, { onEvent: (event) => events.push(event) })).toEqual(['token:viewer', null])
  expect(events).toEqual([1, 2].map((number) => ({ number, text: 'a\n\nb' })))
  await fails(as('viewer').call('count', { next: 'fail' }), 'ERR_GATEWAY_REQUEST', 'too far')
  const cancel = new AbortController()
  const onEvent = (): void => cancel.abort(new Error('enough'))
  await expect(as('viewer').call('count', { next: 'wait' }, { signal: cancel.signal, onEvent })).rejects.toThrow('enough')
  await expect.poll(() => cancelled.length, WAIT).toBe(1)
  const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'
  const headers = { ...bearer(tokens.admin), traceparent }
  const response = await fetch(`${api.url}/v1/count`, { method: 'POST', headers, body: '{"next":"end"}' })
  expect(await response.json()).toEqual(['token:admin', traceparent])
})

test('a call with an idempotency key counts once, at whichever gateway', async () => {
  const add = (client: ApiClient, idempotencyKey?: string, amount = 1): Promise<unknown> =>
    client.invoke('shop/room', 'add', [amount], { idempotencyKey })
  const here = as('caller')
  const there = as('caller', other)
  expect(await Promise.all([add(here, 'k'), add(there, 'k'), add(here, 'k'), add(there, 'k')])).toEqual([1, 1, 1, 1])
  expect([await add(here), await add(here), await add(here, 'l'), await add(as('admin'), 'k')]).toEqual([2, 3, 4, 5])
  await fails(add(here, 'k', 7), 'ERR_GATEWAY_KEY_REUSED')
  await fails(add(here, 'k'.repeat(256)), 'ERR_GATEWAY_REQUEST')
  await as('deployer').call('fleet-migrate', { workload: 'shop/room', to: 'b' })
  expect(await add(there, 'l')).toBe(4)
  for (const client of [here, here, there])
    await expect(client.invoke('shop/room', 'fail', [], { idempotencyKey: 'k' })).rejects.toMatchObject({
      code: 'ERR_PROGRAM_THREW',
      stack: expect.stringContaining('room.ts'),
      details: { name: 'RangeError', stack: expect.stringContaining('room.ts') },
    })
  // These callers make the workload forget the first, whose answer its gateway still has.
  await Promise.all(
    Array.from({ length: 1100 }, (_, at) =>
      a.programs.call({ workload: 'shop/room' }, 'add', [0], { caller: { name: `c${at}`, sequence: 1 } }),
    ),
  )
  await as('deployer').call('fleet-migrate', { workload: 'shop/room', to: 'a' })
  await using restarted = await serveApi(a)
  await fails(add(as('caller', restarted), 'k'), 'ERR_WORKLOAD_STALE_REQUEST')
  expect([await add(here, 'k'), await add(here, undefined, 0)]).toEqual([1, 6])
})

test('bytes reach a workload, and a feed is streamed', async () => {
  await as('deployer').call('run', { program: 'kv' })
  await as('caller', other).request('kv', kv.put('k', Uint8Array.of(0, 255)), { idempotencyKey: 'put' })
  expect([...(kv.decode(await as('caller').request('kv', kv.get('k'))).value ?? [])]).toEqual([0, 255])
  const read = collect(await open(`${api.url}/v1/workloads/shop%2Froom/feeds/said`, bearer(tokens.caller)))
  expect(await as('caller').invoke('shop/room', 'say', ['hello'])).toBe(null)
  await expect.poll(read, WAIT).toContain('id: 0\ndata: "hello"\n\n')
  const closing = await serveApi(a)
  const entries = as('caller', closing).follow('shop/room', 'said')[Symbol.asyncIterator]()
  expect((await entries.next()).value).toEqual({ position: 0, event: 'hello' })
  await Promise.all([closing.close(), fails(entries.next(), 'ERR_GATEWAY_UNREACHABLE', 'ECONNREFUSED')])
})

test('a token is kept as a digest, expires, and is revoked on all nodes with its streams', async () => {
  const clock = new ManualClock(Date.now())
  await using timed = await serveApi(pair.b, { clock })
  const { token } = await as('admin').call('token.create', { name: 'ci', role: 'viewer' })
  const brief = createApiClient(timed.url, { token: await create('brief', 'viewer', 3_600_000) })
  await fails(as('admin').call('token.create', { name: 'ci', role: 'admin' }), 'ERR_GATEWAY_NAME_TAKEN')
  const listed = await as('admin').call('token.list', {})
  expect(listed.tokens).toContainEqual({ name: 'ci', role: 'viewer', createdAt: expect.any(String), createdBy: 'token:admin' })
  const store = await a.kv
  const stored = Buffer.from((await store.get('dwcp/tokens/ci'))?.value ?? []).toString()
  expect(stored).toMatch(/"digest":"[\da-f]{64}"/)
  expect(stored).not.toContain(token.slice(-20))

  const ci = createApiClient(timed.url, { token })
  const events: unknown[] = []
  const watching = fails(ci.call('fleet-watch', {}, { onEvent: (event) => events.push(event) }), 'ERR_GATEWAY_TOKEN', 'revoked')
  await expect.poll(() => events.length, WAIT).toBeGreaterThan(0)
  await as('admin').call('token.revoke', { name: 'ci' })
  await (await pair.b.kv).get('dwcp/tokens/ci')
  await fails(ci.call('status', {}), 'ERR_GATEWAY_TOKEN')
  expect(await brief.call('status', {})).toMatchObject({ id: 'b' })
  clock.jump(2 * 3_600_000)
  await watching
  await fails(brief.call('status', {}), 'ERR_GATEWAY_TOKEN', 'expired')
  await fails(as('admin').call('token.revoke', { name: 'ci' }), 'ERR_GATEWAY_NOT_FOUND')
  // A token with a bound that this version does not know is not taken for one without.
  await store.put('dwcp/tokens/ci', JSON.stringify({ ...JSON.parse(stored), address: '::1' }))
  await fails(ci.call('status', {}), 'ERR_GATEWAY_TOKEN')
  await store.put('dwcp/tokens/ci', JSON.stringify({ ...JSON.parse(stored), tenant: 'shop' }))
  await fails(ci.call('status', {}), 'ERR_GATEWAY_FORBIDDEN', 'shop of this token is not declared')
})

test('each token has its own rate, and so have unknown tokens', async () => {
  const clock = new ManualClock(Date.now())
  await using limited = await serveApi(a, { requestsPerSecond: 2, clock })
  const ask = async (token: string): Promise<number> => (await post(`${limited.url}/v1/status`, token)).status
  expect([await ask(tokens.viewer), await ask(tokens.viewer), await ask(tokens.viewer), await ask(tokens.admin)]).toEqual([
    200, 200, 429, 200,
  ])
  clock.jump(500)
  expect([await ask(tokens.viewer), await ask(tokens.viewer)]).toEqual([200, 429])
  for (let count = 0; count < 20; count++) expect(await ask('unknown')).toBe(401)
  expect([await ask('unknown'), await ask(tokens.caller)]).toEqual([429, 200])
})

test('an OIDC token needs the issuer’s signature, the audience, its time and a role', async () => {
  const provider = new OAuth2Issuer()
  const stranger = new OAuth2Issuer()
  const key = await provider.keys.generate('ES256')
  await stranger.keys.generate('ES256', { kid: key.kid })
  // The server has a process of its own, since Express does not load under the export conditions of the tests.
  const server = fork(new URL('oidc-provider.mjs', import.meta.url), [JSON.stringify(key)], { execArgv: [] })
  onTestFinished(() => void server.kill())
  const [issuer] = await once(server, 'message')
  provider.url = stranger.url = issuer
  const oidc = { issuer, audience: 'dwcp', rolesClaim: 'realm.roles' }
  await using gateway = await serveApi(a, { oidc })
  const sign = (claims: object, signer = provider): Promise<string> =>
    signer.buildToken({
      scopesOrTransform: (_, payload) =>
        void Object.assign(payload, { sub: 'ann', aud: 'dwcp', realm: { roles: ['dwcp:viewer'] } }, claims),
    })
  const ask = async (token: string, name = 'status'): Promise<number> => (await post(`${gateway.url}/v1/${name}`, token)).status
  const good = await sign({})
  expect([await ask(good), await ask(good, 'token.list'), await ask(tokens.viewer)]).toEqual([200, 403, 200])
  const unsigned = `${Buffer.from('{"alg":"none"}').toString('base64url')}.${good.split('.')[1]}.`
  const refused = [sign({ aud: 'x' }), sign({ iss: `${issuer}/x` }), sign({ exp: 1 }), sign({ exp: undefined }), sign({}, stranger)]
  for (const token of [...(await Promise.all(refused)), unsigned, 'nonsense']) expect(await ask(token)).toBe(401)
  expect(await ask(await sign({ realm: { roles: ['admin'] } }))).toBe(403)
  const withRoles = (...roles: readonly string[]): Promise<unknown> =>
    createApiClient(gateway.url, { token: () => sign({ realm: { roles } }) }).call('status', {})
  await fails(withRoles('dwcp:shop:viewer', 'dwcp:shop:admin', 'dwcp:bank:nobody'), 'ERR_GATEWAY_FORBIDDEN', 'the tenant shop')
  await fails(withRoles('dwcp:shop:viewer', 'dwcp:bank:admin'), 'ERR_GATEWAY_FORBIDDEN', 'is not declared')
  const admin = createApiClient(gateway.url, { token: () => sign({ realm: { roles: ['dwcp:admin', 'dwcp:viewer'] } }) })
  expect(await admin.call('token.create', { name: 'of-ann', role: 'viewer' })).toMatchObject({ createdBy: 'oidc:ann' })
  await using misled = await serveApi(a, { oidc: { ...oidc, issuer: `${issuer}/` } })
  await fails(createApiClient(misled.url, { token: good }).call('status', {}), 'ERR_GATEWAY_BUSY', 'does not describe this issuer')
  await expect(serveApi(a, { oidc: { ...oidc, issuer: 'http://login.test' } })).rejects.toThrow('needs a URL with https')
})

test('beyond loopback, neither the server nor the client does without TLS', async () => {
  await fails(serveApi(a, { listen: { host: '0.0.0.0' } }), 'ERR_GATEWAY_LISTEN', 'needs a certificate')
  expect(() => createApiClient('http://node.test', { token: 'x' })).toThrow('without TLS')
  const words = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=a -addext subjectAltName=IP:127.0.0.1'
  const pem = execFileSync('openssl', words.split(' '), { encoding: 'utf8', stdio: 'pipe' })
  await using secure = await serveApi(a, { tls: { cert: pem, key: pem }, pages })
  const [response] = await once(get(`${secure.url}/healthz`, { ca: pem, agent: false }), 'response')
  expect(response.resume().statusCode).toBe(200)
  await fails(as('viewer', secure).call('status', {}), 'ERR_GATEWAY_UNREACHABLE', 'self-signed')
  await fails(createApiClient(api.url.replace('http', 'https')).call('status', {}), 'ERR_GATEWAY_UNREACHABLE', 'speaks no TLS')
})

test('health needs no token, and metrics need one unless they are made public on a private port', async () => {
  await using proxied = await serveApi(a, { pages, hosts: ['api.test'], publicMetrics: true })
  await using exposed = await serveApi(a, { pages, publicMetrics: true })
  const ask = (url: string): Promise<unknown> => Promise.all(['healthz', 'readyz', 'metrics'].map((path) => statusOf(`${url}/${path}`)))
  expect([await ask(api.url), await ask(exposed.url), await ask(proxied.url)]).toEqual([
    [200, 200, 401],
    [200, 200, 200],
    [200, 200, 401],
  ])
  expect(await (await fetch(`${api.url}/metrics`)).text()).toContain('--public-metrics')
  expect(await statusOf(`${proxied.url}/metrics`, bearer(tokens.viewer))).toBe(200)
  expect(await statusOf(`${api.url}/metrics`, { host: 'other.test' })).toBe(403)
})

test('options of the wrong type are refused', async () => {
  for (const options of [null, { listen: 80 }, { listen: { port: -1 } }, { tls: {} }, { hosts: 'a' }] as never[]) {
    await expect(serveApi(a, options)).rejects.toThrow('options')
    await expect(serveProgram(a, 'room', options)).rejects.toThrow('options')
  }
  expect(() => createApiClient('127.0.0.1:7480')).toThrow('is no URL')
})

test('a token that was made by a clock which was ahead does not last until then', async () => {
  await using later = await serveApi(pair.b, { clock: new ManualClock(Date.now() - 86_400_000) })
  const ask = async (token: string): Promise<unknown> => createApiClient(later.url, { token }).call('status', {})
  await expect(ask(await create('early', 'viewer', 60_000))).rejects.toThrow('so a clock was wrong')
  await expect(ask(tokens.viewer)).resolves.toBeDefined()
})

test('tokens are still checked when the group has lost its majority', async () => {
  await pair.b.close()
  expect(await as('viewer').call('status', {})).toMatchObject({ id: 'a' })
})
