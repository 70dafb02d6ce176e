import { Calls, FIRST_CALLS_MAX, FURTHER_CALLS_MAX } from './calls.js'
import { membersOf } from './configuration.js'
import type { ElectionTimer } from './election-timer.js'
import type { MemberState } from './member-state.js'
import type { Message } from './message.js'
import type { CoreOptions } from './options.js'
import { FIRST_CONTACTS_MAX, isLarge, isPaced } from './pace.js'
import { Progress } from './progress.js'
import { committedIndex, countVotes, type Index, type MemberId, votersOf } from './quorum.js'
import type { Read } from './ready-builder.js'
import { countsAsVote } from './voting-status.js'

/** The round of a heartbeat that nobody answers. */
const NO_ROUND = 0
/** How many of the learners that have answered neither a feeder nor the leader are called at a time. */
const REPEATED_CALLS_MAX = 10

interface WaitingRead {
  readonly id: number
  /** Set once a heartbeat round covers this read. When a majority has answered `round`, the read may see the state at `index`. */
  confirmation?: { readonly index: Index; readonly round: number }
}

/** What only a leader does: it replicates its log, finds what is committed, and confirms reads (thesis, § 3.5, 3.6.2 and 6.4). */
export class Leader {
  readonly #state: MemberState
  readonly #timer: ElectionTimer
  readonly #limits: CoreOptions
  /** The members that this leader serves itself. Beyond the fan-out, it leaves learners to feeders. */
  readonly #others = new Map<MemberId, Progress>()
  /** The learners that are to become voters. */
  readonly #promoted = new Set<MemberId>()
  readonly #calls: Calls
  /** The learners that have answered a call since the last beat. */
  readonly #answering: MemberId[] = []
  /** The learners that answer neither a feeder nor this leader. */
  unreached: readonly MemberId[] = []
  #round = 0
  #reads: WaitingRead[] = []
  #answered: Read[] = []
  /** The voter that a leadership transfer goes to. */
  successor: MemberId | undefined
  #isTimeoutNowSent = false
  /** The heartbeat round that will renew the read lease. There is one at a time. */
  #proving: { readonly round: number; readonly beganMs: number } | undefined
  #leaseEndMs = Number.NEGATIVE_INFINITY
  /** Set once a successor was told to campaign. It may do so at any time in this term, so leases are no longer safe. */
  #isLeaseVoid = false

  constructor(state: MemberState, timer: ElectionTimer, limits: CoreOptions) {
    this.#state = state
    this.#timer = timer
    this.#limits = limits
    this.#calls = new Calls(REPEATED_CALLS_MAX, limits.isGone)
    this.updateMembers()
  }

