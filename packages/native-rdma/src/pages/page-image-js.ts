import { DIGEST_BYTES, type PageHash } from '../hash/hash-contract.js'
import type { PageImage, PageRegion } from './page-image-types.js'
import { PageIndex } from './page-index.js'
import { countOf, endNumberOf, lastBefore } from './page-numbers.js'
import { RegionImage } from './region-image.js'

/** The number of kept images that share each segment. */
export type SegmentKeeps = Map<Uint8Array, number>

/** Pages of one length. Their numbers begin at `firstPage`. */
interface Stretch {
  readonly firstPage: number
  readonly memory: RegionImage
}

/** The JavaScript counterpart of PageImage in native/pages/page_image.cc. */
export class JsPageImage implements PageImage {
  readonly regions: readonly PageRegion[]
  readonly memories: readonly RegionImage[]
  readonly endNumber: number
  /** This image's regions, followed by those of the other images that it searches. */
  #stretches: readonly Stretch[]
  readonly #index: PageIndex
  /** The index of the other images that this one searches. Its entries do not become stale, and it is dropped when this image is kept. */
  #othersIndex: PageIndex
  readonly #hash: PageHash
  readonly #keeps: SegmentKeeps
  #keptOverheadBytes = 0

  private constructor(
    regions: readonly PageRegion[],
    memories: readonly RegionImage[],
    index: PageIndex,
    { hash, keeps }: { readonly hash: PageHash; readonly keeps: SegmentKeeps },
    others: readonly JsPageImage[] = [],
  ) {
    this.regions = regions
    this.memories = memories
    this.endNumber = endNumberOf(regions, others)
    this.#index = index
    this.#hash = hash
    this.#keeps = keeps
    const own = memories.map((memory, region) => ({ firstPage: regions[region]?.firstPage ?? 0, memory }))
    this.#othersIndex = new PageIndex(this.endNumber)
    const seen: Stretch[] = []
    let end = endNumberOf(regions, [])
    for (const other of others) {
      this.#othersIndex.insertAll(other.#index, end)
      for (const memory of other.memories) {
        // The copy does not see what is written to the other image later.
        seen.push({ firstPage: end, memory: new RegionImage(memory.pageBytes, memory.maxPages, memory) })
        end += memory.maxPages
      }
    }
    this.#stretches = [...own, ...seen]
  }

  static empty(regions: readonly PageRegion[], hash: PageHash, keeps: SegmentKeeps): JsPageImage {
    const memories = regions.map(({ pageBytes, maxPages }) => new RegionImage(pageBytes, maxPages))
    return new JsPageImage(regions, memories, new PageIndex(countOf(regions)), { hash, keeps })
  }

  endPage(region: number): number {
    return this.memories[region]?.endPage ?? 0
  }

  fork(regions: readonly PageRegion[], others: readonly PageImage[] = []): JsPageImage {
    const memories = regions.map(({ pageBytes, maxPages }, region) => new RegionImage(pageBytes, maxPages, this.memories[region]))
    const seen = others.map((other) => ownImage(other))
    const index = this.#index.fork(countOf(regions))
    return new JsPageImage(regions, memories, index, { hash: this.#hash, keeps: this.#keeps }, seen)
  }

  async countKnown(pages: Uint8Array, pageBytes: number): Promise<number> {
    const bytes = Buffer.from(pages.buffer, pages.byteOffset, pages.length)
    const zeros = Buffer.alloc(pageBytes)
    const hashes = bufferOf(this.#hash.hashPages(pages, pageBytes))
    let known = 0
    for (let at = 0, hashAt = 0; at < pages.length; at += pageBytes, hashAt += DIGEST_BYTES) {
      if (bytes.compare(zeros, 0, pageBytes, at, at + pageBytes) === 0) continue
      if (this.findEqual(hashes, hashAt, bytes, at, pageBytes) !== undefined) known += 1
    }
    return known
  }

  keep(): number {
    this.#stretches = this.#stretches.slice(0, this.regions.length)
    this.#othersIndex = new PageIndex(0)
    this.#keptOverheadBytes = this.#overheadBytes
    return this.#keptOverheadBytes + this.#count(1)
  }

  unkeep(): number {
    return this.#keptOverheadBytes + this.#count(-1)
  }

  get lengthBytes(): number {
    return this.memories.reduce((sum, memory) => sum + memory.segmentsBytes, this.#overheadBytes)
  }

  close(): void {
    // There is nothing to free, since the garbage collector manages this memory.
  }

  /** Finds a page that holds exactly these bytes, whose XXH3-128 is given, and returns its number among the pages of all regions. */
  findEqual(hashes: Buffer, hashOffset: number, bytes: Buffer, offset: number, pageBytes: number): number | undefined {
    const tag = hashes.readUInt32BE(hashOffset)
    return (
      this.#equal(this.#index.find(tag), bytes, offset, pageBytes) ?? this.#equal(this.#othersIndex.find(tag), bytes, offset, pageBytes)
    )
  }

  /** Finds a page by its number among the pages of all regions. The result is undefined if there is no such page of this length. */
  locate(number: number, pageBytes: number): { readonly memory: RegionImage; readonly page: number } | undefined {
    const stretch = this.#stretches[lastBefore(this.#stretches, number)]
    if (stretch === undefined) return undefined
    const { memory, firstPage } = stretch
    return number < firstPage + memory.maxPages && memory.pageBytes === pageBytes ? { memory, page: number - firstPage } : undefined
  }

  /** Copies a page into `target`, which must hold zeros there. */
  read(number: number, pageBytes: number, target: Buffer, offset: number): void {
    const place = this.locate(number, pageBytes)
    place?.memory.read(place.page, target, offset)
  }

  /** Stores one page, whose XXH3-128 is given. */
  write(region: number, page: number, bytes: Buffer, offset: number, hashes: Buffer, hashOffset: number): void {
    const shape = this.regions[region]
    if (shape === undefined) return
    this.memories[region]?.write(page, bytes, offset)
    const pages = this.memories.reduce((sum, { endPage }) => sum + endPage, 0)
    this.#index.insert(hashes.readUInt32BE(hashOffset), shape.firstPage + page, pages)
  }

  #equal(number: number | undefined, bytes: Buffer, offset: number, pageBytes: number): number | undefined {
    const place = number === undefined ? undefined : this.locate(number, pageBytes)
    // XXH3 is not collision-resistant, and entries may be stale: the bytes decide.
    return place?.memory.equals(place.page, bytes, offset) === true ? number : undefined
  }

  get #overheadBytes(): number {
    return this.memories.reduce((sum, memory) => sum + memory.heldMapBytes, this.#index.lengthBytes)
  }

  #count(change: 1 | -1): number {
    let bytes = 0
    for (const memory of this.memories) {
      for (const segment of memory.segments().values()) {
        const before = this.#keeps.get(segment) ?? 0
        const after = before + change
        if (after === 0) this.#keeps.delete(segment)
        else this.#keeps.set(segment, after)
        if (before === 0 || after === 0) bytes += segment.length
      }
    }
    return bytes
  }
}

/** Returns an image as the one that it is here. @throws TypeError for an image of the addon. */
export function ownImage(image: PageImage): JsPageImage {
  if (image instanceof JsPageImage) return image
  throw new TypeError('the image must be one that the same PageImages made')
}

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
