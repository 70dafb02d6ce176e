import type { NodeId, Principal } from '@dwcp/interface'

/** How a transport reaches hidden nodes, and whether it is a relay itself. It has no effect without `tls`. */
export interface RelayOptions {
  /**
   * Gives the homes of a peer: relays with which that peer keeps a session. It is asked at each dial, and the addresses of the homes come
   * from the directory. Report a change as one of the peer's addresses. @defaultValue no peer has homes
   */
  readonly homesOf?: (peer: NodeId) => readonly NodeId[]
  /**
   * Makes a transport that listens a relay, and decides whom it joins with whom. It is asked for each ticket and again for each
   * connection. Both must have a direct session with this transport. @defaultValue the transport is no relay
   */
  readonly allows?: (caller: Principal, target: Principal) => boolean
  readonly limits?: Partial<RelayLimits>
}

/** What a relay holds at most, in all and for the callers of one name. */
export interface RelayLimits {
  /** Pairs of connections, including those that are not joined yet. Each stream of a relayed session is one pair. @defaultValue 4096 */
  readonly pairs: number
  /** @defaultValue 512 */
  readonly pairsPerCaller: number
  /** Connections that wait for their target to call back. @defaultValue 1024 */
  readonly waiting: number
  /** @defaultValue 128 */
  readonly waitingPerCaller: number
  /** Tickets that are neither used nor expired. @defaultValue 4096 */
  readonly tickets: number
  /** @defaultValue 256 */
  readonly ticketsPerCaller: number
}
