import type { AmstTransport } from '@dwcp/amst'
import type { Address, NodeId } from '@dwcp/interface'
import { encode } from '@msgpack/msgpack'
import * as v from 'valibot'
import { isAnyHost, plainHost } from './advertised-address.js'
import { setBounded } from './bounded-map.js'
import { messageParser, Name } from './message-parser.js'
import { formatAddress, type PeerList, parseAddress } from './peer-directory.js'

/** The greetings that two nodes exchange when they connect: the name of the fleet, any homes, and then the address. Clients send none. */
export interface Greetings extends AsyncDisposable {
  /** The fleet of each node that has greeted. It is undefined for an early alpha, which sends only its address and is refused. */
  readonly fleets: ReadonlyMap<NodeId, string | undefined>
  /** Connects to a peer. Both ends then greet. */
  dial(peer: NodeId): void
  /** Calls `listener` for each node that has greeted, and from now on at each greeting. */
  follow(listener: (peer: NodeId) => void): void
}

const ADDRESS_CHANNEL = 'address'
const FLEET_CHANNEL = 'fleet'
const HOMES_CHANNEL = 'homes'
const MAX_BYTES = 300
const parseHomes = messageParser(v.array(Name))

interface GreetingParts {
  readonly peers: PeerList
  readonly fleet: string
  readonly address: Address
  readonly homes: () => readonly NodeId[]
}

/** Tells each peer where this node listens, so that the peer can connect to it. An address from the configuration takes precedence. */
export function exchangeGreetings(transport: AmstTransport, { peers, fleet, address, homes }: GreetingParts): Greetings {
  const closing = new AbortController()
  const fleets = new Map<NodeId, string | undefined>()
  /** The fleets of peers whose address is still to come. */
  const named = new Map<NodeId, string>()
  const listeners: ((peer: NodeId) => void)[] = []
  const receivers = [
    transport.receive(FLEET_CHANNEL, ({ nodeId }, payload) => {
      if (payload.length <= MAX_BYTES) setBounded(named, nodeId, new TextDecoder().decode(payload))
    }),
    transport.receive(HOMES_CHANNEL, ({ nodeId }, payload) => {
      if (payload.length <= MAX_BYTES) peers.setHomes(nodeId, parseHomes(payload) ?? [])
    }),
    transport.receive(ADDRESS_CHANNEL, ({ nodeId }, payload) => {
      if (payload.length > MAX_BYTES) return
      try {
        const { host, port } = parseAddress(new TextDecoder().decode(payload))
        const session = isAnyHost(host) ? transport.sessionStats(nodeId) : undefined
        // A peer that listens on all addresses can be reached at the one from which it has connected, unless that is a relay's.
        if (session?.relay === undefined) peers.learn(nodeId, { host: plainHost(session?.streams[0]?.remoteHost ?? '') || host, port })
      } catch {
        // A peer that names no address cannot be dialled; nothing else changes.
        return
      }
      setBounded(fleets, nodeId, named.get(nodeId), peers.listed)
      named.delete(nodeId)
      for (const listener of listeners) listener(nodeId)
    }),
  ]
  const sendFleet = (peer: NodeId, expiresAtMs = Number.POSITIVE_INFINITY): boolean =>
    transport.send(peer, FLEET_CHANNEL, new TextEncoder().encode(fleet), { expiresAtMs })
  const follow = async (): Promise<void> => {
    for await (const { kind, peer } of transport.peers({ signal: closing.signal })) {
      if (kind !== 'up' || !sendFleet(peer.nodeId)) continue
      if (homes().length > 0) transport.send(peer.nodeId, HOMES_CHANNEL, encode(homes()))
      transport.send(peer.nodeId, ADDRESS_CHANNEL, new TextEncoder().encode(formatAddress(address)))
    }
  }
  const following = follow().catch(() => undefined)
  return {
    fleets,
    // Any message makes the transport dial. This one has expired when the session opens.
    dial: (peer) => void sendFleet(peer, 0),
    follow(listener) {
      listeners.push(listener)
      for (const peer of fleets.keys()) listener(peer)
    },
    async [Symbol.asyncDispose]() {
      for (const receiver of receivers) receiver[Symbol.dispose]()
      closing.abort()
      await following
    },
  }
}
