import type { Hash } from '@dwcp/native-rdma/hash'
import { BufferPool } from '../../wasm/buffer-pool.js'
import { PAGE_BYTES, type PagesChunk } from './stream-format.js'

/** The size of the first batch, which gives the link work soon, and of all batches that are sent raw, which then stay in the cache. */
const SMALL_PAGES = 256
/** Batches that are packed have this size. Larger ones save hardly any bytes, and leave the link idle between their frames. */
const LARGE_PAGES = 512
/** The room before and after the pages, in which an encoder makes a frame of them without a copy. */
const HEAD_BYTES = 4096
const TAIL_BYTES = 16
const SPARE_BUFFERS = 16
const [NEVER_SENT, SENT] = [0, -1]
const NOTHING = new Uint8Array(0)
const ZEROS = new Uint8Array(PAGE_BYTES)

/**
 * Collects pages of memory into chunks. A page that comes again replaces its former content, so that many short passes make one chunk.
 * Zeros are left out until a page has had content, since the target begins with zeros. The bytes of a chunk stay valid until two more
 * have been taken.
 */
export class PageBatch {
  /** For each page, its place in this batch counted from 1, or whether an earlier batch had it. */
  readonly #places: Int32Array
  readonly #hash: Hash | undefined
  readonly #pool: BufferPool
  readonly #lent: ArrayBufferLike[] = []
  #pages: number[] = []
  #isAscending = true
  #maxPages = SMALL_PAGES
  #buffer: Buffer

  /** @param hash - With it, the chunks have a `copy` in the place of their bytes. */
  constructor(regionPages: number, hash: Hash | undefined) {
    this.#places = new Int32Array(regionPages)
    this.#hash = hash
    this.#pool = new BufferPool(offsetOf(hash ? SMALL_PAGES : LARGE_PAGES) + TAIL_BYTES, SPARE_BUFFERS)
    this.#buffer = Buffer.from(this.#pool.take())
  }

  get isFull(): boolean {
    return this.#pages.length >= this.#maxPages
  }

  add(page: number, content: Uint8Array): void {
    this.#buffer.set(content, this.#offsetFor(page))
  }

  addZeros(page: number): void {
    if (this.#places[page] !== NEVER_SENT) this.add(page, ZEROS)
  }

  /** Yields what has been collected, if there is anything. */
  *take(): Generator<PagesChunk, void, undefined> {
    if (this.#pages.length === 0) return
    const pages = new Uint32Array(this.#pages)
    const buffer = this.#isAscending ? this.#buffer : this.#inOrderOf(pages.sort())
    this.#markAsSent(pages)
    this.#pages = []
    this.#isAscending = true
    const bytes = buffer.subarray(HEAD_BYTES, offsetOf(pages.length))
    if (this.#hash === undefined) {
      this.#maxPages = Math.min(LARGE_PAGES, 2 * this.#maxPages)
      this.#lent.push(buffer.buffer)
      for (const former of this.#lent.splice(0, this.#lent.length - 2)) this.#pool.giveBack(former)
    }
    if (buffer === this.#buffer) this.#buffer = Buffer.from(this.#pool.take())
    if (this.#hash === undefined) return yield { kind: 'pages', region: 0, pages, bytes }
    const copy = {
      pageBytes: PAGE_BYTES,
      hashes: this.#hash.hashPages(bytes, PAGE_BYTES),
      held: new Uint8Array(pages.length).fill(1),
      buffer,
      offsetBytes: HEAD_BYTES,
      lengthBytes: bytes.length,
      release: (): void => this.#pool.giveBack(buffer.buffer),
    }
    yield { kind: 'pages', region: 0, pages, bytes: NOTHING, copy }
  }

  /** This loop has a function of its own, so that V8 does not compile all of `take` for it. */
  #markAsSent(pages: Uint32Array): void {
    for (let index = 0; index < pages.length; index++) this.#places[pages[index] ?? 0] = SENT
  }

  #offsetFor(page: number): number {
    const place = this.#places[page] ?? SENT
    if (place > 0) return offsetOf(place - 1)
    if (page < (this.#pages.at(-1) ?? 0)) this.#isAscending = false
    this.#places[page] = this.#pages.push(page)
    return offsetOf(this.#pages.length - 1)
  }

  #inOrderOf(pages: Uint32Array): Buffer {
    const sorted = Buffer.from(this.#pool.take())
    for (const [index, page] of pages.entries()) {
      const offset = this.#offsetFor(page)
      this.#buffer.copy(sorted, offsetOf(index), offset, offset + PAGE_BYTES)
    }
    return sorted
  }
}

function offsetOf(index: number): number {
  return HEAD_BYTES + index * PAGE_BYTES
}
