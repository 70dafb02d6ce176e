import type { Socket } from 'node:net'
import type { NetworkMode } from '@dwcp/interface'
import { descriptorOf, tcpInfo } from '@dwcp/native-rdma/internal/socket'
import { amstError } from '../errors.js'

/**
 * The kind of path that a session assumes. `'datacenter'`: few streams, with the host's own congestion control. `'internet'`: many streams
 * with BBR, if the kernel has it, whose total rate is held to what the path delivers. `'hybrid'` and `'auto'` choose by the path's round
 * trip.
 */
export type SessionMode = NetworkMode | 'auto'

/** Paths with at least this round trip count as wide-area. */
const WIDE_AREA_RTT_MS = 2

/** The modes by their number on the wire. If the two ends choose different ones, the later one applies. */
export const SESSION_MODES: readonly SessionMode[] = ['auto', 'datacenter', 'hybrid', 'internet']

export class AgreedMode {
  #own: SessionMode = 'auto'
  #peers: SessionMode = 'auto'

  get mode(): SessionMode {
    return SESSION_MODES.indexOf(this.#own) > SESSION_MODES.indexOf(this.#peers) ? this.#own : this.#peers
  }

  /**
   * Sets this end's mode.
   *
   * @returns the body of the frame that tells the peer; undefined if nothing has changed.
   * @throws RangeError for an unknown mode.
   */
  setLocal(mode: SessionMode): Uint8Array | undefined {
    const code = SESSION_MODES.indexOf(mode)
    if (code < 0) throw new RangeError(`mode must be one of ${SESSION_MODES.join(', ')}, not ${mode}`)
    if (mode === this.#own) return undefined
    this.#own = mode
    return Uint8Array.of(code)
  }

  /** Sets the peer's mode, from the body of its frame. @throws `ERR_AMST_PROTOCOL` for an unknown one. */
  setRemote(body: Uint8Array): void {
    const mode = body.byteLength === 1 ? SESSION_MODES[body[0] ?? 0] : undefined
    if (mode === undefined) throw amstError('ERR_AMST_PROTOCOL', 'a frame has an unknown mode')
    this.#peers = mode
  }
}

/** Whether streams are set up for a wide-area path. `isFar`: the path's round trip is long. */
export const isWide = (mode: SessionMode, isFar: boolean): boolean => mode === 'internet' || (mode !== 'datacenter' && isFar)

/** Whether the round trip is that of a wide-area path. False if the kernel does not report it. */
export const isFar = (socket: Socket): boolean => roundTripMs(socket) >= WIDE_AREA_RTT_MS

/** The smallest round trip that a connection has had; 0 if the kernel does not report it. */
export function roundTripMs(socket: Socket): number {
  const descriptor = descriptorOf(socket)
  return descriptor === undefined ? 0 : (tcpInfo(descriptor)?.minRttMs ?? 0)
}
