// What a migration may do, up and down. The classes run in the test kit, which has the engine of a node.
import { describe, expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { build, listing, type Subject } from './subjects.ts'

describe('a migration', async () => {
  const [first, second] = await Promise.all([
    build('#count = 3; get count() { return this.#count }', 'export class Item { n = 1 }'),
    build(
      `${listing(`1: {
        up(f) { f['#total'] = 2 * f['#count']; delete f['#count']; f.item = new Item(); return ATTEMPTS(f) },
        down(f) { f['#count'] = f['#total'] / 2; delete f['#total']; delete f.item },
      }`)} #total = 0; item; added = 'new'; get total() { return this.#total }`,
      `export class Item { n = 2 }
      function ATTEMPTS(f) {
        switch (f.attempt) {
          case 'clock': f.at = new Date(); break
          case 'random': f.id = Math.random(); break
          case 'uuid': f.id = crypto.randomUUID(); break
          case 'timer': try { setTimeout(() => {}, 1) } catch {} break
          case 'fetch': fetch('http://a/').catch(() => {}); break
          case 'promise': Promise.resolve().then(() => { f.late = true }); break
          case 'copy': return { ...f }
          case 'missing': f.cents = f.euros * 100; break
          case 'deep': f.price = { parts: [{ cents: f.euros * 100 }] }; break
          case 'date': f.times = new Map([[1, new Date(f.at)]]); break
          case 'absent': f.added = f.labels; break
          case 'moved': f.after = f.before; delete f.before; break
          case 'friend': f.name = f.friend.added; break
          case 'shared': f.prices.tea *= 100; break
          case 'assigned': f.prices = { tea: f.prices.tea * 100 }
        }
      }`,
    ),
  ])

  test('takes #private fields up and down, and a new object begins behind it', async () => {
    const program = await testProgram<Subject>(first)
    await program.main.run('this.self = this; this.list = [1]')
    const report = await program.upgrade(second)
    expect(report).toMatchObject({ migrated: { from: 0, to: 1 }, kept: ['self', 'list'], added: ['added'], dropped: [] })
    expect(report.changed.toSorted()).toEqual(['#count', '#total', 'item'])
    expect(await program.main.run('return [this.total, this.item.n, this.self === this]')).toEqual([6, 2, true])
    expect(await program.object('new').run('return this.total')).toBe(0)
    await program.upgrade(first)
    expect(await program.main.run('return [this.count, this.item, this.self === this, this.list]')).toEqual([3, undefined, true, [1]])
  })

  test.each([
    ['clock', 'it has used the clock'],
    ['random', 'it has used randomness'],
    ['uuid', 'it has used randomness'],
    ['timer', 'it has used a timer'],
    ['fetch', 'it has used fetch'],
    ['promise', 'it has used a promise'],
    ['copy', 'it has returned an object'],
    ['missing', 'it has made cents NaN'],
    ['deep', 'it has put NaN or an invalid Date into price'],
    ['date', 'it has put NaN or an invalid Date into times'],
    ['friend', 'it has used a named object'],
  ])('fails the upgrade with the attempt %s, and nothing changes', async (attempt, message) => {
    const program = await testProgram<Subject>(first)
    await program.main.run('globalThis.main = this')
    await program.object('ann').run(`this.attempt = '${attempt}'; this.friend = main`)
    await expect(program.upgrade(second)).rejects.toThrow(`migration 1 has failed for the object "ann": ${message}`)
    expect(await program.object('ann').run('return this.count')).toBe(3)
  })

  test('is only warned of if it may have moved a NaN that was there', async () => {
    const program = await testProgram<Subject>(first)
    await program.main.run(`this.attempt = 'moved'; this.before = [NaN]`)
    expect((await program.upgrade(second)).warnings).toContainEqual(expect.stringContaining('NaN or an invalid Date into after'))
  })

  test('is warned of if it hides an initial value behind undefined', async () => {
    const program = await testProgram<Subject>(first)
    await program.main.run(`this.attempt = 'absent'`)
    expect((await program.upgrade(second)).warnings).toContainEqual(expect.stringContaining('has made added undefined'))
  })

  test('may read data that objects share, and not change it', async () => {
    const program = await testProgram<Subject>(first)
    const share = (attempt: string): Promise<unknown> =>
      Promise.all(
        ['ann', 'bob'].map((name) => program.object(name).run(`this.attempt = '${attempt}'; this.prices = globalThis.all ??= { tea: 2 }`)),
      )
    await share('shared')
    await expect(program.upgrade(second)).rejects.toThrow('data that the object "ann" and the object "bob" share')
    await share('assigned')
    await program.upgrade(second)
    expect(await program.object('bob').run('return this.prices')).toEqual({ tea: 200 })
  })
})

test('an object that sleeps runs each migration once, and goes back only as far as there is a way down', async () => {
  const version = (migrations: string): Promise<Uint8Array> => build(`static sleeps = true; ${listing(migrations)} list = [];`)
  const ONE = '1(f) { f.list.push(1) }'
  const [zero, one, two] = await Promise.all([
    version(''),
    version(ONE),
    version(`${ONE}, 2: { up(f) { f.list.push(2) }, down(f) { f.list.pop() } }`),
  ])
  const program = await testProgram<Subject>(zero)
  await program.object('ann').run('this.list.push(0)')
  for (const next of [two, two]) await program.upgrade(next)
  expect(await program.object('ann').run('return this.list')).toEqual([0, 1, 2])
  await expect(program.upgrade(zero)).rejects.toMatchObject({ code: 'ERR_WORKLOAD_VERSION', details: { reason: 'no-way-down' } })
  await program.upgrade(one)
  expect(await program.object('ann').run('return this.list')).toEqual([0, 1])
})
