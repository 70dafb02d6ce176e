// The dry run of an upgrade, and the way back from one.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startControl } from '@dwcp/control'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/program'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { run } from './command-line.ts'
import { LONG, openHome, WAIT } from './durable-nodes.ts'

const sourceOf = (fields: string): string => `import { effects, Feed } from '@dwcp/core/program'
const outside = effects<{ mail(): string }>()
export default class Shop {
  sold = new Feed<string>()
  ${fields}
  async sell(item: string) {
    this.sold.push(item)
    return { key: await outside.mail(), next: this.sold.next, uuid: crypto.randomUUID() }
  }
  fields() { return Object.keys(this) }
  greeting() { return this.greet() }
}`
const SOURCES = {
  first: sourceOf(`stock = 7\n  greet = ((calls) => () => ++calls)(0)`),
  second: sourceOf(`static transient = ['greet', 'stock']\n  price = 3\n  greet = () => 'new'\n  upgraded() { void outside.mail() }`),
  third: sourceOf(
    `static transient = ['greet']\n  upgrades = 0\n  greet = () => this.upgrades\n  upgraded(former: any) { void former.stock; this.upgrades = (former.upgrades ?? 0) + 1 }`,
  ),
  broken: sourceOf(`stock = 7`),
}

interface Shop {
  sell(item: string): Promise<{ key: string; next: number; uuid: string }>
  fields(): string[]
  greeting(): unknown
}

let sources: string
const fileOf = (name: keyof typeof SOURCES): string => join(sources, `${name}.ts`)
const modules = {} as Record<keyof typeof SOURCES, Uint8Array>
beforeAll(async () => {
  sources = await mkdtemp(join(tmpdir(), 'dwcp-revert-'))
  for (const [name, text] of Object.entries(SOURCES) as [keyof typeof SOURCES, string][]) {
    writeFileSync(fileOf(name), text)
    modules[name] = await buildProgram(fileOf(name))
  }
})
afterAll(() => rm(sources, { recursive: true }))

async function openFleet() {
  const home = await openHome()
  const keys: string[] = []
  const effects = {
    mail(this: { idempotencyKey: string }): string {
      keys.push(this.idempotencyKey)
      return this.idempotencyKey
    },
  }
  const start = async (id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> => {
    const node = await startNode({ id, dataDirectory: join(home, id), plaintext: true, control: true, effects, ...options })
    onTestFinished(() => node.close())
    return node
  }
  const kept = (id: string): string[] => readdirSync(join(home, id, 'former-states')).map((name) => join(home, id, 'former-states', name))
  return { keys, kept, start, on: (id: string, ...words: readonly string[]) => run(...words, '--dir', join(home, id)) }
}

async function entriesOf(node: DwcpNode, object: string, count: number): Promise<{ position: number; event: unknown }[]> {
  const entries = []
  for await (const entry of node.programs.follow({ workload: 'shop', object }, 'sold')) if (entries.push(entry) === count) break
  return entries
}

test('a dry run says what an upgrade would do, and changes nothing', LONG, async () => {
  const { keys, on, start } = await openFleet()
  const node = await start('a')
  await node.run(modules.first, { id: 'shop', durable: {}, shards: 2 })
  const objects = ['', 'ann', 'bob', 'eve']
  for (const object of objects) await node.program<Shop>('shop', object).sell('tea')
  const { stdout } = await on('a', 'upgrade', 'shop', fileOf('second'), '--dry-run', '--json')
  expect(JSON.parse(stdout)).toMatchObject({ isDryRun: true, upgrade: { objects: 5, kept: ['sold'], added: ['price'] } })
  expect(await on('a', 'upgrade', 'shop', fileOf('broken'), '--dry-run')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('greet'),
  })
  for (const object of objects) expect(await node.program<Shop>('shop', object).fields()).toEqual(['sold', 'stock', 'greet'])
  await node.program<Shop>('shop').sell('tea')
  expect(keys).toHaveLength(objects.length + 1)
  expect((await on('a', 'discard-upgrade', 'shop', '--yes')).stderr).toContain('ERR_CORE_NO_FORMER_STATE')
})

