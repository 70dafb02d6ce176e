import type { Entry, SnapshotMark, Term } from './entry.js'
import type { Index, MemberId } from './quorum.js'

/** The messages between members (Ongaro's thesis, figure 3.1 and chapters 4, 6 and 9). Each carries its sender's term. */
export type Message = { readonly from: MemberId; readonly to: MemberId; readonly term: Term } & Content

export type Content =
  /**
   * Asks for a vote. With `isPreVote` it only asks whether the vote would be given in that term (§ 9.6). `isTransfer` says that the leader
   * asked for this election (§ 3.10). `bootstrapId` is set when the candidate begins a new group.
   */
  | {
      readonly kind: 'vote'
      readonly lastIndex: Index
      readonly lastTerm: Term
      readonly isPreVote: boolean
      readonly isTransfer: boolean
      readonly bootstrapId?: number | undefined
    }
  /**
   * `admissionNumber`, here and below, comes from members that are not admitted yet. Their answers may not count: see {@link VotingStatus}.
   */
  | {
      readonly kind: 'vote-reply'
      readonly isPreVote: boolean
      readonly isGranted: boolean
      readonly admissionNumber?: number | undefined
    }
  | {
      readonly kind: 'append'
      readonly previousIndex: Index
      readonly previousTerm: Term
      readonly entries: readonly Entry[]
      readonly commitIndex: Index
    }
  /** The sender's log equals the leader's up to `index`, and is on disk. */
  | { readonly kind: 'append-reply'; readonly index: Index; readonly admissionNumber?: number | undefined }
  /** The sender does not have the entry at `previousIndex`. The logs may be equal up to `hintIndex`, whose entry is of `hintTerm`. */
  | { readonly kind: 'append-rejected'; readonly previousIndex: Index; readonly hintIndex: Index; readonly hintTerm: Term }
  /** Rounds rise from 1. An answer proves that the member heard the leader after the round began. Round 0 has only the commit index. */
  | { readonly kind: 'heartbeat'; readonly round: number; readonly commitIndex: Index }
  | { readonly kind: 'heartbeat-reply'; readonly round: number }
  /** Handed to the member only once it has received the snapshot's data, too. */
  | { readonly kind: 'snapshot'; readonly snapshot: SnapshotMark }
  /** Tells the successor to campaign at once (§ 3.10, TimeoutNow). */
  | { readonly kind: 'timeout-now' }
  /** A feeder asks a learner where its log ends. */
  | { readonly kind: 'call' }
  /** Committed entries from a feeder, which has heard the learner. The entry at `previousIndex` is committed, too. */
  | {
      readonly kind: 'feed'
      readonly leader: MemberId
      /** Rises with each message of the sender. */
      readonly round: number
      /** Whether it passes on a beat of the leader, which the receiver passes on in turn. */
      readonly isBeat: boolean
      readonly isAsking: boolean
      /** The receiver passes the entries up to this one on to its share. */
      readonly dueIndex: Index
      readonly share: Share | undefined
      readonly previousIndex: Index
      readonly previousTerm: Term
      readonly entries: readonly Entry[]
    }
  /** A feeder's own snapshot. It is handed over like the leader's. */
  | { readonly kind: 'feed-snapshot'; readonly snapshot: SnapshotMark }
  /** A learner's answer to a feeder. */
  | {
      readonly kind: 'follow'
      /** The round of the last feed that it answers, or 0. */
      readonly round: number
      readonly commitIndex: Index
      readonly lastIndex: Index
      readonly lastTerm: Term
      /** Whether it has heard a feeder within the last election timeout, and whether it has heard the leader itself. */
      readonly isFed: boolean
      readonly isServed: boolean
      readonly isHidden: boolean
      /** A learner that it feeds, and that could take its place. */
      readonly deputy: MemberId | undefined
      /** The learners of its share that no feeder reaches. */
      readonly silent: readonly MemberId[]
      /** The numbers of the newcomers that wait to be admitted: its own, and those of its share. */
      readonly admissionNumbers: readonly number[]
    }

/** The learners that a feeder looks after: those with names from `first` to `last`, except for itself and the `feeders` above it. */
export interface Share {
  readonly first: MemberId
  readonly last: MemberId
  readonly feeders: readonly MemberId[]
}

export type FromFeeder = Extract<Message, { readonly kind: 'call' | 'feed' | 'feed-snapshot' }>
export type Follow = Extract<Message, { readonly kind: 'follow' }>

export const isFromFeeder = (message: Message): message is FromFeeder =>
  message.kind === 'call' || message.kind === 'feed' || message.kind === 'feed-snapshot'

/** Whether only leaders send this kind of message. */
export const isFromLeader = (kind: Message['kind']): boolean => kind === 'append' || kind === 'heartbeat' || kind === 'snapshot'

/** A leader that has stalled first sends its voters a heartbeat that tells nothing else. */
export const tellsOfStall = (message: Message): boolean => message.kind === 'heartbeat' && message.round === 0 && message.commitIndex === 0
