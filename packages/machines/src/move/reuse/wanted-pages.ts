import { HINT_BYTES } from './hints.js'
import type { MessageOf } from './messages.js'
import { bytesOf, invalid, numbersOf } from './protocol.js'

/** @param previousPage - The last page of the message before this one, or 0. */
export function hintsMessage(pages: Uint32Array, hints: Uint8Array, previousPage: number): MessageOf<'hints'> {
  return { type: 'hints', pageSteps: pages.map((page, index) => page - (pages[index - 1] ?? previousPage)), hints }
}

/** The pages of an arriving memory, by their hints. It takes 22 bytes for each. */
export class WantedPages {
  /** They ascend. */
  readonly pages: Uint32Array
  readonly #hints: DataView
  /** Each slot has the index of a page counted from 1, or 0. It is negative once that page has been found. */
  readonly #slots: Int32Array
  /** For each page, the next one with the same hint, counted alike. */
  readonly #next: Int32Array

  constructor(messages: readonly MessageOf<'hints'>[]) {
    const pages = numbersOf(Buffer.concat(messages.map(({ pageSteps }) => bytesOf(pageSteps))))
    const hints = Buffer.concat(messages.map((message) => message.hints))
    this.pages = pages
    this.#hints = new DataView(hints.buffer, hints.byteOffset, hints.length)
    this.#slots = new Int32Array(2 * pages.length + 1)
    this.#next = new Int32Array(pages.length)
    for (let index = 0; index < pages.length; index++) {
      pages[index] = (pages[index] ?? 0) + (pages[index - 1] ?? 0)
      if ((pages[index] ?? 0) <= (pages[index - 1] ?? -1)) throw invalid('its hints are out of order')
      const slot = this.#slotOf(this.#hints, index * HINT_BYTES)
      if (slot < 0) continue
      this.#next[index] = this.#slots[slot] ?? 0
      this.#slots[slot] = index + 1
    }
  }

  /**
   * Searches for the wanted pages among these hints. Each is found only once.
   *
   * @param offsetOf - Where the page with the hint of this index lies in its file, if it lies anywhere.
   * @param onFound - Gets an index of `pages`.
   */
  match(hints: Uint8Array, offsetOf: (index: number) => number | undefined, onFound: (wanted: number, offsetBytes: number) => void): void {
    const view = new DataView(hints.buffer, hints.byteOffset, hints.length)
    for (let at = 0; at + HINT_BYTES <= hints.length; at += HINT_BYTES) {
      const slot = this.#slotOf(view, at)
      const first = slot < 0 ? 0 : (this.#slots[slot] ?? 0)
      const offsetBytes = first > 0 ? offsetOf(at / HINT_BYTES) : undefined
      if (offsetBytes === undefined) continue
      this.#slots[slot] = -first
      for (let each = first; each > 0; each = this.#next[each - 1] ?? 0) onFound(each - 1, offsetBytes)
    }
  }

  /** The slot that has a hint, or the free one where it belongs. It gives up with -1, since a guest can choose hints that crowd together. */
  #slotOf(view: DataView, at: number): number {
    const low = view.getInt32(at, true)
    const high = view.getUint16(at + 4, true)
    for (let step = 0, slot = (low >>> 1) % this.#slots.length; step < 128; step++, slot = (slot + 1) % this.#slots.length) {
      const own = (Math.abs(this.#slots[slot] ?? 0) - 1) * HINT_BYTES
      if (own < 0 || (this.#hints.getInt32(own, true) === low && this.#hints.getUint16(own + 4, true) === high)) return slot
    }
    return -1
  }
}
