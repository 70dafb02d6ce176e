import { isUint8Array } from 'node:util/types'
import type { ObjectProgress } from '@dwcp/interface'
import { amstError } from '../errors.js'
import { FRAME, type Frame } from '../protocol/frame.js'
import { encodeEndFrame, type WindowUpdate } from '../protocol/frame-bodies.js'
import { iteratorOf, type StreamSource } from '../storage/sources.js'
import type { Stream } from '../streams/stream.js'
import { Outgoing } from './outgoing-object.js'
import { CHUNK_COST_BYTES, type OutgoingEnvironment } from './send-window.js'

/**
 * Sends an object whose source can be read only once. It reads as fast as the window allows, and keeps each chunk until it is acknowledged.
 */
export class OutgoingStream extends Outgoing {
  protected readonly algorithm = 'xxh3-128'
  readonly #lengthBytes: number | undefined
  readonly #source: AsyncIterator<Uint8Array>
  /** The chunks that are not acknowledged, by their number. */
  readonly #kept = new Map<number, Frame>()
  #nextSequence = 0
  #received = 0
  /**
   * Whether a chunk was sent more than once. Then a stream may still be reading its bytes although another stream's copy is acknowledged.
   */
  #isSentTwice = false
  #releasedBytes = 0
  #sentBytes = 0

  constructor(id: number, source: StreamSource, environment: OutgoingEnvironment) {
    super(id, environment)
    this.#lengthBytes = source.lengthBytes
    this.#source = iteratorOf(source)
  }

  get backlogBytes(): number {
    return (this.#lengthBytes ?? this.#sentBytes) - this.ackedBytes
  }

  async run(): Promise<void> {
    const { chunkBytes, hash, sender } = this.environment
    const whole = hash.stream()
    try {
      for (let step = await this.#source.next(); !step.done && !this.isOver; step = await this.#source.next()) {
        if (!isUint8Array(step.value)) throw new TypeError('a source must give Uint8Array: use a Readable without an encoding')
        for (let offset = 0; offset < step.value.byteLength;) {
          const body = step.value.subarray(offset, offset + Math.min(chunkBytes, sender.streamQueueBytes))
          offset += body.byteLength
          whole.update(body)
          await this.window.waitForCredit(body.byteLength + CHUNK_COST_BYTES)
          if (this.isOver) return
          this.#add(body)
        }
      }
      if (this.isOver) return
      if (this.#sentBytes !== (this.#lengthBytes ?? this.#sentBytes)) throw this.#wrongLength()
      this.endFrame = { chunks: this.#nextSequence, lengthBytes: this.#sentBytes, digest: whole.digest() }
      sender.sendControl(FRAME.end, this.id, encodeEndFrame(this.endFrame))
    } catch (error) {
      this.fail(error)
    }
  }

  requeue(stream: Stream): void {
    this.#sendAgain(this.window.takeLost(stream))
  }

  resend(sequence: number): void {
    this.#sendAgain([sequence])
  }

  #sendAgain(sequences: readonly number[]): void {
    const chunks = sequences.flatMap((sequence) => this.#kept.get(sequence) ?? [])
    this.#isSentTwice ||= chunks.length > 0
    this.window.pushAgain(chunks)
  }

  have(): void {
    throw amstError('ERR_AMST_PROTOCOL', `the peer reported blocks of object ${this.id}, which is not sent in blocks`)
  }

  updateWindow({ received, granted }: WindowUpdate): void {
    if (received > this.#nextSequence)
      throw amstError('ERR_AMST_PROTOCOL', `the peer acknowledges chunk ${received} of ${this.#nextSequence}`)
    for (; this.#received < received; this.#received += 1) {
      this.ackedBytes += this.#kept.get(this.#received)?.body.byteLength ?? 0
      this.#kept.delete(this.#received)
      this.window.acknowledge(this.#received)
    }
    this.window.grant(granted, this.ackedBytes + this.#received * CHUNK_COST_BYTES)
    this.reportProgress()
  }

  override fail(reason: unknown): void {
    if (this.isOver) return
    super.fail(reason)
    // Not awaited: if the source is being read, it ends only after that.
    Promise.resolve(this.#source.return?.()).catch(() => undefined)
  }

  protected override finish(): void {
    super.finish()
    this.#kept.clear()
  }

  #add(body: Uint8Array): void {
    if (this.#nextSequence > 0xffff_ffff) throw amstError('ERR_AMST_LIMIT', 'an object has at most 2^32 chunks: give larger pieces')
    const chunk: Frame = { type: FRAME.chunk, id: this.id, sequence: this.#nextSequence, body }
    this.#nextSequence += 1
    this.#sentBytes += body.byteLength
    if (this.#sentBytes > (this.#lengthBytes ?? this.#sentBytes)) throw this.#wrongLength()
    this.#kept.set(chunk.sequence, chunk)
    this.window.push(chunk, body.byteLength + CHUNK_COST_BYTES)
  }

  protected progress(): ObjectProgress {
    const { ackedBytes } = this
    if (!this.#isSentTwice) this.#releasedBytes = ackedBytes
    const progress = { ackedBytes, releasedBytes: this.#releasedBytes }
    return this.#lengthBytes === undefined ? progress : { ...progress, lengthBytes: this.#lengthBytes }
  }

  #wrongLength(): Error {
    return amstError(
      'ERR_AMST_SOURCE_LENGTH',
      `the source was announced as ${this.#lengthBytes} bytes and gave ${this.#sentBytes}: announce what it gives, or nothing`,
    )
  }
}
