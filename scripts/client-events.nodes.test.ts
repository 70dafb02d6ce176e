// The events, the waits and the locks of the typed client, over the API of a group that has tenants.
import { fork } from 'node:child_process'
import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type ConnectOptions, connect, type FleetClient, type FleetEvent } from '../packages/client/src/index.ts'
import { createHostingMemoryDriver } from '../packages/compliance/src/index.ts'
import { startControl } from '../packages/control/src/index.ts'
import { manage } from '../packages/dwcp/src/entries/manage.ts'
import { type DwcpNode, startNode } from '../packages/dwcp/src/index.ts'
import { createApiClient } from '../packages/gateway/src/client.ts'
import { addTokenOperations, serveApi } from '../packages/gateway/src/index.ts'
import { root } from './workspace.mjs'

const WAIT = { timeout: 30_000, interval: 20 }
const LONG = { timeout: 120_000 }
const SPEC = { kind: 'memory', pages: 1 }
const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const home = mkdtempSync(join(tmpdir(), 'dwcp-events-'))
const nodes: DwcpNode[] = []
const urls: string[] = []
let admin: FleetClient
let issuer: string

beforeAll(async () => {
  const key = { ...privateKey.export({ format: 'jwk' }), kid: 'k', alg: 'ES256' }
  const provider = fork(join(root, 'packages/gateway/test/oidc-provider.mjs'), [JSON.stringify(key)], { execArgv: [] })
  ;[issuer] = await once(provider, 'message')
  const common = { plaintext: true, mode: 'datacenter', group: { members: ['a', 'b', 'c'] } } as const
  for (const id of common.group.members)
    nodes.push(await startNode({ id, dataDirectory: join(home, id), join: nodes.map(({ address }) => address), ...common }))
  await Promise.all(nodes.map(({ kv }) => kv))
  const controls = nodes.map((node) => (addTokenOperations(node), startControl(node)))
  const apis = await Promise.all(nodes.map((node) => serveApi(node, { oidc: { issuer, audience: 'dwcp' } })))
  urls.push(...apis.map(({ url }) => url))
  admin = manage(nodeNamed('a'))
  await admin.call('spec.apply', { specs: ['shop', 'bank', 'farm'].map((name) => ({ kind: 'tenant', name }) as const) })
  for (const node of nodes) await vi.waitUntil(() => node.fleet.nodes().filter(({ free }) => free).length === 3, WAIT)
  return async () => {
    provider.kill()
    for (const parts of [apis, controls, nodes]) await Promise.all(parts.map((part) => part[Symbol.asyncDispose]()))
    rmSync(home, { recursive: true, force: true })
  }
}, 120_000)

const nodeNamed = (id: string): DwcpNode => nodes.find((node) => node.id === id) as DwcpNode

