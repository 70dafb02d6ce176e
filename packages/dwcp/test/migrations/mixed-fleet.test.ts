// DWCP_RELEASED names a build of 3.3.0, and DWCP_FIFTH_RELEASE one of 3.2.0. Their classes and nodes work together with today's.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { moduleTraits } from '@dwcp/migration'
import { buildProgram } from '@dwcp/program'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { openStage } from '../client/stage.ts'

interface Cart {
  add(): void
  look(): unknown
}

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const FIFTH_RELEASE = process.env['DWCP_FIFTH_RELEASE'] ?? ''
const LONG = { timeout: 300_000 }
const LIST = 'static migrations = { 1: { up(f) { const { price: price1 } = f; f.price = price1 * 100 }, down(f) { f.price /= 100 } } }'
const LIBRARY = `let texts
  export class Sum { cents = 5; toJSON() { return this.cents } }
  export class Interned { constructor() { texts = ['tea'] } toJSON() { return texts[0] } }`

const load = (release: string, name: string) => import(pathToFileURL(join(release, 'packages', name, 'dist/index.js')).href)

async function build(members: string, release?: string, made = 'Sum'): Promise<Uint8Array> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-class-'))
  const methods = `add() { this.sum = new lines.${made}() } look() { return [this.price, this.sum?.toJSON()] }`
  try {
    mkdirSync(join(folder, 'node_modules', 'lines'), { recursive: true })
    writeFileSync(join(folder, 'node_modules', 'lines', 'index.js'), LIBRARY)
    writeFileSync(join(folder, 'cart.ts'), `import * as lines from 'lines'\nexport default class { ${members}; price = 7; ${methods} }`)
    return await (release ? (await load(release, 'program')).buildProgram : buildProgram)(join(folder, 'cart.ts'))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

test.skipIf(RELEASED === '').each([false, true])('a class of 3.3.0 goes up and down on either node (sleeps: %s)', LONG, async (sleeps) => {
  const head = `static sleeps = ${sleeps};`
  const [first, released, today] = await Promise.all([build(head, RELEASED), build(head + LIST, RELEASED), build(head + LIST)])
  expect(moduleTraits(today).migrations?.[0]?.digest).toBe(moduleTraits(released).migrations?.[0]?.digest)
  const stage = openStage()
  const older = await stage.node('a', {}, await load(RELEASED, 'dwcp'))
  await older.run(first, { id: 'cart', durable: true })
  await older.program<Cart>('cart', 'ann').add()
  for (const next of [today, released, first, released]) await older.upgrade('cart', next)
  await older.close()
  const node = await stage.node('a')
  const cart = node.program<Cart>('cart', 'ann')
  expect(await cart.look()).toEqual([700, 5])
  await node.upgrade('cart', first)
  expect(await cart.look()).toEqual([7, 5])
  for (const next of [today, released, today]) await node.upgrade('cart', next)
  expect(await cart.look()).toEqual([700, 5])
})

test.skipIf(RELEASED === '')('a value of a library that 3.3.0 has left is refused if its JSON throws', LONG, async () => {
  const node = await openStage().node('a')
  await node.run(await build('', RELEASED, 'Interned'), { id: 'cart', durable: true })
  await node.program<Cart>('cart').add()
  await expect(node.upgrade('cart', await build('', undefined, 'Interned'))).rejects.toThrow('whose toJSON throws')
})

test.skipIf(FIFTH_RELEASE === '')('a build of 3.2.0, which ignores the list, is not taken for an earlier release', LONG, async () => {
  const [ignoring, today, later] = await Promise.all([build(LIST, FIFTH_RELEASE), build(LIST), build(`${LIST}; more = 1`)])
  const node = await openStage().node('a')
  await node.run(ignoring, { id: 'old', durable: true })
  await node.run(today, { id: 'new', durable: true })
  await expect(node.upgrade('old', today)).rejects.toMatchObject({ details: { reason: 'ignored' } })
  await expect(node.upgrade('new', ignoring)).rejects.toMatchObject({ details: { reason: 'ignored' } })
  expect((await node.upgrade('old', later)).upgrade?.warnings).toContainEqual(expect.stringContaining('ignored its static migrations'))
})

test.skipIf(FIFTH_RELEASE === '')('a copy of a class with migrations does not count on a node of 3.2.0', LONG, async () => {
  const stage = openStage()
  const group = { members: ['a', 'b'] }
  const owner = await stage.node('a', { group })
  const options = { group, join: [`127.0.0.1:${owner.address.port}`], listen: { host: '127.0.0.1', port: await reservePort() } }
  const replica = await stage.node('b', options)
  const until = (status: object): Promise<void> => vi.waitFor(() => expect(owner.workloads('cart')).toMatchObject([status]), 60_000)
  await owner.run(await build(LIST), { id: 'cart', durable: { replicas: 1 } })
  await until({ durable: { keepers: ['a', 'b'] } })
  await replica.close()
  const older = await stage.node('b', options, await load(FIFTH_RELEASE, 'dwcp'))
  await until({ status: 'degraded', reason: 'b: it is too old for a class with migrations', durable: { keepers: ['a'] } })
  await older.close()
  await stage.node('b', options)
  await until({ durable: { keepers: ['a', 'b'] } })
})
