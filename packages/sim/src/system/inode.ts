import type { SeededRandom } from '../seeded-random.js'

export const PAGE_BYTES = 4096
const SECTOR_BYTES = 512
/** All pages that hold only zeros are this one. */
const ZEROS = Buffer.alloc(PAGE_BYTES)

const SLAB_PAGES = 16
let spare: Buffer[] = []

/** Pages are cut from larger buffers, since each buffer of its own costs the garbage collector time. */
function newPage(): Buffer {
  if (spare.length === 0) {
    const slab = Buffer.allocUnsafeSlow(SLAB_PAGES * PAGE_BYTES)
    spare = Array.from({ length: SLAB_PAGES }, (_, index) => slab.subarray(index * PAGE_BYTES, (index + 1) * PAGE_BYTES))
  }
  return spare.pop() ?? newPage()
}

/** What a sync has to bring to the disk: the pages as they were when it began. */
export interface Flush {
  readonly order: number
  readonly sizeBytes: number
  readonly pages: ReadonlyMap<number, Buffer | undefined>
}

/** A file, a directory or a socket. A file has its pages twice: as the cache has them, and as the disk has them. */
export class Inode {
  readonly number: number
  /** Present for a directory. */
  readonly entries: Map<string, Inode> | undefined
  /** The type and the permissions, as in `stat`. */
  mode: number
  changedMs: number
  sizeBytes = 0
  links = 0
  descriptors = 0
  #cached = new Map<number, Buffer>()
  readonly #stored = new Map<number, Buffer>()
  #storedBytes = 0
  /** The pages that the next sync will write. */
  readonly #dirty = new Set<number>()
  /** The pages that only the cache has, since their sync has failed. */
  readonly #failed = new Set<number>()
  /** The cached pages that neither the disk nor a sync has, and that may therefore be changed in place. */
  readonly #exclusive = new Set<number>()
  #flushes = 0
  #storedOrder = 0

  constructor(number: number, mode: number, changedMs: number, isDirectory = false) {
    this.number = number
    this.mode = mode
    this.changedMs = changedMs
    this.entries = isDirectory ? new Map() : undefined
  }

  /** How many pages it takes on the disk. A hole takes none. */
  get pages(): number {
    return this.#cached.size
  }

  /** Whether the disk has all that the cache has. It may have more, which was cut off. */
  get isStored(): boolean {
    const isSame = (index: number): boolean => this.#cached.get(index)?.equals(this.#stored.get(index) ?? ZEROS) !== false
    return this.#storedBytes >= this.sizeBytes && [...this.#dirty, ...this.#failed].every(isSame)
  }

  read(into: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(into.length, this.sizeBytes - position))
    for (let done = 0; done < length;) {
      const at = (position + done) % PAGE_BYTES
      const page = this.#cached.get(Math.floor((position + done) / PAGE_BYTES)) ?? ZEROS
      done += page.copy(into, done, at, Math.min(PAGE_BYTES, at + length - done))
    }
    return length
  }

  /** @returns how many bytes were written before they needed more than `freePages` new pages. */
  write(bytes: Uint8Array, position: number, freePages: number): number {
    const mostPages = this.#cached.size + freePages
    let done = 0
    while (done < bytes.length) {
      const index = Math.floor((position + done) / PAGE_BYTES)
      const at = (position + done) % PAGE_BYTES
      const piece = bytes.subarray(done, done + PAGE_BYTES - at)
      const page = this.#cached.get(index)
      if (page === undefined && this.#cached.size >= mostPages) break
      if ((page ?? ZEROS) === ZEROS && piece[0] === 0 && ZEROS.compare(piece, 0, piece.length, 0, piece.length) === 0)
        this.#cached.set(index, ZEROS)
      else this.#change(index).set(piece, at)
      this.#dirty.add(index)
      done += piece.length
    }
    if (done > 0) this.sizeBytes = Math.max(this.sizeBytes, position + done)
    return done
  }

  truncate(sizeBytes: number): void {
    for (const index of this.#cached.keys()) {
      if ((index + 1) * PAGE_BYTES <= sizeBytes) continue
      if (index * PAGE_BYTES < sizeBytes) this.#change(index).fill(0, sizeBytes % PAGE_BYTES)
      else if (this.#cached.delete(index)) this.#exclusive.delete(index)
      this.#dirty.add(index)
    }
    this.sizeBytes = sizeBytes
  }

  beginFlush(): Flush {
    this.#exclusive.clear()
    const pages = new Map([...this.#dirty].map((index) => [index, this.#cached.get(index)]))
    return { order: ++this.#flushes, sizeBytes: this.sizeBytes, pages }
  }

  /** After a failure Linux counts the pages as clean, so the next sync succeeds without them, and only the cache has them. */
  endFlush({ order, pages, sizeBytes }: Flush, hasFailed = false): void {
    for (const [index, page] of pages) if (this.#cached.get(index) === page) this.#dirty.delete(index)
    if (hasFailed) for (const index of pages.keys()) this.#failed.add(index)
    if (hasFailed || order < this.#storedOrder) return
    for (const [index, page] of pages) {
      if (page === undefined) this.#stored.delete(index)
      else this.#stored.set(index, page)
    }
    this.#storedOrder = order
    this.#storedBytes = sizeBytes
  }

  /** Forgets the cache. Each sector that was not synced is lost with the probability `lossRatio`, and so is a new size. */
  cutPower(random: SeededRandom, lossRatio: number): void {
    const cached = this.#cached
    this.#cached = new Map(this.#stored)
    this.#exclusive.clear()
    const sizeBytes = random.chance(lossRatio) ? this.#storedBytes : this.sizeBytes
    for (const index of this.#dirty) {
      const page = cached.get(index)
      if (page === undefined && sizeBytes !== this.sizeBytes) continue
      for (let at = 0; at < PAGE_BYTES; at += SECTOR_BYTES)
        if (!random.chance(lossRatio)) (page ?? ZEROS).copy(this.#change(index), at, at, at + SECTOR_BYTES)
    }
    this.truncate(sizeBytes)
    this.endFlush(this.beginFlush())
  }

  /** Flips a bit on the disk, in a page that holds data and has left the cache. @returns its byte, or undefined if there is no such page */
  rot(random: SeededRandom): number | undefined {
    const clean = [...this.#stored].filter(([index, page]) => page !== ZEROS && !this.#dirty.has(index))
    const [index, page] = random.pick(clean) ?? []
    if (index === undefined || page === undefined) return undefined
    const at = random.below(page.findLastIndex((byte) => byte !== 0) + 1)
    const rotten = Buffer.from(page)
    rotten.writeUInt8(page.readUInt8(at) ^ (1 << random.below(8)), at)
    this.#stored.set(index, rotten)
    this.#cached.set(index, rotten)
    return index * PAGE_BYTES + at
  }

  #change(index: number): Buffer {
    const page = this.#cached.get(index) ?? ZEROS
    if (this.#exclusive.has(index)) return page
    const copy = newPage()
    copy.set(page)
    this.#exclusive.add(index)
    this.#cached.set(index, copy)
    return copy
  }
}
