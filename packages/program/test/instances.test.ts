// Which class an instance has after an upgrade.
import { readFileSync } from 'node:fs'
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { buildProgram } from '../src/index.ts'
import { buildText, Host } from './host.ts'

const RUN = (names: string): string =>
  `export default class Shop { run(code) { return new Function('${names}', code).call(this, ${names}) } }`

function after(former: Uint8Array, code: string, next: Uint8Array): Host {
  const host = new Host(former)
  host.call('run', code)
  return host.upgrade(next)
}

describe('classes of the program', async () => {
  const FILES = {
    'billing.ts': 'export class Amount { constructor(value) { this.value = value } euros() { return this.value / 100 } }',
    'lib/prices.ts': 'export class Amount { constructor(value) { this.value = value } euros() { return this.value } }',
    'others.ts': `const slots = new WeakMap()
      export class Slotted { constructor() { slots.set(this, 1) } }
      const make = (factor) => class Scaled { value = 1; get() { return this.value * factor } }
      export const Double = make(2), Triple = make(3), twins = [make(4), make(5)]
      export class Shadowed { rate() { return 1 } }
      export function Bare(cents) { this.cents = cents; this.constructor = Bare }
      Bare.prototype = { plus(cents) { return new this.constructor(this.cents + cents) } }`,
  }
  const CENTS = `import { Amount as Cents } from './billing.ts'`
  const EUROS = `import { Amount as Euros } from './lib/prices.ts'`
  const REST = `import * as others from './others.ts'; ${RUN('Cents, Euros, others')}`
  const [first, reordered, withoutCents, told] = await Promise.all([
    buildText(`${CENTS}; ${EUROS}; export { Euros as Amount }; ${REST}`, FILES),
    buildText(`${EUROS}; ${CENTS}; ${REST}`, FILES),
    buildText(`${EUROS}; const Cents = 0; export { Euros as Amount }; ${REST}`, FILES),
    buildText(
      `${EUROS}; import { Amount as Cents } from './moved.ts'; const Five = others.twins[1]
      export { Cents as 'Amount (billing.ts)', Cents as 'former Amount', Five as 'Scaled (others.ts, no. 2)' }; ${REST}`,
      { ...FILES, 'moved.ts': FILES['billing.ts'] },
    ),
  ])
  const BOTH = 'this.owed = new Cents(1250); this.price = new Euros(3)'
  const EUROS_OF_BOTH = 'return [this.owed.euros(), this.price.euros()]'

  test('two of one name stay two, whichever is exported or imported first', () => {
    for (const former of [first, reordered])
      for (const next of [first, reordered]) expect(after(former, BOTH, next).call('run', EUROS_OF_BOTH)).toEqual([12.5, 3])
  })

  test('one that is gone is not taken for its namesake, and an export says where it has moved', () => {
    expect(() => after(first, BOTH, withoutCents)).toThrow(
      /this.owed is an instance of Amount \(billing.ts\), .* no code uses it: .* as "Amount \(billing.ts\)"/,
    )
    expect(after(first, BOTH, told).call('run', EUROS_OF_BOTH)).toEqual([12.5, 3])
  })

  test('those of one factory are told apart by their variables, or else refused', () => {
    const next = after(first, 'this.all = [new others.Triple(), new others.Double()]', reordered)
    expect(next.call('run', 'return this.all.map((one) => one.get())')).toEqual([3, 2])
    expect(() => after(first, 'this.twin = new others.twins[1]()', first)).toThrow('an instance of Scaled (others.ts, no. 2)')
    expect(after(first, 'this.twin = new others.twins[1]()', told).call('run', 'return this.twin.get()')).toBe(5)
  })

  test('a value may hold its own constructor', () => {
    expect(after(first, 'this.sum = new others.Bare(1)', reordered).call('run', 'return this.sum.plus(2).cents')).toBe(3)
  })

  test('a field that has hidden a method goes on hiding it', () => {
    expect(after(first, 'this.one = new others.Shadowed(); this.one.rate = 5', first).call('run', 'return this.one.rate')).toBe(5)
  })

  test('an instance whose data is in a WeakMap is refused', () => {
    expect(() => after(first, 'this.one = new others.Slotted()', first)).toThrow('Slotted (others.ts) with data in a WeakMap')
  })

  // Each is what the first of these programs has left when 3.2.0 had built it.
  const LEFT: Record<string, string> = JSON.parse(readFileSync(new URL('left-by-3.2.0.json', import.meta.url), 'utf8'))
  const takeOver = (code: string, next: Uint8Array): Host => new Host(next, { nowMs: 0, left: LEFT[code] ?? '' })

  test('a state of 3.2.0 is taken over if each name fits one class', () => {
    expect(takeOver('this.price = new Euros(3)', withoutCents).call('run', 'return this.price.euros()')).toBe(3)
    expect(() => takeOver('this.one = new others.Slotted()', first)).toThrow('this.one is an instance of Slotted')
  })

  test('a name of 3.2.0 that fits two classes is refused until an export decides', () => {
    for (const next of [first, reordered])
      expect(() => takeOver('this.owed = new Cents(1250)', next)).toThrow('one of several classes Amount')
    expect(takeOver('this.owed = new Cents(1250)', told).call('run', 'return this.owed.euros()')).toBe(12.5)
  })
})

