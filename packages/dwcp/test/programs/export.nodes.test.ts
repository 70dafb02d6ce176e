import { setTimeout as delay } from 'node:timers/promises'
import { DwcpError } from '@dwcp/interface'
import { describe, expect, test, vi } from 'vitest'
import { DurableWorkloads } from '../../src/durable/durable-workloads.ts'
import { loadWorkload } from '../../src/entries/samples.ts'
import { type DwcpNode, formatAddress } from '../../src/index.ts'
import { openStage } from '../client/stage.ts'
import { buildSource, exportOf } from './exports.ts'

const SOURCE = `
import { env, Feed } from '@dwcp/program'
export class Base { #id = 'base' }
export class Tags extends Set { owner = 'ann' }
export class Money extends Base {
  #id = 'money'
  cents = 5
  #check() {}
  get euros() { throw new Error('a getter has run') }
  toJSON() { throw new Error('toJSON has run') }
}
const long = 'abcdefghij'.repeat(2000)
const data = () => ({
  numbers: [0, -7, 2 ** 31, -1.5, 1e300, NaN, -Infinity],
  plain: [true, false, null, undefined],
  bigInts: [0n, -5n, 2n ** 63n, -(2n ** 70n)],
  texts: ['', 'häß', '€😀\\n', long + long.toUpperCase(), long.slice(3, 15000), ('€' + long).slice(5, 9000)],
  maps: [new Map(), new Map([['a', 1], ['__proto__', 2]]), new Map([[1.5, 'a']]), new Map([[1, 'a'], ['1', 'b']]), new Map([[{ a: 1 }, 2]])],
  byDate: new Map([[new Date(0), 'ann'], [new Date(0), 'bob']]),
  byNumber: new Map([[NaN, 1], [2, -0]]),
  set: new Set(['a', 1]),
  dates: [new Date(1e12), new Date(NaN)],
  bytes: [Uint8Array.of(0, 1, 2, 3, 4).subarray(1, 4), Uint8Array.of(1, 2, 3).buffer, new DataView(Uint8Array.of(0, 1, 2, 3, 4).buffer, 1, 3)],
  views: [Int16Array.of(1, -2, 3).subarray(1), Float64Array.of(0.5), BigUint64Array.of(7n)],
  others: [/a.b/giu, new URL('https://example.com/a/path?x=1'), new URL('a:b')],
  holes: [[1, , 3], Object.freeze([1, 2]), Object.assign([], { 1000000: 1 }), new Array(2)],
  keys: { 7: 'seven', 'ä€': 1 },
})
export default class Thing {
  static sleeps = SLEEPS
  #own = 1
  touch() {}
  fill() {
    Object.assign(this, data())
    const ring = { name: 'ring' }
    const small = { a: 1 }
    const large = [long]
    ring.next = { next: ring }
    Object.assign(this, { ring, self: this, twice: [small, small, large, large], money: new Money(), tags: new Tags(['x']), gone: 1 })
    Object.assign(this, { error: Object.assign(new Error('no'), { code: 7 }), env, header: 'Bearer ' + env.TOKEN })
    const noted = Object.assign(Uint8Array.of(1, 2, 3).buffer, { note: 1 })
    this.noted = [noted, noted, new Uint8Array(noted, 1)]
    delete this.gone
    this.Class = Money
    this.aborted = new DOMException('too late', 'AbortError')
    this.marks = [{ $ref: 1 }, Object.assign([], { $opaque: 2 })]
    this.feed = new Feed({ keep: 3 })
    for (const event of ['dropped', undefined, { a: [1] }, data()]) this.feed.push(event)
  }
  odd() {
    const trap = () => { throw new Error('a trap has run') }
    this.proxy = new Proxy({ a: 1 }, new Proxy({}, { get: () => trap }))
    this.opaque = [() => 1, async () => 1, Symbol(), Promise.resolve(), new WeakMap()]
    this.rest = { get a() { return trap() }, [Symbol()]: 1, [Symbol.for('b')]: 1, boxed: Object(2), half: Float16Array.of(-1.5), error: new RangeError() }
    this.map = new Map([['a', 1], ['b', 2]])
    this.walk = this.map.keys()
    this.walk.next()
    this.map.delete('a')
  }
  chain(length) { for (let at = 0; at < length; at++) this.head = { at, next: this.head } }
  grow(count) { this.rows = Array.from({ length: count }, (_, at) => '😀'.repeat(50) + at) }
}`

