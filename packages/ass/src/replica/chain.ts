import type { KeyObject } from 'node:crypto'
import { type Introduction, publicKeyOf } from '../batch/author.js'
import { type Batch, decodeBatch } from '../batch/batch.js'
import { decodeBody, type Replaced } from '../batch/body.js'
import type { Write } from '../crdt/write.js'
import type { HeldRecord } from './replica-types.js'

export interface HeldBatch extends HeldRecord {
  readonly costBytes: number
  readonly opensCheckpoint: boolean
  readonly replaced: Replaced | undefined
}

export const writesOf = ({ bytes, node }: HeldRecord): readonly Write[] => decodeBody(decodeBatch(bytes), node).writes

/** The batches that a replica holds of one author. */
export class Chain {
  readonly introduction: Introduction
  readonly batches: Map<number, HeldBatch> = new Map()
  /** Checkpoints have replaced the batches up to this sequence number. */
  floor = 0
  /** The highest sequence number that is held or replaced. */
  head = 0
  costBytes = 0
  /** What the latest checkpoint of this chain replaces of others. */
  replaced: Replaced | undefined
  #publicKey: KeyObject | undefined

  constructor(introduction: Introduction) {
    this.introduction = introduction
  }

  get publicKey(): KeyObject {
    this.#publicKey ??= publicKeyOf(this.introduction)
    return this.#publicKey
  }

  inOrder(): HeldBatch[] {
    return [...this.batches.values()].sort((a, b) => a.sequence - b.sequence)
  }

  /** Whether a batch depends on nothing that is missing. */
  supports({ sequence, opensCheckpoint }: Batch | HeldBatch): boolean {
    return opensCheckpoint || sequence === this.floor + 1 || this.batches.has(sequence - 1)
  }

  /** Returns a held batch that cannot be in one chain with this one. */
  contradiction({ sequence, previous }: Batch, id: string): HeldBatch | undefined {
    const [before, same, after] = [-1, 0, 1].map((step) => this.batches.get(sequence + step))
    if (same !== undefined && same.id !== id) return same
    if (before !== undefined && before.id !== previous) return before
    return after !== undefined && decodeBatch(after.bytes).previous !== id ? after : undefined
  }

  add(batch: HeldBatch): void {
    this.batches.set(batch.sequence, batch)
    this.costBytes += batch.costBytes
    this.head = Math.max(this.head, batch.sequence)
  }

  /**
   * Drops and returns the batches that checkpoints replace. The floor follows from the held batches alone, and is never remembered:
   * otherwise a liar could split the replicas with a checkpoint that only some of them ever see.
   *
   * @param chains All chains of the node. The later ones must be settled already.
   */
  settle(chains: readonly Chain[]): HeldBatch[] {
    const { author, since } = this.introduction
    this.floor = Math.max(0, ...chains.map((other) => (other.introduction.since > since ? (other.replaced?.get(author) ?? 0) : 0)))
    const dropped = this.#dropUnsupported()
    const held = this.inOrder()
    const closing = held.findLast((batch) => batch.replaced !== undefined)
    const opening = held.findLast((batch) => batch.opensCheckpoint && batch.sequence <= (closing?.sequence ?? 0))
    this.replaced = closing?.replaced
    this.head = held.at(-1)?.sequence ?? this.floor
    if (opening === undefined) return dropped
    this.floor = opening.sequence - 1
    return [...dropped, ...this.#dropUnsupported()]
  }

  #dropUnsupported(): HeldBatch[] {
    const dropped: HeldBatch[] = []
    for (const batch of this.inOrder()) {
      if (batch.sequence > this.floor && this.supports(batch)) continue
      this.batches.delete(batch.sequence)
      this.costBytes -= batch.costBytes
      dropped.push(batch)
    }
    return dropped
  }
}
