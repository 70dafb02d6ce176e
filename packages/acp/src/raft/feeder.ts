import { Branch } from './branch.js'
import { FIRST_CALLS_MAX, FURTHER_CALLS_MAX } from './calls.js'
import type { Configuration } from './configuration.js'
import type { FedProgress } from './fed-progress.js'
import type { MemberState } from './member-state.js'
import type { Follow, Share } from './message.js'
import type { CoreOptions } from './options.js'
import type { Index, MemberId } from './quorum.js'

/** The leader's share. */
export const ALL_LEARNERS = 'all'
/** No further entries go out while so many bytes are unanswered. A hundred large copies at once would hold up a leader's heartbeats. */
const IN_FLIGHT_BYTES_MAX = 4_194_304
/** The most feeders that one member feeds. Each costs it a copy of every entry, and a leader also has the voters and the control loop. */
const FEEDERS_MAX = 16

/**
 * Passes the committed log on to a share of the learners, but itself to at most `fanOut` of them. It splits a larger share into branches,
 * whose heads do the same with theirs. It has no clock: it beats when its own source does, so all notice at once that the leader is gone.
 */
export class Feeder {
  /** The entries up to this one are passed on. Later ones wait for the next batch, unless a request needs them. */
  dueIndex: Index = 0
  readonly #state: MemberState
  readonly #options: CoreOptions
  #share: Share | typeof ALL_LEARNERS | undefined
  /** The configuration from which the branches were made. Undefined once the share has changed. */
  #splitFrom: Configuration | undefined
  /** In the order of their names. */
  #branches: readonly Branch[] = []
  #isBeatDue = false
  /** How many more learners may be called in this beat: as the first of their branch, and after that one. */
  #callsLeft = { first: FIRST_CALLS_MAX, further: FURTHER_CALLS_MAX }
  #round = 0
  #inFlightBytes = 0
  /** The place of the branch that is the next to get entries, so that each has its turn. */
  #nextAt = 0

  constructor(state: MemberState, options: CoreOptions) {
    this.#state = state
    this.#options = options
  }

  /** The learners that this member sends the log to. */
  get heads(): readonly FedProgress[] {
    return this.#branches.flatMap(({ head }) => head ?? [])
  }

  get called(): readonly MemberId[] {
    return this.#branches.flatMap(({ calls }) => calls.current)
  }

  /** The learners of the share that no feeder reaches. */
  get silent(): readonly MemberId[] {
    return this.#branches.flatMap(({ silent }) => silent)
  }

  /** The numbers of the newcomers in the share that wait to be admitted. */
  get admissionNumbers(): readonly number[] {
    return this.#branches.flatMap(({ head }) => head?.report.admissionNumbers ?? [])
  }

