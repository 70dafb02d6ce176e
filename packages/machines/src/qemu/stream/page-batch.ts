import { BufferPool } from '@dwcp/base/moves'
import { PAGE_BYTES, type PagesChunk } from './stream-format.js'

/** The size of the first batch, which gives the link work soon. */
const SMALL_PAGES = 256
/** Later batches have this size. Larger ones save hardly any bytes, and leave the link idle between their frames. */
const LARGE_PAGES = 512
const SPARE_BUFFERS = 2
const NEVER_SENT = 0
const SENT = -1
const ZEROS = new Uint8Array(PAGE_BYTES)

/**
 * Collects pages of memory into chunks. A page that comes again replaces its former content, so that many short passes make one chunk.
 * Zeros are left out until a page has had content, since the target begins with zeros. The bytes of a chunk stay valid until two more
 * have been taken.
 */
export class PageBatch {
  /** For each page, its place in this batch counted from 1, or whether an earlier batch had it. */
  readonly #places: Int32Array
  readonly #pool = new BufferPool(offsetOf(LARGE_PAGES), SPARE_BUFFERS)
  readonly #lent: ArrayBufferLike[] = []
  #pages: number[] = []
  #isAscending = true
  #maxPages = SMALL_PAGES
  #buffer: Buffer = Buffer.from(this.#pool.take())

  constructor(regionPages: number) {
    this.#places = new Int32Array(regionPages)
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

  /** The pages that may have content on the target, ascending. */
  sentPages(): Uint32Array {
    const pages = new Uint32Array(this.#places.reduce((count, place) => count + Number(place !== NEVER_SENT), 0))
    for (let page = 0, count = 0; count < pages.length; page++) if (this.#places[page] !== NEVER_SENT) pages[count++] = page
    return pages
  }

  /** Yields what has been collected, if there is anything. */
  *take(): Generator<PagesChunk, void, undefined> {
    if (this.#pages.length === 0) return
    const pages = new Uint32Array(this.#pages)
    const buffer = this.#isAscending ? this.#buffer : this.#inOrderOf(pages.sort())
    this.#markAsSent(pages)
    this.#pages = []
    this.#isAscending = true
    this.#maxPages = LARGE_PAGES
    this.#lent.push(buffer.buffer)
    for (const former of this.#lent.splice(0, this.#lent.length - 2)) this.#pool.giveBack(former)
    if (buffer === this.#buffer) this.#buffer = Buffer.from(this.#pool.take())
    yield { kind: 'pages', region: 0, pages, bytes: buffer.subarray(0, offsetOf(pages.length)) }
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
  return index * PAGE_BYTES
}
