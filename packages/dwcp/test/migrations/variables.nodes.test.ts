// What an upgrade does with the variables of modules and with static fields. The classes run in the test kit, which asks as a node does.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { describe, expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'

interface Shop {
  run(step: string): unknown
}

/** The ways in which libraries keep state for their users. */
const STORES = `export const createStore = (state) => ({ get: () => state, set: (next) => { state = next } })
  export function memoize(f) { const memoized = function (key) { return (memoized.cache[key] ??= f(key)) }; memoized.cache = {}; return memoized }
  export function counter() { const seen = []; function add() { return seen.push(1) } return () => add() }
  export function signal(value) { return { get value() { return value }, set value(next) { value = next } } }
  export class Form { '~standard' = {}; routes = []; sent = 0; fetch() { return ++this.sent } }`

/** The class's `run` takes the name of one of the `steps`. */
async function build(top: string, members: string, steps: Readonly<Record<string, string>>): Promise<Uint8Array> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-variables-'))
  const cases = Object.entries(steps).map(([name, code]) => `case '${name}': { ${code}; return }`)
  try {
    symlinkSync(join(import.meta.dirname, '../../../program/node_modules'), join(folder, 'node_modules'))
    mkdirSync(join(folder, 'more/node_modules/stores'), { recursive: true })
    writeFileSync(join(folder, 'more/node_modules/stores/index.js'), STORES)
    for (const name of ['jose', 'valibot'])
      symlinkSync(join(import.meta.dirname, '../../node_modules', name), join(folder, 'more/node_modules', name))
    writeFileSync(
      join(folder, 'more/index.ts'),
      `export * from 'stores'; export { createRemoteJWKSet } from 'jose'; export * as v from 'valibot'`,
    )
    writeFileSync(join(folder, 'ids.ts'), 'let last = 0; export const nextId = () => ++last')
    writeFileSync(
      join(folder, 'shop.ts'),
      `${top}\nexport default class Shop { ${members}; run(step) { switch (step) { ${cases.join('\n')} } } }`,
    )
    return await buildProgram(join(folder, 'shop.ts'), { onWarning() {} })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function after(module: Uint8Array, ...steps: string[]) {
  const program = await testProgram<Shop>(module, { onWarning() {}, fetch: async () => Response.json({ keys: [] }) })
  for (const step of steps) await program.main.run(step)
  return program
}

describe.each([false, true])('with sleeps = %s', async (sleeps) => {
  const top = (rate: number): string => `import { nextId } from './ids.ts'
    const paid = new Set(), wasPaid = ((all) => (id) => all.has(id))(paid)
    const config = { rate: ${rate}, hits: 0, gone: 1, double() { return 2 * this.rate } }
    const OPEN = { name: 'open' }, CLOSED = { name: 'closed' }
    let state = OPEN, last = 'none', cache = new Map(), timer
    const seats = [{ id: 1, taken: 0 }], seatsById = new Map(seats.map((seat) => [seat.id, seat]))
    const bytes = new Uint8Array(2), since = new Date(0), url = new URL('http://a/'), word = /a/g
    const count = (() => { let calls = 0; return () => ++calls })()
    const tickets = (function* () { for (let n = 1; ; n++) yield n })()
    const marks = new WeakSet()
    class Item { static #made = 0; static all = []; #id = ++Item.#made; constructor() { Item.all.push(this) } static made() { return Item.#made } }`
  const STEPS = {
    order: `paid.add(Shop.next++); Shop.#total += 5; config.hits++; delete config.gone; config.note = 'a'; state = CLOSED; last += '!'
      nextId(); globalThis.visits = 3; seats.push({ id: 2 }); bytes[1] = 7; since.setTime(5); url.pathname = 'b'; word.test('aa'); timer = setTimeout(() => {}, 1e6)
      this.item = new Item(); this.paid = paid; this.config = config; this.door = OPEN`,
    look: `seats[0].taken++; return [Shop.next, Shop.#total, wasPaid(1), { ...config, double: config.double() }, last, nextId(), seatsById.get(1).taken, bytes[1], +since, url.href, timer, Item.made(), Item.all.length, globalThis.visits]`,
    same: 'return [state === CLOSED, this.door === OPEN, this.paid === paid, this.config === config, Item.all[0] === this.item]',
    cache: `cache.set('a', 1)`,
    cached: 'return cache.size',
    calls: 'return count()',
    tickets: 'return tickets.next().value',
    marks: 'marks.add(Shop)',
    last: 'last = () => {}',
  }
  const head = `static sleeps = ${sleeps}; static next = 1; static #total = 0`
  const [first, second, lenient, without] = await Promise.all([
    build(top(19), head, STEPS),
    build(top(20), head, STEPS),
    build(top(20), `${head}; static startsOver = ['cache', 'calls', 'tickets', 'marks', 'last', 'Shop.next']`, STEPS),
    build('', `static sleeps = ${sleeps}`, {}),
  ])

  test('what has changed is carried, through two upgrades, and all else is that of the new code', async () => {
    const program = await after(first, 'order')
    expect(await program.upgrade(second)).toMatchObject({
      kept: expect.arrayContaining(['Shop.next', 'Shop.#total', 'paid']),
      warnings: [],
    })
    await program.main.run('same')
    await program.upgrade(second)
    const config = { rate: 20, hits: 1, note: 'a', double: 40 }
    expect(await program.main.run('look')).toEqual([2, 5, true, config, 'none!', 2, 1, 7, 5, 'http://a/b', undefined, 1, 1, 3])
    expect(await program.main.run('same')).toEqual([true, true, true, true, true])
  })

  test('code may lose the variables that have not changed, and no others', async () => {
    expect(await (await after(first, 'cached')).upgrade(without)).toMatchObject({ kept: [], warnings: [] })
    const program = await after(first, 'cache')
    await expect(program.upgrade(without)).rejects.toThrow('changed in cache: the new code lacks it')
    expect(await program.main.run('cached')).toBe(1)
  })

  test.each(['calls', 'tickets', 'marks', 'last'])('%s cannot be carried, so it is refused until it may start over', async (name) => {
    const program = await after(first, name)
    await expect(program.upgrade(second)).rejects.toThrow(`static startsOver = ['${name}']`)
    expect((await program.upgrade(lenient)).transient).toEqual([name])
  })

  test('what a class lists starts over, also on the way out of that class', async () => {
    const program = await after(first, 'order', 'cache')
    await program.upgrade(lenient)
    expect(await program.main.run('cached')).toBe(0)
    expect(Object(await program.main.run('look')).slice(0, 2)).toEqual([1, 5])
    await program.main.run('calls')
    expect((await program.upgrade(second)).transient).toEqual(['last', 'calls'])
    expect(await program.main.run('calls')).toBe(1)
  })
})

describe.each([false, true])('what a constructor changes, with sleeps = %s', async (sleeps) => {
  const top = `let stock = 0, later = 0; const free = [], shelf = { tea: 0 }, bins = new Map([['tea', { n: 0 }]])`
  const fill = `stock = 2; free.push(1); shelf.tea = 2; shelf.jam = 2; bins.get('tea').n = 2; Shop.#open = true`
  const STEPS = {
    sell: `stock = 0; free.pop(); shelf.tea = 0; delete shelf.jam; bins.get('tea').n = 0; Shop.#open = false`,
    look: `return [stock, free, shelf, bins.get('tea').n, Shop.#open, later]`,
  }
  const version = (code: string) => build(top, `static sleeps = ${sleeps}; static #open = false; constructor() { ${code} }`, STEPS)
  const [first, second] = await Promise.all([version(fill), version(`${fill}; later = 7`)])

  test('stays as calls have left it, also if that is as in the build, and what only the new one fills is filled', async () => {
    const program = await after(first, 'sell')
    for (const _ of [1, 2]) {
      await program.upgrade(second)
      expect(await program.main.run('look')).toEqual([0, [], { tea: 0 }, 0, false, 7])
    }
  })
})

describe.each([false, true])('what a constructor changes after a wait, with sleeps = %s', async (sleeps) => {
  const top = `import { isUpgrading } from '@dwcp/program'; import { z } from 'zod/v3'
    let stock = 0, shelf, isReady = false, hits = 0; const Row = z.object({ n: z.number() }), all = new Set(), word = /a/g`
  const STEPS = { sell: 'stock--; shelf.n--; Shop.#left--', hit: 'hits++', look: 'return [stock, shelf?.n, Shop.#left]' }
  const version = (members: string, code: string) =>
    build(top, `static sleeps = ${sleeps}; static #left = 0; ${members}; constructor() { all.add(this); ${code} }`, STEPS)
  const fill = '() => { stock = shelf.n = Shop.#left = 2 }'
  const [timed, fetching, asking, lenient, harmless] = await Promise.all([
    version('', `shelf = { n: 0 }; setTimeout(${fill}, 0)`),
    version('', `shelf = { n: 0 }; fetch('https://a.example').then(${fill})`),
    version('', `if (!isUpgrading()) setTimeout(${fill}, 0)`),
    version(`static startsOver = ['stock', 'shelf', 'Shop.#left']`, `shelf = { n: 0 }; setTimeout(${fill}, 0)`),
    version(`static transient = ['row']`, `setTimeout(() => { this.row = Row.parse({ n: 1 }); word.test('a'); isReady = true }, 0)`),
  ])
  const settled = async (module: Uint8Array, ...steps: string[]) => {
    const program = await after(module, 'look')
    await program.advance(10)
    for (const step of steps) await program.main.run(step)
    return program
  }

  test.each([
    ['a timer', 1, timed],
    ['a timer', 2, timed],
    ['an effect', 2, fetching],
  ])('is refused after %s and %i sales until the constructor asks', async (_, sales, module) => {
    const program = await settled(module, ...Array(sales).fill('sell'))
    await expect(program.upgrade(module)).rejects.toThrow('may set stock, shelf, Shop.#left after it has waited')
    await program.upgrade(asking)
    await program.advance(10)
    expect(await program.main.run('look')).toEqual(Array(3).fill(2 - sales))
  })

  test('is not refused if it may start over, or is no data', async () => {
    expect((await (await settled(timed, 'sell')).upgrade(lenient)).transient).toContain('stock')
    expect((await (await settled(harmless, 'hit')).upgrade(harmless)).kept).toContain('hits')
  })
})

describe.each([false, true])('what a constructor changes unwatched, with sleeps = %s', async (sleeps) => {
  const top = `import { isUpgrading } from '@dwcp/program'; import { createStore } from './more/index.ts'
    export let later = 0; const seats = Array.from({ length: 200 }, () => ({ free: 0 })), store = createStore(0)
    const till = (() => { let coins = 0; return { set(n) { coins = n }, get: () => coins } })()`
  const fill = 'seats[150].free = 2; till.set(2); store.set(2)'
  const STEPS = {
    sell: 'seats[150].free = 0; till.set(0); store.set(0)',
    look: 'return [seats[150].free, till.get(), store.get(), later]',
  }
  const version = (code: string, more = '') => build(`${top}; ${more}`, `static sleeps = ${sleeps}; constructor() { ${code} }`, STEPS)
  const [first, asking] = await Promise.all([
    version(fill),
    version(`if (!isUpgrading()) { ${fill} } later = 7; next()`, 'const next = ((id) => () => ++id)(0)'),
  ])

  test('is refused if calls may have undone it, but not if it is watched or new', async () => {
    const program = await after(first, 'sell')
    await expect(program.upgrade(first)).rejects.toThrow('the constructor changes coins, seats, store, and the upgrade cannot tell')
    await program.upgrade(asking)
    expect(await program.main.run('look')).toEqual([0, 0, 0, 7])
  })
})

test('what a later constructor than the first hundred has changed is carried, or refused if calls have undone it', async () => {
  const module = await build('const free = {}; let made = 0', 'constructor(name) { free[name] = true; made++; this.name = name }', {
    take: 'delete free[this.name]',
    look: 'return [Object.keys(free).length, made]',
  })
  const program = await after(module, 'look')
  for (let n = 1; n < 120; n++) await program.object(`seat${n}`).run('look')
  await program.upgrade(module)
  expect(await program.main.run('look')).toEqual([120, 120])
  await program.object('seat110').run('take')
  await expect(program.upgrade(module)).rejects.toThrow('the constructor changes free, and the upgrade cannot tell')
})

test('a property keeps the attributes that a call has given it', async () => {
  const module = await build(`const user = { name: 'ann', pin: 1, id: 2 }, users = [{ pin: 1 }], list = []`, '', {
    hide: `Object.defineProperties(user, { hash: { value: 'secret' }, pin: { enumerable: false }, id: { writable: false } })
      Object.defineProperty(users[0], 'pin', { enumerable: false })`,
    list: `Object.defineProperty(list, 'hash', { value: 'secret' })`,
    look: `return [JSON.stringify([user, users]), Object.getOwnPropertyDescriptor(user, 'hash'), Reflect.set(user, 'id', 3), user.pin]`,
  })
  const program = await after(module, 'hide')
  const hash = { value: 'secret', enumerable: false, writable: false, configurable: false }
  for (const _ of [1, 2]) {
    await program.upgrade(module)
    expect(await program.main.run('look')).toEqual(['[{"name":"ann","id":2},[{}]]', hash, false, 1])
  }
  await program.main.run('list')
  await expect(program.upgrade(module)).rejects.toThrow('it would lose what has changed in list')
})

test('a shared heap begins to sleep although a date of a library has filled its cache', async () => {
  const version = (members: string): Promise<Uint8Array> =>
    build(`import { DateTime } from 'luxon'; const OPEN = DateTime.utc(2026)`, members, { look: 'return OPEN.weekNumber' })
  const program = await after(await version(''), 'look')
  await program.upgrade(await version('static sleeps = true'))
  expect(await program.main.run('look')).toBe(1)
})

describe('state beside the values of properties', async () => {
  const top = (price: number): string => `import { z } from 'zod'; import { z as z3 } from 'zod/v3'; import * as mini from 'zod/mini'
    const lru = { a: 1, b: 2, c: 3 }, rules = { n: 0, rate: ${price} }, table = [{ price: ${price}, sold: 0 }], log = ['begun']
    class Item {}; Item.prototype.n = 0
    const bound = function () { return ++this.n }.bind({ n: 0 }), given = ((all) => all.push(1)).bind(null, [])
    const bus = new EventTarget(), child = new (class extends EventTarget {})(), stop = new AbortController()
    const decoder = new TextDecoder(), odd = [1, 2].values().map((n) => n)
    const Named = z.string(), Outer = z.object({ inner: Object.assign(z.string(), { seen: [] }) }), Preset = z.any().default({ all: [] })
    const Tree = z.object({ kind: z.enum(['a']).default('a'), get more() { return z.array(Tree).optional() }, id: z.lazy(() => z.uuid()).catch('') })
    const Either = z.discriminatedUnion('is', [z.object({ is: z.literal(1) }).readonly(), z.strictObject({ is: z.literal(2), by: z.record(z.string(), z.number()) })])
    const others = [z.enum(['a']), z.tuple([z.email(), z.int().min(1)]), z.union([z.literal('a'), z.date()]), z.string().trim().transform((text) => text).pipe(z.url())]
    others.push(z3.object({ is: z3.enum(['a']).default('a') }), mini.object({ is: mini.optional(mini.string()) }))
    bus.addEventListener('x', () => {})`
  const HIDDEN = {
    bound: 'bound()',
    given: 'given()',
    bus: `bus.addEventListener('x', () => {})`,
    child: `child.addEventListener('x', () => {})`,
    decoder: 'decoder.decode(Uint8Array.of(0xc3), { stream: true })',
    odd: 'odd.next()',
    Named: 'Named.hits = 1',
    Outer: 'Outer.shape.inner.seen.push(1)',
    Preset: 'Preset.parse(undefined).all.push(1)',
  }
  const STEPS = {
    ...HIDDEN,
    use: `bus.dispatchEvent(new Event('x')); decoder.decode(Uint8Array.of(0xc3, 0xa9)); Outer.parse({ inner: 'a' }); Preset.parse(undefined)
      for (const one of [Tree, Either, Named]) { one.safeParse({ more: [{}], is: 1 }); one['~standard'].validate({ is: 2 }); z.toJSONSchema(one.optional()) }
      for (const one of others) for (const given of ['a', ['a', 1], { is: 'a' }]) this.seen = [one.safeParse(given), one.options, one.shape].length
      return fetch('https://a.example', { signal: stop.signal }).then((response) => response.text())`,
    change: `delete lru.a; lru.d = 4; lru.a = 1; Item.prototype.n++; self.visits = 1; Math.n = 2; Array.prototype.n ??= 3; rules.n++; Object.freeze(rules); log.push(1)`,
    look: 'return [Object.keys(lru).join(), new Item().n, self.visits, Math.n, [].n, Object.isFrozen(rules), rules]',
    sell: 'table[0].sold++',
  }
  const [first, second, lenient] = await Promise.all([
    build(top(1), 'static hits = 0', STEPS),
    build(top(2), 'static hits = 0', STEPS),
    build(
      top(2),
      `static hits = 0; static startsOver = ${JSON.stringify([...Object.keys(HIDDEN), 'Shop.hits', 'hits', 'Shop.hitz'])}`,
      STEPS,
    ),
  ])

  test('is not seen where there is none', async () => {
    expect(await (await after(first, 'use')).upgrade(second)).toMatchObject({ kept: ['seen'], warnings: [] })
  })

  test('is carried if it is the order of keys, a lock, or on a prototype or a global', async () => {
    const program = await after(first, 'change')
    for (const _ of [1, 2]) {
      expect((await program.upgrade(second)).warnings).toEqual([])
      expect(await program.main.run('look')).toEqual(['b,c,d,a', 1, 1, 2, 3, true, { n: 1, rate: 2 }])
    }
  })

  test.each(Object.keys(HIDDEN))('is refused in %s until that may start over', async (name) => {
    const program = await after(first, name)
    await expect(program.upgrade(second)).rejects.toThrow(`static startsOver = ['${name}']`)
    expect((await program.upgrade(lenient)).transient).toEqual([name])
  })

  test('the report warns of a name in startsOver that matches nothing', async () => {
    const { warnings } = await (await after(first)).upgrade(lenient)
    expect(warnings).toEqual(['hits', 'Shop.hitz'].map((name) => expect.stringContaining(`startsOver lists '${name}'`)))
  })

  test('the report warns once of edits to a collection that keeps its items', async () => {
    const program = await after(first, 'sell')
    expect((await program.upgrade(second)).warnings).toEqual([expect.stringContaining('table keeps its previous items')])
    expect((await program.upgrade(second)).warnings).toEqual([])
  })
})

test('a shared heap whose variables have changed begins to sleep only if they may start over', async () => {
  const version = (members: string): Promise<Uint8Array> =>
    build('const all = []', members, { add: 'all.push({}); this.all = all', look: 'return [all.length, this.all.length]' })
  const program = await after(await version(''), 'add')
  await expect(program.upgrade(await version('static sleeps = true'))).rejects.toThrow(
    'changed in all: objects that sleep share no variables',
  )
  await program.upgrade(await version(`static sleeps = true; static startsOver = ['all']`))
  expect(await program.main.run('look')).toEqual([0, 1])
})

describe('objects of libraries at the top level', async () => {
  const top = (year: number): string => `import { z } from 'zod'; import { Hono } from 'hono'; import { DateTime } from 'luxon'
    import { produce } from 'immer'; import Decimal from 'decimal.js'; import TinyQueue from 'tinyqueue'; import { env, Feed, program } from '@dwcp/program'
    const Order = z.object({ item: z.string(), more: z.array(z.email()).optional() }), app = new Hono().get('/:id', (c) => c.text('a'))
    const START = DateTime.utc(2030), END = DateTime.utc(${year}), RATE = new Decimal('0.19'), byValue = (a, b) => a - b, queue = new TinyQueue([], byValue), feed = new Feed(), tax = program('tax')
    const money = new Intl.NumberFormat('en-US'), day = new Intl.DateTimeFormat('en-US', { timeZone: 'Europe/Berlin' }), order = new Intl.Collator('en')
    import { counter, createRemoteJWKSet, createStore, Form, memoize, signal, v } from './more/index.ts'
    const store = createStore(0), { set: putAway } = createStore(0), square = memoize((n) => n * n), tools = { next: counter() }, level = signal(0), form = new Form()
    const keys = createRemoteJWKSet(new URL('https://login.example/jwks')), Name = v.object({ name: v.pipe(v.string(), v.email()), age: v.optional(v.number()) })
    const encoder = new TextEncoder(), decoder = new TextDecoder(); let made`
  const STEPS = {
    use: `Order.safeParse({ item: 1, more: ['a'] }); Order.parse({ item: 'a' }); app.fetch(new Request('http://a/1')); produce({}, () => {}); RATE.times(2)
      v.safeParse(Name, { name: 'a' }); Name['~standard'].validate({}); store.get(); level.value; z.string().describe('a').parse('a')
      money.format(5); day.format(0); ['b', 'a'].sort(order.compare); decoder.decode(encoder.encode('a')); return [START.weekday, START.toFormat('LLLL'), END.year, env.A, typeof tax.rate]`,
    made: 'made ??= produce(() => {})',
    store: 'store.set(1)',
    putAway: 'putAway(1)',
    square: 'square(2)',
    tools: 'tools.next()',
    level: 'level.value = 1',
    keys: 'return keys.reload().then(() => 1)',
    app: `app.get('/late', (c) => c.text('b'))`,
    push: 'queue.push(3); feed.push(4); form.fetch()',
    look: 'return [queue.peek(), feed.next, END.year, form.sent]',
  }
  const HIDING = ['made', 'store', 'putAway', 'square', 'tools', 'level', 'keys', 'app']
  const [first, second, lenient] = await Promise.all([
    build(top(2031), '', STEPS),
    build(top(2032), '', STEPS),
    build(top(2032), `static startsOver = ${JSON.stringify(HIDING)}`, STEPS),
  ])

  test('refuse no upgrade for their own caches', async () => {
    const program = await after(first, 'use')
    expect(await program.upgrade(second)).toMatchObject({ kept: [], warnings: [] })
  })

  test.each(HIDING)('%s has changed inside functions, so it is refused until it may start over', async (name) => {
    const program = await after(first, name)
    await expect(program.upgrade(second)).rejects.toThrow(`static startsOver = ['${name}']`)
    expect((await program.upgrade(lenient)).transient).toEqual([name])
  })

  test('are carried if they hold data', async () => {
    const program = await after(first, 'use', 'push')
    await program.upgrade(second)
    expect(await program.main.run('look')).toEqual([3, 1, 2032, 1])
  })
})
