// One node of a B+ tree, in one block. It has a flag for inner nodes (u16), the number of entries (u16) and the entries in their order.
// From its end backwards it has where each entry ends (u16). An entry is the length of its key (u16), the key and the value.
import { BLOCK_BYTES } from '../module/program-memory.js'

const HEAD_BYTES = 4
/** What a node has room for, and what each entry takes beside its key and its value. */
export const NODE_ROOM_BYTES: number = BLOCK_BYTES - HEAD_BYTES
export const ENTRY_HEAD_BYTES = 4

export type Entry = readonly [key: Uint8Array, value: Uint8Array]

const u16 = (node: Buffer, at: number): number => (node[at] ?? 0) | ((node[at + 1] ?? 0) << 8)
const startOf = (node: Buffer, index: number): number => (index === 0 ? HEAD_BYTES : u16(node, BLOCK_BYTES - 2 * index))

export const isInner = (node: Buffer): boolean => node[0] === 1
export const countOf = (node: Buffer): number => u16(node, 2)
export const usedBytes = (node: Buffer): number => startOf(node, countOf(node)) - HEAD_BYTES + 2 * countOf(node)
export const bytesOfEntry = ([key, value]: Entry): number => ENTRY_HEAD_BYTES + key.length + value.length

/** A view of the node. */
export function keyAt(node: Buffer, index: number): Buffer {
  const start = startOf(node, index)
  return node.subarray(start + 2, start + 2 + u16(node, start))
}

/** A view of the node. */
export function valueAt(node: Buffer, index: number): Buffer {
  const start = startOf(node, index)
  return node.subarray(start + 2 + u16(node, start), startOf(node, index + 1))
}

/** The value of an inner node's entry is the number of a block. */
export const childAt = (node: Buffer, index: number): number => node.readUInt32LE(startOf(node, index + 1) - 4)

/** Is below 0 if the entry's key comes before `key`. */
export function compareAt(node: Buffer, index: number, key: Uint8Array): number {
  const start = startOf(node, index)
  const length = u16(node, start)
  for (let at = 0, end = Math.min(length, key.length); at < end; at++) {
    const difference = (node[start + 2 + at] ?? 0) - (key[at] ?? 0)
    if (difference !== 0) return difference
  }
  return length - key.length
}

/** In a leaf, the first entry that does not come before `key`. In an inner node, the child that has it; its first key does not count. */
export function search(node: Buffer, key: Uint8Array): number {
  const inner = isInner(node) ? 1 : 0
  let low = inner
  let high = countOf(node)
  while (low < high) {
    const middle = (low + high) >>> 1
    if (compareAt(node, middle, key) < inner) low = middle + 1
    else high = middle
  }
  return low - inner
}

/** The entry must fit. */
export function insertAt(node: Buffer, index: number, [key, value]: Entry): void {
  const count = countOf(node)
  const start = startOf(node, index)
  const length = 2 + key.length + value.length
  node.copyWithin(start + length, start, startOf(node, count))
  for (let at = count; at >= index; at--) node.writeUInt16LE(startOf(node, at) + length, BLOCK_BYTES - 2 * (at + 1))
  node.writeUInt16LE(key.length, start)
  node.set(key, start + 2)
  node.set(value, start + 2 + key.length)
  node.writeUInt16LE(count + 1, 2)
}

/** Leaves zeros where the entry was. */
export function removeAt(node: Buffer, index: number): void {
  const count = countOf(node)
  const start = startOf(node, index)
  const next = startOf(node, index + 1)
  const end = startOf(node, count)
  const length = next - start
  node.copyWithin(start, next, end).fill(0, end - length, end)
  for (let at = index + 1; at < count; at++) node.writeUInt16LE(startOf(node, at + 1) - length, BLOCK_BYTES - 2 * at)
  node.writeUInt16LE(0, BLOCK_BYTES - 2 * count)
  node.writeUInt16LE(count - 1, 2)
}

/** The entries, as views of a copy of the node. */
export function entriesOf(node: Buffer): Entry[] {
  const copy = Buffer.from(node)
  return Array.from({ length: countOf(copy) }, (_, index) => [keyAt(copy, index), valueAt(copy, index)])
}

export function fillNode(node: Buffer, inner: boolean, entries: readonly Entry[]): void {
  node.fill(0)[0] = inner ? 1 : 0
  for (const [index, entry] of entries.entries()) insertAt(node, index, entry)
}
