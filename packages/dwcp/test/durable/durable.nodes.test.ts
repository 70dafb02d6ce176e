import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import { type DrainProgress, type DwcpNode, formatAddress } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'
import { Counter } from './counter.ts'

vi.setConfig({ testTimeout: 90_000 })
const program = await loadWorkload('kv')
/** The same code with an empty custom section. */
const otherProgram = Uint8Array.from([...program, 0, 2, 1, 120])
const STORE = { id: 'store', durable: true } as const

const statusOn = (node: DwcpNode) => node.workloads().find(({ id }) => id === 'store')
const counterOn = (...nodes: readonly DwcpNode[]) => Counter.connect(nodes.map(({ address }) => formatAddress(address)))
const fails = (call: Promise<unknown>, code: string) => expect(call).rejects.toMatchObject({ code })
function images({ home }: TestNodes, id: string): readonly string[] {
  const directory = join(home, id, 'durable')
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).flatMap((name) =>
    name.endsWith('.image') ? [join(directory, name)] : [],
  )
}

test('stop keeps the state of a program that end deletes, and start resumes it', async () => {
  const a = await new TestNodes().start('a')
  const read = async (): Promise<string> => kv.decode((await a.request('store', kv.get('key'))).payload).status
  await a.run(program, STORE)
  await a.request('store', kv.put('key', Uint8Array.of(1)))
  for (const face of [a, a.fleet]) {
    await face.stop('store')
    expect(statusOn(a)?.status).toBe('stopped')
    await fails(read(), 'ERR_CORE_STOPPED')
    await face.start('store')
    expect(await read()).toBe('done')
  }
  await a.end('store')
  await fails(a.stop('store'), 'ERR_CORE_UNKNOWN_WORKLOAD')
  await a.run(program, { id: 'store' })
  expect(await read()).not.toBe('done')
  await fails(a.stop('store'), 'ERR_CORE_UNSUPPORTED')
})

test('failoverAfterMs is stored under its first name, which still works', async () => {
  const a = await new TestNodes().start('a')
  await expect(a.run(program, { id: 'both', durable: { failoverAfterMs: 1234, takeOverMs: 1234 } })).rejects.toThrow('give only one')
  for (const name of ['failoverAfterMs', 'takeOverMs']) {
    await a.run(program, { id: name, durable: { [name]: 1234 } })
    expect(a.workload(name)).toMatchObject({ settings: { takeOverMs: 1234 } })
  }
})

test('a durable workload goes on after a restart and an upgrade, until it is ended', async () => {
  const nodes = new TestNodes()
  const options = { listen: { port: await reservePort() }, capacity: { cpuMilli: 1000 } }
  let a = await nodes.start('a', options)
  await fails(a.run(program, { id: 'store', durable: { replicas: 1 } }), 'ERR_CORE_NO_GROUP')
  await expect(a.run(program, { durable: true })).rejects.toThrow('needs an id')
  await expect(a.run(program, { id: 'store', durable: { copies: 1 } as never })).rejects.toThrow('has no option "copies"')
  expect(existsSync(join(nodes.home, 'a', 'durable'))).toBe(false)
  await fails(a.run(new Uint8Array(8), STORE), 'ERR_MIGRATION_UNSUPPORTED')
  const both = await Promise.all([1, 2].map(() => a.run(program, { ...STORE, demand: { cpuMilli: 300 } })))
  expect(both.filter(({ isNew }) => isNew)).toHaveLength(1)
  const counter = await counterOn(a)
  await fails(a.run(otherProgram, STORE), 'ERR_CORE_OTHER_PROGRAM')
  for (const other of [{ durable: { whenFewer: 'wait' } }, { demand: { cpuMilli: 7 } }, { nodeLabels: { region: 'eu' } }] as const)
    await fails(a.run(program, { ...STORE, ...other }), 'ERR_CORE_OTHER_OPTIONS')
  await fails(a.revive('store'), 'ERR_WORKLOAD_STATE')
  await counter.during(() => a.upgrade('store', otherProgram))
  expect(await a.drain()).toMatchObject({ moved: [], stayed: [{ workload: 'store', isDurable: true }] })

  await counter.during(async () => {
    await a.close()
    await fails(nodes.start('a', { ...options, group: { members: ['a'] } }), 'ERR_CORE_STORED_WORKLOAD')
    a = await nodes.start('a', options)
    await fails(a.run(program, { id: 'store' }), 'ERR_OWNERSHIP_EPOCH')
  })
  const durable = { condition: 'running', keepers: ['a'], wanted: 1 }
  expect(await a.run(otherProgram, STORE)).toMatchObject({ isNew: false, state: 'running', durable })
  expect(a.fleet.nodes()[0]?.free?.cpuMilli).toBe(700)
  expect(images(nodes, 'a')).toHaveLength(1)
  await a.end('store')
  expect(images(nodes, 'a')).toEqual([])
  await fails(counter.raise(), 'ERR_CORE_WORKLOAD_ENDED')
})

