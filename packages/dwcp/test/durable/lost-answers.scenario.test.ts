// A copy that goes on in the place of a later state must not give out what that state has given out.
import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { connectClient, type DwcpNode, formatAddress } from '../../src/index.ts'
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

test.each([false, true])('a revived copy has new seeds and keys, and a restart changes neither (sleeps: %s)', async (sleeps) => {
  const nodes = new TestNodes()
  const underWay: string[] = []
  function hang(this: { idempotencyKey: string }): Promise<void> {
    underWay.push(this.idempotencyKey)
    return new Promise(() => {})
  }
  const options = { listen: { port: await reservePort() }, effects: { charge, hang } }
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

test('an older copy that is left of a buried owner has new seeds and keys', async () => {
  const nodes = new TestNodes()
  const members = ['a', 'b', 'c']
  const peers = Object.fromEntries(await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }])))
  const group = { members, electionTimeoutMs: 1000, heartbeatMs: 100 }
  const start = (id: string): Promise<DwcpNode> => nodes.start(id, { peers, listen: peers[id], group, effects: { charge } })
  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
  await acquainted(a, b, c)
  const module = await build(false)
  await eventually(() => a.run(module, { id: 'shop', durable: { replicas: 2 } }))
  const keepers = (): readonly string[] => a.workloads().find(({ id }) => id === 'shop')?.durable?.keepers ?? []
  await vi.waitUntil(() => keepers().length === 3, { timeout: 60_000 })
  await a.program<Shop>('shop').order()
  await c.close()
  await vi.waitUntil(() => keepers().length === 2, { timeout: 60_000 })
  const lost = [...(await a.program<Shop>('shop').order()), ...(await a.program<Shop>('shop').order())]
  await Promise.all([a, b].map((node) => node.group.close()))
  await Promise.all([a.close(), b.close()])
  const survivor = await start('c')
  await eventually(() => survivor.operations.call('group.recover', { lost: ['a', 'b'] }))
  const order = (): Promise<string[]> =>
    survivor
      .program<Shop>('shop')
      .order()
      .catch((error: unknown) => survivor.revive('shop').then(() => Promise.reject(error)))
  expect((await eventually(order)).filter((one) => lost.includes(one))).toEqual([])
})
