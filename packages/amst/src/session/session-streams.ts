import { OwnTime } from '@dwcp/base'
import type { TcpInfo } from '@dwcp/native-rdma/socket'
import type { Carrier, CarrierKind, DirectCarrierKind } from '../carriers/carrier.js'
import { amstError } from '../errors.js'
import type { ReceivedFrame } from '../protocol/frame.js'
import type { SessionMode } from '../streams/path-mode.js'
import type { StreamStats } from '../streams/stats.js'
import { Stream } from '../streams/stream.js'
import { type Connection, tcpCarrier } from '../streams/tcp-carrier.js'
import type { ControlQueue } from './control-queue.js'
import { checkPaths } from './path-check.js'
import type { SessionEnvironment } from './session-environment.js'

export interface SessionStreamsEvents {
  readonly frame: (stream: Stream, frame: ReceivedFrame) => void
  /** There is another stream that can carry frames. */
  readonly added: () => void
  /** A stream can take more frames, or is being retired. */
  readonly ready: () => void
  /** A stream has ended before the session. */
  readonly ended: (stream: Stream, reason: Error) => void
  /** The direct stream has ended before the session. */
  readonly directEnded: (stream: Stream, reason: Error) => void
  /** The path of the control stream is dead. That stream has ended already. */
  readonly pathLost: (reason: Error) => void
  /** Whether an object or a request is open, so that no stream may rest. */
  readonly isBusy: () => boolean
}

/** A direct stream is not counted among those of TCP, whose indexes begin at 0. */
const DIRECT_INDEX = -1

/**
 * The streams of a session. One TCP stream carries the control frames; the others, if there are any, carry chunks. While there is a direct
 * stream, it carries all chunks.
 */
export class SessionStreams {
  readonly #environment: SessionEnvironment
  readonly #controlQueue: ControlQueue
  readonly #events: SessionStreamsEvents
  readonly #time: OwnTime
  readonly #streams = new Map<number, Stream>()
  /** Streams whose callers have not yet proven that they have this session's keys. They carry nothing. */
  readonly #unproven = new Set<Stream>()
  #direct: { readonly kind: DirectCarrierKind; readonly stream: Stream; isUsable: () => boolean } | undefined
  #pastDirectBytes = 0
  #control: Stream | undefined
  #mode: SessionMode = 'auto'
  #lastSerial = 0
  /** The traffic of streams that have ended. */
  #pastBytes = { sent: 0, received: 0 }
  #keepAliveTimer: Disposable | undefined
  #isOver = false

  /** @param controlQueue - What the control stream carries. It is sent again when another stream takes over. */
  constructor(environment: SessionEnvironment, controlQueue: ControlQueue, events: SessionStreamsEvents) {
    this.#environment = environment
    this.#controlQueue = controlQueue
    this.#events = events
    this.#time = new OwnTime(environment.clock)
    this.#scheduleKeepAlive()
  }

