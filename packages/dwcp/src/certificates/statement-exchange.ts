import { untilRoom } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { type MembershipContext, readText } from './membership-transport.js'
import { type PeerDigest, readDigest, StatementIndex } from './statement-index.js'

export const STATE_CHANNEL = 'trust-state'
export const STATEMENTS_CHANNEL = 'trust-statements'
const NEWS_CHANNEL = 'trust-news'
const NEWS_BYTES_MAX = 8192
/** How many messages with news of one peer may wait. The comparison of the digests makes up for further ones. */
const NEWS_WAITING_MAX = 8
/** The most bytes and statements of one object. */
export const MAX_BYTES: number = 32 << 20
const MAX_STATEMENTS = 40_000
/** Stores that still differ after this time may never agree. */
const EXCHANGE_MS = 10_000

/** Splits what a peer has sent. @throws RangeError if that is too much */
export function statementsIn(text: string): readonly string[] {
  const statements = text === '' ? [] : text.split('\n')
  if (statements.length > MAX_STATEMENTS) throw new RangeError(`${statements.length} statements are more than ${MAX_STATEMENTS}`)
  return statements
}

/**
 * Exchanges the statements of trust stores. Each node tells its peers what is new, and then the digest of all that it knows. Two whose
 * digests still differ exchange the sums of their buckets, and then the buckets that differ.
 */
export class StatementExchange {
  readonly #context: MembershipContext
  readonly #index = new StatementIndex()
  readonly #connected = new Set<NodeId>()
  /** For each peer since it connected: the last pair of differing digests (this node's and the peer's) that was answered. */
  readonly #connections = new Map<NodeId, { compared?: string }>()
  /** The last digest of each peer, and when its first one came. */
  readonly #heard = new Map<NodeId, PeerDigest & { readonly sinceMs: number }>()
  /** The news of each peer that are not stored yet. */
  readonly #arriving = new Map<NodeId, Set<Promise<void>>>()

  constructor(context: MembershipContext) {
    this.#context = context
  }

  /** The sums of the buckets of all statements that this node knows. */
  get sums(): Uint8Array {
    return this.refresh().sums
  }

  receive(): readonly Disposable[] {
    const { tasks, transport } = this.#context
    return [
      transport.receiveObject(STATEMENTS_CHANNEL, ({ nodeId }, object) =>
        tasks.enqueue(nodeId, async () => this.#accept(nodeId, await readText(object, MAX_BYTES))),
      ),
      transport.receive(NEWS_CHANNEL, ({ nodeId }, news) => this.#receiveNews(nodeId, news)),
    ]
  }

  connected(peer: NodeId): void {
    this.refresh()
    this.#connections.delete(peer)
    this.#connected.add(peer)
    this.#announce(peer)
  }

  disconnected(peer: NodeId): void {
    this.#connections.delete(peer)
    this.#heard.delete(peer)
    this.#arriving.delete(peer)
    this.#connected.delete(peer)
  }

  /** Whether a peer has just connected, and its statements are not yet those of this node. */
  isCatchingUp(peer: NodeId): boolean {
    const heard = this.#heard.get(peer)
    if (heard === undefined || this.#context.clock.monotonicMs() >= heard.sinceMs + EXCHANGE_MS) return false
    return heard.digest !== this.refresh().digestFor(heard)
  }

  /** Brings the index up to date with the trust store, and tells the peers if that has changed. */
  refresh(): StatementIndex {
    const index = this.#index
    const added = index.update(this.#context.trust.statements())
    if (added === undefined) return index
    const lengthBytes = added.reduce((sum, text) => sum + text.length + 1, -1)
    const news = lengthBytes > 0 && lengthBytes <= NEWS_BYTES_MAX ? Buffer.from(added.join('\n')) : undefined
    for (const peer of this.#connected) {
      const heard = this.#heard.get(peer)
      if (news && heard && heard.digest !== index.digestFor(heard)) this.#context.transport.send(peer, NEWS_CHANNEL, news)
      this.#announce(peer)
    }
    return index
  }

  /** Compares the digest of a peer with that of this node, and sends the peer what it may lack. */
  async compare(peer: NodeId, message: Uint8Array): Promise<void> {
    const theirs = readDigest(message)
    if (theirs === undefined) return
    const { digest, isFlat } = theirs
    const former = this.#heard.get(peer)
    this.#heard.set(peer, { digest, isFlat, sinceMs: former?.sinceMs ?? this.#context.clock.monotonicMs() })
    // A peer of 3.4.0 has not understood the digest that it was greeted with.
    if (isFlat && !former?.isFlat) {
      this.refresh()
      this.#announce(peer)
    }
    const arriving = [...(this.#arriving.get(peer) ?? [])]
    if (arriving.length === 0) return this.#catchUp(peer, theirs)
    const later = Promise.all(arriving).then(() => (this.#heard.get(peer)?.digest === digest ? this.#catchUp(peer, theirs) : undefined))
    await this.#context.tasks.add(peer, later)
  }

  async #catchUp(peer: NodeId, theirs: PeerDigest): Promise<void> {
    const { signal, tasks, transport } = this.#context
    // Each peer answers a change with this digest. A further change is announced anyway, but a short-lived caller would miss it.
    if (theirs.sums === undefined && theirs.digest === this.#index.digestFor(undefined)) return
    const index = this.refresh()
    const mine = index.digestFor(theirs)
    if (mine === theirs.digest) return
    const connection = this.#connections.get(peer) ?? {}
    this.#connections.set(peer, connection)
    // The peer may have more than this node, so it has to see the difference too.
    if (connection.compared !== `${mine} ${theirs.digest}`)
      transport.send(peer, STATE_CHANNEL, theirs.isFlat ? Buffer.from(mine, 'hex') : index.sums)
    connection.compared = `${mine} ${theirs.digest}`
    const unsent = index.takeUnsent(connection, theirs)
    if (unsent.length > 0)
      await tasks.add(peer, transport.sendObject(peer, STATEMENTS_CHANNEL, Buffer.from(unsent.join('\n')), { class: 'sync', signal }))
  }

  #receiveNews(peer: NodeId, news: Uint8Array): void {
    const { logger, tasks } = this.#context
    const arriving = this.#arriving.get(peer) ?? new Set()
    if (news.length > NEWS_BYTES_MAX || arriving.size >= NEWS_WAITING_MAX) return
    const text = Buffer.from(news).toString()
    const stored: Promise<void> = tasks
      .enqueue(peer, () => this.#accept(peer, text))
      .catch((error: unknown) => logger.debug({ peer, error }, 'new statements were refused'))
      .finally(() => arriving.delete(stored))
    this.#arriving.set(peer, arriving.add(stored))
  }

  async #accept(peer: NodeId, text: string): Promise<void> {
    const statements = statementsIn(text)
    const { logger, signal } = this.#context
    const onFull = (error: unknown): void => logger.error({ peer, error }, 'new members and revocations wait until the disk has room')
    // The peer sends the same statements only once.
    const contradicting = await untilRoom(() => this.#context.trust.accept(statements), { signal, onFull })
    for (const error of contradicting) logger.debug({ peer, error }, 'a statement contradicts what is known')
    this.refresh()
  }

  #announce(peer: NodeId): void {
    this.#context.transport.send(peer, STATE_CHANNEL, Buffer.from(this.#index.digestFor(this.#heard.get(peer)), 'hex'))
  }
}