test('a revert brings back the former heap of each shard, and repeats no key, position or random number', LONG, async () => {
  const { keys, kept, on, start } = await openFleet()
  const node = await start('a')
  await node.run(modules.first, { id: 'shop', durable: {}, shards: 2 })
  const shop = (object = '') => node.program<Shop>('shop', object)
  const objects = ['', 'ann', 'bob', 'eve']
  const sales = [await shop().sell('tea')]
  expect(await shop().greeting()).toBe(1)
  const newcomers: number[] = []
  for (let round = 0; round < 2; round++) {
    await node.upgrade('shop', modules.second)
    sales.push(await shop().sell('lost'), await shop().sell('lost too'))
    newcomers.push((await shop(`new ${round}`).sell('lost')).next)
    expect(await on('a', 'discard-upgrade', 'shop')).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(/lose all that was written since.*--yes/s),
    })
    expect(await shop().greeting()).toBe('new')
    expect(await on('a', 'discard-upgrade', 'shop', '--yes')).toMatchObject({ status: 0 })
    for (const object of objects) expect(await shop(object).fields()).toEqual(['sold', 'stock', 'greet'])
    expect(await shop().greeting()).toBe(2 + round)
    const used = Math.max(...sales.map(({ next }) => next))
    sales.push(await shop().sell(`after ${round}`))
    const entries = await entriesOf(node, '', 2 + round)
    expect(entries.map(({ event }) => event)).toEqual(['tea', 'after 0', 'after 1'].slice(0, 2 + round))
    expect(entries[0]?.position).toBeGreaterThan(used)
    expect((await shop(`new ${round}`).sell('again')).next).toBeGreaterThan(Math.max(...newcomers))
  }
  expect([new Set(keys).size, new Set(sales.map(({ uuid }) => uuid)).size]).toEqual([keys.length, sales.length])
  expect([kept('a'), (await on('a', 'discard-upgrade', 'shop', '--yes')).stderr]).toEqual([
    [],
    expect.stringContaining('ERR_CORE_NO_FORMER_STATE'),
  ])
})

test('the former state outlives a restart, follows a move, is verified, and goes with its workload', LONG, async () => {
  const { kept, on, start } = await openFleet()
  let a = await start('a')
  await a.run(modules.first, { id: 'shop', durable: {} })
  await a.upgrade('shop', modules.second)
  await a.close()
  a = await start('a')
  const b = await start('b', { join: [a.address] })
  expect(await a.program<Shop>('shop').greeting()).toBe('new')
  await expect.poll(() => a.fleet.supports('b', 'jobs'), WAIT).toBe(true)
  await a.migrate('shop', 'b')
  await expect.poll(() => kept('a'), WAIT).toEqual([])
  // The command finds the owner by what a has heard of the fleet, which follows a moment after the move.
  await expect.poll(() => a.fleet.workloads().map(({ node }) => node), WAIT).toEqual(['b'])
  const [file = ''] = kept('b')
  const bytes = readFileSync(file)
  writeFileSync(file, Buffer.from(bytes).fill(7, bytes.length - 20_000, bytes.length - 19_000))
  expect((await on('a', 'discard-upgrade', 'shop', '--yes')).status).toBe(1)
  expect(await a.program<Shop>('shop').greeting()).toBe('new')
  writeFileSync(file, bytes)
  const reverted = await on('a', 'discard-upgrade', 'shop', '--yes')
  expect(reverted.status, reverted.stderr).toBe(0)
  expect(reverted.stderr).toMatch(/this loses all that \S+ has written since its last upgrade; no backup/)
  await b.close()
  const again = await start('b', { join: [a.address] })
  expect(await again.program<Shop>('shop').greeting()).toBe(1)
  await again.upgrade('shop', modules.second)
  expect(kept('b')).toHaveLength(1)
  await again.end('shop')
  expect(kept('b')).toEqual([])
})

