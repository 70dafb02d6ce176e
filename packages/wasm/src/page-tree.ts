import { ByteWriter, checkArray, checkInteger, checkObject } from '@dwcp/base'
import type { Digest, Region } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'

/**
 * A digest over pages that is kept up to date as pages change, so that the digest of a whole memory costs no second pass.
 *
 * Merkle tree of three levels: a leaf per page (XXH3-128), a node per 256 leaves, a root over the nodes of all regions and
 * the opaque state. A page that was never given counts as all zero. It finds accidents; authenticity is the session's.
 */
export interface PageTree {
  /** `bytes` holds the pages one after the other, in the order of `pages`, which ascend. */
  update(region: number, pages: Uint32Array, bytes: Uint8Array): void
  /** Does the same for pages that were hashed elsewhere (XXH3-128, 16 bytes each). */
  set(region: number, pages: Uint32Array, hashes: Uint8Array): void
  /** The hashes of all pages of a region, 16 bytes each. They cover at least its initial length. */
  hashes(region: number): Uint8Array
  /** Starts a region from these hashes instead of zeros. They come from `hashes` of another tree. */
  begin(region: number, hashes: Uint8Array): void
  /** Adds a part of the opaque state. The order of the parts counts. */
  opaque(bytes: Uint8Array): void
  /** Cost: the nodes over pages changed since the last call, plus 16 bytes per MiB of memory. */
  root(): Digest
}

const DIGEST_BYTES = 16
const FAN_OUT = 256
const NODE_BYTES = FAN_OUT * DIGEST_BYTES

class RegionTree {
  readonly #hash: Hash
  readonly #pageBytes: number
  readonly #zeroLeaf: Uint8Array
  readonly #stale = new Set<number>()
  #leaves = new Uint8Array(0)
  #nodes = new Uint8Array(0)

  constructor(hash: Hash, region: Region) {
    this.#hash = hash
    this.#pageBytes = region.pageBytes
    this.#zeroLeaf = hash.xxh3_128(new Uint8Array(region.pageBytes))
    this.#reserve(region.lengthBytes / region.pageBytes)
  }

  update(pages: Uint32Array, bytes: Uint8Array): void {
    if (bytes.length !== pages.length * this.#pageBytes) {
      throw new RangeError(
        `${pages.length} pages of ${this.#pageBytes} bytes need ${pages.length * this.#pageBytes} bytes, not ${bytes.length}`,
      )
    }
    this.set(pages, this.#hash.hashPages(bytes, this.#pageBytes))
  }

  set(pages: Uint32Array, hashes: Uint8Array): void {
    if (hashes.length !== pages.length * DIGEST_BYTES) throw new RangeError(`${hashes.length} bytes of hashes for ${pages.length} pages`)
    this.#reserve((pages.at(-1) ?? -1) + 1)
    // Most pages come in long runs.
    for (let first = 0; first < pages.length;) {
      const page = pages[first] ?? 0
      let count = 1
      while (pages[first + count] === page + count) count++
      this.#leaves.set(hashes.subarray(first * DIGEST_BYTES, (first + count) * DIGEST_BYTES), page * DIGEST_BYTES)
      for (let node = Math.floor(page / FAN_OUT); node * FAN_OUT < page + count; node++) this.#stale.add(node)
      first += count
    }
  }

  get hashes(): Uint8Array {
    return this.#leaves
  }

  begin(hashes: Uint8Array): void {
    this.#reserve(hashes.length / DIGEST_BYTES)
    this.#leaves.set(hashes)
    for (let node = 0; node * NODE_BYTES < hashes.length; node++) this.#stale.add(node)
  }

  nodes(): Uint8Array {
    for (const node of this.#stale) {
      const leaves = this.#leaves.subarray(node * NODE_BYTES, (node + 1) * NODE_BYTES)
      this.#nodes.set(this.#hash.xxh3_128(leaves), node * DIGEST_BYTES)
    }
    this.#stale.clear()
    return this.#nodes
  }

  /**
   * Makes room for more pages. It grows by whole nodes, so that the tree's shape depends on how far the memory was written and not on
   * how it grew.
   */
  #reserve(pages: number): void {
    const nodes = Math.ceil(pages / FAN_OUT)
    const before = this.#nodes.length / DIGEST_BYTES
    if (nodes <= before) return
    this.#leaves = lengthened(this.#leaves, nodes * NODE_BYTES)
    this.#nodes = lengthened(this.#nodes, nodes * DIGEST_BYTES)
    Buffer.from(this.#leaves.buffer).fill(this.#zeroLeaf, before * NODE_BYTES, this.#leaves.length)
    for (let node = before; node < nodes; node++) this.#stale.add(node)
  }
}

/** It leaves room to grow. Otherwise a memory that is read from its start would have all its hashes copied for each node. */
function lengthened(bytes: Uint8Array<ArrayBuffer>, length: number): Uint8Array<ArrayBuffer> {
  if (length <= bytes.buffer.byteLength) return new Uint8Array(bytes.buffer, 0, length)
  const longer = new Uint8Array(new ArrayBuffer(Math.max(length, 2 * bytes.length)), 0, length)
  longer.set(bytes)
  return longer
}

/**
 * Creates a tree over `regions`, whose pages are all zero.
 *
 * @param regions - The regions of the manifest: both ends start from the same lengths.
 */
export function createPageTree(hash: Hash, regions: readonly Region[]): PageTree {
  checkObject('hash', hash, 'hashPages')
  checkArray('regions', regions)
  for (const region of regions) {
    checkInteger('pageBytes', region?.pageBytes, { min: 1 })
    checkInteger('lengthBytes', region.lengthBytes, { min: 0 })
  }
  const trees = regions.map((region) => new RegionTree(hash, region))
  let chain: Uint8Array = new Uint8Array(DIGEST_BYTES)
  const treeOf = (region: number): RegionTree => {
    const tree = trees[region]
    if (tree === undefined) throw new RangeError(`region ${region} is not one of the ${trees.length} in the manifest`)
    return tree
  }
  return {
    update: (region, pages, bytes) => treeOf(region).update(pages, bytes),
    set: (region, pages, hashes) => treeOf(region).set(pages, hashes),
    hashes: (region) => treeOf(region).hashes,
    begin: (region, hashes) => treeOf(region).begin(hashes),
    opaque(bytes) {
      const link = hash.stream()
      link.update(chain)
      link.update(lengthPrefix(bytes.length))
      link.update(bytes)
      chain = link.digest()
    },
    root() {
      const root = hash.stream()
      for (const tree of trees) {
        const nodes = tree.nodes()
        root.update(lengthPrefix(nodes.length))
        root.update(nodes)
      }
      root.update(chain)
      return `pages-xxh3-128:${Buffer.from(root.digest()).toString('hex')}`
    },
  }
}

function lengthPrefix(length: number): Uint8Array {
  return new ByteWriter().u64(length).finish()
}
