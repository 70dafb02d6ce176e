import type { ByteReader, ByteWriter } from '@dwcp/base'
import type { Digest } from '@dwcp/interface'
import type { PageRegion } from '@dwcp/native-rdma/internal/codec'
import { corrupt } from '../errors.js'
import { readDigest } from '../reader-of.js'

export interface StartFrame {
  /** Whether both sides keep an image of the pages that are sent. */
  readonly image: boolean
  readonly baseline: Digest | undefined
  /** Baselines of other workloads that are searched for equal pages as well. */
  readonly siblings: readonly Digest[]
}

/** The most siblings that a stream may name. Each makes the index of pages larger. */
export const MAX_SIBLINGS = 16
const IMAGE = 1
const SIBLINGS = 2

export function writeStart(head: ByteWriter, start: StartFrame, layout: readonly PageRegion[]): void {
  head.u8((start.image ? IMAGE : 0) | (start.siblings.length > 0 ? SIBLINGS : 0)).varint(layout.length)
  for (const { pageBytes, maxPages } of layout) head.u8(Math.log2(pageBytes)).varint(maxPages)
  head.text(start.baseline ?? '')
  if (start.siblings.length === 0) return
  head.varint(start.siblings.length)
  for (const sibling of start.siblings) head.text(sibling)
}

/** Throws unless the encoder was made for the same regions. */
export function readStart(reader: ByteReader, layout: readonly PageRegion[]): StartFrame {
  const flags = reader.u8()
  if (flags > (IMAGE | SIBLINGS)) throw corrupt(`flags ${flags} in a start frame`)
  const regions = reader.varint()
  if (regions !== layout.length) throw corrupt(`the encoder describes ${regions} regions, this decoder was made for ${layout.length}`)
  for (const [region, { pageBytes, maxPages }] of layout.entries()) {
    const pageBytesLog2 = reader.u8()
    const pages = reader.varint()
    if (2 ** pageBytesLog2 !== pageBytes || pages !== maxPages) {
      throw corrupt(
        `region ${region} has up to ${pages} pages of 2^${pageBytesLog2} bytes for the encoder, ${maxPages} of ${pageBytes} here`,
      )
    }
  }
  const baseline = readDigest(reader)
  const siblings = (flags & SIBLINGS) === 0 ? [] : readSiblings(reader)
  reader.end()
  const image = (flags & IMAGE) !== 0
  if (!image && (baseline !== undefined || siblings.length > 0)) throw corrupt('a baseline in a stream without image')
  return { image, baseline, siblings }
}

function readSiblings(reader: ByteReader): readonly Digest[] {
  const count = reader.varint()
  if (count < 1 || count > MAX_SIBLINGS) throw corrupt(`${count} siblings: 1 to ${MAX_SIBLINGS} can be named`)
  return Array.from({ length: count }, () => {
    const sibling = readDigest(reader)
    if (sibling === undefined) throw corrupt('a sibling without digest')
    return sibling
  })
}
