import { messageOf } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { Budget, COSTS } from './budget.js'
import { type Message, MessageCodec, type Reply, type Request } from './messages.js'
import type { SyncHost } from './sync-host.js'
import type { SyncTuning } from './tuning.js'

/** A request is sent this often, with a wait that doubles. */
const ATTEMPTS = 4
/** The messages that have records or heartbeats, or that offer records. */
const REVEALING: ReadonlySet<Message['kind']> = new Set(['have', 'news', 'fetched', 'push', 'heartbeat'])

interface OpenRequest {
  readonly peer: NodeId
  readonly done: (reply: Reply | undefined) => void
  readonly timer: Disposable
  readonly restart: () => void
}

/** Sends and decodes messages, matches replies to requests, and keeps each peer within its budget. */
export class PeerLinks {
  readonly budget: Budget
  readonly counts = { sentBytes: 0, receivedBytes: 0, droppedMessages: 0 }
  readonly #host: SyncHost
  readonly #codec: MessageCodec
  readonly #retryMs: number
  readonly #open = new Map<number, OpenRequest>()
  readonly #suspected = new Set<NodeId>()
  #lastId: number

  constructor(host: SyncHost, fleet: string, tuning: SyncTuning) {
    this.#host = host
    this.#codec = new MessageCodec(fleet)
    this.#retryMs = tuning.retryMs
    this.budget = new Budget(host, tuning.peerBytesPerSecond)
    // A late reply to an earlier run of this node must not confirm a request of this run.
    this.#lastId = host.random.uint32()
  }

  /** Returns the size of the message. */
  send(peer: NodeId, message: Message): number {
    if (REVEALING.has(message.kind) && !this.#host.sharesWith(peer)) return 0
    const bytes = this.#codec.encode(message)
    this.counts.sentBytes += bytes.length
    this.#host.send(peer, bytes)
    return bytes.length
  }

  /** Sends what the peer has asked for, at its expense. */
  reply(peer: NodeId, message: Message): void {
    this.budget.charge(peer, this.send(peer, message))
  }

  /** Calls `done` once: with the reply, or without one after the last attempt. */
  ask(peer: NodeId, request: Request, done: (reply: Reply | undefined) => void): void {
    const id = (this.#lastId = (this.#lastId + 1) >>> 0)
    const attempt = (number: number): void => {
      this.#open.get(id)?.timer[Symbol.dispose]()
      if (number === ATTEMPTS) return this.settle(peer, id, undefined)
      const timer = this.#host.after(this.#retryMs * 2 ** number, () => attempt(number + 1))
      this.#open.set(id, { peer, done, timer, restart: () => attempt(0) })
      this.send(peer, { ...request, id })
    }
    attempt(0)
  }

  /** Repeats the open requests to peers that have come back. */
  askAgain(peers: readonly NodeId[]): void {
    for (const { peer, restart } of this.#open.values()) if (peers.includes(peer)) restart()
  }

  settle(peer: NodeId, id: number, reply: Reply | undefined): void {
    const request = this.#open.get(id)
    if (request?.peer !== peer) return
    this.#open.delete(id)
    request.timer[Symbol.dispose]()
    request.done(reply)
  }

  isOpen(peer: NodeId, id: number): boolean {
    return this.#open.get(id)?.peer === peer
  }

  decode(peer: NodeId, bytes: Uint8Array): Message | undefined {
    this.counts.receivedBytes += bytes.length
    if (!this.budget.isSpent(peer)) {
      this.budget.charge(peer, COSTS.message + bytes.length)
      try {
        return this.#codec.decode(bytes)
      } catch (error) {
        this.suspect(peer, messageOf(error))
      }
    }
    this.counts.droppedMessages += 1
    return undefined
  }

  /** Reports a peer at most once between two calls of `expire`. */
  suspect(peer: NodeId, reason: string): void {
    if (this.#suspected.has(peer)) return
    this.#suspected.add(peer)
    this.#host.suspect(peer, reason)
  }

  expire(): void {
    this.#suspected.clear()
    this.budget.expire()
  }
}