  assign(share: Share | typeof ALL_LEARNERS | undefined): void {
    if (JSON.stringify(share) === JSON.stringify(this.#share)) return
    this.#share = share
    this.#splitFrom = undefined
  }

  beat(): void {
    this.#isBeatDue = true
  }

  /** What this member knows of a learner that it feeds. */
  progressOf(member: MemberId): FedProgress | undefined {
    const head = this.#branchOf(member)?.head
    return head?.id === member ? head : undefined
  }

  take(report: Follow): void {
    this.#branchOf(report.from)?.take(report, this.#state.commitIndex)
  }

  linkDown(member: MemberId): void {
    if (this.progressOf(member)) this.#branchOf(member)?.dropHead()
  }

  /** Sends all that is due, in the name of this leader. */
  send(leader: MemberId): void {
    const { commitIndex, log } = this.#state
    const isBeat = this.#isBeatDue
    this.#isBeatDue = false
    // The heads count their shares in the committed configuration.
    if (this.#splitFrom !== log.configuration && (!this.#splitFrom || log.configurationIndex <= commitIndex)) this.#split(log.configuration)
    if (isBeat) this.#callsLeft = { first: FIRST_CALLS_MAX, further: FURTHER_CALLS_MAX }
    const searching: Branch[] = []
    const branches = this.#branches
    this.#inFlightBytes = branches.reduce((sum, { head }) => sum + (head?.inFlightBytes ?? 0), 0)
    for (const branch of this.#nextAt === 0 ? branches : [...branches.slice(this.#nextAt), ...branches.slice(0, this.#nextAt)]) {
      if (isBeat) branch.beat(Math.min(commitIndex, this.dueIndex))
      if (branch.head) this.#feed(branch, branch.head, leader, isBeat)
      if (isBeat || (!branch.head && branch.calls.count === 0 && this.#callsLeft.first > 0)) searching.push(branch)
    }
    // The branches with the fewest calls come first.
    for (const branch of searching.sort((one, other) => one.calls.count - other.calls.count)) this.#search(branch)
  }

  #branchOf(member: MemberId): Branch | undefined {
    const branch = this.#branches.find(({ members }) => member <= (members.at(-1) ?? ''))
    return branch?.members.includes(member) ? branch : undefined
  }

  /** Makes as few branches as their heads can feed by themselves. If that takes too many, the heads split theirs again. */
  #split(configuration: Configuration): void {
    const { fanOut } = this.#options
    const learners = this.#learnersOfShare(configuration)
    const count = learners.length <= fanOut ? learners.length : Math.min(fanOut, FEEDERS_MAX, Math.ceil(learners.length / (fanOut + 1)))
    const startOf = (at: number): number => Math.floor((at * learners.length) / count)
    const former = new Map(this.#branches.map((branch) => [branch.head?.id ?? branch.members[0], branch]))
    this.#branches = Array.from({ length: count }, (_, at) => {
      const members = learners.slice(startOf(at), startOf(at + 1))
      const known = members.flatMap((member) => former.get(member) ?? [])
      const branch = known.find(({ head }) => head) ?? known[0] ?? new Branch(members, this.#options.isGone)
      branch.members = members
      if (branch.head && branch.hasFeeder) branch.head.isFeedOwed = true
      return branch
    })
    this.#splitFrom = configuration
  }

  #learnersOfShare({ learners }: Configuration): readonly MemberId[] {
    const share = this.#share
    if (share === undefined) return []
    if (share === ALL_LEARNERS) return learners.size > this.#options.fanOut ? [...learners] : []
    return [...learners].filter((member) => isWithin(share, member) && !share.feeders.includes(member))
  }

  #shareOf({ members }: Branch, head: MemberId): Share {
    const range = { first: members[0] ?? head, last: members.at(-1) ?? head }
    const above = typeof this.#share === 'object' ? this.#share.feeders : []
    return { ...range, feeders: [...above.filter((feeder) => isWithin(range, feeder)), head] }
  }

  #search(branch: Branch): void {
    const { id, ready, term } = this.#state
    const turn = branch.calls.count === 0 ? 'first' : 'further'
    this.#callsLeft[turn] -= branch.search(this.#callsLeft[turn])
    for (const to of branch.calls.current) ready.send({ from: id, to, term, kind: 'call' })
  }

  #feed(branch: Branch, head: FedProgress, leader: MemberId, isBeat: boolean): void {
    const { commitIndex, id, log, ready, term } = this.#state
    const isFull = this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX
    const needsEntries = !isFull && head.needsEntries(commitIndex, this.dueIndex)
    if (isFull && head.inFlightBytes === 0) head.holdBack()
    if (!needsEntries && !isBeat && !head.isFeedOwed) return
    const sharedIndex = head.sharedIndex(log, commitIndex)
    const sharedTerm = log.termAt(sharedIndex)
    // A member takes one snapshot at a time, so those of the leader and of a feeder would keep replacing each other.
    if (needsEntries && sharedTerm === undefined && !head.report.isServed) {
      head.snapshotIndex = log.snapshot.index
      ready.send({ from: id, to: head.id, term, kind: 'feed-snapshot', snapshot: log.snapshot })
    }
    const hasNews = needsEntries && sharedTerm !== undefined
    if (!hasNews && !isBeat && !head.isFeedOwed) return
    const entries = hasNews ? log.slice(sharedIndex + 1, commitIndex, this.#options.appendBytes) : undefined
    this.#round += 1
    const isAsking = head.sent(this.#round, entries, branch.hasFeeder)
    if (entries) this.#inFlightBytes += head.inFlightBytes
    if (entries && this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) this.#nextAt = this.#branches.indexOf(branch) + 1
    ready.send({
      from: id,
      to: head.id,
      term,
      kind: 'feed',
      leader,
      round: this.#round,
      isBeat,
      isAsking,
      dueIndex: this.dueIndex,
      share: branch.hasFeeder ? this.#shareOf(branch, head.id) : undefined,
      previousIndex: sharedTerm === undefined ? 0 : sharedIndex,
      previousTerm: sharedTerm ?? 0,
      entries: entries ?? [],
    })
  }
}

const isWithin = ({ first, last }: Pick<Share, 'first' | 'last'>, member: MemberId): boolean => first <= member && member <= last
