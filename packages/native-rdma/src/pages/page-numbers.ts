import type { PageImage, PageRegion } from './page-image-types.js'

export const countOf = (regions: readonly PageRegion[]): number => regions.reduce((sum, { maxPages }) => sum + maxPages, 0)

/** The end of the page numbers of an image that has these regions and searches these other images. */
export function endNumberOf(regions: readonly PageRegion[], others: readonly PageImage[]): number {
  const last = regions.at(-1)
  return others.reduce((sum, other) => sum + countOf(other.regions), last === undefined ? 0 : last.firstPage + last.maxPages)
}

/**
 * Gives the index of the last region that begins at or before this number, or -1. Regions may be empty, so only this one can contain the
 * page.
 */
export function lastBefore(regions: readonly Pick<PageRegion, 'firstPage'>[], number: number): number {
  let low = 0
  let high = regions.length
  while (low < high) {
    const middle = (low + high) >> 1
    if ((regions[middle]?.firstPage ?? 0) <= number) low = middle + 1
    else high = middle
  }
  return low - 1
}
