import { Calls } from './calls.js'
import { FedProgress } from './fed-progress.js'
import type { Follow } from './message.js'
import { hashOf } from './name-hash.js'
import type { Index, MemberId } from './quorum.js'

/** The learners of a branch count as silent once none of them has answered calls for so many beats. */
const SILENT_BEATS = 3
/** While nobody answers, each beat calls so many further learners for each that was called before. */
const CALLS_GROWTH = 3
/** A head that lags takes all its learners for slow, and names no deputy. So many of them are called instead. */
const STAND_BYS = 3

/** Learners that get the log through one of them, the head. A branch of one learner is only its head. */
export class Branch {
  /** Sorted, and never empty. */
  members: readonly MemberId[]
  head: FedProgress | undefined
  readonly calls: Calls
  /** The learner that the last head has named to take its place. */
  #deputy: MemberId | undefined
  #ranked: { readonly of: readonly MemberId[]; readonly members: readonly MemberId[] } | undefined
  #headlessBeats = 0

  constructor(members: readonly MemberId[], isGone: (member: MemberId) => boolean) {
    this.calls = new Calls(1, isGone)
    this.members = members
  }

  /** Whether the head has others to feed. */
  get hasFeeder(): boolean {
    return this.members.length > 1
  }

  /** The learners that do not get the log in this way. */
  get silent(): readonly MemberId[] {
    return this.head?.report.silent ?? (this.#headlessBeats >= SILENT_BEATS ? this.members : [])
  }

  /** Counts a beat, and gives up a head that does not answer. @param dueIndex - What the head should have by the next one. */
  beat(dueIndex: Index): void {
    this.head?.beat(dueIndex)
    if (!this.head && this.calls.count > 0) this.#headlessBeats += 1
    if (!this.head?.isLost(this.hasFeeder)) return
    this.dropHead()
    if (!this.hasFeeder) this.#headlessBeats = SILENT_BEATS
  }

  dropHead(): void {
    this.#deputy = this.head?.report.deputy
    this.head = undefined
    this.#headlessBeats = 0
  }

  /** Chooses whom to call in search of a head, or of a better one. @returns how many are called for the first time. */
  search(firstMax: number): number {
    return this.calls.beat(this.#candidates(), Math.min(firstMax, 1 + CALLS_GROWTH * this.calls.count))
  }

  /** Takes the answer of a member, which may make it the head. */
  take(report: Follow, commitIndex: Index): void {
    if (report.from === this.head?.id) return this.head.take(report)
    if (this.head && !this.#isBetter(report, this.head)) return
    this.head = new FedProgress(report, commitIndex)
    this.calls.beat([], 0)
  }

  #candidates(): readonly MemberId[] {
    const { head } = this
    const deputy = head ? head.report.deputy : this.#deputy
    const named = deputy === undefined ? [] : this.members.filter((member) => member === deputy)
    if (!head) return [...named, ...this.#byRank()]
    if (!this.hasFeeder) return []
    // Either most learners are dead, or the head is cut off from them. If one of them answers, it is the head.
    if (2 * head.report.silent.length > this.members.length) return head.report.silent
    if (head.isLagging && named.length === 0)
      return this.#byRank()
        .filter((member) => member !== head.id)
        .slice(0, STAND_BYS)
    return head.isLagging || head.report.isHidden ? named : []
  }

  /** A head that only waits for a snapshot keeps its place unless the other is ahead, or each in turn would be sent one. */
  #isBetter({ commitIndex, from, isHidden }: Follow, head: FedProgress): boolean {
    if (!this.calls.has(from) || (isHidden && !head.report.isHidden)) return false
    return head.snapshotIndex === 0 || head.isSlow || commitIndex > head.report.commitIndex
  }

  /** The order of the hashes lets each leader find the same head, also after other learners have come and gone. */
  #byRank(): readonly MemberId[] {
    if (this.#ranked?.of !== this.members) {
      const hashed = this.members.map((member) => ({ member, hash: hashOf(member) }))
      this.#ranked = { of: this.members, members: hashed.sort((one, other) => one.hash - other.hash).map(({ member }) => member) }
    }
    return this.#ranked.members
  }
}
