import { randomUUID } from 'node:crypto'
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PAGE_BYTES } from '@dwcp/base/moves'
import type { Hash } from '@dwcp/native-rdma/hash'
import { WASM_PAGE_BYTES } from '../module/module-check.js'
import { BLOCK_BYTES, type PageTracker, type ProgramMemory } from '../module/program-memory.js'

/** Where a file has the pages with which a memory begins. */
export interface ImageFile {
  readonly path: string
  readonly startBytes: number
  readonly memoryBytes: number
}

export interface PagingOptions {
  /** The folder of the scratch file. @defaultValue the system's folder for temporary files */
  readonly directory?: string | undefined
  /** Nobody may change a page of it, unless this memory has changed that page first. */
  readonly image?: ImageFile | undefined
  /** @defaultValue 16 MiB */
  readonly cacheBytes?: number | undefined
  /** With this, each page that is read from a file is verified. `onDamage` hears of an error before it is thrown. */
  readonly check?: { readonly hash: Pick<Hash, 'hashPages'>; onDamage(error: Error): void } | undefined
}

const CACHE_BYTES = 16 << 20
const HASH_BYTES = 16
/** Where a block is that the cache lacks. */
const PLACE = { zeros: 0, image: 1, scratch: 2 } as const

/**
 * A memory of which only the blocks that were used last are in RAM. The others are read from the image of its checkpoint or, if they have
 * changed since it was loaded, from a scratch file. That has no name and is never synced, since a recovery does not need it. While the
 * disk takes no block, they all stay in RAM. The end of the thread closes the files.
 */
export class PagedMemory implements ProgramMemory {
  lengthBytes: number = WASM_PAGE_BYTES
  maxBytes: number
  readonly #options: PagingOptions
  /** The block that was used last comes last. */
  readonly #cache = new Map<number, Buffer>()
  /** The cached blocks that no file has. */
  readonly #changed = new Set<number>()
  #places = new Uint8Array(0)
  /** The hashes of the pages in the files. They are undefined while a checkpoint is being loaded, since its reader verifies it. */
  #hashes: Buffer | undefined
  #written: Set<number> | undefined
  #image: number | undefined
  #scratch: number | undefined

  constructor(maxBytes: number, options: PagingOptions = {}) {
    const { image } = options
    this.maxBytes = maxBytes
    this.#options = options
    this.growTo(Math.max(WASM_PAGE_BYTES, image?.memoryBytes ?? 0))
    if (image === undefined) this.expect(new Uint8Array(0))
    else this.#image = openSync(image.path, 'r')
    this.#places.fill(PLACE.image, 0, (image?.memoryBytes ?? 0) / BLOCK_BYTES)
  }

  /** Takes the hashes of all pages, once the checkpoint is loaded. */
  expect(hashes: Uint8Array): void {
    this.#hashes = Buffer.concat([hashes], (this.#places.length * BLOCK_BYTES * HASH_BYTES) / PAGE_BYTES)
  }

  /** Gives a block to read. It must not be kept beyond the next change of that block. */
  block(index: number): Buffer {
    let block = this.#cache.get(index)
    if (block === undefined) {
      this.#makeRoom()
      block = Buffer.allocUnsafeSlow(BLOCK_BYTES)
      this.#readStored(index * BLOCK_BYTES, block)
    } else this.#cache.delete(index)
    this.#cache.set(index, block)
    return block
  }

  /** Gives a block to change, until the next one is asked for. */
  edit(index: number): Buffer {
    const block = this.block(index)
    this.#changed.add(index)
    this.#written?.add(index)
    return block
  }

