import type { Backend } from '../addon/addon.js'

/** A region of a memory. The pages of all regions are numbered consecutively. @public */
export interface PageRegion {
  /** The length of a page: a power of two from 64 to 2 MiB. */
  readonly pageBytes: number
  /** The number of pages that the region can have. All regions together can have fewer than 2^32 - 1. */
  readonly maxPages: number
  /** The number of the region's first page among the pages of all regions. */
  readonly firstPage: number
}

/**
 * The content of a memory that another side already has. Forks share pages until one of them changes a page, so a baseline never changes.
 * Zero pages and pages that were never written take no memory. Only one call may run at a time on an image, but forks are independent of
 * each other. @public
 */
export interface PageImage {
  readonly regions: readonly PageRegion[]
  /** The number after that of the last page in a region that was ever written. */
  endPage(region: number): number
  /** Page numbers end before this one. The pages of `regions` come first, followed by those of the other images that this one searches. */
  readonly endNumber: number
  /**
   * Makes a copy with these regions. They must begin with the present ones, with the same `pageBytes` and `firstPage`.
   *
   * @param others - Images that are searched for equal pages too, with the content that they have now. Their pages are numbered after those
   * of the regions.
   */
  fork(regions: readonly PageRegion[], others?: readonly PageImage[]): PageImage
  /** Counts how many of these pages the image has at any address, zero pages excluded. Do not change `pages` until the promise settles. */
  countKnown(pages: Uint8Array, pageBytes: number): Promise<number>
  /**
   * Marks the image as kept, and stops searching the other images. @returns how many more bytes the kept images of this process take now.
   * What several of them share counts once.
   */
  keep(): number
  /** Reverses `keep`. @returns how many fewer bytes the kept images take now. */
  unkeep(): number
  /** The bytes that the image would take if it shared nothing. */
  readonly lengthBytes: number
  /**
   * Frees at once the memory that no fork shares, instead of waiting for the garbage collector. The image is unusable afterwards, but a
   * running call still succeeds.
   */
  close(): void
}

/** Pages of a memory, in ascending order and after all pages that the batch was given before. @public */
export interface OwnedPages {
  readonly region: number
  readonly pageBytes: number
  readonly pages: Uint32Array
  /**
   * The content of the pages, one after the other, which is read until the promise settles. If a page changes meanwhile, either version is
   * used.
   */
  readonly bytes: Uint8Array
}

/** How {@link PageBatch.take} may describe pages. @public */
export interface TakeOptions {
  /** Whether zero pages are recognised. */
  readonly zeros: boolean
  /** Whether equal pages are searched for at other addresses. */
  readonly duplicates: boolean
  /** Whether changed pages may be encoded as a difference from their old content. */
  readonly delta: boolean
  /** The call stops when the batch has this many changed pages, including those of earlier calls. */
  readonly changedPages: number
}

/** The result of {@link PageBatch.take}. @public */
export interface TakenPages {
  /** The number of pages that were taken, from the first on. */
  readonly taken: number
  /** The number of changed pages among them. */
  readonly changed: number
  /** The number of pages in the image that content seems to have moved out of, for all pages of the batch so far. */
  readonly sources: number
  /** For each duplicate, the number of the equal page in the image. */
  readonly references: Uint32Array
  /** The XXH3-128 of each page that was taken. */
  readonly hashes: Uint8Array
  /** The outcome of each page that was taken, numbered as in docs/internals/wire/hde.md. */
  readonly outcomes: Uint8Array
}

/** A sample of the changed pages. @public */
export interface SampledPages {
  /** The pages, one after the other. */
  readonly pages: Uint8Array
  /** The old content of each page; zeros if the image has none, or if deltas are switched off. */
  readonly old: Uint8Array
}

/** Options of {@link PageBatch.pack}. @public */
export interface PackOptions {
  /** The method, numbered as in docs/internals/wire/hde.md: 0 raw, 1 LZ4, 2 zstd, 3 page delta. */
  readonly method: number
  /** The level of zstd. */
  readonly level: number
  /** The free space in front of the payload, where the caller can write a head. */
  readonly spareBytes: number
}

