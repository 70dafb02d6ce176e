import { asError, messageOf } from '@dwcp/base'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { getCongestionControl, type TcpInfo, tcpInfo } from '@dwcp/native-rdma/socket'
import type { FrameStream, ReceivedStreamFrame } from '@dwcp/native-rdma/stream'
import type { Carrier } from '../carriers/carrier.js'
import { amstError } from '../errors.js'
import type { AmstLimits } from '../limits.js'
import { EMPTY, FRAME, type Frame, type ReceivedFrame } from '../protocol/frame.js'
import { CongestionControl, SEND_QUEUE_BYTES } from './congestion-control.js'
import { Liveness, type Silence } from './liveness.js'
import { NAT_MISSED_PINGS, NAT_REST_MS } from './nat.js'
import type { SessionMode } from './path-mode.js'
import type { PathSample } from './path-rate.js'
import type { StreamStats } from './stats.js'

/** Frames that retire a stream: `mine` says that nothing follows from this end, `yours` confirms the peer's `mine`. */
const LAST = {
  mine: { type: FRAME.endOfStream, id: 0, sequence: 0, body: EMPTY },
  yours: { type: FRAME.endOfStream, id: 1, sequence: 0, body: EMPTY },
} as const
/** How long the last frame may take to go out before the connection is cut. */
const LEAVE_MS = 1000
/** How long a stream that is retired may take to deliver what it carries. The rest is then sent again on other streams. */
const RETIRE_MS = 500
/** How much is read before the session has handled it. Beyond this, TCP's flow control stops the peer. */
const RECEIVE_QUEUE_BYTES = 1_048_576

/**
 * - `unproven`: the caller has yet to prove that it has the session's keys, so nothing is sent to it.
 * - `open`: the stream carries frames.
 * - `draining`: the stream is being retired. It takes no new frames, and delivers those that it has.
 * - `drained`: the stream has ended, and everything sent on it has arrived.
 * - `failed`: the stream has ended in any other way.
 */
type State = 'unproven' | 'open' | 'draining' | 'drained' | 'failed'

export interface StreamEnvironment {
  readonly index: number
  readonly serial: number
  readonly clock: Clock
  /** The stream resets it with each sign of life. */
  readonly silence: Silence
  readonly limits: AmstLimits
  readonly mode: SessionMode
  readonly isRelayed: boolean
}

export interface StreamEvents {
  /** The caller has proven that it has the session's keys. */
  readonly proven: (stream: Stream) => void
  readonly frame: (stream: Stream, frame: ReceivedFrame) => void
  readonly drained: () => void
  /** The stream has ended. Called once. */
  readonly dead: (stream: Stream, reason: Error) => void
  /** Returns the acknowledgement that goes into each frame's header. */
  readonly ack: () => number
}

export class Stream {
  readonly index: number
  /** Unique in the session. The index is not: a stream that replaces another takes over its index. */
  readonly serial: number
  /** Streams with the same path are taken to share one bottleneck. */
  readonly path: string
  /** This end's private address, if a NAT lies between it and the peer or the relay. */
  readonly hostBehindNat: string | undefined
  readonly isRelayed: boolean
  readonly congestion: CongestionControl
  readonly #carrier: Carrier
  readonly #clock: Clock
  readonly #limits: AmstLimits
  readonly #events: StreamEvents
  /** Undefined until the frame stream has taken the carrier over. */
  #frames: FrameStream | undefined
  readonly #liveness: Liveness
  readonly #opened = Promise.withResolvers<boolean>()
  /** Resolves to true when the carrier takes frames, or to false if the stream dies before. */
  readonly opened: Promise<boolean> = this.#opened.promise
  readonly #ended = Promise.withResolvers<Error>()
  /** Resolves to the reason when the stream dies. */
  readonly ended: Promise<Error> = this.#ended.promise
  readonly #settled = Promise.withResolvers<boolean>()
  /** Resolves to true when the first frame arrives, or to false if the stream dies before. */
  readonly settled: Promise<boolean> = this.#settled.promise
  #state: State
  /** Which end has begun to retire the stream. It stays set after the stream has ended. */
  #retiredBy: 'self' | 'peer' | undefined
  #drainTimer: Disposable | undefined
  /** Whether the send queue is full, and a wait for it to empty is under way. */
  #isQueueFull = false
  #damaged = 0
  readonly #offeredRestMs: number
  /** The rest that both ends have offered in their pings. */
  restMs = 0

