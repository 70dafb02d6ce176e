import { type ByteReader, ByteWriter } from '@dwcp/base'
import type { Entry } from '../raft/entry.js'
import type { Content, Message } from '../raft/message.js'
import type { MemberId } from '../raft/quorum.js'
import { readEntry, readMark, writeEntry, writeMark, writeNames } from './entry-codec.js'
import { malformed, wireReader } from './wire-reader.js'

/** The cluster and epoch that a message belongs to. Messages of others are ignored. */
export interface Envelope {
  /** 16 bytes that identify the cluster. */
  readonly cluster: Uint8Array
  readonly epoch: number
}

const VERSION = 1
const RAFT = 1
const CLUSTER_BYTES = 16
const KINDS = [
  'vote',
  'vote-reply',
  'append',
  'append-reply',
  'append-rejected',
  'heartbeat',
  'heartbeat-reply',
  'snapshot',
  'timeout-now',
  'call',
  'feed',
  'feed-snapshot',
  'follow',
] as const

/**
 * The format is in docs/internals/wire/acp.md. The transport knows sender and receiver.
 *
 * @throws RangeError if the cluster's id is not 16 bytes long.
 */
export function encodeMessage({ cluster, epoch }: Envelope, message: Message): Uint8Array {
  if (cluster.byteLength !== CLUSTER_BYTES) throw new RangeError(`a cluster is named by ${CLUSTER_BYTES} bytes, not ${cluster.byteLength}`)
  const to = new ByteWriter().u8(VERSION).u8(RAFT).u8(KINDS.indexOf(message.kind))
  to.raw(cluster).u32(epoch).u64(message.term)
  return writeContent(to, message).finish()
}

/** @throws `ERR_ACP_MALFORMED`; `ERR_ACP_CONFIGURATION_INVALID` for an impossible list of members. */
export function decodeMessage(bytes: Uint8Array, from: MemberId, to: MemberId): { readonly envelope: Envelope; readonly message: Message } {
  const reader = wireReader(bytes)
  const version = reader.u8()
  if (version !== VERSION) throw malformed(`it is of version ${version}, and this end knows ${VERSION}`)
  const protocol = reader.u8()
  if (protocol !== RAFT) throw malformed(`protocol ${protocol} is unknown`)
  const kind = KINDS[reader.u8()]
  const envelope = { cluster: reader.take(CLUSTER_BYTES), epoch: reader.u32() }
  const term = reader.u64()
  const message = readMessage(reader, kind, { from, to, term })
  reader.end()
  return { envelope, message }
}

function writeContent(to: ByteWriter, content: Content): ByteWriter {
  switch (content.kind) {
    case 'vote':
      to.u64(content.lastIndex).u64(content.lastTerm).flag(content.isPreVote).flag(content.isTransfer)
      return to.u64(content.bootstrapId ?? 0)
    case 'vote-reply':
      to.flag(content.isPreVote).flag(content.isGranted)
      return to.u64(content.admissionNumber ?? 0)
    case 'append':
      to.u64(content.previousIndex).u64(content.previousTerm).u64(content.commitIndex)
      return writeEntries(to, content.entries)
    case 'append-reply':
      return to.u64(content.index).u64(content.admissionNumber ?? 0)
    case 'append-rejected':
      return to.u64(content.previousIndex).u64(content.hintIndex).u64(content.hintTerm)
    case 'heartbeat':
      return to.u64(content.round).u64(content.commitIndex)
    case 'heartbeat-reply':
      return to.u64(content.round)
    case 'snapshot':
    case 'feed-snapshot':
      return writeMark(to, content.snapshot)
    case 'timeout-now':
    case 'call':
      return to
    case 'feed': {
      const { share } = content
      to.text16(content.leader).u64(content.round).flag(content.isBeat).flag(content.isAsking).u64(content.dueIndex)
      to.flag(share !== undefined)
      if (share) writeNames(to.text16(share.first).text16(share.last), share.feeders)
      return writeEntries(to.u64(content.previousIndex).u64(content.previousTerm), content.entries)
    }
    case 'follow':
      to.u64(content.round).u64(content.commitIndex).u64(content.lastIndex).u64(content.lastTerm)
      to.flag(content.isFed).flag(content.isServed).flag(content.isHidden)
      writeNames(to.text16(content.deputy ?? ''), content.silent).u16(content.admissionNumbers.length)
      for (const number of content.admissionNumbers) to.u64(number)
      return to
  }
}

