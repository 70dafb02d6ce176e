import { corrupt, limitExceeded } from '../errors.js'
import type { Kernels } from '../kernels.js'
import { CODECS, checkMethod, NOTHING, type Packed, pack, unpack } from '../packing.js'
import { beginFrame, FRAME_KINDS, type OpenFrame, sealFrame } from './frame.js'

/** Opaque state is sent in parts of this length, so that each fits into a frame even if it does not compress. */
const PART_BYTES = 1024 * 1024

/** Makes one frame of each part. All but the last say that more follows. `level` means the same as for `pack`. */
export async function encodeOpaque(
  kernels: Kernels,
  bytes: Uint8Array,
  level: number,
  firstSequence: number,
  onPayload: (packed: Packed) => void,
): Promise<readonly Uint8Array[]> {
  // The caller's bytes may change while parts are compressed, so they are copied first.
  const source = new Uint8Array(bytes)
  const frames: Uint8Array[] = []
  let offset = 0
  do {
    const part = source.subarray(offset, offset + PART_BYTES)
    offset += part.length
    const packed = await smallest(kernels, part, level)
    const isFollowed = offset < source.length
    const head = beginFrame(FRAME_KINDS.opaque, firstSequence + frames.length)
    head.u8(Number(isFollowed)).varint(part.length).u8(packed.method)
    frames.push(sealFrame(head.finish(), packed.bytes, kernels.hash.xxh3_128(part), kernels.hash))
    onPayload(packed)
  } while (offset < source.length)
  return frames
}

async function smallest(kernels: Kernels, part: Uint8Array, level: number): Promise<Packed> {
  const raw = { method: CODECS.raw, bytes: part }
  if (part.length === 0) return raw
  const packed = await pack(part, level)
  return packed.bytes.length < part.length ? packed : raw
}

/** Joins the parts of one opaque chunk. */
export class OpaqueJoiner {
  readonly #limitBytes: number
  /** The parts so far, in one array. A list of them could take a hundred times the limit if each part were one byte long. */
  #bytes = NOTHING
  #lengthBytes = 0

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes
  }

  /** Whether the last part of a chunk is still missing. Then only another part may follow. */
  get open(): boolean {
    return this.#lengthBytes > 0
  }

  /** @returns the whole chunk once its last part is here, and undefined before. */
  async add(frame: OpenFrame, kernels: Kernels): Promise<Uint8Array | undefined> {
    const { reader } = frame
    const flags = reader.u8()
    const lengthBytes = reader.varint()
    const method = reader.u8()
    checkMethod(method, false)
    // Empty parts that announce another one could follow each other without end.
    if (flags > 1 || (flags === 1 && lengthBytes === 0))
      throw corrupt('a part of opaque state with invalid flags, or an empty one that is not the last')
    const totalBytes = this.#lengthBytes + lengthBytes
    if (totalBytes > this.#limitBytes) {
      throw limitExceeded('the length of opaque state', totalBytes, this.#limitBytes, 'raise limits.chunkBytes')
    }
    const headBytes = reader.offset
    const part = await unpack({ method, bytes: reader.rest() }, NOTHING, lengthBytes)
    frame.verify(headBytes, kernels.hash.xxh3_128(part))
    if (totalBytes > this.#bytes.length) {
      const grown = new Uint8Array(Math.min(this.#limitBytes, flags === 1 ? Math.max(totalBytes, 2 * this.#bytes.length) : totalBytes))
      grown.set(this.#bytes.subarray(0, this.#lengthBytes))
      this.#bytes = grown
    }
    this.#bytes.set(part, this.#lengthBytes)
    this.#lengthBytes = totalBytes
    if (flags === 1) return undefined
    const whole = this.#bytes.length === totalBytes ? this.#bytes : this.#bytes.slice(0, totalBytes)
    this.#bytes = NOTHING
    this.#lengthBytes = 0
    return whole
  }
}
