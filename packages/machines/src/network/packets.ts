// Ethernet, IPv4, TCP and UDP. A frame has its length in four bytes before it, as on QEMU's `-netdev stream`.
import { GUEST, GUEST_MAC, MTU_BYTES } from './addresses.js'

/** An IPv4 packet. `body` is a view of its frame. */
export interface Packet {
  readonly protocol: number
  readonly source: number
  readonly destination: number
  /** Which part of a fragmented packet it is. Undefined for a whole one. */
  readonly fragment: 'first' | 'later' | undefined
  readonly body: Buffer
}

/** Names a TCP connection of a guest by the address and port of its other end, and the guest's own port. */
export interface Flow {
  readonly address: number
  readonly port: number
  readonly guestPort: number
}

/** A TCP segment, with the names of RFC 9293. Only a SYN has `mss` and `scale`. */
export interface Segment {
  readonly seq: number
  readonly ack: number
  readonly flags: number
  readonly window: number
  readonly mss?: number | undefined
  readonly scale?: number | undefined
  readonly data: Buffer
}

const TCP = 6
export const UDP = 17
export const FIN = 1
export const SYN = 2
export const RST = 4
export const PSH = 8
export const ACK = 16
export const NO_DATA: Buffer = Buffer.alloc(0)
const LENGTH_BYTES = 4
/** Where the payload of a frame begins. */
export const PAYLOAD = 18
export const MAX_SEGMENT_BYTES: number = MTU_BYTES - 40
const GUEST_HARDWARE = Buffer.from(GUEST_MAC.replaceAll(':', ''), 'hex')
export const NODE_HARDWARE: Buffer = Buffer.from('52550a000202', 'hex')
const IPV4 = 0x0800
const IP_BYTES = 20

export const keyOf = ({ address, guestPort, port }: Flow): string => `${address} ${port} ${guestPort}`
export const typeOf = (frame: Buffer): number => (frame.length < PAYLOAD ? 0 : frame.readUInt16BE(PAYLOAD - 2))

/** Cuts bytes into whole frames, which are views of them, and the rest. */
export function splitFrames(bytes: Buffer): { readonly frames: readonly Buffer[]; readonly rest: Buffer } {
  const frames: Buffer[] = []
  let at = 0
  while (at + LENGTH_BYTES <= bytes.length) {
    const end = at + LENGTH_BYTES + bytes.readUInt32BE(at)
    if (end > bytes.length) break
    frames.push(bytes.subarray(at, end))
    at = end
  }
  return { frames, rest: bytes.subarray(at) }
}

/** Makes a frame for the guest. The caller fills in all of its payload. */
export function frameOf(type: number, payloadBytes: number): Buffer {
  const frame = Buffer.allocUnsafe(PAYLOAD + payloadBytes)
  frame.writeUInt32BE(frame.length - LENGTH_BYTES)
  frame.set(GUEST_HARDWARE, 4)
  frame.set(NODE_HARDWARE, 10)
  frame.writeUInt16BE(type, 16)
  return frame
}

/** It is undefined unless the frame holds a sound IPv4 packet. */
export function readPacket(frame: Buffer): Packet | undefined {
  if (typeOf(frame) !== IPV4 || frame.length < PAYLOAD + IP_BYTES) return undefined
  const ip = frame.subarray(PAYLOAD)
  const headBytes = (ip.readUInt8(0) - 0x40) * 4
  const totalBytes = ip.readUInt16BE(2)
  const place = ip.readUInt16BE(6)
  if (headBytes < IP_BYTES || headBytes > Math.min(60, totalBytes) || totalBytes > ip.length) return undefined
  if (checksum(ip.subarray(0, headBytes)) !== 0) return undefined
  const fragment = (place & 0x1fff) !== 0 ? 'later' : (place & 0x2000) !== 0 ? 'first' : undefined
  const body = ip.subarray(headBytes, totalBytes)
  return { protocol: ip.readUInt8(9), source: ip.readUInt32BE(12), destination: ip.readUInt32BE(16), fragment, body }
}

/** The connection of a TCP packet to or from a guest. */
export function flowOf({ body, destination, fragment, protocol, source }: Packet): Flow | undefined {
  if (protocol !== TCP || fragment !== undefined || body.length < 20) return undefined
  const from = body.readUInt16BE(0)
  const to = body.readUInt16BE(2)
  return source === GUEST ? { address: destination, port: to, guestPort: from } : { address: source, port: from, guestPort: to }
}

