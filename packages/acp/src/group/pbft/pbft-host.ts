import type { NodeId } from '@dwcp/interface'
import type { EpochName, Signatures } from '../../pbft/signatures.js'
import type { ProtocolHost } from '../protocol.js'
import type { Introductions } from './introductions.js'
import type { MemberRecord } from './member-record.js'
import type { PbftLog } from './pbft-log.js'

export interface PbftHost extends ProtocolHost {
  readonly epochName: EpochName
  readonly signatures: Signatures
  readonly records: PbftLog
  readonly record: MemberRecord
  readonly introductions: Introductions
  /** The new key that was last asked for each member, and when it may get another one. This outlasts the epoch. */
  readonly admissions: Map<NodeId, { readonly epoch: number; readonly key: string; readonly nextMs: number }>
}
