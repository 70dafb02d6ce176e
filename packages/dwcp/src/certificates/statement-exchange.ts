import { createHash } from 'node:crypto'
import { untilRoom } from '@dwcp/base'
import type { NodeId } from '@dwcp/interface'
import { type MembershipContext, readText } from './membership-transport.js'

export const STATE_CHANNEL = 'trust-state'
export const STATEMENTS_CHANNEL = 'trust-statements'
const NEWS_CHANNEL = 'trust-news'
const NEWS_BYTES_MAX = 8192
/** How many messages with news of one peer may wait. The comparison of the digests makes up for further ones. */
const NEWS_WAITING_MAX = 8
/** The most bytes and statements of one object. */
export const MAX_BYTES: number = 8 << 20
const MAX_STATEMENTS = 20_000
/** How many changes are remembered, so that a peer which is that far behind gets only what is new. */
const CHANGES_MAX = 16
/** Stores that still differ after this time may never agree. */
const EXCHANGE_MS = 10_000

export const digestOf = (statements: readonly string[]): Buffer => createHash('sha256').update(statements.toSorted().join('\n')).digest()

/** Splits what a peer has sent. @throws RangeError if that is too much */
export function statementsIn(text: string): readonly string[] {
  const statements = text === '' ? [] : text.split('\n')
  if (statements.length > MAX_STATEMENTS) throw new RangeError(`${statements.length} statements are more than ${MAX_STATEMENTS}`)
  return statements
}

/**
 * Exchanges the statements of trust stores. Each node tells its peers the digest of what it knows. A node whose own digest differs
 * answers with all of its statements, or only with the new ones if it has had the peer's digest itself.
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
  /** The digest that each peer was last told. */
  readonly #announced = new Map<NodeId, string>()
  /** The news of each peer that are not stored yet. */
  readonly #arriving = new Map<NodeId, Set<Promise<void>>>()
  /** The latest changes, oldest first: the digest before each, and the statements that it has brought. */
  readonly #changes: { readonly before: string; readonly added: readonly string[] }[] = []
  #computed: { readonly digest: string; readonly statements: readonly string[] } | undefined

  constructor(context: MembershipContext) {
    this.#context = context
  }

  /** The digest of all statements that this node knows, in hexadecimal digits. */
  get digest(): string {
    const statements = this.#context.trust.statements()
    const former = this.#computed
    // The digest needs a sort of thousands of statements, so it is not computed for every message.
    if (former?.statements.length === statements.length && statements.every((text, at) => text === former.statements[at]))
      return former.digest
    if (former !== undefined) {
      const known = new Set(former.statements)
      if (this.#changes.push({ before: former.digest, added: statements.filter((text) => !known.has(text)) }) > CHANGES_MAX)
        this.#changes.shift()
    }
    this.#computed = { digest: digestOf(statements).toString('hex'), statements }
    return this.#computed.digest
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
    this.#forget(peer)
    this.#connected.add(peer)
    this.#announce(peer)
  }

  disconnected(peer: NodeId): void {
    this.#forget(peer)
    this.#heard.delete(peer)
    this.#announced.delete(peer)
    this.#arriving.delete(peer)
    this.#connected.delete(peer)
  }

  /** Whether a peer has just connected, and its statements are not yet those of this node. */
  isCatchingUp(peer: NodeId): boolean {
    const heard = this.#heard.get(peer)
    return heard !== undefined && this.#context.clock.monotonicMs() < heard.sinceMs + EXCHANGE_MS && heard.digest !== this.digest
  }

  /** Call this when the trust store has new statements. */
  changed(): void {
    const mine = this.digest
    for (const peer of this.#connected) {
      if (this.#announced.get(peer) === mine) continue
      const theirs = this.#heard.get(peer)?.digest ?? mine
      const news = Buffer.from((theirs === mine ? undefined : this.#newsSince(theirs))?.join('\n') ?? '')
      if (news.length > 0 && news.length <= NEWS_BYTES_MAX) this.#context.transport.send(peer, NEWS_CHANNEL, news)
      this.#announce(peer, mine)
    }
  }

  /** Compares the digest of a peer with that of this node, and sends the peer what it may lack. */
  async compare(peer: NodeId, digest: Uint8Array): Promise<void> {
    const theirs = Buffer.from(digest).toString('hex')
    this.#heard.set(peer, { digest: theirs, sinceMs: this.#heard.get(peer)?.sinceMs ?? this.#context.clock.monotonicMs() })
    const arriving = [...(this.#arriving.get(peer) ?? [])]
    if (arriving.length === 0) return this.#catchUp(peer, theirs)
    const later = Promise.all(arriving).then(() => (this.#heard.get(peer)?.digest === theirs ? this.#catchUp(peer, theirs) : undefined))
    await this.#context.tasks.add(peer, later)
  }

  async #catchUp(peer: NodeId, theirs: string): Promise<void> {
    const mine = this.digest
    if (mine === theirs || this.#compared.get(peer) === `${mine} ${theirs}`) return
    this.#compared.set(peer, `${mine} ${theirs}`)
    const news = this.#newsSince(theirs)
    // The digest follows the news. Ahead of them, it would make the peer send all of its own statements.
    if (news !== undefined) return this.#send(peer, news).finally(() => this.#context.signal.aborted || this.#announce(peer))
    // The peer may have more than this node, so it has to see the difference too.
    this.#announce(peer)
    if (this.#lastSent.get(peer) === mine) return
    this.#lastSent.set(peer, mine)
    await this.#send(peer, this.#context.trust.statements())
  }

  /** The statements that have come since this node had that digest. Undefined if it has not, or if it has only lost some since. */
  #newsSince(digest: string): readonly string[] | undefined {
    const first = this.#changes.findLastIndex(({ before }) => before === digest)
    const added = new Set(first < 0 ? [] : this.#changes.slice(first).flatMap((change) => change.added))
    const news = added.size === 0 ? [] : this.#context.trust.statements().filter((text) => added.has(text))
    return news.length > 0 ? news : undefined
  }

  async #send(peer: NodeId, statements: readonly string[]): Promise<void> {
    const { signal, tasks, transport } = this.#context
    await tasks.add(peer, transport.sendObject(peer, STATEMENTS_CHANNEL, Buffer.from(statements.join('\n')), { class: 'sync', signal }))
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
    const before = this.digest
    const { logger, signal } = this.#context
    const onFull = (error: unknown): void => logger.error({ peer, error }, 'new members and revocations wait until the disk has room')
    // The peer sends the same statements only once.
    const contradicting = await untilRoom(() => this.#context.trust.accept(statements), { signal, onFull })
    for (const error of contradicting) logger.debug({ peer, error }, 'a statement contradicts what is known')
    if (this.digest !== before) this.changed()
  }

  #announce(peer: NodeId, digest = this.digest): void {
    if (this.#connected.has(peer)) this.#announced.set(peer, digest)
    this.#context.transport.send(peer, STATE_CHANNEL, Buffer.from(digest, 'hex'))
  }

  #forget(peer: NodeId): void {
    this.#lastSent.delete(peer)
    this.#compared.delete(peer)
  }
}
