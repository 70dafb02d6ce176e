import type { MemberId } from '../raft/quorum.js'
import { primaryOf } from './data/configuration.js'
import type { Batch, Digest, Statement } from './data/message.js'
import { FastPath } from './fast-path.js'
import { CHECKPOINT_BATCHES, OPEN_BATCHES, WINDOW_BATCHES } from './options.js'
import type { Peers } from './peers.js'
import type { Replica } from './replica.js'
import type { RequestPool } from './request-pool.js'
import { countVote, type Slot, type Slots, type Vote } from './slots.js'

/** While a batch is open, the primary gathers requests for this long, so that they share the signatures of the next one. */
const GATHER_MS = 5
/** How far the time of a new batch may be ahead of a member's clock, and how far behind. A primary could otherwise end or keep leases. */
const TIME_AHEAD_MS = 2000
const TIME_BEHIND_MS = 10_000

/**
 * The three phases in which the members of one view agree on the batch of each sequence number (Castro and Liskov, § 4.2), and the fast
 * path on which the votes of all members take the place of the last two.
 */
export class Agreement {
  readonly #replica: Replica
  readonly #slots: Slots
  readonly #pool: RequestPool
  readonly #peers: Peers
  readonly #fastPath: FastPath
  /** What the view change has put into this view, as far as this member has not voted for it yet. */
  #plan = new Map<number, Digest>()
  /** The last sequence number that the view change has settled. The primary chooses only behind it. */
  #settled = 0
  #proposedMs = Number.NEGATIVE_INFINITY
  /** The highest sequence number that this member has voted on in this view. */
  highest = 0

  constructor(replica: Replica, slots: Slots, pool: RequestPool, peers: Peers) {
    this.#replica = replica
    this.#slots = slots
    this.#pool = pool
    this.#peers = peers
    this.#fastPath = new FastPath(replica, peers)
  }

