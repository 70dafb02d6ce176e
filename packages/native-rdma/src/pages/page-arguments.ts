// The addon trusts these arguments: a wrong one would make it divide by zero, or read and write outside its buffers.
import { isUint32Array } from 'node:util/types'
import { checkArray, checkObject } from '@dwcp/base'
import { checkInteger } from '../addon/check-arguments.js'
import type { OwnedPages, PageRegion } from './page-image-types.js'

const NUMBER_MAX = 2 ** 32 - 1

export function checkPageBytes(pageBytes: number): void {
  checkInteger('pageBytes', pageBytes, 64, 2 ** 21)
  if ((pageBytes & (pageBytes - 1)) !== 0) throw new RangeError(`pageBytes must be a power of two, not ${pageBytes}`)
}

export function checkPageNumbers(name: string, pages: Uint32Array): void {
  if (!isUint32Array(pages)) throw new TypeError(`${name} must be a Uint32Array`)
}

/** @param present - The regions of the image that is forked. */
export function checkRegions(regions: readonly PageRegion[], present: readonly PageRegion[] = []): void {
  checkArray('regions', regions)
  for (const region of regions) {
    checkObject('a region', region)
    checkPageBytes(region.pageBytes)
    checkInteger('firstPage', region.firstPage, 0, NUMBER_MAX)
    checkInteger('maxPages', region.maxPages, 0, NUMBER_MAX - region.firstPage)
  }
  if (present.some(({ pageBytes }, at) => regions[at]?.pageBytes !== pageBytes))
    throw new RangeError('regions must begin with those of the image')
}

/** @param regions - Those of the image that the pages go into, if there is one. */
export function checkPages({ region, pageBytes, pages }: Omit<OwnedPages, 'bytes'>, regions: readonly PageRegion[] | undefined): void {
  checkPageBytes(pageBytes)
  checkPageNumbers('pages', pages)
  checkInteger('region', region, 0, (regions?.length ?? NUMBER_MAX) - 1)
  let last = -1
  for (const page of pages) {
    if (page <= last) throw new RangeError(`pages must ascend, but ${page} follows ${last}`)
    last = page
  }
  const shape = regions?.[region]
  if (shape !== undefined && (shape.pageBytes !== pageBytes || last >= shape.maxPages))
    throw new RangeError(`pages must fit region ${region}, which has ${shape.maxPages} pages of ${shape.pageBytes} bytes`)
}
