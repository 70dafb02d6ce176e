import { expect, test } from 'vitest'
import {
  decodeEffects,
  decodeFeedEvents,
  encodeEffectResult,
  encodeEffectsPoll,
  encodeError,
  encodeFeedRead,
} from '../src/internal-wire.ts'
import { buildText, Host } from './host.ts'

/** Each version can run any code on itself, so that few builds serve all cases. */
const version = (before: string, members: string): Promise<Uint8Array> =>
  buildText(`import { Feed } from '@dwcp/program'
    export class Member { name = 'new'; greet() { return 'I am ' + this.name } }
    export class Vault { #secret = 0; set(value) { this.#secret = value } get() { return this.#show() } #show() { return this.#secret } }
    export class Tags extends Set { label = '' }
    ${before}
    export default class Room {
      said = new Feed()
      run(code) { return new Function('Member, Vault, Tags, Guest', code).call(this, Member, Vault, Tags, Guest) }
      ${members}
    }`)

const TICKING = `ticks = 0; ticker = setInterval(() => this.ticks++, 10)`
const [first, second, third] = await Promise.all([
  version('class Guest {}', `#count = 0; count() { return ++this.#count }; ${TICKING}`),
  version('export class Guest { n() { return 2 } }', `static transient = ['cache', '#count']; cache = 'fresh'; added = 'new'`),
  version(
    'class Guest {}',
    `#count = 0; count() { return ++this.#count }; sum = 0; set = 'no'
    upgraded(former) { if (former.fails) throw new Error('I refuse'); this.sum = former.list.length; this.set = 'yes' }`,
  ),
])

function after(code: string, next = first): Host {
  const host = new Host(first)
  host.call('run', code)
  return host.upgrade(next)
}

test('every kind of data arrives as it was', () => {
  const data = `[undefined, null, -0, NaN, -Infinity, 2n ** 70n, 'ä\\ud800', new Date(5), /a/gi, new URL('http://a/b'), new Map([[{ a: 1 }, new Set([1])]]),
    new Float64Array([1.5, 2]).subarray(1), new RangeError('kept'), { '': 1, b: [[]] }, 'x' + '😀'.repeat(400_000)]`
  const host = new Host(first)
  host.call('run', `this.data = ${data}; this.data.push(this.data.pop().length); this.long = '😀'.repeat(400_000)`)
  const next = host.upgrade(first)
  expect(next.call('run', 'return this.data')).toEqual(host.call('run', 'return this.data'))
  expect(next.call('run', `return [this.long === '😀'.repeat(400_000), this.data[12] instanceof RangeError]`)).toEqual([true, true])
})

test('what was shared stays shared, and a long chain needs no stack', () => {
  const next =
    after(`const one = { room: this }; this.list = [one]; this.map = new Map([['a', one]]); this.odd = JSON.parse('{"__proto__":1}')
    this.bare = Object.create(null); for (let i = 0; i < 5000; i++) this.chain = { next: this.chain }`)
  const code = `let n = 0; for (let link = this.chain; link; link = link.next) n++
    return [this.list[0] === this.map.get('a'), this.list[0].room === this, Object.keys(this.odd), Object.getPrototypeOf(this.bare), n]`
  expect(next.call('run', code)).toEqual([true, true, ['__proto__'], null, 5000])
})

test('an array keeps its holes', () => {
  const next = after(`this.byId = ['a']; this.byId[1e9] = undefined; this.byId[5] = 'b'; this.byId.length = 2e9; this.last = 1`)
  const entries = [
    ['0', 'a'],
    ['5', 'b'],
    ['1000000000', undefined],
  ]
  expect(next.call('run', 'return [Object.entries(this.byId), this.byId.length, this.last]')).toEqual([entries, 2e9, 1])
})