  growTo(lengthBytes: number): void {
    if (lengthBytes > this.maxBytes) throw new RangeError(`its objects would take more than ${this.maxBytes} bytes`)
    this.lengthBytes = Math.max(this.lengthBytes, Math.ceil(lengthBytes / WASM_PAGE_BYTES) * WASM_PAGE_BYTES)
    if (this.#places.length * BLOCK_BYTES >= this.lengthBytes) return
    const places = new Uint8Array((2 * this.lengthBytes) / BLOCK_BYTES)
    places.set(this.#places)
    this.#places = places
    if (this.#hashes !== undefined) this.expect(this.#hashes)
  }

  write(pages: Uint32Array, bytes: Uint8Array): void {
    for (const [index, page] of pages.entries())
      this.edit(page >>> 1).set(bytes.subarray(index * PAGE_BYTES, (index + 1) * PAGE_BYTES), (page & 1) * PAGE_BYTES)
  }

  /** It leaves the cache as it is, and reads neighbours in a file at once. */
  read(pages: Uint32Array, into: ArrayBuffer): Uint8Array {
    const bytes = new Uint8Array(into, 0, pages.length * PAGE_BYTES)
    for (let first = 0, end = 1; first < pages.length; first = end++) {
      const page = pages[first] ?? 0
      const cached = this.#cache.get(page >>> 1)
      const follows = (next: number): boolean =>
        pages[end] === next && !this.#cache.has(next >>> 1) && this.#places[next >>> 1] === this.#places[page >>> 1]
      while (cached === undefined && follows(page + end - first)) end++
      const target = bytes.subarray(first * PAGE_BYTES, end * PAGE_BYTES)
      if (cached === undefined) this.#readStored(page * PAGE_BYTES, target)
      else cached.copy(target, 0, (page & 1) * PAGE_BYTES)
    }
    return bytes
  }

  track(): PageTracker {
    const written = new Set<number>()
    this.#written = written
    const collect = (): Uint32Array => {
      const blocks = Uint32Array.from(written).sort()
      written.clear()
      return new Uint32Array(2 * blocks.length).map((_, at) => 2 * (blocks[at >>> 1] ?? 0) + (at & 1))
    }
    return { collect, close: () => void (this.#written = undefined) }
  }

  #readStored(atBytes: number, into: Uint8Array): void {
    const place = this.#places[Math.floor(atBytes / BLOCK_BYTES)]
    const file = place === PLACE.image ? this.#image : place === PLACE.scratch ? this.#scratch : undefined
    if (file === undefined) return void into.fill(0)
    const startBytes = place === PLACE.image ? (this.#options.image?.startBytes ?? 0) : 0
    const { check } = this.#options
    const isWhole = readSync(file, into, 0, into.length, startBytes + atBytes) === into.length
    const found = check?.hash.hashPages(into, PAGE_BYTES)
    const from = (atBytes / PAGE_BYTES) * HASH_BYTES
    if (isWhole && (found === undefined || (this.#hashes?.subarray(from, from + found.length).equals(found) ?? true))) return
    const error = new Error('the file with its objects is damaged')
    check?.onDamage(error)
    throw error
  }

  #makeRoom(): void {
    for (const [index, block] of this.#cache) {
      if (this.#cache.size * BLOCK_BYTES < (this.#options.cacheBytes ?? CACHE_BYTES)) return
      if (this.#changed.has(index) && !this.#store(index, block)) return
      this.#cache.delete(index)
    }
  }

  #store(index: number, block: Buffer): boolean {
    try {
      this.#scratch ??= openScratch(this.#options.directory ?? tmpdir())
      if (writeSync(this.#scratch, block, 0, BLOCK_BYTES, index * BLOCK_BYTES) < BLOCK_BYTES) return false
    } catch {
      // A full disk stops the log too, and that reports it.
      return false
    }
    this.#places[index] = PLACE.scratch
    this.#hashes?.set(this.#options.check?.hash.hashPages(block, PAGE_BYTES) ?? [], ((index * BLOCK_BYTES) / PAGE_BYTES) * HASH_BYTES)
    return this.#changed.delete(index)
  }
}

function openScratch(directory: string): number {
  const path = join(directory, `${randomUUID()}.scratch`)
  const file = openSync(path, 'wx+', 0o600)
  try {
    unlinkSync(path)
    return file
  } catch (error) {
    closeSync(file)
    throw error
  }
}
