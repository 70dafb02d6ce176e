/** The page size of dirty tracking, copying and the digest. */
export const PAGE_BYTES: number = 4096
/** How many pages are copied and hashed at a time, which makes 1 MiB. */
export const BATCH_PAGES: number = 256
/** The most pages of a part that native threads carry, which makes 8 MiB. A checkpoint is synced after so many bytes. */
export const PIPED_PAGES = 2048

/** The numbers of `count` pages from `first` on. */
export function pageRange(first: number, count: number): Uint32Array {
  return new Uint32Array(count).map((_, offset) => first + offset)
}

/** Merges two ascending lists into one, with each page once. */
export function union(first: Uint32Array, second: Uint32Array): Uint32Array {
  if (first.length === 0) return second
  const merged = new Uint32Array(first.length + second.length)
  let length = 0
  for (let left = 0, right = 0; left < first.length || right < second.length;) {
    const page = Math.min(first[left] ?? Number.POSITIVE_INFINITY, second[right] ?? Number.POSITIVE_INFINITY)
    if (first[left] === page) left++
    if (second[right] === page) right++
    merged[length++] = page
  }
  return merged.slice(0, length)
}

/** Cuts pages and their content into batches. The page numbers are copies, and the bytes are views. */
export function* batchesOf(pages: Uint32Array, bytes: Uint8Array): Generator<{ readonly pages: Uint32Array; readonly bytes: Uint8Array }> {
  for (let first = 0; first < pages.length; first += BATCH_PAGES) {
    const end = Math.min(first + BATCH_PAGES, pages.length)
    yield { pages: pages.slice(first, end), bytes: bytes.subarray(first * PAGE_BYTES, end * PAGE_BYTES) }
  }
}
