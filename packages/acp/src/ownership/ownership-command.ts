import { ByteWriter } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { malformed, wireReader } from '../wire/wire-reader.js'
import { type OwnershipRecord, readKeepers, readRecord, writeKeepers, writeRecord } from './record.js'

export interface OwnershipCommand {
  readonly what: (typeof WHAT)[number]
  readonly from: NodeId
  /** The session of the sending node: see {@link OwnershipMachine}. */
  readonly session: number
  /** The workload. For `bury`, the dead node. */
  readonly subject: string
  /** The epoch that the workload is expected to have. */
  readonly epoch: number
  /** The new owner of a transfer, or the reason of an end. */
  readonly object: string
  /** The keepers that `keep` sets. With `create`, they make the workload durable. */
  readonly keepers?: readonly NodeId[] | undefined
}

export interface Answer {
  readonly outcome: (typeof OUTCOMES)[number]
  /** The session that has begun, or how many workloads have ended. */
  readonly number: number
  /** The workload's record after the command. */
  readonly record?: OwnershipRecord | undefined
}

const WHAT = ['begin', 'create', 'transfer', 'activate', 'end', 'bury', 'keep', 'succeed'] as const
const OUTCOMES = ['done', 'wrong epoch', 'active', 'old session', 'full', 'unreadable'] as const

export const FIRST_VERSION = 1
export const DURABLE_VERSION = 2
/** Asks all members to offer {@link DURABLE_VERSION}. It is no command of the first version, so older members ignore it. */
export const WANTS_DURABLE = 0xff

export const versionOf = ({ keepers, what }: Pick<OwnershipCommand, 'keepers' | 'what'>): number =>
  keepers !== undefined || what === 'keep' || what === 'succeed' ? DURABLE_VERSION : FIRST_VERSION

/** The longest name or reason. */
export const TEXT_CHARACTERS = 1024

/** @throws RangeError if a name is too long. */
export function encodeCommand({ epoch, from, keepers, object, session, subject, what }: OwnershipCommand): Uint8Array {
  for (const text of [from, subject, object, ...(keepers ?? [])])
    if (text.length > TEXT_CHARACTERS) throw new RangeError(`a name of ${text.length} characters is past ${TEXT_CHARACTERS}`)
  const to = new ByteWriter().u8(WHAT.indexOf(what)).text16(from).u64(session).text16(subject).u64(epoch).text16(object)
  if (keepers !== undefined) writeKeepers(to, keepers)
  return to.finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeCommand(bytes: Uint8Array): OwnershipCommand {
  const reader = wireReader(bytes)
  const what = WHAT[reader.u8()]
  if (what === undefined) throw malformed('a command of an unknown kind')
  const from = reader.text16()
  const session = reader.u64()
  const subject = reader.text16()
  const epoch = reader.u64()
  const object = reader.text16()
  const keepers = reader.isAtEnd ? undefined : readKeepers(reader)
  reader.end()
  if ([from, subject, object, ...(keepers ?? [])].some(({ length }) => length > TEXT_CHARACTERS)) throw malformed('a name is too long')
  return { what, from, session, subject, epoch, object, keepers }
}

export function encodeAnswer({ number, outcome, record }: Answer): Uint8Array {
  const to = new ByteWriter().u8(OUTCOMES.indexOf(outcome)).u64(number)
  if (record !== undefined) writeRecord(to, record)
  return to.finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeAnswer(bytes: Uint8Array): Answer {
  const reader = wireReader(bytes)
  const outcome = OUTCOMES[reader.u8()]
  if (outcome === undefined) throw malformed('an answer of an unknown kind')
  const answer = { outcome, number: reader.u64(), record: reader.isAtEnd ? undefined : readRecord(reader) }
  reader.end()
  return answer
}
