import { isDeepStrictEqual } from 'node:util'
import type { NodeId } from '@dwcp/interface'
import { membersOf } from '../../raft/configuration.js'
import type { Message } from '../../raft/message.js'
import { isLarge } from '../../raft/pace.js'
import { votersOf } from '../../raft/quorum.js'
import type { Raft } from '../../raft/raft.js'
import { type DiskMarks, type DiskReport, isBefore, laterOf, NOWHERE, type Position } from './disk-marks.js'
import type { RaftHost } from './raft-host.js'
import type { RaftMessenger } from './raft-messenger.js'

/** These are counted in election timeouts: the pause between two questions, and how long an answer counts. */
const ASK_TIMEOUTS = 0.25
const HEARD_TIMEOUTS = 2
/** The member with the longest log may not reach a majority. After this time the others elect one of themselves. */
const YIELD_TIMEOUTS = 10
/** The learners of a large group get the marks once in this time, since storing them takes a sync. Those behind feeders get none. */
const PACED_TIMEOUTS = 60

/**
 * Keeps a disk that has come back from a snapshot or a backup from electing a leader that lacks committed entries. Until a member has caught
 * up with a leader, it helps only the longest log that it hears of. If somebody remembers more of its disk than it has, it also waits until
 * it hears every voter. All this only withholds requests for votes, which Raft may lose anyway.
 */
export class DiskCheck implements Disposable {
  readonly #raft: Raft
  readonly #host: RaftHost
  readonly #messenger: RaftMessenger
  readonly #heard = new Map<NodeId, { readonly end: Position; readonly sinceMs: number; readonly lastMs: number }>()
  /** The index up to which the log that this process found is known to be committed. */
  readonly #committedIndex: number
  /** When this process began. Undefined if it found no term on its disk. */
  readonly #restartedMs: number | undefined
  #marks: DiskMarks
  #hasCaughtUp = false
  #askedMs = Number.NEGATIVE_INFINITY
  #round = 0

  constructor(raft: Raft, host: RaftHost, messenger: RaftMessenger) {
    this.#raft = raft
    this.#host = host
    this.#messenger = messenger
    this.#marks = host.storedMarks.marks
    this.#committedIndex = raft.termAt(this.#ownMark.index) === this.#ownMark.term ? this.#ownMark.index : 0
    this.#restartedMs = raft.term > 0 ? this.#nowMs : undefined
  }

  /** Why this member has no vote, if its disk is the reason. */
  get problem(): string | undefined {
    const unheard = this.#isOld ? this.#unheard() : []
    if (unheard.length === 0) return undefined
    return `the disk of "${this.#raft.id}" is an old copy: it has no vote until it has caught up, or hears ${unheard.join(', ')}`
  }

  /** Whether a message may go out. A report goes before each one of an election, so that an old disk knows of it before it acts. */
  maySend(message: Message): boolean {
    if (message.kind === 'vote' || message.kind === 'vote-reply') this.#report(message.to, false)
    return this.#allows(message)
  }

