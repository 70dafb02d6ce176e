import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import { messageOf, onAbort } from '@dwcp/base'
import { type Address, type Clock, systemClock } from '@dwcp/interface'
import { parseAddress } from '../address.js'
import { checkOptions } from '../check-options.js'
import { answerLimit, dial } from '../connect/dial.js'
import { amstError } from '../errors.js'
import { type SendSource, sourceOf } from '../storage/sources.js'
import { encodeChunkHeader } from './chunk.js'
import { type Chunk, chunksOf } from './cut.js'
import { CHUNK_BYTES_MAX, CHUNK_BYTES_MIN, CONNECTIONS_MAX, TRANSFER_BYTES_MAX, V1_DEFAULT_LIMITS } from './limits.js'
import { requirePlaintext, type V1Plaintext } from './plaintext.js'
import { resetSocket } from './reset.js'
import { V1_TERMS, type V1Progress, type V1Terms } from './server.js'

/** Options of {@link sendV1}. @public */
export interface V1SendOptions {
  readonly plaintext: V1Plaintext
  /** The number of TCP connections, 1 to 256. @defaultValue 16, as in v1 */
  readonly connections?: number
  /** The length of every chunk but the last, 4096 to 1048576 bytes. @defaultValue 65536, as in v1 */
  readonly chunkBytes?: number
  readonly onProgress?: (progress: V1Progress) => void
  readonly signal?: AbortSignal
  /** How long connecting may take. @defaultValue 10 s */
  readonly timeoutMs?: number
  /** The transfer is given up if the peer accepts no data for this long. @defaultValue 20 s */
  readonly idleTimeoutMs?: number
  /** How long the peer may take to close its ends after everything was sent. @defaultValue 5 s */
  readonly closeTimeoutMs?: number
  readonly clock?: Clock
}

/** The result of sending to a v1 peer, which never confirms that it has received the bytes. @public */
export interface V1Sent extends V1Terms {
  readonly lengthBytes: number
  readonly chunks: number
  readonly connections: number
  /**
   * Whether the peer closed every connection in an orderly way and in time. A listener of this package does so only after it has stored
   * the transfer. From a v1 node it proves nothing.
   */
  readonly wasClosedByPeer: boolean
}

const CONNECTIONS_DEFAULT = 16
const CHUNK_BYTES_DEFAULT = 65_536
const TIMEOUT_MS_DEFAULT = 10_000

/** The addresses to which this process is sending. */
const underWay = new Set<string>()

/**
 * Sends a sequence of bytes to a v1 peer, exactly as a v1 node does. v1 has no TLS, checksums, acknowledgements or resumption, and no
 * names for transfers. So this process sends one transfer at a time to each port; make sure that no other process sends there at the same
 * time.
 *
 * @param source - 1 to 4294967295 bytes. A stream needs its `lengthBytes`, because every chunk announces the total. Do not change the
 * bytes until the promise settles.
 * @throws `ERR_AMST_PLAINTEXT_REFUSED`, `ERR_AMST_LIMIT`, `ERR_AMST_UNREACHABLE`, `ERR_AMST_TIMEOUT`, `ERR_AMST_PEER_LOST`,
 * `ERR_AMST_PROTOCOL` if the peer sends bytes, `ERR_AMST_SOURCE_LENGTH`, `ERR_AMST_SOURCE_CHANGED`, the error of the source or of
 * `onProgress`, `signal.reason`, RangeError, or TypeError.
 * @public
 */
export async function sendV1(address: Address | string, source: SendSource, options: V1SendOptions): Promise<V1Sent> {
  checkOptions(options)
  const to = parseAddress(address)
  const { connections = CONNECTIONS_DEFAULT, chunkBytes = CHUNK_BYTES_DEFAULT, plaintext, signal } = options
  requirePlaintext(plaintext, to.host)
  requireWithin('connections', connections, 1, CONNECTIONS_MAX)
  requireWithin('chunkBytes', chunkBytes, CHUNK_BYTES_MIN, CHUNK_BYTES_MAX)
  const given = sourceOf(source)
  const { lengthBytes: totalBytes } = given
  if (totalBytes === undefined) throw new TypeError('v1 announces the length of a transfer first: give { stream, lengthBytes }')
  if (!Number.isSafeInteger(totalBytes) || totalBytes < 1 || totalBytes > TRANSFER_BYTES_MAX)
    throw amstError('ERR_AMST_LIMIT', `v1 carries 1 to ${TRANSFER_BYTES_MAX} bytes, not ${totalBytes}: send it in parts`)
  signal?.throwIfAborted()
  const key = `${to.host}:${to.port}`
  if (underWay.has(key))
    throw amstError('ERR_AMST_LIMIT', `a v1 transfer to ${key} is under way, and v1 cannot tell two apart: wait for it`, {
      retryable: true,
    })
  underWay.add(key)
  try {
    const clock = options.clock ?? systemClock
    const timeoutMs = options.timeoutMs ?? TIMEOUT_MS_DEFAULT
    const sockets = await dialAll(to, connections, answerLimit(to, clock, timeoutMs, signal))
    const chunks = chunksOf(given, { totalBytes, chunkBytes })
    const wasClosedByPeer = await new Sending(sockets, totalBytes, clock, options).run(chunks)
    return { ...V1_TERMS, lengthBytes: totalBytes, chunks: Math.ceil(totalBytes / chunkBytes), connections, wasClosedByPeer }
  } finally {
    underWay.delete(key)
  }
}

