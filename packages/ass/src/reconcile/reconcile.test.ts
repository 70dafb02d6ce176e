import { describe, expect, test } from 'vitest'
import { exchange, numberedItems } from '../../test/sync/exchange.js'
import { cellsOf, decodeDifference } from './cells.js'
import { type Item, KeyedSet } from './keyed-set.js'
import { type Answer, MAX_CELLS, type Query } from './queries.js'

const ITEMS = numberedItems(12_000)
const seedOf = (number: number): Uint8Array => Uint8Array.of(number, 0, 0, 0, 0, 0, 0, 0)
const names = (items: readonly Item[] = []): string => items.toSorted().join()

function run(common: number, ours: number, theirs: number, alter?: (answer: Answer, query: Query) => Answer) {
  const result = exchange(ITEMS.slice(0, ours + common), ITEMS.slice(ours, ours + common + theirs), seedOf(1), alter)
  expect(names(result.difference?.onlyOurs)).toBe(names(ITEMS.slice(0, ours)))
  expect(names(result.difference?.onlyTheirs)).toBe(names(ITEMS.slice(ours + common, ours + common + theirs)))
  return result
}

describe('reconciliation', () => {
  test.each([
    [0, 0, 0, 'equal', 1],
    [2000, 0, 0, 'equal', 1],
    [5, 2, 3, 'snapshot', 1],
    [2000, 1, 0, 'cells', 2],
    [2000, 50, 50, 'cells', 3],
    [6000, 0, 6000, 'trie', 10],
    [0, 0, 3000, 'snapshot', 3],
  ])('of %i common items, %i of ours and %i of theirs ends as %s in %i round trips', (common, ours, theirs, method, roundTrips) => {
    expect(run(common, ours, theirs)).toMatchObject({ difference: { method }, roundTrips })
  })

  test('asks for more cells if the estimate was too low', () => {
    const sketch = new KeyedSet(ITEMS.slice(0, 510), seedOf(1)).sketch()
    expect(run(500, 10, 10, (answer) => (answer.kind === 'summary' ? { ...answer, sketch } : answer)).difference?.method).toBe('cells')
  })

  test('falls back to the trie if the cells never decode, and to a snapshot if the trie hides the difference', () => {
    const spoil = (answer: Answer, query: Query): Answer =>
      query.kind === 'cells' && answer.kind === 'words' ? { kind: 'words', words: answer.words.map((word) => word + 1) } : answer
    expect(run(500, 5, 5, spoil).difference?.method).toBe('trie')
    const own = new KeyedSet(ITEMS.slice(0, 505), seedOf(1))
    const hide = (answer: Answer, query: Query): Answer =>
      query.kind === 'children' ? { kind: 'words', words: own.childSums(query.depth, query.prefixes) } : spoil(answer, query)
    expect(run(500, 5, 5, hide).difference?.method).toBe('snapshot')
  })

  test('gives up on cells that could be peeled for ever', () => {
    const words = cellsOf(new KeyedSet(ITEMS.slice(0, 1), seedOf(1)), MAX_CELLS).fill(0, 0, 2)
    expect(decodeDifference(new KeyedSet([], seedOf(1)), [...words])).toBeUndefined()
  })

  test('gives up on pages that never end', () => {
    const endless = (answer: Answer): Answer => (answer.kind === 'page' ? { kind: 'page', items: [], cursor: 1 } : answer)
    expect(exchange([], ITEMS.slice(0, 100), seedOf(1), endless)).toMatchObject({ difference: undefined, roundTrips: 2 })
  })

  test('finds two items whose fingerprints collide, which they do under one seed only', () => {
    // A search through some millions of numbers found this pair.
    const pair = [548191, 926540].flatMap((number) => numberedItems(1, number))
    const collides = (set: KeyedSet): boolean => set.fingerprint(0) === set.fingerprint(1)
    expect([1, 2].map((seed) => collides(new KeyedSet(pair, seedOf(seed))))).toEqual([true, false])
    const { difference } = exchange([...ITEMS.slice(0, 200), pair[0] as Item], [...ITEMS.slice(0, 200), pair[1] as Item], seedOf(1))
    expect([difference?.method, names(difference?.onlyTheirs)]).toEqual(['trie', names(pair.slice(1))])
  })
})
