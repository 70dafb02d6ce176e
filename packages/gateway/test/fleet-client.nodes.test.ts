import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, type FleetClient, type FleetEvent } from '@dwcp/client'
import { type DwcpNode, defineOperation, type Role, startNode } from '@dwcp/core'
import { manage } from '@dwcp/core/manage'
import { loadWorkload } from '@dwcp/core/samples'
import * as v from 'valibot'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { addTokenOperations, type Gateway, serveApi } from '../src/index.ts'
import { WAIT } from './harness.ts'

const home = mkdtempSync(join(tmpdir(), 'dwcp-client-'))
const nodes: DwcpNode[] = []
let a: DwcpNode
let api: Gateway
let token: string
let module: Uint8Array

const tokenFor = async (name: string, role: Role): Promise<string> => (await manage(a).call('token.create', { name, role })).token
const fails = (call: Promise<unknown>, code: string, message = ''): Promise<void> =>
  expect(call).rejects.toMatchObject({ code, message: expect.stringContaining(message) })

beforeAll(async () => {
  const common = { plaintext: true, mode: 'datacenter', control: true, group: { members: ['a', 'b', 'c'] } } as const
  for (const id of common.group.members)
    nodes.push(await startNode({ id, dataDirectory: join(home, id), join: nodes.map(({ address }) => address), ...common }))
  await Promise.all(nodes.map(({ kv }) => kv))
  a = nodes[0] as DwcpNode
  addTokenOperations(a)
  api = await serveApi(a)
  token = await tokenFor('admin', 'admin')
  module = await loadWorkload('kv')
  for (const node of nodes) await vi.waitUntil(() => node.fleet.nodes().filter(({ state }) => state === 'alive').length === 3, WAIT)
})
afterAll(async () => {
  await api.close()
  await Promise.all(nodes.map((node) => node.close()))
  await rm(home, { recursive: true, force: true })
})

/** Collects the events of a fleet from its state on. */
async function eventsOf(fleet: FleetClient): Promise<readonly FleetEvent[]> {
  const events: FleetEvent[] = []
  const read = async (): Promise<void> => {
    for await (const event of fleet.events()) events.push(event)
  }
  const ended = read().catch((error: unknown) => error)
  onTestFinished(async () => {
    await fleet.close()
    expect(await ended).toMatchObject({ code: 'ERR_CLIENT_CLOSED' })
  })
  await expect.poll(() => events[0]?.kind, WAIT).toBe('state')
  return events
}

/** Adds an operation that waits until it is cancelled. */
function addWaiting(): { begun: number; cancelled: number } {
  const counts = { begun: 0, cancelled: 0 }
  const added = a.operations.add({
    wait: defineOperation({
      summary: '',
      right: 'deploy',
      role: 'deployer',
      args: v.object({}),
      result: v.null(),
      async handle(_args, { send, signal }) {
        counts.begun++
        const aborted = once(signal, 'abort')
        await Promise.all([send({}).catch(() => undefined), aborted])
        counts.cancelled++
        throw signal.reason
      },
    }),
  })
  onTestFinished(() => added[Symbol.dispose]())
  return counts
}
const wait = (fleet: FleetClient, options?: object): Promise<unknown> => fleet.call('wait' as 'whoami', {}, options)

