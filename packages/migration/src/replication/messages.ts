// The messages between the owner of a durable workload and its replicas: docs/internals/wire/keepers.md.

import { ByteReader, ByteWriter, TIMER_MS_MAX } from '@dwcp/base'
import { protocolError } from '@dwcp/base/moves'
import type { DiskContent, LogRecord, MessageTransport, NodeId, WorkloadId } from '@dwcp/interface'

/** Names one attempt of an owner to write to a replica. Messages that belong to none have link 0. */
export interface LinkId {
  readonly workload: WorkloadId
  readonly epoch: number
  readonly link: number
}

/** The replica draws the `token` for each link, so that a late write cannot reach a later process of that replica. */
export type Body =
  | { readonly kind: 'open' | 'heartbeat' | 'resign' | 'alive' | 'draining' | 'resting' }
  | { readonly kind: 'rest'; readonly wakesInMs: number }
  | { readonly kind: 'append'; readonly token: number; readonly sequence: number; readonly records: readonly LogRecord[] }
  | { readonly kind: 'checkpoint'; readonly token: number; readonly sequence: number }
  | { readonly kind: 'opened'; readonly token: number; readonly content: DiskContent | undefined }
  | { readonly kind: 'synced'; readonly sequence: number }
  | { readonly kind: 'closed'; readonly reason: string }

export type Message = LinkId & Body

/** A heartbeat, or the answer to one. */
export type Beat = LinkId & { readonly kind: (typeof BEAT_KINDS)[number] }
/** An owner's pulse stands for heartbeats, and a replica's for their answers. */
export type Side = 'owner' | 'replica'
/** The messages that are about all workloads of two nodes. */
export type Pulse =
  | { readonly kind: 'pulse' | 'missing'; readonly side: Side; readonly tokens: readonly number[] }
  | { readonly kind: 'list'; readonly side: Side; readonly token: number; readonly beats: readonly Beat[] }

/** How many beats a list has at most, and how many lists a pulse names. */
export const BEATS_MAX = 64
export const LISTS_MAX = 1024
const LIST_BYTES_MAX = 64 << 10
const BEAT_KINDS = ['heartbeat', 'alive', 'draining'] as const
/** Their numbers begin at 16, which leaves numbers free for further messages about one workload. */
const PULSE_KINDS = ['pulse', 'list', 'missing'] as const
const FIRST_PULSE_KIND = 16

export const CHANNEL = 'dwcp.keepers.1'
/** The longest frame of an object. A record must fit into one. */
export const MAX_FRAME_BYTES: number = 64 * 2 ** 20
const MAX_ITEMS = 2 ** 17
const REASON_CHARACTERS = 512
const KINDS = [
  'open',
  'heartbeat',
  'resign',
  'append',
  'checkpoint',
  'opened',
  'alive',
  'draining',
  'synced',
  'closed',
  'rest',
  'resting',
] as const

/** A `rest` counts as a heartbeat, and asks the replica to do without further ones while the workload is idle. */
export const isHeartbeat = ({ kind }: Message): boolean => kind === 'heartbeat' || kind === 'rest'

/** Sends a short message ahead of all bulk data. */
export function post(transport: MessageTransport, to: NodeId, id: LinkId, body: Body): void {
  transport.send(to, CHANNEL, encodeMessage(id, body), { class: 'consensus' })
}

export function postPulse(transport: MessageTransport, to: NodeId, pulse: Pulse): void {
  const bytes = new ByteWriter().u8(FIRST_PULSE_KIND + PULSE_KINDS.indexOf(pulse.kind)).flag(pulse.side === 'replica')
  if (pulse.kind === 'list') {
    bytes.varint(pulse.token).varint(pulse.beats.length)
    for (const { epoch, kind, link, workload } of pulse.beats) bytes.u8(KINDS.indexOf(kind)).text16(workload).varint(epoch).varint(link)
  } else {
    bytes.varint(pulse.tokens.length)
    for (const token of pulse.tokens) bytes.varint(token)
  }
  transport.send(to, CHANNEL, bytes.finishPooled(), { class: 'consensus' })
}

