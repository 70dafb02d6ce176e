import { hash } from 'node:crypto'
import type { NodeId, SignedItem } from '@dwcp/interface'
import { RECORD } from '../batch/author.js'
import { decodeBatch, idOf, peekBatch } from '../batch/batch.js'
import { decodeBody } from '../batch/body.js'
import { isSystemSpace } from '../spaces.js'
import { Budget, COSTS } from './budget.js'
import type { Parcel } from './messages.js'
import { type Orphan, OrphanPool } from './orphan-pool.js'
import type { SyncContext } from './sync-context.js'
import type { SyncedReplica } from './sync-host.js'

const MAX_UNVERIFIABLE = 65_536

interface Unendorsed {
  readonly item: SignedItem
  /** The introduction or the proof that waits for the check. */
  readonly bytes: Uint8Array
  readonly parcel: Parcel
}

/** Puts arriving records into the replica: it checks endorsements, charges budgets, and keeps orphans. */
export class Inbox {
  readonly orphans: OrphanPool = new OrphanPool()
  readonly #context: SyncContext
  readonly #replica: SyncedReplica
  readonly #authors: Budget
  /**
   * Authors and records of former members whose endorsement does not verify here, as under a retired authority. Nothing waits for
   * them. They are noted with the peer that sent them, so that a liar cannot keep this node from getting a record from others.
   */
  readonly #unverifiable = new Set<string>()

  /** Counts the batches that were turned away because their author's budget was spent. */
  #throttled = 0

  constructor(context: SyncContext, replica: SyncedReplica) {
    this.#context = context
    this.#replica = replica
    this.#authors = new Budget(context.host, context.tuning.authorBytesPerSecond)
  }

  /** `done` learns whether nothing of the parcels has to be fetched again. It waits up to `patience` rounds of gossip for authors' budgets. */
  deliver(peer: NodeId, parcels: readonly Parcel[], done: (isComplete: boolean) => void, patience = 0): void {
    const { host, links, tuning, view } = this.#context
    const unendorsed: Unendorsed[] = []
    for (const parcel of parcels) {
      const batch = peekBatch(parcel.bytes)
      const bytes = batch === undefined ? parcel.bytes : parcel.introduction
      if (bytes.length === 0) continue
      const receipt = this.#replica.receive(bytes)
      // A proof has two signatures, and is checked now and when it is applied.
      if (bytes[0] === RECORD.proof) links.budget.charge(peer, 4 * COSTS.signature)
      else if (receipt.status !== 'known') links.budget.charge(peer, COSTS.signature)
      if (receipt.status === 'refused') links.suspect(peer, receipt.reason)
      if (receipt.status === 'unendorsed' && !this.#authors.isSpent(receipt.item.signer))
        unendorsed.push({ item: receipt.item, bytes, parcel })
    }
    const apply = (): void => {
      const throttled = this.#throttled
      const rest = parcels.filter(({ bytes }) => !this.#receiveWithOrphans(peer, bytes))
      if (patience === 0 || this.#throttled === throttled) done(rest.length === 0)
      else host.after(tuning.gossipMs, () => this.deliver(peer, rest, done, patience - 1))
    }
    if (unendorsed.length === 0) return apply()
    host.verify(
      // A member signs its data anew with its present key. A node that has left cannot, so others hand on what it wrote.
      unendorsed.map(({ item }) => ({ ...item, acceptsFormerKey: item.signer !== peer && !view.isPresent(item.signer) })),
      (results) => {
        for (const [at, { item, bytes, parcel }] of unendorsed.entries()) {
          if (results[at] === true) this.#replica.receive(bytes, true)
          else if (!view.isPresent(item.signer) || bytes === parcel.bytes)
            this.#noteUnverifiable(peer, peekBatch(parcel.bytes)?.author ?? hash('sha256', bytes))
        }
        apply()
      },
    )
  }

  isUnverifiable(peer: NodeId, idOrAuthor: string): boolean {
    return this.#unverifiable.has(`${idOrAuthor} ${peer}`)
  }

  /** Gives unverifiable records another try, because their authors may have been admitted since. */
  reconsider(): void {
    this.#unverifiable.clear()
  }

  expire(): void {
    this.#authors.expire()
    this.orphans.expire(this.#context.host.monotonicMs())
  }

  #noteUnverifiable(peer: NodeId, idOrAuthor: string): void {
    if (this.#unverifiable.size === MAX_UNVERIFIABLE) this.reconsider()
    this.#unverifiable.add(`${idOrAuthor} ${peer}`)
  }

  #receiveWithOrphans(peer: NodeId, bytes: Uint8Array): boolean {
    const released: Orphan[] = []
    const isSettled = this.#receive(peer, bytes, released)
    for (const orphan of released) this.#receive(orphan.peer, orphan.bytes, released)
    return isSettled
  }

  #receive(peer: NodeId, bytes: Uint8Array, released: Orphan[]): boolean {
    const { host, index, links } = this.#context
    const batch = peekBatch(bytes)
    const node = batch && index.nodeOf(batch.author)
    if (node !== undefined && this.#authors.isSpent(node)) {
      this.#throttled += 1
      return false
    }
    if (batch !== undefined && !host.sharesWith(peer) && !isOfSystem(bytes)) return false
    const receipt = this.#replica.receive(bytes)
    if (receipt.status === 'known') return true
    links.budget.charge(peer, COSTS.signature)
    switch (receipt.status) {
      case 'applied': {
        // An author pays only for what it has signed, and only once. Otherwise others could spend its budget.
        const { record } = receipt
        this.#authors.charge(record.node, bytes.length + COSTS.signature + record.writes * COSTS.write)
        links.budget.charge(peer, record.writes * COSTS.write)
        released.push(...this.orphans.take(record.author, record.sequence + 1))
        return true
      }
      case 'unknown-author':
      case 'orphan':
        if (receipt.status === 'unknown-author' && this.isUnverifiable(peer, receipt.author)) {
          this.#noteUnverifiable(peer, idOf(decodeBatch(bytes)))
          return true
        }
        this.orphans.add({ peer, author: receipt.author, sequence: batch?.sequence ?? 0, bytes, arrivedAtMs: host.monotonicMs() })
        return false
      case 'refused':
        links.suspect(peer, receipt.reason)
        return false
      case 'unendorsed':
        return this.isUnverifiable(peer, hash('sha256', bytes))
      default:
        return receipt.status === 'convicted'
    }
  }
}

/** Whether a batch writes only what its node says about itself. */
function isOfSystem(bytes: Uint8Array): boolean {
  try {
    return decodeBody(decodeBatch(bytes), '').writes.every(({ space }) => isSystemSpace(space))
  } catch {
    return false
  }
}
