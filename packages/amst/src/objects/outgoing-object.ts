import type { ObjectProgress, ObjectReceipt, TrafficClass } from '@dwcp/interface'
import { amstError } from '../errors.js'
import type { EndFrame, HaveRange, WindowUpdate } from '../protocol/frame-bodies.js'
import type { Stream } from '../streams/stream.js'
import { type ChunkSender, type OutgoingEnvironment, SendWindow } from './send-window.js'

/** Sends what objects have ready. */
export interface ObjectSender extends ChunkSender {
  /** Lets an object send chunks, in turn with the others of its class. */
  add(object: Outgoing, className: TrafficClass): void
  remove(object: Outgoing): void
}

/** An object that is being sent, from any kind of source. */
export abstract class Outgoing {
  readonly id: number
  protected readonly environment: OutgoingEnvironment
  readonly window: SendWindow
  protected ackedBytes = 0
  /** Known once the whole source has been read. */
  protected endFrame: EndFrame | undefined
  protected isOver = false
  readonly #receipt = Promise.withResolvers<ObjectReceipt>()
  /** Rejects with the source's error, or with the reason given to {@link Outgoing.fail}. */
  readonly receipt: Promise<ObjectReceipt> = this.#receipt.promise

  constructor(id: number, environment: OutgoingEnvironment) {
    this.id = id
    this.environment = environment
    this.window = new SendWindow(id, environment)
  }

  /** Bytes that are not yet acknowledged, as far as the object's length is known. */
  abstract readonly backlogBytes: number
  /** How the digest of the object is computed. */
  protected abstract readonly algorithm: 'xxh3-128' | 'blocks-xxh3-128'
  /** Reads the source until the object is over. Never rejects: if the source fails, the receipt does. */
  abstract run(): Promise<void>
  /** Sends again, on another stream, what was written to this dead one and not acknowledged. */
  abstract requeue(stream: Stream): void
  /** Sends a chunk again, because the receiver found it damaged. */
  abstract resend(sequence: number): void
  abstract updateWindow(credit: WindowUpdate): void
  /** Takes the receiver's report of the blocks that it already has. */
  abstract have(ranges: readonly HaveRange[]): void
  protected abstract progress(): ObjectProgress

  /** The receiving application has completed the object. */
  done(): void {
    if (!this.endFrame) throw amstError('ERR_AMST_PROTOCOL', `the peer completed object ${this.id} before its end`)
    const { digest, lengthBytes } = this.endFrame
    this.ackedBytes = lengthBytes
    this.reportProgress()
    if (this.isOver) return
    this.finish()
    this.#receipt.resolve({ lengthBytes, digest: `${this.algorithm}:${Buffer.from(digest).toString('hex')}` })
  }

  /** Gives the object up: closes its source and drops the chunks that wait. */
  fail(reason: unknown): void {
    if (this.isOver) return
    this.finish()
    this.#receipt.reject(reason)
  }

  protected finish(): void {
    this.isOver = true
    this.window.stop()
  }

  protected reportProgress(): void {
    try {
      this.environment.onProgress?.(this.progress())
    } catch (error) {
      // An error in the caller's callback ends only this object, because others use the session too.
      this.fail(error)
    }
  }
}
