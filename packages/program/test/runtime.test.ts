import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { effects, program } from '../src/index.ts'
import * as wire from '../src/internal-wire.ts'
import { buildClass, buildText, Host } from './host.ts'

const module = await buildClass('everything', { maxSteps: 500_000, maxHeapBytes: 16 << 20 })
const lines = readFileSync(new URL('classes/everything.ts', import.meta.url), 'utf8').split('\n')
const placeOf = (comment: string): string => `everything.ts:${lines.findIndex((line) => line.endsWith(`// ${comment}`)) + 1}:`
const failing = (fields: object) => expect.objectContaining(fields)
const NOTHING = new Uint8Array(0)

describe('a call', () => {
  test('carries values with their types, both ways', () => {
    const cycle: Record<string, unknown> = {}
    cycle['self'] = cycle
    const typed = [
      new Date(5),
      new Map([[1n, new Set([undefined])]]),
      Uint8Array.of(0, 255),
      -0,
      Number.NaN,
      cycle,
      /a/g,
      new URL('http://a/'),
    ]
    const host = new Host(module)
    for (const value of [undefined, null, 'ä\0😀\ud800', { a: [1.5] }, 'x'.repeat(100_000), ...typed])
      expect(host.call('echo', value)).toEqual(value)
    expect(host.call('member')).toStrictEqual({ name: 'ann' })
    expect(host.call('echo', new TypeError('as a value'))).toMatchObject({ name: 'TypeError', message: 'as a value' })
  })

  test('with a value of Temporal, which the engine lacks, is refused by that name', () => {
    const day = Object.create({ [Symbol.toStringTag]: 'Temporal.PlainDate', toString: () => '2030-01-01' })
    expect(() => new Host(module).call('echo', day)).toThrow('has no Temporal.PlainDate')
  })

  test('whose result is far too large is refused before that is written', async () => {
    const host = new Host(
      await buildText(`const long = (millions) => 'x'.repeat(1e4).repeat(100 * millions)
      const make = {
        text: () => long(50),
        texts: () => Array.from({ length: 3 }, (_, at) => at + long(1)),
        typed: () => [new Date(0), long(3)],
        bytes: () => new Uint8Array(3e6),
        near: () => long(2),
      }
      export default class { give(what) { return make[what]() } }`),
    )
    for (const encoding of ['typed', 'json'] as const) {
      const give = (what: string) => () => wire.decodeResult(host.ask(wire.encodeCall({ method: 'give', args: [what], encoding })))
      for (const what of ['text', 'texts', 'typed', 'bytes']) expect(give(what)).toThrow('more than 2097152 bytes, and 1048576 are allowed')
      expect(give('near')).toThrow('the answer has 2000003 bytes')
    }
  })

  test('sends no more of a buffer than its view', () => {
    expect(wire.encodeCall({ method: 'echo', args: [Buffer.from('a')] }).length).toBeLessThan(100)
  })

  test('in JSON gives a Map, a Set and bytes in a form that JSON has', () => {
    const answer = new Host(module).ask(wire.encodeCall({ method: 'echo', args: [new Map([['a', new Set([1n])]])], encoding: 'json' }))
    expect(wire.decodeResult(answer)).toEqual({ a: ['1'] })
    const others = [undefined, Uint8Array.of(1), new ArrayBuffer(1), new Map([[{}, 1]]), new Error('a')]
    expect(wire.toJson(others)).toBe('[null,[1],[0],[[{},1]],{"name":"Error","message":"a"}]')
    const alike = new Map<unknown, number>([1, '1'].map((key, at) => [key, at]))
    expect(wire.toJson([alike, /a/g, new DataView(Uint8Array.of(1, 2).buffer, 1)])).toBe('[[[1,0],["1",1]],"/a/g",[2]]')
  })

  test('that throws gives the error with the line of the source, and undoes nothing', () => {
    const host = new Host(module)
    const error = { code: 'ERR_PROGRAM_THREW', name: 'RangeError', message: 'too much', details: { thrown: { code: 'E_MUCH' } } }
    expect(() => host.call('fail')).toThrow(failing({ ...error, stack: expect.stringContaining(placeOf('throws')) }))
    expect(() => host.call('reachInto', {})).toThrow(failing({ stack: expect.stringContaining(`at reachInto (${placeOf('reaches')}`) }))
    expect(() => host.call('recurse')).toThrow(failing({ name: 'RangeError' }))
    expect(host.call('add')).toEqual(['', 3])
  })

  test('is refused if its result is too long or is not data', () => {
    const host = new Host(module)
    expect(host.call('repeat', 'x', (1 << 20) - 3)).toHaveLength((1 << 20) - 3)
    expect(() => host.call('repeat', 'x', (1 << 20) - 2)).toThrow(/1048577 bytes/)
    expect(() => host.call('giveFunction')).toThrow(/only data can be sent.*\.list\[0\]/)
  })

  test.each(['_hidden', 'constructor', 'toString', '__proto__', 'count', 'fetch', 'ad'])('cannot reach %s', (name) => {
    const message = expect.stringContaining('it has echo, add')
    expect(() => new Host(module).call(name)).toThrow(failing({ code: 'ERR_PROGRAM_NO_MEMBER', message }))
  })

  test('that another kind of workload answers is refused', () => {
    for (const text of ['', 'Jx', 'E{}', 'other'])
      expect(() => wire.decodeResult(Buffer.from(text))).toThrow(failing({ code: 'ERR_PROGRAM_BAD_ANSWER' }))
  })

  test('that waits lets others pass, and counts as under way', () => {
    const host = new Host(module)
    const slept = host.begin('sleep', 100)
    host.pass(99)
    expect([host.call('add'), slept(), host.exports.busy()]).toEqual([['', 1], 'waiting', 1])
    host.pass(1)
    expect([slept(), host.exports.busy()]).toEqual([100, 0])
  })

  test.each([
    ['loop', /endless loop/, placeOf('loops')],
    ['spin', /endless loop/, `at spin (everything.ts:${lines.indexOf('  spin(): void {') + 1}:`],
    ['chain', /endless loop/, ''],
    ['hog', /out of memory/, placeOf('hogs')],
    ['double', /out of memory/, 'at double'],
  ])('traps in %s, whatever it catches', (method, reason, place) => {
    expect(() => new Host(module).call(method)).toThrow(new RegExp(`^trap: .*${reason.source}.*${place.replaceAll(/[.(]/g, '\\$&')}`, 's'))
  })
})

