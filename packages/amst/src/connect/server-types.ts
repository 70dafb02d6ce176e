import type { Address, NodeId, Principal } from '@dwcp/interface'
import type { SecurityOptions } from '../protocol/credentials.js'
import type { Session } from '../session/session-types.js'
import type { SessionOptions } from './connect-options.js'
import type { Enroll } from './enrollment.js'

/** Options of `listen`. */
export interface ListenOptions extends SecurityOptions, SessionOptions {
  /** The address to listen on. @defaultValue 127.0.0.1 */
  readonly host?: string
  /** The port to listen on. @defaultValue 0: any free one */
  readonly port?: number
  /**
   * Further addresses of this listener, such as on a second network: at most 8 IP literals, each with a port if it differs. Callers also
   * open streams to these, and use all paths at once. They learn the addresses only after they are authenticated. @defaultValue none
   */
  readonly addresses?: readonly (Address | string)[]
  /** Decides whether to accept a caller, after TLS has authenticated it. @defaultValue everyone is accepted */
  readonly accept?: (peer: Principal, remote: Address) => boolean
  /**
   * Answers callers that have no certificate and ask for one, which is all that they may do. Only with `tls`. They are answered one at a
   * time, within the limits `unauthenticatedConnections` and `handshakeTimeoutMs`. @defaultValue they are refused
   */
  readonly enroll?: Enroll
  /** Offers datagrams over UDP, on the same port number if it is free. @defaultValue false */
  readonly datagrams?: boolean
}

/** A listener on one port. Iterate over it to get its sessions as they open; only one reader may do so. */
export interface Server extends AsyncIterable<Session>, AsyncDisposable {
  readonly nodeId: NodeId
  readonly address: Address
  /** Limits what all sessions together send from now on, in bytes per second. `Infinity`: no limit. @throws RangeError below 1. */
  setRate(bytesPerSecond: number): void
  /** Stops listening and closes every session. */
  close(): Promise<void>
  destroy(reason?: Error): void
}
