import type { NodeId } from '@dwcp/interface'
import type { SwimContext } from './context.js'
import type { MemberTable } from './member-table.js'

const CONTACTS_MAX = 256
/** For how many intervals a new contact is greeted in each one. */
const FIRST_TRIES = 30
/** The fleet as a whole greets each lost member about once in this many intervals. */
const RETRY_INTERVALS = 2

/** Chooses whom to greet outside the live members, so that a member joins, and the sides of a partition find each other again. */
export class Contacts {
  readonly #context: SwimContext
  readonly #table: MemberTable
  readonly #triesLeft = new Map<NodeId, number>()

  constructor(context: SwimContext, table: MemberTable) {
    this.#context = context
    this.#table = table
  }

  add(id: NodeId, tries: number = FIRST_TRIES): void {
    this.#triesLeft.delete(id)
    this.#triesLeft.set(id, tries)
    if (this.#triesLeft.size > CONTACTS_MAX) this.#triesLeft.delete(this.#triesLeft.keys().next().value ?? id)
  }

  delete(id: NodeId): void {
    this.#triesLeft.delete(id)
  }

  /** Takes members off the list that have been gone for long. Those that gave no notice may only be cut off, and become contacts. */
  unlistGone(): void {
    for (const [id, atMs] of this.#table.goneAtMs) {
      if (this.#context.nowMs - atMs < this.#context.tuning.goneListedMs) return
      if (!this.#table.get(id)?.claim.hasLeft) this.add(id, 0)
      this.#table.remove(id)
    }
  }

  /** @returns the peers to greet in this interval. */
  due(): NodeId[] {
    const due: NodeId[] = []
    const lost = [...this.#table.goneAtMs.keys()]
    for (const [id, tries] of this.#triesLeft) {
      const left = this.#table.isLive(id) ? 0 : tries
      this.#triesLeft.set(id, Math.max(0, left - 1))
      if (left > 0) due.push(id)
      else if (!this.#table.get(id)) lost.push(id)
    }
    const drawn = lost[Math.floor(this.#context.random() * Math.max(lost.length, RETRY_INTERVALS * this.#table.liveCount))]
    return drawn === undefined ? due : [...due, drawn]
  }
}
