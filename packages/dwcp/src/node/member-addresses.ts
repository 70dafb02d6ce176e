import type { Group } from '@dwcp/acp'
import { sleepUntilAborted, untilAborted } from '@dwcp/base'
import type { Address, Clock, Logger, NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { isLoopback } from '../links/advertised-address.js'
import type { Network } from '../links/network.js'
import { formatAddress, type PeerList, parseAddress } from '../links/peer-directory.js'
import { isLargeGroup, membersOf } from '../membership/group-members.js'

const CHANNEL = 'member-addresses'
const MESSAGE_BYTES_MAX = 65_536
const ADDRESSES_MAX = 1024
const LARGE_GROUP_PAUSE_MS = 2000
const AddressesSchema = v.record(v.string(), v.string())

/**
 * Lets members of a group tell each other where the other members listen. A member that was added later knows only the addresses that
 * it was started with, and could not reach the others when those nodes are gone. An address from the configuration or from the member
 * itself takes precedence. Members that gossip learn each other's addresses that way, so this serves only those of former versions.
 */
export function shareMemberAddresses(
  group: Group,
  { fleet, greetings, links, transport, peers }: Network,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Disposable {
  const closing = new AbortController()
  const { signal } = closing
  const linked = new Set<NodeId>()
  /** The last message that was sent to each connected member. */
  const told = new Map<NodeId, string>()
  /** Received addresses of nodes whose address is not known here otherwise. They may become members later. */
  let heard: ReadonlyMap<NodeId, Address> = new Map()

  const gossips = (member: NodeId): boolean => greetings.fleets.get(member) === fleet
  let isDue = false
  /** Links and addresses change in bursts, and each exchange looks at all members. */
  const exchange = (): void => {
    if (!isLargeGroup(group)) return exchangeNow()
    if (isDue) return
    isDue = true
    void sleepUntilAborted(clock, LARGE_GROUP_PAUSE_MS, signal).then(() => {
      isDue = false
      if (!signal.aborted) exchangeNow()
    })
  }
  const exchangeNow = (): void => {
    const others = membersOf(group).filter((member) => member !== group.id)
    const { incoming } = group.status().members
    const isLarge = isLargeGroup(group)
    // The log and its snapshots travel over these links. Hundreds of them are not worth probes and parallel streams.
    const measured = !isLarge ? others : incoming.includes(group.id) ? incoming : []
    for (const member of measured) if (member !== group.id) links.use(member)
    if (isLarge) for (const member of others) links.expectCopies(member)
    for (const [member, address] of heard) if (others.includes(member) && peers.lookup(member).length === 0) peers.set(member, address)
    // Most members of a large group have never greeted this one, and gossip all the same.
    const withoutGossip = others.filter((other) => !gossips(other) && (!isLarge || greetings.fleets.has(other)))
    for (const member of others.filter((one) => linked.has(one) && greetings.fleets.has(one))) {
      const untold = gossips(member) ? withoutGossip : others
      if (untold.length === 0) continue
      const text = JSON.stringify(Object.fromEntries(addressesFor(member, untold, peers)))
      if (told.get(member) !== text && transport.send(member, CHANNEL, new TextEncoder().encode(text))) told.set(member, text)
    }
  }
  const receiver = transport.receive(CHANNEL, ({ domain }, payload) => {
    if (domain !== 'trusted' || payload.length > MESSAGE_BYTES_MAX) return
    const news = [...heard, ...parse(payload)].filter(([node]) => peers.lookup(node).length === 0)
    heard = new Map(news.slice(-ADDRESSES_MAX))
    exchange()
  })
  greetings.follow(() => signal.aborted || exchange())
  const followLinks = async (): Promise<void> => {
    for await (const { kind, peer } of transport.peers({ signal })) {
      if (kind === 'path') continue
      told.delete(peer.nodeId)
      if (kind === 'up') linked.add(peer.nodeId)
      else linked.delete(peer.nodeId)
      exchange()
    }
  }
  const followMembers = async (): Promise<void> => {
    for await (const _ of group.changes()) if (!signal.aborted) exchange()
  }
  const followAddresses = async (): Promise<void> => {
    for await (const _ of untilAborted(peers.changes(), signal)) exchange()
  }
  // These loops end with the transport and the group. Nothing has to wait for them.
  for (const following of [followLinks(), followMembers(), followAddresses()])
    following.catch((error: unknown) => signal.aborted || logger.error({ error }, 'the addresses of members are no longer exchanged'))
  return {
    [Symbol.dispose]() {
      receiver[Symbol.dispose]()
      closing.abort()
    },
  }
}

/** The addresses that `member` may be told. Those on loopback are left out if it is on another host, where they would mean that host. */
function addressesFor(member: NodeId, others: readonly NodeId[], peers: PeerList): readonly (readonly [NodeId, string])[] {
  const isOnThisHost = peers.lookup(member).some(isLoopback)
  return others.flatMap((other) =>
    peers
      .lookup(other)
      .filter((address) => other !== member && (isOnThisHost || !isLoopback(address)))
      .map((address) => [other, formatAddress(address)] as const),
  )
}

/** Returns an empty list if the payload is not in the format of this version. */
function parse(payload: Uint8Array): readonly (readonly [NodeId, Address])[] {
  try {
    const addresses = v.parse(AddressesSchema, JSON.parse(new TextDecoder().decode(payload)))
    return Object.entries(addresses).map(([node, address]) => [node, parseAddress(address)] as const)
  } catch {
    return []
  }
}
