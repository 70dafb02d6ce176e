import type { OnReadOpts, Socket } from 'node:net'
import { Notifier } from '@dwcp/base'

/** With so many unread pieces the socket is paused, which makes its writer wait. */
const MAX_WAITING_PIECES = 2
/** A buffer for each waiting piece, for the one that is being parsed, and for the next read. */
const REUSED_BUFFERS = MAX_WAITING_PIECES + 2
const REUSED_BYTES = 256 << 10
/** Buffers begin with this size. Each disk gets a connection in a pause, and large ones for all would cause a collection of garbage. */
const FIRST_BYTES = 16 << 10

/**
 * Lets a socket read into a few buffers in turn, for a {@link SocketReader}. New ones for each read would cost a collection of garbage
 * for every 30 MB.
 */
export function reusedBuffers(socket: () => Socket): OnReadOpts {
  const buffers: Buffer[] = []
  let reads = 0
  let wantedBytes = FIRST_BYTES
  return {
    buffer() {
      const at = reads++ % REUSED_BUFFERS
      const former = buffers[at]
      return (buffers[at] = former?.length === wantedBytes ? former : Buffer.allocUnsafeSlow(wantedBytes))
    },
    callback(length, buffer) {
      if (length === buffer.length) wantedBytes = REUSED_BYTES
      socket().emit('data', Buffer.from(buffer.buffer, 0, length))
      return true
    },
  }
}

/** Exact reads from a socket. Only what lies across two pieces is copied. */
export class SocketReader {
  /** After `has(n)` or `need(n)`, the next n bytes lie here from `at` on. The caller advances `at`. */
  bytes: Buffer = Buffer.alloc(0)
  at = 0
  readonly #socket: Socket
  readonly #pieces: Buffer[] = []
  readonly #changed = new Notifier()
  #waitingBytes = 0
  #isClosed: boolean

  constructor(socket: Socket) {
    this.#socket = socket
    // A cancelled move may have closed it while QEMU was still answering the command that uses it.
    this.#isClosed = socket.closed
    socket.on('data', (piece: Buffer) => {
      this.#waitingBytes += piece.length
      if (this.#pieces.push(piece) >= MAX_WAITING_PIECES) socket.pause()
      this.#changed.notify()
    })
    // The reader learns of an error by the end of the bytes.
    socket.on('error', () => undefined)
    socket.on('close', () => {
      this.#isClosed = true
      this.#changed.notify()
    })
  }

  has(length: number): boolean {
    const ready = this.bytes.length - this.at
    if (ready >= length) return true
    if (ready + this.#waitingBytes < length) return false
    if (ready === 0 && (this.#pieces[0]?.length ?? 0) >= length) this.bytes = this.#shift(Number.POSITIVE_INFINITY)
    else {
      const joined = Buffer.allocUnsafe(length)
      for (let filled = this.bytes.copy(joined, 0, this.at); filled < length;) filled += this.#shift(length - filled).copy(joined, filled)
      this.bytes = joined
    }
    this.at = 0
    return true
  }

  /** Resolves when so many bytes are there, or when the socket has closed. It takes none of them. */
  async arrived(length: number): Promise<void> {
    while (this.bytes.length - this.at + this.#waitingBytes < length && !this.#isClosed) {
      // The socket may use the buffers of these again before enough has come.
      this.bytes = keep(this.bytes.subarray(this.at))
      this.at = 0
      for (const [index, piece] of this.#pieces.entries()) this.#pieces[index] = keep(piece)
      this.#socket.resume()
      await this.#changed.wait()
    }
  }

  async need(length: number): Promise<void> {
    await this.arrived(length)
    if (!this.has(length)) throw new Error('the connection to QEMU ended early')
  }

  async read(length: number): Promise<Buffer> {
    if (!this.has(length)) await this.need(length)
    this.at += length
    return Buffer.from(this.bytes.subarray(this.at - length, this.at))
  }

  /** Fills `target` with the next bytes. */
  async readInto(target: Buffer): Promise<void> {
    for (let filled = 0; filled < target.length;) {
      if (!this.has(1)) await this.need(1)
      const copied = this.bytes.copy(target, filled, this.at)
      this.at += copied
      filled += copied
    }
  }

  /** Stops reading, so that a pipe can go on. Returns what has been read and not been used. */
  handOver(): Buffer {
    this.#socket.pause()
    const unused = Buffer.concat([this.bytes.subarray(this.at), ...this.#pieces.splice(0)])
    this.takeBack(Buffer.alloc(0))
    return unused
  }

  /** Goes on after `handOver`, with what the pipe has read and not used. */
  takeBack(unused: Uint8Array): void {
    this.bytes = Buffer.from(unused)
    this.at = 0
    this.#waitingBytes = 0
  }

  /** Reads until the socket closes. Undefined if that gives more than `maxBytes`. */
  async rest(maxBytes: number): Promise<Buffer | undefined> {
    await this.arrived(maxBytes + 1)
    const length = this.bytes.length - this.at + this.#waitingBytes
    return length > maxBytes ? undefined : this.read(length)
  }

  #shift(maxBytes: number): Buffer {
    const piece = this.#pieces.shift() ?? Buffer.alloc(0)
    if (piece.length > maxBytes) this.#pieces.unshift(piece.subarray(maxBytes))
    this.#waitingBytes -= Math.min(maxBytes, piece.length)
    return piece.length > maxBytes ? piece.subarray(0, maxBytes) : piece
  }
}

function keep(piece: Buffer): Buffer {
  return piece.buffer.byteLength === REUSED_BYTES ? Buffer.from(piece) : piece
}
