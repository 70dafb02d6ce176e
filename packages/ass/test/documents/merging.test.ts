import { deflateRawSync } from 'node:zlib'
import * as Automerge from '@automerge/automerge/slim'
import { seededRandom } from '@dwcp/base'
import * as fc from 'fast-check'
import { beforeAll, expect, test, vi } from 'vitest'
import { actorPrefix, packChange, unpackChange } from '../../src/documents/change-format.ts'
import type { AuthoredChange } from '../../src/documents/document-types.ts'
import { recordEdits } from '../../src/documents/draft.ts'
import { recordTextEdit } from '../../src/documents/edits.ts'
import { History } from '../../src/documents/history.ts'
import { MergedDocument } from '../../src/documents/merged-document.ts'
import { automergeMemory, type Memory } from './automerge-memory.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const WHOLE = process.env['DWCP_WHOLE'] === '1'
/** Each of these costs as much as a hundred mutants of a decoder. */
const MUTANTS = Number(process.env['DWCP_MUTATIONS'] ?? 6000) / 100
const actorOf = (author: string, session = 0): string => actorPrefix(author) + String(session).padStart(16, '0')
const ann = (counter: number): string => `${counter}@${actorOf('ann')}`
const eve = (counter: number): string => `${counter}@${actorOf('eve')}`
const set = (key: string, value: unknown, obj = '_root'): object => ({ action: 'set', obj, key, value: JSON.stringify(value), pred: [] })

function write(author: string, ops: readonly object[], parent?: AuthoredChange, header: object = {}): AuthoredChange {
  const before = parent && unpackChange(parent.bytes)
  const deps = before ? [Automerge.decodeChange(Automerge.encodeChange({ ...before, time: 0, message: null } as never)).hash] : []
  const startOp = before ? before.startOp + before.ops.length : 1
  return { author, bytes: packChange({ actor: actorOf(author), seq: 1, startOp, deps, ops, ...header }) }
}

const BASE = write('ann', [
  { action: 'makeList', obj: '_root', key: 'list', pred: [] },
  { action: 'set', obj: ann(1), elemId: '_head', insert: true, value: '"x"', pred: [] },
  { action: 'makeText', obj: '_root', key: 'text', pred: [] },
  { action: 'set', obj: ann(3), elemId: '_head', insert: true, value: 't', pred: [] },
])

/** Delivers the changes at once, one by one, and backwards, and expects the same document each time. */
function merge(...changes: readonly AuthoredChange[]): { readonly value: unknown; readonly reasons: readonly string[] } {
  const singly = changes.map((change) => [change])
  const [first, ...others] = [[changes], singly, singly.toReversed()].map((deliveries) => {
    const replica = new MergedDocument('me')
    const answer = deliveries.map((added) => replica.take({ added, removed: [] })).at(-1)
    expect(replica.take({ edits: [{ kind: 'text', path: ['text'], value: 'still' }] }).json).toContain('"text":"still"')
    return { value: JSON.parse(answer?.json ?? ''), reasons: answer?.refused.map(({ reason }) => reason).sort() ?? [] }
  })
  expect(others).toEqual([first, first])
  return first as never
}

let memory: Memory
beforeAll(async () => {
  memory = await automergeMemory()
})

test("Automerge's memory cannot grow past its limit", () => {
  expect(() => memory.grow((2 ** 30 - memory.buffer.byteLength) / 65_536 + 1)).toThrow('Maximum memory size exceeded')
})

const raw = (bytes: Uint8Array): AuthoredChange => ({ author: 'eve', bytes })
const nested = Array.from({ length: 33 }, (_, level) => ({ action: 'makeMap', obj: level ? eve(4 + level) : '_root', key: 'k', pred: [] }))

test.each<[string, () => AuthoredChange, string]>([
  ['an object that does not exist', () => write('eve', [set('a', 'b'), set('k', 'v', ann(77))], BASE), 'object that does not exist'],
  ['an object that its author had not seen', () => write('eve', [set('k', 'v', ann(1))]), 'object that does not exist'],
  ['a key in a list', () => write('eve', [set('k', 'v', ann(1))], BASE), 'mistakes the type'],
  ['an item of another list', () => write('eve', [{ action: 'del', obj: ann(1), elemId: ann(4), pred: [ann(4)] }], BASE), 'list item'],
  ['a deletion of nothing', () => write('eve', [{ action: 'del', obj: '_root', key: 'k', pred: [] }], BASE), 'replaces a value'],
  [
    'a map in a text',
    () => write('eve', [{ action: 'makeMap', obj: ann(3), elemId: '_head', insert: true, pred: [] }], BASE),
    'characters',
  ],
  ['the key __proto__', () => write('eve', [{ action: 'makeMap', obj: '_root', key: '__proto__', pred: [] }], BASE), 'ops.0.key'],
  ['an object inside a value', () => write('eve', [set('k', {})], BASE), 'malformed value'],
  ['33 levels', () => write('eve', nested, BASE), 'more than 32 levels'],
  ["another node's actor", () => write('eve', [set('k', 'v')], BASE, { actor: actorOf('ann'), seq: 2 }), 'actor of another node'],
  ['a skipped sequence number', () => write('eve', [set('k', 'v')], BASE, { seq: 3 }), 'skips'],
  ['a counter far ahead', () => write('eve', [set('k', 'v')], BASE, { startOp: 2 ** 30 }), 'numbering'],
  ['a parent that never comes', () => write('eve', [set('k', 'v')], BASE, { deps: ['0'.repeat(64)] }), 'missing'],
  ["Automerge's own format", () => raw(Automerge.save(Automerge.from({ k: 1 }))), 'unknown format'],
  ['a compression bomb', () => raw(Uint8Array.of(1, ...deflateRawSync(Buffer.alloc(4 * 2 ** 20 + 1)))), 'unpacks to more'],
  ['too many bytes', () => raw(new Uint8Array(60_001)), 'more than 60000'],
  ['a missing end', () => raw(BASE.bytes.subarray(0, 40)), 'damaged'],
])('a change with %s is refused as a whole, in any order', (_, change, reason) => {
  expect(merge(BASE, change())).toEqual({ value: { list: ['x'], text: 't' }, reasons: [expect.stringContaining(reason)] })
})