  /** Whether Raft may see a message. @throws if a leader would replace committed entries. */
  mayReceive(message: Message): boolean {
    if ('entries' in message && message.term >= this.#raft.term) {
      const lost = message.entries.find(({ index, term }) => index <= this.#committedIndex && (this.#raft.termAt(index) ?? term) !== term)
      if (lost !== undefined)
        throw new Error(
          `entry ${lost.index} is committed, and ${message.from} leads without it: they are of different groups, or the others have resumed from an old copy of a disk. Save what this member has, and start it with an empty directory`,
        )
    }
    return this.#allows(message)
  }

  receive(from: NodeId, { end, isAsking, marks }: DiskReport): void {
    const { id, leaderId } = this.#raft
    const wasOld = this.#isOld
    const lastMs = this.#nowMs
    this.#heard.set(from, { end, lastMs, sinceMs: this.#recent(from)?.sinceMs ?? lastMs })
    if (from === leaderId) this.#keep(marks)
    else if (!this.#hasCaughtUp && isBefore(laterOf(this.#end, this.#ownMark), marks.get(id) ?? NOWHERE))
      this.#keep(new Map(this.#marks).set(id, laterOf(marks.get(id))))
    if (this.#isOld && !wasOld) this.#host.logger.warn({ from }, 'another member remembers entries that this disk lacks: it is an old copy')
    if (isAsking) this.#report(from, false)
  }

  tick(nowMs: number): void {
    const { hasCommittedThisTerm, leaderId, role } = this.#raft
    const { electionTimeoutMs } = this.#host
    const isLeading = role === 'leader' && hasCommittedThisTerm
    this.#hasCaughtUp ||= isLeading || (leaderId !== undefined && hasCommittedThisTerm && !this.#isOld)
    if (
      !this.#hasCaughtUp &&
      (this.#restartedMs !== undefined || this.#isOld) &&
      nowMs >= this.#askedMs + ASK_TIMEOUTS * electionTimeoutMs
    ) {
      this.#askedMs = nowMs
      for (const member of this.#others()) this.#report(member, true)
    }
    // The groups of a process begin their rounds together, so that their marks share one message and one sync.
    const round = Math.floor(nowMs / electionTimeoutMs)
    if (round === this.#round || !isLeading) return
    this.#round = round
    if (!this.#keep(this.#leaderMarks())) return
    const { configuration, served } = this.#raft
    const learners = served.filter((member) => configuration.learners.has(member))
    const due = isLarge(configuration) ? learners.filter((_, at) => (at + round) % PACED_TIMEOUTS === 0) : learners
    for (const member of [...served.filter((one) => !configuration.learners.has(one)), ...due].sort()) this.#report(member, false)
  }

  [Symbol.dispose](): void {
    if (this.#hasCaughtUp) this.#keep(this.#marks)
  }

  get #nowMs(): number {
    return this.#host.clock.monotonicMs()
  }

  get #end(): Position {
    return this.#positionAt(this.#raft.lastIndex)
  }

  get #ownMark(): Position {
    return this.#marks.get(this.#raft.id) ?? NOWHERE
  }

  /** The votes of a newcomer count for nothing as it is. */
  get #isOld(): boolean {
    return !this.#hasCaughtUp && !this.#raft.isNewcomer && this.#raft.lastIndex > 0 && isBefore(this.#end, this.#ownMark)
  }

  #allows(message: Message): boolean {
    if (message.kind !== 'vote' || this.#hasCaughtUp) return true
    const { electionTimeoutMs } = this.#host
    const isOld = this.#isOld
    const nowMs = this.#nowMs
    if (!isOld && this.#restartedMs === undefined) return true
    if (this.#unheard().length > 0 && (isOld || nowMs < (this.#restartedMs ?? 0) + electionTimeoutMs)) return false
    return votersOf(this.#raft.configuration.voters).every((voter) => {
      const heard = this.#recent(voter)
      if (heard === undefined || !isBefore({ term: message.lastTerm, index: message.lastIndex }, heard.end)) return true
      return !isOld && nowMs >= heard.sinceMs + YIELD_TIMEOUTS * electionTimeoutMs
    })
  }

  #recent(member: NodeId): { readonly end: Position; readonly sinceMs: number } | undefined {
    const heard = this.#heard.get(member)
    return heard && this.#nowMs < heard.lastMs + HEARD_TIMEOUTS * this.#host.electionTimeoutMs ? heard : undefined
  }

  #unheard(): readonly NodeId[] {
    return votersOf(this.#raft.configuration.voters).filter((voter) => voter !== this.#raft.id && this.#recent(voter) === undefined)
  }

  /** The members whose disks all members remember. With the learners of a large group, the marks would grow with its square. */
  #marked(): readonly NodeId[] {
    const { configuration } = this.#raft
    return isLarge(configuration) ? votersOf(configuration.voters) : membersOf(configuration)
  }

  #others(): readonly NodeId[] {
    return this.#marked().filter((member) => member !== this.#raft.id)
  }

  #report(to: NodeId, isAsking: boolean): void {
    this.#messenger.sendReport(to, { isAsking, end: this.#raft.isNewcomer ? NOWHERE : this.#end, marks: this.#marks })
  }

  /** A mark that is not in the leader's log is dropped. That happens when all disks have gone back. */
  #leaderMarks(): DiskMarks {
    const raft = this.#raft
    const isInLog = ({ index, term }: Position): boolean => index <= raft.commitIndex && (raft.termAt(index) ?? term) === term
    return new Map(
      this.#marked().map((member) => {
        const former = this.#marks.get(member) ?? NOWHERE
        const present = this.#positionAt(Math.min(raft.commitIndex, raft.matchIndexOf(member)))
        return [member, laterOf(isInLog(former) ? former : NOWHERE, present)]
      }),
    )
  }

  /** Stores marks, with what this member has applied. @returns whether they are news. */
  #keep(given: DiskMarks): boolean {
    const { id } = this.#raft
    const marks = new Map(given).set(id, laterOf(given.get(id), this.#positionAt(this.#host.appliedIndex())))
    if (this.#others().length === 0 || isDeepStrictEqual(marks, this.#marks)) return false
    this.#marks = marks
    // The older marks stay true, and the member's own log reports a disk that is full or has failed.
    this.#host.storedMarks.write(marks).catch(() => undefined)
    return true
  }

  #positionAt(index: number): Position {
    const term = this.#raft.termAt(index)
    return term === undefined ? NOWHERE : { term, index }
  }
}
