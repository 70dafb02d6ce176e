import { sleep } from '@dwcp/base'
import { type Clock, DwcpError, type NodeId, type Principal } from '@dwcp/interface'
import type { Network } from '../links/network.js'
import { RESULTS_CHANNEL } from '../workloads/batch-messages.js'
import { WORKLOAD_CHANNEL } from '../workloads/request-messages.js'
import type { RequestServer } from '../workloads/request-server.js'
import type { LinkTarget, NodeLink } from './node-link.js'
import { Requester } from './requester.js'

type Listener = (channel: string, message: Uint8Array) => void

const DIAL_MS = 1000
const LOOK_MS = 5

/**
 * The client behind `node.request`. It asks its own node first, which knows the fleet, and other nodes over the sessions that its node
 * has with them.
 */
export class NodeClient implements AsyncDisposable {
  readonly requester: Requester
  readonly #network: Network
  readonly #server: () => RequestServer
  readonly #clock: Clock
  readonly #links = new Map<NodeId, { listener: Listener | undefined; readonly closed: PromiseWithResolvers<void> }>()
  readonly #closing = new AbortController()
  readonly #receiver: Disposable

  constructor(network: Network, parts: { readonly server: () => RequestServer; readonly clock: Clock }) {
    this.#network = network
    this.#server = parts.server
    this.#clock = parts.clock
    this.requester = new Requester([network.advertised.address], {
      open: (target, signal) => this.#open(target, signal),
      clock: parts.clock,
    })
    this.#receiver = network.transport.receive(RESULTS_CHANNEL, ({ nodeId }, bytes) => {
      if (bytes.length === 0) this.#links.get(nodeId)?.closed.resolve()
      else this.#links.get(nodeId)?.listener?.(RESULTS_CHANNEL, bytes)
    })
    // What peers have sent while this node was starting was dropped. An empty message tells them to send it again.
    for (const peer of network.peers.nodes())
      if (network.isConnected(peer)) network.transport.send(peer, RESULTS_CHANNEL, new Uint8Array(0))
    void this.#watchPeers()
  }

  onReply(from: NodeId, message: Uint8Array): void {
    this.#links.get(from)?.listener?.(WORKLOAD_CHANNEL, message)
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort()
    this.#receiver[Symbol.dispose]()
    return this.requester.close(`node ${this.#network.transport.self}`)
  }

  async #open({ name, address }: LinkTarget, signal: AbortSignal): Promise<NodeLink> {
    const { greetings, peers, transport } = this.#network
    if (name === undefined || name === transport.self) return this.#ownLink()
    if (peers.lookup(name).length === 0) peers.learn(name, address)
    for (let waitedMs = 0; transport.sessionStats(name) === undefined; waitedMs += LOOK_MS) {
      if (waitedMs === 0) greetings.dial(name)
      if (waitedMs >= DIAL_MS) throw new DwcpError('ERR_AMST_UNREACHABLE', `no session within ${DIAL_MS} ms`, { retryable: true })
      await sleep(this.#clock, LOOK_MS, signal)
    }
    const link: { listener: Listener | undefined; readonly closed: PromiseWithResolvers<void> } = {
      listener: undefined,
      closed: Promise.withResolvers<void>(),
    }
    this.#links.get(name)?.closed.resolve()
    this.#links.set(name, link)
    return {
      name,
      closed: link.closed.promise,
      send: (channel, message) => transport.send(name, channel, message),
      listen: (on) => void (link.listener = on),
      close: async () => link.closed.resolve(),
    }
  }

  #ownLink(): NodeLink {
    const name = this.#network.transport.self
    const peer: Principal = { nodeId: name, roles: [], domain: 'trusted' }
    const closed = Promise.withResolvers<void>()
    let listener: Listener | undefined
    // Each side gets a message only when the other has finished its step, as over a network.
    const later = (deliver: () => void): boolean => {
      queueMicrotask(deliver)
      return true
    }
    const take = this.#server().serveOwn({
      peer,
      send: (channel, message) => later(() => listener?.(channel, message)),
      isOpen: () => true,
    })
    return {
      name,
      closed: closed.promise,
      send: (channel, message) => later(() => take(channel, message)),
      listen: (on) => void (listener = on),
      close: async () => closed.resolve(),
    }
  }

  /** Messages may have been lost with a session, so its link ends too. */
  async #watchPeers(): Promise<void> {
    for await (const { kind, peer } of this.#network.transport.peers({ signal: this.#closing.signal })) {
      if (kind !== 'down') continue
      this.#links.get(peer.nodeId)?.closed.resolve()
      this.#links.delete(peer.nodeId)
    }
  }
}