/** Reads the segment of a packet that has a flow. It is undefined if it is damaged. */
export function readSegment({ body, destination, source }: Packet): Segment | undefined {
  const headBytes = (body.readUInt8(12) >> 4) * 4
  if (headBytes < 20 || headBytes > body.length || checksum(body, source + destination + TCP + body.length) !== 0) return undefined
  const flags = body.readUInt8(13)
  let mss: number | undefined
  let scale: number | undefined
  for (let at = 20; flags & SYN && at + 2 < headBytes && body[at] !== 0; at += body[at] === 1 ? 1 : Math.max(2, body.readUInt8(at + 1))) {
    if (body[at] === 2 && at + 4 <= headBytes) mss = body.readUInt16BE(at + 2)
    if (body[at] === 3) scale = Math.min(14, body.readUInt8(at + 2))
  }
  const data = body.subarray(headBytes)
  return { seq: body.readUInt32BE(4), ack: body.readUInt32BE(8), flags, window: body.readUInt16BE(14), mss, scale, data }
}

export function tcpFrame({ address, guestPort, port }: Flow, { ack, data, flags, mss, scale, seq, window }: Segment): Buffer {
  const options = [...(mss === undefined ? [] : [2, 4, mss >> 8, mss & 255]), ...(scale === undefined ? [] : [1, 3, 3, scale])]
  const head = Buffer.allocUnsafe(20 + options.length).fill(0)
  head.writeUInt16BE(port, 0)
  head.writeUInt16BE(guestPort, 2)
  head.writeUInt32BE(seq >>> 0, 4)
  head.writeUInt32BE(ack >>> 0, 8)
  head.writeUInt16BE((head.length << 10) | flags, 12)
  head.writeUInt16BE(window, 14)
  head.set(options, 20)
  return ipFrame({ protocol: TCP, source: address, destination: GUEST }, head, data)
}

/** The answer to a segment that belongs to no connection. A reset gets none. */
export function resetFrames(flow: Flow, { ack, data, flags, seq }: Segment): readonly Buffer[] {
  if (flags & RST) return []
  const end = seq + data.length + (flags & SYN ? 1 : 0) + (flags & FIN)
  const numbers = flags & ACK ? { seq: ack, ack: 0, flags: RST } : { seq: 0, ack: end, flags: RST | ACK }
  return [tcpFrame(flow, { ...numbers, window: 0, data: NO_DATA })]
}

export function udpFrame({ address, guestPort, port }: Flow, data: Buffer, destination: number = GUEST): Buffer {
  const head = Buffer.alloc(8)
  head.writeUInt16BE(port, 0)
  head.writeUInt16BE(guestPort, 2)
  head.writeUInt16BE(8 + data.length, 4)
  return ipFrame({ protocol: UDP, source: address, destination }, head, data)
}

/** Turns the packet that one guest has sent to another into the one which that guest gets from `source`. */
export function translate(frame: Buffer, { body, destination, fragment, protocol }: Packet, source: number): Buffer {
  const copy = frameOf(IPV4, frame.length - PAYLOAD)
  frame.copy(copy, PAYLOAD, PAYLOAD)
  copy.writeUInt32BE(source, PAYLOAD + 12)
  copy.writeUInt32BE(GUEST, PAYLOAD + 16)
  // The guests' own address is in the sums before and after (RFC 1624).
  const adjust = (at: number): number =>
    copy.writeUInt16BE(complement(0xffff - copy.readUInt16BE(at) + source + (~destination >>> 0)) || 0xffff, at)
  adjust(PAYLOAD + 10)
  const at = checksumOffset(protocol)
  const hasSum = at !== undefined && fragment !== 'later' && at + 2 <= body.length && (protocol === TCP || body.readUInt16BE(at) !== 0)
  if (hasSum) adjust(body.byteOffset - frame.byteOffset + at)
  return copy
}

function ipFrame({ destination, protocol, source }: Omit<Packet, 'body' | 'fragment'>, head: Buffer, data: Buffer): Buffer {
  const frame = frameOf(IPV4, IP_BYTES + head.length + data.length)
  const ip = frame.subarray(PAYLOAD, PAYLOAD + IP_BYTES)
  const body = frame.subarray(PAYLOAD + IP_BYTES)
  ip.writeUInt32BE(0x45000000 + IP_BYTES + body.length, 0)
  ip.writeUInt32BE(0x4000, 4)
  ip.writeUInt32BE(0x40000000 + (protocol << 16), 8)
  ip.writeUInt32BE(source, 12)
  ip.writeUInt32BE(destination, 16)
  ip.writeUInt16BE(checksum(ip), 10)
  body.set(head)
  body.set(data, head.length)
  body.writeUInt16BE(checksum(body, source + destination + protocol + body.length), checksumOffset(protocol))
  return frame
}

function checksumOffset(protocol: number): number | undefined {
  return protocol === TCP ? 16 : protocol === UDP ? 6 : undefined
}

/** The checksum of RFC 1071. It is 0 over bytes that hold their right one. Words of any even width add up to the same. */
function checksum(bytes: Buffer, start = 0): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let sum = start
  let at = 0
  for (; at + 4 <= bytes.length; at += 4) sum += view.getUint32(at)
  for (; at < bytes.length; at++) sum += view.getUint8(at) * (at % 2 === 0 ? 256 : 1)
  return complement(sum)
}

function complement(sum: number): number {
  return 0xffff - (sum % 0xffff || 0xffff)
}
