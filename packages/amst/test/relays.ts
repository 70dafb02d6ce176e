import { LatestQueue } from '@dwcp/base'
import type { Address, NodeId, PeerDirectory } from '@dwcp/interface'
import { reservePort } from '@dwcp/sim'
import { onTestFinished } from 'vitest'
import { type AmstError, type AmstTransport, createTransport, type TransportOptions } from '../src/index.ts'
import { type Authority, createAuthority } from './certificates.ts'
import { until } from './pair.ts'

export const authority: Authority = await createAuthority()
/** An address at which nobody listens. A node that announces it is hidden. */
export const NOWHERE: Address = { host: '127.0.0.1', port: await reservePort() }

export interface TestNode {
  readonly transport: AmstTransport
  /** Where it really listens. */
  readonly address: Address
  /** The messages that have arrived, each as "sender text". */
  readonly got: string[]
  readonly failures: AmstError[]
  readonly say: (to: NodeId, text: string) => boolean
}

/** Transports with TLS that share one directory. All are closed after the test. */
export class Network {
  readonly #addresses = new Map<NodeId, readonly Address[]>()
  readonly #homes = new Map<NodeId, readonly NodeId[]>()
  readonly #feeds = new Set<LatestQueue<NodeId>>()
  readonly #directory: PeerDirectory = {
    lookup: (node) => this.#addresses.get(node) ?? [],
    changes: () => {
      const feed: LatestQueue<NodeId> = new LatestQueue(() => this.#feeds.delete(feed))
      this.#feeds.add(feed)
      return feed
    },
  }

  announce(node: NodeId, address: Address, homes: readonly NodeId[] = this.#homes.get(node) ?? []): void {
    this.#addresses.set(node, [address])
    this.#homes.set(node, homes)
    for (const feed of this.#feeds) feed.push(node, node)
  }

  /** Starts a node that nobody knows of yet. */
  async start(self: NodeId, options: Partial<TransportOptions> = {}): Promise<TestNode> {
    const got: string[] = []
    const failures: AmstError[] = []
    const transport = await createTransport({
      self,
      directory: this.#directory,
      listen: {},
      ...(!options.plaintext && { tls: await authority.credentials(self) }),
      dialFailed: (_peer, error) => failures.push(error),
      ...options,
      relay: { homesOf: (peer) => this.#homes.get(peer) ?? [], ...options.relay },
    })
    onTestFinished(() => transport.close())
    transport.receive('text', (from, payload) => got.push(`${from.nodeId} ${Buffer.from(payload).toString()}`))
    const say = (to: NodeId, text: string): boolean => transport.send(to, 'text', Buffer.from(text))
    return { transport, address: transport.address as Address, got, failures, say }
  }

  async startRelay(self: NodeId, options: Partial<TransportOptions> = {}): Promise<TestNode> {
    const node = await this.start(self, { relay: { allows: () => true }, ...options })
    this.announce(self, node.address)
    return node
  }

  /** Resolves when the node has a session with each of its homes. */
  async startHidden(self: NodeId, homes: readonly NodeId[], options: Partial<TransportOptions> = {}): Promise<TestNode> {
    const node = await this.start(self, options)
    this.announce(self, NOWHERE, homes)
    for (const home of homes) node.transport.send(home, 'join', new Uint8Array(0))
    await until(() => homes.every((home) => node.transport.sessionStats(home) !== undefined))
    return node
  }
}
