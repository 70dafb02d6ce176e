import { isArrayBuffer } from 'node:util/types'

/**
 * Reuses buffers of one length that go to another thread and come back. V8 counts the bytes of each new one against the small heap of
 * its thread, and collects garbage after a few of them. A buffer that comes back costs nothing.
 */
export class BufferPool {
  readonly #lengthBytes: number
  readonly #maxSpare: number
  readonly #spare: ArrayBuffer[] = []

  constructor(lengthBytes: number, mostSpare: number) {
    this.#lengthBytes = lengthBytes
    this.#maxSpare = mostSpare
  }

  /** Returns a buffer, which may still have its previous content. */
  take(): ArrayBuffer {
    return this.#spare.pop() ?? new ArrayBuffer(this.#lengthBytes)
  }

  /**
   * Takes back a buffer that nobody reads any more. It is left to the garbage collector if it has another length, was detached, is
   * already in the pool, or is one too many.
   */
  giveBack(buffer: ArrayBufferLike): void {
    const fits = isArrayBuffer(buffer) && buffer.byteLength === this.#lengthBytes
    if (fits && this.#spare.length < this.#maxSpare && !this.#spare.includes(buffer)) this.#spare.push(buffer)
  }
}
