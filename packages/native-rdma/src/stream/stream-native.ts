import { afterPromises, Notifier } from '@dwcp/base'
import type { Addon, Backend, NativeHandle } from '../addon/addon.js'
import { unavailable } from '../addon/errors.js'
import { endError, type FrameStream, STREAM_END, type StreamSettings } from './stream-contract.js'
import { checkFrame, type ReceivedStreamFrame, type StreamFrame } from './stream-frame.js'

/** What a frame counts in the queue in addition to its body, as in native/stream/stream_link.cc. */
const FRAME_COST = 256
const NUMBERS_PER_TAKE = 3
const DIGEST_BYTES = 16
const TURN_MS = 5

/** Carries frames by the addon, which has taken the connection over. This class only queues frames and fetches the received ones. */
export class NativeFrameStream implements FrameStream {
  readonly backend: Backend
  readonly frames: AsyncIterable<readonly ReceivedStreamFrame[]>
  sendQueueBytes: number
  readonly #addon: Addon
  readonly #link: NativeHandle<'stream'>
  /**
   * The bodies that the addon still reads. The references protect them from the garbage collector. The peer's acknowledgement may come
   * before the addon's report, and a body that its owner has freed by then has no length, so the cost is kept apart.
   */
  #unsentBodies: { readonly body: Uint8Array; readonly costBytes: number }[] = []
  #firstUnsent = 0
  #queuedBytes = 0
  #end: number = STREAM_END.open
  #systemError = 0
  #isEnding = false
  #isFlushing = false
  /** Whether the reader of `frames` is waiting. New frames are then fetched as soon as the addon reports them. */
  #isAwaited = false
  #arrived: ReceivedStreamFrame[] = []
  /** Whether frames may have arrived that were not fetched yet. */
  #hasMore = true
  /** When the current turn of the event loop began, if this stream has worked in it. */
  #turnStartMs: number | undefined
  readonly #framesArrived: Notifier = new Notifier()
  readonly #queueShrank: Notifier = new Notifier()

  /** @throws `ERR_NATIVE_UNAVAILABLE` if the addon cannot take the descriptor or the carrier over. */
  constructor(addon: Addon, backend: Backend, carrier: number | NativeHandle<'carrier'>, received: Uint8Array, settings: StreamSettings) {
    this.backend = backend
    this.#addon = addon
    this.sendQueueBytes = settings.sendQueueBytes
    const rooms = new Uint32Array(256)
    for (const [type, bytes] of settings.bodyBytesMax) rooms[type] = bytes + 1
    const link = addon.streamOpen(
      carrier,
      rooms,
      settings.receiveQueueBytes,
      settings.sendQueueBytes,
      received,
      settings.secrets?.send,
      settings.secrets?.receive,
      settings.rekeyBytes,
      () => this.#onNotify(),
    )
    if (typeof link === 'string') throw unavailable('a native stream', link)
    this.#link = link
    this.frames = this.#read()
  }

  get descriptor(): number | undefined {
    const fd = this.#addon.streamCount(this.#link, 0)
    return fd >= 0 ? fd : undefined
  }

  get sentBytes(): number {
    return this.#addon.streamCount(this.#link, 1)
  }

  get receivedBytes(): number {
    return this.#addon.streamCount(this.#link, 2)
  }

  get writable(): boolean {
    return this.#end === STREAM_END.open && !this.#isEnding && this.#queuedBytes < this.sendQueueBytes
  }

