import type { TrafficClass } from '@dwcp/interface'
import { amstError } from '../errors.js'
import { ChunkQueue } from '../objects/chunk-queue.js'
import type { ObjectSender, Outgoing } from '../objects/outgoing-object.js'
import type { FrameType } from '../protocol/frame.js'
import { SendScheduler } from '../scheduling/send-scheduler.js'
import { QUEUE_BYTES_MIN } from '../streams/congestion-control.js'
import { SessionPacer } from '../streams/path-pacer.js'
import type { Stream } from '../streams/stream.js'
import type { ControlQueue } from './control-queue.js'
import type { SessionEnvironment } from './session-environment.js'
import type { SessionStreams } from './session-streams.js'

export interface SendLoopEvents {
  /** The path of this stream has become longer, so that its streams should be replaced. */
  readonly moved: (stream: Stream) => void
  /** The peer leaves too much unread. */
  readonly overflowed: (error: Error) => void
}

/** Puts control frames and the chunks of objects onto the streams of a session, as far as its rate limits allow. */
export class SendLoop implements ObjectSender {
  readonly scheduler: SendScheduler
  readonly chunks: ChunkQueue = new ChunkQueue()
  readonly pacer: SessionPacer
  /** How long a wide-area path has waited for the sources of objects, in all. */
  starvedMs = 0
  readonly #environment: SessionEnvironment
  readonly #streams: SessionStreams
  readonly #controlQueue: ControlQueue
  readonly #events: SendLoopEvents
  #lastStream: Stream | undefined
  #isOver = false

  constructor(environment: SessionEnvironment, streams: SessionStreams, controlQueue: ControlQueue, events: SendLoopEvents) {
    this.#environment = environment
    this.#streams = streams
    this.#controlQueue = controlQueue
    this.#events = events
    const { classes, clock, sharedRate: shared } = environment
    this.scheduler = new SendScheduler({ clock, classes, shared, ready: () => this.pump() })
    this.pacer = new SessionPacer({
      clock,
      streams: () => streams.data(),
      isSending: () => !this.#isOver && !this.chunks.isEmpty,
      moved: events.moved,
      starved: (spanMs) => (this.starvedMs += spanMs),
    })
  }

  get isWideArea(): boolean {
    return this.#streams.data().some(({ congestion }) => congestion.hasLongPath)
  }

  get streamQueueBytes(): number {
    return this.#streams.data().reduce((most, { congestion }) => Math.max(most, congestion.queueBytes), QUEUE_BYTES_MIN)
  }

  add(object: Outgoing, className: TrafficClass): void {
    this.chunks.add(object, className)
    this.pacer.begin()
  }

  remove(object: Outgoing): void {
    this.chunks.remove(object)
  }

  /** Queues a control frame or message. @param expiresAtMs - When it is dropped instead of sent, in ms since the Unix epoch. */
  sendControl(type: FrameType, id: number, body: Uint8Array, expiresAtMs?: number): void {
    if (this.#isOver) return
    const { queueBytes } = this.#environment.limits
    this.#controlQueue.push(type, id, body, expiresAtMs)
    // A peer that asks and never reads must not make the queue of answers grow without bound.
    if (this.#controlQueue.heldBytes > 2 * queueBytes)
      return this.#events.overflowed(
        amstError('ERR_AMST_LIMIT', `the peer does not read its answers: more than ${2 * queueBytes} bytes are waiting`),
      )
    this.pump()
  }

  pump(): void {
    const nowMs = this.#environment.clock.nowMs()
    const control = this.#streams.control()
    while (control?.writable && !this.#controlQueue.idle && this.scheduler.admitsControl()) {
      const frame = this.#controlQueue.next(nowMs)
      if (!frame) break
      control.write(frame)
      this.scheduler.spendControl(frame.body.byteLength)
    }
    // Most messages are sent while there is no object: the rest would be wasted work.
    if (this.chunks.isEmpty) return
    const isWaiting = (name: TrafficClass): boolean => this.chunks.isWaiting(name)
    for (let stream = this.#nextStream(); stream; stream = this.#nextStream()) {
      const name = this.scheduler.next(isWaiting)
      const chunk = name && this.chunks.next(name, stream)
      if (!chunk) return
      stream.congestion.limit(this.scheduler.streamBytesPerSecond)
      stream.write(chunk)
      this.#lastStream = stream
      this.scheduler.spend(name, chunk.body.byteLength)
    }
  }

  streamAdded(): void {
    this.pump()
    if (!this.chunks.isEmpty) this.pacer.begin()
  }

  stop(): void {
    this.#isOver = true
    this.pacer.stop()
    this.scheduler.stop()
  }

  /** Streams take turns, so that even a small object uses all of them at once. */
  #nextStream(): Stream | undefined {
    const streams = this.#streams.data()
    const next = streams.findIndex((stream) => stream === this.#lastStream) + 1
    return [...streams.slice(next), ...streams.slice(0, next)].find((stream) => stream.writable)
  }
}
