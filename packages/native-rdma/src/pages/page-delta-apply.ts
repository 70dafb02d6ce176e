import { ByteReader } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { corrupt } from '../addon/errors.js'
import type { Codecs } from '../compression/codec-choice.js'
import {
  isZeroPage,
  kindBytes,
  LZ4_PREFIX_BYTES,
  maskBytes,
  PAGE_KINDS,
  PAGE_STEP_BYTES,
  STREAM_CODECS,
  summaryBytes,
  WORD_BYTES,
  wordsOf,
} from './page-format.js'
import { countOf, joinWords } from './word-classes.js'

const corruptPages = (reason: string): Error => corrupt('a page delta', reason)
const NO_BYTES = new Uint8Array()

/**
 * The JavaScript counterpart of native/pages/page_delta_apply.cc. It makes the same checks in the same order, and writes to `pages` only
 * when nothing can fail any more.
 */
export async function applyPageDeltaJs(
  codecs: Codecs,
  delta: Uint8Array,
  pages: Uint8Array,
  count: number,
  pageBytes: number,
): Promise<Uint8Array> {
  const reader = new ByteReader(delta, corruptPages)
  const named = readNamedPages(reader, pages.length / pageBytes)
  const next = (lengthBytes: number, prefix: Uint8Array = NO_BYTES): Promise<Uint8Array> => readStream(codecs, reader, lengthBytes, prefix)
  const kinds = spreadKinds(await next(kindBytes(count)), count)
  const few = countOf(kinds, PAGE_KINDS.words)
  const whole = countOf(kinds, PAGE_KINDS.whole)
  const summaries = await next(few * summaryBytes(pageBytes))
  const marks = await next(countMarks(summaries, pageBytes))
  const changed = marks.reduce((sum, bits) => sum + bitCount(bits), 0)
  const prefix = gatherPrefix(pages, kinds, named, pageBytes)
  const content = await next(whole * pageBytes, prefix)
  const words = await joinWords(changed, next)
  reader.end()
  write(pages, pageBytes, kinds, summaries, marks, content, words)
  return kinds
}

/** Reads the next stream, which must decode to exactly `lengthBytes`. */
async function readStream(codecs: Codecs, reader: ByteReader, lengthBytes: number, prefix: Uint8Array): Promise<Uint8Array> {
  const head = reader.varint()
  const bytes = await unpack(codecs, head % 4, reader.take(Math.floor(head / 4)), lengthBytes, prefix)
  if (bytes.length !== lengthBytes) throw corruptPages(`a stream of ${bytes.length} bytes stands where ${lengthBytes} belong`)
  return bytes
}

async function unpack(codecs: Codecs, codec: number, packed: Uint8Array, lengthBytes: number, prefix: Uint8Array): Promise<Uint8Array> {
  if (codec === STREAM_CODECS.raw) return packed
  const used = codec === STREAM_CODECS.zstd ? NO_BYTES : prefix
  try {
    if (codec !== STREAM_CODECS.lz4) return await codecs.zstd.decompress(packed, lengthBytes, used)
  } catch (error) {
    throw isDwcpError(error, 'ERR_NATIVE_TOO_LARGE') ? corruptPages(error.message) : error
  }
  if (lengthBytes / 255 > packed.length) throw corruptPages(`${packed.length} bytes of LZ4 cannot hold ${lengthBytes}`)
  return codecs.lz4.decompress(packed, lengthBytes, prefix.subarray(-LZ4_PREFIX_BYTES))
}

/**
 * Reads the numbers of the additional pages that the prefix consists of. The encoding allows only ascending numbers, so there are never
 * more than there are pages.
 */
function readNamedPages(reader: ByteReader, total: number): ReadonlySet<number> {
  const count = reader.varint()
  if (count > total || count > reader.leftBytes) throw corruptPages(`${count} pages are named, and there are ${total}`)
  const named = new Set<number>()
  let next = 0
  for (let left = count; left > 0; left -= 1) {
    next += reader.varint()
    if (next >= total) throw corruptPages(`page ${next} is named, and there are ${total}`)
    named.add(next)
    next += 1
  }
  return named
}

function spreadKinds(packed: Uint8Array, count: number): Uint8Array {
  return Uint8Array.from({ length: count }, (_, page) => ((packed[page >>> 2] ?? 0) >>> ((page & 3) * 2)) & 3)
}

function countMarks(summaries: Uint8Array, pageBytes: number): number {
  const perPage = summaryBytes(pageBytes)
  const spareBits = perPage * 8 - maskBytes(pageBytes)
  let marked = 0
  for (const [at, bits] of summaries.entries()) {
    if (at % perPage === perPage - 1 && bits >>> (8 - spareBits) !== 0) throw corruptPages('a mask is longer than its page')
    marked += bitCount(bits)
  }
  return marked
}

function bitCount(bits: number): number {
  let count = 0
  for (let rest = bits; rest !== 0; rest &= rest - 1) count += 1
  return count
}

function gatherPrefix(pages: Uint8Array, kinds: Uint8Array, named: ReadonlySet<number>, pageBytes: number): Uint8Array {
  const words = wordsOf(pages)
  const chosen = [...named]
  for (const [page, kind] of kinds.entries()) {
    if (kind === PAGE_KINDS.whole && !named.has(page) && !isZeroPage(words, pageBytes / 4, page)) chosen.push(page)
  }
  const prefix = new Uint8Array(chosen.length * pageBytes)
  for (const [index, page] of chosen.entries()) prefix.set(pages.subarray(page * pageBytes, (page + 1) * pageBytes), index * pageBytes)
  return prefix
}

function write(
  pages: Uint8Array,
  pageBytes: number,
  kinds: Uint8Array,
  summaries: Uint8Array,
  marks: Uint8Array,
  content: Uint8Array,
  words: Uint8Array,
): void {
  let nextPage = 0
  let nextWord = 0
  let nextMark = 0
  let nextSummary = 0
  for (const [page, kind] of kinds.entries()) {
    const at = page * pageBytes
    if (kind === PAGE_KINDS.zero) pages.fill(0, at, at + pageBytes)
    if (kind === PAGE_KINDS.whole) {
      pages.set(content.subarray(nextPage, nextPage + pageBytes), at)
      nextPage += pageBytes
    }
    if (kind !== PAGE_KINDS.words) continue
    for (let step = 0; step < maskBytes(pageBytes); step += 1) {
      if ((((summaries[nextSummary + (step >>> 3)] ?? 0) >>> (step & 7)) & 1) === 0) continue
      const bits = marks[nextMark] ?? 0
      nextMark += 1
      for (let word = 0; word < 8; word += 1) {
        if (((bits >>> word) & 1) === 0) continue
        pages.set(words.subarray(nextWord, nextWord + WORD_BYTES), at + step * PAGE_STEP_BYTES + word * WORD_BYTES)
        nextWord += WORD_BYTES
      }
    }
    nextSummary += summaryBytes(pageBytes)
  }
}