describe.each([
  ['node', () => manage(a)],
  ['socket', () => manage({ dir: join(home, 'a') })],
  ['http', () => connect({ urls: api.url, token })],
])('over %s', (name, open) => {
  test('a move and a drain between other nodes tell their progress, and the events tell what has changed', async () => {
    const fleet = open()
    const events = await eventsOf(fleet)
    const program = await fleet.programs.create({ name, module, on: 'b' })
    expect(await program.waitFor(['running', 'failed'])).toBe('running')
    await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'workload-added', workload: name, node: 'b' }))
    const phases: string[] = []
    expect(await program.migrate('c', { onProgress: ({ phase }) => phases.push(phase) })).toMatchObject({ from: 'b', to: 'c' })
    expect(phases).toEqual(expect.arrayContaining(['preparing', 'stopped']))
    await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'moved', workload: name, from: 'b', to: 'c' }))

    await expect(program.migrate('c')).rejects.toMatchObject({ code: 'ERR_CORE_ADDRESS', details: { reason: 'already-there' } })

    const c = fleet.nodes.get('c')
    const totals: number[] = []
    expect(await c.drain({ onProgress: ({ total }) => totals.push(total) })).toMatchObject({ moved: [{ workload: name }], stayed: [] })
    expect(totals).toContain(1)
    await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'drain-progress', node: 'c', left: [] }))
    expect([(await c.info()).isDraining, await c.workloads()]).toEqual([true, []])
    await c.undrain()
    await expect
      .poll(() => events, WAIT)
      .toContainEqual(expect.objectContaining({ kind: 'node-changed', node: 'c', state: 'alive', isDraining: false }))

    await program.end()
    await program.waitFor('ended')
    await fails(program.status(), 'ERR_CORE_UNKNOWN_WORKLOAD')
    await expect.poll(() => events.filter(({ kind }) => kind === 'workload-removed').length, WAIT).toBe(1)
  })

  test('a mistake has the same code, and nothing is done', async () => {
    await using fleet = open()
    const db = fleet.workloads.get('db')
    await fails(fleet.programs.create({ name: 'db', module, colour: 'red' } as never), 'ERR_CORE_OPERATION', '"colour"')
    await fails(fleet.programs.create({ name: 'db', module, durable: { replica: 1 } } as never), 'ERR_CORE_OPERATION', '"replicas"')
    await fails(db.migrate('b', { onProgres: () => 0 } as never), 'ERR_CORE_OPERATION', '"onProgres"')
    await fails(db.end({ workload: 'other' } as never), 'ERR_CORE_OPERATION', '"workload"')
    await fails(db.waitFor('runing' as never), 'ERR_CORE_OPERATION', 'running')
    await fails(db.waitFor('running', { timeout: 5 } as never), 'ERR_CORE_OPERATION', '"timeout"')
    await fails(fleet.call('fleet', {}, { singal: undefined } as never), 'ERR_CORE_OPERATION', '"signal"')
    await fails(fleet.call('fleet', {}, { signal: 5 } as never), 'ERR_CORE_OPERATION', 'AbortSignal')
    await fails(fleet.machines.create({ name: 'db', durable: { replica: 1 } } as never), 'ERR_CORE_OPERATION', 'replica')
    await fails(fleet.machines.create({ name: 'db', cloudInit: { colour: '' } } as never), 'ERR_CORE_OPERATION', 'colour')
    await fails(fleet.call('fleeet' as 'fleet'), 'ERR_CORE_OPERATION', 'fleeet')
    await fails(fleet.call('run', { program: 'kv', demand: { gpus: 1 } as object }), 'ERR_CORE_OPERATION', 'gpus')
    await fails(fleet.nodes.get('z').drain(), 'ERR_CORE_UNKNOWN_NODE')
    await fails(db.migrate('b'), 'ERR_CORE_UNKNOWN_WORKLOAD')
    await fails(db.waitFor('running', { timeoutMs: 20 }), 'ERR_CLIENT_TIMEOUT')
    expect((await fleet.workloads.list()).map(({ id }) => id)).not.toContain('db')
  })

  test('a signal, a listener that fails and closing each cancel an operation, of which many may run', async () => {
    const counts = addWaiting()
    const fleet = open()
    const reason = new Error('enough')
    const abort = new AbortController()
    await expect(wait(fleet, { signal: abort.signal, onEvent: () => abort.abort(reason) })).rejects.toBe(reason)
    await expect(wait(fleet, { onEvent: () => Promise.reject(reason) })).rejects.toBe(reason)
    const warn = vi.spyOn(process, 'emitWarning')
    onTestFinished(() => warn.mockRestore())
    const { signal } = new AbortController()
    const many = Array.from({ length: 20 }, () => fails(wait(fleet, { signal }), 'ERR_CLIENT_CLOSED'))
    await expect.poll(() => counts.begun, WAIT).toBe(22)
    await Promise.all([fleet.close(), ...many])
    await expect.poll(() => counts.cancelled, WAIT).toBe(22)
    expect(warn).not.toHaveBeenCalled()
  })

  test('the class of a link is read and overridden', async () => {
    await using fleet = open()
    await fleet.call('link-mode', { peer: 'b', mode: 'internet' })
    expect((await fleet.nodes.get('b').info()).mode).toBe('internet')
    await fleet.call('link-mode', { peer: 'b', mode: 'datacenter' })
    expect((await fleet.call('status')).links).toContainEqual(expect.objectContaining({ peer: 'b', mode: 'datacenter', forced: true }))
    await fails(fleet.call('link-mode', { peer: 'z', mode: 'auto' }), 'ERR_CORE_UNKNOWN_NODE')
  })
})

