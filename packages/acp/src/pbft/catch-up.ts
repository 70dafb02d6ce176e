import type { MemberId } from '../raft/quorum.js'
import type { Batch, Digest, SnapshotOffer } from './data/message.js'
import { AHEAD_BATCHES, OPEN_BATCHES, WINDOW_BATCHES } from './options.js'
import type { Peers } from './peers.js'
import type { Replica } from './replica.js'
import type { Slots } from './slots.js'

/** A snapshot that at least one honest member has, and the members that offer it. */
export interface WantedSnapshot extends SnapshotOffer {
  readonly sources: readonly MemberId[]
}

/** Gets what the others have decided without this member, and does the same for them. It believes what f + 1 members say alike. */
export class CatchUp {
  readonly #replica: Replica
  readonly #slots: Slots
  readonly #peers: Peers
  /** The executed batches since the last snapshot, and some before it. */
  readonly #history = new Map<number, { readonly digest: Digest; readonly batch: Batch }>()
  /** When each missing batch was last asked for. */
  readonly #fetchedMs = new Map<number, number>()
  #fetches = 0
  #askedMs = Number.NEGATIVE_INFINITY
  /** The last sequence number that the latest question covers, as far as the others were known to have executed. */
  #askedUpTo = Number.POSITIVE_INFINITY
  #executedMs = 0

  constructor(replica: Replica, slots: Slots, peers: Peers) {
    this.#replica = replica
    this.#slots = slots
    this.#peers = peers
  }

  executed(digest: Digest, batch: Batch): void {
    this.#history.set(this.#replica.executed, { digest, batch })
    this.#fetchedMs.delete(this.#replica.executed)
    this.#executedMs = this.#replica.nowMs
  }

  /** A snapshot replaces the batches up to here. The last ones stay, for members that are only a little behind. */
  compact(sequence: number): void {
    for (const at of this.#history.keys()) if (at <= sequence - WINDOW_BATCHES) this.#history.delete(at)
    for (const at of this.#fetchedMs.keys()) if (at <= sequence) this.#fetchedMs.delete(at)
  }

  /** Asks what was decided, if this member is behind and has stalled or has used up the last answer. */
  ask(): void {
    const { executed, nowMs, others, outbox } = this.#replica
    const theirs = this.#peers.honest((status) => status.executed)
    const isUsedUp = executed >= this.#askedUpTo
    if (isUsedUp) this.#askedUpTo = Number.POSITIVE_INFINITY
    if (theirs <= executed || (!isUsedUp && nowMs - Math.max(this.#executedMs, this.#askedMs) < this.#peers.resendMs)) return
    this.#askedMs = nowMs
    this.#askedUpTo = Math.min(theirs, executed + AHEAD_BATCHES)
    outbox.send(others, { kind: 'ask', sequence: executed + 1 })
  }

  /** Asks for the next batches that are decided and missing, each time another member that should have them. */
  fetch(): void {
    const { executed, id, nowMs, others, outbox } = this.#replica
    for (let sequence = executed + 1; sequence <= executed + OPEN_BATCHES; sequence += 1) {
      const slot = this.#slots.find(sequence)
      const digest = slot?.decided
      if (slot === undefined || digest === undefined || this.#slots.batchOf(slot, digest)) continue
      const askedMs = this.#fetchedMs.get(sequence)
      if (askedMs !== undefined && nowMs - askedMs < this.#peers.resendMs) continue
      this.#fetchedMs.set(sequence, nowMs)
      this.#fetches += 1
      const holders = others.filter((member) => (slot.reports.get(member) ?? slot.commits.get(member)?.digest) === digest)
      // After a first attempt everyone is asked, so that a silent member cannot slow the others down.
      outbox.send(askedMs === undefined ? [holders[this.#fetches % holders.length] ?? others[0] ?? id] : others, {
        kind: 'fetch',
        sequence,
        digest,
      })
    }
  }

  answerAsk(to: MemberId, sequence: number): void {
    const digests: Digest[] = []
    for (
      let next = this.#history.get(sequence);
      next && digests.length < AHEAD_BATCHES;
      next = this.#history.get(sequence + digests.length)
    )
      digests.push(next.digest)
    if (digests.length > 0) this.#replica.outbox.send([to], { kind: 'decided', sequence, digests })
  }

  answerFetch(to: MemberId, sequence: number, digest: Digest): void {
    const past = this.#history.get(sequence)
    const batch = past?.digest === digest ? past.batch : this.#slots.find(sequence)?.batches.get(digest)
    if (batch) this.#replica.outbox.send([to], { kind: 'batch', sequence, digest, batch })
  }

  takeDecided(from: MemberId, first: number, digests: readonly Digest[]): void {
    for (const [at, digest] of digests.entries()) {
      if (first + at <= this.#replica.executed || !this.#slots.isKept(first + at)) continue
      const slot = this.#slots.at(first + at)
      const equal = [...slot.reports.set(from, digest).values()].filter((one) => one === digest)
      if (equal.length > this.#replica.faults) this.#slots.decide(slot, digest)
    }
  }

  wantsBatch(sequence: number, digest: Digest): boolean {
    const slot = this.#slots.find(sequence)
    return slot?.decided === digest && sequence > this.#replica.executed && !slot.batches.has(digest)
  }

  takeBatch(sequence: number, digest: Digest, batch: Batch): void {
    if (this.wantsBatch(sequence, digest)) this.#slots.record({ kind: 'batch', sequence, digest, batch })
  }

  /**
   * The snapshot to continue from, if batches do not help. It must be stable here: this member drops its proofs up to there, and a view
   * change has to show why.
   *
   * @param own - This member's snapshot. One that has another first state gives it up only for members that have begun.
   */
  wantedSnapshot(own: SnapshotOffer | undefined): WantedSnapshot | undefined {
    const { ballot, executed, faults, nowMs, stable } = this.#replica
    if (ballot.isBegun && nowMs - this.#executedMs < 3 * this.#peers.resendMs) return undefined
    const offers = [...this.#peers.current()].filter(([, { isBegun }]) => isBegun || own === undefined)
    const wanted = offers.flatMap(([, { snapshot }]) => {
      const isOfUse =
        snapshot &&
        snapshot.sequence <= stable.sequence &&
        (ballot.isBegun ? snapshot.sequence > executed : snapshot.digest !== own?.digest)
      if (!isOfUse) return []
      const sources = offers.filter(([, { snapshot: other }]) => other?.digest === snapshot.digest && other.sequence === snapshot.sequence)
      return sources.length > faults ? [{ ...snapshot, sources: sources.map(([member]) => member) }] : []
    })
    return wanted.sort((one, other) => other.sequence - one.sequence)[0]
  }
}
