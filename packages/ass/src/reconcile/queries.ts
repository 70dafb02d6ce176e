import type { ByteReader, ByteWriter } from '@dwcp/base'
import { cellsOf, WORDS_PER_CELL } from './cells.js'
import { ITEM_BYTES, type Item, type KeyedSet, LEAF_DEPTH, prefixAt, SKETCH_BYTES } from './keyed-set.js'

/** These bounds keep each query and answer under 64 KiB. The cells decode a difference of about 5,800 items. */
export const MAX_CELLS = 8000
export const MAX_PARENTS = 1000
export const MAX_PREFIXES = 8000
export const PAGE_ITEMS = 2000
/** A set of at most this size is sent at once, which saves two round trips. */
const SMALL_SET_ITEMS = 16

export type Query =
  | { readonly kind: 'compare'; readonly sum: bigint }
  | { readonly kind: 'cells'; readonly from: number; readonly to: number }
  | { readonly kind: 'children'; readonly depth: number; readonly prefixes: readonly number[] }
  | { readonly kind: 'items'; readonly depth: number; readonly prefixes: readonly number[]; readonly cursor: number }

export type Answer =
  | { readonly kind: 'equal' }
  | { readonly kind: 'summary'; readonly count: number; readonly sum: bigint; readonly sketch: Uint8Array }
  | { readonly kind: 'words'; readonly words: Uint32Array }
  /** `cursor` is where the next page begins; 0 after the last one. */
  | { readonly kind: 'page'; readonly items: readonly Item[]; readonly cursor: number }

/** Answers a query in one pass over the set. */
export function answerQuery(set: KeyedSet, query: Query): Answer {
  if (query.kind === 'cells') return { kind: 'words', words: cellsOf(set, query.to).subarray(query.from * WORDS_PER_CELL) }
  if (query.kind === 'children') return { kind: 'words', words: set.childSums(query.depth, query.prefixes) }
  if (query.kind === 'items') return pageOf(set, query.depth, new Set(query.prefixes), query.cursor)
  const sum = set.sum()
  if (sum === query.sum) return { kind: 'equal' }
  if (set.items.length <= SMALL_SET_ITEMS) return pageOf(set, 0, new Set([0]), 0)
  return { kind: 'summary', count: set.items.length, sum, sketch: set.sketch() }
}

function pageOf(set: KeyedSet, depth: number, prefixes: ReadonlySet<number>, from: number): Answer {
  const items: Item[] = []
  const prefixOf = prefixAt(depth)
  for (let cursor = from; cursor < set.items.length; cursor++) {
    const item = set.items[cursor]
    if (item === undefined || !prefixes.has(prefixOf(set.fingerprint(cursor)))) continue
    if (items.length === PAGE_ITEMS) return { kind: 'page', items, cursor }
    items.push(item)
  }
  return { kind: 'page', items, cursor: 0 }
}

export function writeQuery(writer: ByteWriter, query: Query): ByteWriter {
  if (query.kind === 'compare') return writeSum(writer.u8(0), query.sum)
  if (query.kind === 'cells') return writer.u8(1).varint(query.from).varint(query.to)
  writer.u8(query.kind === 'children' ? 2 : 3).u8(query.depth)
  const steps = query.prefixes.map((prefix, at) => prefix - (query.prefixes[at - 1] ?? 0))
  writer.list(steps, (step) => writer.varint(step))
  return query.kind === 'items' ? writer.varint(query.cursor) : writer
}

export function readQuery(reader: ByteReader): Query {
  const kind = readUpTo(reader, 3)
  if (kind === 0) return { kind: 'compare', sum: readSum(reader) }
  if (kind === 1) return { kind: 'cells', from: readUpTo(reader, MAX_CELLS), to: readUpTo(reader, MAX_CELLS) }
  const depth = readUpTo(reader, kind === 2 ? LEAF_DEPTH - 1 : LEAF_DEPTH)
  let prefix = 0
  const prefixes = readList(reader, kind === 2 ? MAX_PARENTS : MAX_PREFIXES, () => (prefix += readUpTo(reader, 16 ** depth - 1 - prefix)))
  return kind === 2 ? { kind: 'children', depth, prefixes } : { kind: 'items', depth, prefixes, cursor: reader.varint() }
}

export function writeAnswer(writer: ByteWriter, answer: Answer): ByteWriter {
  if (answer.kind === 'equal') return writer.u8(0)
  if (answer.kind === 'summary') return writeSum(writer.u8(1).varint(answer.count), answer.sum).raw(answer.sketch)
  if (answer.kind === 'words') return writer.u8(2).list([...answer.words], (word) => writer.u32(word))
  return writer
    .u8(3)
    .list(answer.items, (item) => writer.raw(Buffer.from(item, 'hex')))
    .varint(answer.cursor)
}

export function readAnswer(reader: ByteReader): Answer {
  const kind = readUpTo(reader, 3)
  if (kind === 0) return { kind: 'equal' }
  if (kind === 1) return { kind: 'summary', count: reader.varint(), sum: readSum(reader), sketch: reader.take(SKETCH_BYTES) }
  if (kind === 2) return { kind: 'words', words: Uint32Array.from(readList(reader, MAX_CELLS * WORDS_PER_CELL, () => reader.u32())) }
  return { kind: 'page', items: readList(reader, PAGE_ITEMS, () => reader.hex(ITEM_BYTES)), cursor: reader.varint() }
}

export function readList<T>(reader: ByteReader, maxCount: number, read: () => T): T[] {
  return Array.from({ length: readUpTo(reader, Math.min(maxCount, reader.leftBytes)) }, read)
}

export function readUpTo(reader: ByteReader, max: number): number {
  const value = reader.varint()
  if (value > max) throw reader.error(`${value} is past the limit of ${max}`)
  return value
}

const writeSum = (writer: ByteWriter, sum: bigint): ByteWriter => writer.u32(Number(sum >> 32n)).u32(Number(sum & 0xffffffffn))
const readSum = (reader: ByteReader): bigint => (BigInt(reader.u32()) << 32n) | BigInt(reader.u32())
