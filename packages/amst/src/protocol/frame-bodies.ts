import { ByteWriter } from '@dwcp/base'
import { amstError } from '../errors.js'

/** The bodies of control frames, as docs/internals/wire/amst.md describes them. */

const TEXT_BYTES_MAX = 1024

/** Announces an object. */
export interface OpenFrame {
  readonly className: number
  readonly lengthBytes: number | undefined
  /**
   * The length of every chunk but the last, so that a chunk's number gives its offset. 0: chunks have any length and follow one another.
   */
  readonly blockBytes: number
  /** The key under which the sender can resume the object; '' if it cannot. */
  readonly key: string
  readonly name: string
  readonly metadata: Uint8Array
}

const UNKNOWN_LENGTH = 0xffff_ffff_ffff_ffffn
const OPENING_BYTES = 16
/** The most blocks that an object may have. Each takes 17 bytes of the receiver's memory. */
const BLOCKS_MAX = 16_777_216
/** How far a block may be ahead of the first missing one. It is large enough that one stalled stream does not stop the others. */
export const BLOCKS_AHEAD = 262_144

export function encodeOpenFrame(openFrame: OpenFrame): Buffer {
  const key = Buffer.from(openFrame.key)
  const name = Buffer.from(openFrame.name)
  const head = Buffer.alloc(OPENING_BYTES)
  head.writeUInt8(openFrame.className, 0)
  head.writeBigUInt64BE(openFrame.lengthBytes === undefined ? UNKNOWN_LENGTH : BigInt(openFrame.lengthBytes), 1)
  head.writeUInt32BE(openFrame.blockBytes, 9)
  head.writeUInt8(key.byteLength, 13)
  head.writeUInt16BE(name.byteLength, 14)
  return Buffer.concat([head, key, name, openFrame.metadata])
}

/** @param chunkBytes - The largest block that is accepted, because saving an object takes memory for one block. */
export function decodeOpenFrame(body: Buffer, chunkBytes: number): OpenFrame {
  need(body, OPENING_BYTES)
  const keyEnd = OPENING_BYTES + body.readUInt8(13)
  const nameEnd = keyEnd + body.readUInt16BE(14)
  need(body, nameEnd)
  const length = body.readBigUInt64BE(1)
  const lengthBytes = length === UNKNOWN_LENGTH ? undefined : safe(length)
  const blockBytes = body.readUInt32BE(9)
  if (blockBytes > 0 && (blockBytes > chunkBytes || !areBlocks(lengthBytes, blockBytes)))
    throw amstError('ERR_AMST_PROTOCOL', `an object of ${lengthBytes} bytes does not come in blocks of ${blockBytes}`)
  return {
    className: body.readUInt8(0),
    lengthBytes,
    blockBytes,
    key: body.toString('utf8', OPENING_BYTES, keyEnd),
    name: body.toString('utf8', keyEnd, nameEnd),
    metadata: body.subarray(nameEnd),
  }
}

/** Whether an object can be sent in blocks of that length: it may have at most 2^24. */
export const areBlocks = (lengthBytes: number | undefined, blockBytes: number): boolean =>
  lengthBytes !== undefined && lengthBytes / blockBytes <= BLOCKS_MAX

/** Ends an object, and lets the receiver verify it. */
export interface EndFrame {
  readonly chunks: number
  readonly lengthBytes: number
  readonly digest: Uint8Array
}

export const encodeEndFrame = ({ chunks, digest, lengthBytes }: EndFrame): Uint8Array =>
  new ByteWriter().u32(chunks).u64(lengthBytes).raw(digest).finish()

export function decodeEndFrame(body: Buffer): EndFrame {
  need(body, 28)
  return { chunks: body.readUInt32BE(0), lengthBytes: safe(body.readBigUInt64BE(4)), digest: body.subarray(12, 28) }
}

/** Acknowledges chunks and lets the sender send more. */
export interface WindowUpdate {
  /** All chunks before this number have arrived and are verified. Always 0 for an object in blocks. */
  readonly received: number
  /** How much the sender may send in total, since the object began, counted in the costs of its chunks. */
  readonly granted: number
  /** The blocks that the application has taken since the last window update. */
  readonly placed: readonly number[]
}

const CREDIT_BYTES = 12

export function encodeWindowUpdate({ granted, placed, received }: WindowUpdate): Uint8Array {
  const body = new ByteWriter().u32(received).u64(granted)
  for (const block of placed) body.u32(block)
  return body.finish()
}

