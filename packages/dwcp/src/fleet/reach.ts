import type { Membership } from '@dwcp/acp/swim'
import { everyWhile, OwnTime, type Repetition } from '@dwcp/base'
import type { Clock, DwcpError, Logger, NodeId } from '@dwcp/interface'
import type { Network } from '../links/network.js'
import { type FleetRecord, REACH_LISTED_MAX, REASON_LENGTH_MAX } from './fleet-messages.js'

interface ReachParts {
  readonly network: Pick<Network, 'isConnected' | 'failedDials'> & {
    readonly greetings: Pick<Network['greetings'], 'dial'>
    readonly transport: Pick<Network['transport'], 'peers' | 'sessionStats'>
    readonly links: Pick<Network['links'], 'isUsed'>
  }
  readonly membership: Pick<Membership, 'members' | 'member' | 'neighbours' | 'onChange'>
  /** Gives the cause and the remedy. `error` is that of a dial, if one has failed yet. */
  readonly explain: (peer: NodeId, error: DwcpError | undefined) => string
  readonly clock: Clock
  readonly logger: Logger
}

/** A member with which this node has no session, although it has dialled. */
interface Missing {
  /** How many looks have found the member alive and without a session. */
  looks: number
  /** The value of `looks` at the last failed dial. */
  failedAtLook: number
  error?: DwcpError
  /** Present once the member counts as unreachable. */
  reason?: string
}

const LOOK_MS = 1000
/** In a fleet with up to this many other members, membership keeps a session with each. A dial of this node's own then costs nothing. */
const NEIGHBOURS_MAX = 6
/** A member that has died or stands still is a suspect by then, and a new one has found its homes. */
const LOOKS_UNTIL_UNREACHABLE = 7
/** Without further dials nothing would show that the pair is mended, so it is forgotten after this many looks. */
const LOOKS_UNTIL_FORGOTTEN = 30
/** In a large fleet, the published lists change at most once in this many looks. */
const LOOKS_BETWEEN_CHANGES = { unreachable: 5, relayed: 30 }

/**
 * Finds out which live members this node cannot reach, and which of its lasting links are relayed. In a large fleet it only observes the
 * dials of membership and of work, since dials of its own would grow with the square of the fleet.
 */
export class Reach implements Disposable {
  readonly #parts: ReachParts
  readonly #missing = new Map<NodeId, Missing>()
  /** The relay of each relayed session, by its peer. */
  readonly #relays = new Map<NodeId, NodeId>()
  readonly #closing = new AbortController()
  readonly #time: OwnTime
  readonly #looking: Repetition
  readonly #watch: Disposable
  #relayed: readonly { readonly to: NodeId; readonly relay: NodeId }[] = []
  #unreachable: readonly { readonly to: NodeId; readonly reason: string }[] = []
  #looks = 0