async function dialAll(to: Address, count: number, limit: ReturnType<typeof answerLimit>): Promise<readonly Socket[]> {
  using _limit = limit
  const { signal } = limit
  // Each connection adds a listener, and there may be more than Node's warning allows.
  setMaxListeners(0, signal)
  const dialled = await Promise.allSettled(Array.from({ length: count }, () => dial(to, {}, signal)))
  const sockets = dialled.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
  const refused = dialled.find((one) => one.status === 'rejected')
  if (refused === undefined) return sockets
  for (const socket of sockets) socket.destroy()
  throw refused.reason
}

class Sending {
  readonly #sockets: readonly Socket[]
  readonly #totalBytes: number
  readonly #clock: Clock
  readonly #options: V1SendOptions
  /** Rejects when the transfer fails. */
  readonly #broken = Promise.withResolvers<never>()
  #doneBytes = 0
  #isOver = false
  #timer: Disposable

  constructor(sockets: readonly Socket[], totalBytes: number, clock: Clock, options: V1SendOptions) {
    this.#sockets = sockets
    this.#totalBytes = totalBytes
    this.#clock = clock
    this.#options = options
    // Nobody may be waiting when this rejects, and an unhandled rejection would end the process.
    this.#broken.promise.catch(() => undefined)
    this.#timer = this.#watch()
  }

  /** Sends all chunks. @returns whether the peer closed every connection in an orderly way. */
  async run(chunks: AsyncGenerator<Chunk, void, undefined>): Promise<boolean> {
    const { closeTimeoutMs = V1_DEFAULT_LIMITS.closeTimeoutMs, signal } = this.#options
    using _abort = onAbort(signal, () => this.#broken.reject(signal?.reason))
    try {
      const closed = this.#sockets.map((socket) => this.#hear(socket))
      await Promise.race([Promise.all(this.#sockets.map((socket) => this.#carry(socket, chunks))), this.#broken.promise])
      for (const socket of this.#sockets) socket.end()
      const stillOpen = new Promise<false>((resolve) => {
        this.#timer[Symbol.dispose]()
        this.#timer = this.#clock.after(closeTimeoutMs, () => resolve(false))
      })
      return await Promise.race([Promise.all(closed).then(() => true), stillOpen, this.#broken.promise])
    } finally {
      this.#isOver = true
      this.#timer[Symbol.dispose]()
      for (const socket of this.#sockets) resetSocket(socket)
      // Not awaited: if the source is being read, it ends only after that.
      chunks.return().catch(() => undefined)
    }
  }

  /** Sends chunks on one connection. All connections take theirs from the same source, each as fast as it can. */
  async #carry(socket: Socket, chunks: AsyncGenerator<Chunk, void, undefined>): Promise<void> {
    for (let step = await chunks.next(); !step.done && !this.#isOver; step = await chunks.next()) {
      const { header, bytes } = step.value
      await new Promise<void>((resolve, reject) => {
        // Corked, so that the header does not travel in a packet of its own.
        socket.cork()
        socket.write(encodeChunkHeader(header))
        socket.write(bytes, (error) => (error ? reject(lost(error)) : resolve()))
        socket.uncork()
      })
      if (this.#isOver) return
      this.#doneBytes += bytes.byteLength
      this.#timer[Symbol.dispose]()
      this.#timer = this.#watch()
      this.#options.onProgress?.({ doneBytes: this.#doneBytes, lengthBytes: this.#totalBytes })
    }
  }

  /** Watches a connection for errors. Resolves when both ends have closed it. */
  #hear(socket: Socket): Promise<void> {
    socket.on('error', (error) => this.#broken.reject(lost(error)))
    socket.on('data', () =>
      this.#broken.reject(amstError('ERR_AMST_PROTOCOL', 'the peer sent bytes, and a v1 receiver sends none: check the port')),
    )
    return new Promise((resolve) => socket.once('close', () => resolve()))
  }

  #watch(): Disposable {
    const { idleTimeoutMs = V1_DEFAULT_LIMITS.idleTimeoutMs } = this.#options
    return this.#clock.after(idleTimeoutMs, () =>
      this.#broken.reject(amstError('ERR_AMST_TIMEOUT', `the v1 peer accepted no data for ${idleTimeoutMs} ms`, { retryable: true })),
    )
  }
}

function requireWithin(name: string, value: number, least: number, most: number): void {
  if (Number.isInteger(value) && value >= least && value <= most) return
  throw new RangeError(`${name} must be an integer from ${least} to ${most}, not ${value}`)
}

const lost = (cause: unknown): Error =>
  amstError('ERR_AMST_PEER_LOST', `the v1 peer broke off: ${messageOf(cause)}`, { retryable: true, cause })
