import { constants } from 'node:buffer'
import { checkBytes, checkFunction, checkObject } from '@dwcp/base'
import { checkOptions } from '../arguments.js'
import { limitExceeded } from '../errors.js'
import { applyDelta, deltaLimitBytes, makeDelta, readDelta, type V1Baseline } from './delta.js'
import { decodeFrame, makeFrameAfter } from './frame.js'
import { HEADER_BYTES, PREFIX_BYTES, readDiskPrefix, readHeader, TIERS, type V1Tier, writeHeader } from './header.js'
import { LoopYield } from './loop-yield.js'
import { invalidPacket, objectTooLong } from './refusal.js'

/** How a v1 packet is encoded. @public */
export interface V1EncodeOptions {
  /** The compression: zstd level 0 (which zstd treats as 3) for `local`, 3 for `regional`, 9 for `global`. @defaultValue 'regional' */
  readonly tier?: V1Tier
  /**
   * The object that the receiver has, to send a delta. **Use this only for receivers that apply deltas, as this package does. A v1 node's
   * own decoder returns the delta itself instead of the object.** @defaultValue none: the whole object is sent
   */
  readonly baseline?: V1Baseline
  /** The longest packet that is returned. @defaultValue 4294967295, the most that a v1 transfer can have */
  readonly packetBytes?: number
  /** Aborts the work. A running compression is finished first. */
  readonly signal?: AbortSignal
}

/** The baselines and limits for decoding a v1 packet. @public */
export interface V1DecodeOptions {
  /**
   * Returns the last object that was sent under this id, or undefined. It is called only for a delta, and its result is borrowed. A delta
   * does not say which object it needs, so the caller must know; `createV1Decoder` does this for you. @defaultValue no baseline is known
   */
  readonly baseline?: (id: string) => Uint8Array | undefined
  /**
   * The length of the object, if the receiver knows it. Only this reveals a wrong first byte of a packet, which says whether it may be a
   * delta. @defaultValue any length
   */
  readonly lengthBytes?: number
  /** The longest object that is accepted. It is checked before memory is allocated. @defaultValue 1073741824 */
  readonly objectBytes?: number
  /** Aborts the work. A running decompression is finished first. */
  readonly signal?: AbortSignal
}

/** The object of a v1 packet. @public */
export interface V1Object {
  /** The whole object, after a delta was applied. The caller owns the bytes. */
  readonly bytes: Uint8Array
  readonly tier: V1Tier
  /** The id of the baseline that a delta was applied to. It is undefined if the packet had the whole object. */
  readonly baselineId: string | undefined
  /** The number of the block, if this is the packet of a disk. */
  readonly block: number | undefined
}

const LEVELS: Readonly<Record<V1Tier, number>> = { local: 0, regional: 3, global: 9 }
const DEFAULT_OBJECT_BYTES = 1024 ** 3
const TRANSFER_LIMIT_BYTES = 2 ** 32 - 1

/**
 * Encodes an object as a packet for v1 nodes (`docs/internals/wire/v1-hde.md`), without loss at every tier. If this host has no zstd
 * encoder, the bytes are sent uncompressed, in a frame that every zstd decoder reads. `object` and the baseline are borrowed until the
 * promise settles and must not change. The delta and the packet take memory in proportion to `object`.
 *
 * @throws `ERR_HDE_LIMIT` if the packet is longer than `packetBytes`; `ERR_NATIVE_OUT_OF_MEMORY`; `RangeError` and `TypeError` for
 * invalid arguments.
 *
 * @example
 * ```ts
 * import { decodeV1Packet, encodeV1Packet, v1MemoryBaselineId } from '@dwcp/hde'
 * const [before, after] = [new Uint8Array(8192), new Uint8Array(8192).fill(1, 5000)]
 * const packet = await encodeV1Packet(after, { baseline: { id: v1MemoryBaselineId('vm-1'), bytes: before } })
 * const { bytes } = await decodeV1Packet(packet, { baseline: (id) => (id === 'vm-1_memory' ? before : undefined) })
 * ```
 * @public
 */