  /** Applies the log's current configuration to the members that this leader replicates to. */
  updateMembers(): void {
    const { id, log } = this.#state
    const { learners, voters } = log.configuration
    const before = new Map(this.#others)
    for (const member of this.#promoted) if (!learners.has(member)) this.#promoted.delete(member)
    // A learner that is served stays so until it says that a feeder reaches it.
    const served = [...new Set([...before.keys(), ...this.#promoted])].filter((member) => learners.has(member))
    const all = this.hasFeeders ? [...votersOf(voters), ...served].sort() : membersOf(log.configuration)
    const members = all.filter((member) => member !== id)
    this.#others.clear()
    // The order is fixed, so that a simulation with the same seed sends the same messages.
    for (const member of members) this.#others.set(member, before.get(member) ?? new Progress(log.lastIndex + 1, this.#limits))
  }

  get hasFeeders(): boolean {
    return this.#state.log.configuration.learners.size > this.#limits.fanOut
  }

  get served(): readonly MemberId[] {
    return [...this.#others.keys()]
  }

  serves(member: MemberId): boolean {
    return this.#others.has(member)
  }

  get called(): readonly MemberId[] {
    return this.#calls.current
  }

  /** Serves these learners from now on, so that it knows when they can vote. */
  promote(members: readonly MemberId[]): void {
    for (const member of members) this.#promoted.add(member)
    this.updateMembers()
  }

  /**
   * Sends heartbeats to the learners that no feeder reaches, and serves those that answer. They are cut off from their feeder, do not trust
   * it, or run software that knows no feeders. Call it once in each beat.
   */
  callSilent(silent: readonly MemberId[]): void {
    const { id, log, ready, term } = this.#state
    this.unreached = silent.filter((member) => log.configuration.learners.has(member) && !this.#others.has(member))
    // The calls double as long as they find learners that need the leader.
    const found = this.#answering.splice(0).filter((member) => this.#others.has(member)).length
    this.#calls.beat(this.unreached, Math.min(FIRST_CALLS_MAX, FURTHER_CALLS_MAX + 2 * found))
    for (const to of this.#calls.current) ready.send({ from: id, to, term, kind: 'heartbeat', round: this.#round, commitIndex: 0 })
  }

  /** Stops serving a learner that a feeder reaches. */
  release(member: MemberId): void {
    this.#calls.forget(member)
    if (this.hasFeeders && this.#state.log.configuration.learners.has(member) && !this.#promoted.has(member)) this.#others.delete(member)
  }

  /** Begins a heartbeat round. Its answers prove that members are reachable and that nobody else leads. */
  beginRound(): void {
    this.#round += 1
    this.#proving ??= { round: this.#round, beganMs: this.#timer.nowMs }
  }

  /** Lets the voters know that this member was late, and not the network. */
  tellOfStall(): void {
    const { id, log, ready, term } = this.#state
    for (const to of this.#others.keys())
      if (!log.configuration.learners.has(to)) ready.send({ from: id, to, term, kind: 'heartbeat', round: NO_ROUND, commitIndex: 0 })
  }

  /** Finds the paced learners whose heartbeat is due. Call it once in each heartbeat interval. */
  paceLearners(): void {
    const { configuration } = this.#state.log
    if (!isLarge(configuration)) return
    let contacts = 0
    for (const [member, { matchIndex, pace }] of this.#others)
      if (configuration.learners.has(member) && (pace.hasBegun || matchIndex > 0 || contacts++ < FIRST_CONTACTS_MAX))
        pace.tick(this.#timer.nowMs, this.#limits)
  }

  /** Notes that a request of the member waits until it has applied `index`. */
  expedite(member: MemberId, index: Index): void {
    const pace = this.#others.get(member)?.pace
    if (pace) pace.awaitedIndex = Math.max(pace.awaitedIndex, index)
  }

  /** For how many election timeouts a member has not been heard. */
  silenceOf(member: MemberId): number {
    const progress = this.#others.get(member)
    return progress?.isActive === false ? progress.missedChecks : 0
  }

  /** @returns whether a majority was heard since the last call. */
  countActive(): boolean {
    const { id, log } = this.#state
    const result = countVotes(log.configuration.voters, (member) => member === id || this.#others.get(member)?.isActive === true)
    for (const progress of this.#others.values()) {
      progress.missedChecks = progress.isActive ? 0 : progress.missedChecks + 1
      progress.isActive = false
    }
    return result === 'won'
  }

  read(id: number): void {
    this.#reads.push({ id })
  }

  /** Sends each member the entries and heartbeats it lacks, within the limits of what may be in flight. */
  send(commitIndex: Index, hasCommittedThisTerm: boolean): void {
    if (hasCommittedThisTerm) this.#startReads(commitIndex)
    const { configuration } = this.#state.log
    for (const [member, progress] of this.#others) {
      if (isPaced(configuration, member)) {
        this.#sendPaced(member, progress, commitIndex)
        continue
      }
      if (progress.sentRound < this.#round) {
        progress.sentRound = this.#round
        this.#sendHeartbeat(member, progress, this.#round, commitIndex)
      }
      while (this.#append(member, progress, commitIndex)) continue
      // Without new entries, a heartbeat carries the commit index.
      if (progress.sentCommitIndex < Math.min(commitIndex, progress.matchIndex))
        this.#sendHeartbeat(member, progress, NO_ROUND, commitIndex)
    }
    this.#finishTransfer()
  }

  /** Members without a vote yet. Learners that it serves count among them until they have acknowledged something. */
  get newcomers(): readonly MemberId[] {
    const { bootstrapId, log } = this.#state
    const { learners } = log.configuration
    const newcomers: MemberId[] = []
    // This runs in each turn, so it copies nothing.
    this.#others.forEach(({ matchIndex, admissionNumber }, member) => {
      if (!countsAsVote(admissionNumber, bootstrapId) || (matchIndex === 0 && learners.has(member))) newcomers.push(member)
    })
    return newcomers
  }

  /** Whether the member was heard in this term and its votes count. Undefined if it is no member. */
  canVote(member: MemberId): boolean | undefined {
    const progress = this.#others.get(member)
    return progress && progress.matchIndex > 0 && countsAsVote(progress.admissionNumber, this.#state.bootstrapId)
  }

  /** The last index up to which the member is known to have this log on disk. */
  matchIndexOf(member: MemberId): Index {
    return this.#others.get(member)?.matchIndex ?? 0
  }

  /**
   * Notes that the next log entry admits the member.
   *
   * @returns its admission number. Undefined if it needs none, or the log already has an entry that admits it.
   */
  admit(member: MemberId): number | undefined {
    const { log } = this.#state
    const progress = this.#others.get(member)
    if (progress?.admissionNumber === undefined || progress.admissionIndex > log.snapshot.index) return undefined
    progress.admissionIndex = log.lastIndex + 1
    return progress.admissionNumber
  }

  /** A changed admission number means that the member was admitted, or lost its disk. Its progress is then tracked anew. */
  #progressOf(message: Message): Progress | undefined {
    const { from } = message
    const known = this.#others.get(from)
    if (!known || message.kind !== 'append-reply' || message.admissionNumber === known.admissionNumber) return known
    const progress = new Progress(message.index + 1, this.#limits, message.admissionNumber)
    progress.pace = known.pace
    // The first entry of the log admits all members that began the group.
    if (countsAsVote(message.admissionNumber, this.#state.bootstrapId)) progress.admissionIndex = 1
    this.#others.set(from, progress)
    return progress
  }

  /** Handles a follower's answer. Answers of removed members are ignored. */
  take(message: Message): void {
    const { log } = this.#state
    if (this.#calls.has(message.from) && !this.#others.has(message.from) && log.configuration.learners.has(message.from)) {
      this.#others.set(message.from, new Progress(log.lastIndex + 1, this.#limits))
      this.#answering.push(message.from)
    }
    const progress = this.#progressOf(message)
    if (!progress) return
    progress.isActive = true
    switch (message.kind) {
      case 'append-reply':
        progress.acknowledged(message.index)
        return
      case 'append-rejected': {
        const next = this.#state.log.findConflictByTerm(message.hintIndex, message.hintTerm) + 1
        progress.rejected(message.previousIndex, next)
        return
      }
      case 'heartbeat-reply':
        progress.answeredRound = Math.max(progress.answeredRound, message.round)
        // A recovering member needs another append: its acknowledgement tells when it is admitted.
        if (progress.matchIndex < this.#state.log.lastIndex || progress.admissionNumber !== undefined) progress.isAppendDue = true
        return
      default:
    }
  }

  /** Reports that a snapshot did not reach the member. Its append reply tells when one did. */
  snapshotFailed(member: MemberId): void {
    const progress = this.#others.get(member)
    if (progress?.state === 'snapshot') progress.probe()
  }

  /** The highest index that a majority has on disk. `stableIndex` is this leader's own. */
  majorityMatchIndex(stableIndex: Index): Index {
    const { bootstrapId, id, log } = this.#state
    return committedIndex(log.configuration.voters, (member) => {
      if (member === id) return stableIndex
      const progress = this.#others.get(member)
      return progress && countsAsVote(progress.admissionNumber, bootstrapId) ? progress.matchIndex : 0
    })
  }

  /** Returns the reads that were confirmed since the last call. */
  takeReads(): readonly Read[] {
    const { id: self, log } = this.#state
    const heard = committedIndex(log.configuration.voters, (member) =>
      member === self ? this.#round : this.#others.get(member)?.answeredRound,
    )
    if (this.#proving && this.#proving.round <= heard) {
      // The lease counts from when the round was sent, not from its answers.
      this.#leaseEndMs = this.#proving.beganMs + this.#timer.leaseMs
      this.#proving = undefined
    }
    const isProven = ({ confirmation }: WaitingRead): boolean => confirmation !== undefined && confirmation.round <= heard
    this.#answered.push(...this.#reads.filter(isProven).map(({ id, confirmation }) => ({ id, index: confirmation?.index })))
    this.#reads = this.#reads.filter((read) => !isProven(read))
    return this.#answered.splice(0)
  }

  /** Ends all waiting reads when this member stops leading. */
  dropReads(): readonly Read[] {
    return [...this.#answered, ...this.#reads.map(({ id }) => ({ id, index: undefined }))]
  }

  /** One heartbeat round confirms all reads that came since the last one. Within a lease none is needed. */
  #startReads(commitIndex: Index): void {
    const fresh = this.#reads.filter(({ confirmation }) => confirmation === undefined)
    if (fresh.length === 0) return
    const isLeased = !this.#isLeaseVoid && this.#timer.nowMs < this.#leaseEndMs
    if (!isLeased) this.beginRound()
    for (const read of fresh) read.confirmation = { index: commitIndex, round: isLeased ? 0 : this.#round }
  }

  #sendPaced(member: MemberId, progress: Progress, commitIndex: Index): void {
    const { matchIndex, nextIndex, pace } = progress
    const { due } = pace
    const isAwaiting = pace.awaitedIndex > 0
    pace.due = 'nothing'
    if (due === 'batch' || isAwaiting || (progress.isAppendDue && pace.hasBegun))
      while (this.#append(member, progress, commitIndex)) continue
    // An answer to a heartbeat has lost appends repeated. A learner that has acknowledged all need not give one.
    const isInDoubt =
      progress.state !== 'replicate' || progress.admissionNumber !== undefined || (due === 'batch' && matchIndex < nextIndex - 1)
    const hasEntries = progress.nextIndex > nextIndex
    if (due !== 'nothing' && isInDoubt) this.#sendHeartbeat(member, progress, this.#round, commitIndex)
    else if ((due !== 'nothing' && !hasEntries) || (isAwaiting && progress.sentCommitIndex < Math.min(commitIndex, matchIndex)))
      this.#sendHeartbeat(member, progress, NO_ROUND, commitIndex)
    if (progress.sentCommitIndex >= pace.awaitedIndex) pace.awaitedIndex = 0
  }

  #sendHeartbeat(member: MemberId, progress: Progress, round: number, commitIndex: Index): void {
    const { id, ready, term } = this.#state
    progress.sentCommitIndex = Math.min(commitIndex, progress.matchIndex)
    ready.send({ from: id, to: member, term, kind: 'heartbeat', round, commitIndex: progress.sentCommitIndex })
  }

  /** @returns whether there may be more to send. */
  #append(member: MemberId, progress: Progress, commitIndex: Index): boolean {
    const { id, log, ready, term } = this.#state
    const hasNews = progress.nextIndex <= log.lastIndex
    if (progress.state === 'snapshot' || !(progress.isAppendDue || (hasNews && progress.canSend))) return false
    const previousIndex = progress.nextIndex - 1
    const previousTerm = log.termAt(previousIndex)
    if (previousTerm === undefined) {
      progress.startSnapshot(log.snapshot.index)
      ready.send({ from: id, to: member, term, kind: 'snapshot', snapshot: log.snapshot })
      return false
    }
    const entries = progress.canSend ? log.slice(progress.nextIndex, log.lastIndex, this.#limits.appendBytes) : []
    ready.send({ from: id, to: member, term, kind: 'append', previousIndex, previousTerm, entries, commitIndex })
    progress.sent(previousIndex + entries.length, commitIndex)
    return progress.state === 'replicate'
  }

  /** Tells the successor to campaign, once it has the whole log and can vote (§ 3.10). */
  #finishTransfer(): void {
    const { bootstrapId, id, log, ready, term } = this.#state
    if (this.successor === undefined || this.#isTimeoutNowSent) return
    const progress = this.#others.get(this.successor)
    if (progress?.matchIndex !== log.lastIndex || !countsAsVote(progress.admissionNumber, bootstrapId)) return
    this.#isTimeoutNowSent = true
    this.#isLeaseVoid = true
    ready.send({ from: id, to: this.successor, term, kind: 'timeout-now' })
  }

  /** Starts a leadership transfer, or cancels it with `undefined`. */
  transferTo(member: MemberId | undefined): void {
    this.successor = member
    this.#isTimeoutNowSent = false
  }
}
