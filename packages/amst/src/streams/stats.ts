import type { NodeId } from '@dwcp/interface'
import type { CarrierKind, DirectCarrierKind } from '../carriers/carrier.js'
import type { DatagramStats } from '../datagram/datagram-path.js'
import type { Security } from '../protocol/credentials.js'
import type { SessionMode } from './path-mode.js'

/** Measurements of one TCP connection. Those that this host cannot take are undefined. */
export interface StreamStats {
  readonly index: number
  /** The address of the other end. */
  readonly remoteHost: string
  /** Bytes written to the socket, including frame headers; `receivedBytes` are those read from it. */
  readonly sentBytes: number
  readonly receivedBytes: number
  /** The round-trip time: from the kernel if possible, otherwise from the last ping, which also waits behind other data on the stream. */
  readonly rttMs: number | undefined
  readonly minRttMs: number | undefined
  readonly rttSource: 'tcp-info' | 'ping' | undefined
  readonly cwndBytes: number | undefined
  readonly deliveryRateBytesPerSecond: number | undefined
  /** The share of the sent bytes that TCP has retransmitted, 0 to 1. */
  readonly retransmittedRatio: number | undefined
  readonly retransmittedBytes: number | undefined
  /** Bytes that the kernel has taken and not yet sent. */
  readonly notSentBytes: number | undefined
  readonly congestionControl: string | undefined
}

/** Measurements of a session. */
export interface SessionStats {
  readonly peer: NodeId
  readonly security: Security
  /** The group of the key exchange, such as `X25519MLKEM768`. A listener knows it only if it requires that one. */
  readonly keyExchange?: string
  /** The version of the frames, which both ends have agreed on. */
  readonly wireVersion: number
  /** The `services` of the peer's transport, if it has any. */
  readonly services?: readonly string[]
  /** The relay through which the session runs; undefined if it is direct. */
  readonly relay?: NodeId
  /** Whether this end has dialled. */
  readonly isCaller?: boolean
  /** Whether the peer is a relay. */
  readonly offersRelay?: boolean
  /** The mode that both ends have agreed on. */
  readonly mode: SessionMode
  /** What carries objects now. Messages always travel over TCP. */
  readonly carrier?: CarrierKind
  /** Why each allowed carrier was not used when it was last tried, as far as this end knows. */
  readonly carrierProblems?: Readonly<Partial<Record<DirectCarrierKind, string>>>
  /** How many of `sentBytes` went by another carrier than TCP. */
  readonly directBytes?: number
  readonly ageMs: number
  readonly sentBytes: number
  readonly receivedBytes: number
  /** The smallest round-trip time of its streams. */
  readonly rttMs: number | undefined
  readonly minRttMs: number | undefined
  /** The sum over all streams. */
  readonly cwndBytes: number | undefined
  readonly deliveryRateBytesPerSecond: number | undefined
  readonly retransmittedRatio: number | undefined
  readonly objectsSent: number
  readonly objectsReceived: number
  readonly objectsOpen: number
  /** Bytes of objects that were sent again because they were damaged or their stream died. */
  readonly resentBytes: number
  readonly corruptChunks: number
  readonly streamsLost: number
  /** Bytes of messages and control frames that wait or are not yet acknowledged. */
  readonly queuedBytes: number
  /** The lowest of the limits on sending: its own, the shared one, the peer's, and the caps of all classes. Undefined if there is none. */
  readonly rateBytesPerSecond: number | undefined
  /** How long chunks have waited only because of such a limit or the cap of their class. */
  readonly rateHeldMs: number
  /** Undefined if the session has no datagrams. */
  readonly datagrams: DatagramStats | undefined
  /** The TCP connections. */
  readonly streams: readonly StreamStats[]
}

type Sum = Pick<
  SessionStats,
  'sentBytes' | 'receivedBytes' | 'rttMs' | 'minRttMs' | 'cwndBytes' | 'deliveryRateBytesPerSecond' | 'retransmittedRatio'
>

/** Adds up the streams' measurements for the session. `past` has the traffic of all others. */
export function sumStreams(streams: readonly StreamStats[], past: { readonly sent: number; readonly received: number }): Sum {
  const known = (of: (stream: StreamStats) => number | undefined): number[] => streams.flatMap((stream) => of(stream) ?? [])
  const total = (values: readonly number[]): number | undefined =>
    values.length === 0 ? undefined : values.reduce((sum, value) => sum + value, 0)
  const least = (values: readonly number[]): number | undefined => (values.length === 0 ? undefined : Math.min(...values))
  const sentBytes = total(known((stream) => stream.sentBytes)) ?? 0
  const retransmitted = total(known((stream) => stream.retransmittedBytes))
  return {
    sentBytes: sentBytes + past.sent,
    receivedBytes: (total(known((stream) => stream.receivedBytes)) ?? 0) + past.received,
    rttMs: least(known((stream) => stream.rttMs)),
    minRttMs: least(known((stream) => stream.minRttMs)),
    cwndBytes: total(known((stream) => stream.cwndBytes)),
    deliveryRateBytesPerSecond: total(known((stream) => stream.deliveryRateBytesPerSecond)),
    retransmittedRatio: retransmitted === undefined || sentBytes === 0 ? undefined : retransmitted / sentBytes,
  }
}
