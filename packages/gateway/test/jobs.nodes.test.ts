import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectPrivately } from '@dwcp/base'
import { connect } from '@dwcp/client'
import { type DwcpNode, defineOperation, type Job, type OperationChange, startNode } from '@dwcp/core'
import { manage } from '@dwcp/core/manage'
import * as v from 'valibot'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { createApiClient } from '../src/client.ts'
import { addTokenOperations, type Gateway, serveApi } from '../src/index.ts'
import { WAIT } from './harness.ts'

const home = mkdtempSync(join(tmpdir(), 'dwcp-jobs-'))
const nodes: DwcpNode[] = []
let [a, b, c] = nodes as [DwcpNode, DwcpNode, DwcpNode]
let apis: Gateway[]
let token: string

beforeAll(async () => {
  const common = { plaintext: true, mode: 'datacenter', control: true, group: { members: ['a', 'b', 'c'] } } as const
  for (const id of common.group.members)
    nodes.push(await startNode({ id, dataDirectory: join(home, id), join: nodes.map(({ address }) => address), ...common }))
  await Promise.all(nodes.map(({ kv }) => kv))
  ;[a, b, c] = nodes as [DwcpNode, DwcpNode, DwcpNode]
  addTokenOperations(a)
  apis = await Promise.all(nodes.map((node) => serveApi(node)))
  ;({ token } = await manage(a).call('token.create', { name: 'admin', role: 'admin' }))
  for (const node of nodes) await vi.waitUntil(() => node.fleet.nodes().filter(({ state }) => state === 'alive').length === 3, WAIT)
})
afterAll(async () => {
  await Promise.all(apis.map((api) => api.close()))
  await Promise.all(nodes.map((node) => node.close()))
  await rm(home, { recursive: true, force: true })
})

/** Starts a program on b, whose moves to `gate:NODE` wait until the gate opens. */
async function gated(workload: string) {
  const gate = { ...Promise.withResolvers<void>(), begun: 0 }
  const target = b.addMigrationTarget({
    scheme: 'gate',
    description: 'a node behind a gate',
    async migrate(id, to, { signal }) {
      gate.begun++
      await Promise.race([gate.promise, once(signal as AbortSignal, 'abort')])
      return b.migrate(id, to, { signal: signal as AbortSignal, exceedDowntime: true })
    },
  })
  onTestFinished(() => target[Symbol.dispose]())
  await manage(b).programs.create({ name: workload, program: 'kv', on: 'b' })
  return gate
}

const jobsOf = (node: DwcpNode, workload: string) => manage(node).jobs.list({ workload })

test('a move whose responses are cut, each at another node, is carried out once and recorded once', async () => {
  const gate = await gated('cut')
  const changes: OperationChange[] = []
  for (const node of nodes) {
    const listening = node.operations.onChange((change) => changes.push(change))
    onTestFinished(() => listening[Symbol.dispose]())
  }
  let sent = 0
  const roundRobin = (url: string, init: RequestInit): Promise<Response> => {
    if (!url.endsWith('fleet-migrate')) return fetch(url, init)
    if (++sent === 5) gate.resolve()
    if (sent === 4) return Promise.resolve(new Response('', { status: 504 }))
    const signal = sent < 5 ? AbortSignal.timeout(400) : init.signal
    return fetch(`${apis[sent % 3]?.url}${new URL(url).pathname}`, { ...init, signal: signal ?? null })
  }
  await using fleet = connect({ urls: apis[0]?.url ?? '', token, fetch: roundRobin })
  expect(await fleet.workloads.get('cut').migrate('gate:c')).toMatchObject({ from: 'b', to: 'c' })
  expect(gate.begun).toBe(1)
  for (const node of nodes) expect(await jobsOf(node, 'cut')).toMatchObject([{ state: 'succeeded', node: 'b', user: 'token:admin' }])
  await expect.poll(() => changes.map(({ operation, error }) => [operation, error]), WAIT).toEqual([['fleet-migrate', undefined]])
})

