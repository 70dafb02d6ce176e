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
  readonly #members = new Map<NodeId, RosterEntry>()
  readonly #present: NodeId[] = []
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

  /** The members, also those that are gone. */
  listed(): Iterable<NodeId> {
    return this.#members.keys()
  }

  /**
   * Takes the members that have changed, and the names of those that are no longer listed.
   * @returns the members that are alive now and were not before
   */
  update(changed: readonly RosterEntry[], unlisted: readonly NodeId[] = []): NodeId[] {
    const appeared = changed.filter(({ id, state }) => state === 'alive' && this.member(id)?.state !== 'alive').map(({ id }) => id)
    const come = changed.filter(({ id, state }) => state !== 'gone' && !this.isPresent(id)).map(({ id }) => id)
    const left = [...changed.flatMap(({ id, state }) => (state === 'gone' ? [id] : [])), ...unlisted].filter((id) => this.isPresent(id))
    for (const member of changed) this.#members.set(member.id, member)
    for (const id of unlisted) this.#members.delete(id)
    for (const id of come) this.#present.push(id)
    for (const id of left) this.#present.splice(this.#present.indexOf(id), 1)
    if (this.#neighbours() !== undefined) {
      this.#drawLots(come, left)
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
  #drawLots(come: readonly NodeId[], left: readonly NodeId[]): void {
    for (const id of left) this.#lots.delete(id)
    const least: (readonly [NodeId, number])[] = []
    // The others have lost against the peers, and get another chance only when one of these leaves.
    for (const id of left.some((one) => this.#peers.includes(one)) ? this.#present : [...this.#peers, ...come]) {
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
