import { availableParallelism } from 'node:os'
import type { ExportTarget } from '@dwcp/interface'
import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'

/**
 * How many threads search at the same time. They run at a low priority, since they would leave a guest and its replica hardly a processor.
 */
export const SEARCH_THREADS: number = Math.min(availableParallelism(), 8)
/** How many pages are searched in any case, since fewer say little about a rate. */
const FIRST_PAGES = 1 << 15
const GRACE_MS = 250
/** A search that finds nothing may cost this share of the time that the link would need for the pages. */
const RISKED_RATIO = 0.25
/** The rate from which packing no longer pays. A link that has not been measured is assumed to have it. */
const UNPACKED_BYTES_PER_SECOND = 400e6
/** A slower link carries pages at about this multiple of its rate. */
const PACKING_RATIO = 2

/** The bytes of pages that the link to a target carries in a second. */
export function pageRateOf({ bytesPerSecond = UNPACKED_BYTES_PER_SECOND }: ExportTarget): number {
  return Math.max(bytesPerSecond, Math.min(PACKING_RATIO * bytesPerSecond, UNPACKED_BYTES_PER_SECOND))
}

/**
 * Says for how long searching for pages is quicker than sending them. It counts only what sending would not cost too: neither the time for
 * which a busy host gives a thread no processor, nor the writing of the pages.
 */
export class SearchBudget {
  readonly #msPerPage: number
  #leftMs = GRACE_MS
  #readPages = 0

  /** @param bytesPerSecond - The rate at which the link would carry the pages. */
  constructor(bytesPerSecond: number) {
    this.#msPerPage = (PAGE_BYTES * 1000) / bytesPerSecond
  }

  get isLeft(): boolean {
    return this.#readPages < FIRST_PAGES || this.#leftMs > 0
  }

  /** Counts pages that have been searched, and the time that it has taken. */
  spend(pages: number, spentMs: number): void {
    this.#readPages += pages
    this.#leftMs -= spentMs
  }

  /** Counts pages that may turn out not to need the link. */
  risk(pages: number): void {
    this.#leftMs += RISKED_RATIO * pages * this.#msPerPage
  }

  /** Counts pages that were found. */
  save(pages: number): void {
    this.#leftMs += pages * this.#msPerPage
  }
}