const LONG = 'abcdefghij'.repeat(2000)
const DATA = {
  numbers: [0, -7, 2 ** 31, -1.5, 1e300, 'NaN', '-Infinity'],
  plain: [true, false, null, null],
  bigInts: ['0', '-5', String(2n ** 63n), String(-(2n ** 70n))],
  texts: ['', 'häß', '€😀\n', LONG + LONG.toUpperCase(), LONG.slice(3, 15_000), LONG.slice(4, 8999)],
  maps: JSON.parse('[{}, {"a":1,"__proto__":2}, {"1.5":"a"}, [[1,"a"],["1","b"]], [[{"a":1},2]]]'),
  byDate: ['ann', 'bob'].map((name) => ['1970-01-01T00:00:00.000Z', name]),
  byNumber: { NaN: 1, 2: -0 },
  set: ['a', 1],
  dates: ['2001-09-09T01:46:40.000Z', null],
  bytes: ['AQID', 'AQID', 'AQID'],
  views: [[-2, 3], [0.5], ['7']],
  others: ['/a.b/giu', 'https://example.com/a/path?x=1', 'a:b'],
  holes: [[1, null, 3], [1, 2], { 1000000: 1 }, [null, null]],
  keys: { 7: 'seven', 'ä€': 1 },
}
const FILLED = {
  ...DATA,
  '#own': 1,
  ring: { name: 'ring', next: { next: { $ref: ['fields', 'ring'] } } },
  self: { $object: 'full' },
  twice: [{ a: 1 }, { a: 1 }, [LONG], { $ref: ['fields', 'twice', 2] }],
  money: { '#id': 'base', '##id': 'money', cents: 5 },
  tags: { $items: ['x'], owner: 'ann' },
  error: { name: 'Error', message: 'no', code: 7 },
  noted: [{ $value: 'AQID', note: 1 }, { $value: 'AQID', note: 1 }, 'AgM='],
  Class: { $opaque: 'function' },
  aborted: { $opaque: 'DOMException', name: 'AbortError', message: 'too late' },
  marks: [{ $ref: 1 }, { $items: [], $opaque: 2 }],
  env: { $opaque: 'env' },
  header: 'Bearer [secret TOKEN]',
  feed: { next: 4, events: [null, { a: [1] }, DATA] },
}
const FULL = { name: 'full', fields: FILLED, dataKeys: ['$ref', '$opaque'].map((key, at) => ['fields', 'marks', at, key]) }

const [shared, sleeping] = await Promise.all([buildSource(SOURCE, false), buildSource(SOURCE, true)])
type Thing = Record<'touch' | 'fill' | 'odd' | 'chain' | 'grow', (count?: number) => void>
const thing = (node: DwcpNode, name: string) => node.program<Thing>('things', name)

async function runThings(module: Uint8Array, options = {}): Promise<DwcpNode> {
  const node = await openStage().node('a', options)
  await node.operations.call('secret.set', { workload: 'things', secrets: { TOKEN: 'open-sesame' } })
  await node.run(module, { id: 'things', durable: true })
  return node
}

describe.each([
  ['a shared heap', shared],
  ['objects that sleep', sleeping],
])('an export of %s', { timeout: 120_000 }, (_kind, module) => {
  test('has each kind of value in its form, and runs no getter, trap or toJSON', async () => {
    const node = await runThings(module)
    await Promise.all([thing(node, 'full').fill(), thing(node, 'odd').odd(), thing(node, 'chain').chain(1000)])
    const lines = new Map((await exportOf(node, 'things')).map((line) => [line.name, line]))
    expect(lines.get('')).toEqual({ name: '', fields: { '#own': 1 } })
    expect(lines.get('full')).toEqual(FULL)
    expect(lines.get('odd')?.fields).toEqual({
      '#own': 1,
      proxy: { a: 1 },
      opaque: ['function', 'function', 'symbol', 'Promise', 'WeakMap'].map(($opaque) => ({ $opaque })),
      rest: { boxed: 2, half: [-1.5], error: { name: 'RangeError', message: '' } },
      map: { b: 2 },
      walk: { $opaque: 'Map Iterator' },
    })
    type Link = { at: number; next: Link | null; $ref?: [string, number] }
    const { fields, deep = [] } = lines.get('chain') ?? {}
    const places: number[] = []
    for (let link = fields?.['head'] as Link | null; link !== null; link = link.$ref ? (deep[link.$ref[1]] as Link) : link.next)
      if (!link.$ref) places.push(link.at)
    expect([places, deep.length]).toEqual([Array.from({ length: 1000 }, (_, at) => 999 - at), 10])
  })

  test('comes in small pieces, shows one moment, and lets calls go on while its reader waits', async () => {
    const node = await runThings(module)
    await thing(node, 'a-large').grow(40_000)
    await thing(node, 'a-late').touch()
    const pieces: string[] = []
    const lines = await exportOf(node, 'things', 'a-', (text) => pieces.push(text) === 1 && thing(node, 'a-late').chain(1))
    expect(lines.map(({ name, fields }) => [name, Object.keys(fields)])).toEqual([
      ['a-large', ['#own', 'rows']],
      ['a-late', ['#own']],
    ])
    expect(lines[0]?.fields['rows']).toEqual(Array.from({ length: 40_000 }, (_, at) => '😀'.repeat(50) + at))
    expect(pieces.filter((text) => text.length > 32 << 10 || /\p{Cs}/u.test(text))).toEqual([])
  })

  test('leaves an idle workload asleep, and reads a stopped one', async () => {
    const node = await runThings(module, { wasm: { sleepAfterMs: 200 } })
    await thing(node, 'ann').touch()
    const status = (): unknown => node.workloads()[0]?.status
    await expect.poll(status, { timeout: 60_000 }).toBe('sleeping')
    const seen = new Set<unknown>()
    expect(await exportOf(node, 'things', 'ann', () => seen.add(status()))).toHaveLength(1)
    expect([...seen.add(status())]).toEqual(['sleeping'])
    await node.operations.call('stop', { workload: 'things' })
    expect(await exportOf(node, 'things', 'ann')).toHaveLength(1)
  })
})

