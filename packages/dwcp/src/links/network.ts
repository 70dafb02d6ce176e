import { isIPv6 } from 'node:net'
import {
  type AmstTransport,
  createTransport,
  DIRECT_CARRIERS,
  type DirectCarrierKind,
  defaultSecurity,
  type Session,
  type TransportOptions,
} from '@dwcp/amst/internal/sessions'
import {
  type Address,
  type Clock,
  DwcpError,
  type Logger,
  type NetworkMode,
  type NodeId,
  type Principal,
  type RateAdvisor,
} from '@dwcp/interface'
import { Broadcast } from '../broadcast.js'
import type { FlaggedComponent } from '../flags/flags.js'
import type { Own } from '../owned.js'
import type { AddressBook } from './address-book.js'
import {
  doubtAbout,
  doubtAboutName,
  hasIPv6,
  isLoopback,
  needsIPv6,
  parseAdvertised,
  resolveHost,
  whyNoHome,
} from './advertised-address.js'
import { watchClocks } from './clock-watch.js'
import { exchangeGreetings, type Greetings } from './greetings.js'
import { Homes } from './homes.js'
import { CLIENT_SERVICE, createLinks, type Links, RELAY_SERVICE, TRUST_SERVICE } from './link-monitor.js'
import { OlderPeers } from './older-peers.js'
import { OwnAddress } from './own-address.js'
import { createPeerList, formatAddress, type PeerList, parseAddress } from './peer-directory.js'
import { nameAt } from './peer-names.js'
import { createAdvisor } from './rate-advisor.js'
import { refuseObjects } from './refuse-objects.js'
import { hasStatements } from './statement-store.js'

/** A node's sessions, the addresses of its peers, and what it has measured of its links. */
export interface Network {
  readonly fleet: string
  readonly transport: AmstTransport
  readonly peers: PeerList
  readonly links: Links
  readonly advisor: RateAdvisor
  readonly greetings: Greetings
  readonly olderPeers: OlderPeers
  readonly advertised: OwnAddress
  readonly homes: Homes
  /** Whether this node is a relay. */
  readonly relays: boolean
  /** Says why other machines may not reach this node, at the address that it announces or through a home. */
  doubt(): string | undefined
  /** Says how this node's clock differs from those of most of its peers, if it does. */
  clockProblem(): string | undefined
  /** The addresses of `join`, without this node's own. */
  readonly seeds: readonly Address[]
  isConnected(peer: NodeId): boolean
  /** Gets the nodes whose fleets this one is to join, now or when they greet. */
  readonly joins: Broadcast<NodeId>
  /** Reports each round of dials in which neither a peer's address nor any of its homes has given a session. */
  readonly failedDials: Broadcast<{ readonly peer: NodeId; readonly error: DwcpError }>
  /** Says who gets the sessions of clients. Until then they are ended, and the clients dial again. */
  serveClients(serve: (session: Session) => void): void
  /** Says with which further peers a session stays open although it is idle. */
  keepSessions(isNeeded: (peer: NodeId) => boolean): void
  /** Finds the name of the node at an address, and remembers the address. */
  resolve(address: Address, signal?: AbortSignal): Promise<NodeId>
}

interface NetworkOptions extends Pick<TransportOptions, 'listen'> {
  readonly id: NodeId
  readonly peers?: Readonly<Record<NodeId, Address | string>>
  readonly join?: readonly (Address | string)[]
  readonly advertise?: Address | string
  readonly mode?: NetworkMode | 'auto'
  readonly carriers?: readonly DirectCarrierKind[]
}

interface NetworkParts {
  readonly fleet: string
  readonly security: Pick<TransportOptions, 'tls' | 'trust' | 'notices' | 'plaintext' | 'postQuantum' | 'domainOf'>
  readonly addresses: AddressBook
  /** Whether a caller may be joined to a node. Undefined if relaying is switched off. */
  readonly mayRelay: ((caller: Principal, target: Principal) => boolean) | undefined
  readonly isV1: (component: FlaggedComponent) => boolean
  readonly onLinkChange: (peer: NodeId) => void
  readonly own: Own
  readonly clock: Clock
  readonly logger: Logger
}

