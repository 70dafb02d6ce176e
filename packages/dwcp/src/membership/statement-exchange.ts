import { createHash } from 'node:crypto'
import { untilRoom } from '@dwcp/base'
import type { IncomingObject, NodeId } from '@dwcp/interface'
import { type MembershipContext, readText } from './membership-transport.js'

export const STATE_CHANNEL = 'trust-state'
const STATEMENTS_CHANNEL = 'trust-statements'
/** The most bytes and statements of one message. */
const MAX_BYTES = 8 << 20
const MAX_STATEMENTS = 20_000
/** How long a computed digest is used again if no change was reported. */
const DIGEST_MS = 1000
/** Stores that still differ after this time may never agree. */
const EXCHANGE_MS = 10_000

/**
 * Exchanges the statements of trust stores. Each node tells its peers the digest of what it knows. A node whose own digest differs
 * answers with all of its statements.
 */
export class StatementExchange {
  readonly #context: MembershipContext
  readonly #connected = new Set<NodeId>()
  /** The digest of the statements that each peer was last sent since it connected. The same statements are not sent twice. */
  readonly #lastSent = new Map<NodeId, string>()
  /** The last pair of differing digests (this node's and the peer's) that was handled. */
  readonly #compared = new Map<NodeId, string>()
  /** The last digest of each peer, and when its first one came. */
  readonly #heard = new Map<NodeId, { readonly digest: string; readonly sinceMs: number }>()
  #computed: { readonly digest: string; readonly atMs: number } | undefined

  constructor(context: MembershipContext) {
    this.#context = context
  }

  /** The digest of all statements that this node knows, in hexadecimal digits. */
  get digest(): string {
    // The digest needs a sort of thousands of statements, so it is not computed for every message.
    if (this.#computed === undefined || this.#context.clock.monotonicMs() - this.#computed.atMs > DIGEST_MS) {
      const text = [...this.#context.trust.statements()].sort().join('\n')
      this.#computed = { digest: createHash('sha256').update(text).digest('hex'), atMs: this.#context.clock.monotonicMs() }
    }
    return this.#computed.digest
  }

  receive(): Disposable {
    return this.#context.transport.receiveObject(STATEMENTS_CHANNEL, (from, object) =>
      this.#context.tasks.enqueue(from.nodeId, () => this.#receiveStatements(from.nodeId, object)),
    )
  }

  connected(peer: NodeId): void {
    this.#forget(peer)
    this.#connected.add(peer)
    this.#announce([peer])
  }

  disconnected(peer: NodeId): void {
    this.#forget(peer)
    this.#heard.delete(peer)
    this.#connected.delete(peer)
  }

  /** Whether a peer has just connected, and its statements are not yet those of this node. */
  isCatchingUp(peer: NodeId): boolean {
    const heard = this.#heard.get(peer)
    return heard !== undefined && this.#context.clock.monotonicMs() < heard.sinceMs + EXCHANGE_MS && heard.digest !== this.digest
  }

  /** Call this when the trust store has new statements. */
  changed(): void {
    this.#computed = undefined
    this.#announce(this.#connected)
  }

  /** Compares the digest of a peer with that of this node, and sends the peer what it may lack. */
  async compare(peer: NodeId, digest: Uint8Array): Promise<void> {
    const mine = this.digest
    const theirs = Buffer.from(digest).toString('hex')
    this.#heard.set(peer, { digest: theirs, sinceMs: this.#heard.get(peer)?.sinceMs ?? this.#context.clock.monotonicMs() })
    if (mine === theirs || this.#compared.get(peer) === `${mine} ${theirs}`) return
    this.#compared.set(peer, `${mine} ${theirs}`)
    // The peer may have more than this node, so it has to see the difference too.
    this.#announce([peer])
    if (this.#lastSent.get(peer) === mine) return
    this.#lastSent.set(peer, mine)
    const text = Buffer.from(this.#context.trust.statements().join('\n'))
    await this.#context.tasks.add(
      peer,
      this.#context.transport.sendObject(peer, STATEMENTS_CHANNEL, text, { class: 'sync', signal: this.#context.signal }),
    )
  }

  async #receiveStatements(peer: NodeId, object: IncomingObject): Promise<void> {
    const text = await readText(object, MAX_BYTES)
    const statements = text === '' ? [] : text.split('\n')
    if (statements.length > MAX_STATEMENTS) throw new RangeError(`${statements.length} statements are more than ${MAX_STATEMENTS}`)
    const before = this.digest
    const { logger, signal } = this.#context
    const onFull = (error: unknown): void => logger.error({ peer, error }, 'new members and revocations wait until the disk has room')
    // The peer sends the same statements only once.
    const contradicting = await untilRoom(() => this.#context.trust.accept(statements), { signal, onFull })
    this.#computed = undefined
    for (const error of contradicting) logger.debug({ peer, error }, 'a statement contradicts what is known')
    if (this.digest !== before) this.#announce(this.#connected)
  }

  #announce(peers: Iterable<NodeId>): void {
    const digest = Buffer.from(this.digest, 'hex')
    for (const peer of peers) this.#context.transport.send(peer, STATE_CHANNEL, digest)
  }

  #forget(peer: NodeId): void {
    this.#lastSent.delete(peer)
    this.#compared.delete(peer)
  }
}
