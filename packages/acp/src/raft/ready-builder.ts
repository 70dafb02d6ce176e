import type { Entry, SnapshotMark, Term } from './entry.js'
import type { EntryLog } from './entry-log.js'
import type { Message } from './message.js'
import type { Index, MemberId } from './quorum.js'
import type { VotingStatus } from './voting-status.js'

/** What a member must keep on disk besides its log. */
export interface HardState extends VotingStatus {
  readonly term: Term
  readonly vote: MemberId | undefined
}

/** One atomic write, in order. With a snapshot, the log starts anew behind it. Entries replace all stored ones from the first on. */
export interface Write extends HardState {
  readonly snapshot: SnapshotMark | undefined
  readonly entries: readonly Entry[]
  /** Messages that may be sent only once this write is on disk. */
  readonly messages: readonly Message[]
  readonly lastIndex: Index
  readonly lastTerm: Term
}

/** The answer to a read. It may be served once `index` is applied. Without an index, this member no longer leads: ask again. */
export interface Read {
  readonly id: number
  readonly index: Index | undefined
}

/** What the core of Raft or PBFT asks of its driver. */
export interface Ready<Written = Write, Sent = Message> {
  readonly write: Written | undefined
  /** Messages that may be sent at once. */
  readonly messages: readonly Sent[]
  /** Entries to apply, in this order. */
  readonly committed: readonly Entry[]
  readonly reads: readonly Read[]
}

/** Collects what a member has to write, send and apply, and holds back messages until what they promise is on disk. */
export class ReadyBuilder {
  readonly #log: EntryLog
  #messages: Message[] = []
  #reads: Read[] = []
  #handed: HardState
  #persisted: HardState
  #snapshot: SnapshotMark | undefined
  /** The snapshot that is still being written. Until it is, finished writes concern the log from before it. */
  #unwritten: SnapshotMark | undefined
  /** The last index that was handed out for writing. {@link ReadyBuilder.stableIndex} is the last one on disk. */
  #handedIndex: Index
  #stableIndex: Index
  #appliedIndex: Index

  /** @param hardState - What is on disk now. */
  constructor(log: EntryLog, hardState: HardState) {
    this.#log = log
    this.#handed = hardState
    this.#persisted = hardState
    this.#handedIndex = log.lastIndex
    this.#stableIndex = log.lastIndex
    this.#appliedIndex = log.snapshot.index
  }

  get stableIndex(): Index {
    return this.#stableIndex
  }

  /** The last entry that was handed out for applying. */
  get appliedIndex(): Index {
    return this.#appliedIndex
  }

  send(message: Message): void {
    this.#messages.push(message)
  }

  answer(reads: readonly Read[]): void {
    this.#reads.push(...reads)
  }

  truncate(index: Index): void {
    this.#log.truncate(index)
    this.#handedIndex = Math.min(this.#handedIndex, index - 1)
    this.#stableIndex = Math.min(this.#stableIndex, index - 1)
  }

  /** Replaces the whole log by a snapshot from the leader. */
  restore(snapshot: SnapshotMark): void {
    this.#log.restore(snapshot)
    this.#snapshot = snapshot
    this.#unwritten = snapshot
    this.#handedIndex = snapshot.index
    this.#stableIndex = 0
    this.#appliedIndex = snapshot.index
  }

  /** Returns the entries that are committed, on disk and not applied yet. */
  commit(commitIndex: Index): readonly Entry[] {
    const until = Math.min(commitIndex, this.#stableIndex)
    if (until <= this.#appliedIndex) return []
    const committed = this.#log.slice(this.#appliedIndex + 1, until)
    this.#appliedIndex = until
    return committed
  }

  // This runs several times for each entry, so it avoids spread syntax and closures.
  take(hardState: HardState, fresh: readonly Read[], committed: readonly Entry[]): Ready {
    const { lastIndex, lastTerm } = this.#log
    const isNew = !isSame(hardState, this.#handed)
    const isWritten = !isNew && isSame(hardState, this.#persisted)
    const messages: Message[] = []
    const waiting: Message[] = []
    for (const message of this.#messages) {
      const mayGo = isWritten && (message.kind !== 'append-reply' || message.index <= this.#stableIndex)
      if (mayGo) messages.push(message)
      else waiting.push(message)
    }
    let write: Write | undefined
    if (isNew || this.#snapshot || lastIndex > this.#handedIndex || waiting.length > 0) {
      const { bootstrapId, recoveryNumber, term, vote } = hardState
      const entries = this.#log.slice(this.#handedIndex + 1, lastIndex)
      write = { term, vote, recoveryNumber, bootstrapId, snapshot: this.#snapshot, entries, messages: waiting, lastIndex, lastTerm }
    }
    const reads = this.#reads.length > 0 ? this.#reads.concat(fresh) : fresh
    this.#handed = hardState
    this.#handedIndex = lastIndex
    this.#snapshot = undefined
    this.#messages = []
    this.#reads = []
    return { write, messages, reads, committed }
  }

  persisted(write: Write, term: Term): void {
    this.#persisted = { term: write.term, vote: write.vote, recoveryNumber: write.recoveryNumber, bootstrapId: write.bootstrapId }
    if (write.snapshot === this.#unwritten) this.#unwritten = undefined
    if (this.#unwritten) return
    // The written entries count only if they were not replaced meanwhile. In a later term they may have been replaced twice, so that the
    // log looks the same. The write of that term's hard state comes after all of these, and settles it.
    if (write.term === term && this.#log.termAt(write.lastIndex) === write.lastTerm)
      this.#stableIndex = Math.max(this.#stableIndex, write.lastIndex)
  }
}

const isSame = (one: HardState, other: HardState): boolean =>
  one.term === other.term && one.vote === other.vote && one.recoveryNumber === other.recoveryNumber && one.bootstrapId === other.bootstrapId