test('a move outlives the token that has ordered it, also for the plain client, whose signal still cancels', async () => {
  const gate = await gated('late')
  let made = 0
  const brief = async (): Promise<string> => {
    if (++made === 2) gate.resolve()
    return (await manage(a).call('token.create', { name: 'brief', role: 'admin' })).token
  }
  const order = { workload: 'late', to: 'gate:c' }
  const cancel = new AbortController()
  const cancelled = createApiClient(apis[0]?.url ?? '', { token }).call('fleet-migrate', order, { signal: cancel.signal })
  await expect.poll(() => gate.begun, WAIT).toBe(1)
  cancel.abort(new Error('enough'))
  await expect(cancelled).rejects.toThrow('enough')
  const moved = createApiClient(apis[0]?.url ?? '', { token: brief }).call('fleet-migrate', order)
  await expect.poll(() => gate.begun, WAIT).toBe(2)
  await manage(a).call('token.revoke', { name: 'brief' })
  expect(await moved).toMatchObject({ to: 'c' })
  expect((await jobsOf(c, 'late')).map(({ state }) => state)).toEqual(['succeeded', 'cancelled'])
})

test('one key is one job at all nodes, at the same time and afterwards, and no other order may have it', async () => {
  await manage(a).programs.create({ name: 'keyed', program: 'kv', on: 'a' })
  const move = (node: DwcpNode, to = 'auto') => manage(node).workloads.get('keyed').migrate(to, { key: 'once', exceedDowntime: true })
  const [first, ...others] = await Promise.all(nodes.map((node) => move(node)))
  for (const report of [...others, ...(await Promise.all(nodes.map((node) => move(node))))]) expect(report).toEqual(first)
  expect(first).toMatchObject({ from: 'a', rounds: expect.any(Array), digest: expect.any(String) })
  await expect(move(c, 'a')).rejects.toMatchObject({ code: 'ERR_CORE_OPERATION', details: { reason: 'other-order' } })
  expect(await jobsOf(c, 'keyed')).toEqual([await manage(b).jobs.get({ key: 'once' }).info()])
  await using other = connect({ urls: apis[0]?.url ?? '', token })
  await expect(other.jobs.get({ key: 'once' }).info()).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_JOB' })
})

test.each([
  ['their own nodes', 0],
  ['other nodes', 1],
  ['one node', undefined],
])('of different orders that bring one key to %s at the same time, only one is carried out', async (where, shift) => {
  const names = nodes.map(({ id }) => `rival-${shift}-${id}`)
  for (const [at, { id }] of nodes.entries()) await manage(a).programs.create({ name: names[at] as string, program: 'kv', on: id })
  const move = (name: string, at: number) =>
    manage(nodes[shift === undefined ? 0 : (at + shift) % 3] as DwcpNode)
      .workloads.get(name)
      .migrate('auto', { key: where, exceedDowntime: true })
      .then(
        () => 'moved',
        ({ details }) => String(details.reason),
      )
  expect((await Promise.all(names.map(move))).toSorted()).toEqual(['moved', 'other-order', 'other-order'])
  expect(nodes.filter((node, at) => node.workload(names[at] as string) === undefined)).toHaveLength(1)
})

test('a job goes on when its caller hangs up, unless that calls as in 3.4.0, and another node awaits it', async () => {
  const gate = await gated('left')
  for (const [at, added] of [{}, { keepsJob: true }].entries()) {
    const socket = await connectPrivately(join(home, 'a'))
    socket.write(`${JSON.stringify({ id: 1, op: 'fleet-migrate', args: { workload: 'left', to: 'gate:c' }, ...added })}\n`)
    await expect.poll(() => gate.begun, WAIT).toBe(at + 1)
    await once(socket.end().resume(), 'close')
  }
  await expect.poll(async () => (await jobsOf(c, 'left')).map(({ state }) => state), WAIT).toEqual(['running', 'cancelled'])
  const [job] = await jobsOf(c, 'left')
  expect(job).toMatchObject({ kind: 'move', state: 'running', args: { to: 'gate:c' } })
  const ended = manage(c)
    .jobs.get(job?.id ?? '')
    .wait()
  gate.resolve()
  expect(await ended).toMatchObject({ state: 'succeeded', result: { to: 'c' } })
})

