import { randomBytes } from 'node:crypto'
import {
  checkFunction,
  checkObject,
  checkPositive,
  checkString,
  every,
  LatestQueue,
  messageOf,
  onAbort,
  registerOnce,
  reportThrown,
  TIMER_MS_MAX,
} from '@dwcp/base'
import {
  type Address,
  type ByteSource,
  type Clock,
  type IncomingObject,
  type Logger,
  type MessageTransport,
  type NodeId,
  type ObjectProgress,
  type ObjectReceipt,
  type PeerChange,
  type PeerDirectory,
  type Principal,
  silentLogger,
  systemClock,
  type TrafficClass,
} from '@dwcp/interface'
import type { CarrierKind } from '../carriers/carrier.js'
import { checkMessage, checkName, checkOptions } from '../check-options.js'
import type { SessionOptions, StreamCount } from '../connect/connect-options.js'
import { type Listener, openListener } from '../connect/listener.js'
import { openSession } from '../connect/open-session.js'
import type { ListenOptions } from '../connect/server-types.js'
import { DATAGRAM_CHANNEL_MAX, DATAGRAM_PAYLOAD_MAX } from '../datagram/datagram-path.js'
import { type AmstError, amstError } from '../errors.js'
import { type AmstLimits, resolveLimits } from '../limits.js'
import { deliver } from '../objects/incoming-objects.js'
import type { SecurityOptions } from '../protocol/credentials.js'
import type { RelayOptions } from '../relay/relay-options.js'
import { RateLimit } from '../scheduling/rate-limit.js'
import type { TcpSession } from '../session/session.js'
import type { NotifyOptions, Session } from '../session/session-types.js'
import type { IncomingTransfer } from '../storage/incoming-transfer.js'
import { checkSource } from '../storage/sources.js'
import type { SessionMode } from '../streams/path-mode.js'
import type { SessionStats } from '../streams/stats.js'
import { watchHost } from './host-watch.js'
import { IDLE_CHANNEL, IDLE_LOOKS } from './idle-release.js'
import { LinkAdvice, type LinkAdvisor } from './link-advice.js'
import { PeerConnection } from './peer-connection.js'

/** Options of {@link createTransport}. */
export interface TransportOptions extends Omit<SecurityOptions, 'nodeId'>, SessionOptions {
  /** This node's name. */
  readonly self: NodeId
  readonly directory: PeerDirectory
  /** Where to listen. Leave it out for a client, which others cannot dial. */
  readonly listen?: Pick<ListenOptions, 'host' | 'port' | 'addresses' | 'accept' | 'enroll'>
  /**
   * Up to 16 services, by name. Each gets the sessions of the callers that `connect` with its name, before their first message. These
   * are authenticated like peers, but the transport neither lists nor uses them, so their names need not be unique.
   */
  readonly services?: Readonly<Record<string, (session: Session) => void>>
  /** How many streams the session with a peer has, as for `connect`. Called again every second. @defaultValue 'auto' */
  readonly streams?: (peer: NodeId) => StreamCount
  /**
   * Gets measurements and the backlog of each link. Ten times a second it is asked for the caps and floors of the link's traffic classes.
   */
  readonly advisor?: LinkAdvisor
  /** Sends datagrams over UDP to peers that offer it too. Other peers get them as messages. @defaultValue true */
  readonly datagrams?: boolean
  /** How long `sendObject` waits for a session. @defaultValue 10 s */
  readonly dialTimeoutMs?: number
  /** How long the transport keeps dialling a peer after its session was lost or something was sent to it. @defaultValue 60 s */
  readonly redialMs?: number
  /**
   * Closes a session on which neither end has sent anything for `afterMs`, if `mayClose` allows that at both ends. No message is lost, and
   * the next one opens a new session. `peers` reports the end with the reason `idle`. @defaultValue sessions stay open
   */
  readonly idle?: { readonly afterMs: number; readonly mayClose: (peer: NodeId) => boolean }
  /** Called within 2 s after this host has woken or changed its addresses. The transport then checks its sessions by itself. */
  readonly hostChanged?: () => void
  /** How many messages to one peer may wait for a session. @defaultValue 1024 */
  readonly waitingMessages?: number
  /** Lets the transport use relays, and be reached through those with which it has a session. @defaultValue only direct sessions */
  readonly relay?: RelayOptions
  /** Called each time that all addresses and homes of a peer have been tried in vain. The error names the reason for each. */
  readonly dialFailed?: (peer: NodeId, error: AmstError) => void
}

