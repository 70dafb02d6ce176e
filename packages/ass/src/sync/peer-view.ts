import type { NodeId, Random, RosterEntry } from '@dwcp/interface/internal'
import { SMALL_FLEET, viewSize } from './tuning.js'

/** How many peers a node draws besides its neighbours. Liars can choose names that make them neighbours, but cannot choose these. */
const DRAWN_BESIDES_NEIGHBOURS = 2
/** One in this many comparisons is with any member, at the price of a connection. */
const DIALLING_ROUNDS = { small: 24, large: 120 }

/**
 * The members, and the few of them that this node gossips with. The first half of those stay for as long as they are members, so that a
 * flood of new members cannot surround the node. The others are drawn anew, so that a bad first draw does not last.
 * A node that has neighbours gossips with those and draws only a few more, so that its connections do not grow with the fleet.
 */
export class PeerView {
  readonly #random: Random
  readonly #neighbours: () => readonly NodeId[] | undefined
  #members = new Map<NodeId, RosterEntry>()
  #present: NodeId[] = []
  #peers: NodeId[] = []
  readonly #lots = new Map<NodeId, number>()

  constructor(random: Random, neighbours: () => readonly NodeId[] | undefined = () => undefined) {
    this.#random = random
    this.#neighbours = neighbours
  }

  /** The members that are not gone. */
  get present(): readonly NodeId[] {
    return this.#present
  }

  /** Whether this node is one of many, and has sessions with only a few neighbours. */
  get isLarge(): boolean {
    return this.#present.length > SMALL_FLEET && this.#neighbours() !== undefined
  }

  get peers(): readonly NodeId[] {
    const neighbours = this.#neighbours()?.filter((id) => this.isPresent(id))
    return neighbours === undefined ? this.#peers : [...new Set([...neighbours, ...this.#peers])]
  }

  /** The peer with which to compare in this round, if the node compares in one of `stride` rounds. */
  partner(round: number, stride = 1): NodeId | undefined {
    const neighbours = this.#neighbours()?.filter((id) => this.isPresent(id))
    if (neighbours === undefined) return this.#peers[round % this.#peers.length]
    const dials = neighbours.length === 0 || round % DIALLING_ROUNDS[this.isLarge ? 'large' : 'small'] === 0
    return dials ? this.#draw() : neighbours[Math.floor(round / stride) % neighbours.length]
  }

  /** Whether telling a peer may cost a new session, in a fleet where all nodes would open theirs at the same moment. */
  isDistant(peer: NodeId): boolean {
    return this.isLarge && this.#neighbours()?.includes(peer) === false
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
    if (this.#neighbours() !== undefined) {
      this.#drawLots()
      return appeared
    }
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

  /** Replaces one of the peers that do not stay. With neighbours all stay, since each new peer needs a connection. */
  rotate(): void {
    const drawn = this.#neighbours() === undefined ? this.#draw() : undefined
    if (drawn !== undefined) this.#admit(drawn)
  }

  /** Each member keeps its lot. Keeping the first peers instead would put the node that everybody has joined into every view. */
  #drawLots(): void {
    for (const id of this.#lots.keys()) if (!this.isPresent(id)) this.#lots.delete(id)
    const least: (readonly [NodeId, number])[] = []
    for (const id of this.#present) {
      const lot = this.#lots.get(id) ?? this.#random.uint32()
      this.#lots.set(id, lot)
      if (lot >= (least[DRAWN_BESIDES_NEIGHBOURS - 1]?.[1] ?? Infinity)) continue
      least.push([id, lot])
      least.sort(([, one], [, other]) => one - other).splice(DRAWN_BESIDES_NEIGHBOURS)
    }
    this.#peers = least.map(([id]) => id)
  }

  #draw(): NodeId | undefined {
    return this.#present[this.#random.uint32() % this.#present.length]
  }

  #admit(id: NodeId): void {
    const staying = this.#peers.length >> 1
    if (!this.#peers.includes(id)) this.#peers[staying + (this.#random.uint32() % (this.#peers.length - staying))] = id
  }
}
