// Checksums of what the disks of a running machine should hold. Where its copies differ, they say which one is corrupt.
import { withoutUndefined } from '@dwcp/base'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'
import type { DiskWrite } from './changes.js'
import { CHUNK_BYTES, type CheckAnswer, keyOf, piecesOf } from './disk-check.js'

/** Bytes of one chunk, and the writes that came while they were read. What those have touched says nothing. */
export interface ChunkRead {
  readonly place: DiskWrite
  readonly bytes: Uint8Array
  readonly writes: readonly DiskWrite[]
}

const SECTOR_BYTES = 512
/** A checksum is the beginning of an XXH3-128. Zero stands for none. */
const SUM_BYTES = 4
const HASH_BYTES = 16
/** How many chunks have checksums of their pages (1 KiB each), and of their sectors (8 KiB each). */
const MAX_CHUNKS = { pages: 32_768, sectors: 1_024 } as const
const ZEROS = Buffer.alloc(CHUNK_BYTES)

/** The checksums of blocks of one length, by chunk. The chunk that was written longest ago is evicted for a new one. */
class BlockSums {
  readonly chunks = new Map<number, Buffer>()
  readonly #blockBytes: number
  readonly #maxChunks: number
  /** No checksum is made until the hash function is loaded. */
  #hash: Hash | undefined

