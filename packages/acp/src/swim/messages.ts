/** The messages of membership and their bytes (docs/internals/wire/swim.md). */
import { type ByteReader, ByteWriter } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { wireReader } from '../wire/wire-reader.js'

/** Names one claim of a member. */
export interface Version {
  readonly id: NodeId
  /** Only the member raises it. A claim replaces all claims and accusations with a lower one. */
  readonly incarnation: number
}

/** What a member says of itself. */
export interface Claim extends Version {
  readonly kind: 'claim'
  /** A random number that tells two processes of one name apart. */
  readonly instance: number
  readonly hasLeft: boolean
  readonly address: string
  readonly region: string
  readonly metadata: Uint8Array
  readonly signature: Uint8Array
}

/** Says that a member does not answer. */
export interface Accusation extends Version {
  readonly kind: 'accusation'
  readonly accuser: NodeId
  /** Whether the accuser's own probe has just failed. Otherwise it only asks for a sign of life. */
  readonly isWitness: boolean
  readonly signature: Uint8Array
}

export type Rumour = Claim | Accusation

export type SwimMessage =
  | { readonly kind: 'ping' | 'ack'; readonly sequence: number; readonly digest: number; readonly isReliable: boolean }
  | { readonly kind: 'ping-request'; readonly sequence: number; readonly target: NodeId }
  | { readonly kind: 'relaying' | 'relayed-ack'; readonly sequence: number }
  | { readonly kind: 'digests'; readonly digests: readonly number[] }
  | { readonly kind: 'versions'; readonly wanted: readonly boolean[]; readonly versions: readonly Version[] }
  | { readonly kind: 'rumours'; readonly rumours: readonly Rumour[] }
  | { readonly kind: 'refusal' }

export type MessageOf<Kind> = SwimMessage & { readonly kind: Kind }

const FORMAT = 1
const KINDS = ['ping', 'ack', 'ping-request', 'relaying', 'relayed-ack', 'digests', 'versions', 'rumours', 'refusal'] as const
export const BYTES_MAX = { name: 255, address: 300, region: 64, metadata: 1024, signature: 4096 } as const
export const COUNT_MAX = { buckets: 1024, versions: 512, rumours: 32 } as const
export const NO_BYTES: Uint8Array = new Uint8Array(0)

export const authorOf = (rumour: Rumour): NodeId => (rumour.kind === 'claim' ? rumour.id : rumour.accuser)

/** Probes travel as datagrams. Everything else may be too long for one. */
export const isDatagram = (message: SwimMessage): boolean => 'sequence' in message && !('isReliable' in message && message.isReliable)

/** The bytes that the author of a rumour signs. They name the fleet, so that the rumour proves nothing in another one. */
export const signedBytes = (fleet: string, rumour: Rumour): Uint8Array => writeRumour(new ByteWriter().text(fleet), rumour).finish()

export function encodeMessage(fleet: string, message: SwimMessage): Uint8Array {
  const writer = new ByteWriter().u8(FORMAT).text(fleet).u8(KINDS.indexOf(message.kind))
  if ('sequence' in message) writer.u16(message.sequence)
  if ('digest' in message) writer.u32(message.digest).flag(message.isReliable)
  if (message.kind === 'ping-request') writer.text(message.target)
  if (message.kind === 'digests') writer.list(message.digests, (digest) => writer.u32(digest))
  if (message.kind === 'versions') {
    writer.list(message.wanted, (isWanted) => writer.flag(isWanted))
    writer.list(message.versions, ({ id, incarnation }) => writer.text(id).varint(incarnation))
  }
  if (message.kind === 'rumours')
    writer.list(message.rumours, (rumour) => writeRumour(writer, rumour).varint(rumour.signature.length).raw(rumour.signature))
  return writer.finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeMessage(bytes: Uint8Array): { readonly fleet: string; readonly message: SwimMessage } {
  const reader = wireReader(bytes)
  if (reader.u8() !== FORMAT) throw reader.error('its format is unknown')
  const decoded = { fleet: readText(reader, BYTES_MAX.name), message: readBody(reader) }
  reader.end()
  return decoded
}

function writeRumour(writer: ByteWriter, rumour: Rumour): ByteWriter {
  writer.text(rumour.id).varint(rumour.incarnation)
  if (rumour.kind === 'accusation') return writer.flag(true).text(rumour.accuser).flag(rumour.isWitness)
  const { instance, hasLeft, address, region, metadata } = rumour
  return writer.flag(false).u32(instance).flag(hasLeft).text(address).text(region).varint(metadata.length).raw(metadata)
}

function readBody(reader: ByteReader): SwimMessage {
  const kind = KINDS[reader.u8()]
  if (kind === undefined) throw reader.error('its kind is unknown')
  switch (kind) {
    case 'ping':
    case 'ack':
      return { kind, sequence: reader.u16(), digest: reader.u32(), isReliable: reader.flag() }
    case 'ping-request':
      return { kind, sequence: reader.u16(), target: readText(reader, BYTES_MAX.name) }
    case 'relaying':
    case 'relayed-ack':
      return { kind, sequence: reader.u16() }
    case 'digests':
      return { kind, digests: readList(reader, COUNT_MAX.buckets, () => reader.u32()) }
    case 'versions':
      return {
        kind,
        wanted: readList(reader, COUNT_MAX.buckets, () => reader.flag()),
        versions: readList(reader, COUNT_MAX.versions, () => readVersion(reader)),
      }
    case 'rumours':
      return { kind, rumours: readList(reader, COUNT_MAX.rumours, () => readRumour(reader)) }
    default:
      return { kind }
  }
}

function readRumour(reader: ByteReader): Rumour {
  const { id, incarnation } = readVersion(reader)
  if (reader.flag()) {
    const accuser = readText(reader, BYTES_MAX.name)
    return { kind: 'accusation', id, incarnation, accuser, isWitness: reader.flag(), signature: readBytes(reader, BYTES_MAX.signature) }
  }
  return {
    kind: 'claim',
    id,
    incarnation,
    instance: reader.u32(),
    hasLeft: reader.flag(),
    address: readText(reader, BYTES_MAX.address),
    region: readText(reader, BYTES_MAX.region),
    metadata: readBytes(reader, BYTES_MAX.metadata),
    signature: readBytes(reader, BYTES_MAX.signature),
  }
}

const readVersion = (reader: ByteReader): Version => ({ id: readText(reader, BYTES_MAX.name), incarnation: reader.varint() })

const readText = (reader: ByteReader, most: number): string => reader.utf8(readLength(reader, most))

const readList = <Item>(reader: ByteReader, most: number, read: () => Item): Item[] =>
  Array.from({ length: readLength(reader, most) }, read)

/** Copies the bytes, so that a listed claim does not keep a whole message in memory. */
function readBytes(reader: ByteReader, most: number): Uint8Array {
  const length = readLength(reader, most)
  return length === 0 ? NO_BYTES : new Uint8Array(reader.take(length))
}

function readLength(reader: ByteReader, most: number): number {
  const length = reader.varint()
  if (length > most) throw reader.error(`a length of ${length} is past ${most}`)
  return length
}
