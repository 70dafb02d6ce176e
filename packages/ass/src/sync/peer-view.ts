import type { NodeId, Random, RosterEntry } from '@dwcp/interface'
import { viewSize } from './tuning.js'

/**
 * The members, and the few of them that this node gossips with. The first half of those stay for as long as they are members, so that a
 * flood of new members cannot surround the node. The others are drawn anew, so that a bad first draw does not last.
 */
export class PeerView {
  readonly #random: Random
  #members = new Map<NodeId, RosterEntry>()
  #present: NodeId[] = []
  #peers: NodeId[] = []

  constructor(random: Random) {
    this.#random = random
  }

  /** The members that are not gone. */
  get present(): readonly NodeId[] {
    return this.#present
  }

  get peers(): readonly NodeId[] {
    return this.#peers
  }

  member(id: NodeId): RosterEntry | undefined {
    return this.#members.get(id)
  }

  isPresent(id: NodeId): boolean {
    return (this.#members.get(id)?.state ?? 'gone') !== 'gone'
  }

  /** Returns the members that are alive now and were not before. */
  update(members: readonly RosterEntry[]): NodeId[] {
    const appeared = members.filter(({ id, state }) => state === 'alive' && this.member(id)?.state !== 'alive').map(({ id }) => id)
    this.#members = new Map(members.map((member) => [member.id, member]))
    this.#present = [...this.#members.keys()].filter((id) => this.isPresent(id))
    const size = viewSize(this.#present.length)
    this.#peers = this.#peers.filter((id) => this.isPresent(id)).slice(0, size)
    while (this.#peers.length < size) {
      const drawn = this.#draw()
      if (drawn !== undefined && !this.#peers.includes(drawn)) this.#peers.push(drawn)
    }
    // A newcomer gets into as many views as any other member is in.
    for (const id of appeared) if (this.#random.uint32() % this.#present.length < size) this.#admit(id)
    return appeared
  }

  /** Replaces one of the peers that do not stay. */
  rotate(): void {
    const drawn = this.#draw()
    if (drawn !== undefined) this.#admit(drawn)
  }

  #draw(): NodeId | undefined {
    return this.#present[this.#random.uint32() % this.#present.length]
  }

  #admit(id: NodeId): void {
    const staying = this.#peers.length >> 1
    if (!this.#peers.includes(id)) this.#peers[staying + (this.#random.uint32() % (this.#peers.length - staying))] = id
  }
}