function tokenOf(roles: readonly string[], seconds = 600): string {
  const claims = { iss: issuer, aud: 'dwcp', sub: 'ann', roles, exp: Math.ceil(Date.now() / 1000) + seconds }
  const text = [{ alg: 'ES256', kid: 'k' }, claims].map((one) => Buffer.from(JSON.stringify(one)).toString('base64url')).join('.')
  return `${text}.${sign('sha256', Buffer.from(text), { key: privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
}

function open(roles: readonly string[], options: Partial<ConnectOptions> = {}) {
  const fleet = connect({ urls, token: () => tokenOf(roles), ...options })
  onTestFinished(() => fleet.close())
  return fleet
}

/** Sends each request to the next node, and ends each response after a while, as a load balancer does. */
function balancer(limitMs: number): NonNullable<ConnectOptions['fetch']> {
  let turn = 0
  return (url, init) =>
    fetch(urls[turn++ % urls.length] + new URL(url).pathname, {
      ...init,
      signal: AbortSignal.any([init.signal as AbortSignal, AbortSignal.timeout(limitMs)]),
    })
}

/** Collects the events of a fleet from its state on. */
async function eventsOf(fleet: FleetClient): Promise<FleetEvent[]> {
  const events: FleetEvent[] = []
  void (async () => {
    for await (const event of fleet.events()) events.push(event)
  })().catch((error) => error.code === 'ERR_CLIENT_CLOSED' || events.push({ kind: 'gap', error }))
  expect(await vi.waitUntil(() => events[0], WAIT)).toEqual(expect.objectContaining({ kind: 'state' }))
  return events
}

/** What has happened to the workloads, without the statuses that last only a moment. */
const storyOf = (events: readonly FleetEvent[]): readonly string[] =>
  events.flatMap((event) => {
    if (event.kind === 'status-changed') return event.status === 'stopped' ? `stopped ${event.workload}` : []
    if (event.kind === 'gap' || event.kind === 'state') return event.kind
    return 'workload' in event && !['move-progress', 'workload-updated'].includes(event.kind) ? `${event.kind} ${event.workload}` : []
  })

describe('events', LONG, () => {
  test('one change among 500 workloads sends at most 2 KB, and so does the record of one', async () => {
    await using node = await startNode({
      id: 'many',
      dataDirectory: join(home, 'many'),
      plaintext: true,
      capacity: { cpuMilli: 1e7, memoryBytes: 2 ** 42 },
      group: { members: ['many'] },
      drivers: [createHostingMemoryDriver()],
    })
    addTokenOperations(node)
    await node.kv
    await using api = await serveApi(node)
    for (let at = 0; at < 500; at += 50) await Promise.all(Array.from({ length: 50 }, (_, n) => node.run(SPEC, { id: `w${at + n}` })))
    let bytes = 0
    const counting: ConnectOptions['fetch'] = async (url, init) => {
      const response = await fetch(url, init)
      const count = new TransformStream({ transform: (chunk, next) => next.enqueue(((bytes += chunk.length), chunk)) })
      return new Response(response.body?.pipeThrough(count), response)
    }
    const { token } = await manage(node).call('token.create', { name: 'viewer', role: 'viewer' })
    const fleet = open([], { urls: api.url, token, fetch: counting })
    const events = await eventsOf(fleet)
    expect([events[0], bytes > 50_000]).toEqual([expect.objectContaining({ workloads: expect.objectContaining({ length: 500 }) }), true])
    const bytesOf = async (work: () => Promise<unknown>): Promise<number> => {
      const before = bytes
      await work()
      await sleep(1500)
      return bytes - before
    }
    const told = (story: string) => expect.poll(() => storyOf(events), WAIT).toContain(story)
    expect(await bytesOf(() => node.run(SPEC, { id: 'more' }).then(() => told('workload-added more')))).toBeLessThanOrEqual(2000)
    expect(await bytesOf(() => node.end('w7').then(() => told('workload-removed w7')))).toBeLessThanOrEqual(2000)
    expect(await bytesOf(() => fleet.workloads.get('w8').info())).toBeLessThanOrEqual(2000)
    expect(await bytesOf(() => fleet.workloads.get('w8').waitFor('running'))).toBeLessThanOrEqual(2000)
    expect((await fleet.call('fleet')).workloads).toHaveLength(500)

    // Each view asks once for the relayed links.
    await fleet.close()
    const views = vi.spyOn(node.fleet, 'relayed')
    const watchers = await Promise.all(Array.from({ length: 20 }, () => eventsOf(open([], { urls: api.url, token }))))
    views.mockClear()
    await node.run(SPEC, { id: 'last' })
    for (const seen of watchers) await expect.poll(() => storyOf(seen), WAIT).toContain('workload-added last')
    expect(views.mock.calls.length).toBeLessThan(watchers.length / 2)
  })

  test('a watch that is cut every second, and whose tokens expire, tells each change once and no gap', async () => {
    const token = (): string => tokenOf(['dwcp:viewer'], 1)
    const events = await eventsOf(open([], { urls: urls.slice(0, 1), token, fetch: balancer(1000) }))
    const story = ['state']
    const told = (line: string) => (story.push(line), expect.poll(() => storyOf(events), WAIT).toEqual(story))
    const program = await admin.programs.create({ name: 'cut', program: 'kv', durable: true, on: 'b' })
    await told('workload-added cut')
    await program.waitFor('running')
    await program.migrate('c', { exceedDowntime: true })
    await told('moved cut')
    await program.stop()
    await told('stopped cut')
    const { uid } = await program.info()
    await program.end()
    await told('workload-removed cut')
    expect(events.find(({ kind }) => kind === 'workload-removed')).toMatchObject({ info: { id: 'cut', uid, node: 'c' } })
    await sleep(3000)
    expect(storyOf(events)).toEqual(story)
  })

  test('a node whose news are older gives no event, and its later news are told', async () => {
    for (const name of ['ends', 'moves']) await admin.programs.create({ name, program: 'kv', on: 'b' })
    const pauses = await admin.programs.create({ name: 'pauses', program: 'kv', durable: true, on: 'c' })
    await pauses.waitFor('running')
    // This watch is read only later, so it tells all that follows once more.
    const headers = { authorization: `Bearer ${tokenOf(['dwcp:viewer'])}`, accept: 'text/event-stream' }
    const late = await fetch(`${urls[1]}/v1/fleet.changes`, { method: 'POST', headers })
    const cut = new AbortController()
    let heard = ''
    const slowly = new TransformStream({
      async transform(chunk, next) {
        for (const event of Buffer.from(chunk)
          .toString()
          .split(/(?<=\n\n)/)) {
          next.enqueue(Buffer.from(event))
          heard += event
          await sleep(200)
        }
      },
    })
    const resuming: ConnectOptions['fetch'] = async (url, init) => {
      if (!url.endsWith('fleet.changes')) return fetch(url, init)
      if (cut.signal.aborted) return new Response(late.body?.pipeThrough(slowly), late)
      return fetch(url, { ...init, signal: AbortSignal.any([init.signal as AbortSignal, cut.signal]) })
    }
    const events = await eventsOf(open(['dwcp:viewer'], { fetch: resuming }))
    await pauses.stop()
    await expect.poll(() => storyOf(events), WAIT).toContain('stopped pauses')
    await admin.workloads.get('ends').end()
    await admin.programs.create({ name: 'begins', program: 'kv', on: 'a' })
    await admin.workloads.get('moves').migrate('c', { exceedDowntime: true })
    await pauses.start()
    const story = ['state', 'stopped pauses', 'workload-removed ends', 'workload-added begins', 'moved moves']
    await expect.poll(() => storyOf(events).toSorted(), WAIT).toEqual(story.toSorted())
    await sleep(3000)
    const { length } = events
    cut.abort(new Error('the proxy has ended it'))
    await admin.programs.create({ name: 'later', program: 'kv', on: 'a' })
    await expect.poll(() => heard, WAIT).toContain('"later"')
    await expect.poll(() => storyOf(events.slice(length)), WAIT).toEqual(['workload-added later'])
    expect(events.slice(length).filter((event) => 'workload' in event && event.workload !== 'later')).toEqual([])
  })

  test('a reader that is busy learns that a name has passed to another workload', async () => {
    const create = (name: string, on: string) => admin.programs.create({ name, program: 'kv', durable: true, on })
    const places = Object.entries({ same: 'a', other: 'b' })
    for (const [name] of places) await (await create(name, 'a')).waitFor('running')
    const fleet = open(['dwcp:viewer'])
    const reader = fleet.events()[Symbol.asyncIterator]()
    await reader.next()
    for (const [name, on] of places) {
      await admin.workloads.get(name).end()
      await create(name, on)
      await fleet.workloads.get(name).waitFor('running')
    }
    const events: FleetEvent[] = []
    while (storyOf(events).length < 4) events.push((await reader.next()).value)
    expect(storyOf(events)).toEqual(['workload-removed other', 'workload-added other', 'workload-removed same', 'workload-added same'])
  })

  test('what the group has recorded is not ended, although its owner has said nothing of it', async () => {
    await nodeNamed('b').ownership.create('unheard')
    await using fleet = manage(nodeNamed('c'))
    await expect(fleet.workloads.get('unheard').waitFor('ended', { timeoutMs: 2000 })).rejects.toMatchObject({ code: 'ERR_CLIENT_TIMEOUT' })
    expect(await fleet.workloads.list()).toContainEqual(expect.objectContaining({ id: 'unheard', node: 'b' }))
  })

  test('a tenant gets its own workloads, and nothing of others', async () => {
    const declare = (name: string) => admin.call('spec.apply', { specs: [{ kind: 'workload', name, program: 'kv', durable: true }] })
    for (const name of ['bank/safe', 'farm/barn']) await declare(name).then(() => admin.workloads.get(name).waitFor('running'))
    let wire = ''
    const tapping: ConnectOptions['fetch'] = async (url, init) => {
      const response = await fetch(url, init)
      const tap = new TransformStream({ transform: (chunk, next) => next.enqueue(((wire += Buffer.from(chunk)), chunk)) })
      return new Response(response.body?.pipeThrough(tap), response)
    }
    const shop = open(['dwcp:shop:deployer'], { fetch: tapping })
    const events = await eventsOf(shop)
    expect(events[0]).toEqual({ kind: 'state', nodes: [], workloads: [], problems: [] })
    await Promise.all([declare('shop/cart'), declare('bank/loans')])
    const cart = shop.programs.get('shop/cart')
    await cart.waitFor('running')
    await Promise.all([cart.stop(), admin.workloads.get('bank/safe').stop()])
    expect(await cart.status()).toBe('stopped')
    await expect.poll(() => storyOf(events), WAIT).toEqual(['state', 'workload-added shop/cart', 'stopped shop/cart'])
    expect((await shop.workloads.list()).map(({ id }) => id)).toEqual(['shop/cart'])
    expect(await shop.workloads.get('bank/safe').waitFor('ended')).toBe('ended')
    await expect(shop.workloads.get('bank/safe').info()).rejects.toMatchObject({ details: { reason: 'missing' } })
    await expect(shop.nodes.get('a').info()).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_NODE' })
    expect(wire).not.toMatch(/bank|farm|capacity|reason/)

    const both = await eventsOf(open(['dwcp:shop:viewer', 'dwcp:farm:viewer'], { urls: urls.slice(0, 1), fetch: balancer(1000) }))
    await sleep(2500)
    expect(both).toMatchObject([{ kind: 'state', workloads: [{ id: 'farm/barn' }, { id: 'shop/cart' }] }])
  })
})

describe('locks', LONG, () => {
  const TTL = { ttlMs: 3000 }
  const ADMIN = ['dwcp:admin']

  /** A client whose requests can be made to vanish, as those of a host that is cut off. */
  function unplugged(): { fleet: FleetClient; unplug(): void } {
    let isUnplugged = false
    const fleet = open(ADMIN, { fetch: (url, init) => (isUnplugged ? new Promise(() => undefined) : fetch(url, init)) })
    return { fleet, unplug: () => void (isUnplugged = true) }
  }

  test('a tenant keeps its lock behind a balancer, and the next holders get it in turn with higher tokens', async () => {
    const shop = () => open([], { urls: urls.slice(0, 1), token: () => tokenOf(['dwcp:shop:admin'], 1), fetch: balancer(700) })
    const first = await shop().lock('shop/lead', TTL)
    const tokens = [first.token]
    const take = (lock: { token: number; release(): Promise<void> }) => (tokens.push(lock.token), lock.release())
    const others = [shop().lock('shop/lead', TTL).then(take), (await nodeNamed('b').kv).lock('shop/lead').then(take)]
    await sleep(2 * TTL.ttlMs)
    expect([first.signal.aborted, tokens.length]).toEqual([false, 1])
    await Promise.all([first.release(), ...others])
    expect([first.signal.aborted, new Set(tokens).size, tokens]).toEqual([true, 3, tokens.toSorted((one, other) => one - other)])
    await expect(shop().lock('bank/lead')).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  })

  test('a holder that is cut off learns of its loss before the next one has the lock', async () => {
    const { fleet, unplug } = unplugged()
    const first = await fleet.lock('cut', TTL)
    unplug()
    await using second = await open(ADMIN).lock('cut', TTL)
    expect([first.signal.reason?.code, second.token > first.token]).toEqual(['ERR_KV_LEASE_LOST', true])
  })

  test('a holder whose node falls silent keeps its lock through the next URL', async () => {
    let silent = 'none'
    const fleet = open(ADMIN, { fetch: (url, init) => (url.startsWith(silent) ? new Promise(() => undefined) : fetch(url, init)) })
    await using lock = await fleet.lock('silent', { ttlMs: 5000 })
    silent = `${urls[0]}/`
    await sleep(6000)
    expect(lock.signal.aborted).toBe(false)
  })

  test('kv.lock ends with its caller too, and refuses one that would not hear of the lock', async () => {
    const { fleet, unplug } = unplugged()
    const held = Promise.withResolvers()
    const lost = fleet.call('kv.lock', { name: 'raw', ...TTL }, { onEvent: held.resolve }).catch((error) => error)
    await held.promise
    unplug()
    await using _second = await admin.lock('raw')
    expect(await Promise.race([lost, Promise.resolve('held')])).toMatchObject({ code: 'ERR_KV_LEASE_LOST' })
    // @ts-expect-error awaiting it as if it acquired
    await expect(admin.call('kv.lock', { name: 'raw' })).rejects.toMatchObject({ code: 'ERR_CORE_OPERATION' })
    const api = createApiClient(String(urls[0]), { token: tokenOf(ADMIN) })
    await expect(api.call('kv.lock', { name: 'raw' })).rejects.toMatchObject({ code: 'ERR_CORE_OPERATION' })
  })

  test('a wait that is given up leaves the queue, and a key that is deleted ends its lock', async () => {
    const fleet = open(ADMIN)
    const lock = await fleet.lock('deleted', { ttlMs: 600_000 })
    await expect(fleet.lock('deleted', { ttlMs: 600_000, signal: AbortSignal.timeout(1000) })).rejects.toMatchObject({
      name: 'TimeoutError',
    })
    await expect.poll(async () => (await admin.call('kv.range', { prefix: 'lock/deleted/' })).entries.length, WAIT).toBe(1)
    await admin.call('kv.delete', { prefix: 'lock/deleted/' })
    await expect.poll(() => lock.signal.reason?.code, { timeout: 5000 }).toBe('ERR_KV_LEASE_LOST')
  })

  test.each(['revoked', 'closed'])('a plain request for kv.lock fails when its token or its API is %s', async (how) => {
    await using api = await serveApi(nodeNamed('a'))
    const { token } = await admin.call('token.create', { name: how, role: 'admin' })
    const headers = { authorization: `Bearer ${token}`, accept: 'text/event-stream' }
    const response = await fetch(`${api.url}/v1/kv.lock`, { method: 'POST', headers, body: JSON.stringify({ name: how }) })
    const [text] = await Promise.all([response.text(), how === 'closed' ? api.close() : admin.call('token.revoke', { name: how })])
    expect([text.includes('event: error'), text.includes('event: result')]).toEqual([true, false])
  })
})
