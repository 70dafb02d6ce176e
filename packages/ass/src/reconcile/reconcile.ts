import { decodeDifference, WORDS_PER_CELL } from './cells.js'
import { type Item, KeyedSet, LEAF_DEPTH, prefixAt } from './keyed-set.js'
import { type Answer, MAX_CELLS, MAX_PARENTS, MAX_PREFIXES, PAGE_ITEMS, type Query } from './queries.js'

export interface Difference {
  /** The method that found the difference. */
  readonly method: 'equal' | 'cells' | 'trie' | 'snapshot'
  readonly onlyOurs: readonly Item[]
  readonly onlyTheirs: readonly Item[]
}

/** Yields queries and is resumed with their answers. It returns undefined if the answers are wrong. */
export type Exchange<Result> = Generator<Query, Result | undefined, Answer>

/** The nodes of the trie under which two sets differ, in ascending order. */
interface Branches {
  readonly depth: number
  readonly prefixes: readonly number[]
}

/** This bounds the memory and the round trips that a peer can demand in one session. */
const MAX_ITEMS = 1_000_000
/** Decoding needs about 1.4 cells per item. The rest covers the error of the estimate, so that one request nearly always suffices. */
const CELLS_PER_ITEM = 1.8
const SPARE_CELLS = 12

/**
 * Finds the difference between our set and a peer's. It tries cells, then the trie, then a listing of the peer's whole set. The result of
 * each is checked against the sum of the peer's set.
 */
export function* reconcile(items: readonly Item[], seed: Uint8Array): Exchange<Difference> {
  const own = new KeyedSet(items, seed)
  const summary = yield { kind: 'compare', sum: own.sum() }
  if (summary.kind === 'equal') return { method: 'equal', onlyOurs: [], onlyTheirs: [] }
  if (summary.kind === 'page') return differenceOf('snapshot', items, summary.items)
  if (summary.kind !== 'summary' || summary.count > MAX_ITEMS) return undefined
  const estimate = Math.max(own.estimateDifference(summary.sketch), Math.abs(summary.count - items.length))
  // If most items differ, no search is cheaper than the listing.
  const methods = estimate >= summary.count ? (['snapshot'] as const) : (['cells', 'trie', 'snapshot'] as const)
  for (const method of methods) {
    let branches: Branches | undefined = { depth: 0, prefixes: [0] }
    if (method === 'cells') branches = yield* searchCells(own, estimate)
    if (method === 'trie') branches = yield* searchTrie(own, summary.count)
    if (branches === undefined) continue
    const differing = new Set(branches.prefixes)
    const prefixOf = prefixAt(branches.depth)
    const wanted = new Set(differing)
    const ours = items.filter((_, index) => {
      if (method === 'cells') wanted.delete(own.fingerprint(index))
      return differing.has(prefixOf(own.fingerprint(index)))
    })
    const theirs = yield* fetchItems({ depth: branches.depth, prefixes: [...wanted] }, summary.count)
    if (theirs === undefined) return undefined
    if ((own.sum() ^ new KeyedSet([...ours, ...theirs], seed).sum()) === summary.sum) return differenceOf(method, ours, theirs)
  }
  return undefined
}

function* searchCells(own: KeyedSet, estimate: number): Exchange<Branches> {
  const words: number[] = []
  const first = Math.ceil(estimate * CELLS_PER_ITEM) + SPARE_CELLS
  if (first > MAX_CELLS) return undefined
  for (const to of new Set([1, 1.5, 4].map((factor) => Math.min(MAX_CELLS, Math.ceil(first * factor))))) {
    const answer = yield { kind: 'cells', from: words.length / WORDS_PER_CELL, to }
    if (answer.kind !== 'words' || words.push(...answer.words) !== to * WORDS_PER_CELL) return undefined
    const found = decodeDifference(own, words)
    if (found !== undefined) return { depth: LEAF_DEPTH, prefixes: [...found].sort((left, right) => left - right) }
  }
  return undefined
}

/** Descends until a node has at most four of the peer's items on average. */
function* searchTrie(own: KeyedSet, count: number): Exchange<Branches> {
  let depth = 0
  let prefixes = [0]
  for (; 4 * 16 ** depth < count; depth++) {
    const children: number[] = []
    for (const parents of piecesOf(prefixes, MAX_PARENTS)) {
      const answer = yield { kind: 'children', depth, prefixes: parents }
      if (answer.kind !== 'words') return undefined
      for (const [at, sum] of own.childSums(depth, parents).entries())
        if (sum !== answer.words[at]) children.push((parents[at >> 4] ?? 0) * 16 + (at & 15))
    }
    prefixes = children
  }
  return { depth, prefixes }
}

function* fetchItems({ depth, prefixes }: Branches, count: number): Exchange<Item[]> {
  const items: Item[] = []
  for (const piece of piecesOf(prefixes, MAX_PREFIXES)) {
    let cursor = 0
    do {
      const answer: Answer = yield { kind: 'items', depth, prefixes: piece, cursor }
      if (answer.kind !== 'page' || items.push(...answer.items) > count) return undefined
      cursor = answer.cursor
      // Only the last page may be short, so a peer cannot prolong the session for free.
      if (cursor > 0 && answer.items.length < PAGE_ITEMS) return undefined
    } while (cursor > 0)
  }
  return items
}

function differenceOf(method: Difference['method'], ours: readonly Item[], theirs: readonly Item[]): Difference {
  const unmatched = new Set(theirs)
  return { method, onlyOurs: ours.filter((item) => !unmatched.delete(item)), onlyTheirs: [...unmatched] }
}

export function piecesOf<T>(values: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(values.length / size) }, (_, piece) => values.slice(piece * size, (piece + 1) * size))
}
