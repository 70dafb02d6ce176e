// What a node answers by itself on a guest's cable: ARP (RFC 826), DHCP (RFC 2131) and DNS (RFC 1035).
import { DOMAIN, GATEWAY, GUEST, MTU_BYTES, NAME_SERVER } from './addresses.js'
import { frameOf, NODE_HARDWARE, PAYLOAD, type Packet, typeOf, UDP, udpFrame } from './packets.js'

const ARP = 0x0806
const ARP_BYTES = 28
const ARP_REQUEST = Buffer.from('0001080006040001', 'hex')
const DNS_PORT = 53
const DHCP_PORT = 67
/** Where the options of a DHCP message begin. */
const DHCP_OPTIONS = 240
const DHCP = { discover: 1, offer: 2, request: 3, ack: 5, nak: 6 }
const BROADCAST = 0xffffffff
const DNS_HEAD_BYTES = 12
const MAX_NAME_BYTES = 255

/**
 * Answers a guest that asks for the hardware address of its gateway or its name server.
 *
 * @param mayCall - Says for which other addresses the node answers, since the guest takes a host in its own subnet for a neighbour.
 */
export function answerArp(frame: Buffer, mayCall: (address: number) => boolean): Buffer | undefined {
  const asked = frame.subarray(PAYLOAD)
  if (typeOf(frame) !== ARP || asked.length < ARP_BYTES || !ARP_REQUEST.equals(asked.subarray(0, 8))) return undefined
  const wanted = asked.readUInt32BE(24)
  // An answer to a guest that checks whether an address is free would make it give that address up.
  const isCall = asked.readUInt32BE(14) === GUEST && wanted !== GUEST && mayCall(wanted)
  if (wanted !== GATEWAY && wanted !== NAME_SERVER && !isCall) return undefined
  const answer = frameOf(ARP, ARP_BYTES)
  answer.set(
    Buffer.concat([ARP_REQUEST.subarray(0, 7), Uint8Array.of(2), NODE_HARDWARE, asked.subarray(24, 28), asked.subarray(8, 18)]),
    PAYLOAD,
  )
  return answer
}

/** Answers DHCP and DNS. @param resolve - Gives the address of a name in small letters, if the guest may know it. */
export function answerUdp(packet: Packet, resolve: (name: string) => number | undefined): Buffer | undefined {
  const { body, destination, fragment, protocol } = packet
  if (protocol !== UDP || fragment !== undefined || body.length < 8) return undefined
  const guestPort = body.readUInt16BE(0)
  const port = body.readUInt16BE(2)
  const message = body.subarray(8)
  if (port === DHCP_PORT && (destination === BROADCAST || destination === GATEWAY)) {
    const lease = answerDhcp(message)
    return lease && udpFrame({ address: GATEWAY, port, guestPort }, lease, BROADCAST)
  }
  const answer = port === DNS_PORT && destination === NAME_SERVER ? answerDns(message, resolve) : undefined
  return answer && udpFrame({ address: NAME_SERVER, port, guestPort }, answer)
}

function answerDhcp(asked: Buffer): Buffer | undefined {
  const options = new Map<number, Buffer>()
  for (let at = DHCP_OPTIONS; at + 1 < asked.length && asked[at] !== 255; at += asked[at] === 0 ? 1 : 2 + asked.readUInt8(at + 1))
    options.set(asked.readUInt8(at), asked.subarray(at + 2, at + 2 + asked.readUInt8(at + 1)))
  const kind = options.get(53)?.[0]
  if (kind !== DHCP.discover && kind !== DHCP.request) return undefined
  const wantsOther = options.get(50)?.equals(Uint8Array.from(bytesOf(GUEST))) === false
  const reply = kind === DHCP.discover ? DHCP.offer : wantsOther ? DHCP.nak : DHCP.ack
  const answer = Buffer.concat([asked.subarray(0, DHCP_OPTIONS)], DHCP_OPTIONS + 64).fill(0, 44, DHCP_OPTIONS - 4)
  answer.writeUInt8(2, 0)
  answer.writeUInt32BE(reply === DHCP.nak ? 0 : GUEST, 16)
  // The mask, the router, the name server, a lease without end, the MTU, and the domain as the guest's own and as its search list.
  const lease = [
    [1, 4, 255, 255, 255, 0],
    [3, 4, ...bytesOf(GATEWAY)],
    [6, 4, ...bytesOf(NAME_SERVER)],
    [51, 4, ...bytesOf(BROADCAST)],
    [26, 2, ...bytesOf(MTU_BYTES).slice(2)],
    [15, DOMAIN.length, ...Buffer.from(DOMAIN)],
    [119, DOMAIN.length + 2, DOMAIN.length, ...Buffer.from(DOMAIN), 0],
  ]
  answer.set([53, 1, reply, 54, 4, ...bytesOf(GATEWAY), ...(reply === DHCP.nak ? [] : lease.flat()), 255], DHCP_OPTIONS)
  return answer
}

function answerDns(asked: Buffer, resolve: (name: string) => number | undefined): Buffer | undefined {
  const labels: string[] = []
  let at = DNS_HEAD_BYTES
  for (let length = asked[at] ?? 0; length > 0 && at < DNS_HEAD_BYTES + MAX_NAME_BYTES; length = asked[at] ?? 0) {
    labels.push(asked.toString('latin1', at + 1, at + 1 + length))
    at += 1 + length
  }
  if (at + 5 > asked.length || asked[at] !== 0 || asked.readUInt8(2) >= 8 || asked.readUInt16BE(4) !== 1) return undefined
  const address = labels.every((label) => /^[\w-]+$/.test(label)) ? resolve(labels.join('.').toLowerCase()) : undefined
  // The record points at the name of the question, and may not be cached, since another node may answer the next time.
  const record =
    address !== undefined && asked.readUInt16BE(at + 1) === 1 ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...bytesOf(address)] : []
  const answer = Buffer.concat([asked.subarray(0, at + 5), Uint8Array.from(record)])
  answer.set([0x84 | (asked.readUInt8(2) & 1), address === undefined ? 0x83 : 0x80, 0, 1, 0, Math.sign(record.length), 0, 0, 0, 0], 2)
  return answer
}

function bytesOf(word: number): number[] {
  return [24, 16, 8, 0].map((shift) => (word >>> shift) & 255)
}