  /** Whether both ends allow the session to rest. */
  get mayRest(): boolean {
    return (this.#control?.restMs ?? 0) > 0
  }

  get isEmpty(): boolean {
    return this.#streams.size === 0
  }

  /**
   * The stream that carries control frames. Another one takes over only when it ends or is retired, so that frames stay in order. The first
   * stream is never retired, but one that has taken over from it may be.
   */
  control(): Stream | undefined {
    if (this.#control?.isRetiring) this.#moveControl()
    return this.#control
  }

  get carrier(): CarrierKind {
    return this.#direct?.isUsable() ? this.#direct.kind : 'tcp'
  }

  /** The streams that carry chunks: the direct one, or else all but the control stream, unless that is the only one. */
  data(): readonly Stream[] {
    if (this.#direct?.isUsable()) return [this.#direct.stream]
    const streams = [...this.#streams.values()].filter((stream) => !stream.isRetiring)
    return streams.length > 1 ? streams.filter((stream) => stream !== this.#control) : streams
  }

  /** The traffic of the streams that `stats` does not list. */
  get otherBytes(): { readonly sent: number; readonly received: number } {
    const { receivedBytes = 0, sentBytes = 0 } = this.#direct?.stream.stats() ?? {}
    return { sent: this.#pastBytes.sent + sentBytes, received: this.#pastBytes.received + receivedBytes }
  }

  /** How much all direct streams have sent. */
  get directBytes(): number {
    return this.#pastDirectBytes + (this.#direct?.stream.stats().sentBytes ?? 0)
  }

  /** The measurements of the TCP streams. */
  stats(): readonly StreamStats[] {
    return [...this.#streams.values()].map((stream) => stream.stats())
  }

  /** The kernel's counters of each stream, by its serial number. Empty if the kernel does not report them. */
  totals(): Map<number, TcpInfo> {
    return new Map(
      [...this.#streams.values()].flatMap((stream) => {
        const info = stream.info()
        return info ? [[stream.serial, info]] : []
      }),
    )
  }

  has(index: number): boolean {
    return this.#streams.has(index)
  }

  /** Adds a connection after its handshake. A stream whose caller is unproven replaces none and carries nothing until it is proven. */
  add(index: number, connection: Connection): Stream | undefined {
    if (this.#isOver) {
      connection.socket.destroy()
      return undefined
    }
    const stream = this.#create(index, tcpCarrier(connection))
    if (connection.prove) this.#unproven.add(stream)
    else this.#attach(stream)
    void stream.start()
    return stream
  }

  /** Adds the direct stream, in the place of a former one. It carries chunks once a frame has come through, while `isAllowed` says so. */
  addDirect(kind: DirectCarrierKind, carrier: Carrier, isAllowed: () => boolean): Stream {
    this.#direct?.stream.fail(amstError('ERR_AMST_PEER_LOST', 'the peer replaced the stream', { retryable: true }))
    const direct = { kind, stream: this.#create(DIRECT_INDEX, carrier), isUsable: (): boolean => false }
    this.#direct = direct
    void direct.stream.start()
    void direct.stream.settled.then((isHeard) => {
      if (!isHeard || this.#isOver) return
      direct.isUsable = isAllowed
      this.#events.ready()
    })
    return direct.stream
  }

  #create(index: number, carrier: Carrier): Stream {
    const { clock, limits } = this.#environment
    const mode = index === DIRECT_INDEX ? 'datacenter' : this.#mode
    this.#lastSerial += 1
    const isRelayed = this.#environment.origin.relay !== undefined
    return new Stream({ index, serial: this.#lastSerial, clock, silence: this.#time.stopwatch(), limits, mode, isRelayed }, carrier, {
      proven: (proven) => this.#attach(proven),
      frame: this.#events.frame,
      drained: this.#events.ready,
      dead: (dead, reason) => this.#ended(dead, reason),
      ack: () => this.#controlQueue.acknowledgement(),
    })
  }

  /** Closes a stream that is no longer needed, after everything on it has arrived at both ends. */
  retire(index: number): void {
    this.#streams.get(index)?.retire()
    this.#events.ready()
  }

  /** Checks the streams after this host has slept or changed its addresses. @param lostHosts - The addresses that it has lost. */
  checkPaths(lostHosts: readonly string[]): void {
    const { clock } = this.#environment
    void checkPaths([...this.#streams.values()], lostHosts, { clock, giveUp: (stream, reason) => this.#giveUp(stream, reason, true) })
  }

  setMode(mode: SessionMode): void {
    this.#mode = mode
    for (const stream of this.#all()) stream.congestion.setMode(mode)
  }

  /** Ends all streams with the session. @param tellsPeer - Whether the peer is told that this end has given the session up. */
  close(reason: Error, tellsPeer: boolean): void {
    this.#isOver = true
    this.#keepAliveTimer?.[Symbol.dispose]()
    if (tellsPeer) this.#control?.abort(reason)
    for (const stream of this.#all()) stream.fail(reason)
    this.#direct?.stream.fail(reason)
  }

  #all(): readonly Stream[] {
    return [...this.#streams.values(), ...this.#unproven]
  }

  #giveUp(stream: Stream, reason: Error, isPathLost: boolean): void {
    const wasControl = stream === this.#control
    stream.fail(reason)
    if (wasControl && isPathLost) this.#events.pathLost(reason)
  }

  #attach(stream: Stream): void {
    this.#unproven.delete(stream)
    const former = this.#streams.get(stream.index)
    this.#streams.set(stream.index, stream)
    // The caller replaces a stream that it has found dead. This end may not have noticed yet, so control frames move to the new one.
    if (former && former === this.#control) this.#moveControl(stream)
    this.#control ??= stream
    // While it was the only stream it also carried chunks, and was paced for them.
    if (this.#streams.size > 1) this.#control.congestion.pace(Number.POSITIVE_INFINITY)
    former?.fail(amstError('ERR_AMST_PEER_LOST', 'the peer replaced the stream', { retryable: true }))
    this.#events.added()
  }

  #ended(stream: Stream, reason: Error): void {
    if (this.#unproven.delete(stream)) return
    const { receivedBytes, sentBytes } = stream.stats()
    this.#pastBytes = { sent: this.#pastBytes.sent + sentBytes, received: this.#pastBytes.received + receivedBytes }
    if (this.#streams.get(stream.index) === stream) this.#streams.delete(stream.index)
    if (stream === this.#direct?.stream) {
      this.#direct = undefined
      this.#pastDirectBytes += sentBytes
    }
    if (this.#isOver) return
    if (stream.index === DIRECT_INDEX) return this.#events.directEnded(stream, reason)
    if (this.#control === stream) this.#moveControl()
    this.#events.ended(stream, reason)
  }

  /** Moves control frames to another stream, and sends again what the peer has not acknowledged. */
  #moveControl(to: Stream | undefined = [...this.#streams.values()].find(({ isRetiring }) => !isRetiring)): void {
    this.#control = to
    if (this.#streams.size > 1) to?.congestion.pace(Number.POSITIVE_INFINITY)
    this.#controlQueue.retransmit()
  }

  #scheduleKeepAlive(): void {
    const { limits, streamDied } = this.#environment
    // The listener rests longer, so that the caller's ping serves both ends.
    const extraMs = streamDied ? 0 : 2 * limits.keepAliveMs
    this.#keepAliveTimer = this.#time.after(limits.keepAliveMs, () => {
      for (const stream of [...this.#streams.values(), ...(this.#direct ? [this.#direct.stream] : [])]) {
        if (!this.#events.isBusy() && stream.rest(extraMs)) continue
        const silentMs = stream.probe()
        if (!stream.isSilent) continue
        const reason = amstError('ERR_AMST_TIMEOUT', `nothing has arrived for ${Math.round(silentMs)} ms`, { retryable: true })
        this.#giveUp(stream, reason, !stream.isDelivering)
      }
      // BBR slows a connection down every ten seconds to measure the round trip (PROBE_RTT). That would delay the messages on this stream.
      if (this.#control?.congestion.isWideArea && this.#streams.size > 1) this.#control.congestion.renew()
      if (!this.#isOver) this.#scheduleKeepAlive()
    })
  }
}
