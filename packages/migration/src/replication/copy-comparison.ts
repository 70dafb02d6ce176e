import type { DiskContent, Grant, MessageTransport, NodeId } from '@dwcp/interface'
import { type LinkId, type Message, post } from './messages.js'

/** The link of a comparison. The links over which the owner writes have higher numbers. */
export const COMPARISON_LINK = 1

/**
 * Asks the other nodes of a workload's replica set what they have. A node does this before it goes on from a copy that an earlier process
 * has left, because its disk may have come back from a snapshot. The log that ends with the highest term and index has every answer of the
 * others.
 */
export class CopyComparison {
  readonly #transport: MessageTransport
  readonly #id: LinkId
  readonly #own: DiskContent | undefined
  readonly #others: readonly NodeId[]
  readonly #contents = new Map<NodeId, DiskContent | undefined>()
  /** The nodes that know that they have every answer. If one of them is heard, the others need not be. */
  readonly #proven = new Set<NodeId>()

  /** @param others - Members that are asked although they may not be in the replica set. */
  constructor(transport: MessageTransport, { epoch, workload }: Grant, own: DiskContent | undefined, others: readonly NodeId[]) {
    this.#transport = transport
    this.#id = { workload, epoch, link: COMPARISON_LINK }
    this.#own = own
    this.#others = others
  }

  /** The node with the newest copy, in the replica set or not. Undefined if no copy is newer than this node's. */
  get newest(): NodeId | undefined {
    return this.#newest([...this.#contents.keys()])
  }

  /** Whether the members outside the replica set can add nothing. */
  get isComplete(): boolean {
    return this.#others.every((node) => this.#contents.has(node))
  }

  receive(from: NodeId, message: Message): void {
    if (message.epoch !== this.#id.epoch || message.link !== this.#id.link) return
    if (message.kind === 'opened') this.#contents.set(from, message.content)
    if (message.kind === 'alive') this.#proven.add(from)
  }

  /** Asks each of these nodes for its copy, or to take over if it has the newest one. */
  ask(replicaSet: readonly NodeId[]): void {
    const newest = this.#newest(replicaSet)
    for (const node of new Set([...replicaSet, ...this.#others]))
      post(this.#transport, node, this.#id, { kind: node === newest ? 'resign' : 'open' })
  }

  /** Why this node may not go on from its own copy, given these nodes of the replica set. Undefined if it may. */
  objection(replicaSet: readonly NodeId[]): string | undefined {
    const newest = this.#newest(replicaSet)
    if (newest !== undefined) return `${newest} has a newer copy, and was asked to take over`
    const unheard = replicaSet.filter((node) => !this.#contents.has(node))
    if (unheard.length === 0 || replicaSet.some((node) => this.#proven.has(node) && this.#contents.get(node))) return undefined
    return `a newer copy may be on ${unheard.join(', ')}: start that node, or bury it if its disk is lost for good`
  }

  #newest(replicaSet: readonly NodeId[]): NodeId | undefined {
    const newer = replicaSet.filter((node) => lead(this.#contents.get(node), this.#own) > 0)
    return newer.toSorted((one, other) => lead(this.#contents.get(other), this.#contents.get(one)))[0]
  }
}

/** Positive if the first log ends later than the second. Terms also grow from one workload to the next with the same name. */
function lead(one: DiskContent | undefined, other: DiskContent | undefined): number {
  const none = { index: -1, term: -1 }
  const ours = one?.ends.at(-1) ?? none
  const theirs = other?.ends.at(-1) ?? none
  return ours.term - theirs.term || ours.index - theirs.index
}
