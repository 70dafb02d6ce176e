import { firstWhere } from './binary-search.js'
import type { Span } from './selection.js'

/** A block that grows past this is split in two. With 512 keys, a search takes 9 comparisons, and an insertion moves 4 KB at most. */
const BLOCK_LENGTH = 512

/**
 * A sorted list of keys, cut into blocks.
 *
 * ```
 * blocks:  [a b d] [f g] [k m p z]
 * ```
 *
 * A million keys take about 3,000 blocks. Finding a key then takes 20 comparisons, and adding one moves two short arrays.
 */
export class SortedKeys {
  #blocks: string[][] = []

  copy(): SortedKeys {
    const copy = new SortedKeys()
    copy.#blocks = this.#blocks.map((block) => block.slice())
    return copy
  }

  add(key: string): void {
    const at = this.#blockOf(key)
    const block = this.#blocks[at]
    if (block === undefined) {
      this.#blocks.push([key])
      return
    }
    const place = placeIn(block, key)
    if (block[place] === key) return
    block.splice(place, 0, key)
    if (block.length <= BLOCK_LENGTH) return
    // If keys come in ascending order, the full block stays full, instead of leaving every block half empty.
    const isAppending = at === this.#blocks.length - 1 && place === block.length - 1
    this.#blocks.splice(at + 1, 0, block.splice(isAppending ? BLOCK_LENGTH : BLOCK_LENGTH / 2))
  }

  delete(key: string): void {
    const at = this.#blockOf(key)
    const block = this.#blocks[at]
    if (block === undefined) return
    const place = placeIn(block, key)
    if (block[place] !== key) return
    block.splice(place, 1)
    const next = this.#blocks[at + 1]
    if (block.length === 0) this.#blocks.splice(at, 1)
    else if (next !== undefined && block.length + next.length < BLOCK_LENGTH / 2) this.#blocks.splice(at, 2, [...block, ...next])
  }

  /** Yields the keys of a span, in order. The list must not change meanwhile. */
  *within(span: Span): Generator<string, void, undefined> {
    let at = this.#blockOf(span.from)
    let place = placeIn(this.#blocks[at] ?? [], span.from)
    for (; at < this.#blocks.length; at += 1) {
      const block = this.#blocks[at] ?? []
      for (; place < block.length; place += 1) {
        const key = block[place]
        if (key === undefined || (span.to !== undefined && key >= span.to)) return
        yield key
      }
      place = 0
    }
  }

  /** The last block that starts at or before `key`, or the first. */
  #blockOf(key: string): number {
    return firstWhere(1, this.#blocks.length, (at) => (this.#blocks[at]?.[0] ?? key) > key) - 1
  }
}

/** The position of `key` in a block, or where it would be inserted. */
const placeIn = (block: readonly string[], key: string): number => firstWhere(0, block.length, (at) => (block[at] ?? key) >= key)
