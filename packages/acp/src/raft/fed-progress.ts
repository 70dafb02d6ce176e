import { costOf, type Entry } from './entry.js'
import type { EntryLog } from './entry-log.js'
import type { Follow } from './message.js'
import type { Index, MemberId } from './quorum.js'

/** After so many beats without its word, a learner is asked for an answer. Others depend on a feeder, so that is asked sooner. */
const ASK_BEATS = { feeder: 2, learner: 4 }
/** A learner counts as lost if it does not answer within so many beats. */
const ANSWER_BEATS = 3
/** Large entries take time to arrive, and to be passed on. So each limit grows by a beat for so many bytes, but by at most so many beats. */
const TRANSFER = { bytesPerBeat: 131_072, beatsMax: 5 }
/** A learner lags if it has lacked entries that were due for so many beats in a row. */
const LAG_BEATS = 4
/** It also lags if so many answers in a row have each taken so many beats. A single late one may be a pause that is over. */
const SLOW = { answers: 2, beats: 2 }
/** For so many beats after it has passed on a learner's command, a feeder sends it each entry at once. */
const EAGER_BEATS = 3

/** What a feeder knows of a learner that it feeds. It sends one message with entries at a time. */
export class FedProgress {
  readonly id: MemberId
  /** The learner's last answer. */
  report: Follow
  /** The entry that a request of the learner waits for. */
  awaitedIndex: Index
  /** The index of the snapshot that the learner is being sent, or 0. */
  snapshotIndex: Index = 0
  /** Whether the learner has yet to hear that it is fed, or what its share is. */
  isFeedOwed = true
  /** The round of the entries that are not answered yet. */
  #inFlightRound: number | undefined
  #sentBytes = 0
  /** What the limits grow by. Each beat in which no answer is awaited takes one off. */
  #transferBeats = 0
  /** The earliest message that waits for its answer, and for how many beats it has. */
  #question: { readonly round: number; beats: number } | undefined
  #slowAnswers = 0
  #quietBeats = 0
  #lagBeats = 0
  #eagerBeats = 0
  #lastDueIndex: Index = 0

  /** @param commitIndex - The feeder's. A request that the learner has made through another feeder may wait for any entry up to it. */
  constructor(report: Follow, commitIndex: Index) {
    this.id = report.from
    this.report = report
    this.awaitedIndex = commitIndex
  }

  get isLagging(): boolean {
    return this.#lagBeats >= LAG_BEATS + this.#transferBeats || this.isSlow
  }

  get inFlightBytes(): number {
    return this.#inFlightRound === undefined ? 0 : this.#sentBytes
  }

  get isSlow(): boolean {
    return this.#slowAnswers >= SLOW.answers
  }

  take(report: Follow): void {
    this.report = report
    this.#quietBeats = 0
    if (this.#question && report.round >= this.#question.round) {
      this.#slowAnswers = this.#question.beats >= SLOW.beats + this.#transferBeats ? this.#slowAnswers + 1 : 0
      this.#question = undefined
    }
    // The answer to a later message shows that the entries have either arrived or were lost.
    if (report.round >= (this.#inFlightRound ?? 0)) this.#inFlightRound = undefined
    if (report.commitIndex >= this.snapshotIndex) this.snapshotIndex = 0
  }

  /** Counts a beat. @param dueIndex - What the learner should have by the next one. */
  beat(dueIndex: Index): void {
    if (!this.#question) this.#transferBeats = Math.max(0, this.#transferBeats - 1)
    this.#quietBeats += 1
    if (this.#question) this.#question.beats += 1
    this.#eagerBeats = Math.max(0, this.#eagerBeats - 1)
    this.#lagBeats = this.report.commitIndex < this.#lastDueIndex ? this.#lagBeats + 1 : 0
    this.#lastDueIndex = dueIndex
  }

  /** Notes that the learner waits for its turn, which is no lag of its own. */
  holdBack(): void {
    this.#lagBeats = 0
  }

  hurry(): void {
    this.#eagerBeats = EAGER_BEATS
  }

  /** Notes that a feed is sent, with `entries` if the learner needs some. @returns whether it asks for an answer. */
  sent(round: number, entries: readonly Entry[] | undefined, isFeeder: boolean): boolean {
    this.isFeedOwed = false
    if (entries) {
      this.#sentBytes = entries.reduce((sum, entry) => sum + costOf(entry), 0)
      const beats = Math.floor(this.#sentBytes / TRANSFER.bytesPerBeat)
      this.#transferBeats = Math.min(TRANSFER.beatsMax, this.#transferBeats + beats)
      this.#inFlightRound = round
    }
    const isInDoubt = this.#inFlightRound !== undefined || this.#lagBeats > 0 || this.#slowAnswers > 0
    const isAsking = isInDoubt || this.#quietBeats >= ASK_BEATS[isFeeder ? 'feeder' : 'learner']
    if (isAsking) this.#question ??= { round, beats: 0 }
    return isAsking
  }

  isLost(isFeeder: boolean): boolean {
    return this.#quietBeats >= ASK_BEATS[isFeeder ? 'feeder' : 'learner'] + ANSWER_BEATS + this.#transferBeats
  }

  /** Whether the learner is to be sent entries now. */
  needsEntries(commitIndex: Index, dueIndex: Index): boolean {
    const wantedIndex = this.#eagerBeats > 0 ? commitIndex : Math.min(commitIndex, Math.max(dueIndex, this.awaitedIndex))
    return this.report.commitIndex < wantedIndex && this.#inFlightRound === undefined && this.snapshotIndex === 0
  }

  /** The last of the feeder's committed entries that the learner has. After a restart it has more than it knows to be committed. */
  sharedIndex(log: EntryLog, commitIndex: Index): Index {
    const index = Math.min(this.report.lastIndex, commitIndex)
    // Entries of one term come from one leader's log. So a learner that has a later one of that term has this one, too.
    return log.termAt(index) === this.report.lastTerm ? index : Math.min(this.report.commitIndex, commitIndex)
  }
}