test('the loop does not upgrade a reverted workload again, until its spec changes', LONG, async () => {
  const { on, start } = await openFleet()
  const node = await start('a', { group: { members: ['a'] } })
  const control = startControl(node)
  onTestFinished(() => control.close())
  const apply = (name: keyof typeof SOURCES) => {
    writeFileSync(join(sources, 'spec.yaml'), `{ kind: workload, name: shop, program: ${name}.ts, upgradePause: 1ms }`)
    return on('a', 'apply', join(sources, 'spec.yaml'), '--wait')
  }
  await expect.poll(async () => (await apply('first')).status, WAIT).toBe(0)
  expect(await apply('second')).toMatchObject({ status: 0 })
  expect(await on('a', 'discard-upgrade', 'shop', '--yes')).toMatchObject({ status: 0 })
  await expect.poll(async () => (await on('a', 'get')).stdout, WAIT).toMatch(/halted.*reverted/)
  expect(await node.program<Shop>('shop').greeting()).toBe(1)
  expect(await apply('first')).toMatchObject({ status: 0 })
  expect(await node.program<Shop>('shop').greeting()).toBe(2)
})

test('a declared upgrade is carried out once in each shard, however often and wherever it is ordered', LONG, async () => {
  const { on, start } = await openFleet()
  const a = await start('a')
  const b = await start('b', { join: [a.address] })
  await a.run(modules.first, { id: 'shop', durable: {}, shards: 2 })
  const objects = ['', 'ann', 'bob', 'eve']
  const greetings = () => Promise.all(objects.map((object) => a.program<Shop>('shop', object).greeting()))
  await greetings()
  await expect.poll(() => b.fleet.supports('a', 'jobs') && b.fleet.workloads().length, WAIT).toBe(2)
  await Promise.all([a, a, b].map(({ fleet }) => fleet.upgrade('shop', modules.third, { isDeclared: true })))
  expect(await greetings()).toEqual([1, 1, 1, 1])
  expect(await on('a', 'discard-upgrade', 'shop', '--yes')).toMatchObject({ status: 0 })
  expect(await greetings()).toEqual([2, 2, 2, 2])
  for (let round = 0; round < 2; round++) await a.upgrade('shop', modules.third)
  expect(await greetings()).toEqual([1, 1, 1, 1])
})

test('the loop names what its upgrade drops, and does not undo a manual one', LONG, async () => {
  const { on, start } = await openFleet()
  const node = await start('a', { group: { members: ['a'] } })
  const control = startControl(node)
  onTestFinished(() => control.close())
  const apply = (name: keyof typeof SOURCES) => {
    writeFileSync(join(sources, 'spec.yaml'), `{ kind: workload, name: shop, program: ${name}.ts, upgradePause: 1ms }`)
    return on('a', 'apply', join(sources, 'spec.yaml'), '--wait')
  }
  const state = async () => (await control.explain('shop')).state
  await expect.poll(async () => (await apply('first')).status, WAIT).toBe(0)
  expect((await apply('third')).stdout).toContain('in its upgrade: dropped: greet, stock')
  expect((await on('a', 'explain', 'shop')).stdout).toMatch(/upgraded shop on a +dropped: greet, stock/)

  expect((await node.upgrade('shop', modules.third)).note).not.toContain('halted')
  await expect(node.upgrade('shop', Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))).rejects.toMatchObject({
    code: expect.stringMatching(/^ERR_/),
  })
  expect(await state()).toBe('running')
  expect((await on('a', 'upgrade', 'shop', fileOf('second'))).stdout).toContain('the loop has halted')
  await expect.poll(async () => (await on('a', 'get')).stdout, WAIT).toMatch(/halted.*upgraded by hand/)
  expect(await node.program<Shop>('shop').greeting()).toBe('new')
  expect(await on('a', 'discard-upgrade', 'shop', '--yes')).toMatchObject({ status: 0 })
  await expect.poll(state, WAIT).toBe('running')
  expect((await control.records({ subject: 'shop' })).filter(({ what, who }) => who === 'loop' && what === 'halt')).toHaveLength(2)
  expect(await node.program<Shop>('shop').greeting()).toBe(1)
})
