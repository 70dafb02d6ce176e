import { checkString, SerialQueue } from '@dwcp/base'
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
  const { objectBytes, keptBytes: keptLimitBytes = DEFAULT_KEPT_BYTES } = options
  const limit = objectBytes === undefined ? {} : { objectBytes }
  /** The last object of each id. The one that was sent last is at the end. */
  const kept = new Map<string, Uint8Array>()
  let keptBytes = 0
  /** Calls run one after the other, because a delta needs the object before it. */
  const calls = new SerialQueue()

  const drop = (id: string): void => {
    keptBytes -= kept.get(id)?.length ?? 0
    kept.delete(id)
  }
  const keep = (id: string, bytes: Uint8Array): void => {
    if (bytes.length > keptLimitBytes) return
    kept.set(id, bytes)
    keptBytes += bytes.length
    for (const oldest of kept.keys()) {
      if (keptBytes <= keptLimitBytes) return
      drop(oldest)
    }
  }

  return {
    decode(id, packet, wanted = {}) {
      baselineIdBytes(id)
      checkOptions(wanted)
      return calls.run(async () => {
        const last = kept.get(id)
        // If this packet cannot be decoded, the next delta must find no object.
        drop(id)
        const object = await decodeV1Packet(packet, { ...wanted, ...limit, baseline: (named) => (named === id ? last : undefined) })
        keep(id, object.bytes)
        return object
      })
    },
    forget(id) {
      checkString('id', id)
      void calls.run(() => drop(id))
    },
  }
}
