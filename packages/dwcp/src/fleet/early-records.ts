import type { OwnedMap } from '@dwcp/ass'
import type { Clock, NodeId } from '@dwcp/interface'
import type { EarlyRecord } from './fleet-messages.js'

interface Entry {
  readonly owner: NodeId
  readonly key: string
  readonly value?: unknown
}

/** The key of the number that a node has given its last write. All records with a lower one are outdated by that write. */
export const WRITTEN_KEY = 'written'
/** Further records of a node wait for gossip. */
const OF_NODE_MAX = 4096

/** The fleet's shared records, with those of workloads in their place that were told directly and that gossip has yet to bring. */
export class EarlyRecords {
  readonly #shared: OwnedMap<unknown>
  readonly #early = new Map<NodeId, Map<string, EarlyRecord & { readonly position: number }>>()
  #listener: ((entry: Entry) => void) | undefined
  /** It begins with the time, so that a position from before a restart is a lower one. */
  #position: number
  /** Whether any node has numbered a write, and may therefore hold records back. */
  isInUse: boolean

  constructor(shared: OwnedMap<unknown>, clock: Clock) {
    this.#shared = shared
    this.#position = Math.floor(clock.nowMs())
    this.isInUse = shared.entries().some(({ key }) => key === WRITTEN_KEY)
  }

  entries(): readonly Entry[] {
    return this.#shared.entries().filter(({ key }) => key !== WRITTEN_KEY)
  }

  /** There can be only one listener. */
  onChange(listener: (entry: Entry) => void): Disposable {
    this.#listener = listener
    return this.#shared.onChange((entry) => {
      if (entry.key === WRITTEN_KEY) this.#dropOutdated(entry.owner)
      else if (!this.#early.get(entry.owner)?.has(entry.key)) listener(entry)
    })
  }

  take(told: EarlyRecord): void {
    const { node, number, record } = told
    if (!('workload' in record) || number <= (this.writtenBy(node) ?? 0)) return
    const key = `workloads/${record.workload.id}`
    const records = this.#early.get(node) ?? new Map()
    const former: EarlyRecord | undefined = records.get(key)
    if (former === undefined ? records.size >= OF_NODE_MAX : number <= former.number) return
    this.#early.set(node, records.set(key, { ...told, position: ++this.#position }))
    this.#listener?.({ owner: node, key, value: record })
  }

  /** The records that have come after a position, the oldest first. */
  since(position: number): readonly (EarlyRecord & { readonly position: number })[] {
    const all = [...this.#early.values()].flatMap((records) => [...records.values()])
    // A higher position is from a former process whose clock was ahead.
    const after = position > this.#position ? 0 : position
    return all.filter((one) => one.position > after).sort((one, other) => one.position - other.position)
  }

  writtenBy(node: NodeId): number | undefined {
    const number = this.#shared.get(node, WRITTEN_KEY)
    return typeof number === 'number' ? number : undefined
  }

  #dropOutdated(owner: NodeId): void {
    this.isInUse = true
    // A node that was downgraded or forgotten has no number any more.
    const written = this.writtenBy(owner) ?? Infinity
    const records = this.#early.get(owner)
    for (const [key, { number }] of records ?? []) {
      if (number > written) continue
      records?.delete(key)
      this.#listener?.({ owner, key, value: this.#shared.get(owner, key) })
    }
    if (records?.size === 0) this.#early.delete(owner)
  }
}
