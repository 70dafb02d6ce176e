/** The constants that the encoder and the decoder of page deltas share. The format is in docs/internals/wire/hde.md § page delta. */

/** The kinds of pages, stored in two bits each. */
export const PAGE_KINDS = { same: 0, words: 1, whole: 2, zero: 3 } as const

/** The codecs of a stream, stored in two bits of its head. LZ4 uses the prefix if there is one. */
export const STREAM_CODECS = { raw: 0, zstd: 1, zstdPrefix: 2, lz4: 3 } as const

export const WORD_BYTES = 8
/** Page lengths are multiples of this, so that a mask of a page's words has whole bytes. */
export const PAGE_STEP_BYTES = 64
/** LZ4 can refer only to this many bytes at the end of a prefix. */
export const LZ4_PREFIX_BYTES = 65_536

/** The number of bytes that hold two bits for each page. */
export const kindBytes = (pages: number): number => Math.ceil(pages / 4)

/** The length of a page's mask, which has one bit for each word. */
export const maskBytes = (pageBytes: number): number => pageBytes / PAGE_STEP_BYTES

/** The length of the summary of a page's mask, which has one bit for each byte of the mask. */
export const summaryBytes = (pageBytes: number): number => Math.ceil(maskBytes(pageBytes) / 8)

/** Gives the bytes as 32-bit words. They are copied if they are not aligned. */
export function wordsOf(bytes: Uint8Array): Uint32Array {
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes)
  return new Uint32Array(aligned.buffer, aligned.byteOffset, aligned.byteLength >>> 2)
}

export function isZeroPage(words: Uint32Array, pageWords: number, page: number): boolean {
  for (let at = page * pageWords; at < (page + 1) * pageWords; at += 1) if (words[at] !== 0) return false
  return true
}
