import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, isIP, type Server as NetServer, type Socket } from 'node:net'
import { AsyncQueue, writeAddress } from '@dwcp/base'
import { type Address, type NodeId, type Principal, resolveClasses, silentLogger, systemClock } from '@dwcp/interface/internal'
import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { acceptWaiting } from '@dwcp/native-rdma/internal/socket'
import { isLiteral } from '../address.js'
import { checkOptions } from '../check-options.js'
import { DatagramSocket } from '../datagram/udp-socket.js'
import { type AmstError, amstError } from '../errors.js'
import { resolveLimits } from '../limits.js'
import { endWhenRevoked, exportedKey, fingerprint, identify, securityFor } from '../protocol/credentials.js'
import { ADDRESSES_MAX, encodeHello, type HelloOf, transportParametersOf } from '../protocol/handshake-messages.js'
import { keyExchangeOf } from '../protocol/key-exchange.js'
import { agreeVersion } from '../protocol/protocol-version.js'
import { ReplayWindow } from '../protocol/replay-window.js'
import { secured } from '../protocol/user-key.js'
import { RateLimit } from '../scheduling/rate-limit.js'
import { TcpSession } from '../session/session.js'
import type { SessionEnvironment } from '../session/session-environment.js'
import type { Session } from '../session/session-types.js'
import { type AcceptorEnvironment, ConnectionAcceptor } from './accept-connection.js'
import { CarrierNegotiation } from './carrier-negotiation.js'
import { JoinableSessions } from './joinable-sessions.js'
import { routeDatagrams } from './open-datagrams.js'
import type { OpenedSession } from './open-session.js'
import type { ListenOptions, Server } from './server-types.js'
import { SessionLanes } from './session-lanes.js'

/** Settings of a listener that only the transport uses. */
export interface ListenHooks {
  readonly instance?: Uint8Array
  readonly moreSessions?: (() => number) | undefined
  /** Returns why this peer's session is refused, or undefined to accept it. */
  readonly admit?: (peer: Principal, instance: string, previous: Uint8Array) => AmstError | undefined
  /** Gets each new session before its first frame, instead of the queue. */
  readonly opened?: (opened: OpenedSession) => void
  /** Each gets the sessions that are opened with it, for which neither `admit` nor `opened` is called. */
  readonly services?: ReadonlyMap<string, (session: Session) => void>
  /** Gets every new session first, also one of a service. */
  readonly created?: (session: TcpSession) => void
  readonly relay?: AcceptorEnvironment['relay']
  readonly sharedRate?: RateLimit
  readonly unhandled?: (peer: Principal, instance: string) => (channel: string, payload: Uint8Array) => void
}

const ACCEPTED_AT_ONCE = 64

export class Listener implements Server {
  readonly nodeId: NodeId
  readonly #options: ListenOptions
  readonly #hooks: ListenHooks
  /** What all sessions of this listener have in common. */
  readonly #common: Pick<SessionEnvironment, 'classes' | 'clock' | 'hash' | 'limits' | 'logger' | 'security' | 'sharedRate'>
  readonly #rate: RateLimit
  readonly #instance: Uint8Array
  /** Further addresses of this listener, which callers are told. */
  readonly #furtherAddresses: readonly string[]
  readonly #server: NetServer
  readonly #acceptor: ConnectionAcceptor
  readonly #sessions = new JoinableSessions()
  readonly #queue = new AsyncQueue<Session>()
  address: Address = { host: '', port: 0 }
  #datagrams: DatagramSocket | undefined
  #isClosed = false

