import { PAGE_BYTES } from '../stream/stream-format.js'

/** So many pages are looked at in any case, since a shorter time says more about a busy host than about its rates. */
const FIRST_PAGES = 1 << 15
const GRACE_MS = 250
/** Looking that finds nothing may cost this share of the time that the link would need for the pages. */
const RISKED_RATIO = 0.25

/** Says for how long looking for pages is quicker than sending them. */
export class LookingBudget {
  readonly #msPerPage: number
  #lateMs = performance.now() + GRACE_MS
  #readPages = 0

  /** @param bytesPerSecond - The rate at which the link would carry the pages. */
  constructor(bytesPerSecond: number) {
    this.#msPerPage = (PAGE_BYTES * 1000) / bytesPerSecond
  }

  get isLeft(): boolean {
    return this.#readPages < FIRST_PAGES || performance.now() < this.#lateMs
  }

  /** Counts pages that have been looked at. */
  read(pages: number): void {
    this.#readPages += pages
  }

  /** Counts pages that may turn out not to need the link. */
  risk(pages: number): void {
    this.#lateMs += RISKED_RATIO * pages * this.#msPerPage
  }

  /** Counts pages that were found. */
  save(pages: number): void {
    this.#lateMs += pages * this.#msPerPage
  }
}
