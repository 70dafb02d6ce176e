import { isDwcpError } from '@dwcp/interface'
import { codecBackend, zstdCompress, zstdDecompress } from '@dwcp/native-rdma/codec'
import type { LoopYield } from './loop-yield.js'
import { invalidPacket, objectTooLong } from './refusal.js'

const DESCRIPTOR_AT = 4
/** The flag in the frame header descriptor that says that a checksum of the content follows the last block. */
const CHECKSUM_FLAG = 0x04
/** The length of the shortest block (one repeated byte), and the most content that any block can have. */
const BLOCK_MIN_BYTES = 4
const BLOCK_MAX_CONTENT_BYTES = 128 * 1024

/**
 * Makes a zstd frame after `headBytes` bytes, which the caller fills. The frame ends with a checksum, as those of v1 nodes do. A v1 packet
 * has no other one.
 */
export async function makeFrameAfter(headBytes: number, content: Uint8Array, level: number, loopYield: LoopYield): Promise<Uint8Array> {
  const frame = await zstdCompress(content, { level })
  const checksum = await contentChecksum(content, loopYield)
  const packet = new Uint8Array(headBytes + frame.length + CHECKSUM_BYTES)
  packet.set(frame, headBytes)
  packet.set(checksum, headBytes + frame.length)
  packet[headBytes + DESCRIPTOR_AT] = (frame[DESCRIPTOR_AT] ?? 0) | CHECKSUM_FLAG
  return packet
}

/**
 * Decodes exactly one frame, and verifies its checksum if it has one. `contentBytes` is the longest content that an object of at most
 * `objectBytes` can need.
 */
export async function decodeFrame(frame: Uint8Array, contentBytes: number, objectBytes: number, loopYield: LoopYield): Promise<Uint8Array> {
  // A frame that claims more content than its blocks can have is refused before memory is allocated.
  const possibleBytes = Math.floor(frame.length / BLOCK_MIN_BYTES) * BLOCK_MAX_CONTENT_BYTES
  const content = await decompressFrame(frame, Math.min(contentBytes, possibleBytes), possibleBytes, objectBytes)
  const hasChecksum = ((frame[DESCRIPTOR_AT] ?? 0) & CHECKSUM_FLAG) !== 0
  // libzstd has already verified the checksum, on its own thread. The JavaScript decoder does not.
  if (!hasChecksum || codecBackend().zstd.kind === 'native') return content
  const checksum = await contentChecksum(content, loopYield)
  if (Buffer.compare(checksum, frame.subarray(-CHECKSUM_BYTES)) === 0) return content
  throw invalidPacket('a zstd frame whose content does not match its checksum')
}

async function decompressFrame(frame: Uint8Array, maxBytes: number, possibleBytes: number, objectBytes: number): Promise<Uint8Array> {
  try {
    return await zstdDecompress(frame, { maxBytes })
  } catch (cause) {
    if (isDwcpError(cause, 'ERR_NATIVE_CORRUPT')) throw invalidPacket('bytes that are not one zstd frame', cause)
    if (!isDwcpError(cause, 'ERR_NATIVE_TOO_LARGE')) throw cause
    if (maxBytes === possibleBytes)
      throw invalidPacket(`${frame.length} compressed bytes claim to have more than ${maxBytes} bytes of content`, cause)
    throw objectTooLong(objectBytes, cause)
  }
}

const CHECKSUM_BYTES = 4
const SLICE_BYTES = 1024 * 1024

/** Returns the optional checksum of a zstd frame (RFC 8878 § 3.1.1): the low half of XXH64, least significant byte first. */
async function contentChecksum(content: Uint8Array, loopYield: LoopYield): Promise<Uint8Array> {
  // The module is loaded here because this takes about 40 ms, which only users of v1 should pay.
  const { createXXHash64 } = await import('hash-wasm')
  // Each call needs a hasher of its own, because other calls run while this one yields to the event loop.
  const hasher = await createXXHash64()
  hasher.init()
  for (let at = 0; at < content.length; at += SLICE_BYTES) {
    const slice = content.subarray(at, at + SLICE_BYTES)
    hasher.update(slice)
    if (loopYield.isDue(slice.length)) await loopYield.pause()
  }
  return hasher.digest('binary').slice(-CHECKSUM_BYTES).toReversed()
}
