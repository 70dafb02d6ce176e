// Classes that a release has built are upgraded to today's and back. `npm run test:released` runs this.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { buildProgram } from '@dwcp/program'
import { moduleTraits } from '@dwcp/wasm/internal'
import { expect, test } from 'vitest'
import { openStage } from '../client/stage.ts'

interface Cart {
  add(): void
  look(): unknown
}

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const FIFTH_RELEASE = process.env['DWCP_FIFTH_RELEASE'] ?? ''
const SIXTH_RELEASE = process.env['DWCP_SIXTH_RELEASE'] ?? ''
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

test.for([
  ['the last release', false, RELEASED],
  ['the last release', true, RELEASED],
  ['3.3.0', false, SIXTH_RELEASE],
  ['3.3.0', true, SIXTH_RELEASE],
] as const)('a class of %s goes up and down on either node (sleeps: %s)', LONG, async ([_name, sleeps, release], { skip }) => {
  skip(release === '')
  const head = `static sleeps = ${sleeps};`
  const [first, released, today] = await Promise.all([build(head, release), build(head + LIST, release), build(head + LIST)])
  expect(moduleTraits(today).migrations?.[0]?.digest).toBe(moduleTraits(released).migrations?.[0]?.digest)
  const stage = openStage()
  const older = await stage.node('a', {}, await load(release, 'dwcp'))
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

test.for([false, true])('a static field of the last release is not lost unasked (sleeps: %s)', LONG, async (sleeps, { skip }) => {
  skip(RELEASED === '')
  const members = `static sleeps = ${sleeps}; static next = 1; count() { return this.constructor.next++ }`
  const [released, today, lenient] = await Promise.all([
    build(members, RELEASED),
    build(members),
    build(`${members}; static startsOver = ['default.next']`),
  ])
  const node = await openStage().node('a')
  await node.run(released, { id: 'cart', durable: true })
  const cart = node.program<{ count(): number }>('cart')
  for (const next of [today, released]) await node.upgrade('cart', next)
  await cart.count()
  await expect(node.upgrade('cart', today)).rejects.toThrow(/changed in default.next: the running build, of DWCP 3.4.0/)
  await node.upgrade('cart', lenient)
  expect(await cart.count()).toBe(1)
})

test.skipIf(SIXTH_RELEASE === '')('a value of a library that 3.3.0 has left is refused if its JSON throws', LONG, async () => {
  const node = await openStage().node('a')
  await node.run(await build('', SIXTH_RELEASE, 'Interned'), { id: 'cart', durable: true })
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
