import { TAGS_PER_PAGE, type tagPages } from '@dwcp/native-rdma/internal/codec'

/** The most pages that are examined. If a sample has more, its first ones are. */
const SAMPLE_PAGES = 16
const MIN_SAMPLE_PAGES = 3
/** One page in this many is examined. */
const SAMPLE_PART = 32
const SAMPLED_PAGE_BYTES = 4096
/** Examining one page takes about this long, including the copies for it. */
const SAMPLE_PAGE_MS = 0.004
/** A sample takes at most one part in this many of the whole time. On links of 1.25 GB/s this cost 0.05 %, and a tenth would cost 1 %. */
const SAMPLE_TIME_PART = 30
/** How many successive bytes of each page are examined. Their offset differs from page to page. */
const RUN_BYTES = 512
const RUN_UNITS = RUN_BYTES / 4
/** The step between the offsets of two pages. It has no common factor with their number, so that all offsets are used. */
const RUN_STRIDE = 3
const TABLE_SHIFT = 20
const TABLE_SLOTS = 2 ** (32 - TABLE_SHIFT)
const HASH_FACTOR = 2654435761
/** This is added to a share before its logarithm is taken, because a sample cannot tell smaller shares apart. */
const MIN_SHARE = 1 / 128

/** Returns how many pages to examine. It is 0 if that would take too long compared with sending the pages, as on very fast links. */
export function pagesWorthSampling(payloadBytes: number, roughMs: number): number {
  const wanted = Math.floor(payloadBytes / SAMPLED_PAGE_BYTES / SAMPLE_PART)
  const pages = Math.max(MIN_SAMPLE_PAGES, Math.min(SAMPLE_PAGES, wanted))
  return pages * SAMPLE_PAGE_MS * SAMPLE_TIME_PART <= roughMs ? pages : 0
}

/**
 * The features that {@link PageSampler.of} returns, in order. A model is trained on exactly these. Features that compare pages with old
 * content are computed only from pages that have any.
 *
 * @public
 */
export const PAGE_FEATURES = [
  'payload, log2 KiB',
  'entropy, bits a byte',
  'entropy of changed words, bits a byte',
  'units seen before, at multiples of 4',
  'units seen before, between',
  'zero units',
  'upper halves like the one before',
  'words to send, log2 of their share',
  'whole pages among them',
  'tags not in the old page, log2 of their share',
  'pages with old content',
] as const

/** The index in {@link PAGE_FEATURES} of the share of pages that the other side has an older version of. @public */
export const OLD_PAGES_FEATURE: number = PAGE_FEATURES.indexOf('pages with old content')

/** Some of the changed pages, taken at even distances, with their old content. @public */
export interface PagesSample {
  /** The content of the pages, one after the other. */
  readonly pages: Uint8Array
  /** The content that the other side has of each page, or zeros. It is as long as `pages`. */
  readonly old: Uint8Array
  readonly pageBytes: number
  /** The length of all changed pages. */
  readonly payloadBytes: number
}

/** Computes features from a few thousand bytes of what may be megabytes. Each encoder has one, so that its tables are used again. */
export class PageSampler {
  readonly #tagPages: typeof tagPages
  readonly #now = new Uint8Array(SAMPLE_PAGES * RUN_BYTES + 4)
  readonly #old = new Uint8Array(SAMPLE_PAGES * RUN_BYTES)
  readonly #nowUnits = new Uint32Array(this.#now.buffer)
  readonly #oldUnits = new Uint32Array(this.#old.buffer)
  readonly #view = new DataView(this.#now.buffer)
  readonly #seen = new Uint32Array(TABLE_SLOTS)
  readonly #counts = new Uint32Array(256)
  readonly #changedCounts = new Uint32Array(256)

  constructor(tags: typeof tagPages) {
    this.#tagPages = tags
  }