test('a workload whose files are damaged or missing does not begin anew, and goes on when they are repaired', async () => {
  const nodes = new TestNodes()
  const options = { listen: { port: await reservePort() } }
  let a = await nodes.start('a', options)
  await a.run(program, STORE)
  const counter = await counterOn(a)
  await a.close()
  const [image = ''] = images(nodes, 'a')
  const bytes = readFileSync(image)
  writeFileSync(
    image,
    bytes.map((byte, at) => (at === 100 ? ~byte : byte)),
  )
  a = await nodes.start('a', options)
  expect(await a.run(program, STORE)).toMatchObject({ isNew: false, state: 'waiting', durable: { condition: 'failed' } })
  await fails(counter.raise(), 'ERR_WORKLOAD_DAMAGED')
  await fails(a.revive('store'), 'ERR_WORKLOAD_DAMAGED')
  await a.close()
  writeFileSync(image, bytes)
  a = await nodes.start('a', options)
  await counter.raise()
  await a.close()
  rmSync(join(nodes.home, 'a', 'durable'), { recursive: true })
  a = await nodes.start('a', options)
  expect(await a.run(program, STORE)).toMatchObject({ isNew: false, durable: { condition: 'failed' } })
  await a.end('store')
  expect(statusOn(a)?.state).toBe('ended')
})

test('a workload whose only copy is lost can be ended while its node takes a new epoch to try it again', async () => {
  const nodes = new TestNodes()
  const options = { group: { members: ['a'] } }
  let a = await nodes.start('a', options)
  await a.run(program, STORE)
  await a.close()
  rmSync(join(nodes.home, 'a', 'durable'), { recursive: true })
  a = await nodes.start('a', options)
  await eventually(() => expect(statusOn(a)?.durable?.condition).toBe('failed'))
  // The node's own attempt may be faster, and has the same effect.
  const attempt = a.ownership.succeed('store', a.ownership.known('store')?.epoch ?? 0).catch(() => undefined)
  await Promise.all([a.end('store'), attempt])
  expect((await a.ownership.current('store'))?.ended).toBeDefined()
})

test('a trap is reported as a change, and revive lets the workload go on', async () => {
  // Its step is: if (receive(0, 8) >= 0) unreachable; return 1
  const sections = [
    '010c0260027f7f017f60017f017f',
    '021001046477637007726563656976650000',
    '03020101',
    '0503010001',
    '07080104737465700001',
  ]
  const module = Buffer.from(`0061736d01000000${sections.join('')}0a1301110041004108100041004e0440000b41010b`, 'hex')
  const a = await new TestNodes().start('a')
  await a.run(new Uint8Array(module), STORE)
  const failed = async () => {
    for await (const _change of a.changes()) if (statusOn(a)?.durable?.condition === 'failed') break
  }
  await Promise.all([
    failed(),
    expect(a.workload('store')?.request({ client: 'c', sequence: 1, payload: new Uint8Array(1) })).rejects.toMatchObject({
      code: 'ERR_WORKLOAD_TRAPPED',
    }),
  ])
  expect(statusOn(a)).toMatchObject({ state: 'waiting', reason: expect.stringContaining('unreachable') })
  expect(await a.revive('store')).toMatchObject({ state: 'running', durable: { condition: 'running' } })
})

