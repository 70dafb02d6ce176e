// Stopping programs, and changing their labels, on real members of a group. specs.scenario.test.ts of @dwcp/sim has more.
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import type { WorkloadSpec } from '../src/index.ts'
import { COUNT, counter, TRAP } from './counter.ts'
import { Members, stateOf, type TestMember } from './members.ts'
import type Ticker from './ticker.ts'

const LONG = { timeout: 180_000 }
const STOPPED = { code: 'ERR_CORE_STOPPED', retryable: false }
const cart = (more: Partial<WorkloadSpec> = {}): WorkloadSpec => ({ kind: 'workload', name: 'cart', program: counter(1), ...more })
const ask = async ({ node }: TestMember, name = 'cart'): Promise<readonly number[]> => [...(await node.request(name, COUNT)).payload]
const order = ({ node }: TestMember, operation: string, workload = 'cart', caller = {}): Promise<unknown> =>
  node.operations.call(operation, { workload }, caller)

test('a stopped class fires no timer, ends the calls that wait, and goes on with all its shards', LONG, async () => {
  const a = await new Members('a').start('a')
  const { node } = a
  const module = await buildProgram(new URL('ticker.ts', import.meta.url))
  await node.run(module, { id: 'clock', durable: true, shards: 2 })
  const clock = node.program<Ticker>('clock')
  const lines = async (): Promise<readonly string[]> => {
    const texts: string[] = []
    for await (const { text } of node.logs('clock')) texts.push(text)
    return texts
  }
  await clock.add()
  await clock.tick()
  const waiting = clock.waitForever().catch((error: unknown) => error)
  await eventually(async () => expect(await lines()).toEqual(expect.arrayContaining(['waiting', 'tick 2'])))

  expect(await order(a, 'stop', 'clock')).toEqual({ node: 'a', outcome: 'stopped', workloads: ['clock', 'clock~1'] })
  expect(await waiting).toMatchObject(STOPPED)
  const slices = (await node.workload('clock')?.stats())?.slices
  await expect(clock.add()).rejects.toMatchObject({ ...STOPPED, message: expect.stringContaining('dwcp start clock') })
  await expect(node.upgrade('clock', module)).rejects.toMatchObject(STOPPED)
  await expect(node.env.set('clock', { A: '1' })).rejects.toMatchObject(STOPPED)
  expect(node.workloads().map(({ durable }) => durable?.stoppedBy)).toEqual(['order', 'order'])
  // An order that has reached only some shards is completed by giving it again. That takes the time of many ticks.
  await order(a, 'start', 'clock~1')
  expect(await order(a, 'stop', 'clock')).toMatchObject({ outcome: 'stopped' })
  expect(await order(a, 'stop', 'clock')).toMatchObject({ outcome: 'was stopped' })
  expect(slices).toBeGreaterThan(0)
  expect(await node.workload('clock')?.stats()).toMatchObject({ slices })
  expect(node.figures().map(({ failures }) => failures)).toEqual([0, 0])

  expect(await order(a, 'start', 'clock')).toMatchObject({ outcome: 'started' })
  const { count, ticks } = await clock.read()
  expect(count).toBe(1)
  await eventually(async () => expect(await lines()).toContain(`tick ${ticks + 2}`))
})