/** A {@link MessageTransport} that keeps one session with each peer, whichever end dialled. */
export interface AmstTransport extends MessageTransport, AsyncDisposable {
  /** Where this node listens; undefined for a client. */
  readonly address: Address | undefined
  /** Measurements of the session with a peer; undefined while there is none. */
  sessionStats(peer: NodeId): SessionStats | undefined
  /** What carries objects to a peer now, which costs less to ask than `sessionStats`; undefined while there is no session. */
  carrier(peer: NodeId): CarrierKind | undefined
  /** Calls `Session.setMode` on the session with a peer, if there is one. @throws RangeError for an unknown mode. */
  setMode(peer: NodeId, mode: SessionMode): void
  /** Limits what all sessions together send from now on, in bytes per second. `Infinity`: no limit. @throws RangeError below 1. */
  setRate(bytesPerSecond: number): void
  /** Closes the listener and, gracefully, every session. */
  close(): Promise<void>
}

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
  checkObject('directory', options.directory, 'lookup', 'changes')
  if (options.idle !== undefined) {
    checkObject('idle', options.idle, 'mayClose')
    checkPositive('idle.afterMs', options.idle.afterMs, { max: TIMER_MS_MAX })
  }
  if (options.streams !== undefined) checkFunction('streams', options.streams)
  const transport = new SessionTransport(options)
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
  readonly #onMessage = new Map<string, OnMessage>()
  readonly #onObject = new Map<string, OnObject>()
  readonly #feeds = new Set<LatestQueue<PeerChange>>()
  #listener: Listener | undefined
  #changes: AsyncIterator<NodeId> | undefined
  #idleTimer: Disposable | undefined
  #hostWatch: Disposable | undefined
  #closing: Promise<void> | undefined

  constructor(options: TransportOptions) {
    this.self = options.self
    this.#options = options
    const { tls, trust, plaintext, postQuantum, domainOf, carriers, classes } = options
    this.#common = {
      nodeId: options.self,
      ...(tls && { tls }),
      ...(trust && { trust }),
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
  }

  get address(): Address | undefined {
    return this.#listener?.address
  }

  async start(): Promise<void> {
    const { idle, listen, services } = this.#options
    const { clock, limits, logger } = this.#common
    if (listen) {
      this.#listener = await openListener(
        { ...this.#common, ...listen, limits, clock, logger },
        {
          sharedRate: this.#rate,
          instance: this.#instance,
          ...(services && { services: new Map(Object.entries(services)) }),
          admit: (peer, instance, previous) =>
            peer.nodeId === this.self
              ? amstError('ERR_AMST_IDENTITY', `"${peer.nodeId}" is the listener's own name`)
              : this.#links.get(peer.nodeId)?.admit(instance, previous),
          opened: (opened) => this.#link(opened.session.peer.nodeId).adopt(opened),
          unhandled: (peer, instance) => {
            const [link, receive] = [this.#link(peer.nodeId), this.#deliver(peer)]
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
    if (idle) {
      this.receive(IDLE_CHANNEL, ({ nodeId }, payload) => this.#links.get(nodeId)?.idle?.receive(payload))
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

  /** Reports peers that connect and disconnect. Ends without an error when the signal is aborted or the transport closed. */
  async *peers(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<PeerChange, void, undefined> {
    const feed = new LatestQueue<PeerChange>(() => this.#feeds.delete(feed))
    this.#feeds.add(feed)
    for (const { session } of this.#links.values()) if (session) pushChange(feed, { kind: 'up', peer: session.peer })
    using _abort = onAbort(options.signal, () => feed.end())
    if (this.#closing) feed.end()
    yield* feed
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
    await Promise.all([this.#listener?.close(), ...[...this.#links.values()].map((link) => link.close())])
    for (const feed of this.#feeds) feed.end()
  }

  #link(peer: NodeId): PeerConnection {
    if (peer === this.self) throw new RangeError(`"${peer}" is this node: a transport carries to others only`)
    const existing = this.#links.get(peer)
    if (existing) return existing
    const { services, streams } = this.#options
    const link = new PeerConnection(peer, {
      self: this.self,
      clock: this.#common.clock,
      logger: this.#common.logger,
      pendingMessages: { messages: this.#options.waitingMessages ?? 1024, bytes: this.#common.limits.queueBytes },
      redialMs: this.#options.redialMs ?? 60_000,
      // A peer without an address could not be dialled again.
      mayCloseIdle: () => this.#options.directory.lookup(peer).length > 0 && this.#options.idle?.mayClose(peer) === true,
      addresses: () => this.#options.directory.lookup(peer),
      dial: (address, previous, beforeHello, signal) =>
        openSession(
          address,
          { ...this.#common, expect: peer, ...(streams && { streams: () => streams(peer) }), signal },
          {
            instance: this.#instance,
            sharedRate: this.#rate,
            ...(services && { services: Object.keys(services) }),
            previous,
            beforeHello,
            unhandled: (principal) => this.#deliver(principal),
          },
        ),
      up: (session) => this.#up(session),
      down: (principal, reason) => this.#down(principal, reason),
    })
    this.#links.set(peer, link)
    return link
  }

  #up(session: TcpSession): void {
    const { peer } = session
    this.#advice?.up(session)
    for (const feed of this.#feeds) pushChange(feed, { kind: 'up', peer })
    this.#takeObjects(session).catch((error: unknown) =>
      session.destroy(amstError('ERR_AMST_PROTOCOL', messageOf(error), { cause: error })),
    )
  }

  #down(peer: Principal, reason: string): void {
    this.#advice?.down(peer.nodeId)
    // A peer without an address cannot be dialled, so nothing of it is kept.
    if (this.#options.directory.lookup(peer.nodeId).length === 0 && !this.#links.get(peer.nodeId)?.session) this.#links.delete(peer.nodeId)
    for (const feed of this.#feeds) pushChange(feed, { kind: 'down', peer, reason })
  }

  #deliver(from: Principal): (channel: string, payload: Uint8Array) => void {
    return (channel, payload) => {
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
    const on = this.#onObject.get(name)
    if (!on) throw new Error(`nobody receives objects on channel "${name}" of "${this.self}"`)
    await on(from, lengthBytes === undefined ? { stream } : { lengthBytes, stream })
  }

  async #followDirectory(): Promise<void> {
    const changes = this.#options.directory.changes()[Symbol.asyncIterator]()
    this.#changes = changes
    for (let step = await changes.next(); !step.done; step = await changes.next()) this.#links.get(step.value)?.addressesChanged()
  }
}

/** Adds a change. A slow reader costs at most one entry for each peer and kind of change. */
const pushChange = (feed: LatestQueue<PeerChange>, change: PeerChange): void => feed.push(`${change.kind} ${change.peer.nodeId}`, change)
