import { BLOCK_BYTES } from '../module/program-memory.js'
import type { PagedMemory } from './paged-memory.js'
import {
  bytesOfEntry,
  childAt,
  compareAt,
  countOf,
  ENTRY_HEAD_BYTES,
  type Entry,
  entriesOf,
  fillNode,
  insertAt,
  isInner,
  keyAt,
  NODE_ROOM_BYTES,
  removeAt,
  search,
  usedBytes,
  valueAt,
} from './tree-node.js'

/** The most that a key and its value have together. Two such entries fit into a node, so a split always gives two. */
export const MAX_ENTRY_BYTES: number = NODE_ROOM_BYTES / 2 - ENTRY_HEAD_BYTES

/** Block 0 has these numbers (u32). The root is block 1, so a memory of zeros is an empty tree. */
const AT = { added: 0, firstFree: 4, freeCount: 8 } as const
const ROOT = 1
/** Only a damaged tree is deeper. */
const MAX_DEPTH = 64

/** A node on the way to a key, and the entry that leads on. */
type Step = readonly [block: number, index: number]

/** A sorted map of bytes in a paged memory: a B+ tree. The same changes give the same bytes. Views that it gives last until its next change. */
export class Tree {
  readonly #memory: PagedMemory
  #usedBlocks: number | undefined

  constructor(memory: PagedMemory) {
    this.#memory = memory
  }

  /** The size of its nodes. Freed ones are used again. */
  get usedBytes(): number {
    this.#usedBlocks ??= ROOT + 1 + this.#number(AT.added) - this.#number(AT.freeCount)
    return this.#usedBlocks * BLOCK_BYTES
  }

  get(key: Uint8Array): Buffer | undefined {
    const [block, index] = this.#find(key, [])
    const leaf = this.#memory.block(block)
    return index < countOf(leaf) && compareAt(leaf, index, key) === 0 ? valueAt(leaf, index) : undefined
  }