test('the key and the order each lift only their own stop, for all workloads of a count', LONG, async () => {
  const a = await new Members('a').start('a')
  const { control, node } = a
  const name = 'acme/web'
  const apply = (more: Partial<WorkloadSpec> = {}) => control.apply([cart({ name, count: 2, ...more })], { wait: true })
  const stops = (): readonly unknown[] => node.workloads().map(({ durable }) => durable?.stoppedBy)
  const [acme, stranger] = ['acme', 'other'].map((tenant) => ({ role: 'deployer', tenant }))
  await control.apply([{ kind: 'tenant', name: 'acme', quota: { workloads: 2 } }])
  await expect(apply({ stopped: true, durable: false })).rejects.toThrow('"stopped" is only for durable programs and machines')
  await apply({ stopped: true })
  expect([await stateOf(a, `${name}-0`), stops()]).toEqual(['stopped: its spec says "stopped"; it has no state, and will start empty', []])
  await expect(order(a, 'start', name)).rejects.toMatchObject(STOPPED)
  await apply()
  expect(await ask(a, `${name}-1`)).toEqual([1, 1])

  await apply({ stopped: true })
  expect(stops()).toEqual(['spec', 'spec'])
  await expect(order(a, 'start', `${name}-0`)).rejects.toThrow('take that key out')
  await expect(control.apply([cart({ name: 'acme/more' })])).rejects.toThrow('quota')
  await order(a, 'stop', `${name}-0`, acme)
  await apply()
  expect(node.workloads().flatMap(({ durable, id }) => (durable?.stoppedBy ? [id] : []))).toEqual([`${name}-0`])

  for (const operation of ['stop', 'start'])
    await expect(order(a, operation, name, stranger)).rejects.toThrow(`there is no workload ${name}`)
  expect(await order(a, 'stop', name, acme)).toMatchObject({ workloads: [`${name}-0`, `${name}-1`] })
  expect(stops()).toEqual(['order', 'order'])
  await eventually(async () => expect((await control.get({ name })).specs[0]?.why).toContain(`"dwcp start ${name}"`))
  await order(a, 'start', name, acme)
  expect(await ask(a, `${name}-1`)).toEqual([2, 1])

  await apply({ stopped: true })
  await control.delete(name)
  await control.wait([cart({ name })])
  expect(node.workloads().map(({ state }) => state)).toEqual(['ended', 'ended'])
})

test('a program that has failed is no problem while it is stopped, and moves', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const b = await members.start('b')
  await eventually(() => a.node.group.reconfigure({ addLearners: ['b'] }))
  await eventually(() => a.node.run(counter(1), { id: 'cart', durable: true }))
  await ask(a)
  await expect(a.node.request('cart', TRAP)).rejects.toThrow('unreachable')
  await eventually(() => order(a, 'stop'))
  expect(await a.node.operations.call('status')).toMatchObject({
    problems: expect.not.arrayContaining([expect.objectContaining({ workload: 'cart' })]),
  })
  await expect(order(a, 'revive')).rejects.toMatchObject(STOPPED)
  expect(await eventually(() => a.node.migrate('cart', 'b'))).toMatchObject({ condition: 'stopped' })
  await order(b, 'start')
  expect(b.node.workloads()).toMatchObject([{ durable: { condition: 'failed' } }])
  await order(b, 'revive')
  expect(await ask(b)).toEqual([2, 1])
})

test('a backup of a stopped program comes back stopped', LONG, async () => {
  const members = new Members('a')
  const a = await members.start('a')
  const x = await new Members('x').start('x')
  const to = join(members.home, 'backups')
  await a.control.apply([cart()], { wait: true })
  await ask(a)
  await order(a, 'stop')
  await a.node.operations.call('backup.run', { to })
  await x.node.operations.call('backup.restore', { from: to, isConfirmed: true })
  await x.control.wait([cart()])
  await expect(ask(x)).rejects.toMatchObject(STOPPED)
  await order(x, 'start')
  expect(await ask(x)).toEqual([2, 1])
})

test('a workload that was started by hand keeps its labels until its spec names others', LONG, async () => {
  const members = new Members('a', 'b')
  const a = await members.start('a', { labels: { disk: 'ssd' } })
  await members.start('b')
  await eventually(() => expect(a.node.fleet.nodes().filter(({ kinds }) => kinds)).toHaveLength(2))
  await a.node.run(counter(1), { id: 'cart', durable: true, nodeLabels: { disk: 'ssd' } })
  await a.control.apply([cart()])
  await eventually(async () => expect(await stateOf(a, 'cart')).toMatch(/^running/))
  await expect(a.node.fleet.migrate('cart', 'b')).rejects.toThrow('disk=ssd')
  await a.control.apply([cart({ nodeLabels: { disk: 'ssd' } })])
  await a.control.apply([cart()])
  expect((await a.control.apply([cart()])).changes).toMatchObject([{ change: 'unchanged' }])
  await eventually(() => a.node.fleet.migrate('cart', 'b'))
  expect(await ask(a)).toEqual([1, 1])
})
