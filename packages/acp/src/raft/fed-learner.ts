import type { ElectionTimer } from './election-timer.js'
import type { Feeder } from './feeder.js'
import { receiveEntries, receiveSnapshot } from './follower-log.js'
import type { MemberState } from './member-state.js'
import type { FromFeeder, Message } from './message.js'
import type { CoreOptions } from './options.js'
import type { Index, MemberId } from './quorum.js'

/**
 * What a learner does with the messages of feeders. Each has only committed entries, and so is an append that the leader could have sent.
 * No quorum counts the answers.
 */
export class FedLearner {
  /** The member that has last fed this one, until the leader serves it or is gone. */
  feederId: MemberId | undefined
  readonly #state: MemberState
  readonly #timer: ElectionTimer
  readonly #options: CoreOptions
  /** This member's own feeder, for its share. */
  readonly #feeder: Feeder
  #fedMs = Number.NEGATIVE_INFINITY
  #servedMs = Number.NEGATIVE_INFINITY
  /** The answers that wait until the log is on disk up to `index`, so that a feeder sends no faster than this member writes. */
  readonly #owed = new Map<MemberId, { readonly round: number; readonly index: Index }>()

  constructor(state: MemberState, timer: ElectionTimer, options: CoreOptions, feeder: Feeder) {
    this.#state = state
    this.#timer = timer
    this.#options = options
    this.#feeder = feeder
  }

  get isFed(): boolean {
    return this.feederId !== undefined && this.#isRecent(this.#fedMs)
  }

  receive(message: FromFeeder): void {
    const state = this.#state
    if (message.kind === 'feed-snapshot') receiveSnapshot(state, message.from, message.snapshot)
    if (message.kind !== 'feed') return this.#owe(message.from, 0)
    const { dueIndex, entries, from, isAsking, isBeat, previousIndex, previousTerm, round, share, term, to } = message
    const commitIndex = previousIndex + entries.length
    const feeder = this.#feeder
    receiveEntries(state, { from, to, term, kind: 'append', previousIndex, previousTerm, entries, commitIndex })
    this.feederId = from
    this.#fedMs = this.#timer.nowMs
    feeder.assign(share)
    feeder.dueIndex = Math.max(feeder.dueIndex, dueIndex)
    if (isBeat) feeder.beat()
    const hasReport = isBeat && (state.recoveryNumber !== undefined || feeder.silent.length + feeder.admissionNumbers.length > 0)
    if (isAsking || hasReport || state.commitIndex < commitIndex) this.#owe(from, round)
  }

  /** Notes a message that the leader has sent to this member itself. If a feeder reaches this one, the leader is told that it may stop. */
  heardLeader({ from, kind }: Message): void {
    this.#servedMs = this.#timer.nowMs
    if (!this.isFed) this.feederId = undefined
    else if (kind === 'heartbeat') this.#owe(from, 0)
  }

  /** Sends the answers whose entries are on disk. */
  answer(): void {
    const { admissionNumber, commitIndex, id, log, ready, term } = this.#state
    const feeder = this.#feeder
    for (const [to, { index, round }] of this.#owed) {
      if (index > ready.stableIndex) continue
      this.#owed.delete(to)
      const { isFed } = this
      // A newcomer asks only once it has caught up, since a snapshot would hide the entry that admits it.
      const own = admissionNumber !== undefined && commitIndex >= feeder.dueIndex ? [admissionNumber] : []
      ready.send({
        from: id,
        to,
        term,
        kind: 'follow',
        round,
        commitIndex,
        lastIndex: log.lastIndex,
        lastTerm: log.lastTerm,
        isFed,
        isServed: this.#isRecent(this.#servedMs),
        isHidden: this.#options.isHidden(),
        deputy: isFed ? feeder.heads.find(({ isLagging, report }) => !isLagging && !report.isHidden)?.id : undefined,
        silent: isFed ? feeder.silent : [],
        admissionNumbers: isFed ? [...own, ...feeder.admissionNumbers] : [],
      })
    }
  }

  #owe(to: MemberId, round: number): void {
    const before = this.#owed.get(to)
    this.#owed.set(to, { round: Math.max(round, before?.round ?? 0), index: before?.index ?? this.#state.commitIndex })
  }

  #isRecent(timeMs: number): boolean {
    return this.#timer.nowMs < timeMs + this.#options.electionTimeoutMs
  }
}
