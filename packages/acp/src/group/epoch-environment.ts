import type { Clock, CommandId, Logger, MessageTransport, NodeId } from '@dwcp/interface'
import type { PbftConfiguration } from '../pbft/data/configuration.js'
import type { ConfigurationState } from '../raft/configuration.js'
import type { SnapshotMark } from '../raft/entry.js'
import type { WalLog } from '../wal/wal.js'
import type { Evidence } from './group.js'
import type { StoredSnapshot } from './state/member-log.js'

/** What one member of one epoch is given, whatever the protocol. */
export interface EpochEnvironment {
  readonly epoch: number
  readonly log: WalLog
  readonly transport: MessageTransport
  /** The address of the epoch's messages. */
  readonly name: string
  readonly clock: Clock
  readonly logger: Logger
  readonly storedSnapshot: StoredSnapshot | undefined
  /** See {@link GroupStatus.ignoredMembers}. */
  readonly ignoredMembers: readonly NodeId[] | undefined
  readonly evidence: () => readonly Evidence[]
  /** The most bytes of one command. */
  readonly commandBytes: number
  /** The time after which an unanswered request is sent again. */
  readonly retryMs: number
  /** Commands with an unknown outcome, with the index that was applied here when each was first proposed. They may come again. */
  readonly unknownOutcomes: Map<CommandId, number>
}

/** Where an epoch ended, and what the next one begins with. */
export interface EpochEnd {
  readonly index: number
  readonly next: ConfigurationState
  /** Set if the next epoch runs PBFT. */
  readonly pbft?: PbftConfiguration | undefined
  /** Reads the state at the end of the epoch, piece by piece. */
  readonly snapshot: (mark: SnapshotMark) => AsyncIterable<Uint8Array>
  /** Whether this member lost stored data in this epoch. It may have voted in the next one and forgotten that. */
  readonly isNewcomer: boolean
  /** Whether the end was in the log when this member started. If its disk has lost logs, the next epoch's may be among them. */
  readonly wasKnown: boolean
}
