import { SerialQueue } from '@dwcp/base'
import type { Entry } from '../raft/entry.js'
import type { Outcome, StateMachines } from './state/state-machines.js'

export interface EntryApplierEvents {
  /** An entry that ends the epoch comes next. Entries behind it have no effect. */
  readonly sealed: (index: number, seal: Entry['payload'] & { readonly kind: 'seal' }) => void
  readonly applied: (entry: Entry, outcome: Outcome | 'nothing') => void
  /** Entries may wait, and the state machines are free for them. */
  readonly idle: () => void
}

/** After so many entries their answers go out, so that clients and other members work while the next ones are applied. */
const ENTRIES_PER_TURN = 128

/** Applies committed entries to the state machines, in order. It waits while another task needs the machines to stand still. */
export class EntryApplier {
  readonly #machines: StateMachines
  readonly #epoch: number
  readonly #events: EntryApplierEvents
  #committed: Entry[] = []
  #appliedIndex: number
  readonly #tasks = new SerialQueue()
  /** How many tasks are running or waiting. */
  #taskCount = 0
  #isEnded = false

  constructor(machines: StateMachines, epoch: number, appliedIndex: number, events: EntryApplierEvents) {
    this.#machines = machines
    this.#epoch = epoch
    this.#appliedIndex = appliedIndex
    this.#events = events
  }

  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /** Whether the epoch is over for the state machines: all its entries are applied, or they continue in a later one. */
  get isEnded(): boolean {
    return this.#isEnded
  }

  /** Whether entries can be applied now. */
  get isIdle(): boolean {
    return this.#taskCount === 0 && !this.#isEnded
  }

  /** Applies no more entries. */
  end(): void {
    this.#isEnded = true
  }

  /** Adds entries to those that wait, and applies one turn's share as far as possible now. @throws errors of the state machines. */
  apply(committed: readonly Entry[]): void {
    for (const entry of committed) this.#committed.push(entry)
    // With a fixed share, a slow member would take entries faster than it applies them, until it has no memory left.
    const share = Math.max(ENTRIES_PER_TURN, Math.ceil(this.#committed.length / 2))
    let applied = 0
    for (const entry of this.#committed) {
      if (!this.isIdle || applied === share) break
      if (entry.payload.kind === 'seal') this.#events.sealed(entry.index, entry.payload)
      const outcome = this.#machines.apply(entry, this.#epoch)
      if (outcome === undefined) break
      applied += 1
      this.#appliedIndex = entry.index
      this.#events.applied(entry, outcome)
    }
    this.#committed.splice(0, applied)
    if (applied === share) this.#events.idle()
  }

  /** The state machines were restored from a snapshot at `index`. */
  restored(index: number): void {
    this.#committed = this.#committed.filter((entry) => entry.index > index)
    this.#appliedIndex = index
  }

  /** Runs `task` while no entries are applied to the state machines, after all earlier tasks. */
  whileIdle(task: () => Promise<void>): Promise<void> {
    this.#taskCount += 1
    return this.#tasks.run(task).finally(() => {
      this.#taskCount -= 1
      this.#events.idle()
    })
  }

  tasksEnded(): Promise<void> {
    return this.#tasks.idle()
  }
}