test('timers fire in order, and one that throws is logged', () => {
  const host = new Host(module)
  host.call('setTimers')
  for (let ms = 0; ms < 100; ms += 5) host.pass(5)
  expect(host.call('firedSoFar')).toEqual(['early', 'again', 'late', 'again'])
  expect(host.logged).toEqual([expect.stringMatching(/^uncaught: SyntaxError.*everything\.ts/s)])
})

test('the log has what console gets, and rejections that nobody handles', () => {
  const host = new Host(module)
  host.call('chatter')
  expect(host.logged).toEqual([
    'ann has {"a":"1"} undefined',
    expect.stringMatching(`^unhandled rejection: Error: nobody waits\n.*${placeOf('rejects')}`),
  ])
})

test('two workloads of one module have different randomness', () => {
  const values = [1, 2].flatMap(() => new Host(module).call('secrets'))
  expect(new Set(values).size).toBe(4)
})

describe('a feed', () => {
  const read = (host: Host, from: wire.FeedRead['from'], feed = 'said') => host.send(wire.encodeFeedRead({ feed, from }))
  const eventsOf = (answer: () => Uint8Array | undefined) => wire.decodeFeedEvents(answer() ?? NOTHING)

  test('gives events with their types, and its waiting reader does not count as under way', () => {
    const host = new Host(module)
    const first = read(host, 0)
    expect([first(), host.exports.busy()]).toEqual([undefined, 0])
    host.call('say', 'a', new Date(1))
    expect(eventsOf(first)).toEqual({ from: 0, events: ['a', new Date(1)] })
  })

  test('tells a reader that has fallen behind, even while it waited', () => {
    const host = new Host(module)
    const waiting = read(host, 0)
    host.call('say', 0, 1, 2, 3)
    for (const late of [waiting, read(host, 0), read(host, 5)])
      expect(() => eventsOf(late)).toThrow(failing({ code: 'ERR_PROGRAM_FEED_GAP', details: { oldest: 1, next: 4 } }))
    expect([read(host, 'oldest'), read(host, 'next')].map(eventsOf)).toEqual([
      { from: 1, events: [1, 2, 3] },
      { from: 4, events: [] },
    ])
    expect(() => eventsOf(read(host, 0, 'count'))).toThrow(/no feed "count"; it has said/)
  })

  test('gives large events in several answers', () => {
    const host = new Host(module)
    for (const _ of [1, 2]) host.call('say', '€'.repeat(260_000))
    expect(eventsOf(read(host, 0)).events).toHaveLength(1)
    expect(() => host.call('say', 'x'.repeat(262_144))).toThrow(/262144 are allowed/)
  })
})

