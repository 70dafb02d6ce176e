import type { Socket } from 'node:net'
import type { Clock, Logger, NodeId } from '@dwcp/interface'
import type { AmstLimits } from '../limits.js'
import type { SecurityOptions } from '../protocol/credentials.js'
import type { RateOptions } from '../scheduling/rate-limit.js'
import type { Session } from '../session/session-types.js'
import type { SessionMode } from '../streams/path-mode.js'
import type { CarrierOptions } from './carrier-negotiation.js'

/** The options that callers, listeners and transports have in common. */
export interface SessionOptions extends RateOptions, CarrierOptions {
  readonly limits?: Partial<AmstLimits>
  readonly clock?: Clock
  /** @defaultValue silent */
  readonly logger?: Logger
}

/** Options of `connect`. */
export interface ConnectOptions extends SecurityOptions, SessionOptions {
  /** The only node that is accepted at the address. @defaultValue any node whose certificate the configured authorities signed */
  readonly expect?: NodeId
  /**
   * Asks a transport for a session with one of its `services`. Any number of callers of one name can have such sessions at once. A
   * listener without that service opens an ordinary session; `stats().services` tells which it has.
   */
  readonly service?: string
  /**
   * How many TCP connections the session has, 1 to the listener's `streamsPerSession`. Each further path gets one less. A function is
   * called again every second, and the session opens or closes streams to match. 'auto' begins with 17 on a wide-area path (see `mode`),
   * since many streams start faster there, and with 4 elsewhere. It then tries more and fewer, and keeps what delivers more; on a
   * wide-area path it does so only without BBR.
   * @defaultValue 'auto'
   */
  readonly streams?: StreamCount | (() => StreamCount)
  /** The kind of path to assume, until `setMode` changes it. @defaultValue 'auto': wide-area if a round trip takes 2 ms or more */
  readonly mode?: SessionMode
  /** The rate limit that the peer is asked to keep, in bytes per second, at least 1. @defaultValue no limit */
  readonly receiveBytesPerSecond?: number
  /**
   * Also opens streams to the other addresses that the listener announces, so that objects use several paths at once. @defaultValue true
   */
  readonly paths?: boolean
  /**
   * A TCP connection to the address, open or still connecting, which the session takes over. This saves time if you can connect before
   * everything else is ready. If the connection turns out to be dead, a new one is made.
   */
  readonly socket?: Socket
  /**
   * The homes of the node `expect`, which are tried if the address fails or is silent for 250 ms. Each function is called when it is
   * needed, and gives a session with that home. Keep it open: the relayed session ends with it. Needs `tls`. @defaultValue none
   */
  readonly relays?: readonly (() => Promise<Session>)[]
  /** Uses datagrams over UDP if the listener offers them too. @defaultValue false */
  readonly datagrams?: boolean
  readonly signal?: AbortSignal
  /** How long connecting and the handshake may take. @defaultValue 10 s */
  readonly timeoutMs?: number
}

/** A number of streams, at least 1, or `'auto'`: the session finds a good number itself. */
export type StreamCount = number | 'auto'