function writeEntries(to: ByteWriter, entries: readonly Entry[]): ByteWriter {
  to.u32(entries.length)
  for (const entry of entries) writeEntry(to, entry)
  return to
}

function readEntries(reader: ByteReader, previousIndex: number): readonly Entry[] {
  const entries = []
  // A count that is too high does no harm: the loop ends with the message's bytes.
  for (let left = reader.u32(), index = previousIndex + 1; left > 0; left -= 1, index += 1) entries.push(readEntry(reader, index))
  return entries
}

const readNames = (reader: ByteReader): readonly MemberId[] => Array.from({ length: reader.u16() }, () => reader.text16())

/** Each object is written out, because spreading objects of many shapes takes as long as all the rest. */
function readMessage(reader: ByteReader, kind: Content['kind'] | undefined, head: Pick<Message, 'from' | 'term' | 'to'>): Message {
  const { from, term, to } = head
  switch (kind) {
    case 'vote':
      return {
        from,
        to,
        term,
        kind,
        lastIndex: reader.u64(),
        lastTerm: reader.u64(),
        isPreVote: reader.flag(),
        isTransfer: reader.flag(),
        bootstrapId: reader.u64() || undefined,
      }
    case 'vote-reply':
      return { from, to, term, kind, isPreVote: reader.flag(), isGranted: reader.flag(), admissionNumber: reader.u64() || undefined }
    case 'append': {
      const previousIndex = reader.u64()
      const previousTerm = reader.u64()
      const commitIndex = reader.u64()
      return { from, to, term, kind, previousIndex, previousTerm, commitIndex, entries: readEntries(reader, previousIndex) }
    }
    case 'append-reply':
      return { from, to, term, kind, index: reader.u64(), admissionNumber: reader.u64() || undefined }
    case 'append-rejected':
      return { from, to, term, kind, previousIndex: reader.u64(), hintIndex: reader.u64(), hintTerm: reader.u64() }
    case 'heartbeat':
      return { from, to, term, kind, round: reader.u64(), commitIndex: reader.u64() }
    case 'heartbeat-reply':
      return { from, to, term, kind, round: reader.u64() }
    case 'snapshot':
    case 'feed-snapshot':
      return { from, to, term, kind, snapshot: readMark(reader) }
    case 'timeout-now':
    case 'call':
      return { from, to, term, kind }
    case 'feed': {
      const leader = reader.text16()
      const round = reader.u64()
      const isBeat = reader.flag()
      const isAsking = reader.flag()
      const dueIndex = reader.u64()
      const share = reader.flag() ? { first: reader.text16(), last: reader.text16(), feeders: readNames(reader) } : undefined
      const previousIndex = reader.u64()
      const previousTerm = reader.u64()
      const entries = readEntries(reader, previousIndex)
      return { from, to, term, kind, leader, round, isBeat, isAsking, dueIndex, share, previousIndex, previousTerm, entries }
    }
    case 'follow':
      return {
        from,
        to,
        term,
        kind,
        round: reader.u64(),
        commitIndex: reader.u64(),
        lastIndex: reader.u64(),
        lastTerm: reader.u64(),
        isFed: reader.flag(),
        isServed: reader.flag(),
        isHidden: reader.flag(),
        deputy: reader.text16() || undefined,
        silent: readNames(reader),
        admissionNumbers: Array.from({ length: reader.u16() }, () => reader.u64()),
      }
    default:
      throw malformed('a message of an unknown kind')
  }
}
