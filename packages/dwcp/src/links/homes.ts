import { randomInt } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { AmstTransport } from '@dwcp/amst'
import { everyWhile, type Repetition } from '@dwcp/base'
import type { Clock, Logger, NodeId } from '@dwcp/interface'
import { Broadcast } from '../broadcast.js'
import { type Advertised, isPrivate } from './advertised-address.js'
import { type DialBack, openDialBack } from './dial-back.js'
import { MAX_HOMES, type PeerList } from './peer-directory.js'

/** What gossip says of the other nodes. */
export interface RelayGossip {
  /** The live members that are relays and not hidden. */
  relays(): readonly NodeId[]
  isHidden(node: NodeId): boolean
  /** False for a node of a version that reaches nobody through a relay. */
  isKnown(node: NodeId): boolean
}

interface HomesParts {
  readonly transport: Pick<AmstTransport, 'send' | 'receive' | 'sessionStats'>
  readonly peers: Pick<PeerList, 'lookup'>
  readonly advertised: Advertised
  /** Whether a peer has greeted in the name of this fleet. */
  readonly isMember: (peer: NodeId) => boolean
  readonly dial: (peer: NodeId) => void
  readonly clock: Clock
  readonly logger: Logger
}

interface Choice {
  readonly isPublic: boolean
  /** How many looks in a row have found no direct session with it. */
  misses: number
}

const LOOK_MS = 1000
/** A relay that restarts is back within so many looks, and stays a home. */
const MISSES_MAX = 10
/** How many looks pass before a hidden node tries one more relay. */
const RECRUIT_LOOKS = 3
/** A hidden node asks again after 2, 4, 8 and so on looks, and then this often, since a name may become known or a port be opened. */
const ASK_LOOKS_MAX = 64
/** The membership record has room for two such names beside the longest labels. */
const NAME_BYTES_MAX = 64

/**
 * Chooses the relays through which this node can be reached, and keeps sessions with them. It has homes only if it may need them: if one
 * of those relays or a seed cannot dial it back, or if its address is private and a relay's is not. Other nodes keep no session for this.
 */
export class Homes implements Disposable {
  /** Reports each change of `own` or `isHidden`. */
  readonly changes: Broadcast<void> = new Broadcast()
  own: readonly NodeId[] = []
  /** Whether a node that this one has dialled could not dial it back. */
  isHidden = false
  gossip: RelayGossip | undefined
  readonly #parts: HomesParts
  readonly #dialBack: DialBack
  readonly #timer: Repetition
  readonly #seeds = new Set<NodeId>()
  /** The relays with which a session was opened. Those whose session has ended are removed at the next choice. */
  readonly #candidates = new Set<NodeId>()
  /** The best relays, whether or not this node needs them. */
  readonly #chosen = new Map<NodeId, Choice>()
  /** Whether each of the chosen relays and the seeds could dial this node. */
  readonly #answers = new Map<NodeId, boolean>()
  #looks = 0
  #hiddenLooks = 0
  #isDisposed = false

  constructor(parts: HomesParts) {
    this.#parts = parts
    this.#dialBack = openDialBack({ ...parts, onAnswer: (peer, isReached) => this.#onAnswer(peer, isReached) })
    this.#timer = everyWhile(parts.clock, LOOK_MS, () => this.#look())
  }

  /** Whether the node has just started, and nobody has said yet whether it can be dialled. */
  get isUndecided(): boolean {
    return this.#answers.size === 0 && this.#looks < MISSES_MAX
  }

