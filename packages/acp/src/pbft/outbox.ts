import type { SnapshotMark } from '../raft/entry.js'
import type { MemberId } from '../raft/quorum.js'
import type { PbftContent, PbftMessage } from './data/message.js'
import type { Ballot, PbftRecord, PbftWrite } from './data/stored.js'

/** Collects what a member has to write and send, and holds votes back until all that was recorded before them is on disk. */
export class Outbox {
  readonly #id: MemberId
  #messages: PbftMessage[] = []
  #held: PbftMessage[] = []
  /** For each write under way, the messages that wait for it. */
  readonly #writing: PbftMessage[][] = []
  #records: PbftRecord[] = []
  #ballot: Ballot | undefined
  #snapshot: SnapshotMark | undefined
  #isDue = false

  constructor(id: MemberId) {
    this.#id = id
  }

  send(receivers: readonly MemberId[], content: PbftContent): void {
    for (const to of receivers) this.#messages.push({ from: this.#id, to, content })
  }

  /** The member itself may be a receiver: then its vote counts only once it is on disk. */
  sendWhenStored(receivers: readonly MemberId[], content: PbftContent): void {
    for (const to of receivers) this.#held.push({ from: this.#id, to, content })
  }

  /** A record causes no write by itself. It goes with the next one that a vote waits for. */
  record(record: PbftRecord): void {
    this.#records.push(record)
  }

  /** Asks for a write now, if there is anything to write. */
  flush(changes: { readonly ballot?: Ballot; readonly snapshot?: SnapshotMark } = {}): void {
    this.#ballot = changes.ballot ?? this.#ballot
    this.#snapshot = changes.snapshot ?? this.#snapshot
    this.#isDue = true
  }

  /** @returns the next write, and the held messages that wait for nothing. */
  takeWrite(): { readonly write: PbftWrite | undefined; readonly released: readonly PbftMessage[] } {
    const ballot = this.#ballot
    const records = this.#records
    const snapshot = this.#snapshot
    const held = this.#held
    const isDue = (this.#isDue || held.length > 0) && (records.length > 0 || ballot !== undefined || snapshot !== undefined)
    this.#held = []
    this.#isDue = false
    if (!isDue) {
      const last = this.#writing.at(-1)
      for (const message of held) last?.push(message)
      return { write: undefined, released: last ? [] : held }
    }
    this.#records = []
    this.#ballot = undefined
    this.#snapshot = undefined
    this.#writing.push(held)
    return { write: { ballot, records, snapshot }, released: [] }
  }

  /** The oldest write is on disk. @returns the messages that waited for it. */
  written(): readonly PbftMessage[] {
    return this.#writing.shift() ?? []
  }

  takeMessages(): readonly PbftMessage[] {
    return this.#messages.splice(0)
  }
}