export function decodeWindowUpdate(body: Buffer): WindowUpdate {
  need(body, CREDIT_BYTES)
  const placed: number[] = []
  for (let offset = CREDIT_BYTES; offset + 4 <= body.byteLength; offset += 4) placed.push(body.readUInt32BE(offset))
  return { received: body.readUInt32BE(0), granted: safe(body.readBigUInt64BE(4)), placed }
}

/** A range of blocks that the receiver already has. */
export interface HaveRange {
  readonly first: number
  readonly count: number
  /** The digest of the blocks' digests, one after the other. */
  readonly digest: Uint8Array
}

const HAVE_BYTES = 24

export function encodeHave(ranges: readonly HaveRange[]): Uint8Array {
  const body = new ByteWriter()
  for (const { first, count, digest } of ranges) body.u32(first).u32(count).raw(digest)
  return body.finish()
}

/** Decodes the ranges, which must be in ascending order and must not overlap. */
export function decodeHave(body: Buffer): readonly HaveRange[] {
  const ranges: HaveRange[] = []
  let end = 0
  for (let offset = 0; offset + HAVE_BYTES <= body.byteLength; offset += HAVE_BYTES) {
    const first = body.readUInt32BE(offset)
    const count = body.readUInt32BE(offset + 4)
    if (first < end) throw amstError('ERR_AMST_PROTOCOL', `the peer reported block ${first} twice`)
    ranges.push({ first, count, digest: Uint8Array.from(body.subarray(offset + 8, offset + HAVE_BYTES)) })
    end = first + count
  }
  return ranges
}

/** Whether the sender's bytes match a range that the receiver has. */
export interface Checked {
  readonly first: number
  readonly count: number
  readonly isSame: boolean
}

export const encodeChecked = ({ first, count, isSame }: Checked): Uint8Array =>
  new ByteWriter().u32(first).u32(count).u8(Number(isSame)).finish()

export function decodeChecked(body: Buffer): Checked {
  need(body, 9)
  return { first: body.readUInt32BE(0), count: body.readUInt32BE(4), isSame: body.readUInt8(8) === 1 }
}

/** How many ranges fit into one frame. */
export const haveRangesIn = (bodyBytes: number): number => Math.floor(bodyBytes / HAVE_BYTES)

export const encodeNumber = (value: number): Uint8Array => new ByteWriter().u32(value).finish()

export function decodeNumber(body: Buffer): number {
  need(body, 4)
  return body.readUInt32BE(0)
}

export const encodeLength = (bytes: number): Uint8Array => new ByteWriter().u64(bytes).finish()

export function decodeLength(body: Buffer): number {
  need(body, 8)
  return safe(body.readBigUInt64BE(0))
}

/** Encodes a channel or an error code, at most 255 bytes, followed by its payload. */
export function encodeLabelled(label: string, payload: Uint8Array): Buffer {
  const nameBytes = Buffer.byteLength(label)
  if (nameBytes === 0 || nameBytes > 255) throw new RangeError(`"${label}" must be 1 to 255 bytes of UTF-8`)
  const body = Buffer.allocUnsafe(1 + nameBytes + payload.byteLength)
  body.writeUInt8(nameBytes, 0)
  body.write(label, 1)
  body.set(payload, 1 + nameBytes)
  return body
}

export function decodeLabelled(body: Buffer): { readonly label: string; readonly payload: Buffer } {
  need(body, 1)
  const end = 1 + body.readUInt8(0)
  need(body, end)
  return { label: body.toString('utf8', 1, end), payload: body.subarray(end) }
}

export const encodeFailure = (code: string, message: string): Buffer =>
  encodeLabelled(Buffer.from(code || 'ERR_UNKNOWN').toString('utf8', 0, 128), Buffer.from(message).subarray(0, TEXT_BYTES_MAX))

export function decodeFailure(body: Buffer): { readonly code: string; readonly message: string } {
  const { label, payload } = decodeLabelled(body)
  return { code: label, message: payload.toString('utf8', 0, TEXT_BYTES_MAX) }
}

function need(body: Buffer, lengthBytes: number): void {
  if (body.byteLength < lengthBytes)
    throw amstError('ERR_AMST_PROTOCOL', `a frame's body has ${body.byteLength} bytes where ${lengthBytes} are due`)
}

function safe(value: bigint): number {
  if (value > BigInt(Number.MAX_SAFE_INTEGER)) throw amstError('ERR_AMST_PROTOCOL', `a length of ${value} bytes is past 2^53`)
  return Number(value)
}
