// PBFT's messages and what a member stores. docs/internals/wire/pbft.md describes each byte.
import { type ByteReader, ByteWriter } from '@dwcp/base'
import { MEMBERS_MAX, MEMBERS_MIN, type PbftConfiguration } from '../pbft/data/configuration.js'
import {
  type Batch,
  type Certificate,
  type Contradiction,
  type Digest,
  type Item,
  type NewView,
  type NextEpoch,
  type PbftContent,
  type Request,
  STATEMENT_KINDS,
  type Statement,
  type Status,
  type ViewChange,
} from '../pbft/data/message.js'
import type { Ballot, PbftRecord } from '../pbft/data/stored.js'
import { malformed, wireReader } from './wire-reader.js'

/** The members of the epoch. A member is written as its place among them. */
type Members = readonly string[]

/** The epoch that a message belongs to. */
export interface PbftEnvelope {
  readonly epochId: Digest
  readonly configuration: { readonly members: Members }
}

const VERSION = 1
const PBFT = 2
const KINDS = [
  'request',
  'pre-prepare',
  'prepare',
  'commit',
  'checkpoint',
  'stable',
  'view-change',
  'new-view',
  'status',
  'ask',
  'decided',
  'fetch',
  'batch',
  'evidence',
  'accept',
] as const
const RECORD_KINDS = ['batch', 'accepted', 'decided', 'prepared', 'stable'] as const
const DIGEST_BYTES = 32
const SIGNATURE_BYTES = 64
const ITEM_KINDS = ['command', 'offer', 'order'] as const
/** Views and sequence numbers stay so far below 2^53 that adding to them is exact. */
const COUNT_MAX = 2 ** 48

export function encodePbftMessage({ configuration: { members }, epochId }: PbftEnvelope, content: PbftContent): Uint8Array {
  const to = writeDigest(new ByteWriter().u8(VERSION).u8(PBFT).u8(KINDS.indexOf(content.kind)), epochId)
  return writeFields(to, content, members).finish()
}

/** @throws `ERR_ACP_MALFORMED` for an invalid message, and for one of another epoch or configuration. */
export function decodePbftMessage({ configuration: { members }, epochId }: PbftEnvelope, bytes: Uint8Array): PbftContent {
  const from = wireReader(bytes)
  if (from.u8() !== VERSION || from.u8() !== PBFT) throw malformed('it is of another version or protocol')
  const kind = readOneOf(from, KINDS, 'kind of message')
  if (readDigest(from) !== epochId) throw malformed('it is of another cluster, epoch or list of members')
  const content = readContent(from, kind, members)
  from.end()
  return content
}