test('over HTTP, closing the connection cancels a job without a key, as in 3.4.0, and no job with one', async () => {
  const gate = await gated('plain')
  const states = async (): Promise<string[]> => (await jobsOf(c, 'plain')).map(({ state }) => state)
  async function orderAndLeave(accept: string, key?: string): Promise<void> {
    const leave = new AbortController()
    const begun = gate.begun
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json', accept }
    const body = JSON.stringify({ workload: 'plain', to: 'gate:c', key })
    const sent = fetch(`${apis[0]?.url}/v1/fleet-migrate`, { method: 'POST', headers, body, signal: leave.signal })
    const answered = Promise.allSettled([sent.then((response) => response.text())])
    await expect.poll(() => gate.begun, WAIT).toBe(begun + 1)
    leave.abort()
    await answered
  }
  await orderAndLeave('application/json')
  await orderAndLeave('text/event-stream')
  await expect.poll(states, WAIT).toEqual(['cancelled', 'cancelled'])
  await orderAndLeave('text/event-stream', 'stays')
  expect(await states()).toContain('running')
  gate.resolve()
  await expect.poll(states, WAIT).toEqual(['succeeded', 'cancelled', 'cancelled'])
})

test('a node of 3.4.0 that gets the repetition of a move does not make it look undone', async () => {
  await manage(b).programs.create({ name: 'mixed', program: 'kv', on: 'b' })
  const message = '"fleet-migrate" has no argument "key" in the version of this node. Nothing was done'
  const move = (to: string, olderAnswers: number): Promise<unknown> => {
    let sent = 0
    const through = async (url: string, init: RequestInit): Promise<Response> => {
      if (!url.endsWith('fleet-migrate')) return fetch(url, init)
      if (++sent === 1) return (await fetch(url, init)).text().then(() => new Response('', { status: 502 }))
      if (sent > olderAnswers + 1) return fetch(url, init)
      return Response.json({ error: { code: 'ERR_CORE_OPERATION', message, retryable: false } }, { status: 400 })
    }
    const fleet = connect({ urls: apis[0]?.url ?? '', token, fetch: through })
    return fleet.workloads.get('mixed').migrate(to, { exceedDowntime: true })
  }
  expect(await move('c', 8)).toMatchObject({ from: 'b', to: 'c' })
  await expect(move('b', Number.POSITIVE_INFINITY)).rejects.toMatchObject({
    code: 'ERR_CLIENT_OUTCOME_UNKNOWN',
    details: { key: expect.any(String) },
  })
}, 30_000)

test.each([
  ['node', () => manage(a)],
  ['socket', () => manage({ dir: join(home, 'a') })],
  ['http', () => connect({ urls: apis[0]?.url ?? '', token })],
])('over %s, a signal cancels a job, also before it has begun, and so does another client', async (name, open) => {
  const gate = await gated(name)
  await using fleet = open()
  const workload = fleet.workloads.get(name)
  const states = async (): Promise<string[]> => (await jobsOf(c, name)).map(({ state }) => state)
  for (const isEarly of [false, true]) {
    const cancel = new AbortController()
    const moved = workload.migrate('gate:c', { signal: cancel.signal })
    if (!isEarly) await expect.poll(() => gate.begun, WAIT).toBe(1)
    cancel.abort(new Error('enough'))
    await expect(moved).rejects.toThrow('enough')
  }
  await expect.poll(states, WAIT).toEqual(['cancelled', 'cancelled'])

  const moved = workload.migrate('gate:c').catch((error: unknown) => error)
  await expect.poll(states, WAIT).toContain('running')
  const [job] = await manage(c).jobs.list({ workload: name, state: 'running' })
  expect(
    await manage(c)
      .jobs.get(job?.id ?? '')
      .cancel(),
  ).toMatchObject({ state: 'cancelled' })
  expect(await moved).toMatchObject({ code: 'ERR_CORE_CANCELLED' })
  expect(b.workload(name)).toBeDefined()
})

