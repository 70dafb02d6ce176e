import type { Socket } from 'node:net'
import { Notifier } from '@dwcp/base'
import type { Backend } from '../addon/addon.js'
import { releaseBody } from '../addon/release-body.js'
import type { Hash } from '../hash/hash-contract.js'
import { descriptorOf } from './socket-options.js'
import { endError, type FrameStream, STREAM_END, type StreamSettings } from './stream-contract.js'
import { checkFrame, encodeHead, encodeOpenHead, HEAD_BYTES, type ReceivedStreamFrame, type StreamFrame } from './stream-frame.js'
import { StreamParser } from './stream-parser.js'
import { Sealer } from './stream-seal.js'

/** What a frame counts in the queue in addition to its body, as in native/stream/stream_link.cc. */
const FRAME_COST = 256
/** How much is read from one socket in one turn of the event loop. */
const TURN_BYTES = 262_144

/** Carries frames on a socket of Node, plain or under TLS: the JavaScript counterpart of {@link NativeFrameStream}. */
export class SocketFrameStream implements FrameStream {
  readonly backend: Backend
  readonly frames: AsyncIterable<readonly ReceivedStreamFrame[]>
  sendQueueBytes: number
  readonly #socket: Socket
  readonly #hash: Hash
  readonly #settings: StreamSettings
  readonly #parser: StreamParser
  readonly #sealer: Sealer | undefined
  #arrived: ReceivedStreamFrame[] = []
  #arrivedCost = 0
  #end: number = STREAM_END.open
  #cause = 'the socket was closed'
  #turnBytes = 0
  #isEnding = false
  #hasPeerEnded = false
  readonly #framesArrived: Notifier = new Notifier()
  readonly #queueShrank: Notifier = new Notifier()

  constructor(socket: Socket, backend: Backend, hash: Hash, received: Uint8Array, settings: StreamSettings) {
    this.backend = backend
    this.#socket = socket
    this.#hash = hash
    this.#settings = settings
    this.sendQueueBytes = settings.sendQueueBytes
    this.#parser = new StreamParser(hash, settings)
    this.#sealer = settings.secrets && new Sealer(settings.secrets.send, settings.rekeyBytes)
    this.frames = this.#read()
    this.#receive(Buffer.from(received.buffer, received.byteOffset, received.byteLength))
    socket
      .on('data', (bytes: Buffer) => {
        this.#receive(bytes)
        this.#limitTurn(bytes.byteLength)
        // TLS decrypts each record into a new buffer. Left to the garbage collector, these would make it search the whole heap again and again.
        if ('encrypted' in socket) releaseBody(bytes)
      })
      .on('end', () => this.#endWithPeer())
      .on('error', (error) => this.#finish(STREAM_END.system, error.message))
      .on('close', () => this.#finish(this.#hasPeerEnded ? STREAM_END.ended : STREAM_END.system))
    if (socket.destroyed) this.#finish(STREAM_END.system)
    else this.#resumeReading()
  }

  readonly #onSent = (): void => {
    if (this.writable) this.#queueShrank.notify()
  }

  get descriptor(): number | undefined {
    return descriptorOf(this.#socket)
  }

  get sentBytes(): number {
    return this.#socket.bytesWritten
  }

  get receivedBytes(): number {
    return this.#socket.bytesRead
  }

  get writable(): boolean {
    return this.#end === STREAM_END.open && !this.#isEnding && this.#socket.writableLength < this.sendQueueBytes
  }

  write(frame: StreamFrame): boolean {
    checkFrame(frame)
    if (this.#end !== STREAM_END.open || this.#isEnding) return false
    const parts = this.#sealer
      ? this.#sealer.frame(encodeHead(frame, HEAD_BYTES), frame.body)
      : [encodeOpenHead(this.#hash, frame), frame.body]
    this.#socket.cork()
    // The write callback is used instead of 'drain', which the socket emits only after its own limit was exceeded.
    for (const part of parts) if (part.byteLength > 0) this.#socket.write(part, this.#onSent)
    process.nextTick(() => this.#socket.uncork())
    return this.writable
  }

  async drained(): Promise<void> {
    while (this.#end === STREAM_END.open && !this.writable) await this.#queueShrank.wait()
  }

  async close(): Promise<void> {
    this.#isEnding = true
    if (this.#end === STREAM_END.open) this.#socket.end()
    while (this.#end === STREAM_END.open) await this.#queueShrank.wait()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  destroy(): void {
    this.#finish(STREAM_END.closed)
  }

  async *#read(): AsyncGenerator<readonly ReceivedStreamFrame[]> {
    try {
      // The loop runs until the stream has ended.
      for (;;) {
        const batch = this.#arrived
        if (batch.length > 0) {
          this.#arrived = []
          this.#arrivedCost = 0
          this.#resumeReading()
          yield batch
          continue
        }
        const error = endError(this.#end, this.#cause)
        if (error) throw error
        if (this.#end !== STREAM_END.open) return
        await this.#framesArrived.wait()
      }
    } finally {
      this.destroy()
    }
  }

  #receive(bytes: Buffer): void {
    if (this.#end !== STREAM_END.open) return
    const end = this.#parser.push(bytes, (frame) => {
      this.#arrived.push(frame)
      this.#arrivedCost += frame.body.byteLength + FRAME_COST
    })
    if (end !== STREAM_END.open) return this.#finish(end)
    if (this.#arrived.length > 0) this.#framesArrived.notify()
  }

  /**
   * Pauses reading until the next turn of the event loop. libuv would read up to 2 MiB from one socket before the next one, and small
   * frames on other sockets would have to wait.
   */
  #limitTurn(bytes: number): void {
    if (this.#turnBytes === 0) {
      setImmediate(() => {
        this.#turnBytes = 0
        this.#resumeReading()
      })
    }
    this.#turnBytes += bytes
    if (this.#turnBytes >= TURN_BYTES || this.#arrivedCost >= this.#settings.receiveQueueBytes) this.#socket.pause()
  }

  #resumeReading(): void {
    if (this.#end === STREAM_END.open && this.#turnBytes < TURN_BYTES && this.#arrivedCost < this.#settings.receiveQueueBytes)
      this.#socket.resume()
  }

  /** Handles the peer's end. The queued frames are still sent, and then the socket closes. */
  #endWithPeer(): void {
    if (!this.#parser.isBetweenFrames) return this.#finish(STREAM_END.cutOff)
    this.#isEnding = true
    this.#hasPeerEnded = true
    this.#socket.end()
  }

  #finish(end: number, cause = this.#cause): void {
    if (this.#end !== STREAM_END.open) return
    this.#end = end
    this.#cause = cause
    this.#socket.destroy()
    this.#framesArrived.notify()
    this.#queueShrank.notify()
  }
}