describe('an effect', () => {
  const poll = (host: Host, after = 0) => wire.decodeEffects(host.ask(wire.encodeEffectsPoll(after)))

  test('of fetch carries the request and the response, and counts as under way', () => {
    const host = new Host(module)
    const posted = host.begin('post', 'https://bücher.example', 'ä')
    const headers = [
      ['content-type', 'text/plain;charset=UTF-8'],
      ['x-a', '1'],
    ]
    expect(poll(host)).toMatchObject([
      { id: 1, kind: 'fetch', method: 'POST', url: 'https://xn--bcher-kva.example/', headers, body: Buffer.from('ä') },
    ])
    expect(host.exports.busy()).toBe(2)
    host.ask(wire.encodeEffectResult(1, wire.encodeHttpResponse({ status: 202, headers: [['x-b', 'b']], body: Buffer.from('1') })))
    expect([posted(), host.call('add'), host.exports.busy()]).toEqual([[202, 'b', 1, 1], ['', 2], 0])
  })

  test('that fails rejects with the line that began it', () => {
    const host = new Host(module)
    const posted = host.begin('post', 'http://a/', '')
    const mailed = host.begin('mail', new Set(['ann']))
    expect(poll(host, 1)).toMatchObject([{ id: 2, kind: 'function', name: 'sendMail', args: [new Set(['ann'])] }])
    for (const id of [1, 2]) host.ask(wire.encodeEffectResult(id, wire.encodeError(Object.assign(new TypeError('no'), { code: 'E_NO' }))))
    expect(mailed()).toEqual([true, 'no', 'E_NO'])
    expect(posted).toThrow(failing({ name: 'TypeError', stack: expect.stringContaining(placeOf('posts')) }))
  })

  test('has keys after an upgrade that it had not before', () => {
    const host = new Host(module)
    const paid = host.begin('pay')
    const [first] = poll(host)
    expect(() => host.upgrade(module)).toThrow('under way: pay')
    host.ask(wire.encodeEffectResult(1, wire.encodeResult(new Date(7))))
    expect(paid()).toEqual(new Date(7))
    const next = host.upgrade(module)
    next.begin('pay')
    const call = wire.encodeCall({ object: 'ann', method: 'pay', args: [3] })
    const request = expect.toSatisfy(
      (bytes: Uint8Array) =>
        Buffer.from(bytes)
          .toString()
          .replace(/\0\d+$/, '') === Buffer.from(call).toString(),
    )
    expect(poll(next)).toMatchObject([{ key: `${first?.incarnation}-2`, workload: 'bank', object: 'ann', request }])
  })

  test('exists only inside a program', () => {
    for (const make of [effects, () => program('a')]) expect(make).toThrow('works only inside a program')
  })
})

test('fetch(request) takes and gives whole bodies', () => {
  const host = new Host(module)
  const ask = (request: Partial<wire.HttpRequest>) =>
    wire.decodeHttpResponse(host.ask(wire.encodeHttpRequest({ method: 'GET', url: 'http://a/b?c', headers: [['X-A', '1']], ...request })))
  expect(ask({})).toMatchObject({ status: 201, headers: [['content-type', 'application/json']], body: Buffer.from('["http://a/b?c","1"]') })
  const body = Buffer.from([0, 255, 0])
  expect(ask({ method: 'PUT', body })).toMatchObject({
    status: 200,
    headers: [
      ['set-cookie', 'a=1'],
      ['set-cookie', 'b=2'],
    ],
    body,
  })
})
