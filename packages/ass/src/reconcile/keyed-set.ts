import { createCipheriv } from 'node:crypto'

export const SEED_BYTES = 8
/** A fingerprint has 40 bits, which are ten levels of a trie with 16 children per node. */
export const LEAF_DEPTH = 10
/** With this many buckets, the estimate of a difference has a standard error of 12.5 %. */
export const SKETCH_BYTES = 128
const BLOCK_BYTES = 16
export const ITEM_BYTES = 32

/** An element of a set: a SHA-256 digest in hexadecimal. The ids of records are such strings already, so a set needs no copies. */
export type Item = string

/** Returns a function that gives the node of the trie at `depth` under which a fingerprint lies. */
export function prefixAt(depth: number): (fingerprint: number) => number {
  const width = 16 ** (LEAF_DEPTH - depth)
  return (fingerprint) => Math.floor(fingerprint / width)
}

/**
 * A set as one session sees it. Each item has a tag, its AES-CBC-MAC under the session's seed, so nobody can prepare items
 * whose short fingerprints collide. Two calls of the cipher compute all tags.
 */
export class KeyedSet {
  readonly items: readonly Item[]
  readonly #tags: DataView

  constructor(items: readonly Item[], seed: Uint8Array) {
    this.items = items
    const cipher = createCipheriv('aes-128-ecb', Buffer.concat([seed], BLOCK_BYTES), null)
    const digests = viewOf(Buffer.from(items.join(''), 'hex'))
    let blocks = viewOf(new Uint8Array(items.length * BLOCK_BYTES))
    for (const half of [0, BLOCK_BYTES]) {
      for (let at = 0; at < items.length * BLOCK_BYTES; at += 4)
        blocks.setInt32(at, blocks.getInt32(at) ^ digests.getInt32(2 * at - (at % BLOCK_BYTES) + half))
      blocks = viewOf(cipher.update(blocks))
    }
    this.#tags = blocks
  }

  fingerprint(index: number): number {
    return this.#tags.getUint32(index * BLOCK_BYTES) * 256 + this.#tags.getUint8(index * BLOCK_BYTES + 4)
  }

  /** The XOR of the last 8 bytes of the tags. They are no part of the fingerprints, so the sum reveals a collision of those. */
  sum(): bigint {
    let high = 0
    let low = 0
    for (let index = 0; index < this.items.length; index++) {
      high ^= this.#tags.getInt32(index * BLOCK_BYTES + 8)
      low ^= this.#tags.getInt32(index * BLOCK_BYTES + 12)
    }
    return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)
  }

  /** Each item adds 1 or -1 to one bucket (Alon, Matias and Szegedy 1996). */
  sketch(): Uint8Array {
    const buckets = new Uint8Array(SKETCH_BYTES)
    for (let index = 0; index < this.items.length; index++) {
      const byte = this.#tags.getUint8(index * BLOCK_BYTES + 5)
      buckets[byte >> 1] = (buckets[byte >> 1] ?? 0) + (byte & 1 ? 1 : -1)
    }
    return buckets
  }

  /** Estimates in how many items this set differs from the one that `sketch` was made of. */
  estimateDifference(sketch: Uint8Array): number {
    return this.sketch().reduce((sum, own, at) => sum + (((own - (sketch[at] ?? 0)) << 24) >> 24) ** 2, 0)
  }

  /** Returns 32-bit sums of the 16 children of each of these nodes of the trie. */
  childSums(depth: number, prefixes: readonly number[]): Uint32Array {
    const places = new Map(prefixes.map((prefix, place) => [prefix, place]))
    const sums = new Uint32Array(prefixes.length * 16)
    const childOf = prefixAt(depth + 1)
    for (let index = 0; index < this.items.length; index++) {
      const child = childOf(this.fingerprint(index))
      const place = places.get(Math.floor(child / 16))
      if (place === undefined) continue
      const at = place * 16 + (child % 16)
      sums[at] = (sums[at] ?? 0) ^ this.#tags.getInt32(index * BLOCK_BYTES + 8)
    }
    return sums
  }
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