test('a drain moves what it is told to, and a start script finds the workload on its new node', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  const b = await nodes.start('b', { join: [a.address] })
  await acquainted(a, b)
  expect(await b.run(program, { ...STORE, on: 'a' })).toMatchObject({ isNew: true, owner: 'a' })
  await a.run(program, { id: 'plain' })
  await fails(a.revive('plain'), 'ERR_CORE_NOT_DURABLE')
  await expect(b.run(program, { id: 'plain', durable: true })).rejects.toThrow('is on a and is not durable')
  const counter = await counterOn(a, b)

  const cancel = new AbortController()
  const onProgress = ({ moving }: DrainProgress) => moving.length > 0 && cancel.abort(new Error('enough'))
  await expect(a.drain({ signal: cancel.signal, onProgress })).rejects.toThrow('enough')
  expect(a.fleet.nodes()[0]?.isDraining).toBe(false)
  const late = await a.drain({ only: 'durable', timeoutMs: 0 })
  expect(late.stayed).toEqual([{ workload: 'store', isDurable: true, reason: 'it did not move within 0 ms' }])

  const seen: DrainProgress[] = []
  const isListed = new Map<string | undefined, boolean>()
  const follow = (progress: DrainProgress): void => {
    seen.push(progress)
    isListed.set(progress.moving[0]?.phase, a.workload('store') !== undefined)
  }
  const report = await counter.during(() => a.drain({ only: 'durable', onProgress: follow }))
  expect(report).toMatchObject({ moved: [{ workload: 'store', to: 'b' }], stayed: [] })
  // Requests must not find a workload that has been released.
  expect([isListed.get('copying'), isListed.get('starting')]).toEqual([true, false])
  expect(seen.at(-1)).toEqual({ ...report, total: 1, moving: [] })
  expect(statusOn(b)?.durable?.keepers).toEqual(['b'])
  await eventually(() => expect(images(nodes, 'a')).toEqual([]))
  expect(await a.run(program, STORE)).toMatchObject({ isNew: false, state: 'moved', owner: 'b' })
  await fails(a.run(otherProgram, STORE), 'ERR_CORE_OTHER_PROGRAM')
  for (const other of [{ durable: { whenFewer: 'wait' } }, { demand: { cpuMilli: 7 } }, { nodeLabels: { region: 'eu' } }] as const)
    await fails(a.run(program, { ...STORE, ...other }), 'ERR_CORE_OTHER_OPTIONS')
  expect((await a.drain()).moved).toMatchObject([{ workload: 'plain', to: 'b' }])
})

test.each([
  { records: 'ownership', options: {} },
  { records: 'consensus', options: { group: { members: ['a'] } } },
])('a start without $records or in another cluster is refused, and deletes nothing', async ({ records, options }) => {
  const nodes = new TestNodes()
  const first = await nodes.start('a', options)
  await first.run(program, STORE)
  await first.close()
  await fails(nodes.start('a', { group: { members: ['a'], cluster: 'mistyped' } }), 'ERR_CORE_STORED_WORKLOAD')
  const path = join(nodes.home, 'a', records)
  renameSync(path, `${path}.away`)
  await fails(nodes.start('a', options), 'ERR_CORE_STORED_WORKLOAD')
  expect(existsSync(path)).toBe(false)
  renameSync(`${path}.away`, path)
  const second = await nodes.start('a', options)
  expect(await second.run(program, STORE)).toMatchObject({ isNew: false })
})

test('members run one workload between them, which outlasts a drain and the close of its owner', async () => {
  const nodes = new TestNodes()
  const members = ['a', 'b', 'c']
  const peers = Object.fromEntries(await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }])))
  const all = await Promise.all(members.map((id) => nodes.start(id, { peers, listen: peers[id], group: { members } })))
  await acquainted(...all)
  const started = await Promise.all(all.map((node) => node.run(program, { id: 'store', durable: { takeOverMs: 30_000 } })))
  expect(started.filter(({ isNew }) => isNew)).toHaveLength(1)
  const owner = () => vi.waitUntil(() => all.find((node) => statusOn(node)?.durable?.condition === 'running'), { timeout: 30_000 })
  const first = await owner()
  const keeper = statusOn(first)?.durable?.keepers[1]
  const counter = await counterOn(...all)
  expect(await counter.during(() => first.drain())).toMatchObject({ moved: [{ to: keeper }], stayed: [], copies: [] })
  first.fleet.setDraining(false)
  const second = await owner()
  await counter.during(() => second.close())
  const third = await owner()
  expect(statusOn(third)?.durable?.keepers).toEqual([third.id, first.id])
  await fails(nodes.start(second.id), 'ERR_CORE_STORED_WORKLOAD')
  await third.end('store')
  await eventually(() => expect([first, third].flatMap(({ id }) => images(nodes, id))).toEqual([]))
})

test('an upgrade fails, and changes nothing, if the state from before it cannot be kept', async () => {
  const nodes = new TestNodes()
  const a = await nodes.start('a')
  await a.run(program, STORE)
  const counter = await counterOn(a)
  const obstacle = join(nodes.home, 'a', 'former-states')
  writeFileSync(obstacle, '')
  await counter.during(() => expect(a.upgrade('store', otherProgram)).rejects.toThrow('cannot keep its present state as the way back'))
  expect(await a.run(program, STORE)).toMatchObject({ isNew: false })
  rmSync(obstacle)
  await counter.during(() => a.upgrade('store', otherProgram))
})