/** The number of parallel streams of a v1 session, which always opened 16. */
const V1_STREAMS = 16
/**
 * An encoded batch of 1 MiB of pages fits into one chunk, so that nobody has to join its parts. The window grows if a path holds more.
 * On other paths a larger window would only make V8 collect garbage for each 16 MiB that come and go.
 */
const TRANSPORT_LIMITS = { chunkBytes: (5 << 20) / 4, initialWindowBytes: 5 << 20, objectWindowBytes: 8 << 20 }
/** Gossip finds dead nodes, so a quiet stream needs pings only for the proxies and routers that drop it after a minute. */
const REST_MS = 50_000
/** Membership probes each of its neighbours within about 10 s, so their sessions never reach this. */
const IDLE_MS = 30_000
/** So many contacts show in which network the node is. Each name costs a look-up. */
const CONTACTS_LOOKED_AT = 32

export async function openNetwork(options: NetworkOptions, parts: NetworkParts): Promise<Network> {
  const { addresses, clock, fleet, isV1, logger, mayRelay, own, security } = parts
  const peers = createPeerList(options.peers)
  const seeds = (options.join ?? []).map((seed) => (typeof seed === 'string' ? parseAddress(seed) : seed))
  const given = options.advertise === undefined ? undefined : parseAdvertised(options.advertise)
  const forced = options.mode === 'auto' ? undefined : options.mode
  const { carriers = DIRECT_CARRIERS } = options
  const unknown = carriers.find((kind) => !DIRECT_CARRIERS.includes(kind))
  if (unknown !== undefined) throw new RangeError(`carriers has "${unknown}": give ${DIRECT_CARRIERS.join(' or ')}, or none for TCP alone`)
  const links = own(
    createLinks({ forced, listed: peers.listed, isV1: () => isV1('transport'), clock, logger, onChange: parts.onLinkChange }),
  )
  const advisor = createAdvisor({
    isV1: () => isV1('prediction'),
    isNode: (link) => links.isUsed(link),
    mode: (link) => links.mode(link),
    onSample: (sample) => links.observe(sample),
    clock,
  })
  const isLocal = seeds.every(isLoopback) && (given === undefined || isLoopback(given))
  const contacts = [...seeds, ...peers.nodes().flatMap((peer) => peers.lookup(peer))]
  const resolved = await Promise.all(contacts.slice(0, CONTACTS_LOOKED_AT).map(resolveHost))
  const usesIPv6 = hasIPv6() && [...resolved, given ? await resolveHost(given) : []].some(needsIPv6)
  const host = options.listen?.host ?? (isLocal ? (isIPv6(given?.host ?? '') ? '::1' : '127.0.0.1') : usesIPv6 ? '::' : '0.0.0.0')
  const failedDials: Network['failedDials'] = new Broadcast()
  const olderPeers = new OlderPeers()
  let serveClient = (session: Session): void => void setImmediate(() => session.destroy())
  let isNeeded = (_peer: NodeId): boolean => false
  const relays = security.tls !== undefined && mayRelay !== undefined
  const isMember = (peer: NodeId): boolean => greetings.fleets.get(peer) === fleet
  const allows = (caller: Principal, target: Principal): boolean => isMember(target.nodeId) && mayRelay?.(caller, target) === true
  // Whoever has the user's key may take any name. So only the links know of it, and all above them go by `security`.
  const secured = { ...security, ...(await defaultSecurity(options.id, security)) }
  const transport = own(
    await addresses.listenAgain(options.listen, (port) =>
      createTransport({
        self: options.id,
        directory: peers,
        listen: { ...options.listen, host, ...port },
        moreSessions: () => peers.listed.size,
        streams: (peer) => {
          if (links.isUsed(peer)) return isV1('transport') ? V1_STREAMS : 'auto'
          // On a single stream, heartbeats would wait behind a copy, and healthy workloads would fail over.
          return links.expectsCopies(peer) ? 2 : 1
        },
        // Without certificates of their own, all who can connect are trusted.
        carriers: ({ domain }) => ((domain === 'trusted' || !security.tls) && !isV1('transport') ? carriers : []),
        services: {
          [CLIENT_SERVICE]: (session) => serveClient(session),
          ...(hasStatements(security.trust) && { [TRUST_SERVICE]: (session) => serveClient(session) }),
          ...(security.tls && { [RELAY_SERVICE]: (session) => void refuseObjects(session) }),
        },
        relay: { homesOf: (peer) => peers.homes(peer), ...(relays && { allows }) },
        idle: { afterMs: IDLE_MS, mayClose: (peer) => mayClose(peer) },
        refusalOf: (peer, channel) => olderPeers.refusalOf(peer, channel),
        hostChanged: () => advertised.renew(),
        dialFailed: (peer, error) => failedDials.send({ peer, error }),
        advisor,
        limits: { ...TRANSPORT_LIMITS, restMs: REST_MS },
        clock,
        logger,
        ...secured,
      }),
    ),
  )
  const bound = addressOf(transport)
  const told = given === undefined ? bound : { host: given.host, port: given.port || bound.port }
  // This comes before any further `await`: a peer that connects at once greets only once.
  const greetings: Greetings = own(exchangeGreetings(transport, { peers, fleet, address: told, homes: () => homes.own }))
  const advertised = new OwnAddress(told, { contacts: resolved.flat(), listensOnIPv6: isIPv6(bound.host) })
  const homes = own(new Homes({ transport, peers, advertised, isMember, dial: (peer) => greetings.dial(peer), clock, logger }))
  greetings.follow((peer) => homes.meet(peer))
  const isConnected = (peer: NodeId): boolean => transport.carrier(peer) !== undefined
  const others = (): readonly Pick<Address, 'host'>[] => [
    ...resolved.flat().filter((contact) => !isLoopback(contact)),
    ...[...greetings.fleets.keys()].flatMap((peer) => peers.lookup(peer)).filter((address) => !contacts.includes(address)),
  ]
  const listening = { named: host, bound: bound.host }
  const doubt = (): ReturnType<Network['doubt']> => {
    if (homes.own.length > 0 || (security.tls && seeds.length > 0 && homes.isUndecided)) return doubtAboutName(listening)
    const reason = doubtAbout(advertised, listening, others)
    return homes.isHidden
      ? [whyNoHome(advertised.address, security.tls !== undefined), ...(reason ? [reason] : [])].join('; also, ')
      : reason
  }
  /** Whether a peer could open a new session. One that may be unable to keeps the session that it has. */
  const canComeBack = (peer: NodeId): boolean =>
    homes.own.length === 0 ? doubt() === undefined : !homes.own.includes(peer) && homes.gossip?.isKnown(peer) === true
  const mayClose = (peer: NodeId): boolean =>
    isMember(peer) && !links.isUsedForWork(peer) && !Object.hasOwn(options.peers ?? {}, peer) && canComeBack(peer) && !isNeeded(peer)
  const clocks = own(watchClocks({ transport, greetings, clock, logger }))
  const dialling = { nodeId: options.id, streams: 1, ...secured }
  const isOwn = (address: Address): boolean => isSame(address, bound) || isSame(address, advertised.address)
  return {
    fleet,
    transport,
    peers,
    links,
    advisor,
    greetings,
    olderPeers,
    advertised,
    homes,
    relays,
    doubt,
    clockProblem: clocks.problem,
    seeds: seeds.filter((seed) => !isOwn(seed)),
    isConnected,
    failedDials,
    joins: new Broadcast(),
    serveClients: (serve) => void (serveClient = serve),
    keepSessions: (needs) => void (isNeeded = needs),
    resolve: async (address, signal) => (isOwn(address) ? options.id : nameAt(address, { transport, peers, clock, dialling }, signal)),
  }
}

/** @throws `ERR_CORE_CLOSED` */
export function addressOf({ address }: AmstTransport): Address {
  if (address !== undefined) return address
  throw new DwcpError('ERR_CORE_CLOSED', 'this node is closed')
}

const isSame = (one: Address, other: Address): boolean => formatAddress(one) === formatAddress(other)
