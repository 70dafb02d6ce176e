import { STREAM_PING_MS, STREAM_SILENCE_MS } from '@dwcp/base'

/** Limits on what a peer may use, and on what may wait at this end. Each is an option; the defaults are {@link DEFAULT_LIMITS}. */
export interface AmstLimits {
  /** The largest number of object bytes in one chunk. Must be at most a quarter of each window. */
  readonly chunkBytes: number
  /** The flow-control window of one object: how many of its bytes may be on the way or unread, once its reader has begun. */
  readonly objectWindowBytes: number
  /** The window grows up to this size if the path holds more and the reader keeps up. */
  readonly objectWindowMaxBytes: number
  /** How much the windows of one session may grow in total. */
  readonly windowGrowthBytes: number
  /** The window of an object whose reader has not begun. */
  readonly initialWindowBytes: number
  /** How many objects may be open at once, in each direction. */
  readonly openObjects: number
  /** The largest size of an object's metadata. */
  readonly metadataBytes: number
  /** The largest size of one message, request or answer. */
  readonly messageBytes: number
  /** How many bytes of messages and control frames may wait or be unacknowledged. A notification past this limit is dropped. */
  readonly queueBytes: number
  /** How many requests may wait for an answer, in each direction. */
  readonly pendingRequests: number
  /** How many channels of one session may have a handler. */
  readonly channels: number
  readonly streamsPerSession: number
  /** How many sessions one listener may have. */
  readonly sessions: number
  /** How many connections of one listener may be unauthenticated. */
  readonly unauthenticatedConnections: number
  /** How long a caller may take from connecting to the end of its hello. */
  readonly handshakeTimeoutMs: number
  /** The time between two pings of a stream. */
  readonly keepAliveMs: number
  /** A stream is given up if nothing has arrived on it for this long. */
  readonly idleTimeoutMs: number
  /** The time between two pings of a stream on which nothing is awaited. The smaller value of the two ends applies. 0: streams never rest. */
  readonly restMs: number
  /**
   * How long a session without a connection waits for its caller to come back. The smaller value of the two ends applies. 0: it ends at
   * once, for callers that open a new session instead.
   */
  readonly reconnectMs: number
  /** How long `close()` waits for transfers under way, and then once more for the peer. */
  readonly closeTimeoutMs: number
  /** A stream is given up after this many damaged chunks. */
  readonly corruptChunksPerStream: number
}

/** The default limits. */
export const DEFAULT_LIMITS: AmstLimits = {
  // Small enough that the last round of a migration never waits long behind a chunk; large enough that headers cost at most 0.02 %.
  chunkBytes: 262_144,
  // In the worst case one session holds openObjects times this window here, and windowGrowthBytes more.
  objectWindowBytes: 16_777_216,
  // Enough for one object to use 5 Gbit/s at a round trip of 100 ms.
  objectWindowMaxBytes: 67_108_864,
  windowGrowthBytes: 268_435_456,
  // Two chunks for each of 16 streams. New streams need four round trips to deliver even the first.
  initialWindowBytes: 8_388_608,
  openObjects: 64,
  metadataBytes: 16_384,
  messageBytes: 1_048_576,
  queueBytes: 16_777_216,
  pendingRequests: 1024,
  channels: 1024,
  streamsPerSession: 64,
  sessions: 1024,
  // A caller has up to 16 such connections, for a few round trips.
  unauthenticatedConnections: 512,
  handshakeTimeoutMs: 10_000,
  keepAliveMs: STREAM_PING_MS,
  idleTimeoutMs: STREAM_SILENCE_MS,
  restMs: 0,
  // Long enough for a network outage of two minutes. What waits meanwhile stays within the other limits.
  reconnectMs: 120_000,
  closeTimeoutMs: 5000,
  corruptChunksPerStream: 16,
}

/** Fills in the defaults. @throws RangeError naming the limit that is unknown, not positive, or contradicts another. */
export function resolveLimits(given: Partial<AmstLimits> = {}): AmstLimits {
  const limits = mergeLimits(DEFAULT_LIMITS, given, 2 ** 31 - 1, 'reconnectMs', 'restMs')
  if (limits.chunkBytes * 4 > limits.initialWindowBytes || limits.initialWindowBytes > limits.objectWindowBytes)
    throw new RangeError('chunkBytes must be at most a quarter of initialWindowBytes, and that at most objectWindowBytes')
  if (limits.objectWindowBytes > limits.objectWindowMaxBytes) throw new RangeError('objectWindowBytes must be at most objectWindowMaxBytes')
  if (limits.messageBytes * 2 > limits.queueBytes) throw new RangeError('queueBytes must be at least twice messageBytes')
  return limits
}

/**
 * Fills in `defaults`.
 *
 * @param optional - The limits that may be 0.
 * @throws RangeError naming the limit that is unknown, not positive, or above `most`.
 */
export function mergeLimits<T extends Readonly<Record<keyof T, number>>>(
  defaults: T,
  given: Partial<T>,
  most: number,
  ...optional: readonly string[]
): T {
  const limits = { ...defaults, ...given }
  for (const [name, value] of Object.entries<number>(limits)) {
    if (!(name in defaults)) throw new RangeError(`unknown limit "${name}": known are ${Object.keys(defaults).join(', ')}`)
    const least = optional.includes(name) ? 0 : 1
    if (!Number.isSafeInteger(value) || value < least || value > most)
      throw new RangeError(`limit ${name} must be an integer from ${least} to ${most}, not ${value}`)
  }
  return limits
}
