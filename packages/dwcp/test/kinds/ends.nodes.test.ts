// What has ended is gone, and what a caller gets wrong is refused at once.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { createHostingMemoryDriver, eventually, type MemoryWorkload } from '@dwcp/compliance'
import { ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { connectClient, type DwcpNode, startNode } from '../../src/index.ts'
import { counting, FINISH, TRAP } from '../durable/counting-program.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'

const module = counting()
// A report would otherwise look up the name of each socket's peer.
Object.assign(process.report, { excludeNetwork: true })
const threads = (): number => (process.report.getReport() as { workers: unknown[] }).workers.length
const ask = (node: DwcpNode, id: string, length: number): Promise<unknown> | undefined =>
  node.workload(id)?.request({ client: 'test', sequence: 1, payload: new Uint8Array(length) })

test('a program that has trapped or was closed ends with its thread, and one that has finished is listed as ended', async () => {
  const clock = new ManualClock(Date.now())
  const nodes = new TestNodes()
  let node = await nodes.start('a', { clock })
  const before = threads()
  const reasons = (): readonly string[] => node.workloads().map(({ id, state, reason = '' }) => `${id} ${state} ${reason.split(':')[0]}`)
  for (const id of ['trapped', 'closed', 'finished']) await node.run(module, { id })
  await ask(node, 'trapped', TRAP)?.catch(() => undefined)
  await node.workload('closed')?.close()
  await ask(node, 'finished', FINISH)
  await eventually(() => expect(reasons()).toEqual(['trapped ended failed', 'closed ended closed', 'finished ended finished']))

  // Its last answer can still be fetched, and its name can be used at once.
  expect(await ask(node, 'finished', FINISH)).toHaveLength(1)
  expect(await node.run(module, { id: 'finished' })).toMatchObject({ state: 'running' })
  await ask(node, 'finished', FINISH)
  await node.workload('finished')?.finished
  await nextTurn()
  clock.jump(60_000)
  await eventually(() => expect([node.workload('finished'), threads()]).toEqual([undefined, before]))

  await node.run(module, { id: 'durable', durable: true })
  await ask(node, 'durable', FINISH)
  await eventually(() => expect(reasons()).toContain('durable ended finished'))
  await node.close()
  node = await nodes.start('a')
  await eventually(() => expect(reasons()).toContain('durable ended finished'))
})

const SPEC = { kind: 'memory', pages: 256 }
const CALLS: Readonly<Record<string, (node: DwcpNode) => Promise<unknown>>> = {
  run: (node) => node.run(module),
  'run of another kind': (node) => node.run(SPEC, { id: 'new' }),
  'durable run': (node) => node.run(module, { id: 'kept', durable: true }),
  'run on another node': (node) => node.run({ ...SPEC, image: new Uint8Array(1 << 20) }, { on: 'b' }),
  'run on the best node': (node) => node.run(SPEC, { on: 'auto' }),
  migrate: (node) => node.migrate('w0', 'b'),
  'migrate to the best node': (node) => node.migrate('w1', 'auto'),
  'migrate in the fleet': (node) => node.fleet.migrate('w2', 'b'),
  end: (node) => node.end('w3'),
  drain: (node) => node.drain(),
}

test('whatever overlaps with close() settles, nothing of the node runs when that resolves, and later calls are refused', async () => {
  const nodes = new TestNodes()
  const b = await nodes.start('b', { drivers: [createHostingMemoryDriver()] })
  const before = threads()
  for (const turns of process.env['DWCP_WHOLE'] ? [0, 1, 2, 3, 5, 8, 13, 21, 34, 55, 89, 144, 233] : [3, 30]) {
    const running = new Set<string>()
    const onRunning = (id: string, isRunning: boolean): void => void (isRunning ? running.add(id) : running.delete(id))
    const a = await nodes.start(`a${turns}`, { join: [b.address], drivers: [createHostingMemoryDriver({ onRunning })] })
    await acquainted(a, b)
    for (const { id } of b.workloads()) if (b.workload(id, 'memory') as MemoryWorkload | undefined) await b.end(id)
    for (const id of ['w0', 'w1', 'w2', 'w3']) await a.run(SPEC, { id })
    const { drain: _drain, ...others } = CALLS
    const calls = Promise.allSettled(Object.values(turns % 2 === 0 ? others : CALLS).map((call) => call(a)))
    for (let turn = 0; turn < turns; turn++) await nextTurn()
    await a.close()
    expect({ turns, running: [...running] }).toEqual({ turns, running: [] })
    await calls
    for (const { id } of b.workloads()) if (b.workload(id)) await b.end(id)
    expect(threads()).toBe(before)
    for (const call of Object.values(CALLS)) await expect(call(a)).rejects.toMatchObject({ code: 'ERR_CORE_CLOSED' })
  }
})

const wrong = (value: unknown): never => value as never
const isArgumentError = (error: unknown): boolean => error instanceof TypeError || error instanceof RangeError

test('startNode names the option that is wrong, before it touches the disk', async () => {
  const dataDirectory = join(new TestNodes().home, 'a')
  const options: Readonly<Record<string, readonly unknown[]>> = {
    id: [undefined, '', 7],
    dataDirectory: [undefined, '', 7],
    listen: [7400, '127.0.0.1:7400'],
    peers: [['b'], { b: 7400 }],
    join: ['127.0.0.1:7400', [{ host: 'b', port: -1 }]],
    capacity: [4, { cpuMilli: -1 }],
    labels: ['eu'],
    mode: ['lan'],
    plaintext: ['yes'],
    encodingChoice: ['best'],
    sharedBaselines: [-1, '1'],
    baselineStoreBytes: [-1, Number.NaN],
    stateBytes: [-1, Number.NaN],
    group: [['a']],
    limits: [7, { stallTimeoutMs: 0 }, { idleTimeoutMs: Number.NaN }],
    wasm: ['fast'],
    drivers: [{}, [{}], [{ ...createHostingMemoryDriver(), kind: 'A b' }]],
    machines: [7, join(dataDirectory, 'missing')],
    clock: [Date],
    logger: ['info'],
  }
  for (const [name, values] of Object.entries(options))
    for (const value of values) {
      const error = await startNode(wrong({ id: 'a', dataDirectory, plaintext: true, [name]: value })).catch((cause) => cause)
      expect([name, isArgumentError(error), error.message]).toEqual([name, true, expect.stringContaining(name)])
    }
  await expect(startNode(wrong(undefined))).rejects.toThrow('options must be an object')
  expect(existsSync(dataDirectory)).toBe(false)
})

test('what JavaScript callers give beside the types still works', async () => {
  const logger = { warn() {}, error() {} }
  const peers = { b: { host: '127.0.0.1', port: '1' } }
  const limits = { idleTimeoutMs: Infinity }
  const node = await new TestNodes().start('a', wrong({ tls: false, trust: false, sharedBaselines: Infinity, logger, peers, limits }))
  expect(node.workload(wrong(undefined))).toBeUndefined()
  expect(node.forecast('b', wrong({})).source).toBe('prior')
  expect(await node.run(await loadWorkload('kv'), { id: 'd', durable: wrong(0) })).toHaveProperty('durable.wanted', 1)
  await using client = await connectClient({ nodes: [node.address], plaintext: true, resendMs: Infinity })
  expect(await client.request('d', kv.count())).toMatchObject({ node: 'a', sends: 1 })
})

test('the methods of a node name the argument that is wrong, and change nothing', async () => {
  const node = await new TestNodes().start('a', { drivers: [createHostingMemoryDriver()] })
  await node.run(SPEC, { id: 'w' })
  const calls: readonly (readonly [string, () => unknown])[] = [
    ['what is to run', () => node.run(wrong('kv'))],
    ['await missing', () => node.run(wrong(Promise.resolve(module)))],
    ['image', () => node.run({ ...SPEC, image: wrong('file') })],
    ['machine', () => node.run({ machine: wrong(7) })],
    ['options', () => node.run(module, wrong('name'))],
    ['id', () => node.run(module, { id: '' })],
    ['id', () => node.run(module, { id: wrong(7) })],
    ['seed', () => node.run(module, { seed: -1 })],
    ['on', () => node.run(module, { on: wrong(7) })],
    ['durable', () => node.run(module, { id: 'd', durable: wrong('yes') })],
    ['domain', () => node.run(module, { domain: wrong('secret') })],
    ['demand', () => node.run(module, { demand: { memoryBytes: Number.POSITIVE_INFINITY } })],
    ['signal', () => node.run(module, { signal: wrong(new AbortController()) })],
    ['workload', () => node.migrate(wrong(7), 'b')],
    ['to', () => node.migrate('w', wrong(undefined))],
    ['to.port', () => node.migrate('w', { host: '127.0.0.1', port: 70_000 })],
    ['downtimeMs', () => node.migrate('w', 'b', { downtimeMs: Number.NaN })],
    ['maxRounds', () => node.migrate('w', 'auto', { maxRounds: -1 })],
    ['onProgress', () => node.migrate('w', 'b', { onProgress: wrong('yes') })],
    ['reason', () => node.end('w', wrong({ reason: 'x' }))],
    ['workload', () => node.revive(wrong(undefined))],
    ['module', () => node.upgrade('w', wrong('kv'))],
    ['timeoutMs', () => node.drain({ timeoutMs: -1 })],
    ['only', () => node.drain({ only: wrong('all') })],
    ['isDraining', () => node.fleet.setDraining(wrong('false'))],
    ['horizonMs', () => node.forecast('b', { horizonMs: Number.NaN })],
    ['peer', () => node.links(wrong(7))],
    ['id', () => node.workload(wrong(7))],
    ['signal', () => node.changes({ signal: wrong(7) })],
    ['signal', () => node.fleet.changes({ signal: wrong(7) })],
  ]
  for (const [name, call] of calls) {
    const error = await (async () => call())().catch((cause) => cause)
    expect([name, isArgumentError(error), (error as Error).message]).toEqual([name, true, expect.stringContaining(name)])
  }
  expect([node.workloads(), node.fleet.nodes()]).toMatchObject([[{ id: 'w', state: 'running' }], [{ isDraining: false }]])
})
