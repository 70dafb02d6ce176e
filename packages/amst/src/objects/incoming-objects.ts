import { AsyncQueue } from '@dwcp/base'
import { amstError } from '../errors.js'
import { FRAME, type ReceivedFrame, type SendControl } from '../protocol/frame.js'
import { decodeChecked, decodeEndFrame, decodeFailure, decodeLength, decodeOpenFrame } from '../protocol/frame-bodies.js'
import type { IncomingTransfer, ObjectReceiver } from '../storage/incoming-transfer.js'
import type { Stream } from '../streams/stream.js'
import { IncomingObjectState } from './incoming-object.js'
import type { ObjectsEnvironment } from './objects-environment.js'

export class IncomingObjects {
  readonly #environment: ObjectsEnvironment
  readonly #sendControl: SendControl
  readonly #windowBytes: number
  /** The objects whose name has no receiver. */
  readonly transfers: AsyncQueue<IncomingTransfer> = new AsyncQueue()
  readonly receivers: Map<string, ObjectReceiver> = new Map()
  readonly #objects = new Map<number, IncomingObjectState>()
  #lastOpened = 0
  received = 0
  corruptChunks = 0
  /** How much the windows of the objects have grown in total. */
  #grownBytes = 0

  constructor(environment: ObjectsEnvironment, sendControl: SendControl) {
    this.#environment = environment
    this.#sendControl = sendControl
    this.#windowBytes = Math.min(environment.limits.objectWindowBytes, environment.allowance.objectWindowBytes)
  }

  get open(): number {
    return this.#objects.size
  }

  /** Handles a chunk. It may arrive before its object's open frame, which travels on another stream. */
  takeChunk(frame: ReceivedFrame, stream: Stream): void {
    let object = this.#objects.get(frame.id)
    if (!object) {
      if (frame.id <= this.#lastOpened) return
      // The open frame is still on its way. If too many wait for theirs, the stream is given up, and the peer sends its chunks again.
      if (this.#objects.size >= 2 * this.#environment.limits.openObjects) {
        return stream.fail(
          amstError('ERR_AMST_LIMIT', 'too many chunks arrived before the open frames of their objects', { retryable: true }),
        )
      }
      object = this.#begin(frame.id)
    }
    if (frame.intact) return object.chunk(frame)
    this.corruptChunks += 1
    object.damaged(frame.sequence)
    stream.countDamaged(this.#environment.limits.corruptChunksPerStream)
  }

  /** Handles a control frame about an object that this end receives. */
  take({ type, id, body }: ReceivedFrame): void {
    const object = this.#objects.get(id)
    switch (type) {
      case FRAME.open:
        return this.#takeOpen(id, body)
      case FRAME.end:
        return object?.end(decodeEndFrame(body))
      case FRAME.cancel: {
        const { code, message } = decodeFailure(body)
        return object?.fail(amstError('ERR_AMST_CANCELLED', `the sender gave the object up: ${message}`, { details: { peerCode: code } }))
      }
      case FRAME.checked:
        return object?.checked(decodeChecked(body))
      case FRAME.blocked:
        return object?.senderBlocked(decodeLength(body))
      default:
        throw amstError('ERR_AMST_PROTOCOL', `a frame of type ${type} is not about objects`)
    }
  }

  failAll(reason: Error): void {
    for (const object of [...this.#objects.values()]) object.fail(reason)
    this.transfers.end()
  }

  #takeOpen(id: number, body: Buffer): void {
    if (id !== this.#lastOpened + 1) throw amstError('ERR_AMST_PROTOCOL', `object ${id} was opened after ${this.#lastOpened}`)
    const { limits } = this.#environment
    const openFrame = decodeOpenFrame(body, limits.chunkBytes)
    if (openFrame.metadata.byteLength > limits.metadataBytes)
      throw amstError('ERR_AMST_PROTOCOL', `metadata of ${openFrame.metadata.byteLength} bytes`)
    const opened = [...this.#objects.keys()].filter((other) => other < id).length
    if (opened >= limits.openObjects)
      throw amstError('ERR_AMST_PROTOCOL', `the peer opened more than ${limits.openObjects} objects at once`)
    const object = this.#objects.get(id) ?? this.#begin(id)
    this.#lastOpened = id
    const transfer = object.transfer(openFrame)
    const on = this.receivers.get(transfer.name)
    if (on) void deliver(transfer, on)
    else this.transfers.push(transfer)
  }

  #begin(id: number): IncomingObjectState {
    const { allowance, clock, hash, limits, peer } = this.#environment
    const object = new IncomingObjectState(id, {
      peer: peer.nodeId,
      clock,
      hash,
      initialWindowBytes: Math.min(limits.initialWindowBytes, allowance.initialWindowBytes),
      windowBytes: this.#windowBytes,
      controlBytes: limits.messageBytes,
      sendControl: this.#sendControl,
      mayWiden: (windowBytes) => this.#mayWiden(windowBytes),
      ended: (windowBytes) => {
        this.#objects.delete(id)
        this.#grownBytes -= windowBytes - this.#windowBytes
        this.received += 1
      },
    })
    this.#objects.set(id, object)
    return object
  }

  /** Whether a window may become twice as large. If so, its growth is counted. */
  #mayWiden(windowBytes: number): boolean {
    const { objectWindowMaxBytes, windowGrowthBytes } = this.#environment.limits
    if (windowBytes * 2 > objectWindowMaxBytes || this.#grownBytes + windowBytes > windowGrowthBytes) return false
    this.#grownBytes += windowBytes
    return true
  }
}

/** Gives an object to its receiver, then completes or rejects it. */
export async function deliver(transfer: IncomingTransfer, on: ObjectReceiver): Promise<void> {
  try {
    await on(transfer)
    transfer.complete()
  } catch (error) {
    transfer.reject(error)
  }
}
