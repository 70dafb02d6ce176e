// Real nodes whose classes fall asleep after a moment. sleep-oracle.scenario.test.ts has the races.
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { beforeAll, expect, test, vi } from 'vitest'
import type { DwcpNode, NodeOptions } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'
import type Dozer from './dozer.ts'

vi.setConfig({ testTimeout: 180_000 })
const wasm = { sleepAfterMs: 50 }
let module: Uint8Array
beforeAll(async () => {
  module = await buildProgram(new URL('./dozer.ts', import.meta.url))
}, 60_000)

const durableOn = (node: DwcpNode, workload = 'w') => node.workloads().find(({ id }) => id === workload)?.durable
const asleep = (node: DwcpNode, workload = 'w') => eventually(() => expect(durableOn(node, workload)?.isAsleep).toBe(true))
const dozerOn = (node: DwcpNode, workload = 'w') => node.program<Dozer>(workload, { timeoutMs: 90_000 })

/** Notes the workloads that have run a slice. */
function watched(): { readonly ran: Set<string>; readonly wasm: NonNullable<NodeOptions['wasm']> } {
  const ran = new Set<string>()
  return { ran, wasm: { ...wasm, record: (workload) => void ran.add(workload) } }
}

test('a call, a timer and the result of an effect wake a class, and its reader gets each event', async () => {
  const result = Promise.withResolvers<string>()
  const node = await new TestNodes().start('a', { wasm, effects: { later: () => result.promise } })
  await node.run(module, { id: 'w', durable: true })
  const dozer = dozerOn(node)
  const events = dozer.deeds[Symbol.asyncIterator]()
  await asleep(node)
  await eventually(() => expect(node.fleet.workloads()[0]?.durable).toMatchObject({ condition: 'running', isAsleep: true }))
  const first = events.next()
  const waiting = dozer.act('', 'effect')
  await eventually(() => expect(node.workload('w')?.sleep?.isBusy).toBe(true))
  result.resolve('result')
  expect([await waiting, (await first).value?.key]).toEqual([1, 'result'])
  await dozer.act('rings', 'alarm', 1000)
  expect((await events.next()).value).toEqual({ key: 'rings', way: 'alarm', count: 2 })
  await events.return?.()
})

test('a new class that nobody calls stays awake for the whole time', async () => {
  const node = await new TestNodes().start('a', { wasm: { sleepAfterMs: 3_600_000 } })
  const ids = ['v', 'w', 'x']
  await Promise.all(ids.map((id) => node.run(module, { id, durable: true })))
  // An idle program is first looked at after 2 s.
  await pause(5000)
  expect(ids.filter((id) => node.workload(id)?.sleep !== undefined)).toEqual([])
})

test('a restart loads only the sleepers that have an effect under way, until a call or a timer needs another', async () => {
  const nodes = new TestNodes()
  const before = await nodes.start('a', { wasm, effects: { later: () => Promise.withResolvers<void>().promise } })
  for (const id of ['w', 'busy', 'timer']) await before.run(module, { id, durable: true })
  await dozerOn(before).act('before', 'call')
  dozerOn(before, 'busy')
    .act('', 'effect')
    .catch(() => undefined)
  await eventually(() => expect(before.workload('busy')?.sleep?.isBusy).toBe(true))
  await dozerOn(before, 'timer').act('rings', 'alarm', 3000)
  await Promise.all([asleep(before), asleep(before, 'timer')])
  await before.close()

  const { ran, ...options } = watched()
  const node = await nodes.start('a', { ...options, effects: { later: () => 'result' } })
  await eventually(async () => expect(await dozerOn(node, 'busy').list()).toMatchObject([{ key: 'result' }]))
  await eventually(() => expect([...ran].sort()).toEqual(['busy', 'timer']))
  expect(node.workloads().find(({ id }) => id === 'w')).toMatchObject({ state: 'running', durable: { isAsleep: true } })
  expect(await dozerOn(node).act('after', 'effect')).toBe(2)
  await eventually(async () => expect(await dozerOn(node, 'timer').list()).toMatchObject([{ key: 'rings' }]))
})

test.runIf(IS_WHOLE)(
  'a sleeper moves, is upgraded and reverted, and is taken over asleep; a keeper stands in for damaged files',
  async () => {
    const nodes = new TestNodes()
    const members = ['a', 'b', 'c']
    const peers = Object.fromEntries(await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }])))
    const { ran, ...options } = watched()
    const start = (id: string) => nodes.start(id, { ...options, peers, listen: peers[id], group: { members } })
    const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
    await acquainted(a, b, c)
    await eventually(() => a.run(module, { id: 'w', durable: { replicas: 2, takeOverMs: 30_000 } }))
    expect(await dozerOn(a).act('', 'call')).toBe(1)
    await asleep(a)
    await a.migrate('w', 'c', { exceedDowntime: true })
    await asleep(c)
    await c.upgrade('w', module)
    await asleep(c)
    await c.operations.call('revert', { workload: 'w' })
    await eventually(() => expect(durableOn(c)).toMatchObject({ isAsleep: true, keepers: { length: 3 } }))

    ran.clear()
    await c.close()
    const owner = await eventually(() => [a, b].find((node) => durableOn(node)?.isAsleep) ?? Promise.reject(new Error('no owner')))
    await eventually(() => expect(durableOn(owner)).toMatchObject({ keepers: { length: 2 }, unsafeBytes: 0 }))
    expect([...ran]).toEqual([])
    const directory = join(nodes.home, owner.id, 'durable')
    await using image = await open(join(directory, (await readdir(directory)).find((name) => name.endsWith('.image')) ?? ''), 'r+')
    await image.write('damage', 200_000)
    expect(await dozerOn(owner).act('', 'call')).toBe(2)
  },
)
