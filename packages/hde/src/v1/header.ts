import { checkBytes } from '@dwcp/base'
import { viewOf } from '../reader-of.js'
import { invalidPacket } from './refusal.js'

/** How much a v1 node compressed a packet: with zstd level 0, 3 or 9. The tier does not affect decoding. @public */
export type V1Tier = 'local' | 'regional' | 'global'

/** The tiers in the order of their numbers on the wire. */
export const TIERS: readonly V1Tier[] = ['local', 'regional', 'global']
const LENGTH_AT = 8
export const HEADER_BYTES = 16

export interface Header {
  /** Whether the frame has a delta or an object of which most blocks changed. v1 nodes set the same flag for both. */
  readonly isDelta: boolean
  readonly tier: V1Tier
}

/** Writes the header into the first 16 bytes of `packet`. The other bytes must be the frame. */
export function writeHeader(packet: Uint8Array, { isDelta, tier }: Header): void {
  const view = viewOf(packet)
  packet.fill(0, 0, LENGTH_AT)
  view.setUint8(0, isDelta ? 1 : 0)
  view.setUint8(1, TIERS.indexOf(tier))
  view.setBigUint64(LENGTH_AT, BigInt(packet.length - HEADER_BYTES))
}

/** Reads the header of a complete packet, whose frame ends where the bytes end. */
export function readHeader(packet: Uint8Array): Header {
  if (packet.length < HEADER_BYTES) throw invalidPacket(`it has ${packet.length} bytes, fewer than the header of ${HEADER_BYTES}`)
  const view = viewOf(packet)
  const flag = view.getUint8(0)
  if (flag > 1) throw invalidPacket(`its first byte is ${flag}, not 0 (an object) or 1 (a delta)`)
  const tier = TIERS[view.getUint8(1)]
  if (tier === undefined) throw invalidPacket(`its tier is ${view.getUint8(1)}, not 0 to 2`)
  if (packet.subarray(2, LENGTH_AT).some((byte) => byte !== 0)) throw invalidPacket('bytes 2 to 7 of its header are not zero')
  const frameBytes = view.getBigUint64(LENGTH_AT)
  const heldBytes = packet.length - HEADER_BYTES
  if (frameBytes !== BigInt(heldBytes)) throw invalidPacket(`its header declares ${frameBytes} bytes, but ${heldBytes} follow`)
  return { isDelta: flag === 1, tier }
}

/** The length of the prefix: the number of the block and a length, each in 4 bytes. */
export const PREFIX_BYTES = 8

/** The prefix that a v1 node writes before the packet of a disk's block. */
export interface DiskPrefix {
  readonly block: number
  readonly lengthBytes: number
}

/** The packet of one block of a disk. @public */
export interface V1DiskPacket {
  /** The number of the block, from 0, for `v1DiskBaselineId`. */
  readonly block: number
  /** The packet for `decodeV1Packet`. It shares the memory of the transfer. */
  readonly packet: Uint8Array
}

/**
 * Splits a transfer of a disk into its packets. A v1 node sends one for each block.
 *
 * @throws `ERR_HDE_CORRUPT` if something else than a packet of a disk follows, or if the last packet is incomplete.
 * @public
 */
export function* v1DiskPackets(transfer: Uint8Array): Generator<V1DiskPacket, void, undefined> {
  checkBytes('transfer', transfer)
  for (let at = 0; at < transfer.length;) {
    const rest = transfer.subarray(at)
    const prefix = readDiskPrefix(rest)
    if (prefix === undefined) throw invalidPacket(`no packet of a disk starts at byte ${at}`)
    const lengthBytes = PREFIX_BYTES + HEADER_BYTES + Number(viewOf(rest).getBigUint64(PREFIX_BYTES + LENGTH_AT))
    if (lengthBytes > rest.length) throw invalidPacket(`the packet at byte ${at} has only ${rest.length} of its ${lengthBytes} bytes`)
    yield { block: prefix.block, packet: rest.subarray(0, lengthBytes) }
    at += lengthBytes
  }
}

/** Reads the prefix. @returns undefined if there is none: a packet has zeros where the prefix has its length. */
export function readDiskPrefix(packet: Uint8Array): DiskPrefix | undefined {
  if (packet.length < PREFIX_BYTES + HEADER_BYTES) return undefined
  const view = viewOf(packet)
  const lengthBytes = view.getUint32(4)
  return lengthBytes === 0 ? undefined : { block: view.getUint32(0), lengthBytes }
}
