import { DwcpError, type LentMemory, type Region } from '@dwcp/interface'
import type { PageImage, PageImages, PageRegion } from '@dwcp/native-rdma/internal/codec'
import { type HdeErrorCode, limitExceeded } from '../errors.js'

const PAGE_BYTES_MIN = 64
/** A page must fit into a frame of the default limits, uncompressed. */
const PAGE_BYTES_MAX = 2 * 1024 * 1024
const REGIONS_MAX = 1024
/** Page numbers are sent and indexed as unsigned 32-bit integers. */
const PAGES_MAX = 2 ** 32 - 2

/** A region with the numbers of its pages. One with `image: false` is encoded as in a stream without an image. */
export type LaidOutRegion = PageRegion & Pick<Region, 'image'>

/** Returns the memory of a region, at least `lengthBytes` long, or undefined if the pages are to be returned instead. */
export type MemoryOf = (region: number, lengthBytes: number) => Uint8Array | Promise<LentMemory | undefined>

/**
 * Numbers the pages of all regions consecutively, so that one number names any page of the workload.
 *
 * @throws `ERR_HDE_LIMIT` for regions that this format cannot describe.
 */
export function numberPages(regions: readonly Region[]): readonly LaidOutRegion[] {
  if (regions.length > REGIONS_MAX) throw limitExceeded('the number of regions', regions.length, REGIONS_MAX, 'use fewer, larger regions')
  let firstPage = 0
  return regions.map(({ pageBytes, maxLengthBytes, image }) => {
    if (!isPageLength(pageBytes)) {
      throw badRegion(`pageBytes is ${pageBytes}: it must be a power of two from ${PAGE_BYTES_MIN} to ${PAGE_BYTES_MAX}`)
    }
    if (!Number.isSafeInteger(maxLengthBytes) || maxLengthBytes < 0) {
      throw badRegion(`maxLengthBytes is ${maxLengthBytes}: it must be a whole number up to 2^53 - 1`)
    }
    const shape = { pageBytes, maxPages: Math.floor(maxLengthBytes / pageBytes), firstPage, ...(image === false && { image }) }
    firstPage += shape.maxPages
    if (firstPage > PAGES_MAX) throw limitExceeded('the number of pages of all regions', firstPage, PAGES_MAX, 'use larger pages')
    return shape
  })
}

export function isPageLength(pageBytes: number): boolean {
  return Number.isInteger(Math.log2(pageBytes)) && pageBytes >= PAGE_BYTES_MIN && pageBytes <= PAGE_BYTES_MAX
}

/** @throws `RangeError` unless the page numbers ascend and are below `end`. */
export function checkPageNumbers(pages: Uint32Array, end: number): void {
  let last = -1
  for (const page of pages) {
    if (!Number.isInteger(page) || page <= last || page >= end)
      throw new RangeError(`page ${page} after page ${last}: page numbers must ascend and be below ${end}`)
    last = page
  }
}

function badRegion(text: string): DwcpError<HdeErrorCode> {
  return new DwcpError('ERR_HDE_LIMIT', `bad region: its ${text}`)
}

/** Tells whether a workload with these regions can use this image as its baseline. */
export function fitsRegions(image: PageImage, layout: readonly PageRegion[]): boolean {
  return (
    image.regions.length <= layout.length &&
    image.regions.every(({ pageBytes, firstPage }, region) => {
      const asked = layout[region]
      // Page numbers run on from region to region, so each region must start at the same number. Only the last one may differ in length.
      return asked?.pageBytes === pageBytes && asked.firstPage === firstPage && image.endPage(region) <= asked.maxPages
    })
  )
}

/** Tells whether there are enough page numbers for the pages of a workload and, after them, those of these images. */
export function fitsPageNumbers(layout: readonly PageRegion[], others: readonly PageImage[]): boolean {
  const pages = [layout, ...others.map(({ regions }) => regions)].flat().reduce((sum, { maxPages }) => sum + maxPages, 0)
  return pages <= PAGES_MAX
}

/**
 * Creates the image that both sides start from: a copy of `baseImage`, or an empty image. Equal pages are searched for in `others` too.
 * The caller still owns the images that it passes.
 */
export function beginImage(
  images: PageImages,
  layout: readonly PageRegion[],
  baseImage: PageImage | undefined,
  others: readonly PageImage[],
): PageImage {
  if (baseImage !== undefined) return baseImage.fork(layout, others)
  const empty = images.create(layout)
  if (others.length === 0) return empty
  const image = empty.fork(layout, others)
  empty.close()
  return image
}
