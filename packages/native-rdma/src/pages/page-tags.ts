import { checkBytes } from '@dwcp/base'
import { addonWith } from '../addon/addon.js'
import { PAGE_STEP_BYTES, WORD_BYTES, wordsOf } from './page-format.js'

/** The number of tags that {@link tagPages} gives for each page. @public */
export const TAGS_PER_PAGE: number = 8

/** The parameters of native/pages/page_scan.cc. Both implementations give the same tags on little-endian processors. */
const ANCHOR_FACTOR = 2654435761
const ANCHOR_SHIFT = 26
const ANCHOR_SIGN = 1
const SEED_UNITS = 8

/**
 * Computes tags by which moved content is recognised: up to {@link TAGS_PER_PAGE} 32-bit hashes for each page. Each is the hash of a piece
 * of 32 bytes. Pieces begin at words that are chosen by their content alone, about one in 64 of those that are not zero. If a page has
 * fewer pieces, zeros follow. It runs on the calling thread.
 *
 * @throws `RangeError` unless `pageBytes` is a multiple of 64 and the length of `pages` a multiple of `pageBytes`.
 * @public
 */
export function tagPages(pages: Uint8Array, pageBytes: number): Uint32Array {
  checkBytes('pages', pages)
  if (!Number.isInteger(pageBytes) || pageBytes < PAGE_STEP_BYTES || pageBytes % PAGE_STEP_BYTES !== 0 || pages.length % pageBytes !== 0)
    throw new RangeError(`${pages.length} bytes are no whole pages of ${pageBytes}, which must be a multiple of ${PAGE_STEP_BYTES}`)
  const tags = new Uint32Array((pages.length / pageBytes) * TAGS_PER_PAGE)
  const { addon } = addonWith('pages')
  if (addon === undefined) tagPagesJs(pages, pageBytes, tags)
  else addon.tagPages(pages, pageBytes, tags)
  return tags
}

/** The JavaScript counterpart of TagPages in native/pages/page_scan.cc. For a page with more than eight pieces it may choose others. */
export function tagPagesJs(pages: Uint8Array, pageBytes: number, tags: Uint32Array): void {
  const units = wordsOf(pages)
  const pageUnits = pageBytes / 4
  for (let first = 0, next = 0; first < units.length; first += pageUnits, next += TAGS_PER_PAGE) {
    let tagged = 0
    for (let at = first; at + SEED_UNITS <= first + pageUnits && tagged < TAGS_PER_PAGE; at += WORD_BYTES / 4) {
      const folded = (units[at] ?? 0) ^ (units[at + 1] ?? 0)
      if (Math.imul(folded, ANCHOR_FACTOR) >>> ANCHOR_SHIFT !== ANCHOR_SIGN) continue
      tags[next + tagged] = tagOf(units, at)
      tagged += 1
    }
  }
}

function tagOf(units: Uint32Array, from: number): number {
  let hash = 0
  for (let at = from; at < from + SEED_UNITS; at += 1) {
    hash = Math.imul(hash ^ (units[at] ?? 0), ANCHOR_FACTOR)
    hash ^= hash >>> 15
  }
  return hash === 0 ? 1 : hash >>> 0
}
