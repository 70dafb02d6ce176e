// Holds each message of the group to Raft's rules, by what the disks have at that moment. A broken rule seldom costs an answer at once.
import { endOf, type Position, type StoredLog, type StoredLogs, termAt } from './stored-logs.js'

/** What the rules read of a host. */
export interface Member {
  readonly name: string
  readonly logs: StoredLogs
  readonly node: { readonly group: { status(): { readonly members: { readonly incoming: readonly string[] } } } } | undefined
}

/** The fields of all kinds of messages, as far as the rules need them. */
export interface RaftMessage {
  readonly kind: string
  readonly to: string
  readonly term: number
  readonly isPreVote?: boolean
  readonly isGranted?: boolean
  readonly lastIndex?: number
  readonly lastTerm?: number
  readonly index?: number
  readonly previousIndex?: number
  readonly previousTerm?: number
  readonly entries?: readonly Position[]
  readonly commitIndex?: number
  readonly admissionNumber?: number | undefined
  readonly round?: number
  readonly snapshot?: Position
  /** A feed has these two. */
  readonly leader?: string
  readonly isBeat?: boolean
}

/** What the members have said in one term. */
interface Term {
  leader?: Member
  /** The commit index with which the leader began. Beyond it, it may commit only up to an entry of its own term. */
  firstCommit?: number
  /** Where the log of each candidate ended. */
  readonly candidates: Map<string, Position>
  /** For whom each member has voted. */
  readonly votes: Map<Member, string>
  /** The members whose votes do not count, since they have lost data and are not admitted again. */
  readonly newcomers: Set<Member>
  /** The terms of the leader's entries, by their indexes. */
  readonly entries: Map<number, number>
}

const isBefore = (one: Position, other: Position): boolean => (one.term - other.term || one.index - other.index) < 0

/** The rules for one epoch. Each method returns the one that is broken, in words. */
export class RaftRules {
  readonly #epoch: number
  readonly #terms = new Map<number, Term>()
  readonly #hosts = new Set<Member>()
  /** The last entry that a leader has called committed, in which term, and how many voters there were. */
  #committed = { index: 0, term: 0, inTerm: 0, voters: 1 }
  #announcedIndex = 0

  constructor(epoch: number) {
    this.#epoch = epoch
  }

  /** The highest index that a leader has called committed. No other member can know of a higher one. */
  get announcedIndex(): number {
    return this.#announcedIndex
  }