  constructor(blockBytes: number, maxChunks: number) {
    this.#blockBytes = blockBytes
    this.#maxChunks = maxChunks
    void loadHash().then((hash) => (this.#hash = hash))
  }

  /** @param bytes - Without them, the blocks of the piece only lose their checksums. */
  write(piece: DiskWrite, bytes: Uint8Array | undefined, mayAdd: boolean): void {
    const key = keyOf(piece.disk, piece.offsetBytes)
    const sums = this.chunks.get(key) ?? (mayAdd && bytes ? this.#empty() : undefined)
    if (sums === undefined) return
    this.chunks.delete(key)
    this.chunks.set(key, sums)
    if (this.chunks.size > this.#maxChunks) this.chunks.delete(this.chunks.keys().next().value ?? key)
    this.#erase(sums, [piece])
    if (bytes !== undefined) this.#put(sums, piece, bytes)
  }

  /** The checksums of the whole blocks that were read. */
  of({ bytes, place }: ChunkRead): Buffer {
    const sums = this.#empty()
    this.#put(sums, place, bytes)
    return sums
  }

  matches(read: ChunkRead): boolean {
    const known = this.chunks.get(keyOf(read.place.disk, read.place.offsetBytes))
    if (known === undefined) return true
    const found = this.of(read)
    this.#erase(found, read.writes)
    for (let at = 0; at < known.length; at += SUM_BYTES) {
      const expected = known.readUInt32BE(at)
      const actual = found.readUInt32BE(at)
      if (expected !== 0 && actual !== 0 && expected !== actual) return false
    }
    return true
  }

  /** Takes the checksums that it lacks of a chunk, unless it holds too many chunks already. */
  adopt(key: number, others: Uint8Array | undefined, writes: readonly DiskWrite[]): void {
    const sums = this.chunks.get(key) ?? (this.chunks.size < this.#maxChunks ? this.#empty() : undefined)
    if (sums === undefined || others?.length !== sums.length) return
    const offered = Buffer.from(others)
    this.#erase(offered, writes)
    for (let at = 0; at < sums.length; at += SUM_BYTES) if (sums.readUInt32BE(at) === 0) sums.writeUInt32BE(offered.readUInt32BE(at), at)
    this.chunks.set(key, sums)
  }

  #empty(): Buffer {
    return Buffer.alloc((CHUNK_BYTES / this.#blockBytes) * SUM_BYTES)
  }

  #erase(sums: Buffer, pieces: readonly DiskWrite[]): void {
    for (const { lengthBytes, offsetBytes } of pieces) {
      const fromBytes = offsetBytes % CHUNK_BYTES
      const first = Math.floor(fromBytes / this.#blockBytes)
      const end = Math.ceil((fromBytes + lengthBytes) / this.#blockBytes)
      sums.fill(0, first * SUM_BYTES, end * SUM_BYTES)
    }
  }

  #put(sums: Buffer, { lengthBytes, offsetBytes }: DiskWrite, bytes: Uint8Array): void {
    const blockBytes = this.#blockBytes
    const fromBytes = offsetBytes % CHUNK_BYTES
    const first = Math.ceil(fromBytes / blockBytes)
    const end = Math.floor((fromBytes + lengthBytes) / blockBytes)
    if (this.#hash === undefined || end <= first) return
    const hashes = this.#hash.hashPages(bytes.subarray(first * blockBytes - fromBytes, end * blockBytes - fromBytes), blockBytes)
    const view = new DataView(hashes.buffer, hashes.byteOffset)
    for (let block = first; block < end; block++) sums.writeUInt32BE(view.getUint32((block - first) * HASH_BYTES), block * SUM_BYTES)
  }
}

/**
 * Checksums of what the guest has written, and of what all copies have agreed on. None comes from the bytes of one copy alone, so a copy
 * that fails one is bad. They hold only for as long as each write is recorded.
 */
export class DiskChecksums {
  /** The digests on which all copies have agreed, of the chunks that were not written since. Unlike the checksums, they cover any disk. */
  readonly agreed: Map<number, string> = new Map()
  readonly #pages = new BlockSums(PAGE_BYTES, MAX_CHUNKS.pages)
  /** Only the chunks in which the guest writes parts of pages have these. */
  readonly #sectors = new BlockSums(SECTOR_BYTES, MAX_CHUNKS.sectors)

  /** @param isOfGuest - False if the bytes were read from another copy, which may be corrupt. */
  recordWrite(write: DiskWrite, isOfGuest = true): void {
    for (const piece of piecesOf(write)) {
      const { disk, lengthBytes, offsetBytes } = piece
      const atBytes = offsetBytes - write.offsetBytes
      // A whole chunk of zeros gets no checksums, and one trim may have thousands.
      const written = write.bytes?.subarray(atBytes, atBytes + lengthBytes) ?? (lengthBytes < CHUNK_BYTES ? ZEROS : undefined)
      const bytes = isOfGuest ? written : undefined
      this.agreed.delete(keyOf(disk, offsetBytes))
      this.#pages.write(piece, bytes, true)
      this.#sectors.write(piece, bytes, offsetBytes % PAGE_BYTES !== 0 || lengthBytes % PAGE_BYTES !== 0)
    }
  }

  /** Call this when all copies have these bytes. */
  recordEqual(read: ChunkRead): void {
    const key = keyOf(read.place.disk, read.place.offsetBytes)
    this.#pages.adopt(key, this.#pages.of(read), read.writes)
    if (this.#sectors.chunks.has(key)) this.#sectors.adopt(key, this.#sectors.of(read), read.writes)
  }

  /** Whether the bytes fail no checksum. */
  matches(read: ChunkRead): boolean {
    return this.#pages.matches(read) && this.#sectors.matches(read)
  }

  /** What is known of a chunk, as a replica tells it to its owner. */
  of(key: number): CheckAnswer {
    return withoutUndefined({
      agreed: this.agreed.get(key),
      pageSums: this.#pages.chunks.get(key),
      sectorSums: this.#sectors.chunks.get(key),
    })
  }

  /** Takes over what a replica knows of a chunk from before this owner heard the writes. @param writes - Those since it was asked. */
  inherit(key: number, { agreed, pageSums, sectorSums }: CheckAnswer, writes: readonly DiskWrite[]): void {
    if (agreed !== undefined && writes.length === 0 && !this.agreed.has(key)) this.agreed.set(key, agreed)
    this.#pages.adopt(key, pageSums, writes)
    this.#sectors.adopt(key, sectorSums, writes)
  }
}
