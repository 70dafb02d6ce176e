import { asError, SharedAbort } from '@dwcp/base'
import type { Address, Clock, NodeId, WorkloadId } from '@dwcp/interface'
import { isLoopback } from '../links/advertised-address.js'
import { formatAddress } from '../links/peer-directory.js'
import { CALLS_CHANNEL, RESULTS_CHANNEL, readResults } from '../workloads/batch-messages.js'
import { BatchStream } from '../workloads/batch-stream.js'
import type { Results } from '../workloads/batch-types.js'
import {
  encodeMessage,
  type LocationReply,
  type NodeReply,
  parseReply,
  type StandbyReply,
  WORKLOAD_CHANNEL,
} from '../workloads/request-messages.js'
import { KnownHomes } from './known-homes.js'
import type { NodeLink, OpenLink } from './node-link.js'
import { StandingLink } from './standing-link.js'

/** What a client learns from its nodes. */
interface NodeListener<Reply = LocationReply> {
  /** A link has been opened, or could not be opened. */
  onLink(node: KnownNode): void
  onReply(node: KnownNode, reply: Reply): void
  onResults(node: KnownNode, results: Results): void
}

interface KnownNodeParts {
  readonly dial: (node: KnownNode) => Promise<void>
  readonly listener: NodeListener<NodeReply>
  readonly onUnlink: () => void
  readonly clock: Clock
}

/** How often a client that sends requests asks for the standbys of their workload. */
const STANDBYS_EVERY_MS = 5_000
/** The most standbys of all workloads together. The one that was learned first is forgotten first. */
const MAX_KNOWN_STANDBYS = 32
/** Up to so many nodes, asking all of them ten times a second costs little. */
const FEW_NODES = 8

/** One node that a client asks. The link to it is opened when there is something to send. */
export class KnownNode {
  /** Whether the address comes from the client's user and not from another node. */
  readonly isFromUser: boolean
  readonly address: Address
  /** Why there is no link: the error of the last attempt, until one succeeds. */
  failure: Error | undefined
  /** The name of the node. If no other node has named it, it is undefined until there is a link. */
  name: NodeId | undefined
  /** Whether the client knows this node only as one to ask when the owner of a durable workload is silent. */
  isStandby = false
  link: NodeLink | undefined
  /** Takes batches of calls for the present link. */
  batches: BatchStream | undefined
  /** The workloads whose standbys this node has been asked for since `#askedSinceMs`. */
  readonly #askedFor = new Set<WorkloadId>()
  #askedSinceMs = 0
  #isDialling = false
  readonly #parts: KnownNodeParts

  constructor(place: { readonly address: Address; readonly name?: NodeId }, parts: KnownNodeParts) {
    this.address = place.address
    this.name = place.name
    this.isFromUser = place.name === undefined
    this.#parts = parts
  }

  /** Returns the link. If there is none, it is opened, and the client learns of it. */
  reach(): NodeLink | undefined {
    if (this.link === undefined && !this.#isDialling) void this.#open()
    return this.link
  }

  /** @returns false if the message was not sent. */
  send(message: Uint8Array): boolean {
    return this.reach()?.send(WORKLOAD_CHANNEL, message) ?? false
  }

  /** Asks for the standbys of a workload, unless that was done lately. A request that has to be repeated may have lost its question. */
  askForStandbys(workload: WorkloadId, nowMs: number, isRepeated: boolean): void {
    if (isRepeated) this.#askedFor.delete(workload)
    if (nowMs - this.#askedSinceMs >= STANDBYS_EVERY_MS) {
      this.#askedFor.clear()
      this.#askedSinceMs = nowMs
    }
    if (!this.#askedFor.has(workload) && this.send(encodeMessage({ kind: 'standbys', workload }))) this.#askedFor.add(workload)
  }

  /** Replaces the link by a new one, since a node of a former version only keeps the latest session of each client. */
  useLink(link: NodeLink): void {
    const { clock, listener } = this.#parts
    const batches = new BatchStream({ send: (message) => link.send(CALLS_CHANNEL, message), isOpen: () => this.link === link }, clock)
    void this.link?.close()
    this.link = link
    this.batches = batches
    this.name = link.name
    this.failure = undefined
    this.#askedFor.clear()
    link.listen((channel, bytes) => {
      if (channel === RESULTS_CHANNEL) {
        const message = batches.receive(bytes)
        if (message === undefined) return
        return listener.onResults(this, readResults(message))
      }
      const reply = parseReply(bytes)
      if (reply !== undefined) listener.onReply(this, reply)
    })
    void link.closed.then(() => {
      if (this.link !== link) return
      this.link = undefined
      this.#parts.onUnlink()
    })
    listener.onLink(this)
  }

  async close(): Promise<void> {
    await this.link?.close()
  }

  async #open(): Promise<void> {
    this.#isDialling = true
    try {
      await this.#parts.dial(this)
    } catch (error) {
      this.failure = asError(error)
      this.#parts.listener.onLink(this)
    } finally {
      this.#isDialling = false
    }
  }
}

/** All nodes that a client knows: those that its user has named, and those that other nodes have named. */
export class KnownNodes {
  readonly #open: OpenLink
  readonly #parts: KnownNodeParts
  readonly #closing = new SharedAbort()
  /** The names of the standbys of each durable workload. */
  readonly #durable = new Map<WorkloadId, readonly NodeId[]>()
  readonly #homes = new KnownHomes((home) => this.#all.find((node) => node.isFromUser && node.name === home)?.address)
  #all: readonly KnownNode[]