  constructor({ index, serial, clock, silence, limits, mode, isRelayed }: StreamEnvironment, carrier: Carrier, events: StreamEvents) {
    this.index = index
    this.serial = serial
    this.path = carrier.path
    this.hostBehindNat = carrier.hostBehindNat
    this.#offeredRestMs = isRelayed || carrier.hostBehindNat !== undefined ? Math.min(limits.restMs, NAT_REST_MS) : limits.restMs
    this.#carrier = carrier
    this.isRelayed = isRelayed
    this.#clock = clock
    this.#limits = limits
    this.congestion = new CongestionControl({ clock, mode, isFar: carrier.isFar, isControl: index === 0 })
    this.#liveness = new Liveness(clock, silence)
    this.#events = events
    this.#state = carrier.prove === undefined ? 'open' : 'unproven'
  }

  /** Whether either end has begun to retire the stream, so that its end is no loss. */
  get isRetiring(): boolean {
    return this.#retiredBy !== undefined
  }

  /** Whether the stream was retired and everything sent on it has arrived. */
  get isDrained(): boolean {
    return this.#state === 'drained'
  }

  get #hasEnded(): boolean {
    return this.#state === 'drained' || this.#state === 'failed'
  }

  /** Reads frames until the stream dies. */
  async start(): Promise<void> {
    try {
      const frames = await this.#carrier.open({
        bodyBytesMax: roomsOf(this.#limits),
        sendQueueBytes: this.index === 0 ? SEND_QUEUE_BYTES.control : SEND_QUEUE_BYTES.data,
        receiveQueueBytes: RECEIVE_QUEUE_BYTES,
      })
      if (this.#hasEnded) return frames.destroy()
      this.#frames = frames
      this.#opened.resolve(true)
      this.congestion.begin(frames)
      this.probe()
      this.#events.drained()
      for await (const batch of frames.frames) {
        this.#liveness.heard()
        if (this.#state === 'unproven') {
          if (this.#carrier.prove?.() === false) return this.fail(amstError('ERR_AMST_PROTOCOL', 'another stream has used the same keys'))
          this.#state = 'open'
          this.probe()
          this.#events.proven(this)
        }
        this.#settled.resolve(true)
        for (const frame of batch) this.#receive(frame)
      }
      this.fail(lost('the peer closed the stream'))
    } catch (error) {
      this.fail(translated(error))
    }
  }

  get writable(): boolean {
    return this.#state === 'open' && this.#frames?.writable === true
  }

  /**
   * Sends a frame, or queues it if the stream is full. It is dropped if the stream is dead or not ready yet. Nothing is sent to an
   * unproven caller: it may be one of many with the same keys, and no two frames may be encrypted with the same nonce.
   */
  write(frame: Frame): void {
    if (this.#state === 'open') this.#write(frame)
  }

  #write(frame: Frame): void {
    const frames = this.#frames
    if (frames === undefined) return
    const { body, digest, id, sequence, type } = frame
    if (type !== FRAME.pong) this.#liveness.sent()
    if (frames.write({ type, id, sequence, ack: this.#events.ack(), body, digest }) || this.#isQueueFull) return
    this.#isQueueFull = true
    void frames.drained().then(() => {
      this.#isQueueFull = false
      if (this.#hasEnded) return
      // The peer reads what this end sends: that proves that it is alive, also on a stream that carries nothing back.
      this.#liveness.heard()
      this.#events.drained()
    })
  }

  /**
   * Closes the stream after everything on it has arrived at both ends; nothing new is sent on it. What does not arrive in time is sent
   * again on other streams. Only the dialling end may begin this.
   */
  retire(): void {
    this.#drain('self')
  }

  #drain(retiredBy: 'self' | 'peer'): void {
    if (this.#state !== 'open') return
    this.#write(LAST.mine)
    this.#state = 'draining'
    this.#retiredBy = retiredBy
    this.#drainTimer = this.#clock.after(RETIRE_MS, () =>
      this.fail(amstError('ERR_AMST_TIMEOUT', 'the stream was retired, and its data did not arrive in time')),
    )
  }

  /** The end that began to retire the stream gets the peer's `mine` and confirms it with `yours`. Then both know that all has arrived. */
  #takeEndOfStream(id: number): void {
    const frames = this.#frames
    const awaited = this.#retiredBy === 'peer' ? LAST.yours : LAST.mine
    if (!frames || id !== awaited.id) return
    if (this.#state === 'open') return this.#drain('peer')
    if (this.#retiredBy === 'self') this.#write(LAST.yours)
    this.#leave(frames)
    this.#end('drained', amstError('ERR_AMST_CLOSED', 'the stream was retired'))
  }

  /** Lets the stream go without a ping, if both ends allow that and nothing is awaited on it. @returns whether it does. */
  rest(extraMs: number): boolean {
    return this.restMs > 0 && this.#liveness.rest(this.restMs + extraMs)
  }

  /** Sends a ping. @returns how long ago the peer last showed that it is alive. */
  probe(): number {
    const receivedBytes = this.#frames?.receivedBytes ?? 0
    const deliveredSegments = this.info()?.deliveredSegments ?? 0
    const id = this.#liveness.ping({ receivedBytes, deliveredSegments, isSending: this.#isQueueFull })
    this.write({ type: FRAME.ping, id, sequence: this.#offeredRestMs, body: EMPTY })
    return this.#liveness.silence.elapsedMs
  }

  /** Whether the stream is to be given up, by what the last `probe` has found. */
  get isSilent(): boolean {
    return this.#liveness.silence.hasReached(this.isLostByNat ? 0 : this.#limits.idleTimeoutMs + 1)
  }

  /** Whether TCP shows that the path works, whether or not the peer answers. False if the kernel does not report that. */
  get isDelivering(): boolean {
    return this.#liveness.isDelivering
  }

  /** Whether a NAT seems to have lost the flow. Through a relay, silence may also mean that the peer is busy. */
  get isLostByNat(): boolean {
    return this.hostBehindNat !== undefined && !this.isRelayed && this.#liveness.missedPings >= NAT_MISSED_PINGS
  }

  /** A count that grows with all that the peer sends or its kernel acknowledges. */
  get signsOfLife(): number {
    return (this.#frames?.receivedBytes ?? 0) + (this.info()?.deliveredSegments ?? 0)
  }

  /** Counts a damaged chunk, and gives the stream up after `limit` of them. */
  countDamaged(limit: number): void {
    this.#damaged += 1
    if (this.#damaged >= limit)
      this.fail(amstError('ERR_AMST_CORRUPT', `${limit} chunks arrived damaged on this stream`, { retryable: true }))
  }

  fail(reason: Error): void {
    if (this.#hasEnded) return
    this.#carrier.destroy()
    this.#frames?.destroy()
    this.#end('failed', reason)
  }

  #end(state: 'drained' | 'failed', reason: Error): void {
    this.#state = state
    this.congestion.end()
    this.#drainTimer?.[Symbol.dispose]()
    this.#opened.resolve(false)
    this.#settled.resolve(false)
    this.#ended.resolve(reason)
    this.#events.dead(this, reason)
  }

  /**
   * Ends the stream, and tells the peer that the session is over at this end, if it still reads. The process does not stay alive for that,
   * or at most for a second on plain connections.
   */
  abort(reason: Error): void {
    const frames = this.#frames
    if (this.#hasEnded || !frames) return this.fail(reason)
    this.write({ type: FRAME.abort, id: 0, sequence: 0, body: EMPTY })
    this.#leave(frames)
    this.#carrier.unref?.()
    this.#end('failed', reason)
  }

  #leave(frames: FrameStream): void {
    const cut = (): void => {
      this.#carrier.destroy()
      frames.destroy()
    }
    const timer = this.#clock.after(LEAVE_MS, cut)
    void frames.close().then(() => {
      timer[Symbol.dispose]()
      cut()
    })
  }

  /** The kernel's measurements. A relayed stream has none, since they would describe only the way to the relay. */
  info(): TcpInfo | undefined {
    const descriptor = this.#descriptor
    return descriptor === undefined || this.isRelayed ? undefined : tcpInfo(descriptor)
  }

  stats(): StreamStats {
    const info = this.info()
    const descriptor = this.#descriptor
    return {
      index: this.index,
      remoteHost: this.#carrier.remoteHost,
      sentBytes: this.#frames?.sentBytes ?? 0,
      receivedBytes: this.#frames?.receivedBytes ?? 0,
      rttMs: info?.rttMs ?? this.#liveness.rttMs,
      minRttMs: info?.minRttMs ?? this.#liveness.minRttMs,
      rttSource: info ? 'tcp-info' : this.#liveness.rttMs === undefined ? undefined : 'ping',
      cwndBytes: info?.cwndBytes,
      deliveryRateBytesPerSecond: info?.deliveryRateBytesPerSecond,
      retransmittedRatio: info && info.bytesSent > 0 ? info.bytesRetransmitted / info.bytesSent : undefined,
      retransmittedBytes: info?.bytesRetransmitted,
      notSentBytes: info?.notSentBytes,
      congestionControl: info && descriptor !== undefined ? getCongestionControl(descriptor) : undefined,
    }
  }

  /** The measurements that {@link PathRate} needs. */
  pathSample(): (PathSample & { readonly minRttMs: number }) | undefined {
    const info = this.info()
    if (!info) return undefined
    const { deliveredSegments, minRttMs, mss, notSentBytes, rttMs } = info
    return { serial: this.serial, deliveredBytes: deliveredSegments * mss, notSentBytes, rttMs, minRttMs }
  }

  get #descriptor(): number | undefined {
    return this.#hasEnded ? undefined : this.#frames?.descriptor
  }

  #receive({ type, id, sequence, ack, body, digest, intact }: ReceivedStreamFrame): void {
    if (this.#hasEnded) return
    if (type === FRAME.endOfStream) this.#takeEndOfStream(id)
    else if (type === FRAME.pong) this.#liveness.pong(id)
    else if (type === FRAME.ping) {
      this.restMs = Math.min(this.#offeredRestMs, sequence)
      // No answer while the queue is full: what is queued proves to the peer that this end is alive, and a peer that never reads cannot
      // fill it.
      if (this.writable) this.write({ type: FRAME.pong, id, sequence: 0, body: EMPTY })
    } else {
      const bytes = Buffer.from(body.buffer, body.byteOffset, body.byteLength)
      this.#events.frame(this, { type, id, sequence, ack, body: bytes, digest, intact })
    }
  }
}

/** The longest body of each type of frame. */
function roomsOf({ chunkBytes, messageBytes, metadataBytes }: AmstLimits): ReadonlyMap<number, number> {
  const controlBytes = Math.max(messageBytes, metadataBytes) + 2048
  return new Map(Object.values(FRAME).map((type) => [type, type === FRAME.chunk ? chunkBytes : controlBytes]))
}

function translated(error: unknown): Error {
  if (isDwcpError(error, 'ERR_NATIVE_CORRUPT') || isDwcpError(error, 'ERR_NATIVE_FORGED'))
    return amstError('ERR_AMST_CORRUPT', error.message, { retryable: true, cause: error })
  if (isDwcpError(error, 'ERR_NATIVE_TOO_LARGE')) return amstError('ERR_AMST_LIMIT', error.message, { cause: error })
  return isDwcpError(error, 'ERR_NATIVE_PEER_LOST') ? lost(messageOf(error), error) : asError(error)
}

const lost = (what: string, cause?: unknown): Error =>
  amstError('ERR_AMST_PEER_LOST', `a stream was lost: ${what}`, { retryable: true, cause })