test('closing also ends the calls to workloads', async () => {
  const fleet = connect({ urls: await serve(() => undefined) })
  const calls = [fleet.request('w', Uint8Array.of()), fleet.invoke('w', 'm'), fleet.follow('w', 'f')[Symbol.asyncIterator]().next()]
  await Promise.all([...calls.map((call) => fails(call, 'ERR_CLIENT_CLOSED')), fleet.close()])
})

test('a token keeps its rights, and outside a group no node drains another', async () => {
  await using deployer = connect({ urls: api.url, token: await tokenFor('deployer', 'deployer') })
  await fails(deployer.nodes.get('b').drain(), 'ERR_CORE_DENIED')
  await fails(connect({ urls: api.url, token }).call('kv.backup', { file: join(home, 'backup') }), 'ERR_CORE_DENIED')
  await fails(connect({ urls: api.url }).events()[Symbol.asyncIterator]().next(), 'ERR_GATEWAY_TOKEN')
  await using x = await startNode({ id: 'x', dataDirectory: join(home, 'x'), plaintext: true })
  await using y = await startNode({ id: 'y', dataDirectory: join(home, 'y'), plaintext: true, join: [x.address] })
  await expect.poll(() => x.fleet.supports('y', 'jobs'), WAIT).toBe(true)
  await fails(manage(x).nodes.get('y').drain(), 'ERR_CORE_DENIED', 'y itself')
  await manage(y).nodes.get('y').drain()
  await fails(manage({ dir: join(home, 'x') }).call('undrain'), 'ERR_CLIENT_UNREACHABLE')
})

test('all waits share one call, and a new one sees the order before it', async () => {
  let open = 0
  const counting = (url: string, init: RequestInit): Promise<Response> => {
    if (url.endsWith('fleet.changes')) init.signal?.addEventListener('abort', (open++, () => open--))
    return fetch(url, init)
  }
  await using fleet = connect({ urls: api.url, token, fetch: counting })
  const waits = Array.from({ length: 20 }, () => fleet.programs.get('awaited').waitFor('stopped'))
  const program = await fleet.programs.create({ name: 'awaited', module, durable: true })
  await program.waitFor('running')
  expect(open).toBe(1)
  expect(await fleet.programs.create({ name: 'awaited', module, durable: true })).toMatchObject({ isNew: false })
  await program.stop()
  expect(await program.waitFor(['running', 'stopped'])).toBe('stopped')
  await Promise.all(waits)
  await expect.poll(() => open, WAIT).toBe(0)
  await fails(program.end({ onProgress: () => undefined } as never), 'ERR_CORE_OPERATION', 'tells no progress')
  await program.end()
})

test('a wait ends when its token is revoked, before the next beat of its stream', async () => {
  await using viewer = connect({ urls: api.url, token: await tokenFor('viewer', 'viewer') })
  const waiting = fails(viewer.workloads.get('never').waitFor('running', { timeoutMs: 9000 }), 'ERR_GATEWAY_TOKEN')
  await viewer.workloads.get('never').waitFor('ended')
  await Promise.all([manage(a).call('token.revoke', { name: 'viewer' }), waiting])
})

