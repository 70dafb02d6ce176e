// What a node does so that the method `upgraded` runs once for each object, and with the settings of its release.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Logger, silentLogger } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { type DwcpNode, hasUpgradedMethod, startNode } from '../../src/internal.ts'
import { buildSource } from './builds.ts'

interface Wallet {
  pay(amount: number): void
  hold(isHeld: boolean): void
  wait(): void
  release(): void
  read(): readonly [amount: number, rate: string | undefined]
}

const LONG = { timeout: 180_000 }
const build = (sleeps: boolean, parent: string): Promise<Uint8Array> =>
  buildSource(`import { env } from '@dwcp/program'
    let release
    class Parent { ${parent} }
    export default class extends Parent {
      static sleeps = ${sleeps}
      static startsOver = ['release']
      amount = 0
      pay(amount) { this.amount += amount }
      hold(isHeld) { this.waiter = isHeld ? () => {} : undefined }
      wait() { return new Promise((resolve) => { release = resolve }) }
      release() { release?.() }
      read() { return [this.amount, env.RATE] }
    }`)
const CONVERTS = 'upgraded(former) { this.amount = former.amount * Number(env.RATE) }'
const [shared, sharedNext, sleeping, sleepingNext] = await Promise.all([
  build(false, ''),
  build(false, CONVERTS),
  build(true, ''),
  build(true, CONVERTS),
])
const NAMES = Array.from({ length: 8 }, (_, index) => `user-${index}`)

async function start(module: Uint8Array, names: readonly string[], shards = 1, logger = silentLogger): Promise<DwcpNode> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-upgraded-'))
  const node = await startNode({ id: 'a', dataDirectory, plaintext: true, logger })
  onTestFinished(() => node.close().then(() => rmSync(dataDirectory, { recursive: true })))
  await node.run(module, { id: 'w', durable: true, shards })
  await Promise.all(names.map((name) => walletOf(node, name).pay(7)))
  return node
}

const walletOf = (node: DwcpNode, name: string) => node.program<Wallet>('w', name, { timeoutMs: 120_000 })
const readAll = (node: DwcpNode): Promise<unknown> => Promise.all(NAMES.map((name) => walletOf(node, name).read()))
const objectsOf = async (node: DwcpNode): Promise<{ objects: { name: string; shard: string }[] }> =>
  Object(await node.operations.call('objects', { workload: 'w' }))

test('the method is found in the data of a module, also in a parent class', async () => {
  const modules = [shared, sharedNext, sleeping, sleepingNext, await loadWorkload('kv')]
  expect(await Promise.all(modules.map(hasUpgradedMethod))).toEqual([false, true, false, true, false])
})

test('repeating an upgrade completes the shards that lack it, and converts no other again', LONG, async () => {
  const node = await start(shared, NAMES, 2)
  const blocking = walletOf(node, (await objectsOf(node)).objects.find(({ shard }) => shard === 'w~1')?.name ?? '')
  await blocking.hold(true)
  await expect(node.fleet.upgrade('w', sharedNext, { env: { RATE: '100' } })).rejects.toThrow('upgrade w again')
  await blocking.hold(false)
  await node.fleet.upgrade('w', sharedNext, { env: { RATE: '100' } })
  expect(await readAll(node)).toEqual(NAMES.map(() => [700, '100']))

  const note = expect.stringContaining('does not run again')
  expect(
    await node.operations.call('upgrade', { workload: 'w', module: Buffer.from(sharedNext).toString('base64'), dryRun: true }),
  ).toMatchObject({ note })
  expect(await node.fleet.upgrade('w', sharedNext, { env: { RATE: '5' } })).toMatchObject({ note })
  expect(await readAll(node)).toEqual(NAMES.map(() => [700, '5']))
  expect((await node.upgrade('w', shared)).upgrade?.warnings).toEqual([expect.stringContaining('goes back over the method upgraded')])
})

test('repeating an upgrade of sleeping objects tries only those that were left behind, and keeps the former state', LONG, async () => {
  const node = await start(sleeping, NAMES)
  const blocking = walletOf(node, 'user-3')
  await blocking.hold(true)
  await node.fleet.upgrade('w', sleepingNext, { env: { RATE: '100' } })
  await blocking.hold(false)
  expect(await readAll(node)).toEqual(NAMES.map((name) => [name === 'user-3' ? 7 : 700, '100']))
  await node.upgrade('w', sleepingNext)
  expect(await readAll(node)).toEqual(NAMES.map(() => [700, '100']))
  await node.operations.call('revert', { workload: 'w' })
  expect(await readAll(node)).toEqual(NAMES.map(() => [7, undefined]))
})

test('an upgrade that is completed by a second order is reverted in all shards', LONG, async () => {
  const node = await start(shared, NAMES, 3)
  const next = await build(false, 'static migrations = { 1(fields) { fields.amount *= 100 } }')
  await walletOf(node, 'user-3').hold(true)
  await expect(node.upgrade('w', next)).rejects.toThrow('only the shards before it')
  await walletOf(node, 'user-3').hold(false)
  await node.upgrade('w', next)
  expect(await readAll(node)).toEqual(NAMES.map(() => [700, undefined]))
  await node.operations.call('revert', { workload: 'w' })
  expect(await readAll(node)).toEqual(NAMES.map(() => [7, undefined]))
})

test('an upgrade does not begin while another is on its way through the shards', LONG, async () => {
  const order: unknown[] = []
  const note: Logger['info'] = ({ workload }, message) => void (message === 'the program was upgraded' && order.push(workload))
  const node = await start(shared, [], 3, { ...silentLogger, info: note, warn: note })
  await Promise.all([sharedNext, shared].map((module) => node.upgrade('w', module)))
  expect(order).toEqual(['w', 'w~1', 'w~2', 'w', 'w~1', 'w~2'])
})

test('the upgrade from a shared heap warns that the method gets the settings of a later time', LONG, async () => {
  const node = await start(shared, ['ann'])
  const { upgrade } = await node.fleet.upgrade('w', sleepingNext, { env: { RATE: '100' } })
  expect(upgrade?.warnings).toEqual([expect.stringContaining('keep them until all are')])
})

test('an object that is carried late converts with the settings of that release, and then has the present ones', LONG, async () => {
  const node = await start(sleeping, NAMES)
  // A call that waits keeps its object on the former code for some seconds, as a long sweep would.
  const ann = walletOf(node, 'user-0')
  const bob = walletOf(node, 'user-1')
  const waits = Promise.allSettled([ann.wait(), bob.wait()])
  await readAll(node)
  await node.fleet.upgrade('w', sleepingNext, { env: { RATE: '100' } })
  await node.env.set('w', { RATE: '2' })
  await ann.release()
  expect(await ann.read()).toEqual([700, '2'])
  await node.fleet.upgrade('w', sleeping, { env: { RATE: '3' } })
  await bob.release()
  expect(await bob.read()).toEqual([700, '3'])
  await waits
})
