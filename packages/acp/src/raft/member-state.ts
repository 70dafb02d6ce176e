import type { Entry, SnapshotMark, Term } from './entry.js'
import { EntryLog } from './entry-log.js'
import type { Index, MemberId } from './quorum.js'
import { type HardState, ReadyBuilder } from './ready-builder.js'
import { admissionNumberOf, countsAsVote, UNKNOWN_BOOTSTRAP_ID } from './voting-status.js'

/** What a member finds on its disk when it starts. */
export interface Recovered extends HardState {
  readonly snapshot: SnapshotMark
  /** The entries behind the snapshot, in order. */
  readonly entries: readonly Entry[]
  /** Set if more is known to be committed than the snapshot contains. */
  readonly commitIndex?: Index | undefined
  /** A random recovery number, for the case that the disk turns out to be an old copy. Without one, the member then stops. */
  readonly spareNumber?: number | undefined
}

export type Role = 'follower' | 'asking' | 'candidate' | 'leader'

/** What the parts of one `Raft` share: its log, its vote, its place in the group, and what it has to write and send. */
export class MemberState {
  readonly id: MemberId
  readonly log: EntryLog
  readonly ready: ReadyBuilder
  term: Term
  vote: MemberId | undefined
  recoveryNumber: number | undefined
  bootstrapId: number | undefined
  role: Role = 'follower'
  /** The leader, as far as this member knows. */
  leaderId: MemberId | undefined
  commitIndex: Index
  /** Whether this member has found that its disk is an old copy, and has not caught up since. */
  hasGoneBack = false
  #spareNumber: number | undefined

  constructor(id: MemberId, recovered: Recovered) {
    this.id = id
    this.log = new EntryLog(recovered.snapshot)
    for (const entry of recovered.entries) this.log.append(entry)
    this.term = recovered.term
    this.vote = recovered.vote
    this.recoveryNumber = recovered.recoveryNumber
    this.bootstrapId = recovered.bootstrapId
    this.#spareNumber = recovered.spareNumber
    this.commitIndex = recovered.commitIndex ?? recovered.snapshot.index
    // The recovery number may have been drawn just now. Calling it unwritten makes sure that it is on disk before any message carries it.
    this.ready = new ReadyBuilder(this.log, { ...this.hardState, recoveryNumber: undefined })
  }

  get hardState(): HardState {
    return { term: this.term, vote: this.vote, recoveryNumber: this.recoveryNumber, bootstrapId: this.bootstrapId }
  }

  commit(index: Index): void {
    this.commitIndex = Math.max(this.commitIndex, index)
  }

  /** Takes back this member's word for what it has acknowledged, by becoming a newcomer. @returns false if it has no number for that. */
  goBack(): boolean {
    if (this.#spareNumber === undefined) return false
    this.recoveryNumber = this.#spareNumber
    this.bootstrapId = UNKNOWN_BOOTSTRAP_ID
    this.#spareNumber = undefined
    this.hasGoneBack = true
    return true
  }

  /** Ends the time as a newcomer. */
  finishRecovery(): void {
    this.recoveryNumber = undefined
    this.hasGoneBack = false
    // This member may have voted for this leader and then lost that vote. It must not vote for another candidate in the same term.
    this.vote = this.leaderId ?? this.vote
  }

  /** The number that this member sends with its votes and acknowledgements, until it is admitted: see `VotingStatus`. */
  get admissionNumber(): number | undefined {
    return admissionNumberOf(this)
  }

  /** Whether this member is new or may have lost data, and was not admitted since. */
  get isNewcomer(): boolean {
    return !countsAsVote(this.admissionNumber, this.bootstrapId)
  }

  /** Whether the group may not have begun yet: this member has an empty log and was never admitted. */
  get isBootstrapping(): boolean {
    return this.recoveryNumber !== undefined && this.log.lastIndex === 0
  }
}
