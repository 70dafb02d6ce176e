import type { Socket } from 'node:net'
import type { Address, Clock, NodeId } from '@dwcp/interface'
import { directRoute, type Home, type Route, relayedRoute } from '../connect/routes.js'
import { type TurnLimits, Turns } from '../connect/turns.js'
import { amstError } from '../errors.js'
import { answerCalls } from '../relay/call-back.js'
import { Relay } from '../relay/relay.js'
import type { TcpSession } from '../session/session.js'
import type { TransportOptions } from './transport-types.js'

export interface RelayingEnvironment {
  readonly clock: Clock
  readonly sessionWith: (peer: NodeId) => TcpSession | undefined
  /** Gets a session with a home, with one dial at most. */
  readonly reach: (home: NodeId, signal: AbortSignal) => Promise<TcpSession>
  /** Hands a connection that comes through a relay to the listener. */
  readonly accept: (socket: Socket, relay: NodeId) => void
}

/** More homes of one peer are not tried. */
const HOMES_MAX = 4
/**
 * Node accepts one connection in each turn of its event loop, which is few for a busy relay. Without this bound, a fleet that forms
 * fills the relay's accept queue with connections whose callers have given up.
 */
const JOINS: TurnLimits = { atOnce: 2, turnMs: 5000 }

/** A transport's three parts in relaying: as a caller, as a target and as the relay. */
export class Relaying {
  /** Undefined if the transport is no relay. */
  readonly relay: Relay | undefined
  readonly #options: TransportOptions
  readonly #environment: RelayingEnvironment
  readonly #isOn: boolean
  readonly #turns = new WeakMap<TcpSession, Turns>()

  /** @throws RangeError for a wrong limit. */
  constructor(options: TransportOptions, environment: RelayingEnvironment) {
    this.#options = options
    this.#environment = environment
    // Without TLS a relay could read and change everything.
    this.#isOn = Boolean(options.tls && options.relay)
    const { allows, limits } = options.relay ?? {}
    this.relay = this.#isOn && options.listen && allows ? new Relay({ ...environment, allows, limits }) : undefined
  }

  /** Sets up a new session, before its first frame. */
  attend(session: TcpSession): void {
    const { offersRelay, relay } = session.origin
    if (!this.#isOn || relay !== undefined) return
    this.relay?.serve(session)
    if (!offersRelay || !this.#options.listen) return
    const { accept, clock } = this.#environment
    answerCalls(session, { clock, address: () => this.#addressOf(session), accept: (socket) => accept(socket, session.peer.nodeId) })
  }

  /** The peer's addresses, and then its homes. Those with which there is a session come first, since they cost no handshake. */
  routesTo(peer: NodeId): readonly Route[] {
    const { directory, relay, self } = this.#options
    const isConnected = (home: NodeId): number => Number(this.#environment.sessionWith(home) !== undefined)
    const homes = [...new Set(this.#isOn ? relay?.homesOf?.(peer) : [])]
      .filter((home) => home !== self && home !== peer)
      .slice(0, HOMES_MAX)
      .toSorted((a, b) => isConnected(b) - isConnected(a))
    return [
      ...directory.lookup(peer).map((address) => directRoute(address)),
      ...homes.map((home) => relayedRoute(`its home "${home}"`, peer, (signal) => this.#findHome(home, signal))),
    ]
  }

  async #findHome(home: NodeId, signal: AbortSignal): Promise<Home> {
    const session = await this.#environment.reach(home, signal)
    const address = this.#addressOf(session)
    if (address === undefined) throw amstError('ERR_AMST_RELAY', `its home "${home}" has no address in the directory`, { retryable: true })
    const turns = this.#turns.get(session) ?? new Turns(this.#environment.clock, JOINS)
    this.#turns.set(session, turns)
    return { session, address, turns }
  }

  /** Where the peer of a session listens. */
  #addressOf({ origin, peer, remote }: TcpSession): Address | undefined {
    return origin.isCaller ? remote : this.#options.directory.lookup(peer.nodeId)[0]
  }
}
