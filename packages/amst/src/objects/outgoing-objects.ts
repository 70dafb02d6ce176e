import { codeOf, messageOf, onAbort, unlessAborted } from '@dwcp/base'
import { type ObjectProgress, type ObjectReceipt, TRAFFIC_CLASSES, type TrafficClass } from '@dwcp/interface/internal'
import { amstError } from '../errors.js'
import { FRAME, type ReceivedFrame } from '../protocol/frame.js'
import {
  areBlocks,
  decodeFailure,
  decodeHave,
  decodeNumber,
  decodeWindowUpdate,
  encodeFailure,
  encodeOpenFrame,
} from '../protocol/frame-bodies.js'
import { type BlockSource, isBlockSource, type SendSource, type StreamSource, sourceOf } from '../storage/sources.js'
import type { ObjectsEnvironment } from './objects-environment.js'
import { OutgoingBlocks } from './outgoing-blocks.js'
import type { ObjectSender, Outgoing } from './outgoing-object.js'
import { OutgoingStream } from './outgoing-stream.js'
import type { OutgoingEnvironment } from './send-window.js'

/** Options for sending an object. */
export interface SendOptions {
  /** The object's name, at most 1024 bytes of UTF-8. @defaultValue '' */
  readonly name?: string
  /** Bytes for the receiving application, at most the peer's limit `metadataBytes`. */
  readonly metadata?: Uint8Array
  /** How urgent the object is. @defaultValue 'bulk' */
  readonly class?: TrafficClass
  /**
   * A key, at most 255 bytes of UTF-8, that makes the transfer resumable. An object that is sent again under the same key continues where
   * it stopped, also in another session or by another process, if the receiver saves it with a journal. Only for bytes and a {@link
   * BlockSource}.
   */
  readonly resume?: string
  readonly signal?: AbortSignal
  readonly onProgress?: (progress: ObjectProgress) => void
}

/**
 * How much of a new object is sent on a near path before the peer's first answer. The peer may have some of it already, from an earlier
 * transfer, and there a round trip costs little. On a wide-area path this limit does not apply, so that each stream gets a chunk at once.
 */
const NEAR_FIRST_BYTES = 1_048_576
const NAME_BYTES_MAX = 1024
const KEY_BYTES_MAX = 255

export class OutgoingObjects {
  readonly #environment: ObjectsEnvironment
  readonly #sender: ObjectSender
  readonly #objects = new Map<number, Outgoing>()
  /** The calls of `send` that wait until the peer accepts a further object, in their order. */
  readonly #waiting = new Set<PromiseWithResolvers<void>>()
  #failure: Error | undefined
  #nextId = 1
  sent = 0
  /** Bytes that were sent again, of objects that have ended. */
  #resentBytes = 0

  constructor(environment: ObjectsEnvironment, sender: ObjectSender) {
    this.#environment = environment
    this.#sender = sender
  }

  get open(): number {
    return this.#objects.size + this.#waiting.size
  }

