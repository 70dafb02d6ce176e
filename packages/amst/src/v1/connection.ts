import type { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { messageOf } from '@dwcp/base'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { descriptorOf, type TcpInfo, tcpInfo } from '@dwcp/native-rdma/internal/socket'
import { amstError } from '../errors.js'
import type { Arrival } from './arrival.js'
import { type ChunkHeader, ChunkParser, type ChunkPart, HEADER_BYTES } from './chunk.js'
import type { V1Limits } from './limits.js'
import { resetSocket } from './reset.js'

/** After this time without data the system checks whether the sender still exists (TCP keep-alive). */
const KEEP_ALIVE_MS = 60_000

export interface ConnectionEnvironment {
  readonly limits: V1Limits
  readonly clock: Clock
  /** Resolves when it is known which object the connection's next chunk belongs to. {@link Connection.begin} has been called by then. */
  readonly awaitTurn: (connection: Connection, header: ChunkHeader) => Promise<void>
  /** Called when the connection has been read. */
  readonly hasRead: () => void
  /** Called when the connection may have become quiet, or has ended. */
  readonly changed: () => void
  /** Whether a silent connection is acceptable: its sender is sending, or has sent, an object on others, and need not use all of them. */
  readonly mayBeSilent: () => boolean
  readonly received: (bytes: number) => void
  /** Called when the connection is cut without ending an object. */
  readonly refused: (reason: Error) => void
}

/**
 * - `busy`: there may be data that has arrived and is not read yet.
 * - `quiet`: everything that has arrived has been read.
 * - `ended`: everything has been read, and the sender has ended the connection.
 */
type ConnectionState = 'busy' | 'quiet' | 'ended'

/** One connection of a v1 sender. It carries chunks of one object after the other. */
export class Connection {
  readonly acceptedMs: number
  /** The same number for connections that were accepted without a pause, because those of one sender may all have been waiting. */
  readonly batch: number
  readonly closed: Promise<void>
  readonly #socket: Socket
  readonly #environment: ConnectionEnvironment
  readonly #parser: ChunkParser
  #state: ConnectionState = 'busy'
  /** The bytes whose parts have been taken, headers included. */
  #takenBytes = 0
  #lastTakenMs = Number.NEGATIVE_INFINITY
  #chunk: { readonly arrival: Arrival; readonly id: number } | undefined
  readonly #left = new WeakSet<Arrival>()
  #isCut = false
  #timer: Disposable

  constructor(socket: Socket, batch: number, environment: ConnectionEnvironment) {
    this.#socket = socket
    this.batch = batch
    this.#environment = environment
    this.#parser = new ChunkParser(environment.limits)
    this.acceptedMs = environment.clock.monotonicMs()
    this.#timer = this.#awaitChunk()
    this.closed = new Promise((resolve) => {
      socket.once('close', () => {
        this.#timer[Symbol.dispose]()
        resolve()
      })
    })
    socket.setKeepAlive(true, KEEP_ALIVE_MS)
    void this.#read()
  }

  get isEnded(): boolean {
    return this.#state === 'ended'
  }

  get state(): ConnectionState {
    if (this.#state === 'ended') return 'ended'
    const info = this.#info()
    if (info === undefined) return this.#state
    const unreadBytes = info.bytesReceived - (info.isEndedByPeer ? 1 : 0) - this.#takenBytes
    return unreadBytes > 0 || !this.#parser.isBetweenChunks ? 'busy' : 'quiet'
  }

  /** How long ago the last bytes of the connection were taken. */
  get idleMs(): number {
    return this.#environment.clock.monotonicMs() - this.#lastTakenMs
  }

  /** Whether the kernel says what has arrived. Otherwise it shows only after two turns of the event loop. */
  get isKnown(): boolean {
    return this.#info() !== undefined
  }

  /** Whether the sender has ended the connection. The kernel knows this before all data is read; undefined if it cannot be asked. */
  get hasEnded(): boolean | undefined {
    return this.#state === 'ended' || descriptorOf(this.#socket) === undefined || this.#info()?.isEndedByPeer
  }

  /** The last chunk that began on this connection, and its object. */
  get chunk(): { readonly arrival: Arrival; readonly id: number } | undefined {
    return this.#chunk
  }

  begin(arrival: Arrival, id: number): void {
    if (this.#chunk !== undefined && this.#chunk.arrival !== arrival) this.#left.add(this.#chunk.arrival)
    this.#chunk = { arrival, id }
  }

  /** Whether the connection has gone on to a later object than this one. */
  hasLeft(arrival: Arrival): boolean {
    const last = this.#chunk?.arrival
    // Objects of the same length begin in the order in which they were sent. Others may not.
    return this.#left.has(arrival) || (last?.lengthBytes === arrival.lengthBytes && last.number > arrival.number)
  }

  reset(): void {
    this.#isCut = true
    resetSocket(this.#socket)
  }

  /** Closes the connection in an orderly way, and resets it if the sender does not close it in time. */
  end(): void {
    this.#socket.end()
    this.#timer[Symbol.dispose]()
    this.#timer = this.#environment.clock.after(this.#environment.limits.closeTimeoutMs, () => this.reset())
  }

  #info(): TcpInfo | undefined {
    const descriptor = descriptorOf(this.#socket)
    return descriptor === undefined ? undefined : tcpInfo(descriptor)
  }

  async #read(): Promise<void> {
    // The iterator reads only as fast as the sink writes. It must not close the socket at its end, because the sender waits for an orderly
    // close.
    const reads = this.#socket.iterator({ destroyOnReturn: false })
    try {
      for (let read = await this.#next(reads); !read.done; read = await this.#next(reads)) {
        this.#environment.received(read.value.byteLength)
        for (const part of this.#parser.parts(read.value)) await this.#take(part)
      }
      if (!this.#parser.isBetweenChunks)
        throw amstError('ERR_AMST_PEER_LOST', 'a v1 connection ended inside of a chunk', { retryable: true })
      this.#enter('ended')
      // An orderly close tells the sender that its object is stored; a reset, that it is not.
      if (await this.#chunk?.arrival.over) this.reset()
      else this.end()
    } catch (error) {
      this.#fail(error)
    }
  }

  async #next(reads: AsyncIterator<Buffer>): Promise<IteratorResult<Buffer, unknown>> {
    // What was read has been taken, so the connection may be quiet now, and others may have waited for that.
    this.#environment.hasRead()
    this.#environment.changed()
    const read = reads.next()
    void this.#becomeQuiet(read)
    const result = await read
    this.#environment.hasRead()
    this.#state = 'busy'
    return result
  }

  /** Marks the connection as quiet, unless there is something to read. */
  async #becomeQuiet(read: Promise<unknown>): Promise<void> {
    let isHere = false
    const arrive = (): void => void (isHere = true)
    read.then(arrive, arrive)
    // Two turns of the event loop, because the first may not have polled the socket yet.
    await nextTurn()
    await nextTurn()
    if (!isHere) this.#enter('quiet')
  }

  async #take(part: ChunkPart): Promise<void> {
    // What was read before the reset may hold more chunks.
    if (this.#isCut) throw lost('it was reset')
    this.#takenBytes += 'header' in part ? HEADER_BYTES : part.bytes.byteLength
    this.#lastTakenMs = this.#environment.clock.monotonicMs()
    if ('header' in part) {
      this.#timer[Symbol.dispose]()
      await this.#environment.awaitTurn(this, part.header)
    }
    await this.#chunk?.arrival.take(part)
  }

  #enter(state: ConnectionState): void {
    this.#state = state
    this.#environment.changed()
  }

  #fail(error: unknown): void {
    if (this.#isCut) return
    const reason = isDwcpError(error) ? error : lost(error)
    // If the next object is too long, the present one is not affected: the rest of it may arrive on other connections.
    const isOfNext = isDwcpError(error) && 'transferBytes' in error.details
    const hasBroken = !isOfNext && this.#chunk?.arrival.lose(reason) === true
    if (!hasBroken && (isDwcpError(error) || this.#chunk === undefined)) this.#environment.refused(reason)
    this.reset()
  }

  #awaitChunk(): Disposable {
    const { clock, limits, mayBeSilent, refused } = this.#environment
    return clock.after(limits.handshakeTimeoutMs, () => {
      if (mayBeSilent()) {
        this.#timer = this.#awaitChunk()
        return
      }
      refused(amstError('ERR_AMST_TIMEOUT', `no v1 chunk began on a connection in ${limits.handshakeTimeoutMs} ms`))
      this.reset()
    })
  }
}

const lost = (cause: unknown): Error =>
  amstError('ERR_AMST_PEER_LOST', `a v1 connection broke: ${messageOf(cause)}`, { retryable: true, cause })
