import type { MemberId } from '../raft/quorum.js'
import { primaryOf } from './data/configuration.js'
import type { Batch, Digest, Statement } from './data/message.js'
import { CHECKPOINT_BATCHES, OPEN_BATCHES, WINDOW_BATCHES } from './options.js'
import type { Peers } from './peers.js'
import type { Replica } from './replica.js'
import type { RequestPool } from './request-pool.js'
import type { Slot, Slots, Vote } from './slots.js'

/** While a batch is open, the primary gathers requests for this long, so that they share the signatures of the next one. */
const GATHER_MS = 5
/** How far the time of a new batch may be ahead of a member's clock, and how far behind. A primary could otherwise end or keep leases. */
const TIME_AHEAD_MS = 2000
const TIME_BEHIND_MS = 10_000

/** The three phases in which the members of one view agree on the batch of each sequence number (Castro and Liskov, § 4.2). */
export class Agreement {
  readonly #replica: Replica
  readonly #slots: Slots
  readonly #pool: RequestPool
  readonly #peers: Peers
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
      if (slot.accepted?.view !== this.#replica.view) this.#accept(slot, digest)
    }
  }

  /** Proposes batches, if this member is the primary. It leaves a checkpoint's room for members whose window lags behind its own. */
  propose(): void {
    const { executed, id, nowMs, options, others, outbox, primary, signatures, stable } = this.#replica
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
      outbox.sendWhenStored(others, { kind: 'pre-prepare', statement: this.#accept(slot, digest, []), batch })
    }
  }

  wantsProposal({ digest, sequence, view }: Statement): boolean {
    if (view !== this.#replica.view || sequence <= this.#settled || !this.#mayVote || !this.#slots.isInWindow(sequence)) return false
    const slot = this.#slots.find(sequence)
    return slot?.accepted?.view !== view || this.wantsPrepare({ digest, sequence, view, signer: this.#replica.primary })
  }

  takeProposal(statement: Statement, batch: Batch): void {
    if (!this.wantsProposal(statement)) return
    const { digest, sequence, view } = statement
    const slot = this.#slots.at(sequence)
    this.takePrepare(statement)
    const aheadMs = batch.timeMs - this.#peers.timeMs
    if (slot.accepted?.view === view || aheadMs > TIME_AHEAD_MS || aheadMs < -TIME_BEHIND_MS) return
    this.#slots.record({ kind: 'batch', sequence, digest, batch })
    this.#pool.proposed(batch)
    this.#accept(slot, digest)
  }

  /** A vote that changes nothing is not worth the check of its signature. */
  wantsPrepare({ digest, sequence, signer, view }: Pick<Statement, 'digest' | 'sequence' | 'signer' | 'view'>): boolean {
    if (view < this.#replica.view || !this.#slots.isInWindow(sequence)) return false
    const slot = this.#slots.find(sequence)
    const known = slot?.prepares.get(signer)
    if (known && known.view >= view) return known.view === view && known.digest !== digest && !this.#replica.isLiar(signer)
    return !(slot?.prepared?.view === view && slot.prepared.digest === digest)
  }

  takePrepare(statement: Statement): void {
    if (!this.wantsPrepare(statement)) return
    const { digest, sequence, signer, view } = statement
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
  takeCommit(from: MemberId, sequence: number, { digest, view }: Vote): void {
    if (!this.#slots.isKept(sequence)) return
    const slot = this.#slots.at(sequence)
    if (slot.decided !== undefined || (slot.commits.get(from)?.view ?? -1) >= view) return
    slot.commits.set(from, { view, digest })
    let count = 0
    for (const vote of slot.commits.values()) if (vote.view === view && vote.digest === digest) count += 1
    if (count >= this.#replica.quorum) this.#slots.decide(slot, digest)
  }

  /** Sends this member's votes again to one that has executed only so much. */
  repeat(to: MemberId, executed: number): void {
    const { id, nowMs, outbox, primary, view } = this.#replica
    for (const slot of this.#mayVote ? this.#slots.behind(executed).slice(0, OPEN_BATCHES) : []) {
      const statement = slot.prepares.get(id)
      if (statement?.view !== view || nowMs - slot.acceptedMs < this.#peers.resendMs) continue
      const { digest, sequence } = statement
      const batch = primary === id && sequence > this.#settled ? slot.batches.get(digest) : undefined
      outbox.sendWhenStored([to], batch ? { kind: 'pre-prepare', statement, batch } : { kind: 'prepare', statement })
      if (slot.prepared?.view === view || slot.decided === digest) outbox.sendWhenStored([to], { kind: 'commit', view, sequence, digest })
    }
  }

  get #mayVote(): boolean {
    return this.#replica.hasKey && this.#replica.isActive
  }

  #accept(slot: Slot, digest: Digest, receivers = this.#replica.others): Statement {
    const { nowMs, outbox, view } = this.#replica
    this.#slots.record({ kind: 'accepted', sequence: slot.sequence, view, digest })
    slot.acceptedMs = nowMs
    this.highest = Math.max(this.highest, slot.sequence)
    const statement = this.#vote(slot, { view, digest })
    outbox.sendWhenStored(receivers, { kind: 'prepare', statement })
    return statement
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
