import { ByteWriter } from '@dwcp/base'
import type { CommandId } from '@dwcp/interface'
import { wireReader } from '../../wire/wire-reader.js'

export interface Proposal {
  /** The name of the state machine that the command is for. */
  readonly partition: string
  readonly id: CommandId
  readonly version: number
  /** The index that the proposer had applied when it first sent the command. */
  readonly sinceIndex: number
  readonly command: Uint8Array
}

export function encodeProposal({ command, id, partition, sinceIndex, version }: Proposal): Uint8Array {
  return new ByteWriter().text16(partition).text16(id).u32(version).u64(sinceIndex).raw(command).finishPooled()
}

/** An entry that allows commands of `version` for a machine from here on. */
export const encodeAgreement = (machine: string, version: number): Uint8Array =>
  encodeProposal({ partition: '', id: machine, version, sinceIndex: 0, command: new Uint8Array(0) })

/** An entry that tells all machines that the log was recovered from one member: see `skipAhead` of `StateMachine`. */
export const encodeTakeOver = (): Uint8Array =>
  encodeProposal({ partition: '', id: '', version: 0, sinceIndex: 0, command: new Uint8Array(0) })

/**
 * Returns the state machine that a proposal is for. The other fields are checked, too: all members must be able to read the log.
 *
 * @throws `ERR_ACP_MALFORMED`
 */
export function partitionOf(proposal: Uint8Array): string {
  const from = wireReader(proposal)
  const partition = from.text16()
  from.text16()
  from.u32()
  from.u64()
  return partition
}

/** Adds the leader's time to a proposal, as it is stored in the log: see {@link LogClock}. */
export function withTimestamp(timeMs: number, proposal: Uint8Array): Uint8Array {
  return new ByteWriter().u64(timeMs).raw(proposal).finish()
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeTimestamped(bytes: Uint8Array): Proposal & { readonly timeMs: number } {
  const from = wireReader(bytes)
  return { timeMs: from.u64(), ...decodeProposal(from.rest()) }
}

/** @throws `ERR_ACP_MALFORMED` */
export function decodeProposal(bytes: Uint8Array): Proposal {
  const from = wireReader(bytes)
  const partition = from.text16()
  const id = from.text16()
  return { partition, id, version: from.u32(), sinceIndex: from.u64(), command: from.rest() }
}