  judge(from: Member, message: RaftMessage): string | undefined {
    const { isGranted, isPreVote, kind, lastIndex = 0, lastTerm = 0, term: number, to } = message
    if (isPreVote) return undefined
    const term: Term = this.#terms.get(number) ?? { candidates: new Map(), votes: new Map(), newcomers: new Set(), entries: new Map() }
    const log = from.logs.ofGroup(this.#epoch)
    const stored = ballotOf(log)
    this.#terms.set(number, term)
    this.#hosts.add(from)
    if (stored.term < number) return `sends ${kind} in term ${number}, and its disk has term ${stored.term}`
    const vote = term.votes.get(from) ?? stored.vote
    // A member that is admitted notes its leader in place of its vote.
    const isKept = stored.term > number || stored.vote === vote || (term.leader && stored.vote === term.leader.name)
    if (!isKept && from.logs.isTrusted('consensus')) return `has voted for ${vote} in term ${number}, and its disk no longer says so`
    if (message.admissionNumber !== undefined && isGranted && !from.logs.isTrusted('consensus') && this.#committed.index > 0)
      term.newcomers.add(from)
    if (kind === 'vote') term.candidates.set(from.name, { index: lastIndex, term: lastTerm })
    if (kind === 'vote' || isGranted) return this.#judgeVote(from, kind === 'vote' ? from.name : to, term, number)
    if (kind === 'feed' || message.snapshot) return this.#judgeFeed(from, message, term)
    if (kind === 'append' || kind === 'heartbeat') return this.#judgeLeader(from, message, term)
    if (kind !== 'append-reply' || stored.term > number) return undefined
    const { index = 0 } = message
    const isThere =
      index < log.snapshot.index || (index <= endOf(log).index && termAt(log, index) === (term.entries.get(index) ?? termAt(log, index)))
    return isThere ? undefined : `acknowledges entry ${index}, and its disk lacks the leader's`
  }

  #judgeVote(from: Member, candidate: string, term: Term, number: number): string | undefined {
    const log = from.logs.ofGroup(this.#epoch)
    const stored = ballotOf(log)
    const former = term.votes.get(from) ?? candidate
    const end = term.candidates.get(candidate)
    term.votes.set(from, candidate)
    if (former !== candidate && from.logs.isTrusted('consensus')) return `votes for ${former} and for ${candidate} in term ${number}`
    if (stored.term === number && stored.vote !== candidate) return `votes for ${candidate}, and its disk does not say so`
    return end && endOf(log).term < number && isBefore(end, endOf(log)) ? `votes for ${candidate}, whose log is behind its own` : undefined
  }

  #judgeLeader(from: Member, message: RaftMessage, term: Term): string | undefined {
    const { commitIndex = 0, entries, previousIndex = 0, previousTerm = 0, term: number } = message
    const log = from.logs.ofGroup(this.#epoch)
    const committed = this.#committed
    const isNew = term.leader === undefined
    term.leader ??= from
    if (term.leader !== from) return `leads in term ${number}, and so does ${term.leader.name}`
    if (isNew && committed.inTerm < number && !has(log, committed)) return `leads without the committed entry ${committed.index}`
    const votes = [...term.votes].filter(([voter, vote]) => vote === from.name && !term.newcomers.has(voter)).length
    if (isNew && 2 * votes <= Math.min(votersOf(from), committed.voters) && votersOf(from) > 1 && term.candidates.has(from.name))
      return `leads with ${votes} votes that count`
    // A heartbeat tells no more of the commit index than its receiver has.
    if (entries === undefined) return this.#judgeCommit(from, message, term)
    term.entries.set(previousIndex, previousTerm)
    for (const entry of entries) term.entries.set(entry.index, entry.term)
    term.firstCommit ??= commitIndex
    return this.#judgeCommit(from, message, term)
  }

  /** The receiver of a feed or a snapshot takes all of it for committed. */
  #judgeFeed(from: Member, message: RaftMessage, term: Term): string | undefined {
    const { entries, leader, previousIndex = 0, previousTerm = 0, snapshot } = message
    const last = snapshot ?? entries?.at(-1) ?? { index: previousIndex, term: previousTerm }
    if (last.index <= this.#announcedIndex) return undefined
    if (from !== term.leader && from.name !== leader) return `passes on entry ${last.index}, which no leader has called committed`
    this.#announcedIndex = last.index
    return this.#judgeCopies(from, last, message.term)
  }

  #judgeCommit(from: Member, { commitIndex: index = 0, term: inTerm }: RaftMessage, term: Term): string | undefined {
    this.#announcedIndex = Math.max(this.#announcedIndex, index)
    const entryTerm = term.entries.get(index) ?? termAt(from.logs.ofGroup(this.#epoch), index)
    if (entryTerm === undefined) return undefined
    if (entryTerm < inTerm && index > (term.firstCommit ?? index)) return `commits entry ${index} of an earlier term by counting disks`
    return this.#judgeCopies(from, { index, term: entryTerm }, inTerm)
  }

  #judgeCopies(from: Member, { index, term }: Position, inTerm: number): string | undefined {
    if (index <= this.#committed.index) return undefined
    const voters = votersOf(from)
    const needed = Math.floor(Math.min(voters, this.#committed.voters) / 2) + 1
    const entry = { index, term }
    const count = [...this.#hosts].filter(({ logs }) => !logs.isTrusted('consensus') || has(logs.ofGroup(this.#epoch), entry)).length
    this.#committed = { ...entry, inTerm, voters }
    return count < needed ? `commits entry ${index}, which ${count} of ${voters} disks have` : undefined
  }
}

const votersOf = ({ node }: Member): number => node?.group.status().members.incoming.length ?? 1

const has = (log: StoredLog, { index, term }: Position): boolean => index < log.snapshot.index || termAt(log, index) === term

/** The term and the vote that a restart would find. */
function ballotOf(log: StoredLog): { readonly term: number; readonly vote?: string | undefined } {
  const { ballot } = log
  const term = Number(ballot?.readBigUInt64BE() ?? 0)
  return endOf(log).term > term ? endOf(log) : { term, vote: ballot?.toString('utf8', 10, 10 + ballot.readUInt16BE(8)) }
}
