import { randomBytes } from 'node:crypto'
import {
  checkFunction,
  checkInteger,
  checkObject,
  checkPositive,
  checkString,
  every,
  LatestQueue,
  messageOf,
  onAbort,
  patientClock,
  registerOnce,
  reportThrown,
  TIMER_MS_MAX,
  withoutUndefined,
} from '@dwcp/base'
import {
  type Address,
  type ByteSource,
  type Clock,
  type IncomingObject,
  type Lanes,
  type Logger,
  type NodeId,
  type ObjectProgress,
  type ObjectReceipt,
  type PeerChange,
  type Principal,
  silentLogger,
  systemClock,
  type TrafficClass,
} from '@dwcp/interface'
import type { CarrierKind } from '../carriers/carrier.js'
import { checkMessage, checkName, checkOptions } from '../check-options.js'
import type { SessionOptions } from '../connect/connect-options.js'
import { type Listener, openListener } from '../connect/listener.js'
import { type DialHooks, type OpenedSession, openSession } from '../connect/open-session.js'
import type { RouteConnection } from '../connect/routes.js'
import { LANES_MAX } from '../connect/session-lanes.js'
import { type TurnLimits, Turns } from '../connect/turns.js'
import { DATAGRAM_CHANNEL_MAX, DATAGRAM_PAYLOAD_MAX } from '../datagram/datagram-path.js'
import { amstError } from '../errors.js'
import { type AmstLimits, resolveLimits } from '../limits.js'
import { deliver } from '../objects/incoming-objects.js'
import type { SecurityOptions } from '../protocol/credentials.js'
import { secured } from '../protocol/user-key.js'
import { RateLimit } from '../scheduling/rate-limit.js'
import type { TcpSession } from '../session/session.js'
import type { NotifyOptions } from '../session/session-types.js'
import type { IncomingTransfer } from '../storage/incoming-transfer.js'
import { checkSource } from '../storage/sources.js'
import type { SessionMode } from '../streams/path-mode.js'
import type { SessionStats } from '../streams/stats.js'
import { watchHost } from './host-watch.js'
import { IDLE_CHANNEL, IDLE_LOOKS } from './idle-release.js'
import { LaneTakers } from './lane-takers.js'
import { LinkAdvice } from './link-advice.js'
import { PeerConnection } from './peer-connection.js'
import { PeerDialer } from './peer-dialer.js'
import { Relaying } from './relaying.js'
import type { AmstTransport, DialAddressOptions, TransportOptions } from './transport-types.js'

/** A TLS handshake takes some milliseconds of processor time at each end. */
const HANDSHAKES: TurnLimits = { atOnce: 8, turnMs: 2000 }

type OnMessage = (from: Principal, payload: Uint8Array, atMs: number) => void
type OnObject = (from: Principal, object: IncomingObject) => Promise<void>

/**
 * Creates a transport that sends messages and objects to peers by name, over one session with each.
 *
 * @throws `ERR_AMST_PLAINTEXT_REFUSED`, `ERR_AMST_IDENTITY`, or the system's error if it cannot listen on the port.
 */
export async function createTransport(options: TransportOptions): Promise<AmstTransport> {
  checkOptions(options, 'self')
  checkOptions(options.listen ?? {})
  checkOptions(options.relay ?? {})
  checkObject('directory', options.directory, 'lookup', 'changes')
  if (options.idle !== undefined) {
    checkObject('idle', options.idle, 'mayClose')
    checkPositive('idle.afterMs', options.idle.afterMs, { max: TIMER_MS_MAX })
  }
  if (options.streams !== undefined) checkFunction('streams', options.streams)
  const transport = new SessionTransport(await secured(options.self, options))
  await transport.start()
  return transport
}

class SessionTransport implements AmstTransport {
  readonly self: NodeId
  readonly maxMessageBytes: number
  readonly maxDatagramBytes: number
  readonly #options: TransportOptions
  /** The options of all sessions, whichever end has dialled. */
  readonly #common: SecurityOptions & SessionOptions & { limits: AmstLimits; clock: Clock; logger: Logger; datagrams: boolean }
  readonly #instance = randomBytes(16)
  readonly #links = new Map<NodeId, PeerConnection>()
  readonly #advice: LinkAdvice | undefined
  readonly #rate: RateLimit
  readonly #relaying: Relaying
  readonly #turns: Turns | undefined
  readonly #onMessage = new Map<string, OnMessage>()
  readonly #onObject = new Map<string, OnObject>()
  readonly #laneTakers = new LaneTakers()
  readonly #feeds = new Set<LatestQueue<PeerChange>>()
  #listener: Listener | undefined
  #changes: AsyncIterator<NodeId> | undefined
  #idleTimer: Disposable | undefined
  #hostWatch: Disposable | undefined
  #closing: Promise<void> | undefined