  write(frame: StreamFrame): boolean {
    checkFrame(frame)
    if (this.#end !== STREAM_END.open || this.#isEnding) return false
    const costBytes = frame.body.byteLength + FRAME_COST
    this.#unsentBodies.push({ body: frame.body, costBytes })
    this.#queuedBytes += costBytes
    this.#addon.streamWrite(this.#link, frame.type, frame.id, frame.sequence, frame.ack, frame.body, frame.digest)
    if (!this.#isFlushing) {
      this.#isFlushing = true
      // The flush runs after the promises of this turn, so that the frames which they write are sent by the same system call.
      afterPromises(() => this.#flush())
    }
    return this.writable
  }

  #flush(): void {
    this.#isFlushing = false
    if (this.#end !== STREAM_END.open) return
    this.#releaseSent(this.#addon.streamFlush(this.#link))
    this.#queueShrank.notify()
  }

  async drained(): Promise<void> {
    while (this.#end === STREAM_END.open && !this.writable) await this.#queueShrank.wait()
  }

  async close(): Promise<void> {
    this.#isEnding = true
    if (this.#end === STREAM_END.open) this.#addon.streamEnd(this.#link)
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
        if (this.#isTurnOver()) await new Promise((resolve) => setImmediate(resolve))
        const batch = this.#next()
        if (batch.length > 0) {
          yield batch
          continue
        }
        const error = endError(this.#end, `error ${this.#systemError} of the system`)
        if (error) throw error
        if (this.#end !== STREAM_END.open) return
        this.#isAwaited = true
        await this.#framesArrived.wait()
      }
    } finally {
      this.destroy()
    }
  }

  /**
   * Whether this stream has kept the event loop busy for too long. Frames may arrive faster than they are processed, and other work must
   * get its turn.
   */
  #isTurnOver(): boolean {
    const nowMs = performance.now()
    if (this.#turnStartMs !== undefined) return nowMs - this.#turnStartMs > TURN_MS
    this.#turnStartMs = nowMs
    setImmediate(() => (this.#turnStartMs = undefined))
    return false
  }

  #next(): ReceivedStreamFrame[] {
    const arrived = this.#arrived
    this.#arrived = []
    if (arrived.length > 0 || !this.#hasMore) return arrived
    this.#hasMore = false
    return this.#take(true)
  }

  #onNotify(): void {
    this.#hasMore ||= !this.#isAwaited
    const frames = this.#take(this.#isAwaited)
    if (frames.length > 0) {
      this.#arrived = frames
      this.#isAwaited = false
      this.#framesArrived.notify()
    }
    this.#queueShrank.notify()
  }

  #take(wantsFrames: boolean): ReceivedStreamFrame[] {
    const bodies: ArrayBuffer[] = []
    const numbers = this.#addon.streamTake(this.#link, wantsFrames, bodies)
    const [sent = 0, end = STREAM_END.open, systemError = 0] = numbers
    this.#releaseSent(sent)
    this.#systemError = systemError
    if (end !== STREAM_END.open) this.#finish(end)
    let at = NUMBERS_PER_TAKE
    const number = (): number => numbers[at++] ?? 0
    return bodies.map((body) => {
      const type = number()
      const id = number()
      const sequence = number()
      const ack = number()
      const isIntact = number()
      const digest = new Uint8Array(numbers.buffer, at * numbers.BYTES_PER_ELEMENT, DIGEST_BYTES)
      at += DIGEST_BYTES / numbers.BYTES_PER_ELEMENT
      return { type, id, sequence, ack, body: new Uint8Array(body), digest, intact: isIntact === 1 }
    })
  }

  #releaseSent(frames: number): void {
    const until = this.#firstUnsent + frames
    for (; this.#firstUnsent < until; this.#firstUnsent += 1) this.#queuedBytes -= this.#unsentBodies[this.#firstUnsent]?.costBytes ?? 0
    // The array is shortened only when half of it is sent, so that moving the rest costs little.
    if (this.#firstUnsent < this.#unsentBodies.length / 2) return
    this.#unsentBodies = this.#unsentBodies.slice(this.#firstUnsent)
    this.#firstUnsent = 0
  }

  #finish(end: number): void {
    if (this.#end !== STREAM_END.open) return
    this.#end = end
    this.#addon.streamClose(this.#link)
    this.#unsentBodies = []
    this.#framesArrived.notify()
    this.#queueShrank.notify()
  }
}
