import { hash } from 'node:crypto'
import { Listeners } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import type { Introduction } from '../batch/author.js'
import type { Batch } from '../batch/batch.js'
import type { Body } from '../batch/body.js'
import { type Entry, fingerprintOf } from '../crdt/entry.js'
import type { HybridClock } from '../crdt/hybrid-clock.js'
import type { Table } from '../crdt/table.js'
import { type Address, costBytesOf, type Space } from '../crdt/write.js'
import { Chain, type HeldBatch, writesOf } from './chain.js'
import type { HeldRecord } from './replica-types.js'

const BATCH_OVERHEAD_BYTES = 512
export const REPLACED_AUTHOR_BYTES = 64

/** `Listeners`, whose private package the published declarations must not name. */
interface News<Arguments extends readonly unknown[]> {
  add(listener: (...values: Arguments) => void): Disposable
  emit(...values: Arguments): void
}

export function batchCostBytes({ writes, replaced }: Body): number {
  return writes.reduce(
    (sum, write) => sum + costBytesOf(write, write),
    BATCH_OVERHEAD_BYTES + REPLACED_AUTHOR_BYTES * (replaced?.size ?? 0),
  )
}

/** Holds records that have been checked, and keeps the table equal to what they say. */
export class RecordSet {
  readonly stored: News<[bytes: Uint8Array]> = new Listeners()
  readonly held: News<[record: HeldRecord, isHeld: boolean]> = new Listeners()
  readonly changed: News<[space: Space, key: string, author: NodeId]> = new Listeners()
  readonly excluded: News<[node: NodeId, proof: Uint8Array]> = new Listeners()
  /** The chains by author. */
  readonly chains: Map<string, Chain> = new Map()
  readonly proofs: Map<NodeId, HeldRecord> = new Map()
  readonly table: Table
  readonly clock: HybridClock
  storedBytes = 0
  readonly #chainsByNode = new Map<NodeId, readonly Chain[]>()

  constructor(table: Table, clock: HybridClock) {
    this.table = table
    this.clock = clock
  }

  /** Returns the chains of a node, the latest first. */
  chainsOf(node: NodeId): readonly Chain[] {
    return this.#chainsByNode.get(node) ?? []
  }

  costBytesOf(node: NodeId): number {
    return this.chainsOf(node).reduce((sum, chain) => sum + chain.costBytes, 0)
  }

  /** Later chains come first, because the rest of an earlier one may build on their checkpoints. */
  records(): HeldRecord[] {
    return [...this.proofs.values(), ...[...this.#chainsByNode.values()].flat().flatMap((chain) => chain.inOrder())]
  }

  introduce(introduction: Introduction): Chain {
    const chain = new Chain(introduction)
    const chains = this.chainsOf(introduction.node)
      .concat(chain)
      .sort((a, b) => b.introduction.since - a.introduction.since)
    if (chains.length > 1) chain.settle(chains)
    this.#chainsByNode.set(introduction.node, chains)
    this.chains.set(introduction.author, chain)
    this.#store(introduction.bytes)
    return chain
  }

  add(chain: Chain, { bytes, sequence, writes, stamp, opensCheckpoint }: Batch, id: string, body: Body): HeldRecord {
    const { node, author } = chain.introduction
    const record: HeldBatch = {
      id,
      bytes,
      node,
      author,
      sequence,
      writes,
      opensCheckpoint,
      replaced: body.replaced,
      costBytes: batchCostBytes(body),
    }
    chain.add(record)
    this.clock.observe(stamp)
    const news: Address[] = body.writes.filter((write) => this.table.put(write, record))
    const dropped = body.replaced === undefined ? [] : this.#settle(node)
    const changes = news.concat(this.#unindex(node, dropped))
    this.#store(bytes)
    this.#announce(record, dropped, changes)
    return record
  }

  /** Drops all that a node has written. Replicas may have seen different parts of it, so only this leaves them equal. */
  exclude(node: NodeId, bytes: Uint8Array): HeldRecord {
    const record: HeldRecord = { id: hash('sha256', `excluded ${node}`), bytes, node, author: '', sequence: 0, writes: 0 }
    const dropped = this.chainsOf(node).flatMap((chain) => chain.inOrder())
    this.proofs.set(node, record)
    this.forget(node, () => true)
    const changes = this.#unindex(node, dropped)
    this.#store(bytes)
    this.#announce(record, dropped, changes)
    this.excluded.emit(node, bytes)
    return record
  }

  forget(node: NodeId, isUnwanted: (chain: Chain) => boolean): void {
    for (const { introduction } of this.chainsOf(node).filter(isUnwanted)) {
      this.chains.delete(introduction.author)
      this.storedBytes -= introduction.bytes.length
    }
    this.#chainsByNode.set(
      node,
      this.chainsOf(node).filter((chain) => !isUnwanted(chain)),
    )
  }

  #settle(node: NodeId): HeldBatch[] {
    const chains = this.chainsOf(node)
    const dropped = chains.flatMap((chain) => chain.settle(chains))
    const shortened = new Set(dropped.map(({ author }) => author))
    this.forget(node, (chain) => chain.batches.size === 0 && shortened.has(chain.introduction.author))
    return dropped
  }

  /** Takes dropped batches out of the table, and returns where that has changed a value. */
  #unindex(node: NodeId, dropped: readonly HeldBatch[]): Address[] {
    for (const { bytes } of dropped) this.storedBytes -= bytes.length
    const { table } = this
    const gone = dropped.flatMap((batch) => writesOf(batch).filter((write) => table.cell(write, node)?.source === batch))
    if (gone.length === 0) return []
    const entries = new Map<Entry, Address>(gone.map((write) => [table.entry(write.space, write.key), write]))
    const before = [...entries].map(([entry, address]) => ({ address, fingerprint: fingerprintOf(entry) }))
    for (const write of gone) table.remove(write, node)
    // The removed cells may have hidden writes of batches that stay.
    for (const batch of this.chainsOf(node).flatMap((chain) => chain.inOrder()))
      for (const write of writesOf(batch)) table.put(write, batch)
    return before
      .filter(({ address, fingerprint }) => fingerprintOf(table.entry(address.space, address.key)) !== fingerprint)
      .map(({ address }) => address)
  }

  #store(bytes: Uint8Array): void {
    this.storedBytes += bytes.length
    this.stored.emit(bytes)
  }

  #announce(record: HeldRecord, dropped: readonly HeldRecord[], changes: readonly Address[]): void {
    this.held.emit(record, true)
    for (const batch of dropped) this.held.emit(batch, false)
    let last: Address | undefined
    for (const change of changes) {
      if (change.key !== last?.key || change.space !== last.space) this.changed.emit(change.space, change.key, record.node)
      last = change
    }
  }
}
