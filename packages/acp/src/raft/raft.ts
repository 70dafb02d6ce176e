import { type ConfigurationChange, enterJoint, leaveJoint, simpleChange } from './changes.js'
import { type Configuration, type ConfigurationState, configurationFrom, isJoint, NO_MEMBERS, stateOf } from './configuration.js'
import { ElectionTimer } from './election-timer.js'
import { Elections } from './elections.js'
import type { Entry, Payload, PbftConfiguration, SnapshotMark, Term } from './entry.js'
import type { EntryLog } from './entry-log.js'
import { FedLearner } from './fed-learner.js'
import { Feeder } from './feeder.js'
import { answerHeartbeat, receiveEntries, receiveSnapshot } from './follower-log.js'
import { Leader } from './leader.js'
import { MemberState, type Recovered, type Role } from './member-state.js'
import { type FromFeeder, isFromFeeder, isFromLeader, type Message, tellsOfStall } from './message.js'
import { CORE_DEFAULTS, type CoreOptions } from './options.js'
import { countVotes, type Index, isVoter, type MemberId } from './quorum.js'
import type { Ready, ReadyBuilder, Write } from './ready-builder.js'
import { RootFeeder } from './root-feeder.js'

/** Why a proposal was refused. Nothing was added to the log. */
export type Refusal = 'not-leader' | 'handing-over' | 'change-under-way' | 'no-majority' | 'sealed'
export type Proposed = { readonly index: Index; readonly term: Term } | { readonly refused: Refusal }

/**
 * One member of a Raft group (Ongaro and Ousterhout, 2014; Ongaro's thesis, 2014), as a pure state machine without clock and I/O. Its
 * inputs are messages, the time, finished writes and a seed. {@link Raft.ready} returns what to write, send and apply.
 *
 * It has pre-votes (thesis, § 9.6), leaders that step down without a majority (§ 6.2), joint configurations and learners (§ 4), leadership
 * transfer (§ 3.10), reads that need no log entry (§ 6.4), optional read leases (§ 6.4.1), and a leader that sends entries while it still
 * writes them to its own disk (§ 10.2.1). In a group with more learners than the fan-out, learners feed learners: see {@link Feeder}.
 */
export class Raft {
  readonly id: MemberId
  readonly #options: CoreOptions
  readonly #state: MemberState
  readonly #log: EntryLog
  readonly #ready: ReadyBuilder
  readonly #timer: ElectionTimer
  readonly #elections: Elections
  /** What this member feeds as a learner, and how it is fed. */
  readonly #feeder: Feeder
  readonly #fed: FedLearner
  /** Both are set only while this member leads. */
  #leader: Leader | undefined
  #root: RootFeeder | undefined
  /** When this leader has last checked that a majority still answers, and when it begins the next heartbeat round. */
  #majorityCheckMs = 0
  #heartbeatMs = 0
  /** The time by which the successor must have taken over. After it, the leadership transfer is cancelled. */
  #transferDeadlineMs = 0

