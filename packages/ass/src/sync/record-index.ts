import type { NodeId } from '@dwcp/interface'
import type { Item } from '../reconcile/keyed-set.js'
import type { HeldRecord } from '../replica/replica-types.js'
import { MAX_LIST, type Parcel } from './messages.js'
import type { SyncedReplica } from './sync-host.js'

/** A message takes no further record once it has this size. */
const PIECE_BYTES = 256 * 1024
const NO_INTRODUCTION = new Uint8Array(0)

/** Gossip names a record by the first 48 bits of its id. If two collide, anti-entropy brings the second one. */
export const shortIdOf = (id: string): number => Number.parseInt(id.slice(0, 12), 16)

/** The records that this node offers to its peers, in an order in which they apply. */
export class RecordIndex {
  readonly #replica: SyncedReplica
  readonly #byId = new Map<string, HeldRecord>()
  readonly #byShortId = new Map<number, HeldRecord>()
  readonly #chains = new Map<string, HeldRecord[]>()
  #items: Item[] | undefined

  constructor(replica: SyncedReplica) {
    this.#replica = replica
  }

  add(record: HeldRecord): void {
    if (this.#byId.has(record.id)) return
    this.#byId.set(record.id, record)
    this.#byShortId.set(shortIdOf(record.id), record)
    const chain = this.#chains.get(record.author)
    if (chain === undefined) this.#chains.set(record.author, [record])
    else chain.push(record)
    this.#items = undefined
  }

  drop(id: string): void {
    const record = this.get(id)
    if (record === undefined) return
    this.#byId.delete(id)
    this.#byShortId.delete(shortIdOf(id))
    const chain = this.#chains.get(record.author) ?? []
    chain.splice(chain.indexOf(record), 1)
    if (chain.length === 0) this.#chains.delete(record.author)
    this.#items = undefined
  }

  get(id: string): HeldRecord | undefined {
    return this.#byId.get(id)
  }

  getShort(shortId: number): HeldRecord | undefined {
    return this.#byShortId.get(shortId)
  }

  /** The array is never changed, so a session can keep it. */
  items(): readonly Item[] {
    return (this.#items ??= [...this.#byId.keys()])
  }

  records(): HeldRecord[] {
    return [...this.#byId.values()]
  }

  nodeOf(author: string): NodeId | undefined {
    return this.#firstOf(author)?.node
  }

  /** Packs as many of the first records as fit into one message, and says how many those are. */
  pack(records: readonly (HeldRecord | undefined)[]): { readonly parcels: Parcel[]; readonly served: number } {
    const parcels: Parcel[] = []
    let served = 0
    for (let bytes = 0; served < Math.min(records.length, MAX_LIST) && bytes < PIECE_BYTES; served++) {
      const record = records[served]
      if (record === undefined) continue
      const isFirst = this.#firstOf(record.author)?.id === record.id
      const introduction = (isFirst ? this.#replica.introduction(record.author) : undefined) ?? NO_INTRODUCTION
      parcels.push({ introduction, bytes: record.bytes })
      bytes += introduction.length + record.bytes.length
    }
    return { parcels, served }
  }

  #firstOf(author: string): HeldRecord | undefined {
    return this.#chains.get(author)?.[0]
  }
}
