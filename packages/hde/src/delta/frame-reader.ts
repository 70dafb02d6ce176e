import { isUint8Array } from 'node:util/types'
import { type ByteReader, checkBytes, untilAborted } from '@dwcp/base'
import { checkFrames } from '../arguments.js'
import { corrupt, limitExceeded } from '../errors.js'
import { readerOf } from '../reader-of.js'
import { MAGIC } from './format.js'

/** After this many pieces small ones are joined, because each takes some hundred bytes of memory besides its content. */
const PIECES = 1_024
const SMALL_BYTES = 4_096

/** Reads frames from bytes that arrive in pieces of any size. The length of a frame is checked before its bytes are collected. */
export class FrameReader implements AsyncDisposable {
  readonly #source: AsyncIterator<Uint8Array>
  readonly #maxFrameBytes: number
  #parts: Uint8Array[] = []
  /** How many of the parts have been joined, or are too long for that. */
  #joinedCount = 0
  #length = 0
  #ended = false
  #takenBytes = 0

  constructor(source: Uint8Array | AsyncIterable<Uint8Array>, mostBytes: number, signal?: AbortSignal) {
    checkFrames('frames', source)
    this.#source = (isUint8Array(source) ? yieldOnce(source) : untilAborted(source, signal))[Symbol.asyncIterator]()
    this.#maxFrameBytes = mostBytes
  }

  get takenBytes(): number {
    return this.#takenBytes
  }

  async magic(magic: Uint8Array = MAGIC): Promise<void> {
    if (Buffer.compare(await this.#take(magic.length), magic) !== 0) throw corrupt('a stream of another kind, or something else')
  }

  async frame(): Promise<Uint8Array> {
    let length = 0
    for (let scale = 1; scale <= this.#maxFrameBytes; scale *= 128) {
      const [byte = 0] = await this.#take(1)
      length += (byte % 128) * scale
      if (length > this.#maxFrameBytes) throw limitExceeded('the length of a frame', length, this.#maxFrameBytes, 'raise what limits allow')
      if (byte < 128) return this.#take(length)
    }
    throw corrupt('a length that does not end')
  }

  /** Reads the next frame, and returns a reader of its fields. */
  async fields(): Promise<ByteReader> {
    return readerOf(await this.frame())
  }

  /** Yields the bytes that were not read yet, as they arrive, and closes the source at the end. */
  async *rest(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      while (this.#length > 0 || !(await this.atEnd())) yield this.#take(this.#length)
    } finally {
      await this[Symbol.asyncDispose]()
    }
  }

  async atEnd(): Promise<boolean> {
    await this.#fill(1)
    return this.#length === 0
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return?.()
  }

  async #take(length: number): Promise<Uint8Array> {
    await this.#fill(length)
    if (this.#length < length) throw corrupt('a stream that ends early')
    const [first] = this.#parts
    const joined = this.#parts.length === 1 && first !== undefined ? first : Buffer.concat(this.#parts, this.#length)
    this.#parts = joined.length === length ? [] : [joined.subarray(length)]
    this.#joinedCount = 0
    this.#length -= length
    this.#takenBytes += length
    return joined.subarray(0, length)
  }

  async #fill(length: number): Promise<void> {
    while (this.#length < length && !this.#ended) {
      const { done, value } = await this.#source.next()
      if (done === true) this.#ended = true
      else if (value.length > 0) {
        checkBytes('each part of the frames', value)
        this.#parts.push(value)
        this.#length += value.length
        if (this.#parts.length - this.#joinedCount >= PIECES) this.#joinSmallParts()
      }
    }
  }

  #joinSmallParts(): void {
    const pieces = this.#parts.slice(this.#joinedCount)
    const length = pieces.reduce((sum, piece) => sum + piece.length, 0)
    if (length < PIECES * SMALL_BYTES) this.#parts.splice(this.#joinedCount, pieces.length, Buffer.concat(pieces, length))
    this.#joinedCount = this.#parts.length
  }
}

async function* yieldOnce(bytes: Uint8Array): AsyncGenerator<Uint8Array, void, undefined> {
  yield bytes
}
