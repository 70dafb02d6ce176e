import { hash } from 'node:crypto'
import { ByteReader, ByteWriter } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { ITEM_BYTES, type Item, SEED_BYTES } from '../reconcile/keyed-set.js'
import { type Answer, type Query, readAnswer, readList, readQuery, readUpTo, writeAnswer, writeQuery } from '../reconcile/queries.js'
import { MAX_HEARTBEAT_BYTES } from './tuning.js'

/** The most records or ids in one message. */
export const MAX_LIST = 512
export const MAX_MESSAGE_BYTES: number = 4 * 2 ** 20

/** A record on its way. The first batch of an author travels with the author's introduction, which is empty otherwise. */
export interface Parcel {
  readonly introduction: Uint8Array
  readonly bytes: Uint8Array
}

export type Request =
  | { readonly kind: 'query'; readonly seed: Uint8Array; readonly query: Query }
  | { readonly kind: 'fetch'; readonly items: readonly Item[] }
  /** Asks the peer to have these records on disk. Without items it asks for all of the sender's. */
  | { readonly kind: 'store'; readonly items: readonly Item[] }
  | { readonly kind: 'push'; readonly parcels: readonly Parcel[] }

export type Reply =
  | { readonly kind: 'answer'; readonly answer: Answer }
  /** Answers the first `served` items of a `fetch`. Records that a checkpoint has replaced since are left out. */
  | { readonly kind: 'fetched'; readonly served: number; readonly parcels: readonly Parcel[] }
  | { readonly kind: 'done' }

export type Message =
  | ((Request | Reply) & { readonly id: number })
  | { readonly kind: 'have' | 'want' | 'want-again'; readonly shortIds: readonly number[] }
  | { readonly kind: 'news'; readonly hasMore: boolean; readonly parcels: readonly Parcel[] }
  | { readonly kind: 'heartbeat'; readonly bytes: Uint8Array }

const KINDS = ['query', 'answer', 'fetch', 'fetched', 'store', 'push', 'done', 'have', 'want', 'news', 'heartbeat', 'want-again'] as const

const malformed = (reason: string, offset: number): Error =>
  new DwcpError('ERR_ASS_MALFORMED', `A message of state synchronization cannot be read at byte ${offset}: ${reason}`)

/** Encodes the messages of one fleet, as docs/internals/wire/state-sync.md describes them. */
export class MessageCodec {
  readonly #fleetTag: number

  constructor(fleet: string) {
    this.#fleetTag = hash('sha256', fleet, 'buffer').readUInt32BE()
  }

  encode(message: Message): Uint8Array {
    const writer = new ByteWriter().u32(this.#fleetTag).u8(KINDS.indexOf(message.kind))
    if ('id' in message) writer.u32(message.id)
    if (message.kind === 'query') writeQuery(writer.raw(message.seed), message.query)
    if (message.kind === 'answer') writeAnswer(writer, message.answer)
    if (message.kind === 'fetched') writer.varint(message.served)
    if (message.kind === 'news') writer.flag(message.hasMore)
    if (message.kind === 'heartbeat') writer.varint(message.bytes.length).raw(message.bytes)
    if ('items' in message) writer.list(message.items, (item) => writer.raw(Buffer.from(item, 'hex')))
    if ('shortIds' in message) writer.list(message.shortIds, (id) => writer.u16(Math.floor(id / 2 ** 32)).u32(id % 2 ** 32))
    if ('parcels' in message)
      writer.list(message.parcels, ({ introduction, bytes }) =>
        writer.varint(introduction.length).raw(introduction).varint(bytes.length).raw(bytes),
      )
    return writer.finish()
  }

  /**
   * The result has views of `bytes`. It is undefined for a message of another fleet, or of a kind that a later version has added.
   * @throws DwcpError ERR_ASS_MALFORMED
   */
  decode(bytes: Uint8Array): Message | undefined {
    if (bytes.length > MAX_MESSAGE_BYTES) throw malformed(`it is longer than ${MAX_MESSAGE_BYTES} bytes`, 0)
    const reader = new ByteReader(bytes, malformed)
    const kind = reader.u32() === this.#fleetTag ? KINDS[reader.u8()] : undefined
    if (kind === undefined) return undefined
    const message = readBody(reader, kind)
    reader.end()
    return message
  }
}

function readBody(reader: ByteReader, kind: Message['kind']): Message {
  switch (kind) {
    case 'query':
      return { kind, id: reader.u32(), seed: reader.take(SEED_BYTES), query: readQuery(reader) }
    case 'answer':
      return { kind, id: reader.u32(), answer: readAnswer(reader) }
    case 'fetch':
    case 'store':
      return { kind, id: reader.u32(), items: readList(reader, MAX_LIST, () => reader.hex(ITEM_BYTES)) }
    case 'fetched':
      return { kind, id: reader.u32(), served: readUpTo(reader, MAX_LIST), parcels: readParcels(reader) }
    case 'push':
      return { kind, id: reader.u32(), parcels: readParcels(reader) }
    case 'done':
      return { kind, id: reader.u32() }
    case 'have':
    case 'want':
    case 'want-again':
      return { kind, shortIds: readList(reader, MAX_LIST, () => reader.u16() * 2 ** 32 + reader.u32()) }
    case 'news':
      return { kind, hasMore: reader.flag(), parcels: readParcels(reader) }
    case 'heartbeat':
      return { kind, bytes: reader.take(readUpTo(reader, MAX_HEARTBEAT_BYTES)) }
  }
}

const readParcels = (reader: ByteReader): Parcel[] =>
  readList(reader, MAX_LIST, () => ({ introduction: reader.take(reader.varint()), bytes: reader.take(reader.varint()) }))