  get resentBytes(): number {
    return [...this.#objects.values()].reduce((sum, object) => sum + object.window.resentBytes, this.#resentBytes)
  }

  async send(given: SendSource, options: SendOptions): Promise<ObjectReceipt> {
    options.signal?.throwIfAborted()
    const { allowance, hash, limits } = this.#environment
    const sender = this.#sender
    const source = sourceOf(given)
    const chunkBytes = Math.min(limits.chunkBytes, allowance.chunkBytes)
    const body = this.#openFrame(source, chunkBytes, options)
    if (this.#objects.size >= allowance.openObjects || this.#waiting.size > 0) {
      const turn = Promise.withResolvers<void>()
      this.#waiting.add(turn)
      try {
        await unlessAborted(options.signal, turn.promise)
        options.signal?.throwIfAborted()
        if (this.#failure !== undefined) throw this.#failure
      } finally {
        this.#waiting.delete(turn)
        // By then this object is counted as open.
        queueMicrotask(() => this.#passTurn())
      }
    }
    const id = this.#nextId
    if (id > 0xffff_ffff)
      throw amstError('ERR_AMST_LIMIT', 'this session has used all its object numbers: open another session', { retryable: true })
    this.#nextId += 1
    const firstBytes = sender.isWideArea ? Number.POSITIVE_INFINITY : NEAR_FIRST_BYTES
    const environment: OutgoingEnvironment = {
      hash,
      chunkBytes,
      initialWindowBytes: Math.min(limits.initialWindowBytes, allowance.initialWindowBytes, firstBytes),
      windowBytesMax: limits.objectWindowMaxBytes,
      sender,
      onProgress: options.onProgress,
    }
    const object = isBlockSource(source) ? new OutgoingBlocks(id, source, environment) : new OutgoingStream(id, source, environment)
    using _abort = onAbort(options.signal, () => this.#cancel(object, options.signal?.reason))
    this.#objects.set(id, object)
    sender.add(object, options.class ?? 'bulk')
    sender.sendControl(FRAME.open, id, body)
    // run() never rejects: if the source fails, the receipt does, and the peer is told below.
    void object.run()
    try {
      const receipt = await object.receipt
      this.sent += 1
      return receipt
    } catch (error) {
      // If the object is still registered, neither the peer nor the caller ended it, and the peer does not know yet.
      this.#cancel(object, error)
      throw error
    } finally {
      this.#forget(object)
    }
  }

  /** Handles a control frame about an object that this end sends. */
  take({ type, id, body }: ReceivedFrame): void {
    const object = this.#objects.get(id)
    if (!object) return
    if (type === FRAME.windowUpdate) object.updateWindow(decodeWindowUpdate(body))
    else if (type === FRAME.have) object.have(decodeHave(body))
    else if (type === FRAME.resend) object.resend(decodeNumber(body))
    else if (type === FRAME.done) object.done()
    else {
      const { code, message } = decodeFailure(body)
      this.#fail(object, amstError('ERR_AMST_REJECTED', `the receiver rejected the object: ${message}`, { details: { peerCode: code } }))
    }
  }

  failAll(reason: Error): void {
    this.#failure = reason
    for (const object of [...this.#objects.values()]) this.#fail(object, reason)
  }

  /** Gives an object up and tells the peer, unless it has ended. */
  #cancel(object: Outgoing, reason: unknown): void {
    if (!this.#objects.has(object.id)) return
    this.#sender.sendControl(FRAME.cancel, object.id, encodeFailure(codeOf(reason), messageOf(reason)))
    this.#fail(object, reason)
  }

  #fail(object: Outgoing, reason: unknown): void {
    this.#forget(object)
    object.fail(reason)
  }

  #forget(object: Outgoing): void {
    if (!this.#objects.delete(object.id)) return
    this.#resentBytes += object.window.resentBytes
    this.#sender.remove(object)
    this.#passTurn()
  }

  #passTurn(): void {
    if (this.#objects.size < this.#environment.allowance.openObjects) this.#waiting.values().next().value?.resolve()
  }

  #openFrame(source: BlockSource | StreamSource, chunkBytes: number, options: SendOptions): Uint8Array {
    const { class: className = 'bulk', metadata = new Uint8Array(0), name = '', resume: key = '' } = options
    if (Buffer.byteLength(name) > NAME_BYTES_MAX)
      throw new RangeError(`a name of ${Buffer.byteLength(name)} bytes is past ${NAME_BYTES_MAX}`)
    if (Buffer.byteLength(key) > KEY_BYTES_MAX)
      throw new RangeError(`a key of ${Buffer.byteLength(key)} bytes is past the limit of ${KEY_BYTES_MAX}: use a digest of it`)
    const { metadataBytes } = this.#environment.allowance
    if (metadata.byteLength > metadataBytes)
      throw new RangeError(`metadata of ${metadata.byteLength} bytes is past the peer's limit of ${metadataBytes}`)
    const inBlocks = isBlockSource(source)
    if (inBlocks && !areBlocks(source.lengthBytes, chunkBytes))
      throw new RangeError(`${source.lengthBytes} bytes are too many blocks of ${chunkBytes}: allow larger chunks, or send it in parts`)
    if (key !== '' && !inBlocks)
      throw new TypeError('only bytes and sources that can be read at any offset can be resumed: send fileSource(path)')
    const blockBytes = inBlocks ? chunkBytes : 0
    const classNumber = TRAFFIC_CLASSES.indexOf(className)
    return encodeOpenFrame({ className: classNumber, lengthBytes: source.lengthBytes, blockBytes, key, name, metadata })
  }
}
