// The parts that PBFT's messages, records and digests are made of. docs/wire/pbft.md describes each byte.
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
  type Request,
  STATEMENT_KINDS,
  type Statement,
  type ViewChange,
} from '../pbft/data/message.js'
import { malformed, wireReader } from './wire-reader.js'

/** The members of the epoch. A member is written as its place among them. */
export type Members = readonly string[]

const DIGEST_BYTES = 32
const SIGNATURE_BYTES = 64
const ITEM_KINDS = ['command', 'offer', 'order'] as const
/** Views and sequence numbers stay so far below 2^53 that adding to them is exact. */
const COUNT_MAX = 2 ** 48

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

export function writeStatement(
  to: ByteWriter,
  { digest, kind, sequence, signature, signer, view }: Statement,
  members: Members,
): ByteWriter {
  return writeDigest(to.u8(STATEMENT_KINDS.indexOf(kind)).u8(members.indexOf(signer)).varint(view).varint(sequence), digest).raw(signature)
}

/** The signature is copied, because it may be kept for long and would keep its whole message in memory. */
export const readStatement = (from: ByteReader, members: Members): Statement => ({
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

export function writeCertificate(to: ByteWriter, { digest, sequence, signatures, view }: Certificate, members: Members): ByteWriter {
  writeDigest(to.varint(view).varint(sequence), digest)
  return to.list(signatures, ({ signature, signer }) => to.u8(members.indexOf(signer)).raw(signature))
}

export const readCertificate = (from: ByteReader, members: Members): Certificate => ({
  view: readCount(from),
  sequence: readCount(from),
  digest: readDigest(from),
  signatures: from.list(() => ({ signer: readOneOf(from, members, 'member'), signature: new Uint8Array(from.take(SIGNATURE_BYTES)) })),
})

export const writeRequest = (to: ByteWriter, { body, statement }: Request, members: Members): ByteWriter =>
  writeStatement(to, statement, members).varint(body.length).raw(body)

/** The body is a view of the bytes that are read. */
export const readRequest = (from: ByteReader, members: Members): Request => ({
  statement: readStatement(from, members),
  body: from.take(from.varint()),
})

export const writeBatch = (to: ByteWriter, { requests, timeMs }: Batch, members: Members): ByteWriter =>
  to.varint(timeMs).list(requests, (request) => writeRequest(to, request, members))

export const readBatch = (from: ByteReader, members: Members): Batch => ({
  timeMs: readCount(from),
  requests: from.list(() => readRequest(from, members)),
})

/** A view change without its statement. */
export function writeReports(to: ByteWriter, { accepted, prepared, stable }: Omit<ViewChange, 'statement'>, members: Members): ByteWriter {
  writeCertificate(to, stable, members).list(prepared, (certificate) => writeCertificate(to, certificate, members))
  return to.list(accepted, ({ digest, sequence, view }) => writeDigest(to.varint(view).varint(sequence), digest))
}

export const writeViewChange = (to: ByteWriter, change: ViewChange, members: Members): ByteWriter =>
  writeReports(writeStatement(to, change.statement, members), change, members)

export const readViewChange = (from: ByteReader, members: Members): ViewChange => ({
  statement: readStatement(from, members),
  stable: readCertificate(from, members),
  prepared: from.list(() => readCertificate(from, members)),
  accepted: from.list(() => ({ view: readCount(from), sequence: readCount(from), digest: readDigest(from) })),
})

export const writeNewView = (to: ByteWriter, { changes, statement }: NewView, members: Members): ByteWriter =>
  writeStatement(to, statement, members).list(changes, (change) => writeViewChange(to, change, members))

export const readNewView = (from: ByteReader, members: Members): NewView => ({
  statement: readStatement(from, members),
  changes: from.list(() => readViewChange(from, members)),
})

export function writePbftConfiguration(to: ByteWriter, { keys, members, operators, snapshotEntries }: PbftConfiguration): ByteWriter {
  return writeTexts(writeTexts(writeTexts(to, members), keys), operators).varint(snapshotEntries)
}

export function readPbftConfiguration(from: ByteReader): PbftConfiguration {
  const [members, keys, operators, snapshotEntries] = [readSorted(from), readTexts(from), readTexts(from), readCount(from)]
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
