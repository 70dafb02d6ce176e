import { isArrayBuffer } from 'node:util/types'
import type { Hash } from '../hash/hash-contract.js'
import { STREAM_END, type StreamSettings } from './stream-contract.js'
import { decodeHead, HEAD_BYTES, type Head, hasAt, isOpenHead, OPEN_HEAD_BYTES, type ReceivedStreamFrame } from './stream-frame.js'
import { Opener, TAG_BYTES } from './stream-seal.js'

/**
 * Splits received bytes into frames: the JavaScript counterpart of the receiving part of native/stream/stream_link.cc. It holds one head
 * and at most one body.
 */
export class StreamParser {
  readonly #hash: Hash
  readonly #bodyBytesMax: ReadonlyMap<number, number>
  readonly #opener: Opener | undefined
  readonly #headBytes: Buffer<ArrayBuffer>
  #head: Head | undefined
  #target: Buffer<ArrayBuffer>
  #filled = 0

  constructor(hash: Hash, settings: StreamSettings) {
    this.#hash = hash
    this.#bodyBytesMax = settings.bodyBytesMax
    this.#opener = settings.secrets && new Opener(settings.secrets.receive, settings.rekeyBytes)
    this.#headBytes = Buffer.allocUnsafeSlow(this.#opener ? HEAD_BYTES + TAG_BYTES : OPEN_HEAD_BYTES)
    this.#target = this.#headBytes
  }

  get isBetweenFrames(): boolean {
    return this.#head === undefined && this.#filled === 0
  }

  /** @returns `END.open`, or the reason why the stream cannot continue */
  push(bytes: Buffer, take: (frame: ReceivedStreamFrame) => void): number {
    let offset = 0
    while (offset < bytes.byteLength) {
      const taken = Math.min(this.#target.byteLength - this.#filled, bytes.byteLength - offset)
      bytes.copy(this.#target, this.#filled, offset, offset + taken)
      this.#filled += taken
      offset += taken
      if (this.#filled < this.#target.byteLength) continue
      this.#filled = 0
      const end = this.#head ? this.#finish(this.#head, take) : this.#begin(take)
      if (end !== STREAM_END.open) return end
    }
    return STREAM_END.open
  }

  #begin(take: (frame: ReceivedStreamFrame) => void): number {
    const opened = this.#opener ? this.#opener.head(this.#headBytes) : this.#headBytes
    if (!opened) return STREAM_END.forged
    if (!this.#opener && !isOpenHead(this.#hash, opened)) return STREAM_END.damagedHead
    const head = decodeHead(opened)
    const limitBytes = this.#bodyBytesMax.get(head.type)
    // The length is checked before anything is allocated.
    if (limitBytes === undefined || head.bodyBytes > limitBytes) return STREAM_END.refusedLength
    this.#head = head
    this.#target = Buffer.allocUnsafeSlow(head.bodyBytes === 0 ? 0 : head.bodyBytes + (this.#opener ? TAG_BYTES : 0))
    return head.bodyBytes === 0 ? this.#finish(head, take) : STREAM_END.open
  }

  #finish(head: Head, take: (frame: ReceivedStreamFrame) => void): number {
    const came = this.#target
    this.#target = this.#headBytes
    this.#head = undefined
    const body = this.#opener && head.bodyBytes > 0 ? this.#opener.body(came) : came
    if (!body) return STREAM_END.forged
    const digest = this.#hash.xxh3_128(body)
    const intact = this.#opener !== undefined || hasAt(this.#headBytes, HEAD_BYTES, digest)
    const { type, id, sequence, ack } = head
    take({ type, id, sequence, ack, body: inOwnBuffer(body), digest, intact })
    return STREAM_END.open
  }
}

/** Gives the bytes in a buffer of their own, since the cipher may return a part of a shared one. */
function inOwnBuffer(body: Buffer): Uint8Array<ArrayBuffer> {
  const { buffer, byteLength } = body
  return isArrayBuffer(buffer) && buffer.byteLength === byteLength ? new Uint8Array(buffer) : Uint8Array.from(body)
}
