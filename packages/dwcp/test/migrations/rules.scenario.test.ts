// What the build and the upgrade refuse of migrations. The classes run in the test kit, which has the engine of a node.
import { moduleTraits } from '@dwcp/wasm/internal'
import { describe, expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { buildSource } from '../sleepers/builds.ts'
import { build, listing, type Subject } from './subjects.ts'

const digestOf = (module: Uint8Array): string | undefined => moduleTraits(module).migrations?.[0]?.digest
const SLEEPS = 'static sleeps = true;'

describe('the build', () => {
  test.each([
    ['1() {}, 3() {}', '', 'migration 2 is missing'],
    ['0() {}', '', 'migrations are numbered from 1'],
    ['1() {}, 1() {}', '', 'has the number 1 twice'],
    ['1: { up() {}, dwon() {} }', '', 'must be a function, or an object with up, down, replaces'],
    ['async 1() {}', '', 'migration 1 cannot be async'],
    ['1: rename("a")', 'const rename = (key) => (f) => { f.b = f[key] }', 'is made by another function'],
    ['1(f) { f.id = next() }', 'let last = 0\nconst next = () => ++last', /room\.ts:2:22: migration 1 uses last, which can change/],
    ['1: { up() {}, down(f) { f.rate = RATES.eur } }', 'const RATES = { eur: 1 }', 'down of migration 1 uses RATES'],
    ['1(f) { f.item = new Item() }', 'class Item { static count = 0; id = Item.count++ }', 'uses Item.count'],
    ['1(f) { f = { ...f, cents: 1 } }', '', 'assigns to its argument'],
    ['1({ cents }) { cents *= 100 }', '', 'assigns to its argument'],
    ['1: (f) => { f.all = this.all }', '', 'uses `this`'],
    ['1(f) { f.rate = env.RATE }', `import { env } from '@dwcp/program'`, 'migration 1 uses env'],
  ])('refuses %s', async (migrations, before, message) => {
    await expect(build(listing(migrations), before)).rejects.toThrow(message)
  })

  test.each([
    [
      `${listing('1(f) { f.runs++ }')} upgraded(former) { Main.migrations[1](former); this.runs = former.runs }`,
      1,
      'the class has upgraded(former)',
    ],
    ['static migrations = [(f) => { f.runs++ }];', 0, 'it is no numbered list'],
  ])('leaves the member to a class that has it for its own ends, and the upgrade warns: %s', async (members, runs, why) => {
    const program = await testProgram<Subject>(await build('runs = 0;'))
    await program.main.run('')
    const report = await program.upgrade(await build(`${members} runs = 0;`))
    expect(report.warnings).toEqual([expect.stringContaining(`static migrations was not run, since ${why}`)])
    expect([report.migrated, await program.main.run('return this.runs')]).toEqual([undefined, runs])
  })

  test('gives a migration the same digest until its meaning changes', async () => {
    const helper = (factor: number): string => `const FACTOR = ${factor}; function toCents(value) { return value * FACTOR }`
    const digests = await Promise.all([
      build(listing('1(fields) { fields.cents = toCents(fields.euros) }'), helper(100)),
      build(
        listing('1: {\n up: (fields: any) => {\n // Rounds.\n fields.cents = toCents(fields.euros)\n }, down() {} }, 2() {}'),
        `export const fields = [], value = []; ${helper(100)}`,
      ),
      build(listing('1(fields) { fields.cents = toCents(fields.euros) }'), helper(10)),
    ]).then((modules) => modules.map(digestOf))
    expect(digests).toEqual([digests[0], digests[0], expect.not.stringMatching(String(digests[0]))])
  })
})

describe('objects that sleep', async () => {
  const ONE = '1(f) { f.list.push(1) }'
  const TWO = '2(f) { f.list.push(f.extra.length) }'
  const version = (migrations: string, more = ''): Promise<Uint8Array> =>
    build(`${SLEEPS} ${listing(migrations)} list = []; extra = ''; ${more}`)
  const [zero, one, two] = await Promise.all([
    version(''),
    version(ONE, `constructor(name) { if (name === 'ann') console.log('in between') }`),
    version(`${ONE}, ${TWO}`),
  ])
  async function begin(code = '') {
    const program = await testProgram<Subject>(zero)
    // The sweep begins with the first objects, and does not reach the last while the clock stands still.
    for (const name of ['a', 'b', 'c', 'd', 'ann']) await program.object(name).run(name === 'ann' ? code : '')
    return program
  }

  test('pass each build in between once', async () => {
    const program = await begin()
    for (const next of [one, one, two, two]) await program.upgrade(next)
    expect(await program.object('ann').run('return this.list')).toEqual([1, 0])
    expect(program.logs.map(({ text }) => text)).toEqual(['in between'])
  })

  test('run a migration with the methods that its own release had', async () => {
    const SUM = '1(f) { f.list.push(f.line?.total()) }'
    const withLine = (migrations: string, total: number): Promise<Uint8Array> =>
      build(`${SLEEPS} ${listing(migrations)} list = []; line = new Line();`, `class Line { total() { return ${total} } }`)
    const [first, ...later] = await Promise.all([withLine('', 5), withLine(SUM, 5), withLine(`${SUM}, 2() {}`, 500)])
    const program = await testProgram<Subject>(first)
    for (const name of ['a', 'b', 'c', 'd', 'ann']) await program.object(name).run('')
    for (const next of later) await program.upgrade(next)
    expect(await program.object('ann').run('return this.list')).toEqual([5])
  })

  test('keep a migration from being removed until all have run it', async () => {
    const [program, trimmed] = await Promise.all([begin(), version(TWO)])
    await program.upgrade(two)
    await expect(program.upgrade(trimmed)).rejects.toMatchObject({
      code: 'ERR_WORKLOAD_VERSION',
      details: { reason: 'removed', migration: 1 },
    })
    await program.advance(60_000)
    await program.upgrade(trimmed)
    expect(await program.object('ann').run('return this.list')).toEqual([1, 0])
  })

  test('keep their code if a migration fails, and take its correction', async () => {
    const program = await begin('this.extra = null')
    await program.upgrade(two)
    expect(await program.object('ann').run('return this.list')).toEqual([])
    const corrected = 'up(f) { f.list.push(f.extra?.length ?? -1) }'
    const refusal = await program.upgrade(await version(`${ONE}, 2: { ${corrected} }`)).then(() => '', String)
    expect(refusal).toContain('migration 2 has changed')
    await program.upgrade(await version(`${ONE}, 2: { ${corrected}, ${/replaces: \[.*\]/.exec(refusal)?.[0]} }`))
    expect(await program.object('ann').run('return this.list')).toEqual([1, -1])
    expect(await program.object('a').run('return this.list')).toEqual([1, 0])
  })

  test('go back by a way down that was added later, also one that has failed on the way up', async () => {
    const program = await begin('this.extra = null')
    await program.upgrade(two)
    await expect(program.upgrade(one)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_VERSION', details: { reason: 'no-way-down' } })
    await program.upgrade(await version(`${ONE}, 2: { up${TWO.slice(1)}, down(f) { f.list.pop() } }`))
    await program.upgrade(one)
    for (const name of ['a', 'd', 'ann']) expect(await program.object(name).run('return this.list')).toEqual([1])
  })

  test('still run the method upgraded that they have slept through', async () => {
    const [program, converting] = await Promise.all([begin(), version('', `upgraded(former) { this.list = [...former.list, 'upgraded'] }`)])
    for (const next of [converting, one, two]) await program.upgrade(next)
    expect(await program.object('ann').run('return this.list')).toEqual(['upgraded', 1, 0])
  })
})

describe('an upgrade of objects that have passed a migration', async () => {
  const LIST = '{ 1: { up(f) { f.cents *= 100 }, down(f) { f.cents /= 100 } } }'
  const [first, migrating] = await Promise.all([build('cents = 70;'), build(`static migrations = ${LIST}; cents = 7000;`)])

  test.each([
    ['is deleted', ''],
    ['lacks the word static', `migrations = ${LIST};`],
    ['is misspelt', `static migration = ${LIST};`],
    ['is ignored', `static migrations = ${LIST}; upgraded() {}`],
    ['is spread from nothing', 'static migrations = { ...globalThis.misspelt };'],
  ])('is refused if the list %s, and goes back to the release before it', async (_, members) => {
    const program = await testProgram<Subject>(first)
    await program.upgrade(migrating)
    await expect(program.upgrade(await build(`${members} cents = 7000;`))).rejects.toMatchObject({ details: { reason: 'lost' } })
    expect(await program.main.run('return this.cents')).toBe(7000)
    await program.upgrade(first)
    expect(await program.main.run('return this.cents')).toBe(70)
  })

  test('is refused if only the parent class has an empty list', async () => {
    const program = await testProgram<Subject>(migrating)
    const next = await buildSource('class Base { static migrations = {} }; export default class extends Base { cents = 7000 }')
    await expect(program.upgrade(next)).rejects.toMatchObject({ details: { reason: 'lost' } })
  })

  test('goes back to a release that they have never had only if its list is empty', async () => {
    const program = await testProgram<Subject>(migrating)
    await expect(program.upgrade(first)).rejects.toThrow('write `static migrations = {}`')
    await program.upgrade(await build(`${listing('')} cents = 0;`))
    expect(await program.main.run('return this.cents')).toBe(70)
  })

  test('is refused if only the digit of a variable has changed, unless that form is named', async () => {
    const taking = (line: string, more = '', before = ''): Promise<Uint8Array> =>
      build(listing(`1: { up(f) { const { line1, line2 } = f; f.street = ${line} }, ${more} }`), before)
    const [faulty, corrected] = await Promise.all([taking('line2'), taking('line1')])
    const program = await testProgram<Subject>(faulty)
    // The bundler renames the variables of the migration here.
    await program.upgrade(await taking('line2', '', 'export const f = [], line1 = [], line2 = []'))
    const refusal = await program.upgrade(corrected).then(() => '', String)
    expect([refusal, digestOf(corrected)]).toEqual([expect.stringContaining('migration 1 has changed'), digestOf(faulty)])
    await program.upgrade(await taking('line1', /replaces: \[.*\]/.exec(refusal)?.[0]))
  })
})