  /** @param seed - Spreads the election timeouts. Each member needs its own. */
  constructor(id: MemberId, recovered: Recovered, seed: number, options: Partial<CoreOptions> = {}) {
    this.id = id
    this.#options = { ...CORE_DEFAULTS, ...options }
    this.#state = new MemberState(id, recovered)
    this.#log = this.#state.log
    this.#ready = this.#state.ready
    this.#timer = new ElectionTimer(seed, this.#options)
    this.#feeder = new Feeder(this.#state, this.#options)
    this.#fed = new FedLearner(this.#state, this.#timer, this.#options, this.#feeder)
    this.#elections = new Elections(this.#state, this.#timer, {
      won: () => this.#becomeLeader(),
      lost: () => this.resign(),
    })
  }

  get term(): Term {
    return this.#state.term
  }

  get role(): Role {
    return this.#state.role
  }

  get leaderId(): MemberId | undefined {
    return this.#state.leaderId
  }

  /** The member that feeds this one, which may be the leader. Undefined if the leader serves it, or there is none. */
  get feederId(): MemberId | undefined {
    return this.#leader || this.leaderId === undefined ? undefined : this.#fed.feederId
  }

  /** The member that takes this one's commands and reads. */
  get sourceId(): MemberId | undefined {
    return this.feederId ?? this.leaderId
  }

  /** Whether this member leads, and has more learners than it serves itself. */
  get hasFeeders(): boolean {
    return this.#leader?.hasFeeders === true
  }

  /** The members that this one serves as their leader, and not through feeders. */
  get served(): readonly MemberId[] {
    return this.#leader?.served ?? []
  }

  /** The learners that answer neither a feeder nor their leader, if this member is that. */
  get unreached(): readonly MemberId[] {
    return this.#leader?.unreached ?? []
  }

  /** Whether a message only tries to reach a learner, which may be dead. */
  isCall({ kind, to }: Message): boolean {
    return kind === 'call' || (kind === 'heartbeat' && this.#leader?.serves(to) === false)
  }

  /** The learners that this member is trying to reach. */
  get called(): readonly MemberId[] {
    return [...(this.#leader?.called ?? []), ...(this.#activeFeeder?.called ?? [])]
  }

  get #activeFeeder(): Feeder | undefined {
    return this.#root ?? (this.#fed.isFed ? this.#feeder : undefined)
  }

  get commitIndex(): Index {
    return this.#state.commitIndex
  }

  get lastIndex(): Index {
    return this.#log.lastIndex
  }

  get configuration(): Configuration {
    return this.#log.configuration
  }

  get configurationIndex(): Index {
    return this.#log.configurationIndex
  }

  /** Members without a vote yet, because they are new or lost stored data. Only the leader knows of others than itself. */
  get newcomers(): readonly MemberId[] {
    return this.#leader?.newcomers ?? (this.#state.recoveryNumber === undefined ? [] : [this.id])
  }

  /** For how many election timeouts a member has not answered. Only a leader counts them. */
  silenceOf(member: MemberId): number {
    return this.#leader?.silenceOf(member) ?? 0
  }

  /** Whether the log contains the entry that ends the epoch, committed or not. */
  get isSealed(): boolean {
    return this.#log.sealIndex !== undefined
  }

  /** Whether this member is new or may have lost data, and was not admitted since. */
  get isNewcomer(): boolean {
    return this.#state.isNewcomer
  }

  /** Whether this member has found that its disk is an old copy, and has not caught up since. */
  get hasGoneBack(): boolean {
    return this.#state.hasGoneBack
  }

  /** Whether an entry of the current term is committed. Then all entries before it are, too. */
  get hasCommittedThisTerm(): boolean {
    return this.#log.termAt(this.#state.commitIndex) === this.#state.term
  }

  /** How long it needs no tick, unless it gets another input. */
  get restMs(): number {
    return this.role === 'follower' && this.leaderId !== undefined ? this.#timer.restMs : 0
  }

  get isTransferring(): boolean {
    return this.#leader?.successor !== undefined
  }

  /** Appends commands to the log. They are lost if an entry of another term than the returned one is committed at the returned index. */
  propose(...commands: readonly Uint8Array[]): Proposed {
    if (!this.#leader) return { refused: 'not-leader' }
    if (this.#leader.successor !== undefined) return { refused: 'handing-over' }
    if (this.#log.sealIndex !== undefined) return { refused: 'sealed' }
    const first = { index: this.#log.lastIndex + 1, term: this.#state.term }
    for (const command of commands) this.#append({ kind: 'command', command })
    return first
  }

  /**
   * Changes the members. A change of more than one voter goes through a joint configuration, which the leader leaves on its own.
   *
   * @throws `ERR_ACP_LAST_VOTER`
   */
  reconfigure(changes: readonly ConfigurationChange[]): Proposed {
    const refused = this.#refusal
    if (refused) return { refused }
    const { configuration } = this.#log
    const joint = enterJoint(configuration, changes, true)
    const different = [...joint.voters.incoming].filter((member) => !joint.voters.outgoing.has(member)).length
    const gone = [...joint.voters.outgoing].filter((member) => !joint.voters.incoming.has(member)).length
    const next = different + gone > 1 ? joint : simpleChange(configuration, changes)
    // Without a majority of members that can vote, the change could never be committed, and no recovering member admitted.
    return this.#hasMajority(next, true) ? this.#appendConfiguration(next) : { refused: 'no-majority' }
  }

  /**
   * Ends the epoch. Entries behind this one have no effect, and commands are refused from now on. The next epoch begins with the state at
   * this entry and the voters of `next`. They must be members now, and a majority of them must be able to vote.
   */
  seal(next: ConfigurationState, reason: string, pbft?: PbftConfiguration): Proposed {
    const refused = this.#refusal
    if (refused) return { refused }
    const configuration = configurationFrom(next)
    if (configuration.voters.incoming.size === 0) throw new RangeError('an epoch has at least one voter')
    if (!this.#hasMajority(configuration, false)) return { refused: 'no-majority' }
    return this.#append({ kind: 'seal', next: stateOf(configuration), reason, ...(pbft && { pbft }) })
  }

  /**
   * Leads without an election, as the only voter, and ends the epoch after `command`. The whole log is then committed. This breaks the
   * rules of Raft, and is safe only if no other voter goes on: what they have committed without this member is lost. All of it is one
   * write, so a member that restarts has either none of it or completes it.
   *
   * @param term - Must be higher than any that the others may have reached.
   */
  sealAlone(term: Term, learners: readonly MemberId[], command: Uint8Array, reason: string): void {
    const next = { ...stateOf(NO_MEMBERS), incoming: [this.id], learners }
    const configuration = configurationFrom(next)
    this.#becomeFollower(term, undefined)
    this.#state.vote = this.id
    this.#becomeLeader()
    this.#appendConfiguration(configuration)
    this.#append({ kind: 'command', command })
    this.#append({ kind: 'seal', next: stateOf(configuration), reason })
  }

  /**
   * Why the members cannot be changed now. Changes go one at a time, and none begins before an entry of this term is committed. Otherwise
   * two leaders could each count a majority without the voters that the other one added.
   */
  get #refusal(): Refusal | undefined {
    if (!this.#leader) return 'not-leader'
    if (this.#leader.successor !== undefined) return 'handing-over'
    const { configuration, configurationIndex, sealIndex } = this.#log
    if (sealIndex !== undefined) return 'sealed'
    return configurationIndex > this.#state.commitIndex || isJoint(configuration) || !this.hasCommittedThisTerm
      ? 'change-under-way'
      : undefined
  }

  /** @param ofStrangers - Whether nodes that are not members yet count as able to vote. */
  #hasMajority({ voters }: Configuration, ofStrangers: boolean): boolean {
    return countVotes(voters, (member) => member === this.id || (this.#leader?.canVote(member) ?? ofStrangers)) === 'won'
  }

  /**
   * Hands leadership to a voter as soon as that one has the whole log. The transfer is cancelled after an election timeout.
   *
   * @returns false if this member does not lead, or `to` is no other voter.
   */
  transferLeadership(to: MemberId): boolean {
    if (!this.#leader || to === this.id || !isVoter(this.#log.configuration.voters, to)) return false
    this.#leader.transferTo(to)
    this.#transferDeadlineMs = this.#timer.nowMs + this.#options.electionTimeoutMs
    return true
  }

  /** Becomes a follower that knows no leader. */
  resign(): void {
    this.#becomeFollower(this.#state.term, undefined)
  }

  /**
   * Starts a linearizable read. {@link Ready.reads} later gives the index that must be applied before the read is answered.
   *
   * @returns false if this member cannot serve reads now.
   */
  read(id: number): boolean {
    // Once the epoch has ended, the latest state may belong to the next one.
    if (!this.#leader || this.#log.sealIndex !== undefined) return false
    this.#leader.read(id)
    return true
  }

  /** The mark to store with a snapshot of the application's state at `index`. Undefined if the log cannot be cut there. */
  markAt(index: Index): SnapshotMark | undefined {
    return index <= this.#ready.appliedIndex ? this.#log.markAt(index) : undefined
  }

  /** Drops all entries up to `mark`, whose snapshot is safely stored. Members that lack them get the snapshot instead. */
  compact(mark: SnapshotMark): void {
    this.#log.compact(mark)
  }

  /** Passes the entries up to `index` on to the learners that this member feeds, without waiting for the next batch. */
  flush(index: Index): void {
    const feeder = this.#activeFeeder
    if (feeder) feeder.dueIndex = Math.max(feeder.dueIndex, index)
  }

  /** Whether a learner that this member feeds, and that keeps up, has yet to get the entry at `index`. */
  owes(index: Index): boolean {
    return this.#activeFeeder?.heads.some(({ isLagging, report }) => !isLagging && report.commitIndex < index) === true
  }

  /** The term of the entry at `index`. Undefined if the log does not have it, or has it no more. */
  termAt(index: Index): Term | undefined {
    return this.#log.termAt(index)
  }

  /** The last index up to which another member has this leader's log on disk. It is 0 if that is not known. */
  matchIndexOf(member: MemberId): Index {
    return this.#leader?.matchIndexOf(member) ?? 0
  }

  /** Reports that a request of another member waits until that has applied `index`, so that a paced learner gets it at once. */
  expedite(member: MemberId, index: Index): void {
    this.#leader?.expedite(member, index)
    const progress = this.#activeFeeder?.progressOf(member)
    if (progress) progress.awaitedIndex = Math.max(progress.awaitedIndex, index)
  }

  /** Whether this member feeds that learner, and so passes its requests on. */
  feeds(member: MemberId): boolean {
    return this.#activeFeeder?.progressOf(member) !== undefined
  }

  /** Reports that a command of a learner was passed on. Only the leader knows its index, so the learner gets the next entries at once. */
  hurry(member: MemberId): void {
    this.#activeFeeder?.progressOf(member)?.hurry()
  }

  /** Reports that these learners are to become voters. */
  promote(members: readonly MemberId[]): void {
    this.#leader?.promote(members)
  }

  /** Reports that the state which belongs to a `snapshot` message did not reach the member. */
  snapshotFailed(member: MemberId): void {
    this.#leader?.snapshotFailed(member)
    const progress = (this.#root ?? this.#feeder).progressOf(member)
    if (progress) progress.snapshotIndex = 0
  }

  /**
   * Reports that the link to a member broke, as it does when its process ends. If that was the leader, this member campaigns early. If the
   * leader still runs, the members that hear it refuse their votes (thesis, § 9.6).
   */
  linkDown(member: MemberId): void {
    if (!this.#leader && member === this.sourceId) this.#timer.leaderLinkDown()
    this.#activeFeeder?.linkDown(member)
  }

  /** Reports that the epoch has just begun. All members then campaign at once, so a split vote is likely, and is soon repeated. */
  epochBegan(): void {
    this.#timer.hurry()
  }

  /** Tells the time. With leases, call it also right before each `step` and `ready`. @returns whether `ready` may have something new. */
  tick(timeMs: number): boolean {
    const hasStalled = this.#timer.tick(timeMs)
    const { nowMs } = this.#timer
    if (!this.#leader) {
      if (!this.#timer.isDue) return false
      this.#elections.campaign(true, false)
      return true
    }
    if (hasStalled) this.#leader.tellOfStall()
    if (nowMs >= this.#majorityCheckMs + this.#timer.timeoutMs) {
      this.#majorityCheckMs = nowMs
      // A leader that no majority answers steps down. Otherwise clients would wait here while another leader decides.
      if (!this.#leader.countActive()) {
        this.resign()
        return true
      }
    }
    const isOver = nowMs >= this.#transferDeadlineMs && this.#leader.successor !== undefined
    if (isOver) this.#leader.transferTo(undefined)
    if (nowMs < this.#heartbeatMs) return isOver
    this.#heartbeatMs = nowMs + this.#options.heartbeatMs
    this.#leader.beginRound()
    this.#leader.paceLearners()
    this.#beat()
    return true
  }

  step(message: Message): void {
    const { from, kind, term } = message
    if (kind === 'vote' && !message.isTransfer && this.#timer.isHeldByLease) return
    if (tellsOfStall(message)) this.#timer.leaderStalled(term < this.#state.term)
    if (term > this.#state.term) {
      // A member that hears a leader refuses to vote. Otherwise a removed or isolated member could depose leaders again and again.
      if (kind === 'vote' && !message.isTransfer && this.#hearsLeader) return
      const isQuestion = (kind === 'vote' && message.isPreVote) || (kind === 'vote-reply' && message.isPreVote && message.isGranted)
      if (!isQuestion) this.#becomeFollower(term, isFromLeader(kind) ? from : undefined)
    } else if (term < this.#state.term) {
      // The answer tells an outdated leader or candidate the current term.
      const reply = { from: this.id, to: from, term: this.#state.term }
      if (isFromLeader(kind) || isFromFeeder(message)) this.#ready.send({ ...reply, kind: 'heartbeat-reply', round: 0 })
      else if (kind === 'vote') this.#ready.send({ ...reply, kind: 'vote-reply', isPreVote: message.isPreVote, isGranted: false })
      return
    }
    if (isFromFeeder(message)) return this.#takeFromFeeder(message)
    if (isFromLeader(kind)) {
      this.#noteLeader(from)
      this.#fed.heardLeader(message)
    }
    switch (message.kind) {
      case 'follow':
        if (message.isFed) this.#leader?.release(from)
        return this.#activeFeeder?.take(message)
      case 'vote':
        return this.#elections.answerVote(message)
      case 'vote-reply':
        return this.#elections.countVote(message)
      case 'append':
        return this.#ready.send(receiveEntries(this.#state, message))
      case 'heartbeat':
        return answerHeartbeat(this.#state, message)
      case 'snapshot':
        return this.#ready.send(receiveSnapshot(this.#state, from, message.snapshot))
      case 'timeout-now':
        // This member may have lost its disk since the leader asked it to take over.
        if (!this.#state.isBootstrapping) this.#elections.campaign(false, true)
        return
      default:
        this.#leader?.take(message)
        this.#admit(from)
        this.#advanceCommit()
    }
  }

  /** Returns all that is to be done now. Writes must be made in order. Report each finished one by {@link Raft.persisted}. */
  ready(): Ready {
    this.#leader?.send(this.#state.commitIndex, this.hasCommittedThisTerm)
    const reads = this.#leader?.takeReads() ?? []
    const committed = this.#ready.commit(this.#state.commitIndex)
    if (this.#state.recoveryNumber !== undefined) this.#finishRecovery(committed)
    if (this.leaderId !== undefined) this.#activeFeeder?.send(this.leaderId)
    this.#fed.answer()
    return this.#ready.take(this.#state.hardState, reads, committed)
  }

  persisted(write: Write): void {
    this.#ready.persisted(write, this.#state.term)
    if (write.term !== this.#state.term) return
    // A candidate counts its own vote only once that is on disk.
    if (this.#state.role === 'candidate' && write.vote === this.id) this.#elections.recordVote(this.id, true, this.#state.admissionNumber)
    this.#advanceCommit()
  }

  /** A feeder that lags may take this member for a learner, or for the leader that it no longer is. */
  #takeFromFeeder(message: FromFeeder): void {
    if (this.#leader || (message.kind === 'feed' && message.leader === this.id)) return
    if (message.kind === 'feed') this.#noteLeader(message.leader)
    this.#fed.receive(message)
  }

  /** Gives the feeders their beat if it is due, and acts on what they have reported. */
  #beat(): void {
    if (!this.#root?.tick()) return
    this.#leader?.callSilent(this.#root.silent)
    if (this.#log.sealIndex !== undefined) return
    for (const admissionNumber of this.#root.takeAdmissions()) this.#append({ kind: 'admission', admissionNumber })
  }

  #admit(member: MemberId): void {
    // A member that lost its disk after the epoch ended may have voted in the next epoch already. It must recover there, not here.
    const admissionNumber = this.#log.sealIndex === undefined ? this.#leader?.admit(member) : undefined
    if (admissionNumber !== undefined) this.#append({ kind: 'admission', admissionNumber })
  }

  #finishRecovery(committed: readonly Entry[]): void {
    const { admissionNumber } = this.#state
    if (committed.some(({ payload }) => payload.kind === 'admission' && payload.admissionNumber === admissionNumber))
      this.#state.finishRecovery()
  }

  /** Whether this member follows a leader or leads itself. Then it helps nobody to be elected. */
  get #hearsLeader(): boolean {
    return this.#leader !== undefined || (this.leaderId !== undefined && this.#timer.hearsLeader)
  }

  #becomeLeader(): void {
    this.#state.role = 'leader'
    this.#state.leaderId = this.id
    this.#leader = new Leader(this.#state, this.#timer, this.#options)
    this.#root = new RootFeeder(this.#state, this.#timer, this.#options)
    this.#majorityCheckMs = this.#timer.nowMs
    this.#heartbeatMs = this.#timer.nowMs + this.#options.heartbeatMs
    this.#leader.beginRound()
    // Entries of earlier terms are committed only together with an entry of this term (thesis, § 3.6.2).
    const { admissionNumber } = this.#state
    this.#append(admissionNumber === undefined ? { kind: 'empty' } : { kind: 'admission', admissionNumber })
  }

  #becomeFollower(term: Term, leaderId: MemberId | undefined): void {
    if (this.#leader) this.#ready.answer(this.#leader.dropReads())
    this.#leader = undefined
    this.#root = undefined
    this.#fed.feederId = undefined
    this.#state.role = 'follower'
    this.#state.leaderId = leaderId
    if (term > this.#state.term) this.#state.vote = undefined
    this.#state.term = term
    this.#timer.reset()
  }

  #noteLeader(from: MemberId): void {
    if (this.#state.role !== 'follower') this.#becomeFollower(this.#state.term, from)
    this.#state.leaderId = from
    this.#timer.heardLeader()
  }

  #append(payload: Payload): Proposed {
    const entry = { index: this.#log.lastIndex + 1, term: this.#state.term, payload }
    this.#log.append(entry)
    return { index: entry.index, term: entry.term }
  }

  #appendConfiguration(configuration: Configuration): Proposed {
    const proposed = this.#append({ kind: 'configuration', configuration: stateOf(configuration) })
    this.#leader?.updateMembers()
    return proposed
  }

  /** Commits what a majority has on disk, if its last entry is of the current term. */
  #advanceCommit(): void {
    if (!this.#leader) return
    const index = this.#leader.majorityMatchIndex(this.#ready.stableIndex)
    if (index <= this.#state.commitIndex || this.#log.termAt(index) !== this.#state.term) return
    this.#state.commit(index)
    const { configuration, configurationIndex } = this.#log
    if (configurationIndex > index) return
    if (isJoint(configuration) && configuration.leavesItself) this.#appendConfiguration(leaveJoint(configuration))
    // This leader was removed by the change that it has just committed, so it steps down (thesis, § 4.2.2).
    else if (!isVoter(configuration.voters, this.id)) this.resign()
  }
}