export async function encodeV1Packet(object: Uint8Array, options: V1EncodeOptions = {}): Promise<Uint8Array> {
  checkOptions(options, { baseline: checkObject })
  const { baseline, packetBytes = TRANSFER_LIMIT_BYTES, signal } = options
  checkBytes('object', object)
  const tier = options.tier ?? 'regional'
  if (!TIERS.includes(tier)) throw new RangeError(`tier must be one of ${TIERS.join(', ')}, not ${tier}`)
  requireLimit('packetBytes', packetBytes)
  const loopYield = new LoopYield(signal)
  if (baseline !== undefined) checkBytes('baseline.bytes', baseline.bytes)
  const content = baseline === undefined ? object : await makeDelta(object, baseline, loopYield)
  const packet = await makeFrameAfter(HEADER_BYTES, content, LEVELS[tier], loopYield)
  if (packet.length > packetBytes) throw limitExceeded('a v1 packet', packet.length, packetBytes, 'send the object in shorter parts')
  writeHeader(packet, { isDelta: baseline !== undefined, tier })
  return packet
}

/**
 * Decodes a packet of a v1 node or of {@link encodeV1Packet}, with or without the prefix of packets of disks. It applies a delta. The
 * packet is borrowed until the promise settles and must not change. The checksum of the frame is verified if there is one, as in packets
 * of v1 nodes. It reveals damage, but nothing in v1 reveals a forged packet, or a baseline of the right length with other bytes.
 *
 * @throws `ERR_HDE_CORRUPT` for bytes that are not one complete packet; `ERR_HDE_LIMIT` for an object longer than `objectBytes`;
 * `ERR_HDE_BASELINE_MISSING` for a delta whose baseline is unknown or too short; `ERR_NATIVE_OUT_OF_MEMORY`; `RangeError` and `TypeError`
 * for invalid arguments.
 * @public
 */
export async function decodeV1Packet(packet: Uint8Array, options: V1DecodeOptions = {}): Promise<V1Object> {
  checkOptions(options, { baseline: checkFunction })
  const { baseline, lengthBytes, objectBytes: limitBytes = DEFAULT_OBJECT_BYTES, signal } = options
  checkBytes('packet', packet)
  requireLimit('objectBytes', limitBytes)
  if (lengthBytes !== undefined) requireLimit('lengthBytes', lengthBytes)
  const objectBytes = Math.min(limitBytes, lengthBytes ?? limitBytes)
  const loopYield = new LoopYield(signal)
  const prefix = readDiskPrefix(packet)
  const bare = prefix === undefined ? packet : packet.subarray(PREFIX_BYTES)
  const { isDelta, tier } = readHeader(bare)
  const contentBytes = isDelta ? deltaLimitBytes(objectBytes) : objectBytes
  const content = await decodeFrame(bare.subarray(HEADER_BYTES), contentBytes, objectBytes, loopYield)
  // A v1 node also sets this flag for an object of which most blocks changed, which it sends whole.
  const delta = isDelta ? await readDelta(content, loopYield) : undefined
  const bytes = delta === undefined ? content : await applyDelta(delta, { baseline, objectBytes }, loopYield)
  if (bytes.length > objectBytes) throw objectTooLong(objectBytes)
  if (lengthBytes !== undefined && bytes.length !== lengthBytes)
    throw invalidPacket(`it makes ${bytes.length} bytes, but the object has ${lengthBytes}`)
  if (prefix !== undefined && prefix.lengthBytes !== bare.length && prefix.lengthBytes !== bytes.length)
    throw invalidPacket(`its prefix announces ${prefix.lengthBytes} bytes for block ${prefix.block}, but it has ${bare.length}`)
  return { tier, bytes, baselineId: delta?.baselineId, block: prefix?.block }
}

function requireLimit(name: string, bytes: number): void {
  if (Number.isSafeInteger(bytes) && bytes >= 0 && bytes <= constants.MAX_LENGTH) return
  throw new RangeError(`${name} must be an integer from 0 to ${constants.MAX_LENGTH}, the most that one array holds, not ${bytes}`)
}