  /** Notes that a node has answered at an address of `join`. */
  addSeed(peer: NodeId): void {
    if (this.#seeds.has(peer)) return
    this.#seeds.add(peer)
    this.meet(peer)
  }

  /** Called when a node has greeted. It answers only members, so this node's own greeting has to go out before the question. */
  meet(peer: NodeId): void {
    setImmediate(() => this.#isDisposed || this.#consider(peer))
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true
    this.#timer[Symbol.dispose]()
    this.#dialBack[Symbol.dispose]()
    this.changes.close()
  }

  #consider(peer: NodeId): void {
    const session = this.#parts.transport.sessionStats(peer)
    if (session === undefined || session.relay !== undefined || !this.#parts.isMember(peer)) return
    // A node that has dialled this one may be hidden itself.
    const isDialled = session.isCaller === true || this.#seeds.has(peer)
    if (isDialled && session.offersRelay && Buffer.byteLength(peer) <= NAME_BYTES_MAX) this.#candidates.add(peer)
    if (!session.offersRelay) this.#chosen.delete(peer)
    if (this.#isWitness(peer)) this.#dialBack.ask(peer)
    this.#choose()
  }

  #onAnswer(peer: NodeId, isReached: boolean): void {
    if (!this.#isWitness(peer)) return
    for (const former of this.#answers.keys()) if (!this.#isWitness(former) || !this.#isDirect(former)) this.#answers.delete(former)
    this.#answers.set(peer, isReached)
    this.#choose()
  }

  /** @returns whether another look is needed. */
  #look(): boolean {
    this.#looks++
    if (!this.#isNeeded()) return this.isUndecided
    for (const [home, choice] of this.#chosen) {
      choice.misses = this.#isDirect(home) ? 0 : choice.misses + 1
      if (choice.misses > 0) this.#parts.dial(home)
    }
    this.#choose()
    if (this.#looks % RECRUIT_LOOKS === 0) this.#recruit()
    const looks = (this.#hiddenLooks = this.isHidden ? this.#hiddenLooks + 1 : 0)
    if (looks >= 2 && (looks % ASK_LOOKS_MAX === 0 || Number.isInteger(Math.log2(looks))))
      for (const [peer, isReached] of this.#answers) if (!isReached && this.#isDirect(peer)) this.#dialBack.ask(peer)
    return true
  }

  /** A choice stands until its relay is lost or hidden, or a better kind of relay is met, since each change goes to the whole fleet. */
  #choose(): void {
    const all = new Map(this.#chosen)
    for (const peer of this.#candidates) {
      const session = this.#parts.transport.sessionStats(peer)
      const host = session?.relay === undefined && session?.offersRelay ? session.streams[0]?.remoteHost : undefined
      if (host === undefined) this.#candidates.delete(peer)
      else if (!all.has(peer)) all.set(peer, { isPublic: !isPrivate({ host }), misses: 0 })
    }
    const usable = [...all].filter(([peer]) => !this.gossip?.isHidden(peer))
    const live = usable.filter(([, { misses }]) => misses < MISSES_MAX)
    // A relay with a private address may be behind the same NAT as this node.
    const rank = ([peer, { isPublic }]: readonly [NodeId, Choice]): number => (isPublic ? 0 : 2) + (this.#seeds.has(peer) ? 0 : 1)
    const best = (live.length > 0 ? live : usable).sort((one, other) => rank(one) - rank(other)).slice(0, MAX_HOMES)
    for (const [peer] of best) if (!this.#isWitness(peer)) this.#dialBack.ask(peer)
    this.#chosen.clear()
    for (const [peer, choice] of best) this.#chosen.set(peer, choice)
    this.#announce()
  }

  #announce(): void {
    if (this.#isNeeded()) this.#timer.wake()
    const isHidden = [...this.#answers.values()].includes(false)
    const own = this.#isNeeded() ? [...this.#chosen.keys()].sort() : []
    const isMoved = !isDeepStrictEqual(own, this.own)
    if (!isMoved && isHidden === this.isHidden) return
    this.own = own
    this.isHidden = isHidden
    if (isMoved && own.length > 0) this.#parts.logger.info({ homes: own }, `this node can be reached through ${own.join(' and ')}`)
    this.changes.send()
  }

  /** Dials one more relay if this node is short of homes. Gossip alone may never lead it to one. */
  #recruit(): void {
    const { dial, peers, transport } = this.#parts
    const live = [...this.#chosen.values()].filter(({ misses }) => misses < MISSES_MAX)
    const unmet = (this.gossip?.relays() ?? []).filter((relay) => !this.#chosen.has(relay) && transport.sessionStats(relay) === undefined)
    const publicOnes = unmet.filter((relay) => !peers.lookup(relay).some(isPrivate))
    const publicHomes = live.filter(({ isPublic }) => isPublic).length
    const isShort = publicHomes === 0 && live.length < MAX_HOMES
    const wanted = publicOnes.length > 0 && publicHomes < MAX_HOMES ? publicOnes : isShort ? unmet : []
    const relay = wanted[randomInt(wanted.length || 1)]
    if (relay !== undefined) dial(relay)
  }

  #isNeeded(): boolean {
    const isBesidePublic = isPrivate(this.#parts.advertised.address) && [...this.#chosen.values()].some(({ isPublic }) => isPublic)
    return isBesidePublic || [...this.#answers.values()].includes(false)
  }

  /** Whether this node asks the peer to dial it back. */
  #isWitness(peer: NodeId): boolean {
    return this.#chosen.has(peer) || this.#seeds.has(peer)
  }

  #isDirect(peer: NodeId): boolean {
    const session = this.#parts.transport.sessionStats(peer)
    return session !== undefined && session.relay === undefined
  }
}