  constructor(options: ListenOptions, hooks: ListenHooks, hash: Hash) {
    this.nodeId = options.nodeId
    this.#options = options
    this.#hooks = hooks
    const limits = resolveLimits(options.limits)
    const clock = options.clock ?? systemClock
    const logger = options.logger ?? silentLogger
    const classes = resolveClasses(options.classes)
    this.#rate = hooks.sharedRate ?? new RateLimit(clock, options.rateBytesPerSecond)
    this.#instance = hooks.instance ?? randomBytes(16)
    this.#furtherAddresses = otherAddresses(options.addresses ?? [])
    const security = securityFor(options, options.host ?? '127.0.0.1')
    this.#common = { classes, clock, hash, limits, logger, security, sharedRate: this.#rate }
    this.#server = createServer({ noDelay: true, pauseOnConnect: true }, (socket) => this.#accept(socket))
    this.#acceptor = new ConnectionAcceptor({
      options,
      limits,
      clock,
      logger,
      sessions: this.#sessions,
      open: (socket, rest, hello, relay) => this.#open(socket, rest, hello, relay),
      relay: hooks.relay,
    })
  }

  async start(): Promise<void> {
    await once(this.#server.listen(this.#options.port ?? 0, this.#options.host ?? '127.0.0.1'), 'listening')
    this.#server.on('error', (error) => this.#common.logger.error({ error: error.message }, 'the listener could not accept a connection'))
    const bound = this.#server.address()
    if (bound === null || typeof bound === 'string') return
    this.address = { host: bound.address, port: bound.port }
    if (!this.#options.datagrams) return
    this.#datagrams = (await DatagramSocket.open(bound.address, bound.port)) ?? (await DatagramSocket.open(bound.address, 0))
    if (!this.#datagrams) this.#common.logger.warn({}, 'no UDP port could be opened: datagrams are sent as messages')
  }

  [Symbol.asyncIterator](): AsyncIterator<Session> {
    return this.#queue[Symbol.asyncIterator]()
  }

  /** Takes a connection with which this node has called a relay back. */
  acceptRelayed(socket: Socket, relay: NodeId): void {
    this.#acceptor.accept(socket, relay)
  }

  setRate(bytesPerSecond: number): void {
    this.#rate.set(bytesPerSecond)
  }

  async close(): Promise<void> {
    this.#stop()
    await Promise.all([...this.#sessions].map((session) => session.close()))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  destroy(reason?: Error): void {
    this.#stop()
    for (const session of this.#sessions) session.destroy(reason)
  }

  /** A relay gets two connections for each link of others, which must not wait for as many turns of the event loop. */
  #accept(first: Socket): void {
    this.#acceptor.accept(first)
    for (let count = 1; this.#hooks.relay && count < ACCEPTED_AT_ONCE; count++) {
      const socket = acceptWaiting(this.#server)
      if (socket === undefined) return
      this.#acceptor.accept(socket.setNoDelay(true))
    }
  }

  #stop(): void {
    this.#isClosed = true
    this.#server.close()
    this.#datagrams?.[Symbol.dispose]()
    this.#acceptor.close()
    this.#queue.end()
  }

  #open(socket: Socket, rest: Buffer, hello: HelloOf<'open'>, relay: NodeId | undefined): void {
    const { clock, limits, logger } = this.#common
    const remote = { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 }
    const peer = identify(socket, hello.node, this.#options)
    const instance = Buffer.from(hello.instance).toString('hex')
    if (this.#isClosed) throw amstError('ERR_AMST_REFUSED', 'the listener is closing')
    const wireVersion = agreeVersion(hello.versions)
    if (this.#options.accept?.(peer, remote) === false) throw amstError('ERR_AMST_REFUSED', `"${peer.nodeId}" is not accepted here`)
    const sessionsMax = limits.sessions + (this.#hooks.moreSessions?.() ?? 0)
    if (this.#sessions.size >= sessionsMax) this.#sessions.makeRoom()
    if (this.#sessions.size >= sessionsMax) throw amstError('ERR_AMST_LIMIT', `${sessionsMax} sessions are open, which is the limit`)
    const { services } = this.#hooks
    const serve = hello.service === undefined ? undefined : services?.get(hello.service)
    const unwanted = serve ? undefined : this.#hooks.admit?.(peer, instance, hello.previous)
    if (unwanted) throw unwanted
    const secret = randomBytes(16)
    const tag = randomBytes(8)
    // The caller may later want more streams than it begins with.
    const streams = limits.streamsPerSession
    const allowance = transportParametersOf(limits)
    const session = new TcpSession({
      ...this.#common,
      peer,
      remote,
      origin: { isCaller: false, offersRelay: hello.relays === true, ...(relay !== undefined && { relay }) },
      keyExchange: keyExchangeOf(socket, this.#options.postQuantum),
      wireVersion,
      allowance: hello.allowance,
      services: hello.services,
      unhandled: serve ? undefined : this.#hooks.unhandled?.(peer, instance),
    })
    const key = exportedKey(socket, secret)
    const [allowed, datagrams] = relay === undefined ? [this.#options.carriers, this.#datagrams] : []
    const carriers = new CarrierNegotiation(session, { carriers: allowed, socket, key, isCaller: false, clock, logger })
    carriers.listen()
    if (relay === undefined) session.lanes = new SessionLanes(session, socket, { tag, key, clock })
    this.#sessions.add(secret, tag, { session, fingerprint: fingerprint(socket), streams, key, serials: new ReplayWindow() })
    const { port } = this.address
    const addresses = this.#furtherAddresses.map((other) => (isIP(other) === 0 ? other : writeAddress({ host: other, port })))
    socket.write(
      encodeHello({
        kind: 'accept',
        node: this.nodeId,
        instance: this.#instance,
        streams,
        allowance,
        secret,
        tag,
        version: wireVersion,
        ...(datagrams && { datagramPort: datagrams.port === port ? 0 : datagrams.port }),
        ...(addresses.length > 0 && { addresses }),
        ...(carriers.kinds.length > 0 && { carriers: carriers.kinds }),
        ...(services && { services: [...services.keys()] }),
        ...(this.#hooks.relay && { relays: true }),
      }),
    )
    if (datagrams) routeDatagrams(session, datagrams, { clock, secret: { shared: key ?? secret, tag, isCaller: false } })
    endWhenRevoked(session, this.#options.trust)
    this.#hooks.created?.(session)
    if (serve) serve(session)
    else if (this.#hooks.opened) this.#hooks.opened({ session, instance, tag })
    else this.#queue.push(session)
    session.streams.add(0, { socket, rest })
  }
}

/** @throws RangeError */
function otherAddresses(given: readonly (Address | string)[]): readonly string[] {
  const addresses = given.map((address) => (typeof address === 'string' ? address : writeAddress(address)))
  const wrong = addresses.find((address) => isIP(address) === 0 && !isLiteral(address))
  if (wrong !== undefined) throw new RangeError(`"${wrong}" is no IP literal, such as 192.0.2.1, 192.0.2.1:7400 or [2001:db8::1]:7400`)
  if (addresses.length > ADDRESSES_MAX)
    throw new RangeError(`addresses has ${addresses.length}, and at most ${ADDRESSES_MAX} can be announced`)
  return addresses
}

/**
 * Listens on one port for sessions and all their streams.
 *
 * @throws `ERR_AMST_PLAINTEXT_REFUSED`, `ERR_AMST_IDENTITY`, or the system's error if it cannot listen on the port.
 */
export async function listen(options: ListenOptions): Promise<Server> {
  checkOptions(options, 'nodeId')
  return await openListener(await secured(options.nodeId, options), {})
}

export async function openListener(options: ListenOptions, hooks: ListenHooks): Promise<Listener> {
  const listener = new Listener(options, hooks, await loadHash())
  await listener.start()
  return listener
}
