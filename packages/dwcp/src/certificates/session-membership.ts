import type { Enroll, Session } from '@dwcp/amst'
import { registerOnce, unlessLate } from '@dwcp/base'
import { DwcpError, type IncomingObject, type NodeId, type PeerChange, type Principal, systemClock } from '@dwcp/interface'
import { Broadcast } from '../broadcast.js'
import type { MembershipTransport } from './membership-transport.js'
import { STATE_CHANNEL } from './statement-exchange.js'
import { keepMembership, type MembershipOptions } from './sync-membership.js'

/**
 * Keeps the identity and trust store of one directory up to date over the sessions of a listener or a client.
 *
 * @public
 */
export interface SessionMembership extends AsyncDisposable {
  /** Exchanges membership data over a session until it ends. Call this as soon as there is a session, before anything is awaited. */
  join(session: Session): void
  /**
   * Resolves when both ends of a session have exchanged what they know, or after 5 s. Callers need this if they would otherwise close
   * the session at once. Never rejects.
   */
  exchange(session: Session): Promise<void>
  /** Makes the option `enroll` of `listen`, by which members renew certificates that have expired. Other callers go to `otherwise`. */
  enroll(otherwise?: Enroll): Enroll
}

const EXCHANGE_MS = 5000

/**
 * Does for `listen` and `connect` with an identity what a node does with `membership`: it exchanges members, revocations and new
 * authorities, and the certificate is renewed by a peer that has the authority, or here if the authority is in `directory`. The format
 * is in docs/internals/wire/trust.md.
 *
 * @throws as `openIdentity` and `openTrustStore` of @dwcp/security.
 * @public
 */
export async function keepSessionMembership(options: Omit<MembershipOptions, 'transport'>): Promise<SessionMembership> {
  const { clock = systemClock } = options
  const sessions = new MemberSessions()
  const membership = await keepMembership({ ...options, transport: sessions })
  const untilBothHave = async (session: Session): Promise<void> => {
    await session.request(STATE_CHANNEL, membership.state(), { timeoutMs: EXCHANGE_MS })
    await membership.settled(session.peer.nodeId)
  }
  return {
    enroll: (otherwise) => membership.enroll(otherwise),
    join: (session) => sessions.add(session, () => membership.settled(session.peer.nodeId)),
    // The other end may not support membership, and then never answers.
    exchange: (session) => unlessLate(clock, EXCHANGE_MS, untilBothHave(session)),
    [Symbol.asyncDispose]: () => membership[Symbol.asyncDispose](),
  }
}

type OnMessage = (from: Principal, payload: Uint8Array, atMs: number) => void
type OnObject = (from: Principal, object: IncomingObject) => Promise<void>

/** Sends to a peer over its newest session. */
class MemberSessions implements MembershipTransport {
  readonly #sessions = new Map<NodeId, readonly Session[]>()
  readonly #onMessage = new Map<string, OnMessage>()
  readonly #onObject = new Map<string, OnObject>()
  readonly #changes = new Broadcast<PeerChange>()

  /** @param settled - Resolves when a request may be answered. */
  add(session: Session, settled: () => Promise<void>): void {
    const { peer } = session
    // The receiver is looked up for each message, since the session may outlive it.
    for (const channel of this.#onMessage.keys())
      session.handle(channel, async (payload) => {
        this.#onMessage.get(channel)?.(peer, payload, systemClock.nowMs())
        await settled()
        return undefined
      })
    for (const channel of this.#onObject.keys())
      session.receiveObject(channel, async (object) => {
        const on = this.#onObject.get(channel)
        if (on === undefined) throw closed()
        await on(peer, object)
      })
    this.#sessions.set(peer.nodeId, [session, ...this.#sessionsOf(peer.nodeId)])
    this.#changes.send({ kind: 'up', peer })
    void session.closed.then(() => {
      const others = this.#sessionsOf(peer.nodeId).filter((other) => other !== session)
      this.#sessions.set(peer.nodeId, others)
      if (others.length > 0) return
      this.#sessions.delete(peer.nodeId)
      this.#changes.send({ kind: 'down', peer, reason: 'its last session is over' })
    })
  }

  send(to: NodeId, channel: string, payload: Uint8Array): boolean {
    return this.#sessionsOf(to)[0]?.notify(channel, payload) ?? false
  }

  receive(channel: string, on: OnMessage): Disposable {
    return registerOnce(this.#onMessage, channel, on)
  }

  sendObject: MembershipTransport['sendObject'] = async (to, channel, object, options) => {
    const [session] = this.#sessionsOf(to)
    if (session === undefined) throw closed()
    return session.send(object, { ...options, name: channel })
  }

  receiveObject(channel: string, on: OnObject): Disposable {
    return registerOnce(this.#onObject, channel, on)
  }

  peers(options?: { readonly signal?: AbortSignal }): AsyncIterable<PeerChange> {
    return this.#changes.listen(options)
  }

  #sessionsOf(peer: NodeId): readonly Session[] {
    return this.#sessions.get(peer) ?? []
  }
}

const closed = (): Error => new DwcpError('ERR_CORE_CLOSED', 'the session or its receiver is closed')
