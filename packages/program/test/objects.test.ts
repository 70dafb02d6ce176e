import { beforeAll, expect, test } from 'vitest'
import {
  decodeEffects,
  decodeFeedEvents,
  decodeHttpResponse,
  decodeResult,
  encodeCall,
  encodeEffectsPoll,
  encodeFeedRead,
  encodeHttpRequest,
  encodeNamesRead,
} from '../src/internal-wire.ts'
import { buildClass, Host } from './host.ts'

let module: Uint8Array
beforeAll(async () => void (module = await buildClass('rooms')))

const NOTHING = new Uint8Array(0)
const namesOf = (host: Host): unknown => Object(decodeResult(host.ask(encodeNamesRead({ prefix: '', after: '', limit: 9 })))).names
const begin = (host: Host, object: string, method: string, ...args: unknown[]): (() => unknown) => {
  const answer = host.send(encodeCall({ object, method, args }))
  return () => decodeResult(answer() ?? NOTHING)
}
const pass = (host: Host, ...spansMs: number[]): void => spansMs.forEach((ms) => host.pass(ms))
const ticksOf = (host: Host): unknown => {
  host.call('takeTicks')
  host.pass(1000)
  return host.call('takeTicks')
}

interface Visit {
  readonly object?: string
  readonly way: string
  readonly path?: string
  readonly check?: string
  readonly feed?: string
  readonly from?: number
}

function visit(host: Host, { object = 'a', way, path = '', check = 'admit', ...more }: Visit): () => unknown {
  const answer = host.send(
    encodeHttpRequest({ object, method: 'POST', url: `http://host/${path}`, headers: [['way', way]], visit: { check, ...more } }),
  )
  return () => {
    try {
      return decodeHttpResponse(answer() ?? NOTHING).status
    } catch (error) {
      return Object(error).code
    }
  }
}

test('a name that is refused in any way leaves no object, timer or schedule', () => {
  const host = new Host(module)
  const refusals: readonly (readonly [Visit, unknown])[] = [
    [{ way: 'no' }, 403],
    [{ way: 'nothing' }, 403],
    [{ way: 'truthy' }, 403],
    [{ way: 'throws' }, 403],
    [{ way: 'status' }, 401],
    [{ way: 'response' }, 302],
    [{ way: 'late no' }, 403],
    [{ way: 'no', feed: 'said' }, 403],
    [{ way: 'yes', path: 'missing' }, 404],
    [{ way: 'yes', path: 'throws' }, 'ERR_PROGRAM_THREW'],
    [{ way: 'yes', feed: 'count' }, 'ERR_PROGRAM_NO_MEMBER'],
    [{ way: 'yes', feed: 'said', from: 7 }, 'ERR_PROGRAM_FEED_GAP'],
    [{ way: 'yes', check: '_tick' }, 'ERR_PROGRAM_NO_MEMBER'],
    [{ way: 'yes', object: 'constructor throws' }, 'ERR_PROGRAM_THREW'],
  ]
  for (const [asked, expected] of refusals) {
    const outcome = visit(host, asked)
    host.pass(10)
    expect([asked, outcome(), namesOf(host), ticksOf(host)]).toEqual([asked, expected, [], []])
  }
  expect(host.upgrade(module).report).toMatchObject({ objects: 1, keptSchedules: [] })
})

test('an object stays once anybody has been let in or has called it', () => {
  const host = new Host(module)
  const outcomes = [visit(host, { way: 'late no' }), visit(host, { way: 'late yes' }), visit(host, { object: 'b', way: 'late no' })]
  expect(namesOf(host)).toEqual([])
  host.callOf('b', 'say', 'kept')
  pass(host, 5, 5)
  outcomes.push(visit(host, { way: 'no' }), visit(host, { object: 'c', way: 'yes', feed: 'said' }))
  expect([outcomes.map((outcome) => outcome()), namesOf(host)]).toEqual([
    [403, 200, 403, 403, 100],
    ['a', 'b', 'c'],
  ])
})

test('forget ends all that belongs to its object and nothing else, wherever it is called', () => {
  for (const isUpgraded of [false, true])
    for (const way of ['now', 'named', 'late', 'timer', 'schedule']) {
      let host = new Host(module)
      for (const name of ['a', 'b']) host.callOf(name, 'say', 'hello')
      if (isUpgraded) host = host.upgrade(module)
      const waiting = begin(host, 'a', 'wait')
      const closed = begin(host, 'a', 'close', way)
      pass(host, 5, 5, 5)
      expect([way, closed(), namesOf(host), ticksOf(host)]).toEqual([way, 'closed', ['b'], ['interval b', 'schedule b']])
      expect(waiting).toThrow(expect.objectContaining({ code: 'ERR_PROGRAM_INTERRUPTED' }))
      expect([host.exports.busy(), host.callOf('a', 'say', 'again'), host.callOf('b', 'say', 'again')]).toEqual([0, 1, 2])
    }
})

test('the next object of a name repeats no position and no key, and a former reader does not bring it back', () => {
  let host = new Host(module)
  const read = (from: number | 'oldest'): (() => Uint8Array | undefined) => host.send(encodeFeedRead({ object: 'a', feed: 'said', from }))
  const keys = new Set<string>()
  const positions = new Set<number>()
  for (const round of [1, 2, 3]) {
    host.callOf('a', 'say', 'hello')
    host.callOf('a', 'tell')
    const { from, events } = decodeFeedEvents(read('oldest')() ?? NOTHING)
    const waiting = read(from + 1)
    begin(host, 'a', 'close')
    host.pass(5)
    expect([events, decodeFeedEvents(waiting() ?? NOTHING).events]).toEqual([['hello'], []])
    expect(() => decodeFeedEvents(read(from + 1)() ?? NOTHING)).toThrow(expect.objectContaining({ code: 'ERR_PROGRAM_FEED_GAP' }))
    expect(namesOf(host)).toEqual([])
    positions.add(from).add(from + 1)
    if (round === 2) host = host.upgrade(module)
  }
  for (const { key } of decodeEffects(host.ask(encodeEffectsPoll(0)))) keys.add(key)
  expect([keys.size, positions.size]).toEqual([3, 6])
})

test('objects that await one promise keep their own timers, and none deletes another', () => {
  const host = new Host(module)
  begin(host, 'a', 'afterKeys', 'forget this')
  begin(host, 'b', 'afterKeys', 'tick')
  const unsure = begin(host, 'c', 'afterKeys', 'forget')
  host.pass(10)
  expect(unsure).toThrow('write forget(this)')
  expect([namesOf(host), ticksOf(host)]).toEqual([
    ['b', 'c'],
    ['interval b', 'interval c', 'keys b', 'schedule b', 'schedule c'],
  ])
})
