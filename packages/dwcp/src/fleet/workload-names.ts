import type { NodeId, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { nameTaken } from '../workloads/free-name.js'
import type { DirectNews } from './direct-news.js'
import type { FleetCalls } from './fleet-calls.js'
import { Epoch } from './fleet-messages.js'
import type { FleetView } from './fleet-view.js'

/** The node that has a workload. */
export interface Holder {
  readonly node: NodeId
  /** 0 while the workload is starting or arriving there. */
  readonly epoch: number
}

interface NameParts {
  readonly self: NodeId
  readonly view: FleetView
  readonly calls: FleetCalls
  readonly news: Pick<DirectNews, 'refresh'>
  /** The epoch of a workload that runs here, or 0 if it is arriving. */
  readonly epochHere: (workload: WorkloadId) => number | undefined
}

/** In a fleet of up to this many other nodes, all are asked for a name. A larger one asks only those that gossip names. */
const MAX_ASKED = 16
const MAX_SEARCHES = 256
/** A node may claim any epoch, and one that is too high could not grow any more. */
const LastEpoch = v.object({ lastEpoch: v.pipe(Epoch, v.maxValue(2 ** 40)) })
const HasCopy = v.object({ copies: v.pipe(v.array(v.unknown()), v.nonEmpty()) })

/** Finds workloads by name, and keeps a name from being used twice. Gossip may be a moment old, so the nodes themselves are asked. */
export class WorkloadNames {
  readonly #parts: NameParts
  readonly #starting = new Map<WorkloadId, { isAsking: boolean; lostTo?: NodeId; lastEpoch?: number }>()
  readonly #searches = new Map<WorkloadId, Promise<Holder | undefined>>()

  constructor(parts: NameParts) {
    this.#parts = parts
  }

  isStarting(workload: WorkloadId): boolean {
    return this.#starting.has(workload)
  }

  /** The last epoch that the nodes which were asked know of a name that is held. */
  lastEpoch(workload: WorkloadId): number {
    return this.#starting.get(workload)?.lastEpoch ?? 0
  }

  /**
   * Holds a name while `start` runs. With `fleet`, it must not be that of a workload that outlives another node, nor, with `asksFleet`, of
   * any workload of another node.
   * @throws `ERR_OWNERSHIP_EPOCH` if it is in use.
   */
  async claim<T>(workload: WorkloadId, fleet: { readonly asksFleet: boolean } | undefined, start: () => Promise<T>): Promise<T> {
    if (this.#starting.has(workload)) throw nameTaken(workload, `it is starting on ${this.#parts.self}; end it there`)
    const { view } = this.#parts
    const outliving = fleet && view.outlivingHolder(workload)?.node
    if (outliving !== undefined && !view.isMember(outliving))
      throw nameTaken(workload, `it may still run on ${outliving}, whose node is gone; start that node and end it there`)
    const claim: { isAsking: boolean; lostTo?: NodeId } = { isAsking: fleet?.asksFleet === true || outliving !== undefined }
    this.#starting.set(workload, claim)
    try {
      const node = claim.isAsking ? ((await this.#search(workload, true))?.node ?? claim.lostTo) : undefined
      if (node !== undefined) throw nameTaken(workload, `it is on ${node}; end it there`)
      claim.isAsking = false
      return await start()
    } finally {
      this.#starting.delete(workload)
    }
  }

  /** Answers another node's search. Of two nodes that want a name at the same time, the one with the smaller name gets it. */
  answer(workload: WorkloadId, from: NodeId, isStarting: boolean): number | undefined {
    const epoch = this.#parts.epochHere(workload)
    const claim = this.#starting.get(workload)
    if (epoch !== undefined || claim === undefined || !isStarting) return epoch
    if (!claim.isAsking || from > this.#parts.self) return 0
    claim.lostTo = from
    return undefined
  }

  /** Finds a workload on the other nodes. Never rejects. */
  async find(workload: WorkloadId): Promise<Holder | undefined> {
    let search = this.#searches.get(workload)
    if (search === undefined) {
      if (this.#searches.size >= MAX_SEARCHES) return this.#parts.view.holders(workload)[0]
      search = this.#search(workload, false).finally(() => this.#searches.delete(workload))
      this.#searches.set(workload, search)
    }
    return search
  }

  /** Finds a node with a copy of a workload whose owner is gone. It is about to take that over, or knows who has. Never rejects. */
  async findReplica(workload: WorkloadId): Promise<Holder | undefined> {
    const { calls, view } = this.#parts
    const [last] = view.publishedAs(workload).toSorted((one, other) => other.epoch - one.epoch)
    const node = last?.durable?.keepers.find((one) => one !== last.node && view.isAlive(one))
    if (last === undefined || node === undefined) return undefined
    // The record of a node that is gone outlasts the end of its workload.
    const answer = await calls.call(node, { kind: 'copies', workload, after: '' }).catch(() => undefined)
    return v.is(HasCopy, answer) ? { node, epoch: last.epoch } : undefined
  }

  async #search(workload: WorkloadId, isStarting: boolean): Promise<Holder | undefined> {
    const { calls, news, view } = this.#parts
    await news.refresh()
    const listed = view.holders(workload)
    const ask = async (node: NodeId): Promise<Holder | undefined> => {
      try {
        const epoch = await calls.call(node, { kind: 'find', workload, isStarting, wantsLast: isStarting })
        const claim = this.#starting.get(workload)
        if (claim && v.is(LastEpoch, epoch)) claim.lastEpoch = Math.max(claim.lastEpoch ?? 0, epoch.lastEpoch)
        return v.is(Epoch, epoch) ? { node, epoch } : undefined
      } catch {
        // A silent node may still run what it has published.
        return listed.find((holder) => holder.node === node)
      }
    }
    // An untrusted node can claim any epoch.
    const doubt = ({ node }: Holder): number => Number(view.member(node)?.domain === 'untrusted')
    const askAll = async (nodes: readonly NodeId[]): Promise<Holder | undefined> =>
      (await Promise.all(nodes.map(ask)))
        .filter((holder) => holder !== undefined)
        .sort((one, other) => doubt(one) - doubt(other) || other.epoch - one.epoch)[0]
    const likely = listed.flatMap(({ node, migration }) => (migration && view.isAlive(migration.to) ? [node, migration.to] : [node]))
    const found = await askAll(likely.slice(0, MAX_ASKED))
    if (found !== undefined) return found
    const others = view.alive()
    return others.length <= MAX_ASKED ? askAll(others) : undefined
  }
}