test('a tenant has only the jobs of its workloads, and cancels only its own; a lower role cancels none', async () => {
  const job = { kind: 'snapshot' } as const
  const args = v.object({ workload: v.string() })
  const handle = async (_args: object, { signal }: { signal: AbortSignal }) =>
    once(signal, 'abort').then(() => Promise.reject(signal.reason))
  using _added = a.operations.add({
    hold: defineOperation({ summary: '', right: 'deploy', role: 'admin', tenants: 'confined', job, args, result: v.object({}), handle }),
  })
  const [shop, bank] = ['shop', 'bank'].map((tenant) => ({ role: 'admin', tenant, user: tenant }) as const)
  const list = async (caller: object): Promise<Job[]> => Object(await a.operations.call('jobs.list', { kind: 'snapshot' }, caller)).jobs
  const held = Promise.allSettled([shop, { user: 'root' }].map((caller) => a.operations.call('hold', { workload: 'shop/db' }, caller)))
  await expect(a.operations.call('hold', { workload: 'shop/db' }, bank)).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  await expect.poll(() => list(shop as object), WAIT).toHaveLength(2)
  expect(await list(bank as object)).toEqual([])
  const [own, foreign] = (await list(shop as object)).toSorted((one) => (one.user ? -1 : 1))
  expect([own?.user, foreign?.user]).toEqual(['shop', undefined])
  for (const name of ['jobs.get', 'jobs.wait', 'jobs.cancel'])
    await expect(b.operations.call(name, { id: own?.id }, bank)).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_JOB' })
  await expect(a.operations.call('jobs.cancel', { id: foreign?.id }, shop)).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  await expect(a.operations.call('jobs.cancel', { id: own?.id }, { role: 'deployer' })).rejects.toMatchObject({ code: 'ERR_CORE_DENIED' })
  expect(await b.operations.call('jobs.cancel', { id: own?.id }, shop)).toMatchObject({ state: 'cancelled' })
  expect(await b.operations.call('jobs.cancel', { id: foreign?.id })).toMatchObject({ state: 'cancelled' })
  await held
})

test('a drain that is undone ends as cancelled, and leaves its node open', async () => {
  for (const index of [1, 2, 3, 4, 5, 6]) await manage(a).programs.create({ name: `many${index}`, program: 'kv', on: 'a' })
  const node = manage(a).nodes.get('a')
  let undone: Promise<unknown> | undefined
  const drained = node.drain({ onProgress: () => void (undone ??= node.undrain()) })
  await expect(drained).rejects.toMatchObject({ code: 'ERR_CORE_CANCELLED', message: expect.stringContaining('undone') })
  await undone
  expect(await manage(c).jobs.list({ kind: 'drain' })).toMatchObject([{ node: 'a', state: 'cancelled' }])
  expect((await node.info()).isDraining).toBe(false)
  expect((await node.workloads()).length).toBeGreaterThan(0)
})

test('a second move of a workload that is moving may be tried again', async () => {
  await manage(a).programs.create({ name: 'busy', program: 'kv', on: 'a' })
  const results = await Promise.allSettled([b, c].map(({ id }) => a.migrate('busy', id, { exceedDowntime: true })))
  expect(results.flatMap((one) => (one.status === 'rejected' ? one.reason : []))).toMatchObject([
    { code: 'ERR_MIGRATION_IN_PROGRESS', retryable: true },
  ])
})
