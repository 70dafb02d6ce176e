import type { NodeId } from '@dwcp/interface'
import { costOf, type Entry, type SnapshotMark } from '../../raft/entry.js'
import type { Message } from '../../raft/message.js'
import type { Raft } from '../../raft/raft.js'
import type { RaftHost } from './raft-host.js'
import type { RaftMessenger } from './raft-messenger.js'

/** A log of this many bytes is replaced by a snapshot, however few its entries are. */
const LONG_BYTES = 33_554_432
/** A snapshot up to this size is replaced without regard to how much the log has grown. */
const SMALL_STATE_BYTES = 16_777_216

/** Decides when a member of Raft takes a snapshot, and sends it to members that lag behind. */
export class RaftSnapshots {
  readonly #raft: Raft
  readonly #host: RaftHost
  /** The bytes of the entries that were applied since the last snapshot. */
  #appliedBytes = 0
  /**
   * The members that are being sent a snapshot. The value is infinite during the transfer, and then the time by which the member must have
   * acknowledged it. After that it may have stopped, and gets the snapshot again.
   */
  readonly #receivers = new Map<NodeId, number>()
  /** Where the log will be cut, once no older snapshot is being sent. Its receivers need the entries behind that. */
  #compactTo: SnapshotMark | undefined

  constructor(raft: Raft, host: RaftHost) {
    this.#raft = raft
    this.#host = host
  }

  applied(entry: Entry): void {
    this.#appliedBytes += costOf(entry)
  }

  restored(): void {
    this.#appliedBytes = 0
  }

  tick(nowMs: number): void {
    for (const [member, untilMs] of this.#receivers) if (nowMs >= untilMs) this.#giveUp(member)
    // A feeder that lacked these entries would need the snapshot, and then all learners behind it.
    if (this.#compactTo && this.#receivers.size === 0 && !this.#raft.owes(this.#compactTo.index)) {
      this.#raft.compact(this.#compactTo)
      this.#compactTo = undefined
    }
  }

  send(message: Extract<Message, { readonly snapshot: SnapshotMark }>, messenger: RaftMessenger): void {
    // A feeder may lose a learner and find it again during a transfer, which a second one would only replace.
    if (message.kind === 'feed-snapshot' && this.#receivers.get(message.to) === Number.POSITIVE_INFINITY) return
    const { stored } = this.#host.snapshots
    if (!stored) return this.#raft.snapshotFailed(message.to)
    const { clock, logger, retryMs } = this.#host
    const beganMs = clock.monotonicMs()
    this.#receivers.set(message.to, Number.POSITIVE_INFINITY)
    const sent = messenger.sendSnapshot({ ...message, snapshot: stored.mark }, stored)
    this.#host.snapshots.lend(stored, sent)
    sent.then(
      () => {
        // The receiver may need as long to store the snapshot as it took to send.
        const nowMs = clock.monotonicMs()
        this.#receivers.set(message.to, nowMs + retryMs + (nowMs - beganMs))
      },
      (error: unknown) => {
        logger.debug({ to: message.to, error: String(error) }, 'a snapshot did not reach its member; it is sent again')
        this.#giveUp(message.to)
      },
    )
  }

  /** Takes a snapshot if the log has grown long. Call it only while no other task needs the state machines. */
  takeIfLong(): void {
    const appliedIndex = this.#host.appliedIndex()
    const mark = this.#isLong(appliedIndex) ? this.#raft.markAt(appliedIndex) : undefined
    if (!mark) return
    this.#appliedBytes = 0
    this.#raft.flush(mark.index)
    const isOverdue = this.#receivers.size > 0
    this.#host.snapshots.take(mark, {
      write: (snapshot) => this.#host.records.compact(snapshot),
      installed: () => {
        // The log waits for no more than one snapshot.
        const overdue = isOverdue ? mark : this.#compactTo
        if (overdue) this.#raft.compact(overdue)
        this.#compactTo = isOverdue ? undefined : mark
      },
    })
  }

  #giveUp(member: NodeId): void {
    this.#receivers.delete(member)
    this.#raft.snapshotFailed(member)
    this.#host.scheduleTurn()
  }

  #isLong(appliedIndex: number): boolean {
    const { log, snapshotEntries } = this.#host
    const { isPaused, newestIndex, stored, underWay } = this.#host.snapshots
    if (underWay > 0 || isPaused) return false
    if (log.isInTheWay) return appliedIndex > newestIndex
    // The entries behind the snapshot also take memory.
    if (appliedIndex < newestIndex + snapshotEntries && this.#appliedBytes < LONG_BYTES) return false
    const stateBytes = stored?.state.lengthBytes ?? 0
    if (stateBytes < SMALL_STATE_BYTES) return true
    // For a large state the log must have grown by a quarter of its size, which bounds what snapshots write. A member that is being sent
    // one needs the log behind it, until that is as long as the state.
    return this.#appliedBytes > stateBytes * (this.#receivers.size > 0 ? 1 : 0.25)
  }
}
