import { setImmediate } from 'node:timers/promises'
import { ByteWriter, checkArray, checkBytes, checkFields } from '@dwcp/base'
import { type Digest, DwcpError } from '@dwcp/interface'
import { checkLength } from '../arguments.js'
import { type BaselineSource, bytesBase, type DeltaBase, joinedBase } from '../delta/base.js'
import type { DeltaDecoder } from '../delta/decoder.js'
import type { DeltaEncodeOptions, DeltaEncoder } from '../delta/encoder.js'
import { framed } from '../delta/format.js'
import { FrameReader } from '../delta/frame-reader.js'
import { corrupt, type HdeErrorCode, limitExceeded, unsupportedVersion } from '../errors.js'
import { deltaKernelsOnce } from '../kernels.js'
import { readDigest, readerOf } from '../reader-of.js'
import { checkPageNumbers, isPageLength } from '../state/layout.js'
import { readPageNumbers, writePageNumbers } from '../state/pages-frame.js'

/**
 * Names pages of an object by ascending numbers. All pages have the same length, except that the object's last page may be shorter.
 *
 * @public
 */
export interface PageNumbers {
  readonly pages: Uint32Array
  /** The length of a page: a power of two from 64 to 2 MiB. */
  readonly pageBytes: number
  /** The length of the whole object. */
  readonly lengthBytes: number
}

/** Pages of an object, such as those of a disk or a memory that were written to. @public */
export interface PageSet extends PageNumbers {
  /** The content of the pages, one after the other. */
  readonly bytes: Uint8Array
}

interface PagesHead extends PageNumbers {
  readonly hasBase: boolean
  /** The digest by which a decoder finds the base in its store. */
  readonly baseline: Digest | undefined
}

const VERSION = 1

function writePagesHead({ pages, pageBytes, lengthBytes, hasBase, baseline }: PagesHead): Uint8Array {
  const writer = new ByteWriter().u8(VERSION).flag(hasBase)
  writer
    .text(baseline ?? '')
    .varint(pageBytes)
    .varint(lengthBytes)
    .varint(pages.length)
  writePageNumbers(writer, pages)
  return writer.finish()
}

/** Reads the head. @throws `ERR_HDE_LIMIT` for more than `mostPages` pages, before memory is allocated for them. */
function readPagesHead(head: Uint8Array, mostPages: number): PagesHead {
  const reader = readerOf(head)
  const version = reader.u8()
  if (version !== VERSION) throw unsupportedVersion('a stream of pages', version, VERSION)
  const flags = reader.u8()
  const baseline = readDigest(reader)
  if (flags > 1 || (baseline !== undefined && flags === 0)) throw corrupt(`pages with flags ${flags}`)
  const pageBytes = reader.varint()
  if (!isPageLength(pageBytes)) throw corrupt(`pages of ${pageBytes} bytes`)
  const lengthBytes = reader.varint()
  const count = reader.varint()
  if (count > mostPages) throw limitExceeded('the pages of a set', count, mostPages, 'send fewer at once, or raise limits.pages')
  const pages = readPageNumbers(reader, count, endPage(lengthBytes, pageBytes))
  reader.end()
  return { pages, pageBytes, lengthBytes, hasBase: flags === 1, baseline }
}

/** Returns the length of `count` pages of the list, from index `first` on. */
function pagesLength({ pages, pageBytes, lengthBytes }: PageNumbers, first: number, count: number): number {
  const last = pages[first + count - 1]
  if (count === 0 || last === undefined) return 0
  return (count - 1) * pageBytes + Math.min(pageBytes, lengthBytes - last * pageBytes)
}

/** @throws `RangeError` for a page set that a decoder could not restore. */
function checkPageSet(set: PageSet): void {
  checkFields('object', set, { pageBytes: checkLength, bytes: checkBytes })
  const { pages, pageBytes, lengthBytes, bytes } = set
  if (!ArrayBuffer.isView(pages)) checkArray('object.pages', pages)
  if (!isPageLength(pageBytes)) throw new RangeError(`pages of ${pageBytes} bytes: it must be a power of two from 64 to 2 MiB`)
  if (!(Number.isSafeInteger(lengthBytes) && lengthBytes >= 0)) throw new RangeError(`pages of an object of ${lengthBytes} bytes`)
  checkPageNumbers(pages, endPage(lengthBytes, pageBytes))
  const wanted = pagesLength(set, 0, pages.length)
  if (bytes.length !== wanted) throw new RangeError(`${bytes.length} bytes for ${pages.length} pages: they must have ${wanted}`)
}

/**
 * Returns the base for the stream of the pages' bytes: the same pages of `base`, as far as it reaches, then the digest of the head.
 * Because of the digest, a stream never decodes behind the head of another one.
 */
export function formerPages(base: DeltaBase | undefined, numbers: PageNumbers, headHash: Uint8Array): DeltaBase {
  const head = bytesBase(headHash)
  return base === undefined ? head : joinedBase([pagesOf(base, numbers), head])
}

