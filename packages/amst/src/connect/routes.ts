import type { Socket } from 'node:net'
import { messageOf, unlessAborted, writeAddress } from '@dwcp/base'
import type { Address, NodeId } from '@dwcp/interface'
import { amstError } from '../errors.js'
import { TICKET_BYTES, TICKET_CHANNEL } from '../protocol/relay-messages.js'
import type { Session } from '../session/session-types.js'
import { connectedOne, dial } from './dial.js'
import { exchangeHellos } from './join-stream.js'
import type { Turns } from './turns.js'

/** One way to get a TCP connection whose other end is a peer's listener. */
export interface Route {
  /** The address, or the relay, for messages. */
  readonly name: string
  readonly isRelayed: boolean
  readonly connect: (signal: AbortSignal) => Promise<RouteConnection>
}

/** A TCP connection on which nothing has been said to the peer yet. */
export interface RouteConnection {
  readonly socket: Socket
  /** Where it is connected to: the peer, or the relay. */
  readonly address: Address
  readonly relay?: RelayPath
}

/** The relay of a session. */
export interface RelayPath {
  readonly node: NodeId
  /** Makes a further connection through it. */
  readonly connect: (signal: AbortSignal) => Promise<Socket>
}

/** A session with a relay, and where that relay listens. */
export interface Home {
  readonly session: Session
  readonly address: Address
  /** Bounds the connections that wait to be joined there. */
  readonly turns?: Turns
}

/** @param given - A connection to the address, which is used if it is alive. */
export const directRoute = (address: Address, given?: Socket): Route => ({
  name: writeAddress(address),
  isRelayed: false,
  connect: async (signal) => ({ address, socket: (await connectedOne(given, signal)) ?? (await dial(address, {}, signal)) }),
})

/** @param findHome - Is asked anew for each connection. */
export function relayedRoute(name: string, target: NodeId, findHome: (signal: AbortSignal) => Promise<Home>): Route {
  const connect = async (signal: AbortSignal): Promise<RouteConnection> => {
    const home = await unlessAborted(signal, findHome(signal))
    using _turn = await home.turns?.take(signal)
    const socket = await connectThrough(home, target, signal)
    const relay: RelayPath = { node: home.session.peer.nodeId, connect: async (later) => (await connect(later)).socket }
    return { socket, address: home.address, relay }
  }
  return { name, isRelayed: true, connect }
}

/** @throws `ERR_AMST_RELAY`, or the signal's reason. */
async function connectThrough({ address, session }: Home, target: NodeId, signal: AbortSignal): Promise<Socket> {
  const { offersRelay, relay } = session.stats()
  let connecting: Promise<Socket> | undefined
  try {
    if (relay !== undefined) throw new Error('it can itself be reached only through a relay')
    if (!offersRelay) throw new Error('relaying is switched off there, or its version has none')
    // Connecting while the ticket is on its way saves a round trip.
    connecting = dial(address, {}, signal)
    const [socket, ticket] = await Promise.all([connecting, session.request(TICKET_CHANNEL, Buffer.from(target), { signal })])
    if (ticket.byteLength !== TICKET_BYTES) throw new Error(`its ticket has ${ticket.byteLength} bytes`)
    const { hello, rest } = await exchangeHellos(socket, { address, security: {} }, { kind: 'relay', ticket }, signal)
    if (hello.kind !== 'joined' || rest.byteLength > 0) throw new Error(`it gave the unexpected answer "${hello.kind}"`)
    return socket
  } catch (cause) {
    void connecting?.then(
      (socket) => socket.destroy(),
      () => undefined,
    )
    signal.throwIfAborted()
    const text = `"${session.peer.nodeId}" does not relay to "${target}": ${messageOf(cause)}`
    throw amstError('ERR_AMST_RELAY', text, { retryable: true, cause })
  }
}
