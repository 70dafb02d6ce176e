import { type ConnectOptions, connect, type Session } from '@dwcp/amst'
import { asError } from '@dwcp/base'
import type { Address, NodeId, WorkloadId } from '@dwcp/interface'
import { isLoopback } from '../links/advertised-address.js'
import { formatAddress } from '../links/peer-directory.js'
import { encodeMessage, parseReply, type StandbyReply, WORKLOAD_CHANNEL, type WorkloadReply } from './request-messages.js'

/** What a client learns from a node: a reply, or, without one, that a session has been opened or could not be opened. */
export interface NodeEvent<Reply = WorkloadReply> {
  readonly node: KnownNode
  readonly reply?: Reply
}

type NodeListener = (event: NodeEvent<WorkloadReply | StandbyReply>) => void

/** How often a client that sends requests asks for the standbys of their workload. */
const STANDBYS_EVERY_MS = 5_000
/** The most standbys of all workloads together. The one that was learned first is forgotten first. */
const MAX_KNOWN_STANDBYS = 32

/** One node that a client asks. The session with it is opened when there is something to send. */
export class KnownNode {
  /** Whether the address comes from the client's user and not from another node. */
  readonly isFromUser: boolean
  readonly address: Address
  /** Why there is no session: the error of the last attempt, until one succeeds. */
  failure: Error | undefined
  /** The name of the node. If no other node has named it, it is undefined until there is a session. */
  name: NodeId | undefined
  /** Whether the client knows this node only as one to ask when the owner of a durable workload is silent. */
  isStandby = false
  /** The workloads whose standbys this node has been asked for since `#askedSinceMs`. */
  readonly #askedFor = new Set<WorkloadId>()
  #askedSinceMs = 0
  #session: Session | undefined
  #isDialling = false
  readonly #dial: (node: KnownNode) => Promise<Session>
  readonly #onEvent: NodeListener

  constructor(
    place: { readonly address: Address; readonly name?: NodeId },
    dial: (node: KnownNode) => Promise<Session>,
    onEvent: NodeListener,
  ) {
    this.address = place.address
    this.name = place.name
    this.isFromUser = place.name === undefined
    this.#dial = dial
    this.#onEvent = onEvent
  }

  /** Sends a message. @returns false if there is no session. It is opened then, and the client learns of it. */
  send(message: Uint8Array): boolean {
    if (this.#session !== undefined) return this.#session.notify(WORKLOAD_CHANNEL, message)
    if (!this.#isDialling) void this.#open()
    return false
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

  /** Replaces the session by a new one, since a node only keeps the latest session of each client. */
  useSession(session: Session): void {
    const former = this.#session
    this.#session = session
    this.name = session.peer.nodeId
    this.failure = undefined
    this.#askedFor.clear()
    former?.destroy()
    session.handle(WORKLOAD_CHANNEL, async (bytes) => {
      const reply = parseReply(bytes)
      if (reply !== undefined) this.#onEvent({ node: this, reply })
      return undefined
    })
    void refuseObjects(session)
    void session.closed.then(() => {
      if (this.#session === session) this.#session = undefined
    })
    this.#onEvent({ node: this })
  }

  async close(): Promise<void> {
    await this.#session?.close()
  }

  async #open(): Promise<void> {
    this.#isDialling = true
    try {
      await this.#dial(this)
    } catch (error) {
      this.failure = asError(error)
      this.#onEvent({ node: this })
    } finally {
      this.#isDialling = false
    }
  }
}

/** Refuses all objects. Nodes of former versions send some to measure their links, and these would wait for a reader. */
async function refuseObjects(session: Session): Promise<void> {
  for await (const object of session.incoming) object.reject(new Error('a client takes no objects'))
}

/** All nodes that a client knows: those that its user has named, and those that other nodes have named. */
export class KnownNodes {
  readonly #options: ConnectOptions
  readonly #onEvent: (event: NodeEvent) => void
  readonly #closing = new AbortController()
  readonly #durable = new Set<WorkloadId>()
  #all: readonly KnownNode[]

  constructor(addresses: readonly Address[], options: ConnectOptions, onEvent: (event: NodeEvent) => void) {
    this.#options = options
    this.#onEvent = onEvent
    this.#all = addresses.map((address) => this.#node({ address }))
  }

  /** All nodes but the standbys. */
  get all(): readonly KnownNode[] {
    return this.#all.filter(({ isStandby }) => !isStandby)
  }

  /** Whether a node has said that the workload is durable. */
  isDurable(workload: WorkloadId): boolean {
    return this.#durable.has(workload)
  }

  /** The nodes to ask when the location of a workload is lost. */
  candidates(workload: WorkloadId): readonly KnownNode[] {
    return this.isDurable(workload) ? this.#all : this.all
  }

  /** Returns the node of that name, or undefined if its address is not known. */
  find(name: NodeId, address: Address | undefined): KnownNode | undefined {
    const known = this.#all.filter((node) => node.name === name)
    const isThere = (node: KnownNode): boolean =>
      node.failure === undefined || address === undefined || formatAddress(address) === formatAddress(node.address)
    const usable = known.find(isThere)
    if (usable !== undefined) usable.isStandby = false
    if (usable !== undefined || address === undefined) return usable
    const node = this.#node({ address, name })
    this.#all = [...this.#all.filter((other) => other.isFromUser || other.name !== name), node]
    return node
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.#all.map((node) => node.close()))
  }

  #node(place: { readonly address: Address; readonly name?: NodeId }): KnownNode {
    return new KnownNode(
      place,
      (node) => this.#dial(node),
      ({ node, reply }) => {
        if (reply?.kind === 'standbys') this.#learn(node, reply)
        else this.#onEvent(reply === undefined ? { node } : { node, reply })
      },
    )
  }

  #learn(owner: KnownNode, { workload, nodes }: StandbyReply): void {
    this.#durable.add(workload)
    for (const { name, address } of nodes) {
      // On another host, an address on loopback would mean the client's own.
      if (isLoopback(address) && !isLoopback(owner.address)) continue
      const isThere = (node: KnownNode): boolean => (node.name ?? name) === name && formatAddress(node.address) === formatAddress(address)
      if (this.#all.some((node) => isThere(node) || (node.name === name && !node.isStandby))) continue
      const standbys = this.#all.filter(({ isStandby }) => isStandby)
      const outdated = standbys.find((node) => node.name === name) ?? standbys.at(-MAX_KNOWN_STANDBYS)
      void outdated?.close()
      const standby = this.#node({ address, name })
      standby.isStandby = true
      this.#all = [...this.#all.filter((node) => node !== outdated), standby]
    }
  }

  async #dial(node: KnownNode): Promise<Session> {
    const expected = node.isFromUser || node.name === undefined ? {} : { expect: node.name }
    const { signal } = this.#closing
    const session = await connect(node.address, { ...this.#options, ...expected, signal })
    if (signal.aborted) session.destroy()
    const twin = this.#all.find((other) => other !== node && other.name === session.peer.nodeId)
    if (twin === undefined) node.useSession(session)
    else {
      this.#all = this.#all.filter((other) => other !== node)
      twin.isStandby &&= node.isStandby
      twin.useSession(session)
    }
    return session
  }
}