  /** How many batches wait for their execution. Those behind a gap do not count, or a primary could seem busy at no cost. */
  get open(): number {
    const { executed, view } = this.#replica
    const isProposed = (slot: Slot | undefined): boolean => slot?.decided !== undefined || slot?.accepted?.view === view
    let last = Math.max(executed, this.#settled)
    while (last < this.highest && isProposed(this.#slots.find(last + 1))) last += 1
    return last - executed
  }

  /** How long ago this member voted for the next batch, if that is still not decided. */
  get undecidedMs(): number {
    const { executed, nowMs, view } = this.#replica
    const slot = this.#slots.find(executed + 1)
    return slot?.accepted?.view === view && slot.decided === undefined ? nowMs - slot.acceptedMs : 0
  }

  /** Begins a view, or continues in it after a restart. */
  begin(settled: number, plan: ReadonlyMap<number, Digest>): void {
    const voted = this.#slots.behind(0).filter(({ accepted }) => accepted?.view === this.#replica.view)
    this.#settled = settled
    this.#plan = new Map(plan)
    this.highest = Math.max(settled, voted.at(-1)?.sequence ?? 0)
    for (const slot of voted) if (slot.accepted) this.#vote(slot, slot.accepted)
    this.followPlan()
  }

  /** Votes for what the view change has settled, as far as the window allows. The batch itself is needed only for its execution. */
  followPlan(): void {
    for (const [sequence, digest] of this.#mayVote ? this.#plan : []) {
      if (!this.#slots.isInWindow(sequence)) continue
      this.#plan.delete(sequence)
      const slot = this.#slots.at(sequence)
      if (slot.accepted?.view === this.#replica.view) continue
      this.#accept(slot, digest, false)
      this.#prepare(slot, digest)
    }
  }

  /** Proposes batches, if this member is the primary. It leaves a checkpoint's room for members whose window lags behind its own. */
  propose(): void {
    const { executed, id, nowMs, options, others, outbox, primary, signatures, stable, view } = this.#replica
    if (primary !== id || !this.#mayVote) return
    const last = Math.min(executed + OPEN_BATCHES, stable.sequence + WINDOW_BATCHES - CHECKPOINT_BATCHES)
    for (let sequence = Math.max(this.highest, executed, stable.sequence) + 1; sequence <= last; sequence += 1) {
      if (sequence > executed + 1 && nowMs - this.#proposedMs < GATHER_MS) return
      const batch = { timeMs: Math.floor(this.#peers.timeMs), requests: this.#pool.take(options.batchBytes) }
      if (batch.requests.length === 0) return
      this.#proposedMs = nowMs
      const digest = signatures.ofBatch(batch)
      const slot = this.#slots.at(sequence)
      this.#slots.record({ kind: 'batch', sequence, digest, batch })
      const isFast = this.#fastPath.suits(sequence)
      this.#accept(slot, digest, isFast)
      outbox.sendWhenStored(others, { kind: 'pre-prepare', statement: this.#vote(slot, { view, digest }), batch, isFast })
    }
  }

  wantsProposal({ digest, sequence, view }: Statement): boolean {
    if (view !== this.#replica.view || sequence <= this.#settled || !this.#mayVote || !this.#slots.isInWindow(sequence)) return false
    const slot = this.#slots.find(sequence)
    return slot?.accepted?.view !== view || this.wantsPrepare({ digest, sequence, view, signer: this.#replica.primary })
  }

  takeProposal(statement: Statement, batch: Batch, isFast: boolean): void {
    if (!this.wantsProposal(statement)) return
    const { digest, sequence, view } = statement
    const slot = this.#slots.at(sequence)
    this.takePrepare(statement)
    const aheadMs = batch.timeMs - this.#peers.timeMs
    if (slot.accepted?.view === view || aheadMs > TIME_AHEAD_MS || aheadMs < -TIME_BEHIND_MS) return
    if (!batch.requests.every((request) => this.#replica.options.admits(request))) return
    this.#slots.record({ kind: 'batch', sequence, digest, batch })
    this.#pool.proposed(batch)
    // Besides the proposal, a prepare may have come from a member that has left the fast path.
    this.#accept(slot, digest, isFast && slot.prepares.size <= 1)
    if (!slot.isFast) this.#prepare(slot, digest)
  }

  /** A vote that changes nothing is not worth the check of its signature. */
  wantsPrepare({ digest, sequence, signer, view }: Pick<Statement, 'digest' | 'sequence' | 'signer' | 'view'>): boolean {
    if (view < this.#replica.view || !this.#slots.isInWindow(sequence)) return false
    const slot = this.#slots.find(sequence)
    if (view === this.#replica.view && this.#isFast(slot)) return true
    const known = slot?.prepares.get(signer)
    if (known && known.view >= view) return known.view === view && known.digest !== digest && !this.#replica.isLiar(signer)
    return !(slot?.prepared?.view === view && slot.prepared.digest === digest)
  }

  takePrepare(statement: Statement): void {
    const { digest, sequence, signer, view } = statement
    if (view === this.#replica.view) this.#fallBack(this.#slots.find(sequence))
    if (!this.wantsPrepare(statement)) return
    const slot = this.#slots.at(sequence)
    const known = slot.prepares.get(signer)
    if (known?.view === view) return this.#replica.compare([known, statement])
    slot.prepares.set(signer, statement)
    // A member that votes for another batch may have got another proposal. With both it can prove that the primary lies.
    const proposal = slot.prepares.get(primaryOf(this.#replica.configuration, view))
    if (proposal?.view === view && proposal.digest !== digest)
      this.#replica.outbox.sendWhenStored([signer], { kind: 'prepare', statement: proposal })
    this.#commitIfPrepared(slot)
  }

  /** A quorum of commits decides, in whatever view this member is: f + 1 honest members then have the proof for every later view. */
  takeCommit(from: MemberId, sequence: number, vote: Vote): void {
    if (!this.#slots.isKept(sequence)) return
    const slot = this.#slots.at(sequence)
    if (countVote(slot.commits, from, vote) >= this.#replica.quorum) this.#slots.decide(slot, vote.digest)
  }

  /** The votes of all members decide too: every honest one then reports its vote for every later view. */
  takeAccept(from: MemberId, sequence: number, vote: Vote): void {
    if (!this.#slots.isKept(sequence)) return
    const slot = this.#slots.at(sequence)
    if (countVote(slot.accepts, from, vote) < this.#replica.members.length) return
    this.#slots.decide(slot, vote.digest)
    this.#fastPath.succeeded()
  }

  /** Whether a client of this member waits for the batch. The primary waits for each, before it proposes the next on the fast path. */
  isAwaitedBy(member: MemberId, sequence: number, digest: Digest): boolean {
    const batch = this.#slots.find(sequence)?.batches.get(digest)
    return member === this.#replica.primary || (batch?.requests.some(({ statement }) => statement.signer === member) ?? true)
  }

  /** The batches on the fast path that have not got the votes of all in time. */
  get late(): readonly Slot[] {
    const late: Slot[] = []
    for (let sequence = this.#replica.executed + 1; sequence <= this.highest; sequence += 1) {
      const slot = this.#slots.find(sequence)
      if (!slot?.accepted || !this.#isFast(slot) || slot.decided !== undefined) continue
      if (this.#fastPath.isLate(slot, this.isAwaitedBy(this.#replica.id, sequence, slot.accepted.digest))) late.push(slot)
    }
    return late
  }

  fallBackWhenLate(): void {
    for (const slot of this.late) this.#fallBack(slot)
  }

  /** Sends this member's votes again to one that has executed only so much. */
  repeat(to: MemberId, executed: number): void {
    const { id, nowMs, outbox, primary, view } = this.#replica
    for (const slot of this.#mayVote ? this.#slots.behind(executed).slice(0, OPEN_BATCHES) : []) {
      if (nowMs - slot.acceptedMs < this.#peers.resendMs) continue
      this.#fallBack(slot)
      const statement = slot.prepares.get(id)
      if (statement?.view !== view) continue
      const { digest, sequence } = statement
      const batch = primary === id && sequence > this.#settled ? slot.batches.get(digest) : undefined
      outbox.sendWhenStored([to], batch ? { kind: 'pre-prepare', statement, batch, isFast: false } : { kind: 'prepare', statement })
      if (slot.prepared?.view === view || slot.decided === digest) outbox.sendWhenStored([to], { kind: 'commit', view, sequence, digest })
    }
  }

  get #mayVote(): boolean {
    return this.#replica.hasKey && this.#replica.isActive
  }

  #accept(slot: Slot, digest: Digest, isFast: boolean): void {
    const { members, nowMs, outbox, view } = this.#replica
    const { sequence } = slot
    this.#slots.record({ kind: 'accepted', sequence, view, digest })
    slot.acceptedMs = nowMs
    slot.isFast = isFast
    this.highest = Math.max(this.highest, sequence)
    if (isFast) outbox.sendWhenStored(members, { kind: 'accept', view, sequence, digest })
  }

  #prepare(slot: Slot, digest: Digest): void {
    const { others, outbox, view } = this.#replica
    const statement = this.#vote(slot, { view, digest })
    outbox.sendWhenStored(others, { kind: 'prepare', statement })
  }

  #isFast(slot: Slot | undefined): boolean {
    return slot?.isFast === true && slot.accepted?.view === this.#replica.view && this.#mayVote
  }

  /** Goes through the three phases after all. Its prepare makes the others do the same, also those that have decided already. */
  #fallBack(slot: Slot | undefined): void {
    if (!slot?.accepted || !this.#isFast(slot)) return
    slot.isFast = false
    this.#fastPath.failed()
    this.#prepare(slot, slot.accepted.digest)
  }

  #vote(slot: Slot, { digest, view }: Vote): Statement {
    const { id, members, outbox } = this.#replica
    const { sequence } = slot
    const statement = this.#replica.sign({ kind: 'prepare', view, sequence, digest })
    slot.prepares.set(id, statement)
    // A decided batch is the same in every later view, so it needs no new proof.
    if (slot.decided === digest || slot.prepared?.view === view) outbox.sendWhenStored(members, { kind: 'commit', view, sequence, digest })
    else this.#commitIfPrepared(slot)
    return statement
  }

  #commitIfPrepared(slot: Slot): void {
    const { accepted, prepared, prepares, sequence } = slot
    const { members, outbox, view } = this.#replica
    if (accepted?.view !== view || prepared?.view === view || !this.#mayVote) return
    const certificate = this.#replica.certify({ view, sequence, digest: accepted.digest }, prepares.values())
    if (certificate === undefined) return
    this.#slots.record({ kind: 'prepared', certificate })
    outbox.sendWhenStored(members, { kind: 'commit', view, sequence, digest: accepted.digest })
  }
}