/** The result of {@link PageBatch.pack}. @public */
export interface PackedPages {
  /** The requested method, or raw if packing saves nothing. */
  readonly method: number
  /** The ascending numbers of further pages in the image that the page delta refers to. */
  readonly sources: Uint32Array
  /** The buffer with the payload. `spareBytes` and ten bytes for each source are free before it, and 16 bytes after it. */
  readonly bytes: Uint8Array
  readonly payloadOffset: number
  readonly payloadBytes: number
}

/**
 * The pages of one frame, compared with the content that the other side has. The image is updated only by `pack`, so references point to
 * the image as it was before the frame. Only one call may run at a time. @public
 */
export interface PageBatch {
  /** Adds pages to the batch. It may reject with `ERR_NATIVE_OUT_OF_MEMORY`; after a failure only `close` may be called. */
  take(pages: OwnedPages, options: TakeOptions): Promise<TakenPages>
  /** Gives evenly spaced samples of the changed pages. It runs on the calling thread. */
  sample(mostPages: number): SampledPages
  /** Packs the changed pages, and empties the batch. Errors are those of `take`. */
  pack(options: PackOptions): Promise<PackedPages>
  /** Aborts a running call and frees the pages. */
  close(): void
}

/**
 * A received frame of pages with its decoded head. All numbers are those of docs/internals/wire/hde.md. The caller has checked that the
 * pages are ascending and within the region, and that there are as many references and sources as the frame says. @public
 */
export interface PageFrame {
  readonly region: number
  readonly pageBytes: number
  readonly pages: Uint32Array
  readonly outcomes: Uint8Array
  readonly references: Uint32Array
  readonly sources: Uint32Array
  readonly method: number
  /** Do not change the payload until the promise settles. */
  readonly payload: Uint8Array
  /** All bytes of the frame before the payload. */
  readonly head: Uint8Array
  /**
   * The expected XXH3-128 of `head` followed by the 16-byte XXH3-128 of each page; undefined if the caller verifies the pages in another
   * way.
   */
  readonly check: Uint8Array | undefined
}

/**
 * Decodes frames into pages and updates the image. Only one call may run at a time. It keeps its working memory, about three times the
 * length of a frame's pages, for the next frame. @public
 */
export interface PageReader {
  /**
   * Gives the pages of a frame, one after the other, in a buffer that belongs to the caller. If `memory` is given, each page is written
   * there at its address instead, and the result is empty. If it is a lent memory, which needs the addon, the result is the XXH3-128 of
   * each page. Neither the memory nor the image is changed before the check has succeeded. Do not change `memory` until the promise
   * settles.
   *
   * @throws `ERR_NATIVE_CORRUPT` for a payload that cannot be decoded, a reference to a page that was never written, or a failed check;
   * `ERR_NATIVE_OUT_OF_MEMORY`; `RangeError` for a memory that ends before the last page. It allocates at most five times the length of the
   * listed pages.
   */
  read(frame: PageFrame, memory?: Uint8Array | LentMemory): Promise<Uint8Array>
  /** Aborts a running call and frees the working memory. The image stays. */
  close(): void
}

/** Creates page images, and the batches and readers that encode and decode frames against them. @public */
export interface PageImages {
  readonly backend: Backend
  create(regions: readonly PageRegion[]): PageImage
  /** Without an image every page is zero or full. */
  batch(image: PageImage | undefined): PageBatch
  /** Without an image no page is unchanged, a duplicate or a delta. */
  reader(image: PageImage | undefined): PageReader
}

/**
 * A memory that its thread lends to native jobs of every thread in this process. Jobs find it by its number. The object is plain data and
 * may be posted to other threads. @public
 */
export interface LentMemory {
  readonly lent: number
  readonly lengthBytes: number
}
