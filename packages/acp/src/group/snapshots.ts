import type { SnapshotMark } from '../raft/entry.js'
import type { StoredState } from '../wal/wal.js'
import type { EpochEnvironment } from './epoch-environment.js'
import { isFull } from './ordered-writes.js'
import type { StoredSnapshot } from './state/member-log.js'
import type { StateMachines } from './state/state-machines.js'

/** The pause after a snapshot that the disk had no space for. Each attempt fills the disk for a while. */
const AGAIN_MS = 60_000

export interface SnapshotsEvents {
  /** Runs `work` while no entries are applied to the state machines. */
  readonly withMachinesIdle: (work: () => Promise<void>) => Promise<void>
  /** {@link Snapshots.problem} has changed. */
  readonly changed: () => void
  readonly failed: (error: unknown) => void
  /** `ended` means that the state machines belong to another epoch. */
  readonly membership: () => 'member' | 'ended' | 'left'
}

/** A protocol's part in taking a snapshot. */
export interface Compaction {
  /** Runs once the state is stored, while entries are applied again. */
  prepare?(snapshot: StoredSnapshot): Promise<void>
  /** Replaces the log up to the snapshot. */
  write(snapshot: StoredSnapshot): Promise<void>
  installed(snapshot: StoredSnapshot): void
}

/** Takes snapshots of the state machines in place of a long log, and keeps the newest one. The protocol says when. */
export class Snapshots {
  readonly #machines: StateMachines
  readonly #environment: EpochEnvironment
  readonly #events: SnapshotsEvents
  /** Resolves when all transfers of a snapshot have ended, so that it can be deleted. */
  readonly #transfersDone = new WeakMap<StoredSnapshot, Promise<unknown>>()
  #retryMs = 0
  stored: StoredSnapshot | undefined
  /** The index of the newest snapshot that is stored or being stored. */
  newestIndex: number
  /** How many snapshots are being taken. */
  underWay = 0
  /** Why the last snapshot could not be stored. */
  problem: Error | undefined

  constructor(machines: StateMachines, environment: EpochEnvironment, events: SnapshotsEvents) {
    this.#machines = machines
    this.#environment = environment
    this.#events = events
    this.stored = environment.storedSnapshot
    this.newestIndex = environment.storedSnapshot?.mark.index ?? 0
  }

  /** Whether the disk was full a short while ago. */
  get isPaused(): boolean {
    return this.#environment.clock.monotonicMs() < this.#retryMs
  }

  /** Keeps a snapshot until this transfer of it has ended. */
  lend(snapshot: StoredSnapshot, transfer: Promise<unknown>): void {
    this.#transfersDone.set(snapshot, Promise.allSettled([this.#transfersDone.get(snapshot), transfer]))
  }

  /** Deletes the previous snapshot once it is no longer being sent. */
  replace(snapshot: StoredSnapshot): void {
    const former = this.stored
    this.stored = snapshot
    if (!former) return
    const discarded = Promise.resolve(this.#transfersDone.get(former)).then(() => former.state.discard())
    discarded.catch(this.#events.failed)
  }

  /** Stores a snapshot, this member's own or an arriving one. If there is no space for it, the status and the log say so. */
  async store(pieces: AsyncIterable<Uint8Array>): Promise<StoredState> {
    const { log, logger } = this.#environment
    try {
      const stored = await log.store(pieces)
      this.problem = undefined
      return stored
    } catch (error) {
      if (isFull(error)) {
        this.problem = error
        logger.warn({ error: String(error) }, 'the disk has no space for a state of a group')
        this.#events.changed()
      }
      throw error
    }
  }

  /** Takes a snapshot of the state machines, which must be at the mark now. */
  take(mark: SnapshotMark, compaction: Compaction): void {
    this.#take(mark, compaction).catch(this.#events.failed)
  }

  async #take(mark: SnapshotMark, compaction: Compaction): Promise<void> {
    this.underWay += 1
    try {
      const snapshot = { mark, state: await this.store(this.#machines.snapshot(mark)) }
      if (compaction.prepare) await compaction.prepare(snapshot)
      await this.#events.withMachinesIdle(() => this.#install(snapshot, compaction))
    } catch (error) {
      if (isFull(error)) this.#retryMs = this.#environment.clock.monotonicMs() + AGAIN_MS
      // Errors are expected once a newer snapshot, or the next epoch, has replaced what this one was read from.
      else if (this.#events.membership() !== 'ended' && mark.index > this.newestIndex) throw error
    } finally {
      this.underWay -= 1
    }
  }

  async #install(snapshot: StoredSnapshot, compaction: Compaction): Promise<void> {
    const { mark, state } = snapshot
    // A snapshot that arrived meanwhile may be newer. After the epoch has ended, the next one may still read the old snapshot. A member
    // that has left must write nothing: it may have joined again with the same storage.
    if (mark.index <= this.newestIndex || this.#events.membership() !== 'member') return state.discard()
    const former = this.newestIndex
    this.newestIndex = mark.index
    try {
      await compaction.write(snapshot)
    } catch (error) {
      if (this.newestIndex === mark.index) this.newestIndex = former
      if (isFull(error)) await state.discard()
      throw error
    }
    this.#machines.stateMoved(state)
    this.replace(snapshot)
    compaction.installed(snapshot)
  }
}