test('an object that the upgrade from a shared heap has not reached has the same fields, and stays where it is', async () => {
  const node = await runThings(shared)
  await Promise.all(Array.from({ length: 2000 }, (_, at) => thing(node, `crowd-${at}`).touch()))
  await thing(node, 'full').fill()
  await node.upgrade('things', sleeping)
  const outdated = [{ ...FULL, isOutdated: true }]
  expect([await exportOf(node, 'things', 'full'), await exportOf(node, 'things', 'full')]).toEqual([outdated, outdated])
  await thing(node, 'full').touch()
  expect(await exportOf(node, 'things', 'full')).toEqual([FULL])
}, 120_000)

test('it asks again if the owner gives a checkpoint up halfway, as for a move', async () => {
  const a = await runThings(shared)
  const b = await openStage().node('b', { peers: { a: formatAddress(a.address) } })
  await expect.poll(() => b.fleet.workloads().length, { timeout: 60_000 }).toBe(1)
  async function* givenUp(bytes: AsyncIterable<Uint8Array>) {
    yield* bytes
    await delay(500)
    throw new DwcpError('ERR_WORKLOAD_MOVED', 'it has moved')
  }
  using copy = vi.spyOn(DurableWorkloads.prototype, 'copy')
  copy.mockImplementationOnce(function (this: DurableWorkloads, id, sink, signal) {
    return this.copy(id, (bytes) => sink(givenUp(bytes)), signal)
  })
  expect(await exportOf(b, 'things')).toEqual(await exportOf(a, 'things'))
}, 120_000)

test('it says why it cannot export a workload, and bounds how many exports run', async () => {
  const stage = openStage()
  const a = await stage.node('a')
  const b = await stage.node('b', { peers: { a: formatAddress(a.address) } })
  await a.run(shared, { id: 'things', durable: true })
  await a.run(shared, { id: 'plain' })
  await a.run(await loadWorkload('kv'), { id: 'kv', durable: true })
  await expect.poll(() => b.fleet.workloads().length, { timeout: 60_000 }).toBe(3)
  for (const node of [a, b]) {
    await expect(exportOf(node, 'plain')).rejects.toThrow('is not durable')
    await expect(exportOf(node, 'kv')).rejects.toThrow('not built from a class')
    await expect(exportOf(node, 'none')).rejects.toMatchObject({ code: 'ERR_CORE_UNKNOWN_WORKLOAD' })
  }
  const outcomes = await Promise.allSettled(Array.from({ length: 5 }, () => exportOf(b, 'things')))
  expect(outcomes.map((one) => (one.status === 'rejected' ? one.reason.code : 'done'))).toEqual([
    ...Array(4).fill('done'),
    'ERR_WORKLOAD_BUSY',
  ])
  await expect(b.operations.call('objects.export', { workload: 'things' }, { role: 'deployer' })).rejects.toThrow('needs the role admin')
  b.obey({
    refresh: async () => {},
    tenant: () => undefined,
    whyNotOn: () => 'b is abroad',
    limitsOf: () => undefined,
    withinQuota: (_, write) => write(),
  })
  await expect(exportOf(b, 'things')).rejects.toThrow('b is abroad: ask a')
}, 120_000)