describe('an object that arrives without a part of its data', async () => {
  const FILES = {
    'node_modules/hashed/index.js': `const hashes = new WeakMap(); let last = 0
      export const hashOf = (key) => hashes.get(key) ?? hashes.set(key, ++last).get(key)
      export class Table { static ANY = new Table(); rows = []; set(key, value) { this.rows[hashOf(key)] = [key, value]; return this } }`,
  }
  const build = (member: string, more = ''): Promise<Uint8Array> =>
    buildText(
      `import { hashOf, Table } from 'hashed'
      class Base { ${member} }
      class Money extends Base { constructor(cents) { super(); this.cents = cents } }
      export class Rate { ${member} constructor() { this.percent = 1 } }
      class Line { static migrations = { 1(f) { f.price *= 100 } } }
      ${RUN('hashOf, Table, Money, Rate, Line').replace('{', `{ ${more}`)}`,
      FILES,
    )
  const [open, closed, replacing] = await Promise.all([
    build(''),
    build('#count = 0; get total() { return this.#count } set items(items) { this.copy = [...items] }'),
    build(
      '#check() {}',
      'static migrations = { 1(f) { f.sum = new Money(f.sum.cents); f.table = new Map(f.table.rows.flatMap((row) => [row])) } }; migrations = { 1() {} };',
    ),
  ])

  test('is refused as a key of a collection that a library has hashed, and warned of as another key of a WeakMap', () => {
    expect(() => after(open, 'this.table = new Table().set({}, 1)', open)).toThrow('this.table is an instance of Table that holds keys')
    const next = after(open, 'this.table = new Table(); this.all = [{ id: 1 }, { id: 2 }, { id: 3 }]; hashOf(this.all[1])', open)
    expect(next.report?.warnings).toEqual([expect.stringContaining('this.all[1] is a key of a top-level WeakMap')])
  })

  test.each(['Money', 'new Uint8Array(1)', 'Table.ANY'])('is refused as such a key if it is %s', (key) => {
    expect(() => after(open, `this.table = new Table().set(${key}, 1)`, open)).toThrow('this.table is an instance of Table that holds keys')
  })

  test('is refused if its class has gained #private members, and warned of if that is exported', () => {
    expect(() => after(open, 'this.sum = new Money(5)', closed)).toThrow('this.sum is an instance of Money without the #private members')
    expect(after(open, 'this.rate = new Rate()', closed).report?.warnings).toEqual([expect.stringContaining('Rate without the #private')])
    expect(after(closed, 'this.all = [new Money(5), new Rate()]', closed).report?.warnings).toEqual([])
  })

  test('gives a field to the setter that its class has gained, and is refused if that is only a getter', () => {
    expect(after(open, 'this.rate = new Rate(); this.rate.items = [1]', closed).call('run', 'return this.rate.copy')).toEqual([1])
    expect(() => after(open, 'this.rate = new Rate(); this.rate.total = 2', closed)).toThrow('total of Rate is a getter without a setter')
  })

  test('may be replaced by a migration, and migrations that never run are warned of', () => {
    const next = after(open, 'this.sum = new Money(5); this.table = new Table().set({}, 1); this.line = new Line()', replacing)
    expect(next.call('run', 'return [this.sum.cents, [...this.table.values()]]')).toEqual([5, [1]])
    for (const why of ['of the class were not run, since they lack the word static', 'of Line were not run'])
      expect(next.report?.warnings).toContainEqual(expect.stringContaining(why))
  })
})

describe('an instance of which a library keeps a part', async () => {
  const FILES = {
    'node_modules/lines/index.js': `const texts = []
      export class Line {
        constructor(cents) { this.values = [cents]; Object.defineProperty(Line.prototype, 'cents', { configurable: true, get() { return this.values[0] } }) }
      }
      export class Interned { constructor(text) { this.at = texts.push(text) - 1 } toJSON() { return texts[this.at] } }
      export class Queue {
        #reads = 0; items = [1, 2]
        get reads() { return this.#reads++ }
        get age() { return Date.now() + Math.random() }
        get empty() { throw new Error('always') }
        *[Symbol.iterator]() { while (this.items.length > 0) yield this.items.shift() }
      }
      export class Range { *[Symbol.iterator]() { for (let i = 0; ; i++) yield i } toJSON() { return [...this] } }
      export class Cache extends Map { #size; constructor({ size }) { super(); this.#size = size } get size() { return this.#size } }
      export class Sum { static digits = 0; value = 1; toString() { return this.value.toFixed(Sum.digits) } }
      export class Slow { get sum() { let sum = 0; for (let i = 0; i < 100_000; i++) sum += i; return sum } }
      export class Loud { get sum() { console.log('read') } }
      export const isNegative = (function () { function l(t) { return t < 0 } return [l] })()
      export const duration = (function () { function l(t) { this.t = t } l.prototype.double = function () { return 2 * this.t }; return (t) => new l(t) })()
      export class Day { static MONDAY = new Day(1); constructor(number) { this.number = number } }`,
  }
  const build = (members = '', before = ''): Promise<Uint8Array> =>
    buildText(
      `import * as lines from 'lines'; class Own extends lines.Interned {}; ${before}; ${RUN('lines, Own').replace('{ run', `{ ${members}; run`)}`,
      FILES,
    )
  const plain = await build()

  test.each([
    ['new lines.Line(450)', 'cents is missing'],
    [`[new Own('tea')]`, 'toJSON differs'],
  ])('is refused if it shows something else: %s', (value, how) => {
    expect(() => after(plain, `this.value = ${value}`, plain)).toThrow(`is a value of lines whose ${how} in the new program`)
  })

  test('passes with each remedy', async () => {
    const LINE = 'this.value = new lines.Line(450)'
    const replacing = (read: string): Promise<Uint8Array> => build(`static migrations = { 1(f) { f.value = f.value.${read} } }`)
    expect(after(plain, LINE, await build('', 'new lines.Line(0)')).call('run', 'return this.value.cents')).toBe(450)
    expect(after(plain, LINE, await replacing('values[0]')).call('run', 'return this.value')).toBe(450)
    const settingUp = await build('', 'new lines.Line(0)')
    expect(() => after(settingUp, LINE, plain)).toThrow('cents is missing')
    const misreading = await replacing('cents')
    expect(() => after(plain, LINE, misreading)).toThrow('it has read a value of lines whose cents is missing')
    const { report } = after(plain, LINE, await build(`static acceptedChanges = ['lines']`))
    expect(report?.warnings).toEqual([expect.stringContaining('lines were not compared')])
  })

  test('is not changed by the comparison, and may depend on the clock or always throw', () => {
    const next = after(plain, 'this.value = new lines.Queue()', plain)
    expect(next.call('run', 'return [this.value.reads, [...this.value]]')).toEqual([0, [1, 2]])
  })

  test('is refused if there are too many to compare, and not for lack of steps', () => {
    const many = 'this.all = Array.from({ length: 500 }, () => new lines.Slow())'
    expect(() => after(plain, many, plain)).toThrow(/one of too many to compare.*acceptedChanges/)
  })

  test('is not looked at by either program if the next accepts its library', async () => {
    const host = new Host(plain)
    host.call('run', 'this.value = new lines.Loud()')
    const next = host.upgrade(await build(`static acceptedChanges = ['lines']`), { accepted: ['lines'] })
    expect([host.logged, next.logged]).toEqual([[], []])
    next.upgrade(plain)
    expect(next.logged).toEqual(['read'])
  })

  test('keeps its class if a minifier has given a function the same name, as in the durations of dayjs', () => {
    const host = new Host(plain)
    host.call('run', 'this.value = lines.duration(5)')
    expect(host.logged).toEqual([])
    expect(host.upgrade(plain).call('run', 'return this.value.double()')).toBe(10)
  })

  test('is not converted as a whole if its items have no end', () => {
    expect(after(plain, 'this.value = new lines.Range()', plain).report?.kept).toEqual(['value'])
  })

  test('may be deleted by a migration if its constructor needs arguments', async () => {
    const CACHE = 'this.value = new lines.Cache({ size: 5 })'
    expect(() => after(plain, CACHE, plain)).toThrow(/this.value is an instance of Cache.* without arguments .* delete it in a migration/)
    expect(after(plain, CACHE, await build('static migrations = { 1(f) { delete f.value } }')).call('run', 'return this.value')).toBe(
      undefined,
    )
  })

  test('goes back from a release that has accepted a difference, unless it would break', async () => {
    const accepting = await build(`static acceptedChanges = ['lines']`, 'lines.Sum.digits = 2')
    const back = after(plain, 'this.value = new lines.Sum()', accepting).upgrade(plain)
    expect([back.call('run', 'return String(this.value)'), back.report?.warnings.length]).toEqual(['1', 1])
    expect(() => after(accepting, 'this.value = new lines.Line(450)', plain)).toThrow('cents is missing')
  })

  test('stays the constant of its class', () => {
    const next = after(plain, 'this.days = [new lines.Day(1), lines.Day.MONDAY, new lines.Day(1)]', plain)
    expect(next.call('run', 'return this.days.map((day) => day === lines.Day.MONDAY)')).toEqual([false, true, false])
  })
})

describe('values of libraries', async () => {
  async function build(suffix: string): Promise<Uint8Array> {
    const folder = await mkdtemp(join(tmpdir(), 'dwcp-libraries-'))
    const text = `import Decimal from 'decimal.js${suffix}'
      import currency from 'currency.js${suffix}'
      import * as luxon from 'luxon${suffix}'
      import { dinero, add, toDecimal } from 'dinero.js${suffix}'
      import Dinero from 'dinero.js-1'
      const Rough = Decimal.clone({ precision: 3 })
      ${RUN('Decimal, Rough, currency, luxon, dinero, add, toDecimal, Dinero')}`
    try {
      await symlink(join(import.meta.dirname, '../node_modules'), join(folder, 'node_modules'))
      await writeFile(join(folder, `shop${suffix}.ts`), text)
      return await buildProgram(join(folder, `shop${suffix}.ts`), { onWarning() {} })
    } finally {
      await rm(folder, { recursive: true })
    }
  }
  const [older, newer] = await Promise.all([build('-older'), build('')])

  test.each([
    [`new Decimal('0.1')`, `[value.plus('0.2').toString(), value instanceof Decimal]`, ['0.3', true]],
    ['[new Rough(1), new Decimal(1)]', 'value.map((one) => one.div(3).toString())', ['0.333', '0.33333333333333333333']],
    [`currency(1234.5, { symbol: '€' })`, 'value.add(0.25).format()', '€1,234.75'],
    [`dinero({ amount: 1250, currency: { code: 'EUR', base: 10, exponent: 2 }, scale: 3 })`, 'toDecimal(add(value, value))', '2.500'],
    [
      `Dinero({ amount: 1250, currency: 'EUR' }).setLocale('de-DE')`,
      '[value.multiply(2).toObject(), value.getLocale()]',
      [{ amount: 2500, currency: 'EUR', precision: 2 }, 'de-DE'],
    ],
    [
      `luxon.DateTime.fromISO('2030-03-30T12:00', { zone: 'Europe/Berlin' })`,
      'value.plus({ days: 1 }).toISO()',
      '2030-03-31T12:00:00.000+02:00',
    ],
    [
      'luxon.Interval.after(luxon.DateTime.utc(2030), luxon.Duration.fromObject({ hours: 36 }))',
      `[value.length('days'), value.end.toISO()]`,
      [1.5, '2030-01-02T12:00:00.000Z'],
    ],
    ['luxon.Duration.fromObject({ hours: 2 })', `value.plus({ minutes: 5 }).as('minutes')`, 125],
  ])('%s computes right in another version of its package, and after the way back', (made, computed, result) => {
    const next = after(older, `this.value = ${made}`, newer)
    const compute = `const { value } = this; return ${computed}`
    expect(next.call('run', compute)).toEqual(result)
    expect(next.upgrade(older).call('run', compute)).toEqual(result)
  })

  test('a Decimal that 3.2.0 has left gets the constructor of its class, with a warning', async () => {
    const left = JSON.parse(readFileSync(new URL('left-by-3.2.0.json', import.meta.url), 'utf8'))[`this.sum = new Decimal('0.1')`]
    const path = JSON.stringify(join(import.meta.dirname, '../node_modules/decimal.js/decimal.mjs'))
    const next = new Host(await buildText(`import Decimal from ${path}; ${RUN('Decimal')}`), { nowMs: 0, left })
    expect(next.call('run', `return this.sum.plus('0.2').toString()`)).toBe('0.3')
    expect(next.report?.warnings).toEqual([expect.stringContaining('`constructor`')])
    // With a clone of it, there are two that it could have been.
    expect(() => new Host(newer, { nowMs: 0, left })).toThrow('one of several classes Decimal')
  })
})
