import { isDeepStrictEqual } from 'node:util'
import { LatestQueue, readAddress, writeAddress } from '@dwcp/base'
import { type Address, DwcpError, type NodeId, type PeerDirectory } from '@dwcp/interface'
import { setBounded } from './bounded-map.js'

/** The addresses of peers: those of the configuration, and those that were learned. */
export interface PeerList extends PeerDirectory {
  set(node: NodeId, address: Address): void
  /** Sets an address that another node has told, unless the configuration has one. */
  learn(node: NodeId, address: Address): void
  nodes(): readonly NodeId[]
  /** The members that gossip lists, which keeps this up to date. What is known of them never makes room for others. */
  readonly listed: Set<NodeId>
  /** Notes that a node belongs to this one's fleet: it was configured, it is a member, or a workload has moved between the two. */
  enrol(node: NodeId): void
  /** Whether it was not enrolled, as the target of a move that was refused. A session with it joins no fleets. */
  isStranger(node: NodeId): boolean
  /** The relays through which a node can be reached. */
  homes(node: NodeId): readonly NodeId[]
  setHomes(node: NodeId, homes: readonly NodeId[]): void
}

/** With a second home a node can still be reached while one is down. */
export const MAX_HOMES = 2

export function createPeerList(initial: Readonly<Record<NodeId, Address | string>> = {}): PeerList {
  const addresses = new Map<NodeId, Address>()
  const homes = new Map<NodeId, readonly NodeId[]>()
  const enrolled = new Set(Object.keys(initial))
  const listed = new Set<NodeId>()
  const watchers = new Set<LatestQueue<NodeId>>()
  for (const [node, address] of Object.entries(initial)) addresses.set(node, typeof address === 'string' ? parseAddress(address) : address)
  return {
    listed,
    lookup(node) {
      const address = addresses.get(node)
      return address === undefined ? [] : [address]
    },
    nodes: () => [...addresses.keys()],
    set(node, address) {
      const before = addresses.get(node)
      if (before?.host === address.host && before.port === address.port) return
      addresses.set(node, address)
      for (const watcher of watchers) watcher.push(node, node)
    },
    learn(node, address) {
      if (!Object.hasOwn(initial, node)) this.set(node, address)
    },
    enrol(node) {
      if (enrolled.has(node)) return
      enrolled.add(node)
      if (addresses.has(node)) for (const watcher of watchers) watcher.push(node, node)
    },
    isStranger: (node) => !enrolled.has(node),
    homes: (node) => homes.get(node) ?? [],
    setHomes(node, given) {
      const next = given.filter((home) => home !== node).slice(0, MAX_HOMES)
      if (isDeepStrictEqual(next, this.homes(node))) return
      if (next.length === 0) homes.delete(node)
      else setBounded(homes, node, next, listed)
      for (const watcher of watchers) watcher.push(node, node)
    },
    changes() {
      const watcher = new LatestQueue<NodeId>(() => watchers.delete(watcher))
      watchers.add(watcher)
      return watcher
    },
  }
}

/**
 * Parses `host:port`, with an IPv6 host in brackets and an optional `dwcp://` before it.
 * @throws `ERR_CORE_ADDRESS`
 */
export function parseAddress(text: string): Address {
  const address = readAddress(text.replace(/^dwcp:\/\//, ''))
  if (address !== undefined) return address
  throw new DwcpError('ERR_CORE_ADDRESS', `"${text}" is no address: write host:port, such as 127.0.0.1:7400 or [::1]:7400`)
}

/** Writes an address as {@link parseAddress} reads it: `host:port`, with an IPv6 host in brackets. */
export function formatAddress(address: Address): string {
  return writeAddress(address)
}
