import type { MemberId } from '../raft/quorum.js'
import type { Agreement } from './agreement.js'
import type { Checkpoints } from './checkpoints.js'
import { FIRST_CHECKPOINT, type NewView, type Statement, type Status, type ViewChange } from './data/message.js'
import type { Replica } from './replica.js'
import type { Slots } from './slots.js'
import { mayBeDecided } from './view-plan.js'

/** Replaces the primary without losing a batch that any member may have executed (Castro and Liskov, § 4.4). */
export class ViewChanges {
  readonly #replica: Replica
  readonly #slots: Slots
  readonly #agreement: Agreement
  readonly #checkpoints: Checkpoints
  readonly #onBegun: () => void
  /** The latest view change of each member. */
  readonly #changes = new Map<MemberId, ViewChange>()

  constructor(replica: Replica, slots: Slots, agreement: Agreement, checkpoints: Checkpoints, onBegun: () => void) {
    this.#replica = replica
    this.#slots = slots
    this.#agreement = agreement
    this.#checkpoints = checkpoints
    this.#onBegun = onBegun
  }

  /** Continues where the ballot says. */
  resume(): void {
    const { change, newView } = this.#replica.ballot
    if (change) this.takeChange(change)
    else this.#begin(newView?.changes ?? [])
  }

  /** The view that a member has last changed to. */
  viewOf(member: MemberId): number {
    return this.#changes.get(member)?.statement.view ?? 0
  }

  /** Leaves the present view for good. From now on this member gives no vote in it, so its reports are complete. */
  changeTo(view: number): void {
    const { others, outbox, signatures, stable } = this.#replica
    const open = this.#slots.behind(stable.sequence)
    const prepared = open.flatMap((slot) => slot.prepared ?? [])
    const accepted = open.flatMap(({ accepted: vote, sequence }) => (vote ? [{ ...vote, sequence }] : []))
    const digest = signatures.ofViewChange({ stable, prepared, accepted })
    const change = { statement: this.#replica.sign({ kind: 'view-change', view, sequence: 0, digest }), stable, prepared, accepted }
    this.#replica.store({ view, change, newView: undefined })
    outbox.sendWhenStored(others, { kind: 'view-change', change })
    this.takeChange(change)
  }

  wantsChange(statement: Statement): boolean {
    const known = this.#changes.get(statement.signer)?.statement
    if (known?.view === statement.view) return this.#contradicts(known, statement)
    return statement.view > (known?.view ?? 0) && this.#isAhead(statement.view)
  }

  takeChange(change: ViewChange): void {
    const { statement } = change
    const known = this.#changes.get(statement.signer)?.statement
    if (known?.view === statement.view) return this.#replica.compare([known, statement])
    if (!this.wantsChange(statement)) return
    this.#changes.set(statement.signer, change)
    this.#checkpoints.adopt(change.stable)
    const { id, isActive, others, outbox, primary, quorum, signatures, view } = this.#replica
    const changes = [...this.#changes.values()].filter((one) => one.statement.view === view).slice(0, quorum)
    if (isActive || primary !== id || changes.length < quorum) return
    const newView = {
      statement: this.#replica.sign({ kind: 'new-view', view, sequence: 0, digest: signatures.ofNewView(changes) }),
      changes,
    }
    outbox.sendWhenStored(others, { kind: 'new-view', newView })
    this.takeNewView(newView)
  }

  wantsNewView(statement: Statement): boolean {
    const known = this.#replica.ballot.newView?.statement
    return this.#isAhead(statement.view) || (known?.view === statement.view && this.#contradicts(known, statement))
  }

  takeNewView(newView: NewView): void {
    const { changes, statement } = newView
    const known = this.#replica.ballot.newView?.statement
    if (!this.#isAhead(statement.view)) return known && this.#replica.compare([known, statement])
    this.#replica.store({ view: statement.view, change: undefined, newView })
    this.#begin(changes)
  }

  /** Sends a member what it needs in order to get into this one's view. */
  repeat(to: MemberId, theirs: Status): void {
    const { ballot, outbox, view } = this.#replica
    if (theirs.view > view || (theirs.view === view && theirs.isActive)) return
    if (ballot.newView) outbox.sendWhenStored([to], { kind: 'new-view', newView: ballot.newView })
    else if (ballot.change) outbox.sendWhenStored([to], { kind: 'view-change', change: ballot.change })
  }

  #isAhead(view: number): boolean {
    return view > this.#replica.view || (view === this.#replica.view && !this.#replica.isActive)
  }

  #contradicts(known: Statement, { digest, signer }: Statement): boolean {
    return known.digest !== digest && !this.#replica.isLiar(signer)
  }

  /** Each sequence number behind the latest checkpoint gets the batch that may have been decided there, or an empty one. */
  #begin(changes: readonly ViewChange[]): void {
    const stable = changes.reduce((latest, change) => (change.stable.sequence > latest.sequence ? change.stable : latest), FIRST_CHECKPOINT)
    const latest = mayBeDecided(changes, this.#replica.quorum - this.#replica.faults)
    const settled = Math.max(stable.sequence, ...latest.keys())
    const sequences = Array.from({ length: settled - stable.sequence }, (_, at) => stable.sequence + 1 + at)
    this.#checkpoints.adopt(stable)
    this.#agreement.begin(settled, new Map(sequences.map((sequence) => [sequence, latest.get(sequence) ?? this.#slots.emptyDigest])))
    this.#onBegun()
  }
}
