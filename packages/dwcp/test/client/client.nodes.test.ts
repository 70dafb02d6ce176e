import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDwcpError, systemClock } from '@dwcp/interface'
import { reservePort } from '@dwcp/sim'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import {
  type ClientOptions,
  connectClient,
  type DwcpNode,
  formatAddress,
  type NodeOptions,
  startNode,
  type WorkloadClient,
} from '../../src/index.ts'
import { createCluster } from '../cluster.ts'
import { NodeFleet } from '../node-fleet.ts'

/** If a client waits this long for an answer, its test fails. Errors that a node reports come at once. */
const TIMEOUT_MS = 20_000

let root: string
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'dwcp-client-'))
  onTestFinished(() => rm(root, { recursive: true }))
})

async function node(id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> {
  const started = await startNode({ id, dataDirectory: join(root, id), plaintext: true, ...options })
  onTestFinished(() => started.close())
  return started
}

async function client(nodes: readonly string[], options: Partial<ClientOptions> = {}): Promise<WorkloadClient> {
  const connected = await connectClient({ nodes, plaintext: true, ...options })
  onTestFinished(() => connected.close())
  return connected
}

const count = (user: WorkloadClient, workload: string, timeoutMs = TIMEOUT_MS): Promise<unknown> =>
  user.request(workload, kv.count(), { timeoutMs }).then(
    ({ payload }) => kv.decodeCount(payload),
    (error: unknown) => (isDwcpError(error) ? error.code : error),
  )

/** Returns a port on which nobody listens. */

test('a client is told that a workload has ended or never was, once every node has said so', async () => {
  const a = await node('a')
  const b = await node('b')
  const program = await loadWorkload('kv')
  for (const id of ['ended', 'moved']) await a.run(program, { id })
  await a.migrate('moved', b.address)
  const user = await client([formatAddress(a.address), formatAddress(b.address)])
  for (const id of ['ended', 'moved']) expect(await count(user, id)).toBe(0)
  await a.end('ended')
  await b.end('moved')
  expect(await count(user, 'ended')).toBe('ERR_CORE_WORKLOAD_ENDED')
  expect(await count(user, 'moved')).toBe('ERR_CORE_WORKLOAD_ENDED')
  expect(await count(user, 'never-was')).toBe('ERR_CORE_UNKNOWN_WORKLOAD')
  // The name is free again. One node still reports the end of the former workload, but another node runs the new one, and that counts.
  await b.run(program, { id: 'ended' })
  expect(await count(user, 'ended')).toBe(0)
})

test('a client waits for a node that is starting, and for one that may know of a workload', async () => {
  const a = await node('a')
  const port = await reservePort()
  const user = await client([formatAddress(a.address), `127.0.0.1:${port}`])
  expect(await count(user, 'w', 500)).toBe('ERR_CORE_NO_ANSWER')
  const b = await node('b', { listen: { port } })
  await b.run(await loadWorkload('kv'), { id: 'w' })
  expect(await count(user, 'w')).toBe(0)
  await b.close()
  expect(await count(user, 'w', 500)).toBe('ERR_CORE_NO_ANSWER')
  const answer = count(user, 'w')
  await node('b', { listen: { port } })
  expect(await answer).toBe('ERR_CORE_WORKLOAD_ENDED')
})

test('a client is told that a workload was lost with its process', async () => {
  const fleet = await NodeFleet.open()
  onTestFinished(() => fleet[Symbol.asyncDispose]())
  const a = await fleet.start('a')
  await a.call('run', { workload: 'w', program: 'kv', seed: 1 })
  const user = await client([fleet.address('a')])
  expect(await count(user, 'w')).toBe(0)
  process.kill(a.pid, 'SIGKILL')
  await a.exited
  await fleet.start('a')
  expect(await count(user, 'w')).toBe('ERR_CORE_WORKLOAD_LOST')
})

test('a client that is not let in is told why', async () => {
  const [op, stranger] = await createCluster(60_000, 'stranger')
  const [other] = await createCluster(60_000)
  if (op === undefined || stranger === undefined || other === undefined) throw new RangeError('three')
  const secured = await startNode({ id: 'op', dataDirectory: join(root, 'op'), tls: op.identity, trust: op.trust })
  onTestFinished(() => secured.close())
  const nodes = [formatAddress(secured.address)]
  expect(await count(await client(nodes), 'w')).toBe('ERR_AMST_SECURITY_MISMATCH')
  const foreign = await connectClient({ nodes, id: 'op', tls: other.identity, trust: other.trust })
  onTestFinished(() => foreign.close())
  expect(await count(foreign, 'w')).toMatch(/^ERR_AMST_(TLS|UNTRUSTED)$/)
})

test('a client that starts again under its name is answered what it asks, and not what it had asked', async () => {
  const a = await node('a')
  await a.run(await loadWorkload('kv'), { id: 'w' })
  for (const value of [1, 2]) {
    await using user = await connectClient({ nodes: [formatAddress(a.address)], id: 'same', plaintext: true })
    await user.request('w', kv.put(`key ${value}`, Uint8Array.of(value)))
    expect(await count(user, 'w')).toBe(value)
  }
})

test('a client that starts again under its name is not shut out when its clock was set back', async () => {
  const a = await node('a')
  await a.run(await loadWorkload('kv'), { id: 'w' })
  for (const days of [1, 2]) {
    const clock = { ...systemClock, nowMs: () => Date.now() - days * 86_400_000 }
    await using user = await connectClient({ nodes: [formatAddress(a.address)], id: 'same', plaintext: true, clock })
    const { payload } = await user.request('w', kv.cas(`key ${days}`, undefined, Uint8Array.of(1)))
    expect([kv.decode(payload).status, await count(user, 'w')]).toEqual(['done', days])
  }
})

test('many clients that come at once are all answered', async () => {
  const a = await node('a')
  await a.run(await loadWorkload('kv'), { id: 'w' })
  const users = await Promise.all(Array.from({ length: 100 }, () => client([formatAddress(a.address)])))
  expect(new Set(await Promise.all(users.map((user) => count(user, 'w'))))).toEqual(new Set([0]))
})
