// What the driver of an epoch needs of a protocol, and what it does for one.
import type { NodeId } from '@dwcp/interface'
import type { PbftConfiguration } from '../pbft/data/configuration.js'
import type { Entry, SnapshotMark } from '../raft/entry.js'
import type { Read, Ready } from '../raft/ready-builder.js'
import type { EpochEnvironment } from './epoch-environment.js'
import type { GroupStatus, MemberChanges, ReconfigureOptions } from './group.js'
import type { Requests } from './requests.js'
import type { Snapshots } from './snapshots.js'
import type { StoredSnapshot } from './state/member-log.js'
import type { StateMachines } from './state/state-machines.js'

export interface CoreWrite {
  /** A snapshot of another member, from which the log continues. */
  readonly snapshot: SnapshotMark | undefined
}

/** A protocol as a pure state machine. An error that it throws ends the member. */
export interface ProtocolCore<Write extends CoreWrite, Message> {
  /** Whether the log has the entry that ends the epoch. */
  readonly isSealed: boolean
  /** Tells the time. @returns whether `ready` may have something new. */
  tick(nowMs: number): boolean
  /** Returns all that is to be done now. Writes are made in order. */
  ready(): Ready<Write, Message>
  persisted(write: Write): void
  /** This member stops taking part, for now or for good. */
  resign?(): void
}

export type ProtocolStatus = Omit<GroupStatus, 'appliedIndex' | 'epoch' | 'evidence' | 'ignoredMembers' | 'lagEntries'>

/** An operator's changes to a group. Those that end the epoch resolve once it is known to end. */
export interface Administration {
  /** @returns whether the epoch ends. */
  reconfigure(changes: MemberChanges, options: ReconfigureOptions): Promise<boolean>
  seal(members: readonly NodeId[], reason: string, options: ReconfigureOptions & { readonly pbft?: PbftConfiguration }): Promise<void>
  transferLeadership(to: NodeId): Promise<void>
  /** Only Raft has these two: see {@link Group.recover}. */
  readonly logEnd?: { readonly term: number; readonly index: number } | undefined
  sealAlone?(learners: readonly NodeId[], signal: AbortSignal | undefined): Promise<void>
}

/** Joins a core to the transport and the storage that all protocols share: it knows the bytes of its messages and records. */
export interface Protocol<Write extends CoreWrite = CoreWrite, Message = unknown> extends Disposable {
  readonly core: ProtocolCore<Write, Message>
  readonly admin: Administration
  /** `applied` is called after each entry, before the next one is applied. */
  readonly snapshots?: { applied(entry: Entry): void }
  /** Whether this member has lost stored data in this epoch. */
  readonly isNewcomer: boolean
  /** Whether this member is a learner of a large group, which gets the log in batches. */
  readonly isPaced?: boolean
  /** How long it needs no tick but one after each turn. Without this, it is told the time as often as possible. */
  readonly restMs?: number
  /** Whether a quorum is known to have the state with which this epoch begins. */
  readonly isBegun: boolean
  /** Whether the epoch goes on without the one before, whoever lags behind or lies. */
  readonly isEstablished: boolean
  /** The members that may not know of this epoch. */
  readonly unheard: readonly NodeId[]
  /** Under Raft, the members that this one serves or calls. It tells them of the epoch. */
  readonly contacts?: readonly NodeId[]
  send(message: Message): void
  /** @returns a function that makes the write. It is called again if the disk was full. */
  prepareWrite(write: Write, received: StoredSnapshot | undefined): () => Promise<void>
  /** The write is on disk, and the core knows it. */
  written?(write: Write): void
  /** Puts a proposal on its way into the log. @returns whether it may be in a log now. */
  submit(proposal: Uint8Array): boolean
  /** Asks for the index that a read needs. */
  requestRead(id: number): void
  /** Passes on the reads that the core has answered. */
  answer(reads: readonly Read[]): void
  /** Called at the end of each turn. */
  turned(isIdle: boolean): void
  /** The state machines were restored from a snapshot of another member. */
  restored?(): void
  tick(nowMs: number): void
  status(): ProtocolStatus
  /** What may end the wait of an operator, or is worth a new status. It is compared after each turn. */
  observed(): readonly unknown[]
}

/** What a protocol is given: the environment of its epoch, and the services of its driver. */
export interface ProtocolHost extends EpochEnvironment {
  readonly machines: StateMachines
  readonly requests: Requests
  readonly snapshots: Snapshots
  readonly appliedIndex: () => number
  /** Gives the core an input and then a turn, unless this member does not take part. */
  step(input: () => void): void
  /** Keeps a snapshot that has arrived until the core's next write names it, and deletes it if that does not. */
  offer(received: StoredSnapshot): void
  scheduleTurn(): void
  /** Lets the core run, and resolves once the condition holds. It is checked whenever {@link Protocol.observed} changes. */
  waitUntil(condition: () => boolean, signal?: AbortSignal): Promise<void>
  /** Stops this member. */
  fail(error: unknown): void
}
