/** V8 keeps arrays up to this size in its own heap, where they are cheap. */
const HEAP_BYTES = 64
/** For larger arrays, copying takes as long as allocating, so sharing memory saves little. */
const LARGE_BYTES = 4096
/** Each piece of memory is twice as large as the one before, so that a slab with few copies stays small. */
const FIRST_BYTES = LARGE_BYTES
const MOST_BYTES = 65_536

/**
 * Puts small copies next to each other into larger pieces of memory, because V8 takes microseconds to allocate and free the memory of one
 * array. A piece stays in memory as long as any copy in it is used. So use one slab only for copies that are dropped in the order in which
 * they were made. No copy may leave this package: transferring its buffer would detach all others in it.
 */
export class Slab {
  #memory = new ArrayBuffer(0)
  #length = 0

  copy(bytes: Uint8Array): Uint8Array {
    const { length } = bytes
    if (!isShared(length)) return new Uint8Array(bytes)
    if (this.#length + length > this.#memory.byteLength) {
      this.#memory = new ArrayBuffer(Math.min(Math.max(2 * this.#memory.byteLength, FIRST_BYTES), MOST_BYTES))
      this.#length = 0
    }
    const copy = new Uint8Array(this.#memory, this.#length, length)
    this.#length += length
    copy.set(bytes)
    return copy
  }
}

const isShared = (length: number): boolean => length > HEAP_BYTES && length <= LARGE_BYTES

/** Moves a copy into memory of its own, if it outlives its neighbours. @param copy - A copy that a {@link Slab} made. */
export const apart = (copy: Uint8Array): Uint8Array => (isShared(copy.length) ? new Uint8Array(copy) : copy)