test('an array, a Map and a Set keep the properties that they were given', () => {
  const next = after(`this.all = [[1], /b/.exec('ab'), Object.assign(new Map(), { hits: 2 }), Object.assign(new Set([3]), { name: 's' })]`)
  const code = 'const [plain, match, map, set] = this.all; return [Object.keys(plain), match.index, map.hits, set.name, set.has(3)]'
  expect(next.call('run', code)).toEqual([['0'], 1, 2, 's', true])
})

test('instances keep their class and their #private fields', () => {
  const host = new Host(first)
  host.call('count')
  host.call(
    'run',
    `this.ann = Object.assign(new Member(), { name: 'ann' }); (this.vault = new Vault()).set(7); (this.tags = new Tags(['a'])).label = 'l'`,
  )
  const next = host.upgrade(first)
  const code = 'return [this.count(), this.ann.greet(), this.vault.get(), this.tags instanceof Tags, [...this.tags], this.tags.label]'
  expect(next.call('run', code)).toEqual([2, 'I am ann', 7, true, ['a'], 'l'])
})

test('all objects and their feeds are carried', () => {
  const host = new Host(first)
  for (const name of ['a', 'b']) host.callOf(name, 'run', `this.said.push('${name}')`)
  const next = host.upgrade(second)
  next.callOf('b', 'run', 'this.said.push(this.added)')
  expect(decodeFeedEvents(next.ask(encodeFeedRead({ object: 'b', feed: 'said', from: 0 }))).events).toEqual(['b', 'new'])
})

test.each([
  ['this.cache = () => 1', 'this.cache is a function'],
  [`this.cache = new Map([['a', [{ done: Promise.resolve() }]]])`, 'this.cache.get("a")[0].done is a Promise'],
  ['this.cache = new WeakMap()', 'this.cache is a WeakMap'],
  ['this.cache = { [Symbol()]: 1 }', 'this.cache is an object with a symbol as a key'],
  ['this.cache = new (class Local {})()', 'this.cache is an instance of Local (made by a call), which an upgrade cannot carry'],
])('after %s the upgrade fails and names it, until the new class calls it transient', (code, message) => {
  expect(() => after(code)).toThrow(message)
  expect(after(code, second).call('run', 'return this.cache')).toBe('fresh')
})

test('what a transient field shares with another is not dropped', () => {
  expect(() => after('this.cache = this.kept = { run() {} }', second)).toThrow('this.kept.run is a function')
})

test('a class that only the new program exports is carried', () => {
  expect(after('this.guest = new Guest()', second).call('run', 'return this.guest.n()')).toBe(2)
})

test('a #private field that the new class lacks fails the upgrade', async () => {
  const without = await version('class Guest {}', '')
  expect(() => after('', without)).toThrow('the new class lacks the field #count')
})

test('upgraded(former) decides, and what it does not touch is carried', () => {
  const next = after(`this.count(); Object.assign(this, { list: [1, 2], other: 'kept', set: 'old' })`, third)
  expect(next.call('run', 'return [this.sum, this.list, this.other, this.set, this.count()]')).toEqual([2, undefined, 'kept', 'yes', 2])
  expect(() => after('this.fails = true', third)).toThrow(/I refuse\n.*main\.ts:\d+/)
})

test("the constructor's timers begin afresh and can be cleared; the end of others is logged", () => {
  const next = after('setTimeout(() => this.ticks = 100, 5)')
  next.pass(10)
  next.call('run', 'clearInterval(this.ticker)')
  next.pass(10)
  expect([next.call('run', 'return this.ticks'), next.logged]).toEqual([1, [expect.stringContaining('has ended a timer')]])
})

test("an effect of the new constructor does not get the key of the former one's", async () => {
  const calling = await version('class Guest {}', `constructor() { fetch('http://a/').catch(() => {}) }`)
  const host = new Host(calling)
  host.ask(encodeEffectResult(1, encodeError('no')))
  expect(decodeEffects(host.upgrade(calling).ask(encodeEffectsPoll(0)))).toMatchObject([{ id: 2 }])
})
