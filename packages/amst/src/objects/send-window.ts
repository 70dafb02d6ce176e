import { Notifier } from '@dwcp/base'
import type { ObjectProgress } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { FRAME, type Frame, type SendControl } from '../protocol/frame.js'
import { encodeLength } from '../protocol/frame-bodies.js'
import type { Stream } from '../streams/stream.js'

/** Sends the chunks of objects, and control frames about them. */
export interface ChunkSender {
  /** Whether a stream has a wide-area path. */
  readonly isWideArea: boolean
  /** How many bytes may be queued on one stream now. */
  readonly streamQueueBytes: number
  readonly sendControl: SendControl
  /** Sends chunks as far as streams and rate limits allow. Call it when an object has new ones ready. */
  pump(): void
}

export interface OutgoingEnvironment {
  readonly hash: Hash
  readonly chunkBytes: number
  /** How much may be sent before the receiver has answered. */
  readonly initialWindowBytes: number
  readonly windowBytesMax: number
  readonly sender: ChunkSender
  readonly onProgress: ((progress: ObjectProgress) => void) | undefined
}

/** What a chunk takes of the window beyond its bytes, because each chunk also costs the receiver memory for its bookkeeping. */
export const CHUNK_COST_BYTES = 256
/** How many chunks are read in advance, so that a socket never waits for the source. */
const READY_CHUNKS = 8
/**
 * On a wide-area path the peer is told that the window runs out once less than this share of it is left: by the time it answers, as much
 * again has been sent, because new streams double their rate with each round trip.
 */
const WIDE_AREA_BLOCKED_SHARE = 0.5

/** The flow-control window of one outgoing object, the chunks that wait for a stream, and the streams that carry the others. */
export class SendWindow {
  readonly #id: number
  readonly #sender: ChunkSender
  readonly #maxBytes: number
  readonly #ready: { readonly frame: Frame; readonly isRepeated: boolean }[] = []
  /** The stream to which each unacknowledged chunk was last written, by the chunk's number. */
  readonly #carriers = new Map<number, Stream>()
  #granted: number
  #windowBytes: number
  /** The grant that was last reported as used up: each is reported once. */
  #blockedAt = -1
  #spent = 0
  resentBytes = 0
  #isOver = false
  readonly #changes = new Notifier()

  constructor(id: number, { initialWindowBytes, sender, windowBytesMax }: OutgoingEnvironment) {
    this.#id = id
    this.#sender = sender
    this.#maxBytes = windowBytesMax
    this.#granted = initialWindowBytes
    this.#windowBytes = initialWindowBytes
  }

  /** Whether a chunk is ready to be sent. */
  get isReady(): boolean {
    return this.#ready.length > 0
  }

  /**
   * Waits until another chunk may be queued and the window has room for it.
   * @param costBytes - What the chunk takes of the window; 0 if it was sent before.
   * @param isUseless - Ends the wait if it returns true. Called at each {@link SendWindow.wake}.
   */
  async waitForCredit(costBytes: number, isUseless: () => boolean = () => false): Promise<void> {
    const isPastGrant = (): boolean => this.#spent + costBytes > this.#granted
    while (!this.#isOver && !isUseless() && (this.#ready.length >= READY_CHUNKS || isPastGrant())) {
      if (isPastGrant() && this.#ready.length === 0) this.#reportBlocked()
      await this.#changes.wait()
    }
  }

  wake(): void {
    this.#changes.notify()
  }

  /** Queues a chunk. @param costBytes - What it takes of the window; 0 if it was sent before. */
  push(frame: Frame, costBytes: number): void {
    this.#spent += costBytes
    this.#ready.push({ frame, isRepeated: costBytes === 0 })
    const blockedShare = this.#sender.isWideArea ? WIDE_AREA_BLOCKED_SHARE : 0
    if (this.#granted - this.#spent < blockedShare * this.#windowBytes) this.#reportBlocked()
    this.#sender.pump()
  }

  /** Puts chunks that were sent before at the front of the queue. */
  pushAgain(frames: readonly Frame[]): void {
    const waiting = new Set(this.#ready.map(({ frame }) => frame))
    this.#ready.unshift(...frames.filter((frame) => !waiting.has(frame)).map((frame) => ({ frame, isRepeated: true })))
    this.#sender.pump()
  }

  /** Takes the next chunk, to send it on that stream. */
  take(stream: Stream): Frame | undefined {
    const chunk = this.#ready.shift()
    if (!chunk) return undefined
    const { frame, isRepeated } = chunk
    if (isRepeated) this.resentBytes += frame.body.byteLength
    this.#carriers.set(frame.sequence, stream)
    if (this.#ready.length < READY_CHUNKS) this.#changes.notify()
    return frame
  }

  acknowledge(sequence: number): void {
    this.#carriers.delete(sequence)
  }

  /** Forgets a dead stream. @returns the numbers of the chunks that it carried. */
  takeLost(stream: Stream): readonly number[] {
    const lost = [...this.#carriers].flatMap(([sequence, carrier]) => (carrier === stream ? [sequence] : []))
    for (const sequence of lost) this.#carriers.delete(sequence)
    return lost
  }

  /** Applies a window update. This end's own limit also applies, because it keeps chunks in memory until they are acknowledged. */
  grant(granted: number, ackedCostBytes: number): void {
    this.#granted = Math.max(this.#granted, Math.min(granted, ackedCostBytes + this.#maxBytes))
    this.#windowBytes = this.#granted - ackedCostBytes
    this.#changes.notify()
  }

  #reportBlocked(): void {
    if (this.#blockedAt === this.#granted) return
    this.#blockedAt = this.#granted
    this.#sender.sendControl(FRAME.blocked, this.#id, encodeLength(this.#granted))
  }

  stop(): void {
    this.#isOver = true
    this.#ready.length = 0
    this.#changes.notify()
  }
}
