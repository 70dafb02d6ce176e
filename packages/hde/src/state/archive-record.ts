import { ByteWriter } from '@dwcp/base'
import type { PageImage, PageRegion } from '@dwcp/native-rdma/internal/codec'
import type { DeltaBase } from '../delta/base.js'
import { corrupt, unsupportedVersion } from '../errors.js'
import { readerOf } from '../reader-of.js'
import { numberPages } from './layout.js'

const MAGIC = new TextEncoder().encode('DWCPimag')
const VERSION = 1
/** The record is padded to a multiple of this, so that the pages behind it start where chunks of the store do. */
const ALIGN_BYTES = 4096
/** The longest record, which describes the largest number of regions. */
const MAX_BYTES = 16 * 1024

/** The head of a stored image: its regions, and how far each of them was ever written. */
export interface ImageRecord {
  readonly regions: readonly PageRegion[]
  readonly endPages: readonly number[]
  /** The length of the record. The pages follow it, one region after the other. */
  readonly lengthBytes: number
}

export function writeRecord(image: PageImage): Uint8Array {
  const writer = new ByteWriter().raw(MAGIC).u8(VERSION).varint(image.regions.length)
  for (const [region, { pageBytes, maxPages }] of image.regions.entries()) {
    writer.u8(Math.log2(pageBytes)).varint(maxPages).varint(image.endPage(region))
  }
  const record = new Uint8Array(Math.ceil(writer.length / ALIGN_BYTES) * ALIGN_BYTES)
  record.set(writer.finish())
  return record
}

/** Reads a record. @throws `ERR_HDE_CORRUPT`, `ERR_HDE_VERSION` or `ERR_HDE_LIMIT` if {@link writeRecord} did not write it. */
export async function readRecord(base: DeltaBase): Promise<ImageRecord> {
  const reader = readerOf(await base.read(0, Math.min(base.lengthBytes, MAX_BYTES)))
  if (Buffer.compare(reader.take(MAGIC.length), MAGIC) !== 0) throw corrupt('an object that is not a stored memory image')
  const version = reader.u8()
  if (version !== VERSION) throw unsupportedVersion('an image of a memory', version, VERSION)
  const count = reader.varint()
  const endPages: number[] = []
  const shapes: { readonly pageBytes: number; readonly maxLengthBytes: number; readonly lengthBytes: number }[] = []
  // The bytes that were read bound the loop, because each region takes at least three of them.
  while (shapes.length < count) {
    const pageBytes = 2 ** reader.u8()
    const maxLengthBytes = reader.varint() * pageBytes
    const endPage = reader.varint()
    shapes.push({ pageBytes, maxLengthBytes, lengthBytes: maxLengthBytes })
    if (endPage * pageBytes > maxLengthBytes) throw corrupt(`a region written up to page ${endPage}, past its end`)
    endPages.push(endPage)
  }
  const lengthBytes = Math.ceil(reader.offset / ALIGN_BYTES) * ALIGN_BYTES
  const pagesBytes = shapes.reduce((sum, { pageBytes }, region) => sum + pageBytes * (endPages[region] ?? 0), 0)
  if (base.lengthBytes !== lengthBytes + pagesBytes) throw corrupt('an image of a memory with more or fewer pages than it says')
  return { regions: numberPages(shapes), endPages, lengthBytes }
}
