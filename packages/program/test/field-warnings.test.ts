// What a class says of a value that would fail its next upgrade, when that is stored.
import { expect, test } from 'vitest'
import { buildText, Host } from './host.ts'

const module = await buildText(`import { Feed } from '@dwcp/program'
  const slots = new WeakMap()
  const kinds = {
    Slotted: class { constructor() { slots.set(this, 1) } },
    Plain: class { static transient = ['cache']; cache = () => 1; #inner; put(value) { this.#inner = value; return this } },
    Strict: class { #cents; constructor(cents) { this.#cents = cents.toFixed() } },
    Public: class { constructor(cents) { this.cents = cents.toFixed() } },
    cheapest,
  }
  function cheapest() {}
  export default class Shop {
    static transient = ['app']
    app = () => 1
    said = new Feed()
    run(code) { return new Function('kinds', code).call(this, kinds) }
    nothing() {}
  }`)

function after(code: string): Host {
  const host = new Host(module)
  host.call('run', code)
  return host
}

test.each([
  ['this.a = () => 1', 'this.a is a function'],
  [`this.a = new Map([['k', [1, { done: Promise.resolve() }]]])`, 'this.a.get("k")[1].done is a Promise'],
  ['this.a = new Set([new WeakMap()])', 'this.a.values() is a WeakMap'],
  ['this.a = new Map([[{ key: Symbol() }, 1]])', 'this.a.keys().key is a symbol'],
  ['this.a = [{ [Symbol()]: 1 }]', 'this.a[0] is an object with a symbol as a key'],
  [`this.a = new kinds.Plain().put(new Response('a'))`, 'this.a.#inner is a Response'],
  ['this.a = new kinds.Slotted()', 'this.a is an instance of Slotted (main file) with data in a WeakMap'],
  ['this.a = new (class Local {})()', 'this.a is an instance of Local (made by a call)'],
])('%s is named at once, as the upgrade names it', (code, reason) => {
  const host = after(code)
  expect(host.logged).toEqual([expect.stringContaining(`the field a would fail the next upgrade: ${reason}; `)])
  expect(() => host.upgrade(module)).toThrow(reason)
})

test('a class with #private fields that cannot be made without arguments is named at once', () => {
  const host = after('this.a = new kinds.Strict(5)')
  expect(host.logged).toEqual([expect.stringMatching(/this.a is an instance of Strict .* `new Strict\(\)` work/)])
  expect(() => host.upgrade(module)).toThrow('needs `new Strict()` to work')
})

test('what an upgrade carries is not warned of, and no getter or trap runs', () => {
  const host = after(`this.said.push(1); const fail = () => console.log('ran')
    this.all = [new kinds.Plain(), new kinds.Public(1), kinds.cheapest, new Date(), new URL('http://a'), new Uint8Array(3), new TypeError('a'), this]
    this.odd = [{ get one() { return fail() } }, new Proxy({}, { ownKeys: () => fail() ?? [], getPrototypeOf: () => fail() ?? null })]`)
  expect(host.logged).toEqual([])
  expect(host.upgrade(module).report?.kept).toContain('all')
})

test('a warning is repeated after a minute, and withdrawn when the value has gone', () => {
  const host = after('this.a = () => 1')
  for (const ms of [59_999, 1]) {
    expect(host.logged).toHaveLength(1)
    host.pass(ms)
    host.call('nothing')
  }
  host.call('run', 'this.a = 1')
  expect(host.logged.slice(1)).toEqual([host.logged[0], 'the field a no longer fails an upgrade'])
})

test('a promise that only lasts as long as its call is not warned of', () => {
  const host = after('return this.a = new Promise((resolve) => setTimeout(resolve, 5)).then(() => { this.a = undefined })')
  host.pass(5)
  expect(host.logged).toEqual([])
})

const LARGE = `this.list = Array.from({ length: 5000 }, (_, id) => ({ id })); this.map = new Map(this.list.map(({ id }) => [id, { id }]))`

test.each([
  ['this.list.push({ done() {} })', 'this.list[5000].done'],
  [`this.map.set('new', { done() {} })`, 'this.map.get("new").done'],
  ['this.list[1234].done = () => {}', 'this.list[1234].done'],
  ['this.map.get(1234).done = () => {}', 'this.map.get(1234).done'],
])('in a large state, later calls find %s', (code, path) => {
  const host = after(`${LARGE}; ${code}`)
  for (let calls = 0; calls < (path.includes('1234') ? 400 : 3) && host.logged.length === 0; calls++) {
    host.pass(3000)
    host.call('nothing')
  }
  expect(host.logged).toEqual([expect.stringContaining(`${path} is a function`)])
})

test('calls that follow each other use up the credit, and time fills it again', () => {
  const host = after(LARGE)
  for (let calls = 0; calls < 50; calls++) host.call('nothing')
  host.call('run', 'this.a = () => 1')
  expect(host.logged).toEqual([])
  host.pass(3000)
  host.call('nothing')
  expect(host.logged).toHaveLength(1)
})
