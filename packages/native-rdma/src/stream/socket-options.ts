import { type Server, Socket } from 'node:net'
import { checkObject, checkString, wrongType } from '@dwcp/base'
import { addonWith, type Backend } from '../addon/addon.js'
import { checkInteger } from '../addon/check-arguments.js'
import { unavailable } from '../addon/errors.js'

/**
 * The kernel's statistics of a TCP connection, from the side of the sender (Linux `TCP_INFO`, 4.19 or newer). Totals count from the start
 * of the connection. @public
 */
export interface TcpInfo {
  /** The smoothed round trip time. */
  readonly rttMs: number
  readonly rttVarMs: number
  /** The lowest round trip time in the kernel's window (5 minutes by default). */
  readonly minRttMs: number
  readonly cwndBytes: number
  /** The payload of a full segment, in bytes. */
  readonly mss: number
  /** The latest sample of goodput; a lower bound when {@link deliveryRateAppLimited}. */
  readonly deliveryRateBytesPerSecond: number
  readonly deliveryRateAppLimited: boolean
  readonly bytesAcked: number
  readonly bytesRetransmitted: number
  /** All bytes sent, retransmissions included. */
  readonly bytesSent: number
  /** The segments that are considered lost now. */
  readonly lost: number
  /** The total number of retransmitted segments. */
  readonly retransmits: number
  /** The kernel's pacing rate. `Infinity` means that there is no limit. */
  readonly pacingRateBytesPerSecond: number
  readonly unackedSegments: number
  readonly notSentBytes: number
  /**
   * The time in which there was something to send. The next two fields are the parts of it that waited for the receiver's window and for
   * the send buffer.
   */
  readonly busyMs: number
  readonly rwndLimitedMs: number
  readonly sndbufLimitedMs: number
  /** The segments that have arrived in any order, modulo 2^32. Unlike {@link TcpInfo.bytesAcked} it does not wait for a lost one. */
  readonly deliveredSegments: number
  /** Whether the peer has closed its side. Data that it sent before may still be unread. */
  readonly isEndedByPeer: boolean
  /** The bytes that have arrived in order, read or not. The end of the peer's side counts as one. */
  readonly bytesReceived: number
}

const MICROSECONDS_PER_MS = 1_000
/** `kTcpInfoFields` of native/stream/socket.h. A pacer reads them every few milliseconds, and a new array costs more than the call. */
const fields = new Float64Array(21)

/**
 * Whether socket options can be set by descriptor on this host. There is no JavaScript implementation: `js` means that each function
 * returns `false` or `undefined`. @public
 */
export function socketBackend(): Backend {
  return addonWith('socket').backend
}

/**
 * The descriptor of a connected socket (`node:net` or `node:tls`), or undefined before 'connect' and after 'close'. The socket owns it:
 * after the socket has closed, the number may name another file, so call this again before each use. @public
 */
export function descriptorOf(socket: Socket | Server): number | undefined {
  checkObject('socket', socket)
  const handle: unknown = '_handle' in socket ? socket._handle : undefined
  if (typeof handle !== 'object' || handle === null || !('fd' in handle)) return undefined
  return typeof handle.fd === 'number' && handle.fd >= 0 ? handle.fd : undefined
}

/**
 * Takes a connection away from Node, which reads nothing of it any more. The socket object is closed, and the caller must close the result.
 * @throws `ERR_NATIVE_UNAVAILABLE` without the addon, or if the socket is not connected.
 * @public
 */
export function takeDescriptor(socket: Socket): number {
  const { addon, backend } = addonWith('socket')
  const descriptor = addon?.duplicate(descriptorOf(socket) ?? -1) ?? -1
  socket.destroy()
  if (descriptor < 0) throw unavailable('taking a connection over', addon ? 'it has closed, or no descriptor is left' : backend.reason)
  return descriptor
}

