import { checkBytes } from '@dwcp/base'
import { addonWith, type Backend } from '../addon/addon.js'
import { checkBorrowable, checkInteger, checkOptions } from '../addon/check-arguments.js'
import { withAddonError } from '../addon/native-job.js'
import { ZSTD_LEVELS } from '../compression/codec-backend.js'
import { chosenCodecs } from '../compression/codec-choice.js'
import { applyPageDeltaJs } from './page-delta-apply.js'
import { encodePageDeltaJs } from './page-delta-encode.js'
import { isZeroPage, PAGE_KINDS, PAGE_STEP_BYTES, wordsOf } from './page-format.js'

/** Options of {@link encodePageDelta}. @public */
export interface PageDeltaEncodeOptions {
  /** The length of a page, a multiple of 64. */
  readonly pageBytes: number
  /**
   * The level of zstd, from -131072 (fastest) to 22 (smallest). Above 5 the time grows much faster than the size shrinks. 0 stores the
   * changed words and pages uncompressed, for links that are faster than every codec. @defaultValue 3
   */
  readonly level?: number
}

/** Options of {@link applyPageDelta}. @public */
export interface PageDeltaApplyOptions {
  /** The page length that the delta was made with. */
  readonly pageBytes: number
  /** The number of pages that the delta describes, from the first on. @defaultValue all */
  readonly count?: number
}

/** How a page has changed, as {@link applyPageDelta} and {@link scanPages} report it. @public */
export type PageKind = keyof typeof PAGE_KINDS

/** The number of each {@link PageKind}. @public */
export const PAGE_KIND_CODES: Readonly<Record<PageKind, number>> = PAGE_KINDS

/** The longest page that the format's lengths can express. */
const MAX_PAGE_BYTES = 2 ** 30

/** Which implementation serves page deltas on this host, and why. @public */
export function pageDeltaBackend(): Backend {
  return addonWith('pages').backend
}

/**
 * Encodes pages as their difference from their old content. Each page becomes one of four kinds: unchanged, zero, some changed words, or a
 * whole page, which is compressed with old pages as the prefix. It is one job on the libuv thread pool. Do not change either array until
 * the promise settles. Without the addon it runs on the calling thread.
 *
 * @param oldPages - The old content of each new page, in order. Further pages that the decoder has too may follow.
 * @throws `RangeError` for lengths that are not a multiple of the page length; `ERR_NATIVE_OUT_OF_MEMORY`.
 *
 * @example
 * ```ts
 * import { applyPageDelta, encodePageDelta } from '@dwcp/native-rdma/codec'
 * const memory = new Uint8Array(65_536).fill(7)
 * const next = Uint8Array.from(memory).fill(8, 100, 120)
 * const delta = await encodePageDelta(next, memory, { pageBytes: 4096 })
 * const kinds = await applyPageDelta(delta, memory, { pageBytes: 4096 })
 * console.log(delta.length, kinds[0], memory[100])
 * ```
 * @public
 */
export async function encodePageDelta(newPages: Uint8Array, oldPages: Uint8Array, options: PageDeltaEncodeOptions): Promise<Uint8Array> {
  checkOptions(options)
  const { pageBytes, level = ZSTD_LEVELS.default } = options
  checkBorrowable({ newPages, oldPages })
  requirePages(newPages, oldPages, pageBytes)
  checkInteger('level', level, ZSTD_LEVELS.min, ZSTD_LEVELS.max)
  const { addon } = addonWith('pages')
  if (addon === undefined) return encodePageDeltaJs(chosenCodecs(), newPages, oldPages, pageBytes, level)
  return withAddonError('a page delta', Number.POSITIVE_INFINITY, addon.pageDeltaEncode(newPages, oldPages, pageBytes, level))
}

/**
 * Turns old pages into the new ones in place. The result has one number of {@link PAGE_KIND_CODES} for each page. It runs like {@link
 * encodePageDelta}, and may write to `pages` until its promise settles. If the promise rejects, the pages are unchanged.
 *
 * @param pages - Exactly the bytes that `oldPages` had. Other bytes give wrong pages without an error, so verify a digest.
 * @throws `ERR_NATIVE_CORRUPT`; `ERR_NATIVE_OUT_OF_MEMORY`; `RangeError` as {@link encodePageDelta}. It allocates at most three times the
 * length of `pages`.
 * @public
 */
export async function applyPageDelta(delta: Uint8Array, pages: Uint8Array, options: PageDeltaApplyOptions): Promise<Uint8Array> {
  checkOptions(options)
  const { pageBytes, count = pages.length / pageBytes } = options
  checkBorrowable({ delta, pages })
  requirePages(pages, pages, pageBytes)
  checkInteger('count', count, 0, pages.length / pageBytes)
  const { addon } = addonWith('pages')
  if (addon === undefined) return applyPageDeltaJs(chosenCodecs(), delta, pages, count, pageBytes)
  return withAddonError('a page delta', pages.length, addon.pageDeltaApply(delta, pages, count, pageBytes))
}

/**
 * Tells for each new page whether it is zero, equal to the old one, or neither. The result has one number of {@link PAGE_KIND_CODES} for
 * each page, and `words` stands for neither. It runs at the speed of memory on the calling thread.
 *
 * @throws `RangeError` as {@link encodePageDelta}.
 * @public
 */
export function scanPages(newPages: Uint8Array, oldPages: Uint8Array, pageBytes: number): Uint8Array {
  checkBytes('newPages', newPages)
  checkBytes('oldPages', oldPages)
  requirePages(newPages, oldPages, pageBytes)
  const kinds = new Uint8Array(newPages.length / pageBytes)
  const { addon } = addonWith('pages')
  if (addon !== undefined) {
    addon.scanPages(oldPages, newPages, pageBytes, kinds)
    return kinds
  }
  const now = Buffer.from(newPages.buffer, newPages.byteOffset, newPages.length)
  const old = oldPages
  const words = wordsOf(newPages)
  for (const page of kinds.keys()) {
    const at = page * pageBytes
    const same = now.compare(old, at, at + pageBytes, at, at + pageBytes) === 0
    kinds[page] = isZeroPage(words, pageBytes / 4, page) ? PAGE_KINDS.zero : same ? PAGE_KINDS.same : PAGE_KINDS.words
  }
  return kinds
}

function requirePages(newPages: Uint8Array, oldPages: Uint8Array, pageBytes: number): void {
  if (!Number.isInteger(pageBytes) || pageBytes < PAGE_STEP_BYTES || pageBytes > MAX_PAGE_BYTES || pageBytes % PAGE_STEP_BYTES !== 0)
    throw new RangeError(`pageBytes must be a multiple of ${PAGE_STEP_BYTES} up to ${MAX_PAGE_BYTES}, not ${pageBytes}`)
  if (newPages.length % pageBytes !== 0 || oldPages.length % pageBytes !== 0)
    throw new RangeError(`${newPages.length} and ${oldPages.length} bytes are no whole pages of ${pageBytes}`)
  if (oldPages.length < newPages.length)
    throw new RangeError(`there are ${newPages.length} bytes of new pages, but only ${oldPages.length} of old ones`)
}
