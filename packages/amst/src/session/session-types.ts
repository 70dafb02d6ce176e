import type { Address, ObjectReceipt, Principal } from '@dwcp/interface'

import type { SendOptions } from '../objects/outgoing-objects.js'
import type { IncomingTransfer, ObjectReceiver } from '../storage/incoming-transfer.js'
import type { SendSource } from '../storage/sources.js'
import type { SessionMode } from '../streams/path-mode.js'
import type { SessionStats } from '../streams/stats.js'
import type { ChannelHandler, RequestOptions } from './requests.js'

/** A connection between two nodes, made of several TCP or TLS streams. It carries objects, messages and requests. */
export interface Session extends AsyncDisposable {
  readonly peer: Principal
  readonly remote: Address
  /**
   * Sends an object. Resolves once the receiving application has completed it; do not change the bytes before, so a stream must not
   * reuse its buffer. While `openObjects` are under way, it waits for its turn.
   * @throws `ERR_AMST_REJECTED`, `ERR_AMST_PEER_LOST`, `ERR_AMST_LIMIT`, `ERR_AMST_SOURCE_LENGTH`, what the source threw, or
   * `signal.reason`.
   */
  send(source: SendSource, options?: SendOptions): Promise<ObjectReceipt>
  /** The objects that arrive, for one reader. At most `openObjects` wait here; flow control stops the sender of an unread one. */
  readonly incoming: AsyncIterable<IncomingTransfer>
  /**
   * Gives the objects of one name to `on` instead of to {@link Session.incoming}. An object is completed when `on` resolves, and rejected
   * with the error that it throws.
   * @throws RangeError if that name has a receiver already.
   */
  receiveObject(name: string, on: ObjectReceiver): Disposable
  /**
   * Sends a request and resolves to the answer of the peer's handler.
   * @throws `ERR_AMST_REQUEST_FAILED`, `ERR_AMST_TIMEOUT`, `ERR_AMST_LIMIT`, `ERR_AMST_PEER_LOST`, or `signal.reason`.
   */
  request(channel: string, payload: Uint8Array, options?: RequestOptions): Promise<Uint8Array>
  /**
   * Sends a message that has no answer. Messages arrive in order and at most once. A datagram goes over UDP if the path lets it through: it
   * may get lost or overtake others, and takes at most 1100 bytes on a channel of up to 65. Expired messages are never sent.
   * @returns false if the message was dropped: the queue is full, the session is over, or the message is longer than the peer accepts.
   * @throws RangeError if the message is longer than `messageBytes`, or than a datagram can be.
   */
  notify(channel: string, payload: Uint8Array, options?: NotifyOptions): boolean
  /** Registers the handler of one channel. It answers requests; it also gets messages, and its result is ignored for these. */
  handle(channel: string, handler: ChannelHandler): Disposable
  stats(): SessionStats
  /**
   * Limits what this end sends from now on, or what it asks the peer to send, in bytes per second. `Infinity`: no limit.
   * @throws RangeError below 1.
   */
  setRate(bytesPerSecond: number, direction?: 'send' | 'receive'): void
  /**
   * Sets the kind of path that the session assumes, for both ends and both directions, including transfers under way. If the two ends
   * choose different modes, `'internet'` wins over `'hybrid'`, and that over `'datacenter'`. @throws RangeError for an unknown mode.
   */
  setMode(mode: SessionMode): void
  /** Resolves when the session is over: to undefined after a `close()` of either end, else to the error that ended it. Never rejects. */
  readonly closed: Promise<Error | undefined>
  /** Waits for objects and requests under way, then ends the session. Idempotent. */
  close(): Promise<void>
  destroy(reason?: Error): void
}

/** When a message expires, and whether it may travel as a datagram. */
export interface NotifyOptions {
  /** When the message expires, in ms since the Unix epoch. @defaultValue never */
  readonly expiresAtMs?: number
  /** Whether the message may travel over UDP. @defaultValue false */
  readonly datagram?: boolean
}
