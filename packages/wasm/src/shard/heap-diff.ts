// How one heap differs from another. A difference is the size in pages of 64 KiB (varint), and for each word that differs: a byte with
// the number of equal words before it (high half; 15 says that a varint with the rest follows) and a mask of its bytes that differ (low
// half), and then those bytes XOR the other heap's. So applying a difference a second time takes it back.
import { WASM_PAGE_BYTES } from '../module/module-check.js'

/** The inbox and the engine's stack lie between these addresses. They mean nothing between two turns. */
export const SCRATCH: readonly [from: number, to: number] = [4096, 1 << 20]
export const ZEROS: Buffer = Buffer.alloc(WASM_PAGE_BYTES)

const LONG_GAP = 15
/** Blocks are compared natively down to this size, and then word by word. */
const SMALL_BYTES = 4096
const ZERO_WORDS = new Int32Array(ZEROS.buffer, ZEROS.byteOffset, WASM_PAGE_BYTES / 4)
const KEPT_OUTPUT_BYTES = 1 << 20

let output = new Uint8Array(64 << 10)

/** The size of the memory that a difference needs. */
export function pagesOf(diff: Uint8Array): number {
  let pages = 0
  for (let at = 0; at < 3; at++) {
    pages |= ((diff[at] ?? 0) & 127) << (7 * at)
    if ((diff[at] ?? 0) < 128) break
  }
  return pages
}

/** How the first `pages` of a memory differ from `base`, which counts as zeros behind its end. */
export function diffOf(memory: ArrayBuffer, pages: number, base: ArrayBuffer): Uint8Array {
  const bytes = Buffer.from(memory)
  const words = new Int32Array(memory)
  const baseBytes = Buffer.from(base)
  const baseWords = new Int32Array(base)
  const cursor = { end: writeVarint(pages, 0), word: 0 }
  const scan = (from: number, to: number): void => {
    const shift = from < base.byteLength ? 0 : from - (from % WASM_PAGE_BYTES)
    const other = from < base.byteLength ? baseBytes : ZEROS
    if (bytes.compare(other, from - shift, to - shift, from, to) === 0) return
    if (to - from > SMALL_BYTES) for (let at = from; at < to; at += (to - from) / 4) scan(at, at + (to - from) / 4)
    else
      writeWords(
        words.subarray(from / 4, to / 4),
        (other === ZEROS ? ZERO_WORDS : baseWords).subarray((from - shift) / 4),
        from / 4,
        cursor,
      )
  }
  scan(0, SCRATCH[0])
  for (let at = SCRATCH[1]; at < pages * WASM_PAGE_BYTES; at += WASM_PAGE_BYTES) scan(at, at + WASM_PAGE_BYTES)
  const diff = output.slice(0, cursor.end)
  if (output.length > KEPT_OUTPUT_BYTES) output = new Uint8Array(KEPT_OUTPUT_BYTES)
  return diff
}

/** The memory must have the difference's pages. What a damaged one has beyond them is ignored. */
export function applyDiff(memory: ArrayBuffer, diff: Uint8Array): void {
  const words = new Int32Array(memory)
  let at = diff.findIndex((byte) => byte < 128) + 1
  for (let word = 0; at < diff.length; word++) {
    const head = diff[at++] ?? 0
    word += head >> 4
    for (let shift = 0, byte = head >> 4 === LONG_GAP ? 128 : 0; byte > 127; shift += 7) word += ((byte = diff[at++] ?? 0) & 127) << shift
    let bits = head & 1 ? (diff[at++] ?? 0) : 0
    if (head & 2) bits |= (diff[at++] ?? 0) << 8
    if (head & 4) bits |= (diff[at++] ?? 0) << 16
    if (head & 8) bits |= (diff[at++] ?? 0) << 24
    words[word] = (words[word] ?? 0) ^ bits
  }
}

/** The memory that these differences make of zeros. */
export function imageOf(diffs: readonly Uint8Array[]): ArrayBuffer {
  const image = new ArrayBuffer(Math.max(0, ...diffs.map(pagesOf)) * WASM_PAGE_BYTES)
  for (const diff of diffs) applyDiff(image, diff)
  return image
}

/** The part in which two differences from one heap agree. */
export function commonDiff(one: Uint8Array, other: Uint8Array): Uint8Array {
  const image = imageOf([one])
  const words = new Int32Array(image)
  const others = new Int32Array(imageOf([other]))
  for (let at = 0; at < words.length; at++) if (words[at] !== 0 && words[at] !== others[at]) words[at] = 0
  return diffOf(image, Math.min(pagesOf(one), pagesOf(other)), new ArrayBuffer(0))
}

function writeWords(words: Int32Array, others: Int32Array, first: number, cursor: { end: number; word: number }): void {
  if (cursor.end + 2 * SMALL_BYTES > output.length) {
    const larger = new Uint8Array(2 * output.length)
    larger.set(output)
    output = larger
  }
  const out = output
  let { end, word } = cursor
  for (let at = 0; at < words.length; at++) {
    let bits = (words[at] ?? 0) ^ (others[at] ?? 0)
    if (bits === 0) continue
    const gap = first + at - word
    const headAt = end++
    let head = Math.min(gap, LONG_GAP) << 4
    if (gap >= LONG_GAP) end = writeVarint(gap - LONG_GAP, end)
    for (let flag = 1; bits !== 0; flag <<= 1, bits >>>= 8) {
      if ((bits & 255) === 0) continue
      head |= flag
      out[end++] = bits & 255
    }
    out[headAt] = head
    word = first + at + 1
  }
  cursor.end = end
  cursor.word = word
}

function writeVarint(number: number, from: number): number {
  let at = from
  let rest = number
  for (; rest > 127; rest >>>= 7) output[at++] = (rest & 127) | 128
  output[at] = rest
  return at + 1
}
