// Which releases an object that has slept passes. The clock of the test kit stands still, so the sweep never reaches the last objects.
import { customSection } from '@dwcp/wasm/internal'
import { expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { buildSource } from '../sleepers/builds.ts'

interface Cart {
  set(fields: object): void
  look(): Record<string, unknown>
}

const build = (members: string, before = ''): Promise<Uint8Array> =>
  buildSource(`${before}
  export default class { static sleeps = true; ${members}; set(fields) { Object.assign(this, fields) } look() { return { ...this } } }`)

async function begin(module: Uint8Array) {
  const program = await testProgram<Cart>(module)
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'ann']) await program.object(name).look()
  return program
}

test('releases of other methods are one step for a sleeper', async () => {
  const logging = (answer: number): Promise<Uint8Array> =>
    build(`constructor(name) { if (name === 'ann') console.log('made') } answer() { return ${answer} }`)
  const releases = await Promise.all([logging(1), logging(2)])
  const program = await begin(releases[0])
  for (let index = 0; index < 5; index++) await program.upgrade(releases[index % 2] as Uint8Array)
  await program.object('ann').look()
  expect(program.logs.map(({ text }) => text)).toEqual(['made', 'made'])
})

test.each([
  ['nothing', 'plan = 1', '', true],
  ['a migration of other fields', 'static migrations = { 1(f) { f.plan = f.lines.length } }', '', true],
  ['a field', 'plan = this.rate()', '', false],
  ['another method', 'plan = this.other(); other() { return this.rate() }', '', false],
  ['a computed name', `plan = this['ra' + String('te')]()`, '', false],
  ['a function that gets the object', 'plan = all(this)', 'const all = (one) => Object.getPrototypeOf(one)', false],
  ['a function in a field', 'find = find; plan = this.find()', 'function find() { return this }', false],
  ['the class', 'plan = this.constructor.prototype', '', false],
])('a method that is reached by %s changes what a release does to a sleeper, or not', async (_, members, before, isSame) => {
  const entryOf = async (rate: number): Promise<string> =>
    JSON.parse(Buffer.from(customSection(await build(`${members}; rate() { return ${rate} }`, before), 'dwcp.program') ?? []).toString())
      .entry
  expect((await entryOf(1)) === (await entryOf(2))).toBe(isSame)
})

test('an object that has failed on a way down does not take the next migration of that number for its own', async () => {
  const by = (factor: number, down: string, more = ''): Promise<Uint8Array> =>
    build(`static migrations = { 1: { up(f) { f.price *= ${factor} }, down(f) { ${down}; f.price /= ${factor} }, ${more} } }; price = 7`)
  const [first, bad, mended] = await Promise.all([build('price = 7'), by(10, `if (f.isOdd) throw new Error('odd')`), by(10, '')])
  const good = await by(100, '', `replaces: ['${JSON.parse(String(Buffer.from(customSection(bad, 'dwcp.migrations') ?? [])))[0].digest}']`)
  const program = await begin(first)
  await program.upgrade(bad)
  await program.object('ann').set({ isOdd: true })
  for (const next of [first, good]) await program.upgrade(next)
  await program.object('ann').look()
  expect(program.logs.at(-1)?.text).toContain('it has not come down from the former migration 1')
  for (const next of [first, mended, first, good]) await program.upgrade(next)
  for (const name of ['a', 'ann']) expect((await program.object(name).look())['price']).toBe(700)
})

test('a correction warns that a later migration may lack the fields of the releases that are left out', async () => {
  const [first, bad] = await Promise.all([build('price = 7'), build(`static migrations = { 1(f) { f.price *= 10 } }; roles = ['reader']`)])
  const { digest } = JSON.parse(String(Buffer.from(customSection(bad, 'dwcp.migrations') ?? [])))[0]
  const good = await build(
    `static migrations = { 1: { up(f) { f.price *= 100 }, replaces: ['${digest}'] }, 2(f) { f.roles = f.roles?.length } }`,
  )
  const program = await begin(first)
  await program.upgrade(bad)
  expect((await program.upgrade(good))?.warnings).toContainEqual(expect.stringContaining('later migrations must not count on the fields'))
})
