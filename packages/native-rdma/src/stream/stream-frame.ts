import { checkBytes, checkObject } from '@dwcp/base'
import { checkInteger } from '../addon/check-arguments.js'
import type { Hash } from '../hash/hash-contract.js'

/** A frame to send. The protocol above defines what the fields mean (docs/internals/wire/amst.md). @public */
export interface StreamFrame {
  /** An integer from 0 to 255. */
  readonly type: number
  /** An unsigned 32-bit integer, like `sequence` and `ack`. */
  readonly id: number
  readonly sequence: number
  readonly ack: number
  /** The body is not copied: do not write to it, transfer it or resize it until the frame is sent or the stream has ended. */
  readonly body: Uint8Array
  /** The XXH3-128 of the body, if the caller already has it. An encrypted stream does not send it. */
  readonly digest?: Uint8Array | undefined
}

/** A received frame. @public */
export interface ReceivedStreamFrame {
  readonly type: number
  readonly id: number
  readonly sequence: number
  readonly ack: number
  /** The body, which belongs to the receiver. */
  readonly body: Uint8Array<ArrayBuffer>
  /** The XXH3-128 of the body as it arrived. */
  readonly digest: Uint8Array
  /**
   * Whether the body matches the digest that was sent with it. Always true on an encrypted stream, which ends at the first changed byte.
   */
  readonly intact: boolean
}

/** The length of the fields that both forms of a head begin with. */
export const HEAD_BYTES = 20
const CHECKED_BYTES = 36
/** The length of a head on a stream without secrets: the fields, the body's digest, and a checksum of both. */
export const OPEN_HEAD_BYTES = 44

export interface Head extends Omit<StreamFrame, 'body' | 'digest'> {
  readonly bodyBytes: number
}

export function encodeHead(frame: StreamFrame, lengthBytes: number): Buffer {
  const head = Buffer.allocUnsafe(lengthBytes)
  head.writeUInt32BE(frame.type * 0x1000000, 0)
  head.writeUInt32BE(frame.body.byteLength, 4)
  head.writeUInt32BE(frame.id, 8)
  head.writeUInt32BE(frame.sequence, 12)
  head.writeUInt32BE(frame.ack, 16)
  return head
}

export function decodeHead(bytes: Buffer): Head {
  return {
    type: bytes.readUInt8(0),
    bodyBytes: bytes.readUInt32BE(4),
    id: bytes.readUInt32BE(8),
    sequence: bytes.readUInt32BE(12),
    ack: bytes.readUInt32BE(16),
  }
}

export function encodeOpenHead(hash: Hash, frame: StreamFrame): Buffer {
  const head = encodeHead(frame, OPEN_HEAD_BYTES)
  head.set(frame.digest ?? hash.xxh3_128(frame.body), HEAD_BYTES)
  head.set(checkOf(hash, head), CHECKED_BYTES)
  return head
}

export function isOpenHead(hash: Hash, bytes: Buffer): boolean {
  return hasAt(bytes, CHECKED_BYTES, checkOf(hash, bytes))
}

/** For `compare` or `subarray`, V8 would first give the digest a buffer of its own, which costs more than computing it. */
export const hasAt = (head: Buffer, start: number, digest: Uint8Array): boolean => digest.every((byte, at) => byte === head[start + at])

const checkOf = (hash: Hash, head: Buffer): Uint8Array =>
  hash.xxh3_128(head.subarray(0, CHECKED_BYTES)).slice(0, OPEN_HEAD_BYTES - CHECKED_BYTES)

export function checkFrame(frame: StreamFrame): void {
  checkObject('frame', frame)
  checkInteger('type', frame.type, 0, 0xff)
  checkInteger('id', frame.id, 0, Number.MAX_SAFE_INTEGER)
  checkInteger('sequence', frame.sequence, 0, Number.MAX_SAFE_INTEGER)
  checkInteger('ack', frame.ack, 0, Number.MAX_SAFE_INTEGER)
  checkBytes('body', frame.body)
  if (frame.digest === undefined) return
  checkBytes('digest', frame.digest)
  checkInteger('the length of digest', frame.digest.length, CHECKED_BYTES - HEAD_BYTES, CHECKED_BYTES - HEAD_BYTES)
}
