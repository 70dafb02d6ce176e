import { type ByteReader, ByteWriter } from '@dwcp/base'
import type { DecodeLimits } from '@dwcp/interface'
import { corrupt, limitExceeded, unsupportedVersion } from '../errors.js'
import type { Kernels } from '../kernels.js'
import { readerOf } from '../reader-of.js'

/** The version of the frame format that docs/internals/wire/hde.md describes. */
const FRAME_VERSION = 1
export const HASH_BYTES = 16

export const FRAME_KINDS = { start: 1, pages: 2, opaque: 3, round: 4, stopped: 5, final: 6, passingPages: 7 } as const

/** The shortest frame: version, kind, a sequence number of one byte, and the check. */
const FRAME_BYTES_MIN = 3 + HASH_BYTES

export function beginFrame(kind: number, sequence: number): ByteWriter {
  return new ByteWriter().u8(FRAME_VERSION).u8(kind).varint(sequence)
}

/** @param content - One or more hashes of the decoded payload. It is empty for a frame without payload. */
export function sealFrame(head: Uint8Array, payload: Uint8Array, content: Uint8Array, hash: Kernels['hash']): Uint8Array {
  const frame = new Uint8Array(head.length + payload.length + HASH_BYTES)
  frame.set(head)
  frame.set(payload, head.length)
  return sealInPlace(frame, head.length, content, hash)
}

/** Writes the check into the last bytes of `frame`, which the caller has left free behind head and payload. */
export function sealInPlace(frame: Uint8Array, headBytes: number, content: Uint8Array, hash: Kernels['hash']): Uint8Array {
  const check = hash.xxh3_128(Buffer.concat([frame.subarray(0, headBytes), content]))
  frame.set(check, frame.length - HASH_BYTES)
  return frame
}

export interface OpenFrame {
  readonly kind: number
  /** Reads on behind version, kind and sequence number. */
  readonly reader: ByteReader
  /** Returns the first `headBytes` bytes of the frame. */
  head(headBytes: number): Uint8Array
  readonly check: Uint8Array
  /** Throws unless the check at the end matches the head, which is `headBytes` long, and `content`. */
  verify(headBytes: number, content: Uint8Array): void
}

/** Checks a frame's length, version and sequence number. Nothing else in the frame can be trusted before `verify`. */
export function openFrame(frame: Uint8Array, sequence: number, limits: DecodeLimits, hash: Kernels['hash']): OpenFrame {
  if (frame.length > limits.frameBytes)
    throw limitExceeded('the length of a frame', frame.length, limits.frameBytes, 'raise limits.frameBytes')
  const version = frame[0]
  if (version !== undefined && version !== FRAME_VERSION) throw unsupportedVersion('a frame', version, FRAME_VERSION)
  if (frame.length < FRAME_BYTES_MIN) throw corrupt(`a frame of ${frame.length} bytes`)
  const reader = readerOf(frame.subarray(0, -HASH_BYTES), 1)
  const kind = reader.u8()
  const found = reader.varint()
  if (found !== sequence) throw corrupt(`frame ${found} arrived instead of frame ${sequence}`, { found, due: sequence })
  const head = (headBytes: number): Uint8Array => frame.subarray(0, headBytes)
  const check = frame.subarray(-HASH_BYTES)
  return {
    kind,
    reader,
    head,
    check,
    verify(headBytes, content) {
      if (Buffer.compare(hash.xxh3_128(Buffer.concat([head(headBytes), content])), check) !== 0)
        throw corrupt(`the check of frame ${sequence} does not match`)
    },
  }
}
