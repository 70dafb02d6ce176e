import { isDwcpError } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { cellsOf, decodeDifference } from '../../src/reconcile/cells.js'
import { KeyedSet } from '../../src/reconcile/keyed-set.js'
import { type Answer, answerQuery, MAX_CELLS, type Query } from '../../src/reconcile/queries.js'
import { MAX_LIST, type Message, MessageCodec } from '../../src/sync/messages.js'
import { numberedItems } from './exchange.js'
import { mutate } from './mutate.js'

const MUTANTS = process.env['DWCP_WHOLE'] === '1' ? 1_000_000 : 1500
const random = new SeededRandom(Number(process.env['DWCP_SEED'] ?? 1))
const codec = new MessageCodec('fleet')
const seed = new Uint8Array(8)
const set = new KeyedSet(numberedItems(20), seed)
const items = numberedItems(2)
const parcels = [{ introduction: Uint8Array.of(1, 2), bytes: Uint8Array.of(3, 4, 5) }]
const queries: Query[] = [
  { kind: 'compare', sum: 2n ** 64n - 1n },
  { kind: 'cells', from: 2, to: 9 },
  { kind: 'children', depth: 1, prefixes: [1, 15] },
  { kind: 'items', depth: 10, prefixes: [7, 2 ** 40 - 1], cursor: 3 },
]
const answers: Answer[] = [{ kind: 'equal' }, { kind: 'page', items, cursor: 9 }, ...queries.map((query) => answerQuery(set, query))]
const SAMPLES: Record<string, Message[]> = {
  queries: queries.map((query) => ({ kind: 'query', id: 1, seed, query })),
  answers: answers.map((answer) => ({ kind: 'answer', id: 1, answer })),
  'other messages': [
    { kind: 'fetch', id: 1, items },
    { kind: 'store', id: 1, items },
    { kind: 'fetched', id: 1, served: 2, parcels },
    { kind: 'push', id: 1, parcels },
    { kind: 'done', id: 2 ** 32 - 1 },
    { kind: 'have', shortIds: [0, 2 ** 48 - 1] },
    { kind: 'want', shortIds: [5] },
    { kind: 'want-again', shortIds: [5] },
    { kind: 'news', hasMore: true, parcels },
    { kind: 'heartbeat', bytes: seed },
  ],
}

test.each(Object.entries(SAMPLES))('%s are read as written, and their mutants are read or refused', { timeout: 600_000 }, (_, samples) => {
  const encoded = samples.map((message) => codec.encode(message))
  expect(encoded.map((bytes) => codec.decode(bytes))).toEqual(samples)
  for (const bytes of encoded) expect(() => codec.decode(bytes.subarray(0, -1))).toThrow('cannot be read')
  // Stack traces would take most of the time.
  const { stackTraceLimit } = Error
  onTestFinished(() => void (Error.stackTraceLimit = stackTraceLimit))
  Error.stackTraceLimit = 0
  let refused = 0
  for (let count = 0; count < MUTANTS; count++) {
    try {
      const message = codec.decode(mutate(random.pick(encoded) as Uint8Array, random))
      if (message?.kind === 'query') answerQuery(set, message.query)
    } catch (error) {
      if (!isDwcpError(error, 'ERR_ASS_MALFORMED')) throw error
      refused += 1
    }
  }
  expect(refused / MUTANTS).toBeGreaterThan(0.2)
  expect(refused / MUTANTS).toBeLessThan(0.95)
})

test('mutated cells never decode', { timeout: 600_000 }, () => {
  const cells = [...cellsOf(new KeyedSet(numberedItems(20, 3), seed), 24)]
  expect(decodeDifference(set, cells)?.size).toBe(6)
  let decoded = 0
  for (let count = 0; count < MUTANTS; count++) {
    const at = random.below(cells.length)
    if (decodeDifference(set, cells.with(at, (cells[at] as number) ^ (random.uint32() || 1))) !== undefined) decoded += 1
  }
  expect(decoded).toBe(0)
})

test.each<[number, (count: number) => Message]>([
  [MAX_LIST, (length) => ({ kind: 'have', shortIds: Array.from({ length }, () => 1) })],
  [MAX_CELLS, (to) => ({ kind: 'query', id: 1, seed, query: { kind: 'cells', from: 0, to } })],
])('a message may reach its limit of %i and not pass it', (limit, make) => {
  expect(codec.decode(codec.encode(make(limit)))).toEqual(make(limit))
  expect(() => codec.decode(codec.encode(make(limit + 1)))).toThrow('past the limit')
})

test('the bytes of cells stay as they are, because other versions must compute the same', () => {
  const answer = answerQuery(set, { kind: 'cells', from: 5, to: 7 })
  expect(Buffer.from(codec.encode({ kind: 'answer', id: 1, answer })).toString('hex')).toMatchInlineSnapshot(
    `"5eb2ce2901000000010204efb46648078bb3c77d98ed1ee049ec47"`,
  )
})
