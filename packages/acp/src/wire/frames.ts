import { malformed } from './wire-reader.js'

/** The longest frame that is written. */
const CUT_BYTES = 1 << 20
/** The longest frame that is read. A remembered result must fit into one. */
const FRAME_BYTES_MAX = 1 << 27

/** A frame is a length of 4 bytes, followed by as many bytes. */
export function* frame(bytes: Uint8Array): Generator<Uint8Array, void, undefined> {
  const length = new Uint8Array(4)
  new DataView(length.buffer).setUint32(0, bytes.length)
  yield length
  yield bytes
}

/** Cuts a stream of any length into frames, and ends it with an empty one. */
export async function* framed(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const piece of pieces) for (let at = 0; at < piece.length; at += CUT_BYTES) yield* frame(piece.subarray(at, at + CUT_BYTES))
  yield* frame(new Uint8Array(0))
}

/** Yields the bytes of a source in pieces as long as `piece`. All use its memory, so each is valid until the next one. */
export async function* inPieces(source: AsyncIterable<Uint8Array>, piece: Uint8Array): AsyncGenerator<Uint8Array> {
  let filled = 0
  for await (const bytes of source) {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + piece.length - filled)
      piece.set(part, filled)
      filled += part.length
      at += part.length
      if (filled < piece.length) continue
      yield piece
      filled = 0
    }
  }
  if (filled > 0) yield piece.subarray(0, filled)
}

/** Reads frames out of pieces of any length. */
export class FrameReader implements AsyncDisposable {
  readonly #pieces: AsyncIterator<Uint8Array>
  #piece: Uint8Array = new Uint8Array(0)

  constructor(pieces: AsyncIterable<Uint8Array>) {
    this.#pieces = pieces[Symbol.asyncIterator]()
  }

  /** @throws `ERR_ACP_MALFORMED` if there is no whole frame; errors of the source. */
  async next(): Promise<Uint8Array> {
    const length = await this.#take(4)
    const lengthBytes = new DataView(length.buffer, length.byteOffset, 4).getUint32(0)
    if (lengthBytes > FRAME_BYTES_MAX) throw malformed(`a frame of ${lengthBytes} bytes`)
    return this.#take(lengthBytes)
  }

  /** Yields all following bytes, in pieces of any length. */
  async *rest(): AsyncGenerator<Uint8Array, void, undefined> {
    yield this.#piece
    for (let next = await this.#pieces.next(); next.done !== true; next = await this.#pieces.next()) yield next.value
  }

  /** Stops reading and closes the source. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#pieces.return?.()
  }

  /** Returns the next bytes, without a copy if they are all in one piece. */
  async #take(lengthBytes: number): Promise<Uint8Array> {
    while (this.#piece.length === 0 && lengthBytes > 0) await this.#pull()
    if (this.#piece.length >= lengthBytes) return this.#cut(lengthBytes)
    const parts: Uint8Array[] = []
    for (let left = lengthBytes; left > 0;) {
      if (this.#piece.length === 0) await this.#pull()
      const part = this.#cut(Math.min(left, this.#piece.length))
      parts.push(part)
      left -= part.length
    }
    return Buffer.concat(parts)
  }

  #cut(lengthBytes: number): Uint8Array {
    const part = this.#piece.subarray(0, lengthBytes)
    this.#piece = this.#piece.subarray(lengthBytes)
    return part
  }

  async #pull(): Promise<void> {
    const next = await this.#pieces.next()
    if (next.done === true) throw malformed('it ends too soon')
    this.#piece = next.value
  }
}