test('of two changes with one actor and sequence number, all replicas keep the same, and name what built on the other', () => {
  const left = write('eve', [set('side', 'left')], BASE)
  const right = write('eve', [set('side', 'right')], BASE)
  const { value, reasons } = merge(BASE, left, write('bob', [set('saw', 'left')], left), right, write('cy', [set('saw', 'right')], right))
  expect(['left', 'right'].map((side) => ({ list: ['x'], text: 't', side, saw: side }))).toContainEqual(value)
  expect(reasons).toEqual([expect.stringContaining('same sequence number'), expect.stringContaining('missing or refused')])
})

test('the trial on a copy stops a change that the checks let through', () => {
  const { select } = History.prototype
  using _blind = vi.spyOn(History.prototype, 'select').mockImplementation(function (this: History, candidates) {
    const selection = select.call(this, candidates)
    const missed = candidates.filter(({ id }) => selection.reasons.get(id)?.includes('does not exist'))
    return { ...selection, accepted: new Map([...selection.accepted, ...missed.map((change) => [change.hash, change] as const)]) }
  })
  const bad = write('eve', [{ action: 'del', obj: '_root', key: 'k', pred: [] }], BASE)
  expect(merge(BASE, bad)).toEqual({ value: { list: ['x'], text: 't' }, reasons: [expect.stringContaining('cannot be loaded')] })
})

test('a node stops writing at 500 actors, and accepts no more than 1,000', () => {
  const changes = Array.from({ length: 1001 }, (_, session) => write('eve', [set('k', 'v')], undefined, { actor: actorOf('eve', session) }))
  const replica = new MergedDocument('me')
  replica.take({ added: changes.slice(0, 500), removed: [] })
  expect(replica.take({ edits: [{ kind: 'put', path: ['k'], value: 1 }] }).failure).toContain('history is full')
  expect(replica.take({ added: changes.slice(500), removed: [] }).refused).toEqual([
    { author: 'eve', reason: expect.stringContaining('full') },
  ])
})

test('replicas stay equal and writable under mutated operations', { timeout: 30_000 + MUTANTS * 100 }, async () => {
  const random = seededRandom(SEED)
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] as T
  const ids = ['_root', '_head', ...[1, 2, 3, 4].map(ann), ...[5, 6, 7].map(eve)]
  const valid = [
    set('k', 'v'),
    { action: 'makeList', obj: '_root', key: 'list', pred: [ann(1)] },
    { action: 'set', obj: ann(1), elemId: ann(2), value: '1.5', pred: [ann(2)] },
    { action: 'del', obj: ann(1), elemId: ann(2), pred: [ann(2)] },
    { action: 'makeMap', obj: ann(1), elemId: ann(2), insert: true, pred: [] },
    { action: 'set', obj: ann(3), elemId: ann(4), insert: true, value: '😀', pred: [] },
    { action: 'del', obj: ann(3), elemId: ann(4), pred: [ann(4)] },
  ]
  const mutation = (): object =>
    pick([
      { obj: pick(ids) },
      { elemId: pick(ids) },
      { pred: pick([[], [pick(ids)], [pick(ids), pick(ids)]]) },
      { insert: random() < 0.5 },
      { key: pick(['', 'text', 'list', 'constructor', 'toJSON']) },
      { value: pick(['', '\0', '\u0301', 'null', '1e999', '{}', 1]) },
      { action: pick(['del', 'makeMap', 'makeText', 'inc']), value: undefined },
    ])
  const mutant = (author: string): AuthoredChange =>
    write(
      author,
      [1, 2, 3].map(() => ({ ...pick(valid), ...(random() < 0.3 ? mutation() : {}) })),
      BASE,
    )
  let refused = 0
  for (let count = 0; count < MUTANTS; count += 2) {
    refused += merge(BASE, mutant('eve'), mutant(pick(['bob', 'bob', 'eve']))).reasons.length
    // Finalizers free the replicas between turns of the event loop.
    await new Promise(setImmediate)
  }
  expect(refused).toBeGreaterThan(0)
  expect(refused).toBeLessThan(MUTANTS)
})

test('the document becomes what the draft was made', { timeout: 300_000 }, async () => {
  const json = fc.jsonValue({ maxDepth: 2 }).filter((value) => !JSON.stringify(value).includes('__proto__'))
  const version = fc.record({ any: json, list: fc.array(fc.oneof(fc.nat(3), fc.array(fc.nat(2)))) })
  const property = fc.property(fc.array(fc.tuple(version, fc.string({ unit: 'grapheme' })), { maxLength: 4 }), (versions) => {
    const replica = new MergedDocument('me')
    let draft = {}
    for (const [next, text] of versions) {
      const edits = [...recordEdits(draft, () => Object.assign(draft, next)), recordTextEdit(draft, ['text'], () => text)]
      draft = JSON.parse(replica.take({ edits }).json)
      expect(JSON.stringify(draft, sorted)).toBe(JSON.stringify({ ...next, text }, sorted))
    }
  })
  await fc.assert(property, { seed: SEED, numRuns: WHOLE ? 1000 : 15 })
})

function sorted(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
}
