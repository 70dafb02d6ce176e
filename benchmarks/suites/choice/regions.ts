import { type PagesSample, pagesWorthSampling } from '@dwcp/hde/internal/choice'
import { PAGE_KIND_CODES, scanPages, TAGS_PER_PAGE, tagPages } from '@dwcp/native-rdma/internal/codec'

export const PAGE_BYTES = 4096

/** The changed pages of one batch, which an encoder packs together, and the receiver's content that helps it. */
export interface Region {
  /** The source of the data. A model is judged by groups that it was not trained on. */
  readonly group: string
  readonly pages: Uint8Array
  /**
   * The old content of the same pages in the same order (zeros where there is none), followed by other pages that help. It is empty if the
   * receiver has nothing that helps.
   */
  readonly old: Uint8Array
}

export interface RegionOptions {
  readonly group: string
  /** The most pages of a region. Batches use these sizes in turn. */
  readonly sizes: readonly number[]
  /** The most regions to return. They are taken at even distances. */
  readonly most: number
}

/**
 * Returns regions of the pages that changed from `before` to `after`, or of a first copy of `after`. Zero pages are left out, as encoders
 * do.
 */
export function regionsOf(after: Uint8Array, before: Uint8Array | undefined, { group, sizes, most }: RegionOptions): readonly Region[] {
  const lengthBytes = Math.floor(after.length / PAGE_BYTES) * PAGE_BYTES
  const now = after.subarray(0, lengthBytes)
  const old = new Uint8Array(lengthBytes)
  if (before !== undefined) old.set(before.subarray(0, Math.min(before.length, lengthBytes)))
  const kinds = scanPages(now, old, PAGE_BYTES)
  const changed = [...kinds.keys()].filter((page) => kinds[page] === PAGE_KIND_CODES.words)
  const places = placesOf(before === undefined ? now : old)
  const batches = [...inBatches(changed, sizes)]
  const step = Math.max(1, batches.length / most)
  return Array.from({ length: Math.min(most, batches.length) }, (_, index) => {
    const pages = batches[Math.floor(index * step)] ?? []
    const sources = sourcesOf(pages, now, old, places)
    if (before !== undefined) return { group, pages: gathered(now, pages), old: gathered(old, [...pages, ...sources]) }
    // In a first copy the receiver has only the pages that were sent earlier.
    const [first = 0] = pages
    const sent = sources.filter((page) => page < first)
    const known = Buffer.concat([new Uint8Array(pages.length * PAGE_BYTES), gathered(now, sent)])
    return { group, pages: gathered(now, pages), old: sent.length === 0 ? new Uint8Array() : known }
  })
}

/** Returns the pages that an encoder samples before it chooses a method. */
export function sampleOf({ pages, old }: Region): PagesSample {
  const count = pages.length / PAGE_BYTES
  const taken = Math.min(count, pagesWorthSampling(pages.length, Number.POSITIVE_INFINITY))
  const chosen = Array.from({ length: taken }, (_, index) => Math.floor((index * (count - 1)) / Math.max(1, taken - 1)))
  const before = old.length > 0 ? gathered(old, chosen) : new Uint8Array(taken * PAGE_BYTES)
  return { pages: gathered(pages, chosen), old: before, pageBytes: PAGE_BYTES, payloadBytes: pages.length }
}

function* inBatches(pages: readonly number[], sizes: readonly number[]): Generator<readonly number[]> {
  let at = 0
  let turn = 0
  while (at < pages.length) {
    const count = sizes[turn % sizes.length] ?? 1
    yield pages.slice(at, at + count)
    at += count
    turn += 1
  }
}

/** Maps each tag to the first page that has it. */
function placesOf(memory: Uint8Array): Map<number, number> {
  const places = new Map<number, number>()
  for (const [at, tag] of tagPages(memory, PAGE_BYTES).entries())
    if (tag !== 0 && !places.has(tag)) places.set(tag, Math.floor(at / TAGS_PER_PAGE))
  return places
}

/** Finds the pages that hold parts of the mostly new pages, in the same way as packages/hde. */
function sourcesOf(pages: readonly number[], now: Uint8Array, old: Uint8Array, places: ReadonlyMap<number, number>): readonly number[] {
  const own = new Set(pages)
  const sources = new Set<number>()
  const tags = tagPages(gathered(now, pages), PAGE_BYTES)
  const oldTags = tagPages(gathered(old, pages), PAGE_BYTES)
  for (const index of pages.keys()) {
    const of = (all: Uint32Array): Uint32Array =>
      all.subarray(index * TAGS_PER_PAGE, (index + 1) * TAGS_PER_PAGE).filter((tag) => tag !== 0)
    const before = of(oldTags)
    const fresh = of(tags).filter((tag) => !before.includes(tag))
    if (fresh.length * 2 <= of(tags).length) continue
    for (const tag of fresh) {
      const source = places.get(tag)
      if (source !== undefined && !own.has(source)) sources.add(source)
    }
  }
  return [...sources].slice(0, pages.length).toSorted((a, b) => a - b)
}

function gathered(memory: Uint8Array, pages: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(pages.length * PAGE_BYTES)
  for (const [index, page] of pages.entries()) bytes.set(memory.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES), index * PAGE_BYTES)
  return bytes
}
