import type { ByteReader, ByteWriter } from '@dwcp/base'
import { votersOnly } from '../pbft/data/configuration.js'
import { type ConfigurationState, configurationFrom, stateOf } from '../raft/configuration.js'
import type { Entry, Payload, SnapshotMark } from '../raft/entry.js'
import { readPbftConfiguration, writePbftConfiguration } from './pbft-codec.js'
import { malformed } from './wire-reader.js'

const KINDS = ['command', 'configuration', 'empty', 'admission', 'seal', 'seal for pbft', 'untrusted command'] as const

/** Writes an entry without its index, which follows from its position. */
export function writeEntry(to: ByteWriter, { payload, term }: Entry): void {
  if (payload.kind === 'seal' && payload.pbft)
    return void writePbftConfiguration(to.u64(term).u8(KINDS.indexOf('seal for pbft')), payload.pbft).text16(payload.reason)
  if (payload.kind === 'command' && payload.author !== undefined)
    return void to.u64(term).u8(KINDS.indexOf('untrusted command')).text16(payload.author).u32(payload.command.length).raw(payload.command)
  to.u64(term).u8(KINDS.indexOf(payload.kind))
  if (payload.kind === 'command') to.u32(payload.command.length).raw(payload.command)
  else if (payload.kind === 'configuration') writeConfiguration(to, payload.configuration)
  else if (payload.kind === 'admission') to.u64(payload.admissionNumber)
  else if (payload.kind === 'seal') writeConfiguration(to, payload.next).text16(payload.reason)
}

/** The command of the returned entry is a view of the bytes that are read. @throws `ERR_ACP_MALFORMED` */
export function readEntry(from: ByteReader, index: number): Entry {
  const term = from.u64()
  return { index, term, payload: readPayload(from) }
}

export function writeMark(to: ByteWriter, { configuration, index, term }: SnapshotMark): ByteWriter {
  return writeConfiguration(to.u64(index).u64(term), stateOf(configuration))
}

/** @throws `ERR_ACP_MALFORMED`, `ERR_ACP_CONFIGURATION_INVALID` */
export function readMark(from: ByteReader): SnapshotMark {
  return { index: from.u64(), term: from.u64(), configuration: configurationFrom(readConfiguration(from)) }
}

export function writeNames(to: ByteWriter, members: readonly string[]): ByteWriter {
  to.u16(members.length)
  for (const member of members) to.text16(member)
  return to
}

function readPayload(from: ByteReader): Payload {
  const kind = KINDS[from.u8()]
  if (kind === 'command') return { kind, command: from.take(from.u32()) }
  if (kind === 'untrusted command') return { kind: 'command', author: from.text16(), command: from.take(from.u32()) }
  if (kind === 'configuration') return { kind, configuration: readConfiguration(from) }
  if (kind === 'empty') return { kind }
  if (kind === 'admission') return { kind, admissionNumber: from.u64() }
  if (kind === 'seal') return { kind, next: readConfiguration(from), reason: from.text16() }
  if (kind === undefined) throw malformed('an entry of an unknown kind')
  const pbft = readPbftConfiguration(from)
  return { kind: 'seal', next: votersOnly(pbft.members), reason: from.text16(), pbft }
}

function writeConfiguration(to: ByteWriter, state: ConfigurationState): ByteWriter {
  for (const members of [state.incoming, state.outgoing, state.learners, state.learnersNext]) writeNames(to, members)
  return to.flag(state.leavesItself)
}

function readConfiguration(from: ByteReader): ConfigurationState {
  const incoming = readMembers(from)
  const outgoing = readMembers(from)
  const learners = readMembers(from)
  const learnersNext = readMembers(from)
  const state = { incoming, outgoing, learners, learnersNext, leavesItself: from.flag() }
  // This checks the configuration before it can get into a log.
  configurationFrom(state)
  return state
}

function readMembers(from: ByteReader): readonly string[] {
  const members: string[] = []
  for (let left = from.u16(); left > 0; left -= 1) {
    const member = from.text16()
    const last = members.at(-1)
    if (last !== undefined && last >= member) throw malformed('the members of a configuration are not in order')
    members.push(member)
  }
  return members
}
