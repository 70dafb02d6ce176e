import { asError, checkFunction, checkNumber, checkOneOf, checkSignal, checkString, Notifier, registerOnce } from '@dwcp/base'
import { type Address, checkRate, type ObjectReceipt, type Principal } from '@dwcp/interface/internal'
import { checkMessage, checkOptions } from '../check-options.js'
import { type DatagramPath, MESSAGE_BODY_MAX } from '../datagram/datagram-path.js'
import { amstError, messageTooLong } from '../errors.js'
import { IncomingObjects } from '../objects/incoming-objects.js'
import { OutgoingObjects, type SendOptions } from '../objects/outgoing-objects.js'
import { EMPTY, FRAME, type ReceivedFrame, type SendControl } from '../protocol/frame.js'
import { decodeLength, encodeLabelled, encodeLength } from '../protocol/frame-bodies.js'
import type { IncomingTransfer, ObjectReceiver } from '../storage/incoming-transfer.js'
import type { SendSource } from '../storage/sources.js'
import { AgreedMode, type SessionMode } from '../streams/path-mode.js'
import { type SessionStats, sumStreams } from '../streams/stats.js'
import type { Stream } from '../streams/stream.js'
import { ControlQueue } from './control-queue.js'
import type { LaneOpener } from './lane-opener.js'
import { type ChannelHandler, type RequestOptions, Requests } from './requests.js'
import { SendLoop } from './send-loop.js'
import type { SessionEnvironment, SessionOrigin } from './session-environment.js'
import { SessionStreams } from './session-streams.js'
import type { NotifyOptions, Session } from './session-types.js'

/** After this many received control frames an acknowledgement is sent, unless another frame has carried it. */
const ACKNOWLEDGE_FRAMES = 32

export class TcpSession implements Session {
  readonly peer: Principal
  readonly remote: Address
  readonly origin: SessionOrigin
  readonly #closed = Promise.withResolvers<Error | undefined>()
  readonly closed: Promise<Error | undefined> = this.#closed.promise
  readonly streams: SessionStreams
  readonly sender: SendLoop
  readonly #environment: SessionEnvironment
  readonly #controlQueue: ControlQueue
  readonly #outgoing: OutgoingObjects
  readonly #incoming: IncomingObjects
  readonly #requests: Requests
  readonly #mode = new AgreedMode()
  readonly #startedMs: number
  readonly #objectBegan = new Notifier()
  carrierProblems: NonNullable<SessionStats['carrierProblems']> = {}
  /** Undefined if the session is relayed. */
  lanes: LaneOpener | undefined
  #datagrams: DatagramPath | undefined
  #state: 'open' | 'closing' | 'over' = 'open'
  #closing: Promise<void> | undefined
  /** Called when an object or a request has ended: `close()` waits until none is left. */
  #checkIdle: () => void = () => undefined
  /** Ends the session if no stream comes back in time. */
  #reconnectTimer: Disposable | undefined
  #streamsLost = 0