  set(key: Uint8Array, value: Uint8Array): void {
    if (key.length + value.length > MAX_ENTRY_BYTES) throw new RangeError(`an entry of ${key.length + value.length} bytes`)
    const path: Step[] = []
    const step = this.#find(key, path)
    const [block, index] = step
    const leaf = this.#memory.block(block)
    const isThere = index < countOf(leaf) && compareAt(leaf, index, key) === 0
    if (isThere && valueAt(leaf, index).equals(value)) return
    if (isThere) removeAt(this.#memory.edit(block), index)
    let entry: Entry | undefined = this.#insert(step, [key, value])
    for (let parent = path.pop(); entry !== undefined && parent !== undefined; parent = path.pop())
      entry = this.#insert([parent[0], parent[1] + 1], entry)
  }

  /** @returns whether the key was there. */
  delete(key: Uint8Array): boolean {
    const path: Step[] = []
    let [block, index] = this.#find(key, path)
    const leaf = this.#memory.block(block)
    if (index === countOf(leaf) || compareAt(leaf, index, key) !== 0) return false
    removeAt(this.#memory.edit(block), index)
    for (let parent = path.pop(); parent !== undefined; parent = path.pop()) {
      const emptied = countOf(this.#memory.block(block)) === 0 ? parent[1] : this.#merge(block, parent)
      if (emptied === undefined) break
      ;[block, index] = [parent[0], emptied]
      this.#free(childAt(this.#memory.block(block), index))
      removeAt(this.#memory.edit(block), index)
    }
    if (block === ROOT && countOf(this.#memory.block(ROOT)) === 0) this.#memory.edit(ROOT).fill(0)
    return true
  }

  /** Visits the entries from `from` on, until `visit` gives false. It must not change the tree. */
  scan(from: Uint8Array, visit: (key: Buffer, value: Buffer) => boolean): void {
    const walk = (block: number, depth: number): boolean => {
      if (depth > MAX_DEPTH) throw damaged()
      const node = this.#memory.block(block)
      for (let index = search(node, from), count = countOf(node); index < count; index++)
        if (!(isInner(node) ? walk(childAt(node, index), depth + 1) : visit(keyAt(node, index), valueAt(node, index)))) return false
      return true
    }
    walk(ROOT, 0)
  }

  /** Gives the place of a key in its leaf, and adds the inner nodes above it to `path`. */
  #find(key: Uint8Array, path: Step[]): Step {
    for (let block = ROOT; path.length <= MAX_DEPTH;) {
      const node = this.#memory.block(block)
      const index = search(node, key)
      if (!isInner(node)) return [block, index]
      path.push([block, index])
      block = childAt(node, index)
    }
    throw damaged()
  }

  /** @returns the entry that the parent needs, if the node was split. */
  #insert([block, index]: Step, entry: Entry): Entry | undefined {
    const node = this.#memory.edit(block)
    if (usedBytes(node) + bytesOfEntry(entry) <= NODE_ROOM_BYTES) {
      insertAt(node, index, entry)
      return undefined
    }
    const inner = isInner(node)
    const entries = entriesOf(node).toSpliced(index, 0, entry)
    // When appending, split at the end, so that sequential inserts fill their nodes.
    const wantedBytes = index === entries.length - 1 ? NODE_ROOM_BYTES : (usedBytes(node) + bytesOfEntry(entry)) / 2
    let bytes = 0
    const right = entries.splice(entries.findIndex((one) => bytes >= wantedBytes || (bytes += bytesOfEntry(one)) > NODE_ROOM_BYTES))
    const rightEntry = this.#add(inner, right)
    const left = block === ROOT ? [this.#add(inner, entries), rightEntry] : entries
    fillNode(this.#memory.edit(block), inner || block === ROOT, left)
    return block === ROOT ? undefined : rightEntry
  }

  /** Joins a leaf that has little with its neighbour, if that leaves room. @returns the parent's entry that is no longer needed. */
  #merge(block: number, [parent, index]: Step): number | undefined {
    const node = this.#memory.block(block)
    const above = this.#memory.block(parent)
    if (isInner(node) || usedBytes(node) > NODE_ROOM_BYTES / 4 || countOf(above) < 2) return undefined
    const later = Math.max(1, index)
    const left = childAt(above, later - 1)
    const right = childAt(above, later)
    if (usedBytes(this.#memory.block(left)) + usedBytes(this.#memory.block(right)) > (3 * NODE_ROOM_BYTES) / 4) return undefined
    const moved = entriesOf(this.#memory.block(right))
    const target = this.#memory.edit(left)
    for (const entry of moved) insertAt(target, countOf(target), entry)
    return later
  }

  /** Makes a node, and gives the entry that leads to it. */
  #add(inner: boolean, entries: readonly Entry[]): Entry {
    let block = this.#number(AT.firstFree)
    if (block === 0) {
      block = ROOT + 1 + this.#number(AT.added)
      this.#memory.growTo((block + 1) * BLOCK_BYTES)
      this.#setNumber(AT.added, block - ROOT)
    } else {
      this.#setNumber(AT.firstFree, this.#memory.block(block).readUInt32LE(4))
      this.#setNumber(AT.freeCount, this.#number(AT.freeCount) - 1)
    }
    fillNode(this.#memory.edit(block), inner, entries)
    const value = Buffer.allocUnsafe(4)
    value.writeUInt32LE(block)
    return [entries[0]?.[0] ?? new Uint8Array(0), value]
  }

  #free(block: number): void {
    const next = this.#number(AT.firstFree)
    this.#memory.edit(block).fill(0).writeUInt32LE(next, 4)
    this.#setNumber(AT.firstFree, block)
    this.#setNumber(AT.freeCount, this.#number(AT.freeCount) + 1)
  }

  #number(at: number): number {
    return this.#memory.block(0).readUInt32LE(at)
  }

  #setNumber(at: number, value: number): void {
    this.#memory.edit(0).writeUInt32LE(value, at)
    this.#usedBlocks = undefined
  }
}

const damaged = (): Error => new Error('the index of its objects is damaged')
