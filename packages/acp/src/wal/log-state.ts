import type { Term } from '../raft/entry.js'
import type { Index } from '../raft/quorum.js'
import { lossOf, type RecordContent, type RecordHeader, type SnapshotFile } from './record.js'
import type { LogEntry, LogId } from './wal.js'

/** The state of one log after its records so far. Entries are kept only while the log is being recovered. */
export class LogState {
  readonly number: number
  id: LogId | undefined
  sequence = 0
  ballot: Uint8Array | undefined
  /** Whether the latest ballot was lost, and the log was not repaired since. */
  isBallotLost = false
  snapshot: SnapshotFile | undefined
  lastIndex: Index = 0
  /** Whether entries behind `lastIndex` may have been lost, and the log was not repaired since. */
  isTailLost = false
  /** Whether a record with a ballot is damaged and no later record has a newer one. */
  #isBallotDamaged = false
  /** Whether entries are damaged and no later record shows how the log went on. */
  #isTailDamaged = false
  #entries: Map<Index, LogEntry> | undefined = new Map()
  #terms = new TermRuns()
  /** The highest index of this log in each segment. */
  #reach = new Map<number, Index>()

  constructor(number: number, id?: LogId) {
    this.number = number
    this.id = id
  }

  get snapshotIndex(): Index {
    return this.snapshot?.index ?? 0
  }

  /** Whether the log has the snapshot's last entry, so that the entries behind it stay valid. */
  has({ index, term }: { readonly index: Index; readonly term: Term }): boolean {
    if (index === this.snapshot?.index) return term === this.snapshot.term
    return index <= this.lastIndex && this.#terms.at(index) === term
  }

  /** Everything except the entries, as the next segment begins with it. */
  get head(): RecordContent {
    const { id, lastIndex, isTailLost, isBallotLost, ballot, snapshot } = this
    if (!id) throw new Error('a log without a name is not written')
    return { head: { id, lastIndex, isTailLost }, ballot, isBallotLost, snapshot, entries: [] }
  }

