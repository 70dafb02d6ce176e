import type { Address, MessageTransport, NodeId, PeerDirectory } from '@dwcp/interface'
import type { CarrierKind } from '../carriers/carrier.js'
import type { SessionOptions, StreamCount } from '../connect/connect-options.js'
import type { ListenOptions } from '../connect/server-types.js'
import type { AmstError } from '../errors.js'
import type { SecurityOptions } from '../protocol/credentials.js'
import type { RelayOptions } from '../relay/relay-options.js'
import type { Session } from '../session/session-types.js'
import type { SessionMode } from '../streams/path-mode.js'
import type { SessionStats } from '../streams/stats.js'
import type { LinkAdvisor } from './link-advice.js'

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
  /** How many streams the session with a peer has, as for `connect`. Called again every second; while it gives 1 or 2 and `limits.restMs` is set, every 10 s and by `setMode`. @defaultValue 'auto' */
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
  /** How many sessions the listener accepts beyond `limits.sessions` just now, such as one for each member of a fleet. @defaultValue none */
  readonly moreSessions?: () => number
  /** Called within 2 s after this host has woken or changed its addresses. The transport then checks its sessions by itself. */
  readonly hostChanged?: () => void
  /** How many messages to one peer may wait for a session. @defaultValue 1024 */
  readonly waitingMessages?: number
  /** Lets the transport use relays, and be reached through those with which it has a session. @defaultValue only direct sessions */
  readonly relay?: RelayOptions
  /**
   * Closes a channel with a peer while it gives an error. Messages are then dropped in both directions, for which `send` gives false, and
   * objects fail with that error. @defaultValue all channels are open
   */
  readonly refusalOf?: (peer: NodeId, channel: string) => Error | undefined
  /** Called each time that all addresses and homes of a peer have been tried in vain. The error names the reason for each. */
  readonly dialFailed?: (peer: NodeId, error: AmstError) => void
}

/** Options of {@link AmstTransport.dialAddress}. */
export interface DialAddressOptions {
  readonly signal?: AbortSignal | undefined
  readonly onName?: (peer: NodeId) => void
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
  /**
   * Opens the session with whichever node listens at `address`, which saves a handshake where only the address is known. The directory
   * should learn it in `onName`, which is called before the first message. @returns the node's name.
   * @throws as `connect` does, and a retryable `ERR_AMST_REFUSED` if that node has a session with this one or is dialling it.
   */
  dialAddress?(address: Address, options?: DialAddressOptions): Promise<NodeId>
  /** Checks the sessions that lead through a relay, and ends those that are silent for a second, so that another home can be dialled. */
  doubtRelay?(relay: NodeId): void
  /** Closes the listener and, gracefully, every session. */
  close(): Promise<void>
}