/** Returns undefined for bytes that are no such message. */
export function decodePulse(bytes: Uint8Array): Pulse | undefined {
  const kind = PULSE_KINDS[(bytes[0] ?? 0) - FIRST_PULSE_KIND]
  if (kind === undefined || bytes.length > LIST_BYTES_MAX) return undefined
  const from = new ByteReader(bytes, protocolError, 1)
  const readBeat = (): Beat => {
    const named = KINDS[from.u8()]
    const beat = BEAT_KINDS.find((each) => each === named)
    if (beat === undefined) throw from.error('a list has something else than beats')
    return { kind: beat, workload: from.text16(), epoch: from.varint(), link: from.varint() }
  }
  try {
    const side = from.flag() ? 'replica' : 'owner'
    const pulse: Pulse =
      kind === 'list'
        ? { kind, side, token: from.varint(), beats: readList(from, readBeat, BEATS_MAX) }
        : { kind, side, tokens: readList(from, () => from.varint(), LISTS_MAX) }
    return from.isAtEnd ? pulse : undefined
  } catch {
    return undefined
  }
}

export function encodeMessage({ epoch, link, workload }: LinkId, body: Body): Uint8Array {
  const to = new ByteWriter().u8(KINDS.indexOf(body.kind)).text16(workload).varint(epoch).varint(link)
  if ('token' in body) to.varint(body.token)
  if ('sequence' in body) to.varint(body.sequence)
  if (body.kind === 'rest') to.varint(Math.min(Math.floor(body.wakesInMs), TIMER_MS_MAX))
  if (body.kind === 'closed') to.text16(body.reason.slice(0, REASON_CHARACTERS))
  if (body.kind === 'append') {
    to.varint(body.records.length)
    for (const { data, index, term } of body.records) to.varint(index).varint(term).varint(data.length).raw(data)
  }
  if (body.kind === 'opened') {
    to.flag(body.content !== undefined)
    if (body.content !== undefined) writeContent(to, body.content)
  }
  return to.finishPooled()
}

/** Returns undefined for bytes that are no message. Records are views of `bytes`. */
export function decodeMessage(bytes: Uint8Array): Message | undefined {
  const from = new ByteReader(bytes, protocolError)
  try {
    const kind = KINDS[from.u8()]
    const message = kind && { workload: from.text16(), epoch: from.varint(), link: from.varint(), ...readBody(from, kind) }
    return from.isAtEnd ? message : undefined
  } catch {
    return undefined
  }
}

function readBody(from: ByteReader, kind: Body['kind']): Body {
  if (kind === 'append') {
    const readRecord = (): LogRecord => ({ index: from.varint(), term: from.varint(), data: from.take(from.varint()) })
    return { kind, token: from.varint(), sequence: from.varint(), records: readList(from, readRecord) }
  }
  if (kind === 'rest') return { kind, wakesInMs: from.varint() }
  if (kind === 'synced') return { kind, sequence: from.varint() }
  if (kind === 'checkpoint') return { kind, token: from.varint(), sequence: from.varint() }
  if (kind === 'opened') return { kind, token: from.varint(), content: from.flag() ? readContent(from) : undefined }
  return kind === 'closed' ? { kind, reason: from.text16() } : { kind }
}

function writeContent(to: ByteWriter, { checkpointDigest, checkpointIndex, ends, life }: DiskContent): void {
  to.text16(life).varint(checkpointIndex).text16(checkpointDigest).varint(ends.length)
  for (const { index, term } of ends) to.varint(index).varint(term)
}

const readContent = (from: ByteReader): DiskContent => ({
  life: from.text16(),
  checkpointIndex: from.varint(),
  checkpointDigest: from.text16(),
  ends: readList(from, () => ({ index: from.varint(), term: from.varint() })),
})

function readList<Item>(from: ByteReader, readItem: () => Item, maxItems = MAX_ITEMS): Item[] {
  const length = from.varint()
  if (length > Math.min(maxItems, from.leftBytes)) throw from.error(`a list of ${length} items is too long`)
  const items: Item[] = []
  while (items.length < length) items.push(readItem())
  return items
}