  constructor(environment: SessionEnvironment) {
    this.#environment = environment
    this.peer = environment.peer
    this.remote = environment.remote
    this.origin = environment.origin
    this.#controlQueue = new ControlQueue(environment.limits.queueBytes)
    this.streams = new SessionStreams(environment, this.#controlQueue, {
      frame: (stream, frame) => this.#receive(stream, frame),
      ready: () => this.sender.pump(),
      added: () => {
        this.#reconnectTimer?.[Symbol.dispose]()
        this.sender.streamAdded()
      },
      ended: (stream, reason) => this.#streamEnded(stream, reason),
      directEnded: (stream, reason) => this.#directEnded(stream, reason),
      // Streams that rest would keep the dead session for minutes, and with it keep the transport from opening a new one.
      pathLost: (reason) => this.#reconnectMs === 0 && this.lose(reason),
      isBusy: () => this.#outgoing.open + this.#incoming.open + this.#requests.pending > 0,
    })
    this.sender = new SendLoop(environment, this.streams, this.#controlQueue, {
      moved: (stream) => this.#renewStreams(stream.index),
      overflowed: (error) => this.destroy(error),
    })
    const sendControl: SendControl = (type, id, body) => this.sender.sendControl(type, id, body)
    this.#outgoing = new OutgoingObjects(environment, this.sender)
    this.#incoming = new IncomingObjects(environment, sendControl)
    this.#requests = new Requests(environment, { sendControl, settled: () => this.#checkIdle() })
    this.#startedMs = environment.clock.monotonicMs()
  }

  get incoming(): AsyncIterable<IncomingTransfer> {
    return this.#incoming.transfers
  }

  get isOver(): boolean {
    return this.#state === 'over'
  }

  async send(source: SendSource, options: SendOptions = {}): Promise<ObjectReceipt> {
    checkOptions(options)
    if (this.#state !== 'open') throw this.#refusal()
    this.#objectBegan.notify()
    return this.#outgoing.send(source, options).finally(() => this.#checkIdle())
  }

  /** Resolves when an object is under way, or the session is over. */
  async hasObjects(): Promise<void> {
    if (!this.isOver && this.#outgoing.open + this.#incoming.open === 0) await this.#objectBegan.wait()
  }

  receiveObject(name: string, on: ObjectReceiver): Disposable {
    checkString('name', name)
    checkFunction('on', on)
    return registerOnce(this.#incoming.receivers, name, on)
  }

  request(channel: string, payload: Uint8Array, options: RequestOptions = {}): Promise<Uint8Array> {
    checkMessage(channel, payload)
    checkSignal(options.signal)
    checkNumber('timeoutMs', options.timeoutMs ?? 0, { min: 0, max: Infinity })
    if (this.#state !== 'open') return Promise.reject(this.#refusal())
    const limitBytes = Math.min(this.#environment.limits.messageBytes, this.#environment.allowance.messageBytes)
    if (payload.byteLength > limitBytes) throw messageTooLong(payload, limitBytes)
    if (!this.#controlQueue.hasRoom(payload.byteLength))
      return Promise.reject(amstError('ERR_AMST_LIMIT', 'the queue of messages is full: try again later', { retryable: true }))
    return this.#requests.request(channel, payload, options)
  }

  handle(channel: string, handler: ChannelHandler): Disposable {
    checkString('channel', channel)
    checkFunction('handler', handler)
    return this.#requests.handle(channel, handler)
  }

  notify(channel: string, payload: Uint8Array, options: NotifyOptions = {}): boolean {
    checkMessage(channel, payload)
    checkOptions(options)
    const { allowance, limits } = this.#environment
    if (payload.byteLength > limits.messageBytes) throw messageTooLong(payload, limits.messageBytes)
    if (options.datagram) {
      const body = encodeLabelled(channel, payload)
      if (body.byteLength > MESSAGE_BODY_MAX)
        throw new RangeError(`${body.byteLength} bytes of channel and payload are past ${MESSAGE_BODY_MAX}: send it as a message`)
      if (this.#datagrams?.isOpen) return this.#sendDatagram(this.#datagrams, body, options)
      this.#datagrams?.streamed()
    }
    if (this.#state !== 'open' || !this.#controlQueue.hasRoom(payload.byteLength) || payload.byteLength > allowance.messageBytes)
      return false
    this.sender.sendControl(FRAME.message, 0, encodeLabelled(channel, payload), options.expiresAtMs)
    return true
  }

  #sendDatagram(path: DatagramPath, body: Uint8Array, { expiresAtMs = Number.POSITIVE_INFINITY }: NotifyOptions): boolean {
    const { scheduler } = this.sender
    if (this.#state !== 'open' || expiresAtMs <= this.#environment.clock.nowMs() || !scheduler.admitsControl()) return false
    scheduler.spendControl(body.byteLength)
    return path.send(body)
  }

  /** Lets the session send datagrams from now on. The path is closed with the session. */
  carryDatagrams(path: DatagramPath): void {
    this.#datagrams = path
    void this.closed.then(() => path[Symbol.dispose]())
  }

  takeDatagram(body: Buffer): void {
    if (this.#state === 'over') return
    try {
      this.#requests.takeMessage(body)
    } catch (error) {
      this.destroy(asError(error))
    }
  }

  setRate(bytesPerSecond: number, direction: 'send' | 'receive' = 'send'): void {
    checkOneOf('direction', direction, ['send', 'receive'])
    if (direction === 'send') return this.sender.scheduler.own.set(bytesPerSecond)
    checkRate(bytesPerSecond)
    const body = encodeLength(bytesPerSecond > Number.MAX_SAFE_INTEGER ? 0 : Math.round(bytesPerSecond))
    this.sender.sendControl(FRAME.rate, 0, body)
  }

  get mode(): SessionMode {
    return this.#mode.mode
  }

  setMode(mode: SessionMode): void {
    const body = this.#mode.setLocal(mode)
    if (body === undefined) return this.#environment.modeChanged?.()
    this.sender.sendControl(FRAME.mode, 0, body)
    this.#applyMode()
  }

  #applyMode(): void {
    this.streams.setMode(this.mode)
    this.sender.pacer.reset()
    this.#environment.modeChanged?.()
  }

  stats(): SessionStats {
    const { bytesPerSecond, heldMs } = this.sender.scheduler
    const streams = this.streams.stats()
    return {
      peer: this.peer.nodeId,
      security: this.#environment.security,
      ...(this.#environment.keyExchange && { keyExchange: this.#environment.keyExchange }),
      wireVersion: this.#environment.wireVersion,
      ...(this.#environment.services && { services: [...this.#environment.services] }),
      ...this.origin,
      mode: this.mode,
      carrier: this.streams.carrier,
      carrierProblems: this.carrierProblems,
      directBytes: this.streams.directBytes,
      ageMs: this.#environment.clock.monotonicMs() - this.#startedMs,
      ...sumStreams(streams, this.streams.otherBytes),
      objectsSent: this.#outgoing.sent,
      objectsReceived: this.#incoming.received,
      objectsOpen: this.#outgoing.open + this.#incoming.open,
      resentBytes: this.#outgoing.resentBytes,
      corruptChunks: this.#incoming.corruptChunks,
      streamsLost: this.#streamsLost,
      queuedBytes: this.#controlQueue.heldBytes,
      rateBytesPerSecond: bytesPerSecond === Number.POSITIVE_INFINITY ? undefined : bytesPerSecond,
      rateHeldMs: heldMs,
      datagrams: this.#datagrams?.stats,
      streams,
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    if (this.#state === 'over') return
    this.#state = 'closing'
    const { clock, limits } = this.#environment
    const idle = Promise.withResolvers<void>()
    this.#checkIdle = () => {
      if (this.isOver || (this.#outgoing.open === 0 && this.#requests.pending === 0)) idle.resolve()
    }
    this.#checkIdle()
    using _late = clock.after(limits.closeTimeoutMs, idle.resolve)
    await idle.promise
    if (this.isOver) return
    const finish = (): void => this.#finish(amstError('ERR_AMST_CLOSED', 'the session was closed here'), undefined)
    if (this.streams.isEmpty) return finish()
    this.sender.sendControl(FRAME.close, 0, EMPTY)
    using _unanswered = clock.after(limits.closeTimeoutMs, finish)
    await this.closed
  }

  destroy(reason?: Error): void {
    this.#finish(reason ?? amstError('ERR_AMST_CLOSED', 'the session was destroyed here'), reason, true)
  }

  /** Ends the session because its peer cannot be reached any more. */
  lose(reason: Error): void {
    const lost = amstError('ERR_AMST_PEER_LOST', `every stream to "${this.peer.nodeId}" is lost: ${reason.message}`, {
      retryable: true,
      cause: reason,
      details: { peer: this.peer.nodeId },
    })
    this.#finish(lost, this.#state === 'closing' ? undefined : lost)
  }

  /** Ends the session. @param result - What `closed` resolves to. */
  #finish(reason: Error, result: Error | undefined, tellsPeer: boolean = false): void {
    if (this.#state === 'over') return
    this.#state = 'over'
    this.#reconnectTimer?.[Symbol.dispose]()
    this.sender.stop()
    this.streams.close(reason, tellsPeer)
    this.#closed.resolve(result)
    this.#objectBegan.notify()
    this.#outgoing.failAll(reason)
    this.#incoming.failAll(reason)
    this.#requests.failAll(reason)
    this.#checkIdle()
  }

  #receive(stream: Stream, frame: ReceivedFrame): void {
    if (this.#state === 'over') return
    try {
      this.#controlQueue.acknowledge(frame.ack)
      if (frame.type === FRAME.chunk) this.#incoming.takeChunk(frame, stream)
      else if (frame.type === FRAME.abort) this.lose(amstError('ERR_AMST_PEER_LOST', 'the peer gave the session up', { retryable: true }))
      else if (frame.type !== FRAME.acknowledge) this.#receiveControl(stream, frame)
    } catch (error) {
      this.destroy(asError(error))
    }
  }

  #receiveControl(stream: Stream, frame: ReceivedFrame): void {
    if (!frame.intact) return stream.fail(amstError('ERR_AMST_CORRUPT', 'a control frame arrived damaged', { retryable: true }))
    if (!this.#controlQueue.admit(frame.sequence)) return
    this.#takeControl(frame)
    if (this.#controlQueue.unacknowledged < ACKNOWLEDGE_FRAMES && frame.body.byteLength < this.#environment.limits.queueBytes / 64) return
    const control = this.streams.control()
    if (control?.writable) control.write({ type: FRAME.acknowledge, id: 0, sequence: 0, body: EMPTY })
  }

  #takeControl(frame: ReceivedFrame): void {
    switch (frame.type) {
      case FRAME.message:
      case FRAME.request:
      case FRAME.response:
      case FRAME.failure:
        return this.#requests.take(frame)
      case FRAME.windowUpdate:
      case FRAME.have:
      case FRAME.resend:
      case FRAME.done:
      case FRAME.reject:
        return this.#outgoing.take(frame)
      case FRAME.rate:
        return this.sender.scheduler.asked.set(decodeLength(frame.body) || Number.POSITIVE_INFINITY)
      case FRAME.renewStreams:
        return this.#environment.freshStreams?.(frame.id)
      case FRAME.mode:
        this.#mode.setRemote(frame.body)
        return this.#applyMode()
      case FRAME.close:
        return this.#finish(amstError('ERR_AMST_CLOSED', 'the peer closed the session', { retryable: true }), undefined)
      default:
        if (frame.type === FRAME.open) this.#objectBegan.notify()
        this.#incoming.take(frame)
    }
  }

  /** Asks the dialling end to replace the streams on a path whose round trip has grown. */
  #renewStreams(index: number): void {
    const { freshStreams, logger } = this.#environment
    logger.debug({ peer: this.peer.nodeId }, 'the round trip has grown: asking for fresh streams')
    if (freshStreams) freshStreams(index)
    else this.sender.sendControl(FRAME.renewStreams, index, EMPTY)
  }

  #directEnded(stream: Stream, reason: Error): void {
    this.sender.chunks.requeue(stream)
    // A peer that closes the session may end this stream before its close frame is read.
    if (this.#outgoing.open + this.#incoming.open > 0 && stream.stats().receivedBytes > 0) {
      this.#streamsLost += 1
      this.#environment.logger.warn(
        { peer: this.peer.nodeId, reason: reason.message },
        'a direct stream was lost; objects continue over TCP',
      )
    }
    this.sender.streamAdded()
  }

  #streamEnded(stream: Stream, reason: Error): void {
    const { clock, logger, streamDied } = this.#environment
    if (!stream.isDrained) this.sender.chunks.requeue(stream)
    if (!stream.isRetiring) {
      this.#streamsLost += 1
      // While the session closes, the peer may end its streams before its close frame is read. A stream on which nothing has
      // arrived belongs to a dial that the peer gave up.
      const level = this.#state === 'closing' || stream.stats().receivedBytes === 0 ? 'debug' : 'warn'
      logger[level]({ peer: this.peer.nodeId, stream: stream.index, reason: reason.message }, 'a stream was lost')
    }
    if (this.streams.isEmpty) {
      if (this.#reconnectMs === 0) return this.lose(reason)
      this.#reconnectTimer = clock.after(this.#reconnectMs, () => this.lose(reason))
    }
    streamDied?.(stream.index)
    this.sender.pump()
  }

  get #reconnectMs(): number {
    return Math.min(this.#environment.limits.reconnectMs, this.#environment.allowance.reconnectMs)
  }

  #refusal(): Error {
    return amstError('ERR_AMST_CLOSED', `the session with "${this.peer.nodeId}" is ${this.#state}`, { retryable: true })
  }
}
