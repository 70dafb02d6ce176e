import { isUint8Array } from 'node:util/types'
import type { Addon, Backend, NativeHandle } from '../addon/addon.js'
import { checkBorrowable, checkInteger } from '../addon/check-arguments.js'
import { closed } from '../addon/errors.js'
import { runJob, withAddonError } from '../addon/native-job.js'
import { DIGEST_BYTES } from '../hash/hash-contract.js'
import { checkPageBytes, checkPageNumbers, checkPages, checkRegions } from './page-arguments.js'
import { PACK_METHODS, requireRoom } from './page-frame.js'
import type {
  LentMemory,
  OwnedPages,
  PackedPages,
  PackOptions,
  PageBatch,
  PageFrame,
  PageImage,
  PageImages,
  PageReader,
  PageRegion,
  SampledPages,
  TakenPages,
  TakeOptions,
} from './page-image-types.js'
import { endNumberOf } from './page-numbers.js'

const NO_BYTES = new Uint8Array()
const WORD_BYTES = 4
/** The lengths of the result's head, as in native/pages/page_batch.h. */
const TAKEN_WORDS = 4
const PACKED_WORDS = 3
const SOURCE_SPARE_BYTES = 10

export function createNativeImages(addon: Addon, backend: Backend): PageImages {
  return {
    backend,
    create: (regions) => new NativePageImage(addon, regions, addon.imageCreate(shapesOf(regions)), []),
    batch: (image) => new NativePageBatch(addon, image === undefined ? undefined : ownImage(image)),
    reader: (image) => new NativePageReader(addon, image === undefined ? undefined : ownImage(image)),
  }
}

class NativePageImage implements PageImage {
  readonly regions: readonly PageRegion[]
  readonly endNumber: number
  readonly #addon: Addon
  readonly #endPages: number[]
  #held: NativeHandle<'image'> | undefined

  constructor(
    addon: Addon,
    regions: readonly PageRegion[],
    held: NativeHandle<'image'>,
    endPages: readonly number[],
    others: readonly PageImage[] = [],
  ) {
    this.#addon = addon
    this.regions = regions
    this.endNumber = endNumberOf(regions, others)
    this.#held = held
    this.#endPages = [...endPages]
  }

