import { ByteWriter } from '@dwcp/base'
import { encodeAgreement, partitionOf, withTimestamp } from '../group/state/proposal.js'
import { configurationFrom } from '../raft/configuration.js'
import type { Entry, Payload, SnapshotMark } from '../raft/entry.js'
import type { MemberId } from '../raft/quorum.js'
import { decodeItems, readDigest, writeDigest } from '../wire/pbft-codec.js'
import { wireReader } from '../wire/wire-reader.js'
import { faultsOf, votersOnly } from './data/configuration.js'
import { type Batch, type Digest, type Item, type NextEpoch, NO_DIGEST, type Statement } from './data/message.js'
import type { PbftSnapshot } from './data/stored.js'
import { CHECKPOINT_BATCHES } from './options.js'
import { orderBytes, type Signatures } from './signatures.js'

/** Names a request among those of its author. */
export type Cursor = Pick<Statement, 'view' | 'sequence'>

/** A place at which all members may take a snapshot. The places of an epoch are numbered from 1. */
export interface SnapshotPoint {
  readonly mark: SnapshotMark
  readonly number: number
}

/** What the log remembers of a member. */
interface Author {
  readonly id: MemberId
  cursor: Cursor
  /** The version of each state machine that it has offered. */
  readonly offers: Map<string, number>
  /** The digests of its latest orders. */
  orders: readonly Digest[]
}

const MACHINES_MAX = 256
const ORDERS_MAX = 8
const SNAPSHOT_BYTES = 33_554_432
const NO_CURSOR: Cursor = { view: 0, sequence: 0 }

/** Each author's requests are executed in their order and once, so that a primary can neither repeat nor reorder them. */
export const follows = (next: Cursor, last: Cursor): boolean =>
  next.view === last.view ? next.sequence === last.sequence + 1 : next.view > last.view && next.sequence === 1

export const isPast = (one: Cursor, last: Cursor): boolean =>
  one.view < last.view || (one.view === last.view && one.sequence <= last.sequence)

/** Turns decided batches into entries of the log. It is deterministic, and what a liar has put into a request cannot stop it. */
export class Execution {
  readonly #signatures: Signatures
  readonly #authors = new Map<MemberId, Author>()
  #entries: Entry[] = []
  #points = 0
  #sincePoint = { entries: 0, bytes: 0 }
  /** The digest of the state with which the epoch began. */
  origin: Digest = NO_DIGEST
  /** Covers that state and all batches up to `sequence`. */
  chain: Digest = NO_DIGEST
  sequence = 0
  index = 0
  timeMs = 0
  /** Set once an order has ended the epoch. */
  next: NextEpoch | undefined

  constructor(signatures: Signatures, snapshot: PbftSnapshot | undefined) {
    this.#signatures = signatures
    for (const member of signatures.configuration.members)
      this.#authors.set(member, { id: member, cursor: NO_CURSOR, offers: new Map(), orders: [] })
    if (snapshot === undefined) return
    const { digest, mark } = snapshot
    this.sequence = mark.term
    this.index = mark.index
    this.origin = digest
    this.chain = digest
    if (mark.protocolState) this.#read(mark.protocolState)
  }

  get isSealed(): boolean {
    return this.next !== undefined
  }

  cursorOf(member: MemberId): Cursor {
    return this.#authors.get(member)?.cursor ?? NO_CURSOR
  }

  /** Commands count only for a machine that an honest member has mounted. The log would wait for any other one for ever. */
  serves(machine: string): boolean {
    return this.#count(({ offers }) => offers.has(machine)) > faultsOf(this.#authors.size)
  }