  constructor(options: TransportOptions) {
    this.self = options.self
    this.#options = options
    const { tls, trust, notices, plaintext, postQuantum, domainOf, carriers, classes } = options
    this.#common = {
      nodeId: options.self,
      ...(tls && { tls }),
      ...(trust && { trust }),
      ...(notices && { notices }),
      ...(plaintext && { plaintext }),
      ...(postQuantum && { postQuantum }),
      ...(domainOf && { domainOf }),
      ...(carriers && { carriers }),
      ...(classes && { classes }),
      // A session that has lost its streams ends at once, because the transport opens a new one.
      limits: { ...resolveLimits(options.limits), reconnectMs: 0 },
      clock: options.clock ?? systemClock,
      logger: options.logger ?? silentLogger,
      datagrams: options.datagrams ?? true,
    }
    const { clock, datagrams, limits } = this.#common
    this.maxMessageBytes = limits.messageBytes
    this.maxDatagramBytes = datagrams ? Math.min(DATAGRAM_PAYLOAD_MAX, this.maxMessageBytes) : 0
    this.#rate = new RateLimit(clock, options.rateBytesPerSecond)
    this.#advice = options.advisor && new LinkAdvice(options.advisor, clock)
    this.#turns = tls ? new Turns(patientClock(clock), HANDSHAKES) : undefined
    this.#relaying = new Relaying(options, {
      clock,
      sessionWith: (peer) => this.#links.get(peer)?.session,
      reach: async (home, signal) => this.#link(home).reach(signal),
      accept: (socket, relay) => this.#listener?.acceptRelayed(socket, relay),
    })
  }

  get address(): Address | undefined {
    return this.#listener?.address
  }

  async start(): Promise<void> {
    const { idle, listen, services } = this.#options
    const { clock, limits, logger } = this.#common
    const { relay } = this.#relaying
    if (listen) {
      this.#listener = await openListener(
        { ...this.#common, ...listen, limits, clock, logger },
        {
          sharedRate: this.#rate,
          instance: this.#instance,
          moreSessions: this.#options.moreSessions,
          created: (session) => this.#relaying.attend(session),
          relay: relay && ((socket, hello) => relay.accept(socket, hello)),
          ...(services && { services: new Map(Object.entries(services)) }),
          admit: (peer, instance, previous) =>
            peer.nodeId === this.self
              ? amstError('ERR_AMST_IDENTITY', `"${peer.nodeId}" is the listener's own name`)
              : this.#links.get(peer.nodeId)?.admit(instance, previous),
          opened: (opened) => this.#link(opened.session.peer.nodeId).adopt(opened),
          unhandled: (peer, instance) => {
            const link = this.#link(peer.nodeId)
            const receive = this.#deliver(peer)
            return (channel, payload) => {
              if (!link.isRival(instance)) receive(channel, payload)
            }
          },
        },
      )
    }
    this.#hostWatch = watchHost(clock, (lostHosts) => {
      for (const link of this.#links.values()) {
        link.session?.streams.checkPaths(lostHosts)
        link.addressesChanged()
      }
      this.#options.hostChanged?.()
    })
    if (idle || this.#options.relay) this.receive(IDLE_CHANNEL, ({ nodeId }, payload) => this.#links.get(nodeId)?.idle?.receive(payload))
    if (idle) {
      this.#idleTimer = every(clock, idle.afterMs / IDLE_LOOKS, () => {
        for (const link of this.#links.values()) link.idle?.look()
      })
    }
    this.#followDirectory().catch((error: unknown) =>
      logger.error({ error: messageOf(error) }, 'the directory of peers reports no more changes: new addresses are not noticed'),
    )
  }

  send(to: NodeId, channel: string, payload: Uint8Array, options: NotifyOptions = {}): boolean {
    checkName('to', to)
    checkMessage(channel, payload)
    checkOptions(options)
    if (payload.byteLength > this.maxMessageBytes)
      throw new RangeError(`a message of ${payload.byteLength} bytes is past ${this.maxMessageBytes}: send it as an object`)
    const { datagram: asked = false, expiresAtMs = Number.POSITIVE_INFINITY } = options
    const datagram = asked && this.#common.datagrams
    if (datagram && (payload.byteLength > this.maxDatagramBytes || Buffer.byteLength(channel) > DATAGRAM_CHANNEL_MAX)) {
      const sizes = `${payload.byteLength} bytes on a channel of ${Buffer.byteLength(channel)}`
      throw new RangeError(
        `a datagram of ${sizes} is past ${this.maxDatagramBytes} on one of ${DATAGRAM_CHANNEL_MAX}: send it as a message`,
      )
    }
    if (this.#options.refusalOf?.(to, channel)) return false
    return !this.#closing && this.#link(to).send({ channel, payload, expiresAtMs, datagram })
  }

  receive(channel: string, on: OnMessage): Disposable {
    checkString('channel', channel)
    checkFunction('on', on)
    return registerOnce(this.#onMessage, channel, on)
  }

  async sendObject(
    to: NodeId,
    channel: string,
    object: ByteSource,
    options: { readonly class: TrafficClass; readonly signal?: AbortSignal; readonly onProgress?: (progress: ObjectProgress) => void },
  ): Promise<ObjectReceipt> {
    checkName('to', to)
    checkString('channel', channel)
    checkSource(object)
    checkOptions(options)
    options.signal?.throwIfAborted()
    if (this.#closing) throw amstError('ERR_AMST_CLOSED', 'the transport is closed')
    this.#requireOpen(to, channel)
    const session = await this.#link(to).open(this.#options.dialTimeoutMs ?? 10_000, options.signal)
    try {
      return await session.send(object, { ...options, name: channel })
    } finally {
      this.#advice?.sample(to)
    }
  }

  receiveObject(channel: string, on: OnObject): Disposable {
    checkString('channel', channel)
    checkFunction('on', on)
    return registerOnce(this.#onObject, channel, on)
  }

  async openLanes(to: NodeId, name: string, options: { readonly count: number; readonly class: TrafficClass }): Promise<Lanes | undefined> {
    checkName('to', to)
    checkString('name', name)
    checkOptions(options)
    checkInteger('count', options.count, { min: 1, max: LANES_MAX })
    const session = this.#links.get(to)?.session
    if (session === undefined || session.streams.carrier === 'rdma' || session.sender.scheduler.limits(options.class)) return undefined
    return session.lanes?.open(name, options.count)
  }

  receiveLanes(from: NodeId, name: string, on: (lanes: Lanes) => void): Disposable {
    checkName('from', from)
    checkString('name', name)
    checkFunction('on', on)
    return this.#laneTakers.add(from, name, on)
  }

  /** Reports peers that connect and disconnect. Ends without an error when the signal is aborted or the transport closed. */
  async *peers(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<PeerChange, void, undefined> {
    const feed = new LatestQueue<PeerChange>(() => this.#feeds.delete(feed))
    this.#feeds.add(feed)
    for (const { session } of this.#links.values()) if (session) pushChange(feed, { kind: 'up', peer: session.peer })
    using _abort = onAbort(options.signal, () => feed.end())
    if (this.#closing) feed.end()
    yield* feed
  }

  async dialAddress(address: Address, { onName, signal }: DialAddressOptions = {}): Promise<NodeId> {
    const opened = (each: OpenedSession): void => {
      if (this.#closing) return each.session.destroy()
      onName?.(each.session.peer.nodeId)
      // The peer has accepted this session, so it has given up any other one.
      this.#link(each.session.peer.nodeId).adopt(each)
    }
    if (!this.#closing) {
      const { session } = await this.#open(undefined, { address }, { opened }, signal)
      if (!this.#closing) return session.peer.nodeId
    }
    throw amstError('ERR_AMST_CLOSED', 'the transport is closed')
  }

  sessionStats(peer: NodeId): SessionStats | undefined {
    return this.#links.get(peer)?.session?.stats()
  }

  carrier(peer: NodeId): CarrierKind | undefined {
    return this.#links.get(peer)?.session?.streams.carrier
  }

  setMode(peer: NodeId, mode: SessionMode): void {
    this.#links.get(peer)?.session?.setMode(mode)
  }

  doubtRelay(relay: NodeId): void {
    for (const link of this.#links.values()) if (link.session?.origin.relay === relay) link.doubt()
  }

  setRate(bytesPerSecond: number): void {
    this.#rate.set(bytesPerSecond)
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    this.#advice?.[Symbol.dispose]()
    this.#idleTimer?.[Symbol.dispose]()
    this.#hostWatch?.[Symbol.dispose]()
    // Not awaited: a directory without further changes may never answer.
    this.#changes?.return?.()?.catch(() => undefined)
    // A relayed session can end gracefully only while the session with its relay is open.
    const relayed = [...this.#links.values()].filter(({ session }) => session?.origin.relay !== undefined)
    if (relayed.length > 0) await Promise.all(relayed.map((link) => link.close()))
    await Promise.all([this.#listener?.close(), ...[...this.#links.values()].map((link) => link.close())])
    for (const feed of this.#feeds) feed.end()
  }

  #link(peer: NodeId): PeerConnection {
    if (peer === this.self) throw new RangeError(`"${peer}" is this node: a transport carries to others only`)
    const existing = this.#links.get(peer)
    if (existing) return existing
    const { clock, logger } = this.#common
    const link: PeerConnection = new PeerConnection(peer, {
      self: this.self,
      clock,
      logger,
      pendingMessages: { messages: this.#options.waitingMessages ?? 1024, bytes: this.#common.limits.queueBytes },
      redialMs: this.#options.redialMs ?? 60_000,
      // A peer without a route could not be dialled again.
      mayCloseIdle: () => link.hasRoute && !this.#relaying.relay?.needs(link.session) && this.#options.idle?.mayClose(peer) === true,
      dialer: new PeerDialer(peer, {
        clock,
        logger,
        turns: this.#turns,
        routes: () => this.#relaying.routesTo(peer),
        open: (connection, hooks, signal) => this.#open(peer, connection, hooks, signal),
      }),
      dialFailed: (failure) => {
        try {
          this.#options.dialFailed?.(peer, failure)
        } catch (error) {
          reportThrown(logger, { peer, error }, 'dialFailed threw')
        }
      },
      up: (session) => this.#up(session),
      down: (principal, reason) => this.#down(principal, reason),
    })
    this.#links.set(peer, link)
    return link
  }

  /** @param expect - The peer's name, if it is known. */
  #open(
    expect: NodeId | undefined,
    route: Pick<RouteConnection, 'address'> & Partial<RouteConnection>,
    hooks: DialHooks,
    signal: AbortSignal | undefined,
  ): Promise<OpenedSession> {
    const { address, relay, socket } = route
    const { services, streams } = this.#options
    let peer = expect
    return openSession(
      address,
      {
        ...this.#common,
        ...withoutUndefined({ expect, socket, signal }),
        ...(streams && { streams: () => (peer === undefined ? 'auto' : streams(peer)) }),
      },
      {
        ...hooks,
        instance: this.#instance,
        sharedRate: this.#rate,
        ...(services && { services: Object.keys(services) }),
        relay,
        relays: this.#relaying.relay !== undefined,
        unhandled: (principal) => this.#deliver(principal),
        opened: (opened) => {
          peer = opened.session.peer.nodeId
          this.#relaying.attend(opened.session)
          hooks.opened?.(opened)
        },
      },
    )
  }

  #up(session: TcpSession): void {
    const { peer } = session
    this.#advice?.up(session)
    session.lanes?.listen((name) => this.#laneTakers.claim(peer.nodeId, name))
    for (const feed of this.#feeds) pushChange(feed, { kind: 'up', peer })
    this.#takeObjects(session).catch((error: unknown) =>
      session.destroy(amstError('ERR_AMST_PROTOCOL', messageOf(error), { cause: error })),
    )
  }

  #down(peer: Principal, reason: string): void {
    this.#advice?.down(peer.nodeId)
    const link = this.#links.get(peer.nodeId)
    // A peer without a route cannot be dialled, so nothing of it is kept.
    if (!link?.hasRoute && !link?.session) this.#links.delete(peer.nodeId)
    // The relay has cut these, but after a change of address no word of that arrives.
    for (const { session } of this.#links.values())
      if (session?.origin.relay === peer.nodeId) session.lose(new Error(`the session with its relay "${peer.nodeId}" has ended`))
    for (const feed of this.#feeds) pushChange(feed, { kind: 'down', peer, reason })
  }

  #deliver(from: Principal): (channel: string, payload: Uint8Array) => void {
    return (channel, payload) => {
      if (this.#options.refusalOf?.(from.nodeId, channel)) return
      try {
        this.#onMessage.get(channel)?.(from, payload, this.#common.clock.nowMs())
      } catch (error) {
        reportThrown(this.#common.logger, { channel, peer: from.nodeId, error }, 'the receiver of a message threw')
      }
    }
  }

  async #takeObjects(session: TcpSession): Promise<void> {
    for await (const transfer of session.incoming) void deliver(transfer, (taken) => this.#takeObject(session.peer, taken))
  }

  async #takeObject(from: Principal, { name, lengthBytes, stream }: IncomingTransfer): Promise<void> {
    this.#requireOpen(from.nodeId, name)
    const on = this.#onObject.get(name)
    if (!on) throw new Error(`nobody receives objects on channel "${name}" of "${this.self}"`)
    await on(from, lengthBytes === undefined ? { stream } : { lengthBytes, stream })
  }

  #requireOpen(peer: NodeId, channel: string): void {
    const refusal = this.#options.refusalOf?.(peer, channel)
    if (refusal !== undefined) throw refusal
  }

  async #followDirectory(): Promise<void> {
    const changes = this.#options.directory.changes()[Symbol.asyncIterator]()
    this.#changes = changes
    for (let step = await changes.next(); !step.done; step = await changes.next()) this.#links.get(step.value)?.addressesChanged()
  }
}

/** Adds a change. A slow reader costs at most one entry for each peer and kind of change. */
const pushChange = (feed: LatestQueue<PeerChange>, change: PeerChange): void => feed.push(`${change.kind} ${change.peer.nodeId}`, change)