  get held(): NativeHandle<'image'> {
    if (this.#held === undefined) throw closed('an image of a memory')
    return this.#held
  }

  endPage(region: number): number {
    return this.#endPages[region] ?? 0
  }

  fork(regions: readonly PageRegion[], others: readonly PageImage[] = []): PageImage {
    const held = this.#addon.imageFork(
      this.held,
      shapesOf(regions, this.regions),
      others.map((other) => ownImage(other).held),
    )
    return new NativePageImage(this.#addon, regions, held, this.#endPages, others)
  }

  async countKnown(pages: Uint8Array, pageBytes: number): Promise<number> {
    checkBorrowable({ pages })
    checkPageBytes(pageBytes)
    const known = await withAddonError('a count of pages', pages.length, this.#addon.imageCountKnown(pages, this.held, pageBytes))
    return new DataView(known.buffer, known.byteOffset).getUint32(0, true)
  }

  keep(): number {
    return this.#addon.imageKeep(this.held)
  }

  unkeep(): number {
    return this.#addon.imageUnkeep(this.held)
  }

  get lengthBytes(): number {
    return this.#addon.imageLength(this.held)
  }

  close(): void {
    if (this.#held !== undefined) this.#addon.imageClose(this.#held)
    this.#held = undefined
  }

  grow(region: number, pages: Uint32Array): void {
    const end = (pages.at(-1) ?? -1) + 1
    this.#endPages[region] = Math.max(this.endPage(region), end)
  }
}

class NativePageBatch implements PageBatch {
  readonly #addon: Addon
  readonly #image: NativePageImage | undefined
  readonly #held: NativeHandle<'batch'>
  readonly #closing = new AbortController()
  #pageBytes = 1

  constructor(addon: Addon, image: NativePageImage | undefined) {
    this.#addon = addon
    this.#image = image
    this.#held = addon.batchCreate(image?.held)
  }

  async take({ region, pageBytes, pages, bytes }: OwnedPages, options: TakeOptions): Promise<TakenPages> {
    checkPages({ region, pageBytes, pages }, this.#image?.regions)
    checkBorrowable({ bytes })
    if (bytes.length < pages.length * pageBytes) throw new RangeError(`bytes must hold ${pages.length} pages of ${pageBytes} bytes`)
    this.#pageBytes = pageBytes
    const numbers = new Uint8Array(pages.buffer, pages.byteOffset, pages.byteLength)
    const { zeros, duplicates, delta, changedPages } = options
    const found = await runJob('pages of a memory', bytes.length, this.#closing.signal, (stop) =>
      this.#addon.batchTake(bytes, numbers, this.#held, region, pageBytes, zeros, duplicates, delta, changedPages, stop),
    )
    const [taken = 0, changed = 0, sources = 0, references = 0] = new Uint32Array(found.buffer, found.byteOffset, TAKEN_WORDS)
    const words = new Uint32Array(found.buffer, found.byteOffset + TAKEN_WORDS * WORD_BYTES, references)
    const rest = found.subarray((TAKEN_WORDS + references) * WORD_BYTES)
    this.#image?.grow(region, pages.subarray(0, taken))
    const hashes = rest.subarray(0, taken * DIGEST_BYTES)
    const outcomes = rest.subarray(taken * DIGEST_BYTES)
    return { taken, changed, sources, references: words, hashes, outcomes }
  }

  sample(mostPages: number): SampledPages {
    this.#closing.signal.throwIfAborted()
    const lengthBytes = mostPages * this.#pageBytes
    const pages = new Uint8Array(lengthBytes)
    const old = new Uint8Array(lengthBytes)
    const end = this.#addon.batchSample(this.#held, pages, old, this.#pageBytes) * this.#pageBytes
    return { pages: pages.subarray(0, end), old: old.subarray(0, end) }
  }

  async pack({ method, level, spareBytes }: PackOptions): Promise<PackedPages> {
    checkInteger('method', method, 0, PACK_METHODS.pageDelta)
    checkInteger('spareBytes', spareBytes, 0, 2 ** 31)
    const bytes = await runJob('changed pages', Number.POSITIVE_INFINITY, this.#closing.signal, (stop) =>
      this.#addon.batchPack(this.#held, method, level, spareBytes, stop),
    )
    const [used = 0, payloadBytes = 0, count = 0] = new Uint32Array(bytes.buffer, bytes.byteOffset, PACKED_WORDS)
    const sources = new Uint32Array(bytes.buffer, bytes.byteOffset + PACKED_WORDS * WORD_BYTES, count)
    const payloadOffset = (PACKED_WORDS + count) * WORD_BYTES + spareBytes + count * SOURCE_SPARE_BYTES
    return { method: used, sources, bytes, payloadOffset, payloadBytes }
  }

  close(): void {
    this.#closing.abort(closed('a batch of pages'))
    this.#addon.batchClose(this.#held)
  }
}

class NativePageReader implements PageReader {
  readonly #addon: Addon
  readonly #image: NativePageImage | undefined
  readonly #held: NativeHandle<'reader'>
  readonly #closing = new AbortController()

  constructor(addon: Addon, image: NativePageImage | undefined) {
    this.#addon = addon
    this.#image = image
    this.#held = addon.readerCreate(image?.held)
  }

  async read(frame: PageFrame, memory?: Uint8Array | LentMemory): Promise<Uint8Array> {
    const { region, pageBytes, pages, outcomes, references, sources, method, payload, head, check } = frame
    checkPages(frame, this.#image?.regions)
    checkPageNumbers('references', references)
    checkPageNumbers('sources', sources)
    checkBorrowable({ outcomes, payload, head, check: check ?? NO_BYTES })
    if (outcomes.length !== pages.length) throw new RangeError('outcomes must have one entry for each page')
    requireRoom(memory, frame)
    const [target, lent] = isUint8Array(memory) ? [memory, 0] : [NO_BYTES, memory?.lent ?? 0]
    const shape = [region, pageBytes, pages, outcomes, references, sources, method, head, check ?? NO_BYTES, lent] as const
    const bytes = await runJob('a frame of pages', pages.length * pageBytes, this.#closing.signal, (stop) =>
      this.#addon.readerRead(payload, target, this.#held, ...shape, stop),
    )
    this.#image?.grow(region, pages)
    return isUint8Array(memory) ? NO_BYTES : bytes
  }

  close(): void {
    this.#closing.abort(closed('a reader of pages'))
    this.#addon.readerClose(this.#held)
  }
}

/** Throws for an image of the JavaScript implementation, which the addon cannot read. */
export function ownImage(image: Pick<PageImage, 'close'>): NativePageImage {
  if (image instanceof NativePageImage) return image
  throw new TypeError('the image must be one that the same PageImages made')
}

function shapesOf(regions: readonly PageRegion[], present?: readonly PageRegion[]): Float64Array {
  checkRegions(regions, present)
  return Float64Array.from(regions.flatMap(({ pageBytes, maxPages, firstPage }) => [pageBytes, maxPages, firstPage]))
}