/** The pages of a base are read together up to this length, if the gaps between them are no longer than {@link GAP_BYTES}. */
const SPAN_BYTES = 1 << 20
const GAP_BYTES = 4096
/** The event loop gets a turn after this many reads, because reads of a base in memory never wait. */
const TURN_READS = 256

/** Joins the pages of a base that a set names. The result borrows the base, so its disposal does not close it. */
function pagesOf(base: DeltaBase, { pages, pageBytes, lengthBytes }: PageNumbers): DeltaBase {
  const heldBytes = Math.min(base.lengthBytes, lengthBytes)
  const startOf = (index: number): number => (pages[index] ?? Number.POSITIVE_INFINITY) * pageBytes
  let count = pages.length
  while (count > 0 && startOf(count - 1) >= heldBytes) count -= 1
  return {
    lengthBytes: pagesLength({ pages, pageBytes, lengthBytes: heldBytes }, 0, count),
    async read(offset, length) {
      const joined = new Uint8Array(length)
      const end = offset + length
      let reads = 0
      for (let first = Math.floor(offset / pageBytes); first * pageBytes < end;) {
        const from = startOf(first)
        let next = first + 1
        while (next * pageBytes < end && startOf(next) - startOf(next - 1) <= pageBytes + GAP_BYTES && startOf(next) - from < SPAN_BYTES)
          next += 1
        const bytes = await base.read(from, Math.min(startOf(next - 1) + pageBytes, heldBytes) - from)
        for (let index = first; index < next; index += 1) {
          const low = Math.max(index * pageBytes, offset)
          const high = Math.min((index + 1) * pageBytes, end)
          const shift = startOf(index) - from - index * pageBytes
          joined.set(bytes.subarray(low + shift, high + shift), low - offset)
        }
        first = next
        reads += 1
        if (reads % TURN_READS === 0) await setImmediate()
      }
      return joined
    },
    [Symbol.asyncDispose]: async () => undefined,
  }
}

/** Returns the number after the last page. Page numbers have 32 bits. */
function endPage(lengthBytes: number, pageBytes: number): number {
  return Math.min(2 ** 32, Math.ceil(lengthBytes / pageBytes))
}

/** The first bytes of a stream of pages, as in docs/internals/wire/objects.md. */
export const PAGES_MAGIC: Uint8Array = new TextEncoder().encode('DWCPpage')
/** The most bytes that a run of pages takes in a head. */
const RUN_BYTES = 10
const HEAD_BYTES = 256

/** Writes a head with the page numbers, then a delta stream of the bytes. `base` is borrowed. */
export async function* encodePageSet(
  delta: DeltaEncoder,
  set: PageSet,
  base: DeltaBase | undefined,
  { baseline, signal }: Pick<DeltaEncodeOptions, 'baseline' | 'signal'>,
): AsyncGenerator<Uint8Array, void, undefined> {
  checkPageSet(set)
  const { hash } = await deltaKernelsOnce()
  const head = writePagesHead({ ...set, hasBase: base !== undefined, baseline: base === undefined ? undefined : baseline })
  yield new Uint8Array(Buffer.concat([PAGES_MAGIC, framed(new Uint8Array(), [head])]))
  const former = formerPages(base, set, hash.xxh3_128(head))
  yield* delta.encode(set.bytes, { base: former, ...(signal && { signal }) })
}

interface PageSource {
  readonly delta: DeltaDecoder
  readonly mostPages: number
  readonly baselines: BaselineSource | undefined
  readonly base: DeltaBase | undefined
  readonly signal: AbortSignal | undefined
}

/** Yields whole pages, each verified. */
export async function* decodePageSet(
  frames: Uint8Array | AsyncIterable<Uint8Array>,
  { delta, mostPages, baselines, base: given, signal }: PageSource,
): AsyncGenerator<PageSet, void, undefined> {
  const { hash } = await deltaKernelsOnce()
  await using source = new FrameReader(frames, mostPages * RUN_BYTES + HEAD_BYTES, signal)
  await source.magic(PAGES_MAGIC)
  const bytes = await source.frame()
  const head = readPagesHead(bytes, mostPages)
  const { baseline, hasBase, pageBytes, lengthBytes } = head
  await using kept = given === undefined && baseline !== undefined ? await baselines?.base(baseline) : undefined
  const base = hasBase ? (given ?? kept) : undefined
  if (hasBase && base === undefined) {
    const text = `the pages were encoded against ${baseline ?? 'a base that the decoder must be given'}, which is not here`
    throw new DwcpError<HdeErrorCode>('ERR_HDE_BASELINE_MISSING', text, { details: baseline === undefined ? {} : { baseline } })
  }
  const former = formerPages(base, head, hash.xxh3_128(bytes))
  let first = 0
  for await (const part of delta.decode(source.rest(), { base: former, ...(signal && { signal }) })) {
    const count = Math.ceil(part.length / pageBytes)
    if (first + count > head.pages.length || part.length !== pagesLength(head, first, count))
      throw corrupt('a block that does not consist of whole pages')
    yield { pages: head.pages.slice(first, first + count), pageBytes, lengthBytes, bytes: part }
    first += count
  }
  if (first !== head.pages.length) throw corrupt(`${first} pages where ${head.pages.length} were declared`)
}