/**
 * Accepts a connection that waits at a listening server, which does not hear of it. Node itself accepts only one in each turn of its
 * event loop, which is few for a busy process.
 * @returns a paused socket, or undefined if none waits.
 * @public
 */
export function acceptWaiting(server: Server): Socket | undefined {
  const fd = addonWith('socket').addon?.acceptWaiting(descriptorOf(server) ?? -1) ?? -1
  const options = { fd, readable: true, writable: true, pauseOnCreate: true }
  return fd < 0 ? undefined : new Socket(options)
}

/**
 * Sets `TCP_CONGESTION` (`bbr`, `cubic`, …), also on a live connection.
 * @returns false where the kernel has no such algorithm or does not allow it.
 * @public
 */
export function setCongestionControl(fd: number, name: string): boolean {
  checkDescriptor(fd)
  checkString('name', name)
  return addonWith('socket').addon?.setCongestionControl(fd, name) ?? false
}

/** The congestion control of a TCP socket, such as `bbr`; undefined where it cannot be read. @public */
export function getCongestionControl(fd: number): string | undefined {
  checkDescriptor(fd)
  return addonWith('socket').addon?.getCongestionControl(fd) || undefined
}

/** Sets `SO_MAX_PACING_RATE`: the kernel spreads packets over time to stay below this rate. `Infinity` removes the limit. @public */
export function setMaxPacingRate(fd: number, bytesPerSecond: number): boolean {
  checkDescriptor(fd)
  if (typeof bytesPerSecond !== 'number') throw wrongType('bytesPerSecond', 'a number', bytesPerSecond)
  if (!(bytesPerSecond > 0)) throw new RangeError(`bytesPerSecond must be above 0, not ${bytesPerSecond}; Infinity removes the limit`)
  return addonWith('socket').addon?.setMaxPacingRate(fd, bytesPerSecond) ?? false
}

/**
 * Sets `TCP_NOTSENT_LOWAT`: the socket is writable only while less than `bytes` are unsent. The application can then decide late what to
 * send next. @public
 */
export function setNotSentLowWater(fd: number, bytes: number): boolean {
  checkDescriptor(fd)
  if (typeof bytes !== 'number') throw wrongType('bytes', 'a number', bytes)
  if (!(bytes >= 0)) throw new RangeError(`bytes must not be negative, not ${bytes}`)
  return addonWith('socket').addon?.setNotSentLowWater(fd, bytes) ?? false
}

/** The kernel's TCP_INFO of a socket; undefined where it cannot be read. @public */
export function tcpInfo(fd: number): TcpInfo | undefined {
  checkDescriptor(fd)
  if (!addonWith('socket').addon?.tcpInfo(fd, fields)) return undefined
  // The order is that of native/stream/socket.cc.
  let at = 0
  const next = (): number => fields[at++] ?? 0
  return {
    rttMs: next() / MICROSECONDS_PER_MS,
    rttVarMs: next() / MICROSECONDS_PER_MS,
    minRttMs: next() / MICROSECONDS_PER_MS,
    cwndBytes: next(),
    mss: next(),
    deliveryRateBytesPerSecond: next(),
    deliveryRateAppLimited: next() !== 0,
    bytesAcked: next(),
    bytesRetransmitted: next(),
    bytesSent: next(),
    lost: next(),
    retransmits: next(),
    pacingRateBytesPerSecond: next(),
    unackedSegments: next(),
    notSentBytes: next(),
    busyMs: next() / MICROSECONDS_PER_MS,
    rwndLimitedMs: next() / MICROSECONDS_PER_MS,
    sndbufLimitedMs: next() / MICROSECONDS_PER_MS,
    deliveredSegments: next(),
    isEndedByPeer: next() !== 0,
    bytesReceived: next(),
  }
}

/** A negative descriptor is that of a closed socket, for which the functions do nothing. */
const checkDescriptor = (fd: number): void => checkInteger('fd', fd, -(2 ** 31), 2 ** 31 - 1)