  /** @returns one number for each of {@link PAGE_FEATURES}. */
  of(sample: PagesSample): Float64Array {
    const { runs, held } = this.#gather(sample)
    const { units, zeros, aligned, between, uppers } = this.#countRepeats(runs)
    const { content, whole } = held > 0 ? this.#measureChanges(runs) : { content: 1, whole: 1 }
    return Float64Array.of(
      Math.log2(Math.max(1, sample.payloadBytes / 1024)),
      entropyOf(this.#counts),
      entropyOf(held > 0 ? this.#changedCounts : this.#counts),
      share(aligned, units - zeros),
      share(between, units - zeros),
      share(zeros, units),
      share(uppers, units / 2),
      Math.log2(content + MIN_SHARE),
      whole,
      Math.log2((held > 0 ? this.#newPieceShare(sample) : 1) + MIN_SHARE),
      share(held, runs),
    )
  }

  #gather({ pages, old, pageBytes }: PagesSample): { readonly runs: number; readonly held: number } {
    const runs = Math.min(SAMPLE_PAGES, Math.floor(pages.length / Math.max(pageBytes, RUN_BYTES)))
    const places = Math.max(1, Math.floor(pageBytes / RUN_BYTES))
    let held = 0
    for (let run = 0; run < runs; run += 1) {
      const from = run * Math.max(pageBytes, RUN_BYTES) + ((run * RUN_STRIDE) % places) * RUN_BYTES
      this.#now.set(pages.subarray(from, from + RUN_BYTES), run * RUN_BYTES)
      this.#old.set(old.subarray(from, from + RUN_BYTES), run * RUN_BYTES)
      if (this.#hasOld(run)) held += 1
    }
    this.#nowUnits[runs * RUN_UNITS] = 0
    return { runs, held }
  }

  #hasOld(run: number): boolean {
    return this.#oldUnits.subarray(run * RUN_UNITS, (run + 1) * RUN_UNITS).some((unit) => unit !== 0)
  }

  #countRepeats(runs: number): Readonly<Record<'units' | 'zeros' | 'aligned' | 'between' | 'uppers', number>> {
    const units = runs * RUN_UNITS
    const now = this.#nowUnits
    const seen = this.#seen.fill(0)
    const counts = this.#counts.fill(0)
    let zeros = 0
    let aligned = 0
    let between = 0
    let uppers = 0
    for (let at = 0; at < units; at += 1) {
      const unit = now[at] ?? 0
      countBytes(counts, unit)
      if ((at & 1) === 1 && at > 1 && unit === now[at - 2]) uppers += 1
      if (unit === 0) {
        zeros += 1
        continue
      }
      const slot = Math.imul(unit, HASH_FACTOR) >>> TABLE_SHIFT
      if (seen[slot] === unit) aligned += 1
      seen[slot] = unit
      // Text repeats at any distance, so this also looks up the bytes at one of the three offsets between two units, in turn.
      const crooked = this.#view.getUint32(at * 4 + 1 + (at % 3), true)
      if (seen[Math.imul(crooked, HASH_FACTOR) >>> TABLE_SHIFT] === crooked) between += 1
    }
    return { units, zeros, aligned, between, uppers }
  }

  /** Returns the share of words that a page delta would contain, and the share of these that belong to pages it would contain whole. */
  #measureChanges(runs: number): { readonly content: number; readonly whole: number } {
    const now = this.#nowUnits
    const old = this.#oldUnits
    const counts = this.#changedCounts.fill(0)
    let listed = 0
    let whole = 0
    let held = 0
    for (let run = 0; run < runs; run += 1) {
      if (!this.#hasOld(run)) continue
      held += 1
      let changed = 0
      for (let at = run * RUN_UNITS; at < (run + 1) * RUN_UNITS; at += 2) {
        if (now[at] === old[at] && now[at + 1] === old[at + 1]) continue
        changed += 1
        countBytes(counts, now[at] ?? 0)
        countBytes(counts, now[at + 1] ?? 0)
      }
      if (changed * 4 > RUN_UNITS) whole += RUN_UNITS / 2
      else listed += changed
    }
    return { content: share(listed + whole, (held * RUN_UNITS) / 2), whole: share(whole, listed + whole) }
  }

  /** Returns the share of tagged pieces that are not in the page's own old content, so that they may have come from another page. */
  #newPieceShare({ pages, old, pageBytes }: PagesSample): number {
    const bytes = Math.min(pages.length, SAMPLE_PAGES * pageBytes)
    const now = this.#tagPages(pages.subarray(0, bytes), pageBytes)
    const before = this.#tagPages(old.subarray(0, bytes), pageBytes)
    let tags = 0
    let fresh = 0
    for (let first = 0; first < now.length; first += TAGS_PER_PAGE) {
      const known = before.subarray(first, first + TAGS_PER_PAGE)
      if (!this.#hasOld(first / TAGS_PER_PAGE)) continue
      for (let at = first; at < first + TAGS_PER_PAGE && now[at] !== 0; at += 1) {
        tags += 1
        if (!known.includes(now[at] ?? 0)) fresh += 1
      }
    }
    return share(fresh, tags)
  }
}

/** Counts the first and the third byte of a unit. Half of the bytes tell as much as all. */
function countBytes(counts: Uint32Array, unit: number): void {
  counts[unit & 0xff] = (counts[unit & 0xff] ?? 0) + 1
  counts[(unit >>> 16) & 0xff] = (counts[(unit >>> 16) & 0xff] ?? 0) + 1
}

function share(part: number, whole: number): number {
  return whole > 0 ? part / whole : 0
}

function entropyOf(counts: Uint32Array): number {
  const total = counts.reduce((sum, times) => sum + times, 0)
  let bits = 0
  for (const times of counts) if (times > 0) bits -= (times / total) * Math.log2(times / total)
  return bits
}
