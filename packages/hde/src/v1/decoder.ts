import { checkString } from '@dwcp/base'
import { checkLength, checkLimit, checkOptions } from '../arguments.js'
import { baselineIdBytes } from './baseline-id.js'
import { decodeV1Packet, type V1DecodeOptions, type V1Object } from './packet.js'

/** The limits of a decoder of v1 packets. @public */
export interface V1DecoderOptions {
  /** The longest object that is accepted. @defaultValue 1073741824 */
  readonly objectBytes?: number
  /**
   * The most bytes of objects that are kept for later deltas, for all ids together. The object that was sent longest ago is dropped first,
   * and deltas to it are refused. @defaultValue 1073741824
   */
  readonly keptBytes?: number
}

/**
 * Decodes the packets of one v1 node in the order in which it sent them. It keeps the last object of each id for the next delta.
 *
 * @public
 */
export interface V1Decoder {
  /**
   * Decodes a packet that was sent under `id`, and throws the errors of `decodeV1Packet`. The bytes of the object must not be changed,
   * because the next delta may need them. After an error, every delta under `id` is refused with `ERR_HDE_BASELINE_MISSING` until a whole
   * object arrives, because the sender makes its deltas against the object that could not be decoded.
   */
  decode(id: string, packet: Uint8Array, options?: Pick<V1DecodeOptions, 'lengthBytes' | 'signal'>): Promise<V1Object>
  /** Reports that a packet under `id` was lost. Deltas under `id` are refused until a whole object arrives. */
  forget(id: string): void
}

const DEFAULT_KEPT_BYTES = 1024 ** 3

/**
 * Creates a decoder for the packets of one v1 node. Such a node makes each delta against the last object that it sent under the same id.
 *
 * @example
 * ```ts
 * import { createV1Decoder, encodeV1Packet, v1MemoryBaselineId } from '@dwcp/hde'
 * const decoder = createV1Decoder()
 * const id = v1MemoryBaselineId('vm-1')
 * const { bytes } = await decoder.decode(id, await encodeV1Packet(new Uint8Array(8192)))
 * const next = await encodeV1Packet(new Uint8Array(8192).fill(1, 5000), { baseline: { id, bytes } })
 * console.log((await decoder.decode(id, next)).baselineId)
 * ```
 * @public
 */
export function createV1Decoder(options: V1DecoderOptions = {}): V1Decoder {
  checkOptions(options, { objectBytes: checkLength, keptBytes: checkLimit })
  return new Decoder(options)
}

class Decoder implements V1Decoder {
  readonly #limit: Pick<V1DecodeOptions, 'objectBytes'>
  readonly #keptLimitBytes: number
  /** The last object of each id. The one that was sent last is at the end. */
  readonly #kept = new Map<string, Uint8Array>()
  #keptBytes = 0
  /** The call before, which each call waits for, because a delta needs the object before it. */
  #last: Promise<unknown> = Promise.resolve()

  constructor({ objectBytes, keptBytes = DEFAULT_KEPT_BYTES }: V1DecoderOptions) {
    this.#limit = objectBytes === undefined ? {} : { objectBytes }
    this.#keptLimitBytes = keptBytes
  }

  decode(id: string, packet: Uint8Array, options: Pick<V1DecodeOptions, 'lengthBytes' | 'signal'> = {}): Promise<V1Object> {
    baselineIdBytes(id)
    checkOptions(options)
    const decoded = this.#last.then(() => this.#decode(id, packet, options))
    this.#last = decoded.catch(() => undefined)
    return decoded
  }

  forget(id: string): void {
    checkString('id', id)
    this.#last = this.#last.then(() => this.#drop(id))
  }

  async #decode(id: string, packet: Uint8Array, options: V1DecodeOptions): Promise<V1Object> {
    const last = this.#kept.get(id)
    // If this packet cannot be decoded, the next delta must find no object.
    this.#drop(id)
    const baseline = (named: string): Uint8Array | undefined => (named === id ? last : undefined)
    const object = await decodeV1Packet(packet, { ...options, ...this.#limit, baseline })
    this.#keep(id, object.bytes)
    return object
  }

  #keep(id: string, bytes: Uint8Array): void {
    if (bytes.length > this.#keptLimitBytes) return
    this.#kept.set(id, bytes)
    this.#keptBytes += bytes.length
    for (const oldest of this.#kept.keys()) {
      if (this.#keptBytes <= this.#keptLimitBytes) return
      this.#drop(oldest)
    }
  }

  #drop(id: string): void {
    this.#keptBytes -= this.#kept.get(id)?.length ?? 0
    this.#kept.delete(id)
  }
}
