import { isDeepStrictEqual } from 'node:util'
import { type Member, type Membership, startMembership } from '@dwcp/acp/swim'
import { readAddress } from '@dwcp/base'
import type { Clock, Logger, NodeId, Signer } from '@dwcp/interface'
import type { Reputation } from '@dwcp/security/reputation'
import { encode } from '@msgpack/msgpack'
import { setBounded } from '../links/bounded-map.js'
import type { Network } from '../links/network.js'
import { formatAddress } from '../links/peer-directory.js'
import type { Own } from '../owned.js'
import { OLDEST_LEVEL } from './features.js'
import { type NodeMetadata, parseMetadata } from './fleet-messages.js'
import { gateNewcomers } from './newcomer-gate.js'

interface GossipParts {
  readonly network: Network
  readonly metadata: NodeMetadata
  readonly region: string
  readonly signer: Signer | undefined
  /** Whether the trust stores of this node and a peer are still being made equal. */
  readonly isCatchingUp: (peer: NodeId) => boolean
  readonly reputation: Reputation
  readonly own: Own
  readonly clock: Clock
  readonly logger: Logger
}

/** Starts the membership protocol with the nodes that belong to this fleet, and learns the addresses and homes of all members from it. */
export function startGossip(parts: GossipParts): Membership {
  const { network, metadata, region, signer, isCatchingUp, reputation, own, clock, logger } = parts
  const { advertised, fleet, greetings, homes, links, olderPeers, peers, transport } = network
  const address = formatAddress(advertised.address)
  const mustWait = (peer: NodeId): boolean => membership.member(peer) === undefined && isCatchingUp(peer)
  const membership: Membership = own(
    startMembership(gateNewcomers(transport, { mustWait, clock }), {
      fleet,
      address,
      region,
      metadata: encode(metadata),
      signer,
      onProblem: ({ kind, peer }) => kind === 'misbehaviour' && reputation.suspect(peer),
      clock,
      logger,
    }),
  )
  own(reputation.onExcluded(({ accused }) => membership.exclude(accused)))

  own(membership.onChange(({ id }) => peers.listed[membership.member(id) === undefined ? 'delete' : 'add'](id)))
  const announced = new Map<NodeId, string>()
  const learnAddress = ({ id, address: text }: Member): void => {
    if (announced.get(id) === text) return
    setBounded(announced, id, text, peers.listed)
    const parsed = readAddress(text)
    const session = transport.sessionStats(id)
    // A connected node tells its address itself, and a direct session shows which of its hosts can be reached from here.
    if (parsed !== undefined && !(session && session.relay === undefined && greetings.fleets.has(id))) peers.learn(id, parsed)
  }
  const profiles = new Map<NodeId, NodeMetadata | undefined>()
  const learnHomes = ({ id, metadata: bytes }: Member): void => {
    const former = profiles.get(id)
    const profile = parseMetadata(bytes)
    setBounded(profiles, id, profile, peers.listed)
    // A greeting or the address book may know of homes that a node which has just started has yet to announce.
    const isDecided = profile?.isHidden === true || (profile?.homes ?? []).length > 0
    if (isDecided && !isDeepStrictEqual(profile?.homes, former?.homes)) peers.setHomes(id, profile?.homes ?? [])
  }
  const isRelay = (id: NodeId): boolean => profiles.get(id)?.relays === true && !profiles.get(id)?.isHidden
  homes.gossip = {
    relays: () => membership.members().flatMap(({ id, state }) => (state === 'alive' && isRelay(id) ? [id] : [])),
    isHidden: (id) => profiles.get(id)?.isHidden === true,
    isKnown: (id) => profiles.get(id) !== undefined,
  }
  const checkVersion = (peer: NodeId): void => {
    const member = membership.member(peer)
    // A node that is gone may come back upgraded.
    const profile = member === undefined || member.state === 'gone' ? undefined : parseMetadata(member.metadata)
    const lacksGossip = greetings.fleets.has(peer) && greetings.fleets.get(peer) === undefined
    if (lacksGossip || (profile !== undefined && (profile.level ?? 0) < OLDEST_LEVEL)) olderPeers.refuse(peer, profile?.version)
    else olderPeers.accept(peer)
  }
  own(membership.onChange(({ id }) => checkVersion(id)))
  advertised.changes.follow((next) => membership.update({ address: formatAddress(next) }))
  own(membership.onChange(({ id }) => peers.enrol(id)))
  own(membership.onChange(learnHomes))
  own(membership.onChange(learnAddress))
  own(membership.onChange(({ id, state }) => state === 'gone' && links.lose(id)))
  own(membership.onChange(({ id, state }) => state === 'gone' && transport.doubtRelay?.(id)))

  const warned = new Map<string, true>()
  const warnOnce = (message: string): void => {
    if (!warned.has(message)) logger.warn({ fleet }, message)
    setBounded(warned, message, true)
  }
  const join = (peer: NodeId): void => void (membership.member(peer)?.state !== 'alive' && membership.join(peer))
  network.joins.follow((peer) => {
    peers.enrol(peer)
    if (greetings.fleets.get(peer) === fleet) join(peer)
  })
  greetings.follow((peer) => {
    const theirs = greetings.fleets.get(peer)
    checkVersion(peer)
    if (theirs === undefined) return
    if (theirs !== fleet) return warnOnce(`${peer} is in the fleet ${JSON.stringify(theirs)}, and fleets of different names never merge`)
    // A stranger that has been told to join this node begins the gossip itself.
    if (!peers.isStranger(peer)) join(peer)
  })
  return membership
}
