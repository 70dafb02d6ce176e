import { createMemoryNetwork } from '@dwcp/compliance'
import { NO_COUNT, NO_DELAY, NO_OBJECT, NO_STRING, unrefused } from '@dwcp/sim'
import { expect, test } from 'vitest'
import * as ass from '../src/index.ts'
import { MAP } from './replica/replicas.ts'
import { STRONG, testFleet } from './state-fleet.ts'

const NO_NAME = [...NO_STRING, '', '\ud800', 'x'.repeat(201), 1n]
const NO_KEY = [...NO_STRING, '\ud800', 'x'.repeat(1025)]
const NO_FUNCTION = [null, 7, {}]
const NO_SIGNAL = [7, {}, new AbortController()]
const doubled = Array.from({ length: 30 }).reduce<unknown>((list) => [list, list], 'x'.repeat(1000))
const NO_VALUE = [undefined, Number.NaN, Infinity, 1n, new Date(), new Map(), new Uint16Array(1), [undefined], () => 1, '\ud800', doubled]

test('openState and Replica, which are all exports, refuse wrong arguments', async () => {
  expect(Object.keys(ass).sort()).toEqual(['Replica', 'openState'])
  const roster = { members: () => [], onChange: () => ({ [Symbol.dispose]() {} }) }
  const open = (options: object) => ass.openState({ transport: createMemoryNetwork().transport('a'), roster, ...options })
  const create = (options: object) => new ass.Replica({ node: 'a', fleet: 'f', now: Date.now, ...options })
  const option = (name: string, values: readonly unknown[]) => [name, (value: never) => open({ [name]: value }), values] as const
  const replica = create({})
  const found = await unrefused([
    ['openState', ass.openState, [undefined, ...NO_OBJECT, {}]],
    ...['transport', 'roster', 'signer', 'group', 'clock', 'logger'].map((name) => option(name, [...NO_OBJECT, {}])),
    ...['limits', 'documentLimits', 'tuning'].map((name) => option(name, NO_OBJECT)),
    ...['directory', 'formerDirectory', 'fleet', 'region'].map((name) => option(name, NO_STRING.slice(1))),
    ...['onExcluded', 'onSuspicion', 'pushesEverything'].map((name) => option(name, NO_FUNCTION)),
    option('timeoutMs', NO_DELAY),
    ['gossipMs', (gossipMs) => open({ tuning: { gossipMs } }), NO_DELAY.slice(1)],
    ['maxNodeBytes', (maxNodeBytes) => open({ limits: { maxNodeBytes } }), NO_COUNT],
    ['timeoutMs of documents', (timeoutMs) => open({ documentLimits: { timeoutMs } }), NO_DELAY],
    ['memoryBytes', (memoryBytes) => open({ documentLimits: { memoryBytes } }), [0, ...NO_COUNT]],
    ['Replica', (options) => new ass.Replica(options), [undefined, ...NO_OBJECT, {}]],
    ['node', (node) => create({ node }), NO_STRING],
    ['receive', (bytes) => replica.receive(bytes), [...NO_STRING, 'text']],
    ['restore', (bytes) => replica.restore(bytes), [...NO_STRING, 'text']],
    ['set', (value) => replica.set(MAP, 'k', value), NO_VALUE],
    ['onChange', (listener) => replica.onChange(listener), NO_FUNCTION],
  ])
  expect(found).toEqual([])
  await (await open({ tuning: { compactMs: 0, gossipMs: 0, fanout: 0 }, logger: { warn() {} } })).close()
})

test('the handles refuse wrong arguments, and store nothing of them', async () => {
  const state = await testFleet('a').open('a')
  const map = state.map('x')
  const owned = state.ownedMap('x')
  const set = state.set('x')
  const counter = state.counter('x')
  const register = state.register('x')
  const document = state.document('x')
  const found = await unrefused([
    ...(['map', 'ownedMap', 'set', 'counter', 'register', 'document'] as const).map((type) => [type, state[type], NO_NAME] as const),
    ...[map, owned, set, counter, register].flatMap((handle) => [
      ['onChange', (listener: never) => handle.onChange(listener), NO_FUNCTION] as const,
      ['watch', (signal: never) => handle.watch({ signal }), NO_SIGNAL] as const,
    ]),
    ...(['get', 'has', 'delete', 'conflicts'] as const).map(
      (method) => [method, (key: never) => Reflect.apply(map[method], map, [key]), NO_STRING.slice(method === 'delete' ? 2 : 3)] as const,
    ),
    ['options of map', (options) => state.map('x', options), NO_OBJECT],
    ['rules', (rules) => state.map('x', { rules }), [...NO_OBJECT, { score: 'most' }]],
    ['key', (key) => map.set(key, 1), NO_KEY],
    ['value', (value) => map.set('k', value), [...NO_VALUE, new Uint8Array(2 ** 20)]],
    ['options of set', (options) => map.set('k', 1, options), ['strong', { consistency: 'Strong' }, { consistency: 1n }]],
    ['signal of set', (signal) => map.set('k', 1, { ...STRONG, signal }), NO_SIGNAL],
    ['key of update', (key) => map.update(key, { a: 1 }), NO_KEY],
    ['fields', (fields) => map.update('k', fields), [undefined, ...NO_OBJECT, [1], { a: Number.NaN }]],
    ['setConsistency', (consistency) => map.setConsistency(consistency), NO_STRING],
    ['owner', (owner) => owned.get(owner, 'k'), NO_STRING.toSpliced(2, 1)],
    ['owner of entries', (owner) => owned.entries(owner), NO_STRING.slice(3)],
    ['owned value', (value) => owned.set('k', value), NO_VALUE],
    ['add', set.add, NO_KEY],
    ['has', set.has, NO_STRING.slice(3)],
    ['increment', counter.increment, [null, '1', 1n, Number.NaN, Infinity]],
    ['decrement', counter.decrement, [null, '1', true, Number.NaN, -Infinity]],
    ['register', register.set, NO_VALUE],
    ['change', document.change, NO_FUNCTION],
    ['path', (path) => document.editText(path, () => ''), [undefined, 7, {}]],
    ['editText', (edit) => document.editText('t', edit), NO_FUNCTION],
    ['watch of a document', (signal) => document.watch({ signal }), NO_SIGNAL],
    ['flush', state.flush, NO_OBJECT],
    ['copies', (copies) => state.flush({ copies }), NO_COUNT],
    ['signal of flush', (signal) => state.flush({ signal }), NO_SIGNAL],
    ['setHeartbeat', state.system.setHeartbeat, [...NO_STRING, 'text', new Uint8Array(513)]],
  ])
  expect(found).toEqual([])
  expect([map.get(undefined as never), set.has(null as never)]).toEqual([undefined, false])
  await state.flush({ copies: Infinity })
  expect(state.status().storedBytes).toBe(0)
  counter.increment(Number.MAX_VALUE)
  expect(() => counter.increment(Number.MAX_VALUE)).toThrow('infinite')
})