  /** @param parts - With `staysLinked`, it follows the nodes to new addresses. A node's own client needs no such help. */
  constructor(
    addresses: readonly Address[],
    parts: { readonly open: OpenLink; readonly listener: NodeListener; readonly clock: Clock; readonly staysLinked?: boolean | undefined },
  ) {
    const { open, listener, clock, staysLinked } = parts
    const standing = new StandingLink({
      isLinked: () => this.#all.some(({ link }) => link !== undefined),
      dial: ({ address, name }) => void this.find(name, address)?.reach(),
      clock,
      signal: this.#closing.signal,
    })
    const onLink = (node: KnownNode): void => {
      if (staysLinked && node.link !== undefined) node.send(encodeMessage({ kind: 'contacts' }))
      listener.onLink(node)
    }
    const onReply = (node: KnownNode, reply: NodeReply): void => {
      if (reply.kind === 'homes') this.#homes.learn(reply)
      else if (reply.kind === 'standbys') this.#learn(node, reply)
      else if (reply.kind === 'contacts') standing.learn(node.address, reply.nodes)
      else listener.onReply(node, reply)
    }
    this.#open = open
    this.#parts = {
      dial: (node) => this.#dial(node),
      listener: { ...listener, onLink, onReply },
      onUnlink: () => void standing.restore(),
      clock,
    }
    this.#all = addresses.map((address) => new KnownNode({ address }, this.#parts))
  }

  /** All nodes but the standbys. */
  get all(): readonly KnownNode[] {
    return this.#all.filter(({ isStandby }) => !isStandby)
  }

  /** False for a node that has turned out to be another one, or whose address has changed. */
  has(node: KnownNode): boolean {
    return this.#all.includes(node)
  }

  /** Whether a node has said that the workload is durable. */
  isDurable(workload: WorkloadId): boolean {
    return this.#durable.has(workload)
  }

  /** The nodes to ask when the location of a workload is lost. */
  candidates(workload: WorkloadId): readonly KnownNode[] {
    return this.isDurable(workload) ? this.#all : this.all
  }

  /** The candidates that are the first to know of a failover. Any member learns of it, so the others need to be asked only now and then. */
  likely(workload: WorkloadId): readonly KnownNode[] {
    const standbys = this.#durable.get(workload)
    if (standbys === undefined || this.#all.length <= FEW_NODES) return this.candidates(workload)
    const given = this.#all.filter(({ isFromUser }) => isFromUser).slice(0, FEW_NODES)
    return this.#all.filter((node) => given.includes(node) || standbys.some((name) => name === node.name))
  }

  /** Returns the node of that name, or undefined if its address is not known. */
  find(name: NodeId, address: Address | undefined): KnownNode | undefined {
    const known = this.#all.filter((node) => node.name === name)
    const isThere = (node: KnownNode): boolean =>
      node.failure === undefined || address === undefined || formatAddress(address) === formatAddress(node.address)
    const usable = known.find(isThere)
    if (usable !== undefined) usable.isStandby = false
    if (usable !== undefined || address === undefined) return usable
    const node = new KnownNode({ address, name }, this.#parts)
    this.#all = [...this.#all.filter((other) => other.isFromUser || other.name !== name), node]
    return node
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.#all.map((node) => node.close()))
  }

  #learn(owner: KnownNode, { workload, nodes }: StandbyReply): void {
    this.#durable.set(
      workload,
      nodes.map(({ name }) => name),
    )
    for (const { name, address } of nodes) {
      // On another host, an address on loopback would mean the client's own.
      if (isLoopback(address) && !isLoopback(owner.address) && this.#homes.of(name).length === 0) continue
      const isThere = (node: KnownNode): boolean => (node.name ?? name) === name && formatAddress(node.address) === formatAddress(address)
      if (this.#all.some((node) => isThere(node) || (node.name === name && !node.isStandby))) continue
      const standbys = this.#all.filter(({ isStandby }) => isStandby)
      const outdated = standbys.find((node) => node.name === name) ?? standbys.at(-MAX_KNOWN_STANDBYS)
      void outdated?.close()
      const standby = new KnownNode({ address, name }, this.#parts)
      standby.isStandby = true
      this.#all = [...this.#all.filter((node) => node !== outdated), standby]
    }
  }

  async #dial(node: KnownNode): Promise<void> {
    const { signal } = this.#closing
    const link = await this.#homes.dial(node.name, signal, (homes, until) => {
      // Any node will do at an address from the user, but a relay has to be told a name.
      const name = node.isFromUser && homes.length === 0 ? undefined : node.name
      return this.#open({ address: node.address, name, homes }, until)
    })
    const twin = this.#all.find((other) => other !== node && other.name === link.name)
    if (signal.aborted || (twin === undefined && !this.has(node))) return link.close()
    if (twin === undefined) return node.useLink(link)
    // The user's address is preferred. One that a node has named may lead over that node's own path, and be cut off with it.
    // A late link by such an address is not just closed, since a node of a former version has given up the earlier session for it.
    if (twin.isFromUser && !this.has(node)) return link.close().then(() => this.#dial(twin))
    const [kept, dropped] = node.isFromUser && !twin.isFromUser ? [node, twin] : [twin, node]
    this.#all = this.#all.filter((other) => other !== dropped)
    void dropped.close()
    kept.isStandby &&= dropped.isStandby
    kept.useLink(link)
  }
}
