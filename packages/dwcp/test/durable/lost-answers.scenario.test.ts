// A copy that goes on in the place of a later state must not give out what that state has given out.
import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { connectClient, type DwcpNode, formatAddress, type NodeOptions } from '../../src/index.ts'
import { acquainted, TestNodes } from '../fleet/nodes.ts'
import { buildSource } from '../sleepers/builds.ts'

interface Shop {
  order(): string[]
  begin(): void
  push(): number
}

vi.setConfig({ testTimeout: 180_000 })
const build = (sleeps: boolean): Promise<Uint8Array> =>
  buildSource(`import { effects, Feed } from '@dwcp/program'
  export default class { static sleeps = ${sleeps}
    async order() { return [crypto.randomUUID(), String(Math.random()), await effects().charge()] }
    events = new Feed()
    push() { this.events.push(1); return this.events.next }
    begin() { void effects().hang() } }`)

function charge(this: { idempotencyKey: string }): string {
  return this.idempotencyKey
}

/** An effect that never ends, and notes its keys. */
const hangInto = (keys: string[]) =>
  function hang(this: { idempotencyKey: string }): Promise<void> {
    keys.push(this.idempotencyKey)
    return new Promise(() => {})
  }

const WAIT = { timeout: 60_000, interval: 200 }
const shopOn = (node: DwcpNode) => node.program<Shop>('shop')

test.each([false, true])('a revived copy has new seeds and keys, and a restart changes neither (sleeps: %s)', async (sleeps) => {
  const nodes = new TestNodes()
  const underWay: string[] = []
  const options = { listen: { port: await reservePort() }, effects: { charge, hang: hangInto(underWay) } }
  let node = await nodes.start('a', options)
  async function restart(between = (): void => {}): Promise<void> {
    await node.close()
    between()
    node = await nodes.start('a', options)
  }
  const [disk = '', snapshot = ''] = ['a', 'snapshot'].map((name) => join(nodes.home, name))
  await node.run(await build(sleeps), { id: 'shop', durable: true })
  await using client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
  const shop = client.program<Shop>('shop', undefined, { timeoutMs: 60_000 })
  await shop.begin()
  await shop.order()
  await restart(() => cpSync(disk, snapshot, { recursive: true }))
  const lost = [...(await shop.order()), ...(await shop.order())]
  await restart(() => {
    rmSync(disk, { recursive: true })
    renameSync(snapshot, disk)
  })
  await expect(shop.order()).rejects.toMatchObject({ code: 'ERR_CORE_STORED_WORKLOAD' })
  underWay.length = 1
  await node.revive('shop')
  const later = await shop.order()
  expect(later.filter((one) => lost.includes(one))).toEqual([])
  await vi.waitUntil(() => underWay.length > 1, { timeout: 30_000 })
  expect(new Set(underWay).size).toBe(1)
  // Whatever renumbers the effects also renumbers the feeds.
  const position = await shop.push()
  await restart()
  expect(await shop.push()).toBe(position + 1)
})

type Member = 'a' | 'b' | 'c'

/** Three members, of which a runs the shop. */
async function inGroup(replicas: number) {
  const nodes = new TestNodes()
  const members = ['a', 'b', 'c']
  const peers = Object.fromEntries(await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }])))
  const underWay: string[] = []
  const effects = { charge, hang: hangInto(underWay) }
  const running = new Map<Member, DwcpNode>()
  async function start(id: Member, more: NodeOptions['group'] = { members }): Promise<DwcpNode> {
    const node = await nodes.start(id, { peers, listen: peers[id], group: { electionTimeoutMs: 1000, heartbeatMs: 100, ...more }, effects })
    running.set(id, node)
    return node
  }
  /** They leave their group first, so that none hands anything over. */
  async function lose(...ids: readonly Member[]): Promise<void> {
    await Promise.all(ids.map(async (id) => running.get(id)?.group.close()))
    await Promise.all(ids.map(async (id) => running.get(id)?.close()))
  }
  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
  await acquainted(a, b, c)
  const module = await build(false)
  await eventually(() => a.run(module, { id: 'shop', durable: { replicas } }))
  const keepers = (): readonly string[] => a.ownership.known('shop')?.keepers ?? []
  await vi.waitUntil(() => keepers().length === replicas + 1, WAIT)
  await shopOn(a).begin()
  await shopOn(a).order()
  return { a, b, c, start, lose, keepers, underWay, home: nodes.home }
}

const fillStore = (node: DwcpNode): Promise<unknown> => node.operations.call('kv.settings', { storeBytesMax: 1 })

/** Revives the shop if the group knows that its copy is an old one. */
const orderOn = (node: DwcpNode): Promise<string[]> =>
  vi.waitFor(
    () =>
      shopOn(node)
        .order()
        .catch((error: unknown) => node.revive('shop').then(() => Promise.reject(error))),
    WAIT,
  )

