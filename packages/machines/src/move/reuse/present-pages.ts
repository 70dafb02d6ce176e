// Which pages of another process may have content, by Linux's `pagemap` (Documentation/admin-guide/mm/pagemap.rst).
import { readStartSync } from '@dwcp/base'

/** Who else may map a page that has content: nobody, other guests whose equal pages the kernel has merged, or the users of a file. */
export type Sharing = 'none' | 'merged' | 'file'

/** These bits lie in the last byte of an entry. */
const PRESENT = 0x80
const SWAPPED = 0x40
const OF_FILE = 0x20
const EXCLUSIVE = 0x01

/** Tells how this host shares anonymous memory. */
export function anonymousSharing(): Sharing {
  try {
    return Number(readStartSync('/sys/kernel/mm/ksm/pages_shared', 32)) === 0 ? 'none' : 'merged'
  } catch {
    // This kernel merges no pages.
    return 'none'
  }
}

/**
 * Returns the pages of these entries that may have content. All anonymous memory that was only read is mapped to the kernel's pages of
 * zeros. No process has those to itself, and some kernels flag the huge one as a file's.
 */
export function presentPages(entries: Uint8Array, firstPage: number, sharing: Sharing): Uint32Array {
  const wanted = SWAPPED | (sharing === 'none' ? EXCLUSIVE : PRESENT)
  const hugeZeros = sharing === 'file' ? 0 : PRESENT | OF_FILE
  const pages = new Uint32Array(entries.length >> 3)
  let count = 0
  for (let index = 0; index < pages.length; index++) {
    const flags = entries[8 * index + 7] ?? 0
    if (flags & wanted && flags !== hugeZeros) pages[count++] = firstPage + index
  }
  return pages.subarray(0, count)
}