  /** Applies a record. @param segment - The number of the segment that contains it. */
  apply({ head, ballot, isBallotLost, snapshot, isAnew, isRepaired, entries }: RecordContent, segment: number): void {
    if (ballot) {
      this.ballot = new Uint8Array(ballot)
      this.#isBallotDamaged = false
    }
    if (head) {
      this.id = head.id
      this.snapshot = snapshot
      this.#truncate(head.lastIndex + 1)
      this.lastIndex = head.lastIndex
      this.isTailLost = head.isTailLost
      this.isBallotLost = isBallotLost === true
      this.#isBallotDamaged = false
      this.#isTailDamaged = false
    } else if (snapshot) {
      if (isAnew) {
        this.#truncate(0)
        this.#isTailDamaged = false
      }
      this.#compact(snapshot)
    }
    const [first] = entries
    if (first) {
      this.#truncate(first.index)
      if (this.#entries) for (const entry of entries) this.#entries.set(entry.index, entry)
      this.#terms.append(entries)
      // The writer knew the whole log, so its tail is known again. `settle` finds entries that are missing in between.
      this.#isTailDamaged = false
      this.lastIndex = first.index + entries.length - 1
      this.#reach.set(segment, Math.max(this.#reach.get(segment) ?? 0, this.lastIndex))
    }
    if (isRepaired) {
      this.isTailLost = false
      this.isBallotLost = false
      this.#isTailDamaged = false
      this.#isBallotDamaged = false
    }
  }

  /** Handles a record with only an intact header left. */
  damage(header: RecordHeader): void {
    const loss = lossOf(header)
    if (loss === 'all') {
      this.snapshot = undefined
      return this.lose()
    }
    this.#isBallotDamaged ||= loss.isBallotLost
    if (loss.fromIndex !== undefined) this.#loseFrom(loss.fromIndex)
  }

  /** Handles the loss of unknown records. Any entry of the log may have been replaced by them. */
  lose(): void {
    this.#isBallotDamaged = true
    this.#loseFrom(this.snapshotIndex + 1)
  }

  /** Handles a damaged snapshot file. Only the ballot is left. */
  loseSnapshot(): void {
    this.snapshot = undefined
    this.#loseFrom(1)
    this.settle()
  }

  /** Called when all records were read. If entries are missing, everything behind the gap counts as lost. */
  settle(): void {
    for (let index = this.snapshotIndex + 1; index <= this.lastIndex; index += 1) {
      if (!this.#entries?.has(index)) this.#loseFrom(index)
    }
    this.isTailLost ||= this.#isTailDamaged
    this.isBallotLost ||= this.#isBallotDamaged
  }

  /** Takes over the state of the same log after it was read again, with its entries. */
  adopt(read: LogState): void {
    this.ballot = read.ballot
    this.isBallotLost = read.isBallotLost
    this.snapshot = read.snapshot
    this.lastIndex = read.lastIndex
    this.isTailLost = read.isTailLost
    this.#entries = read.#entries
    this.#terms = read.#terms
    this.#reach = read.#reach
  }

  /** Returns a function that takes back the records that are applied from now on. The entries must have been forgotten. */
  mark(): () => void {
    const { sequence, ballot, isBallotLost, snapshot, lastIndex, isTailLost } = this
    const hidden = [this.#isBallotDamaged, this.#isTailDamaged, this.#terms.copy(), new Map(this.#reach)] as const
    return () => {
      Object.assign(this, { sequence, ballot, isBallotLost, snapshot, lastIndex, isTailLost })
      ;[this.#isBallotDamaged, this.#isTailDamaged, this.#terms, this.#reach] = hidden
    }
  }

  /** Whether the entries are still in memory. They are until they are taken, or the log is written. */
  get hasEntries(): boolean {
    return this.#entries !== undefined
  }

  /** Returns the entries behind the snapshot, in order, and drops them from memory. */
  takeEntries(): readonly LogEntry[] {
    const entries = [...(this.#entries?.values() ?? [])].sort((a, b) => a.index - b.index)
    this.forgetEntries()
    return entries
  }

  forgetEntries(): void {
    this.#entries = undefined
  }

  /** Whether a segment has entries of this log that the snapshot does not cover. */
  needs(segment: number): boolean {
    return (this.#reach.get(segment) ?? 0) > this.snapshotIndex
  }

  #loseFrom(index: Index): void {
    this.#truncate(index)
    this.lastIndex = index - 1
    this.#isTailDamaged = true
  }

  #truncate(index: Index): void {
    this.#terms.truncate(index)
    if (index <= this.lastIndex) for (const known of this.#entries?.keys() ?? []) if (known >= index) this.#entries?.delete(known)
    if (index <= this.snapshotIndex + 1) this.#reach.clear()
    this.lastIndex = Math.min(this.lastIndex, Math.max(0, index - 1))
  }

  #compact(snapshot: SnapshotFile): void {
    this.snapshot = snapshot
    this.#terms.compact(snapshot.index)
    this.lastIndex = Math.max(this.lastIndex, snapshot.index)
    for (const index of this.#entries?.keys() ?? []) if (index <= snapshot.index) this.#entries?.delete(index)
    for (const [segment, index] of this.#reach) if (index <= snapshot.index) this.#reach.delete(segment)
  }
}

/** The terms of a log's entries. It stores only where each term begins. */
class TermRuns {
  readonly #runs: { readonly from: Index; readonly term: Term }[] = []

  copy(): TermRuns {
    const copy = new TermRuns()
    for (const run of this.#runs) copy.#runs.push(run)
    return copy
  }

  at(index: Index): Term | undefined {
    return this.#runs.findLast(({ from }) => from <= index)?.term
  }

  append(entries: readonly LogEntry[]): void {
    for (const { index, term } of entries) if (this.#runs.at(-1)?.term !== term) this.#runs.push({ from: index, term })
  }

  truncate(index: Index): void {
    while ((this.#runs.at(-1)?.from ?? 0) >= Math.max(1, index)) this.#runs.pop()
  }

  /** Removes what is only needed before `index`. */
  compact(index: Index): void {
    while ((this.#runs[1]?.from ?? Number.POSITIVE_INFINITY) <= index) this.#runs.shift()
  }
}
