import type { MemberId } from '../raft/quorum.js'
import { type Batch, type Certificate, type Digest, EMPTY_BATCH, type Statement } from './data/message.js'
import type { PbftRecord } from './data/stored.js'
import { AHEAD_BATCHES, WINDOW_BATCHES } from './options.js'
import type { Replica } from './replica.js'

export interface Vote {
  readonly view: number
  readonly digest: Digest
}

/** Notes a member's vote, unless a later one is known. @returns how many members have given the same one. */
export function countVote(votes: Map<MemberId, Vote>, from: MemberId, { digest, view }: Vote): number {
  if ((votes.get(from)?.view ?? -1) >= view) return 0
  votes.set(from, { view, digest })
  let count = 0
  for (const vote of votes.values()) if (vote.view === view && vote.digest === digest) count += 1
  return count
}

/** What a member knows of one sequence number. */
export class Slot {
  readonly sequence: number
  /** Every batch that this member has accepted here, since a later view may come back to any of them. */
  readonly batches: Map<Digest, Batch> = new Map()
  /** The latest vote of each member. */
  readonly prepares: Map<MemberId, Statement> = new Map()
  readonly accepts: Map<MemberId, Vote> = new Map()
  readonly commits: Map<MemberId, Vote> = new Map()
  /** What members say that they have executed here. */
  readonly reports: Map<MemberId, Digest> = new Map()
  /** This member's latest vote, and when it gave it. */
  accepted: Vote | undefined
  acceptedMs = 0
  /** Whether it has sent that vote only as an `accept`, or as a proposal that asks for those. */
  isFast = false
  prepared: Certificate | undefined
  decided: Digest | undefined

  constructor(sequence: number) {
    this.sequence = sequence
  }
}

/** The sequence numbers that are still voted on, or wait for their execution. */
export class Slots {
  readonly #replica: Replica
  readonly #slots = new Map<number, Slot>()
  readonly emptyDigest: Digest

  constructor(replica: Replica) {
    this.#replica = replica
    this.emptyDigest = replica.signatures.ofBatch(EMPTY_BATCH)
  }

  /** Whether this member keeps what it hears of the sequence number. Its votes are forgotten only where it never votes again. */
  isKept(sequence: number): boolean {
    const { executed, stable } = this.#replica
    return sequence > Math.min(stable.sequence, executed) && sequence <= executed + AHEAD_BATCHES
  }

  /** Whether it also votes there. */
  isInWindow(sequence: number): boolean {
    return this.isKept(sequence) && sequence <= this.#replica.stable.sequence + WINDOW_BATCHES
  }

  find(sequence: number): Slot | undefined {
    return this.#slots.get(sequence)
  }

  at(sequence: number): Slot {
    const slot = this.#slots.get(sequence) ?? new Slot(sequence)
    this.#slots.set(sequence, slot)
    return slot
  }

  /** The slots behind a sequence number, in order. */
  behind(sequence: number): readonly Slot[] {
    return [...this.#slots.values()].filter((slot) => slot.sequence > sequence).sort((one, other) => one.sequence - other.sequence)
  }

  batchOf(slot: Slot, digest: Digest): Batch | undefined {
    return digest === this.emptyDigest ? EMPTY_BATCH : slot.batches.get(digest)
  }

  /** Changes a slot as the record says, and has the record written. */
  record(record: PbftRecord): void {
    this.replay(record)
    this.#replica.outbox.record(record)
  }

  replay(record: PbftRecord): void {
    if (record.kind === 'batch') this.at(record.sequence).batches.set(record.digest, record.batch)
    else if (record.kind === 'accepted') this.at(record.sequence).accepted = { view: record.view, digest: record.digest }
    else if (record.kind === 'decided') this.at(record.sequence).decided = record.digest
    else if (record.kind === 'prepared') this.at(record.certificate.sequence).prepared = record.certificate
    else this.#replica.stable = record.certificate
  }

  decide({ decided, sequence }: Slot, digest: Digest): void {
    if (decided === undefined) this.record({ kind: 'decided', sequence, digest })
  }

  /** Drops what is both executed and stable. */
  collect(): void {
    const last = Math.min(this.#replica.stable.sequence, this.#replica.executed)
    for (const sequence of this.#slots.keys()) if (sequence <= last) this.#slots.delete(sequence)
  }
}