test('the burial of a node that runs has one code on each way', async () => {
  for (const fleet of [manage(a), manage({ dir: join(home, 'a') }), connect({ urls: api.url, token })])
    await fails(fleet.call('group.bury', { node: 'b' }), 'ERR_CORE_NODE_RUNNING')
})

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('reads and orders go past URLs that are broken or silent, and no order is sent to those', async () => {
  const asked: unknown[] = []
  const broken = await serve(({ url, socket }) => void (asked.push(url) && socket.destroy()))
  const proxy = await serve(({ url }, response) => void (asked.push(url) && response.writeHead(502).end()))
  const urls = [broken, proxy, api.url]
  expect(await connect({ urls, token }).call('whoami')).toMatchObject({ role: 'admin' })
  expect(await connect({ urls, token }).call('kv.put', { key: 'k' })).toHaveProperty('revision')
  expect(asked).toEqual(['/v1/strict/whoami', '/v1/strict/whoami', '/v1/whoami', '/v1/whoami'])
  await fails(connect({ urls: await serve(() => undefined), token, timeoutMs: 20 }).call('undrain'), 'ERR_CLIENT_UNREACHABLE', 'for 20 ms')
})

test('an order whose answer is lost is not repeated, and its outcome is unknown', async () => {
  const losing: typeof fetch = async (url, init) => {
    const response = await fetch(url, init)
    if (url === `${api.url}/v1/whoami`) return response
    await response.text()
    throw new TypeError('fetch failed')
  }
  await fails(connect({ urls: [api.url, api.url], token, fetch: losing }).call('kv.put', { key: 'once' }), 'ERR_CLIENT_OUTCOME_UNKNOWN')
  expect((await manage(a).call('kv.range', { key: 'once' })).entries).toMatchObject([{ version: 1 }])
})

test('when a gateway closes, its orders have an unknown outcome, and the events go on at the next', async () => {
  const counts = addWaiting()
  const first = await serveApi(a)
  const fleet = connect({ urls: [first.url, api.url], token })
  const events = await eventsOf(fleet)
  const order = fails(wait(fleet), 'ERR_CLIENT_OUTCOME_UNKNOWN')
  await expect.poll(() => counts.begun, WAIT).toBe(1)
  await Promise.all([first.close(), order])
  const later = await fleet.programs.create({ name: 'later', module })
  await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'workload-added', workload: 'later' }))
  expect(events.map(({ kind }) => kind).filter((kind) => /^(state|gap)$/.test(kind))).toEqual(['state'])
  await later.end()
  expect(counts.begun).toBe(1)
})

test('while no node answers there is a gap, which a wait outlasts, and after it a new state', async () => {
  const first = await serveApi(a)
  let origin = first.url
  const fleet = connect({ urls: first.url, token, fetch: (url, init) => fetch(origin + new URL(url).pathname, init) })
  const events = await eventsOf(fleet)
  const waiting = fleet.workloads.get('meanwhile').waitFor('running')
  await first.close()
  await expect.poll(() => events.at(-1)?.kind, WAIT).toBe('gap')
  await manage(a).programs.create({ name: 'meanwhile', module })
  origin = api.url
  expect(await waiting).toBe('running')
  await expect
    .poll(() => events.map(({ kind }) => kind).filter((kind) => /^(state|gap)$/.test(kind)), WAIT)
    .toEqual(['state', 'gap', 'state'])
  await fails(fleet.invoke('w', 'm', [], { idempotencyKey: 'заказ' }), 'ERR_CORE_OPERATION', 'Latin-1')
})

test('a durable program stays the same handle through a move, a stop and a failover', async () => {
  const fleet = manage(a)
  const program = await fleet.programs.create({ name: 'ledger', module, on: 'b', durable: { replicas: 2, takeOverMs: 2_000 } })
  await program.waitFor('running')
  const events = await eventsOf(fleet)
  await program.migrate('c')
  await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'moved', workload: 'ledger', from: 'b', to: 'c' }))
  await program.stop()
  await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'status-changed', status: 'stopped' }))
  await program.start()
  await program.waitFor('running')
  await nodes.pop()?.close()
  await expect.poll(() => events, WAIT).toContainEqual(expect.objectContaining({ kind: 'failed-over', workload: 'ledger', from: 'c' }))
  expect(await program.waitFor(['running', 'degraded'])).toBeDefined()
})