export function encodePbftRecord(record: PbftRecord, members: Members): Uint8Array {
  return writeFields(new ByteWriter().u8(RECORD_KINDS.indexOf(record.kind)), record, members).finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodePbftRecord(bytes: Uint8Array, members: Members): PbftRecord {
  const from = wireReader(bytes)
  const kind = readOneOf(from, RECORD_KINDS, 'kind of record')
  if (kind === 'prepared' || kind === 'stable') return { kind, certificate: readCertificate(from, members) }
  if (kind === 'accepted') return { kind, view: readCount(from), ...readPlace(from) }
  return kind === 'decided' ? { kind, ...readPlace(from) } : { kind, ...readPlace(from), batch: readBatch(from, members) }
}

export function writeBallot(to: ByteWriter, { change, evidence, isBegun, newView, starts, view }: Ballot, members: Members): ByteWriter {
  to.varint(starts).flag(isBegun).varint(view)
  writeOptional(to, change, (one) => writeViewChange(to, one, members))
  writeOptional(to, newView, (one) => writeNewView(to, one, members))
  return to.list(evidence, (one) => writeContradiction(to, one, members))
}

export const readBallot = (from: ByteReader, members: Members): Ballot => ({
  starts: readCount(from),
  isBegun: from.flag(),
  view: readCount(from),
  change: from.flag() ? readViewChange(from, members) : undefined,
  newView: from.flag() ? readNewView(from, members) : undefined,
  evidence: from.list(() => readContradiction(from, members)),
})

/** A field has the same form and place in every message and record that has it. */
function writeFields(to: ByteWriter, fields: PbftContent | PbftRecord, members: Members): ByteWriter {
  if ('statement' in fields) writeStatement(to, fields.statement, members)
  if ('view' in fields) to.varint(fields.view)
  if ('sequence' in fields) to.varint(fields.sequence)
  if ('digest' in fields) writeDigest(to, fields.digest)
  if ('digests' in fields) to.list(fields.digests, (digest) => writeDigest(to, digest))
  if ('batch' in fields) writeBatch(to, fields.batch, members)
  if ('isFast' in fields) to.flag(fields.isFast)
  if ('request' in fields) writeRequest(to, fields.request, members)
  if ('certificate' in fields) writeCertificate(to, fields.certificate, members)
  if ('change' in fields) writeViewChange(to, fields.change, members)
  if ('newView' in fields) writeNewView(to, fields.newView, members)
  if ('contradiction' in fields) writeContradiction(to, fields.contradiction, members)
  if ('status' in fields) writeStatus(to, fields.status, members)
  return to
}

const readPlace = (from: ByteReader): { readonly sequence: number; readonly digest: Digest } => ({
  sequence: readCount(from),
  digest: readDigest(from),
})

function readContent(from: ByteReader, kind: PbftContent['kind'], members: Members): PbftContent {
  switch (kind) {
    case 'request':
      return { kind, request: readRequest(from, members) }
    case 'pre-prepare':
      return { kind, statement: readStatement(from, members), batch: readBatch(from, members), isFast: from.flag() }
    case 'prepare':
    case 'checkpoint':
      return { kind, statement: readStatement(from, members) }
    case 'accept':
    case 'commit':
      return { kind, view: readCount(from), sequence: readCount(from), digest: readDigest(from) }
    case 'stable':
      return { kind, certificate: readCertificate(from, members) }
    case 'view-change':
      return { kind, change: readViewChange(from, members) }
    case 'new-view':
      return { kind, newView: readNewView(from, members) }
    case 'status':
      return { kind, status: readStatus(from, members) }
    case 'ask':
      return { kind, sequence: readCount(from) }
    case 'decided':
      return { kind, sequence: readCount(from), digests: from.list(() => readDigest(from)) }
    case 'fetch':
      return { kind, ...readPlace(from) }
    case 'batch':
      return { kind, ...readPlace(from), batch: readBatch(from, members) }
    case 'evidence':
      return { kind, contradiction: readContradiction(from, members) }
  }
}

function writeStatus(to: ByteWriter, status: Status, members: Members): void {
  to.varint(status.view).flag(status.isActive).flag(status.suspects).flag(status.isBegun).varint(status.executed).varint(status.stable)
  writeOptional(to, status.snapshot, ({ digest, sequence }) => writeDigest(to.varint(sequence), digest))
  to.text16(status.key).list(status.liars, (liar) => to.u8(members.indexOf(liar)))
  to.varint(status.timeMs).varint(status.sentMs).varint(status.echoMs)
}

const readStatus = (from: ByteReader, members: Members): Status => ({
  view: readCount(from),
  isActive: from.flag(),
  suspects: from.flag(),
  isBegun: from.flag(),
  executed: readCount(from),
  stable: readCount(from),
  snapshot: from.flag() ? readPlace(from) : undefined,
  key: from.text16(),
  liars: from.list(() => readOneOf(from, members, 'member')),
  timeMs: readCount(from),
  sentMs: readCount(from),
  echoMs: from.varint(),
})

export const writeDigest = (to: ByteWriter, digest: Digest): ByteWriter => to.raw(Buffer.from(digest, 'hex'))

export const readDigest = (from: ByteReader): Digest => from.hex(DIGEST_BYTES)

export function readCount(from: ByteReader): number {
  const count = from.varint()
  if (count > COUNT_MAX) throw malformed(`${count} is past the highest view, sequence number or time`)
  return count
}

export function writeOptional<Value>(to: ByteWriter, value: Value | undefined, write: (value: Value) => unknown): ByteWriter {
  to.flag(value !== undefined)
  if (value !== undefined) write(value)
  return to
}

export function readOneOf<Value>(from: ByteReader, values: readonly Value[], what: string): Value {
  const value = values[from.u8()]
  if (value === undefined) throw malformed(`it names an unknown ${what}`)
  return value
}

export const writeTexts = (to: ByteWriter, texts: readonly string[]): ByteWriter => to.list(texts, (text) => to.text16(text))
export const readTexts = (from: ByteReader): readonly string[] => from.list(() => from.text16())

function writeStatement(to: ByteWriter, { digest, kind, sequence, signature, signer, view }: Statement, members: Members): ByteWriter {
  return writeDigest(to.u8(STATEMENT_KINDS.indexOf(kind)).u8(members.indexOf(signer)).varint(view).varint(sequence), digest).raw(signature)
}

/** The signature is copied, because it may be kept for long and would keep its whole message in memory. */
const readStatement = (from: ByteReader, members: Members): Statement => ({
  kind: readOneOf(from, STATEMENT_KINDS, 'kind of statement'),
  signer: readOneOf(from, members, 'member'),
  view: readCount(from),
  sequence: readCount(from),
  digest: readDigest(from),
  signature: new Uint8Array(from.take(SIGNATURE_BYTES)),
})

export const writeContradiction = (to: ByteWriter, [one, other]: Contradiction, members: Members): ByteWriter =>
  writeStatement(writeStatement(to, one, members), other, members)

export const readContradiction = (from: ByteReader, members: Members): Contradiction => [
  readStatement(from, members),
  readStatement(from, members),
]

function writeCertificate(to: ByteWriter, { digest, sequence, signatures, view }: Certificate, members: Members): ByteWriter {
  writeDigest(to.varint(view).varint(sequence), digest)
  return to.list(signatures, ({ signature, signer }) => to.u8(members.indexOf(signer)).raw(signature))
}

const readCertificate = (from: ByteReader, members: Members): Certificate => ({
  view: readCount(from),
  sequence: readCount(from),
  digest: readDigest(from),
  signatures: from.list(() => ({ signer: readOneOf(from, members, 'member'), signature: new Uint8Array(from.take(SIGNATURE_BYTES)) })),
})

const writeRequest = (to: ByteWriter, { body, statement }: Request, members: Members): ByteWriter =>
  writeStatement(to, statement, members).varint(body.length).raw(body)

/** The body is a view of the bytes that are read. */
const readRequest = (from: ByteReader, members: Members): Request => ({
  statement: readStatement(from, members),
  body: from.take(from.varint()),
})

const writeBatch = (to: ByteWriter, { requests, timeMs }: Batch, members: Members): ByteWriter =>
  to.varint(timeMs).list(requests, (request) => writeRequest(to, request, members))

const readBatch = (from: ByteReader, members: Members): Batch => ({
  timeMs: readCount(from),
  requests: from.list(() => readRequest(from, members)),
})

/** A view change without its statement. */
export function writeReports(to: ByteWriter, { accepted, prepared, stable }: Omit<ViewChange, 'statement'>, members: Members): ByteWriter {
  writeCertificate(to, stable, members).list(prepared, (certificate) => writeCertificate(to, certificate, members))
  return to.list(accepted, ({ digest, sequence, view }) => writeDigest(to.varint(view).varint(sequence), digest))
}

const writeViewChange = (to: ByteWriter, change: ViewChange, members: Members): ByteWriter =>
  writeReports(writeStatement(to, change.statement, members), change, members)

const readViewChange = (from: ByteReader, members: Members): ViewChange => ({
  statement: readStatement(from, members),
  stable: readCertificate(from, members),
  prepared: from.list(() => readCertificate(from, members)),
  accepted: from.list(() => ({ view: readCount(from), sequence: readCount(from), digest: readDigest(from) })),
})

const writeNewView = (to: ByteWriter, { changes, statement }: NewView, members: Members): ByteWriter =>
  writeStatement(to, statement, members).list(changes, (change) => writeViewChange(to, change, members))

const readNewView = (from: ByteReader, members: Members): NewView => ({
  statement: readStatement(from, members),
  changes: from.list(() => readViewChange(from, members)),
})

export function writePbftConfiguration(to: ByteWriter, { keys, members, operators, snapshotEntries }: PbftConfiguration): ByteWriter {
  return writeTexts(writeTexts(writeTexts(to, members), keys), operators).varint(snapshotEntries)
}

export function readPbftConfiguration(from: ByteReader): PbftConfiguration {
  const members = readSorted(from)
  const keys = readTexts(from)
  const operators = readTexts(from)
  const snapshotEntries = readCount(from)
  if (members.length < MEMBERS_MIN || members.length > MEMBERS_MAX || keys.length !== members.length)
    throw malformed(`a PBFT group has ${MEMBERS_MIN} to ${MEMBERS_MAX} members, each with a key`)
  return { members, keys, operators, snapshotEntries }
}

export function writeNextEpoch(to: ByteWriter, { members, pbft }: NextEpoch): ByteWriter {
  return pbft ? writePbftConfiguration(to.flag(true), pbft) : writeTexts(to.flag(false), members)
}

function readNextEpoch(from: ByteReader): NextEpoch {
  const pbft = from.flag() ? readPbftConfiguration(from) : undefined
  return { members: pbft?.members ?? readSorted(from), pbft }
}

function readSorted(from: ByteReader): readonly string[] {
  const members = readTexts(from)
  if (members.length === 0 || members.some((member, at) => member <= (members[at - 1] ?? '')))
    throw malformed('the members of a configuration are missing or not in order')
  return members
}

/** The body of a request. */
export function encodeItems(items: readonly Item[]): Uint8Array {
  const to = new ByteWriter()
  for (const item of items) {
    to.u8(ITEM_KINDS.indexOf(item.kind))
    if (item.kind === 'command') to.varint(item.proposal.length).raw(item.proposal)
    else if (item.kind === 'offer') to.text16(item.machine).u32(item.version)
    else writeNextEpoch(to, item.next).text16(item.reason).varint(item.signature.length).raw(item.signature)
  }
  return to.finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeItems(body: Uint8Array): readonly Item[] {
  const from = wireReader(body)
  const items: Item[] = []
  while (!from.isAtEnd) {
    const kind = readOneOf(from, ITEM_KINDS, 'kind of item')
    if (kind === 'command') items.push({ kind, proposal: from.take(from.varint()) })
    else if (kind === 'offer') items.push({ kind, machine: from.text16(), version: from.u32() })
    else items.push({ kind, next: readNextEpoch(from), reason: from.text16(), signature: from.take(from.varint()) })
  }
  return items
}
