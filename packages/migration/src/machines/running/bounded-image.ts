import { PAGE_BYTES } from '../stream/stream-format.js'

/** The most that the encoder's image holds of a machine, on each of the two nodes. */
const IMAGE_BYTES = 384 << 20
/** This part of it is left for small rounds, whose differences decide how long the guest stands still. */
const SMALL_ROUND_BYTES = 64 << 20
/** Of a larger round, the image could hold too little to be of use. */
const LARGEST_ROUND_BYTES = 1 << 30

/** Decides which pages of a memory go into the encoder's image, so that a node's memory does not grow with its guests. */
export class BoundedImage {
  /** Whether the image has all pages so far, and so becomes a baseline. */
  isWhole = true
  readonly #isKept: Uint8Array
  #keptBytes = 0
  #limitBytes = 0
  #mustPass = false

  constructor(regionPages: number) {
    this.#isKept = new Uint8Array(Math.ceil(regionPages / 8))
  }

  /** Call this before each round, with about its size. */
  expect(roundBytes: number): void {
    if (roundBytes > LARGEST_ROUND_BYTES) this.#limitBytes = 0
    else this.#limitBytes = IMAGE_BYTES - (roundBytes > SMALL_ROUND_BYTES ? SMALL_ROUND_BYTES : 0)
  }

  /** Call this when pages have reached the target in another way. The codec learns of that only from a chunk that passes. */
  noteGap(): void {
    this.#mustPass = true
  }

  /** Whether these pages must stay out of the image. */
  passes(pages: Uint32Array): boolean {
    if (pages.length === 0) return false
    const newBytes = pages.filter((page) => ((this.#isKept[page >>> 3] ?? 0) & (1 << (page & 7))) === 0).length * PAGE_BYTES
    const passes = this.#mustPass || (newBytes > 0 && this.#keptBytes + newBytes > this.#limitBytes)
    this.#mustPass = false
    this.isWhole &&= !passes
    if (passes) return true
    this.#keptBytes += newBytes
    for (const page of pages) this.#isKept[page >>> 3] = (this.#isKept[page >>> 3] ?? 0) | (1 << (page & 7))
    return false
  }
}
