import type { RaftOptions } from './options.js'
import { Pace } from './pace.js'
import type { Index } from './quorum.js'

/**
 * What a leader knows of another member's log.
 *
 * - `probe`: the leader does not know yet up to where the logs are equal, and sends one append at a time.
 * - `replicate`: it knows, and sends appends without waiting for answers.
 * - `snapshot`: the entries that the member lacks are no longer in the log, so it gets a snapshot instead.
 */
export class Progress {
  state: 'probe' | 'replicate' | 'snapshot' = 'probe'
  /** The last index up to which the member has the leader's log on disk. */
  matchIndex: Index = 0
  /** The first entry of the next append. */
  nextIndex: Index
  sentCommitIndex: Index = 0
  /** The last heartbeat round that the member has answered, and the last that was sent to it. */
  answeredRound = 0
  sentRound = 0
  /** Whether the member was heard since the leader last checked for a majority. */
  isActive = true
  /** At how many of those checks in a row it had not been heard. */
  missedChecks = 0
  /** Whether to send an append even without new entries, because the last one may be lost. */
  isAppendDue = true
  /** The number that a member sends until it is admitted, and the index of the entry that admits it. 0: there is no such entry yet. */
  readonly admissionNumber: number | undefined
  admissionIndex: Index = 0
  /** It counts only while the member is a learner of a large group. */
  pace: Pace = new Pace()
  readonly #limits: RaftOptions
  /** The last index of each unacknowledged append. */
  #inFlight: Index[] = []

  constructor(nextIndex: Index, limits: RaftOptions, admissionNumber?: number) {
    this.nextIndex = nextIndex
    this.#limits = limits
    this.admissionNumber = admissionNumber
  }

  /** Whether the limits allow another append with new entries. */
  get canSend(): boolean {
    if (this.state === 'probe') return this.isAppendDue
    const oldest = this.#inFlight[0] ?? this.nextIndex
    return (
      this.state === 'replicate' &&
      this.#inFlight.length < this.#limits.appendsInFlight &&
      this.nextIndex - oldest < this.#limits.entriesInFlight
    )
  }

  /** Notes that an append with entries up to `lastIndex` was sent. */
  sent(lastIndex: Index, commitIndex: Index): void {
    this.isAppendDue = false
    this.sentCommitIndex = Math.min(commitIndex, lastIndex)
    if (this.state !== 'replicate' || lastIndex < this.nextIndex) return
    this.nextIndex = lastIndex + 1
    this.#inFlight.push(lastIndex)
  }

  /** The member has the leader's log up to `index`. */
  acknowledged(index: Index): void {
    const isNews = index > this.matchIndex
    this.matchIndex = Math.max(this.matchIndex, index)
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1)
    if (this.state === 'replicate') this.#inFlight = this.#inFlight.filter((last) => last > index)
    else if (this.state === 'probe' || isNews) this.#become('replicate')
  }

  /** The member lacks the entry before an append. An outdated answer has no effect. */
  rejected(previousIndex: Index, nextIndex: Index): void {
    if (previousIndex <= this.matchIndex || this.state === 'snapshot') return
    if (this.state === 'probe' && previousIndex !== this.nextIndex - 1) return
    this.#become('probe')
    this.nextIndex = Math.max(this.matchIndex + 1, Math.min(previousIndex, nextIndex))
  }

  /** The member is being sent a snapshot of the state at `index`. */
  startSnapshot(index: Index): void {
    this.#become('snapshot')
    this.nextIndex = index + 1
  }

  /** It is not known whether the snapshot arrived. The next append finds out. */
  probe(): void {
    this.#become('probe')
    this.nextIndex = this.matchIndex + 1
  }

  #become(state: Progress['state']): void {
    this.state = state
    this.#inFlight = []
    this.isAppendDue = true
    if (state === 'replicate') this.nextIndex = this.matchIndex + 1
  }
}
