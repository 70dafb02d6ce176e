// Lays a qcow2 file out while the pieces of its disk come, so that an export needs no room on a node and no QEMU at its caller.
// The format is that of https://www.qemu.org/docs/master/interop/qcow2.html, in version 3 and without any feature.
import { isZeros } from '@dwcp/base'
import type { Piece } from './archive-format.js'

/** Bytes for the file. A later write covers an earlier one, and what none covers holds zeros. */
export interface FileWrite {
  readonly offsetBytes: number
  readonly bytes: Uint8Array
}

const CLUSTER_BITS = 16
const CLUSTER_BYTES = 1 << CLUSTER_BITS
const ENTRY_BYTES = 8
const L2_ENTRIES = CLUSTER_BYTES / ENTRY_BYTES
/** A reference count has 2 to the power of this many bits. */
const REFCOUNT_ORDER = 4
const REFCOUNTS = CLUSTER_BYTES / 2
/** Marks a cluster that has only one reference. */
const COPIED = 1n << 63n
const HEADER_BYTES = 104
const ZEROS = new Uint8Array(CLUSTER_BYTES)

/** Gives a cluster of the file to each cluster of the disk that has data. It holds 64 MiB for each TiB of those. */
export class Qcow2Layout {
  readonly #sizeBytes: number
  /** The L2 tables by their index in the L1 table. Their entries are numbers of clusters. */
  readonly #tables = new Map<number, Uint32Array>()
  /** Clusters that hold only zeros again, and belong to nothing. */
  readonly #free: number[] = []
  /** The first cluster is the header's. */
  #clusters = 1

  constructor(sizeBytes: number) {
    this.#sizeBytes = sizeBytes
  }

  /** Gives the writes for a piece of the disk. They borrow its bytes. */
  *place({ bytes, lengthBytes, offsetBytes }: Piece): Generator<FileWrite> {
    for (let done = 0, length = 0; done < lengthBytes; done += length) {
      const cluster = Math.floor((offsetBytes + done) / CLUSTER_BYTES)
      const within = (offsetBytes + done) % CLUSTER_BYTES
      length = Math.min(lengthBytes - done, CLUSTER_BYTES - within)
      const part = bytes?.subarray(done, done + length) ?? ZEROS.subarray(0, length)
      const isEmpty = bytes === undefined || isZeros(part)
      const index = Math.floor(cluster / L2_ENTRIES)
      if (isEmpty && !this.#tables.get(index)?.[cluster % L2_ENTRIES]) continue
      const table = this.#tables.get(index) ?? new Uint32Array(L2_ENTRIES)
      this.#tables.set(index, table)
      const own = table[cluster % L2_ENTRIES] || (this.#free.pop() ?? this.#clusters++)
      const isFreed = isEmpty && length === CLUSTER_BYTES
      table[cluster % L2_ENTRIES] = isFreed ? 0 : own
      if (isFreed) this.#free.push(own)
      yield { offsetBytes: own * CLUSTER_BYTES + within, bytes: part }
    }
  }

  /** Gives the writes that end the file. The header comes last, so no program takes a file that was cut short for an image. */
  *finish(): Generator<FileWrite> {
    const l1Entries = Math.ceil(this.#sizeBytes / (L2_ENTRIES * CLUSTER_BYTES))
    const l1 = new Uint32Array(l1Entries)
    for (const [index, table] of this.#tables) {
      l1[index] = this.#clusters
      yield this.#append(tableOf(table, COPIED))
    }
    const l1Table = this.#append(tableOf(l1, COPIED))
    yield l1Table
    // The blocks of reference counts and their table have counts too.
    const totalWith = (count: number): number => this.#clusters + count + Math.ceil(count / L2_ENTRIES)
    let blocks = 1
    while (blocks * REFCOUNTS < totalWith(blocks)) blocks++
    const total = totalWith(blocks)
    const free = new Set(this.#free)
    const places = Uint32Array.from({ length: blocks }, (_, block) => this.#clusters + block)
    for (let first = 0; first < blocks * REFCOUNTS; first += REFCOUNTS) {
      const block = Buffer.alloc(CLUSTER_BYTES)
      for (let at = 0; at < REFCOUNTS && first + at < total; at++) block.writeUInt16BE(free.has(first + at) ? 0 : 1, 2 * at)
      yield this.#append(block)
    }
    const refcountTable = this.#append(tableOf(places, 0n))
    yield refcountTable
    const header = Buffer.alloc(HEADER_BYTES)
    header.write('QFI\xfb', 'latin1')
    header.writeUInt32BE(3, 4)
    header.writeUInt32BE(CLUSTER_BITS, 20)
    header.writeBigUInt64BE(BigInt(this.#sizeBytes), 24)
    header.writeUInt32BE(l1Entries, 36)
    header.writeBigUInt64BE(BigInt(l1Table.offsetBytes), 40)
    header.writeBigUInt64BE(BigInt(refcountTable.offsetBytes), 48)
    header.writeUInt32BE(refcountTable.bytes.length / CLUSTER_BYTES, 56)
    header.writeUInt32BE(REFCOUNT_ORDER, 96)
    header.writeUInt32BE(HEADER_BYTES, 100)
    yield { offsetBytes: 0, bytes: header }
  }

  #append(bytes: Uint8Array): FileWrite {
    const offsetBytes = this.#clusters * CLUSTER_BYTES
    this.#clusters += bytes.length / CLUSTER_BYTES
    return { offsetBytes, bytes }
  }
}

/** Writes the offsets of clusters as a table of whole clusters. */
function tableOf(clusters: Uint32Array, flags: bigint): Buffer {
  const table = Buffer.alloc(Math.ceil(clusters.length / L2_ENTRIES) * CLUSTER_BYTES)
  for (const [index, cluster] of clusters.entries())
    if (cluster !== 0) table.writeBigUInt64BE(BigInt(cluster * CLUSTER_BYTES) | flags, index * ENTRY_BYTES)
  return table
}
