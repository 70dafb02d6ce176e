import { amstError } from '../errors.js'
import type { Frame, FrameType } from '../protocol/frame.js'

interface Queued {
  readonly type: FrameType
  readonly id: number
  readonly body: Uint8Array
  readonly expiresAtMs: number
}

/** The memory that a queued frame is counted with, beyond its body. */
const FRAME_COST_BYTES = 128

/**
 * The control frames and messages of one session. They arrive in order, whatever happens to the stream that carries them: each frame is
 * numbered when it is written, kept until the peer acknowledges it, and written again on another stream if the first one dies. The
 * receiving half lets each number pass once.
 */
export class ControlQueue {
  readonly #queueBytes: number
  readonly #queued: Queued[] = []
  /** The frames that the peer has not acknowledged. */
  #sent: Frame[] = []
  /** How many of them were written to the present stream. */
  #writtenCount = 0
  #nextSequence = 1
  heldBytes = 0
  #received = 0
  /** How many frames were received since the last acknowledgement went out. */
  unacknowledged = 0

  constructor(queueBytes: number) {
    this.#queueBytes = queueBytes
  }

  /** Returns the number of the last frame received in order. Every frame header carries it as the acknowledgement. */
  acknowledgement(): number {
    this.unacknowledged = 0
    return this.#received
  }

  get idle(): boolean {
    return this.#queued.length === 0 && this.#writtenCount === this.#sent.length
  }

  hasRoom(bodyBytes: number): boolean {
    return this.heldBytes + bodyBytes + FRAME_COST_BYTES <= this.#queueBytes
  }

  push(type: FrameType, id: number, body: Uint8Array, expiresAtMs: number = Number.POSITIVE_INFINITY): void {
    this.#queued.push({ type, id, body, expiresAtMs })
    this.heldBytes += body.byteLength + FRAME_COST_BYTES
  }

  /** Takes the next frame to write. Expired ones are dropped. */
  next(nowMs: number): Frame | undefined {
    const again = this.#sent[this.#writtenCount]
    if (again) {
      this.#writtenCount += 1
      return again
    }
    for (let queued = this.#queued.shift(); queued; queued = this.#queued.shift()) {
      if (queued.expiresAtMs <= nowMs) {
        this.heldBytes -= queued.body.byteLength + FRAME_COST_BYTES
        continue
      }
      const frame: Frame = { type: queued.type, id: queued.id, sequence: this.#nextSequence, body: queued.body }
      this.#nextSequence = (this.#nextSequence + 1) >>> 0
      this.#sent.push(frame)
      this.#writtenCount += 1
      return frame
    }
    return undefined
  }

  /** Drops the frames up to `sequence`, which the peer has received. Numbers wrap at 2^32. */
  acknowledge(sequence: number): void {
    let count = 0
    for (const frame of this.#sent) {
      if (((sequence - frame.sequence) | 0) < 0) break
      this.heldBytes -= frame.body.byteLength + FRAME_COST_BYTES
      count += 1
    }
    if (count === 0) return
    this.#sent = this.#sent.slice(count)
    this.#writtenCount = Math.max(0, this.#writtenCount - count)
  }

  /** Writes all unacknowledged frames again, because the stream that carried them is dead. */
  retransmit(): void {
    this.#writtenCount = 0
  }

  /**
   * Whether to handle the frame of that number: false if it has arrived before.
   * @throws `ERR_AMST_PROTOCOL` if a number is missing, which a correct sender never causes.
   */
  admit(sequence: number): boolean {
    const ahead = (sequence - this.#received) | 0
    if (ahead > 1) throw amstError('ERR_AMST_PROTOCOL', `control frame ${sequence} came after ${this.#received}`)
    if (ahead < 1) return false
    this.#received = sequence
    this.unacknowledged += 1
    return true
  }
}
