// PBFT's messages and what a member stores. docs/wire/pbft.md describes each byte.
import { type ByteReader, ByteWriter } from '@dwcp/base'
import type { Digest, PbftContent, Status } from '../pbft/data/message.js'
import type { Ballot, PbftRecord } from '../pbft/data/stored.js'
import {
  type Members,
  readBatch,
  readCertificate,
  readContradiction,
  readCount,
  readDigest,
  readNewView,
  readOneOf,
  readRequest,
  readStatement,
  readViewChange,
  writeBatch,
  writeCertificate,
  writeContradiction,
  writeDigest,
  writeNewView,
  writeOptional,
  writeRequest,
  writeStatement,
  writeViewChange,
} from './pbft-parts.js'
import { malformed, wireReader } from './wire-reader.js'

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
