import { randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import { type Address, checkRate, isDwcpError, type Principal, resolveClasses, silentLogger, systemClock } from '@dwcp/interface/internal'
import { loadHash } from '@dwcp/native-rdma/hash'
import { parseAddress } from '../address.js'
import { amstError } from '../errors.js'
import { resolveLimits } from '../limits.js'
import { endWhenRevoked, exportedKey, identify, securityFor } from '../protocol/credentials.js'
import { type HelloOf, transportParametersOf } from '../protocol/handshake-messages.js'
import { keyExchangeOf } from '../protocol/key-exchange.js'
import { agreeVersion, WIRE_VERSIONS } from '../protocol/protocol-version.js'
import type { RateLimit } from '../scheduling/rate-limit.js'
import { TcpSession } from '../session/session.js'
import { CarrierNegotiation } from './carrier-negotiation.js'
import type { ConnectOptions } from './connect-options.js'
import { answerLimit, checkExpected, connectedOne, dial } from './dial.js'
import { handshakeTurn } from './handshake-turns.js'
import { exchangeHellos } from './join-stream.js'
import { dialDatagrams } from './open-datagrams.js'
import type { RelayPath } from './routes.js'
import { SessionLanes } from './session-lanes.js'
import { closeUnused, StreamPool } from './stream-pool.js'
import { WantedStreams } from './wanted-streams.js'

/** Settings of {@link openSession} that `connect` does not offer. */
export interface DialHooks {
  /** Identifies this process: drawn at random when it starts. */
  readonly instance?: Uint8Array
  /** The tag of the last session with this peer, which is over for this end. */
  readonly previous?: Uint8Array
  readonly unhandled?: (peer: Principal) => (channel: string, payload: Uint8Array) => void
  readonly sharedRate?: RateLimit
  readonly services?: readonly string[]
  /** Called just before the hello is sent. The session is not opened if it throws. */
  readonly beforeHello?: () => Promise<void> | void
  /** Gets the session before its first frame. */
  readonly opened?: (opened: OpenedSession) => void
  /** Tells the peer that this end is a relay. */
  readonly relays?: boolean
  /** The relay at the address, through which the option `socket` leads. */
  readonly relay?: RelayPath | undefined
  /** Replaces the option `timeoutMs` for the first stream. */
  readonly handshakeTimeoutMs?: number
}

export interface OpenedSession {
  readonly session: TcpSession
  /** Identifies the peer's process, in hex. */
  readonly instance: string
  readonly tag: Uint8Array
}

export const CONNECT_TIMEOUT_MS = 10_000
/** Each stream of a relayed session costs the relay two connections. */
const RELAYED_STREAMS_MAX = 4
/** The errors of a connection that ended before it got an answer. */
export const BROKEN_OFF: readonly string[] = ['ERR_AMST_HANDSHAKE', 'ERR_AMST_UNREACHABLE']
const NO_TAG = new Uint8Array(8)

/** Opens a session as `connect` does, which says what it throws. */
export async function openSession(address: Address, options: ConnectOptions, hooks: DialHooks): Promise<OpenedSession> {
  options.signal?.throwIfAborted()
  const security = securityFor(options, address.host)
  const limits = resolveLimits(options.limits)
  const classes = resolveClasses(options.classes)
  const allowance = transportParametersOf(limits)
  const { clock = systemClock, logger = silentLogger, timeoutMs = CONNECT_TIMEOUT_MS } = options
  const { rateBytesPerSecond = Number.POSITIVE_INFINITY, receiveBytesPerSecond = Number.POSITIVE_INFINITY } = options
  checkRate(rateBytesPerSecond)
  checkRate(receiveBytesPerSecond, 'receiveBytesPerSecond')
  const { relay } = hooks
  const wanted = new WantedStreams(options, Math.min(limits.streamsPerSession, relay ? RELAYED_STREAMS_MAX : Number.POSITIVE_INFINITY))
  const hello: HelloOf<'open'> = {
    kind: 'open',
    node: options.nodeId,
    instance: hooks.instance ?? randomBytes(16),
    streams: wanted.count,
    allowance,
    previous: hooks.previous ?? NO_TAG,
    versions: WIRE_VERSIONS,
    ...(options.service !== undefined && { service: options.service }),
    ...(hooks.services && { services: hooks.services }),
    ...(hooks.relays && { relays: true }),
  }
  const loading = loadHash()
  using limit = answerLimit(address, clock, hooks.handshakeTimeoutMs ?? timeoutMs, options.signal)
  const { signal } = limit
  // Each connection adds a listener to the signal, and there may be more than Node's warning allows.
  setMaxListeners(0, signal)
  const dialled: Promise<Socket>[] = []
  let isGivenUp = false
  let socket: Socket | undefined
  try {
    // The other streams connect during the first one's handshake. This saves them a round trip.
    const connected = (first: Socket): void => {
      if (isGivenUp || relay || dialled.length > 0) return
      wanted.measure(first)
      for (let index = 1; index < wanted.count; index += 1) dialled.push(dial(address, {}, signal))
      for (const other of dialled) other.catch(() => undefined)
    }
    const called = await callListener(address, options, hooks, hello, signal, connected)
    socket = called.socket
    const { answer, rest } = called
    const peer = identify(socket, answer.node, options)
    if (options.expect !== undefined) checkExpected(options.expect, peer.nodeId, address)
    const { addresses = [], secret, tag } = answer
    const key = exportedKey(socket, secret)
    const session = new TcpSession({
      peer,
      remote: address,
      origin: { isCaller: true, offersRelay: answer.relays === true, ...(relay && { relay: relay.node }) },
      security,
      keyExchange: keyExchangeOf(socket, options.postQuantum),
      wireVersion: agreeVersion([answer.version, answer.version]),
      limits,
      allowance: answer.allowance,
      services: answer.services,
      clock,
      logger,
      hash: await loading,
      classes,
      sharedRate: hooks.sharedRate,
      unhandled: hooks.unhandled?.(peer),
      streamDied: (index) => pool.died(index),
      modeChanged: () => {
        wanted.mode = session.mode
        wanted.wake()
        pool.adjust()
      },
      freshStreams: (index) => void pool.replace(index),
    })
    const pool = new StreamPool(
      session,
      { security: options, secret, tag, key, serial: 0, throughRelay: relay?.connect },
      {
        addresses: [address, ...((options.paths ?? true) && !relay ? addresses.map(parseAddress) : [])],
        clock,
        logger,
        timeoutMs,
        wanted: () => Math.min(wanted.count, answer.streams),
        dialled,
        most: answer.streams,
        measure: (other, minRttMs) => wanted.measure(other, minRttMs),
      },
    )
    endWhenRevoked(session, options.trust)
    session.setRate(rateBytesPerSecond)
    if (receiveBytesPerSecond !== Number.POSITIVE_INFINITY) session.setRate(receiveBytesPerSecond, 'receive')
    if (options.datagrams && !relay && answer.datagramPort !== undefined)
      await dialDatagrams(session, socket, answer.datagramPort, { clock, secret: { shared: key ?? secret, tag, isCaller: true } })
    const carriers = new CarrierNegotiation(session, {
      carriers: relay ? undefined : options.carriers,
      socket,
      key,
      isCaller: true,
      clock,
      logger,
    })
    if (!relay) session.lanes = new SessionLanes(session, socket, { tag, key, clock })
    session.streams.add(0, { socket, rest })
    void carriers.call(answer.carriers ?? [])
    session.setMode(options.mode ?? 'auto')
    wanted.follow(session, { clock, mayRest: limits.restMs > 0 }, () => pool.adjust())
    closeUnused(dialled)
    const opened = { session, instance: Buffer.from(answer.instance).toString('hex'), tag }
    hooks.opened?.(opened)
    return opened
  } catch (error) {
    isGivenUp = true
    socket?.destroy()
    closeUnused(dialled)
    throw error
  }
}

interface Called {
  readonly socket: Socket
  readonly answer: HelloOf<'accept'>
  /** What was read after the answer. */
  readonly rest: Buffer
}

/** Connects the first stream and sends the hello on it. @param connected - Called as soon as TCP is connected. */
async function callListener(
  address: Address,
  options: ConnectOptions,
  { beforeHello, relay }: DialHooks,
  hello: HelloOf<'open'>,
  signal: AbortSignal,
  connected: (socket: Socket) => void,
): Promise<Called> {
  const call = async (there?: Socket): Promise<Called> => {
    const open = there ?? (await relay?.connect(signal))
    if (options.tls) await handshakeTurn(signal)
    const socket = await dial(address, options, signal, { there: open, connected })
    try {
      await beforeHello?.()
      const { hello: answer, rest } = await exchangeHellos(socket, { address, security: options }, hello, signal)
      if (answer.kind !== 'accept') throw amstError('ERR_AMST_HANDSHAKE', `the listener answered "open" with "${answer.kind}"`)
      return { socket, answer, rest }
    } catch (error) {
      socket.destroy()
      throw error
    }
  }
  const there = await connectedOne(options.socket, signal)
  try {
    return await call(there)
  } catch (error) {
    // The listener may have closed the given connection because it was silent for too long. Then a new one is worth a try.
    if (there && !signal.aborted && isDwcpError(error) && BROKEN_OFF.includes(error.code)) return call()
    throw error
  }
}
