import type { ByteReader, ByteWriter } from '@dwcp/base'
import type { EncoderStats } from '@dwcp/interface'
import type { PageRegion } from '@dwcp/native-rdma/internal/codec'
import { corrupt, limitExceeded } from '../errors.js'
import { PAGE_DELTA } from '../packing.js'

export type Outcome = keyof EncoderStats['pages']

/** The code of each outcome on the wire. */
export const OUTCOMES: Readonly<Record<Outcome, number>> = { zero: 0, unchanged: 1, duplicate: 2, delta: 3, full: 4 }

/** The outcomes, indexed by their codes. */
export const OUTCOME_NAMES: readonly Outcome[] = ['zero', 'unchanged', 'duplicate', 'delta', 'full']

/** Counts the pages of which the payload has new bytes. */
export function countChanged(outcomes: Uint8Array): number {
  let count = 0
  for (const outcome of outcomes) if (outcome === OUTCOMES.delta || outcome === OUTCOMES.full) count += 1
  return count
}

/** The head of a frame of kind `pages`: the page numbers, the outcome of each page, and where the duplicates are found. */
export interface PagesHead {
  readonly region: number
  /** The page numbers within the region, ascending. */
  readonly pages: Uint32Array
  /** One code of {@link OUTCOMES} for each page. */
  readonly outcomes: Uint8Array
  /** For each duplicate, in order, the number of the page that it equals. These numbers run on from region to region. */
  readonly references: Uint32Array
  /** How the payload is packed. It has no meaning if no page is changed. */
  readonly method: number
  /** The pages of the image that the changed pages took content from, numbered like `references`. Only page deltas have them. */
  readonly sources: Uint32Array
}

export function writePagesHead(head: ByteWriter, { region, pages, outcomes, references, method, sources }: PagesHead): void {
  head.varint(region).varint(pages.length)
  writePageNumbers(head, pages)
  for (let index = 0; index < outcomes.length;) {
    const outcome = outcomes[index] ?? 0
    let count = 1
    while (index + count < outcomes.length && outcomes[index + count] === outcome) count += 1
    head.varint((count - 1) * 8 + outcome)
    index += count
  }
  writeNumbers(head, references)
  if (countChanged(outcomes) === 0) return
  head.u8(method)
  if (method !== PAGE_DELTA) return
  head.varint(sources.length)
  writeNumbers(head, sources)
}

/** Writes ascending page numbers as runs: how many pages are left out before a run, and its length less one. */
export function writePageNumbers(head: ByteWriter, pages: Uint32Array): void {
  let end = 0
  for (let index = 0; index < pages.length;) {
    const first = pages[index] ?? 0
    let count = 1
    while (index + count < pages.length && pages[index + count] === first + count) count += 1
    head.varint(first - end).varint(count - 1)
    end = first + count
    index += count
  }
}

function writeNumbers(head: ByteWriter, numbers: Uint32Array): void {
  let expected = 0
  for (const number of numbers) {
    head.zigzag(number - expected)
    expected = number + 1
  }
}

/** Reads the head. Every number is checked before memory is allocated by it. */
export function readPagesHead(
  reader: ByteReader,
  layout: readonly PageRegion[],
  { endNumber, chunkBytes }: { readonly endNumber: number; readonly chunkBytes: number },
): PagesHead {
  const region = reader.varint()
  const shape = layout[region]
  if (shape === undefined) throw corrupt(`region ${region} of ${layout.length}`)
  const count = reader.varint()
  if (count > shape.maxPages) throw corrupt(`${count} pages of a region of ${shape.maxPages}`)
  if (count * shape.pageBytes > chunkBytes) {
    throw limitExceeded('the length of the pages of a frame', count * shape.pageBytes, chunkBytes, 'raise limits.chunkBytes')
  }
  const pages = readPageNumbers(reader, count, shape.maxPages)
  const outcomes = readOutcomes(reader, count)
  const duplicates = outcomes.reduce((sum, outcome) => sum + (outcome === OUTCOMES.duplicate ? 1 : 0), 0)
  const references = readNumbers(reader, duplicates, endNumber)
  const changed = countChanged(outcomes)
  const method = changed > 0 ? reader.u8() : 0
  const sources = method === PAGE_DELTA ? readSources(reader, changed, endNumber) : new Uint32Array(0)
  return { region, pages, outcomes, references, method, sources }
}

/** Reads `count` numbers, which must be below `maxPages`. */
export function readPageNumbers(reader: ByteReader, count: number, maxPages: number): Uint32Array {
  const pages = new Uint32Array(count)
  let end = 0
  for (let index = 0; index < count;) {
    const first = end + reader.varint()
    const length = reader.varint() + 1
    if (first + length > maxPages) throw corrupt(`page ${first + length - 1} of ${maxPages}`)
    if (length > count - index) throw corrupt('a run of pages longer than the list')
    for (let offset = 0; offset < length; offset += 1) pages[index + offset] = first + offset
    end = first + length
    index += length
  }
  return pages
}

function readOutcomes(reader: ByteReader, count: number): Uint8Array {
  const outcomes = new Uint8Array(count)
  for (let index = 0; index < count;) {
    const run = reader.varint()
    const outcome = run % 8
    const length = Math.floor(run / 8) + 1
    if (outcome >= OUTCOME_NAMES.length) throw corrupt(`outcome ${outcome}`)
    if (length > count - index) throw corrupt('a run of outcomes longer than the list')
    outcomes.fill(outcome, index, index + length)
    index += length
  }
  return outcomes
}

/** Reads the sources. There may be no more of them than changed pages, so that the limit of a chunk bounds their memory too. */
function readSources(reader: ByteReader, changed: number, endNumber: number): Uint32Array {
  const count = reader.varint()
  if (count > changed) throw corrupt(`${count} source pages for ${changed} changed ones`)
  return readNumbers(reader, count, endNumber)
}

/** @param endNumber - The image has pages with all numbers below this one. */
function readNumbers(reader: ByteReader, count: number, endNumber: number): Uint32Array {
  const numbers = new Uint32Array(count)
  let expected = 0
  for (let index = 0; index < count; index += 1) {
    const number = expected + reader.zigzag()
    if (number < 0 || number >= endNumber) throw corrupt(`a reference to page ${number} of ${endNumber}`)
    numbers[index] = number
    expected = number + 1
  }
  return numbers
}