  constructor(parts: ReachParts) {
    const { clock, membership, network } = parts
    this.#parts = parts
    this.#time = new OwnTime(clock)
    network.failedDials.follow(({ peer, error }) => this.#noteFailure(peer, error))
    this.#followSessions().catch((error: unknown) => parts.logger.error({ error }, 'relayed links are no longer reported'))
    this.#looking = everyWhile(this.#time, LOOK_MS, () => this.#look())
    // The count begins again for a suspect, which may be dead or restarting. A finding outlasts a suspicion, or it would flicker.
    this.#watch = membership.onChange(({ id, state }) => {
      if (state === 'gone' || (state === 'suspect' && !this.isUnreachable(id))) this.#missing.delete(id)
      this.#looking.wake()
    })
  }

  /** Whether a member lives, and this node has tried for some seconds in vain to get a session with it. */
  isUnreachable(peer: NodeId): boolean {
    return this.#missing.get(peer)?.reason !== undefined && !this.#parts.network.isConnected(peer)
  }

  /** Whether there is a session with a peer that needs no relay. */
  isDirect(peer: NodeId): boolean {
    return this.#parts.network.isConnected(peer) && !this.#relays.has(peer)
  }

  /** What this node publishes. It is nothing while all of its links are direct. */
  records(): readonly (readonly [string, FleetRecord])[] {
    return [
      ...(this.#relayed.length > 0 ? [['links-relayed', { relayed: this.#relayed }] as const] : []),
      ...(this.#unreachable.length > 0 ? [['links-unreachable', { unreachable: this.#unreachable }] as const] : []),
    ]
  }

  [Symbol.dispose](): void {
    this.#closing.abort()
    for (const resource of [this.#looking, this.#watch]) resource[Symbol.dispose]()
  }

  async #followSessions(): Promise<void> {
    const { transport } = this.#parts.network
    for await (const { peer } of transport.peers({ signal: this.#closing.signal })) {
      const relay = transport.sessionStats(peer.nodeId)?.relay
      if (relay === undefined) this.#relays.delete(peer.nodeId)
      else this.#relays.set(peer.nodeId, relay)
      this.#looking.wake()
    }
  }

  #noteFailure(peer: NodeId, error: DwcpError): void {
    if (this.#parts.membership.member(peer)?.state !== 'alive') return
    const missing = this.#missing.get(peer) ?? { looks: 0, failedAtLook: 0 }
    missing.failedAtLook = missing.looks
    // A message may contain the time, and each new one would be published.
    if (missing.error?.code !== error.code) missing.error = error
    this.#missing.set(peer, missing)
    this.#looking.wake()
  }

  /** @returns whether another look is needed although nothing happens. */
  #look(): boolean {
    const { membership, network } = this.#parts
    this.#looks += 1
    const present = membership.members().filter(({ state }) => state !== 'gone')
    const isSmall = present.length <= NEIGHBOURS_MAX
    for (const { id, state } of isSmall ? present : []) {
      if (state !== 'alive' || network.isConnected(id)) continue
      const missing = this.#missing.get(id) ?? { looks: 0, failedAtLook: 0 }
      this.#missing.set(id, missing)
      // The transport goes on dialling for a minute.
      if (missing.looks % LOOKS_UNTIL_FORGOTTEN === 1) network.greetings.dial(id)
    }
    for (const [peer, missing] of this.#missing) {
      // On a starved host a handshake is slow too.
      if (!this.#time.isStarved) missing.looks += 1
      this.#judge(peer, missing, isSmall)
    }
    const isDue = (list: keyof typeof LOOKS_BETWEEN_CHANGES): boolean => isSmall || this.#looks % LOOKS_BETWEEN_CHANGES[list] === 0
    if (isDue('unreachable'))
      this.#unreachable = listed([...this.#missing].flatMap(([to, { reason }]) => (reason === undefined ? [] : [{ to, reason }])))
    if (isDue('relayed')) this.#relayed = listed(this.#lastingRelayed())
    return this.#missing.size + this.#relays.size + this.#unreachable.length + this.#relayed.length > 0
  }

  #judge(peer: NodeId, missing: Missing, isSmall: boolean): void {
    const { explain, logger, network } = this.#parts
    const isConnected = network.isConnected(peer)
    if (isConnected && missing.reason !== undefined) logger.info({ peer }, `this node reaches ${peer} again`)
    if (isConnected || (!isSmall && missing.looks - missing.failedAtLook > LOOKS_UNTIL_FORGOTTEN)) return void this.#missing.delete(peer)
    // In a small fleet a dial is always under way. In a large one, only a later failure shows that the first was no accident.
    if (missing.reason === undefined && (isSmall ? missing.looks : missing.failedAtLook) < LOOKS_UNTIL_UNREACHABLE) return
    // The remedy names relays, which differ as members come and go, and each member would have to verify each new text.
    if (missing.reason !== undefined && !isSmall) return
    const reason = explain(peer, missing.error).slice(0, REASON_LENGTH_MAX)
    if (missing.reason === undefined) logger.warn({ kind: 'link', peer }, `this node cannot reach ${peer}: ${reason}`)
    missing.reason = reason
  }

  /** Other sessions close when they are idle, and each of them would cost two writes. */
  #lastingRelayed(): readonly { readonly to: NodeId; readonly relay: NodeId }[] {
    const { membership, network } = this.#parts
    const lasts = (peer: NodeId): boolean => membership.neighbours?.().includes(peer) === true || network.links.isUsed(peer)
    return [...this.#relays].flatMap(([to, relay]) => (lasts(to) ? [{ to, relay }] : []))
  }
}

/** The order does not depend on when an entry came, so that the same entries are the same record. */
const listed = <Entry extends { readonly to: NodeId }>(entries: readonly Entry[]): readonly Entry[] =>
  entries.toSorted((one, other) => (one.to < other.to ? -1 : 1)).slice(0, REACH_LISTED_MAX)