test.each(['that is no longer listed', 'that looks current', 'in a cluster that succeeds its own'])(
  'a recovery gives new seeds and keys to a copy %s, also with a full store',
  async (copy) => {
    const { a, c, keepers, lose, start, underWay } = await inGroup(2)
    await fillStore(c)
    await (copy.includes('listed') ? c.close() : lose('c'))
    await vi.waitUntil(() => keepers().length === 2, WAIT)
    const lost = [...(await shopOn(a).order()), ...(await shopOn(a).order())]
    await lose('a', 'b')
    underWay.length = 1
    const isByHand = copy.includes('succeeds')
    const survivor = await start('c', isByHand ? { members: ['c'], cluster: 'next', recoverFromCluster: 'dwcp' } : undefined)
    if (isByHand) for (const name of ['a', 'b']) await vi.waitFor(() => survivor.ownership.declareNodeDead(name), WAIT)
    else await vi.waitFor(() => survivor.operations.call('group.recover', { lost: ['a', 'b'] }), WAIT)
    expect((await orderOn(survivor)).filter((one) => lost.includes(one))).toEqual([])
    await vi.waitUntil(() => underWay.length > 1, WAIT)
    expect(new Set(underWay).size).toBe(1)
  },
)

test('a recovery gives new seeds to a program that still runs, unless no lost member had a copy', async () => {
  const { a, lose, start } = await inGroup(2)
  await a.run(await build(false), { id: 'mine', durable: { replicas: 0 } })
  const position = await a.program<Shop>('mine').push()
  await lose('b', 'c')
  await vi.waitFor(() => a.operations.call('group.recover', { lost: ['b', 'c'] }), WAIT)
  const later = await orderOn(a)
  expect(await a.program<Shop>('mine').push()).toBe(position + 1)
  // The owner could not know whether the others had taken over. This is what they would have given out.
  await lose('a')
  const [b] = await Promise.all([start('b'), start('c')])
  await vi.waitFor(() => b.ownership.declareNodeDead('a'), WAIT)
  expect((await orderOn(b)).filter((one) => later.includes(one))).toEqual([])
})

test.each([false, true])('a full store does not keep an old copy from its revival with new seeds (buried: %s)', async (isBuried) => {
  const { a, b, home, start } = await inGroup(0)
  const [disk = '', snapshot = ''] = ['a/durable', 'snapshot'].map((name) => join(home, name))
  await a.close()
  cpSync(disk, snapshot, { recursive: true })
  let node = await start('a')
  const lost = await orderOn(node)
  await node.close()
  rmSync(disk, { recursive: true })
  renameSync(snapshot, disk)
  await vi.waitFor(() => fillStore(b), WAIT)
  if (isBuried) await b.ownership.declareNodeDead('a')
  node = await start('a')
  await vi.waitFor(() => node.revive('shop'), WAIT)
  expect((await orderOn(node)).filter((one) => lost.includes(one))).toEqual([])
  const position = await shopOn(node).push()
  await node.close()
  node = await start('a')
  expect(await vi.waitFor(() => shopOn(node).push(), WAIT)).toBe(position + 1)
})

test.each([1, 3])('a client notices that a group of %i has come back from before several restarts', async (size) => {
  const nodes = new TestNodes()
  const members = ['a', 'b', 'c'].slice(0, size)
  const peers = Object.fromEntries(await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }])))
  const group = { members, electionTimeoutMs: 1000, heartbeatMs: 100 }
  let running: DwcpNode[] = []
  async function restart(between = (_disk: string): void => {}): Promise<DwcpNode> {
    for (const node of running) await node.close()
    for (const id of members) between(join(nodes.home, id))
    running = await Promise.all(members.map((id) => nodes.start(id, { peers, listen: peers[id], group, effects: { charge } })))
    return running[0] as DwcpNode
  }
  let node = await restart()
  const module = await build(false)
  await vi.waitFor(() => node.run(module, { id: 'shop', durable: { replicas: 0 } }), WAIT)
  await orderOn(await restart((disk) => cpSync(disk, `${disk}.old`, { recursive: true })))
  node = await restart()
  await orderOn(node)
  await using client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
  const shop = client.program<Shop>('shop', undefined, { timeoutMs: 60_000 })
  await shop.order()
  node = await restart((disk) => {
    rmSync(disk, { recursive: true })
    renameSync(`${disk}.old`, disk)
  })
  await vi.waitUntil(() => node.workloads()[0]?.state === 'running', WAIT)
  await expect(shop.order()).rejects.toMatchObject({ code: 'ERR_CORE_STORED_WORKLOAD' })
})
