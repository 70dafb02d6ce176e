import { PAGE_BYTES } from '../../qemu/stream/stream-format.js'

/** The most that the shadow copy holds of a machine, on each of the two nodes. */
const SHADOW_BYTES = 384 << 20
/** The part of it that is kept for small rounds, whose differences decide how long the guest stands still. */
const SMALL_ROUND_BYTES = 64 << 20
/** A guest whose QEMU holds more is not expected to fit. Its zeros, and QEMU's own memory, take no space in the shadow copy. */
const LARGEST_GUEST_BYTES = 640 << 20

/**
 * Decides which pages go into the encoder's shadow copy of the target's memory, so that a node's memory does not grow with its guests.
 * Large rounds go there only while the shadow copy can still become a baseline.
 */
export class BoundedShadow {
  /** Whether the shadow copy has all pages so far. */
  isWhole = true
  readonly #isKept: Uint8Array
  #keptBytes = 0
  #isSmallRound = false
  #hasGap: boolean

  constructor(regionPages: number, residentBytes: number) {
    this.#isKept = new Uint8Array(Math.ceil(regionPages / 8))
    this.#hasGap = residentBytes > LARGEST_GUEST_BYTES
  }

  /** Call this before each round but the first, with about its size. */
  expect(roundBytes: number): void {
    this.#isSmallRound = roundBytes <= SMALL_ROUND_BYTES
  }

  /** Call this when pages have reached the target in another way. */
  recordGap(): void {
    this.#hasGap = true
  }

  /** Counts the pages as part of the shadow copy if they fit. Otherwise they bypass it, and it can no longer become a baseline. */
  admit(pages: Uint32Array): 'kept' | 'bypassed' {
    if (pages.length === 0) return 'kept'
    // The codec learns of a gap only from a chunk that bypasses the shadow copy, so even a small round begins with one.
    if (this.#hasGap && (this.isWhole || !this.#isSmallRound)) return this.#bypass()
    const isNew = (page: number): boolean => ((this.#isKept[page >>> 3] ?? 0) & (1 << (page & 7))) === 0
    const newBytes = pages.filter(isNew).length * PAGE_BYTES
    const limitBytes = this.#isSmallRound ? SHADOW_BYTES : SHADOW_BYTES - SMALL_ROUND_BYTES
    if (newBytes > 0 && this.#keptBytes + newBytes > limitBytes) return this.#bypass()
    this.#keptBytes += newBytes
    for (const page of pages) this.#isKept[page >>> 3] = (this.#isKept[page >>> 3] ?? 0) | (1 << (page & 7))
    return 'kept'
  }

  #bypass(): 'bypassed' {
    this.isWhole = false
    this.#hasGap = true
    return 'bypassed'
  }
}