  /** Executes the next batch. After the seal, requests only move their cursors. */
  execute(digest: Digest, batch: Batch): { readonly entries: readonly Entry[]; readonly point: SnapshotPoint | undefined } {
    this.sequence += 1
    this.chain = this.#signatures.ofChain(this.chain, digest)
    this.timeMs = Math.max(this.timeMs, batch.timeMs)
    for (const { body, statement } of batch.requests) {
      const author = this.#authors.get(statement.signer)
      this.#sincePoint.bytes += body.length
      if (author === undefined || !follows(statement, author.cursor)) continue
      author.cursor = { view: statement.view, sequence: statement.sequence }
      for (const item of orNothing(() => decodeItems(body)) ?? []) if (!this.isSealed) this.#executeItem(author, item)
    }
    this.#sincePoint.entries += Math.max(1, this.#entries.length)
    const point = this.#isAtPoint() ? this.#point() : undefined
    return { entries: this.#entries.splice(0), point }
  }

  #executeItem(author: Author, item: Item): void {
    if (item.kind === 'command') {
      if (this.serves(orNothing(() => partitionOf(item.proposal)) ?? ''))
        this.#add({ kind: 'command', command: withTimestamp(this.timeMs, item.proposal), author: author.id })
    } else if (item.kind === 'offer') this.#offer(author, item.machine, item.version)
    else this.#order(author, item)
  }

  /** A version is agreed when every member has offered it. */
  #offer({ offers }: Author, machine: string, version: number): void {
    if (machine === '' || (!offers.has(machine) && offers.size >= MACHINES_MAX)) return
    offers.set(machine, version)
    const common = Math.min(...[...this.#authors.values()].map((one) => one.offers.get(machine) ?? 0))
    if (common > 1) this.#add({ kind: 'command', command: withTimestamp(this.timeMs, encodeAgreement(machine, common)) })
  }

  /** An operator's order counts by itself. Without one, f + 1 members can change members and keys, but never weaken the protocol. */
  #order(author: Author, { next, reason, signature }: Item & { readonly kind: 'order' }): void {
    const { configuration, cryptography, epochId } = this.#signatures
    const digest = cryptography.hash(orderBytes(epochId, next))
    author.orders = [...author.orders.filter((one) => one !== digest), digest].slice(-ORDERS_MAX)
    const isAgreed =
      next.pbft !== undefined && this.#count(({ orders }) => orders.includes(digest)) > faultsOf(configuration.members.length)
    if (!isAgreed && !this.#signatures.isOrdered(next, signature)) return
    this.#add({ kind: 'seal', next: votersOnly(next.members), reason, pbft: next.pbft })
    this.next = next
  }

  #count(isSo: (author: Author) => boolean): number {
    let count = 0
    for (const author of this.#authors.values()) if (isSo(author)) count += 1
    return count
  }

  #add(payload: Payload): void {
    this.index += 1
    this.#entries.push({ index: this.index, term: this.sequence, payload })
  }

  #isAtPoint(): boolean {
    const { bytes, entries } = this.#sincePoint
    const isLong = entries >= this.#signatures.configuration.snapshotEntries || bytes >= SNAPSHOT_BYTES
    return isLong && !this.isSealed && this.sequence % CHECKPOINT_BATCHES === 0
  }

  /** An empty entry marks the place, which the last command may not. */
  #point(): SnapshotPoint {
    this.#add({ kind: 'empty' })
    this.#points += 1
    this.#sincePoint = { entries: 0, bytes: 0 }
    const configuration = configurationFrom(votersOnly(this.#signatures.configuration.members))
    return { mark: { index: this.index, term: this.sequence, configuration, protocolState: this.#write() }, number: this.#points }
  }

  #write(): Uint8Array {
    const to = writeDigest(writeDigest(new ByteWriter(), this.origin), this.chain).u64(this.timeMs).u64(this.#points)
    for (const { cursor, offers, orders } of this.#authors.values()) {
      to.u64(cursor.view).u64(cursor.sequence).u16(offers.size)
      for (const [machine, version] of offers) to.text16(machine).u32(version)
      to.u8(orders.length)
      for (const order of orders) writeDigest(to, order)
    }
    return to.finish()
  }

  #read(bytes: Uint8Array): void {
    const from = wireReader(bytes)
    this.origin = readDigest(from)
    this.chain = readDigest(from)
    this.timeMs = from.u64()
    this.#points = from.u64()
    for (const author of this.#authors.values()) {
      author.cursor = { view: from.u64(), sequence: from.u64() }
      for (let left = from.u16(); left > 0; left -= 1) author.offers.set(from.text16(), from.u32())
      author.orders = Array.from({ length: from.u8() }, () => readDigest(from))
    }
    from.end()
  }
}

/** What a member has signed need not be readable. All members skip it alike. */
function orNothing<Value>(read: () => Value): Value | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
