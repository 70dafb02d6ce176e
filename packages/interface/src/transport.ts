import type { Digest, NodeId, Principal } from './identity.js'
import type { Lanes } from './page-pipe.js'

/** The class of this node's link to one peer, as it was measured. */
export type NetworkMode = 'datacenter' | 'internet' | 'hybrid'

/** The classes of traffic, from the most to the least urgent. */
export type TrafficClass = 'consensus' | 'migration' | 'sync' | 'bulk' | 'scavenger'
/** Every {@link TrafficClass}, the most urgent first. */
export const TRAFFIC_CLASSES: readonly TrafficClass[] = ['consensus', 'migration', 'sync', 'bulk', 'scavenger']

/** The address of a node: a host name or an IP address, and a TCP port. */
export interface Address {
  readonly host: string
  readonly port: number
}

/** Finds the addresses of a node by its name. */
export interface PeerDirectory {
  lookup(node: NodeId): readonly Address[]
  changes(): AsyncIterable<NodeId>
}

/** Bytes to send, either as a buffer or as a stream that ends. `lengthBytes` is absent if the length is not known beforehand. */
export type ByteSource = Uint8Array | { readonly lengthBytes?: number; readonly stream: AsyncIterable<Uint8Array> }

/** The progress of an object on its way. `lengthBytes` is absent if the length is not known. */
export interface ObjectProgress {
  /** The bytes that the receiving application has read, reported when it has read all that was sent, even if the source has more. */
  readonly ackedBytes: number
  readonly lengthBytes?: number
  /** The memory of this many first bytes may be used again, since no connection reads them any more. Absent if that is not known. */
  readonly releasedBytes?: number
}

/** The confirmation that the receiver has verified an object. */
export interface ObjectReceipt {
  readonly lengthBytes: number
  /** The digest of the object's bytes, which the receiver has verified. */
  readonly digest: Digest
}

/** An incoming object. Its bytes can be read once, in order. A slow reader slows the sender down. */
export interface IncomingObject {
  readonly lengthBytes?: number
  /** Ends when the whole object is verified. Otherwise it throws the reason. */
  readonly stream: AsyncIterable<Uint8Array>
}

/** A peer has connected or disconnected, or its path has changed. */
export type PeerChange =
  | { readonly kind: 'up'; readonly peer: Principal }
  | { readonly kind: 'down'; readonly peer: Principal; readonly reason: string }
  | { readonly kind: 'path'; readonly peer: Principal; readonly rttMs: number; readonly mode: NetworkMode }

/**
 * Sends messages and objects to peers. Each message is delivered at most once, and messages to one peer on one channel arrive in order,
 * except for datagrams. The sender is authenticated if the session is. Sending never blocks. `@dwcp/amst` implements it.
 */
export interface MessageTransport {
  readonly self: NodeId
  readonly maxMessageBytes: number
  /** The longest datagram. 0 means that there are none; the option `datagram` then has no effect. */
  readonly maxDatagramBytes: number
  /**
   * Sends a message, and opens a session if there is none. The payload must not be changed afterwards. A `datagram` may be lost, may
   * overtake other messages, and travels as a message if datagrams do not get through.
   * @returns false if the message was dropped, because the queue is full or the peer cut off. The caller may have to send it again.
   * @throws RangeError for a payload longer than `maxMessageBytes`, or than `maxDatagramBytes` if datagrams are offered.
   */
  send(
    to: NodeId,
    channel: string,
    payload: Uint8Array,
    options?: { readonly class?: TrafficClass; readonly expiresAtMs?: number; readonly datagram?: boolean },
  ): boolean
  /** Receives the messages of a channel. A channel has one receiver; a second one throws. The receiver may keep the payload. */
  receive(channel: string, on: (from: Principal, payload: Uint8Array, atMs: number) => void): Disposable
  /**
   * Sends an object of any length. Resolves when the receiver has verified every byte and its handler has resolved. Rejects when the
   * handler threw (`ERR_AMST_REJECTED`; `details.peerCode` is the code of what it threw), when the peer is lost, or with
   * `signal.reason`.
   */
  sendObject(
    to: NodeId,
    channel: string,
    object: ByteSource,
    options: { readonly class: TrafficClass; readonly signal?: AbortSignal; readonly onProgress?: (progress: ObjectProgress) => void },
  ): Promise<ObjectReceipt>
  /** Receives the objects of a channel. A channel has one receiver; a second one throws. Without one, objects are refused. */
  receiveObject(channel: string, on: (from: Principal, object: IncomingObject) => Promise<void>): Disposable
  /**
   * Opens connections beside the session with a peer, who must be waiting for them under this name.
   *
   * @returns undefined where traffic of this class must stay in the session: it is relayed, has a limit on its rate, or uses RDMA.
   */
  openLanes?(to: NodeId, name: string, options: { readonly count: number; readonly class: TrafficClass }): Promise<Lanes | undefined>
  /** Waits for the lanes of one name. `on` is called at most once, before the peer's `openLanes` resolves, and must close them. */
  receiveLanes?(from: NodeId, name: string, on: (lanes: Lanes) => void): Disposable
  /** Reports the peers: first an `up` for each one that is connected, then each change. */
  peers(options?: { readonly signal?: AbortSignal }): AsyncIterable<PeerChange>
}
