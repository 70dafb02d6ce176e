import { asError, codeOf, onAbort } from '@dwcp/base'
import type { Clock } from '@dwcp/interface'
import { checkOptions, checkSink } from '../check-options.js'
import { amstError } from '../errors.js'
import { type OpenSink, openSink, type Sink } from '../storage/sinks.js'
import type { ChunkHeader, ChunkPart } from './chunk.js'
import { InOrder } from './in-order.js'
import type { V1Limits } from './limits.js'
import { ReceivedRanges } from './received-ranges.js'
import { V1_TERMS, type V1Progress, type V1ReceiveOptions, type V1Saved, type V1SaveOptions, type V1Transfer } from './server.js'

/** Where the bytes are written, once the application has chosen it. */
interface Target {
  readonly sink: OpenSink | InOrder
  readonly onProgress: ((progress: V1Progress) => void) | undefined
}

/** A v1 transfer that is arriving, on any number of connections. */
export class Arrival implements V1Transfer {
  static #begun = 0
  /** Numbers the transfers in the order in which they began. */
  readonly number: number = (Arrival.#begun += 1)
  readonly from: string
  readonly lengthBytes: number
  readonly #over = Promise.withResolvers<Error | undefined>()
  /** Resolves when the transfer has ended: to the error if it failed, otherwise to undefined. */
  readonly over: Promise<Error | undefined> = this.#over.promise
  readonly #limits: V1Limits
  readonly #clock: Clock
  readonly #cover: ReceivedRanges
  readonly #target = Promise.withResolvers<Target>()
  readonly #whole = Promise.withResolvers<void>()
  #timer: Disposable
  #inOrder: InOrder | undefined
  #state: 'announced' | 'taken' | 'over' = 'announced'
  #broken: Error | undefined
  #doneBytes = 0
  #writing = 0

  constructor(from: string, { totalBytes }: ChunkHeader, environment: { readonly limits: V1Limits; readonly clock: Clock }) {
    this.from = from
    this.lengthBytes = totalBytes
    this.#limits = environment.limits
    this.#clock = environment.clock
    this.#cover = new ReceivedRanges(totalBytes)
    this.#whole.promise.catch(this.#target.reject)
    // The connections handle a rejection, but there may be none.
    this.#target.promise.catch(() => undefined)
    this.#timer = this.#watch(0)
  }

  get isTaken(): boolean {
    return this.#state === 'taken'
  }

  /** Whether all of its chunks have begun to arrive. Further chunks then belong to the next transfer. */
  get isCovered(): boolean {
    return this.#cover.isWhole
  }

  get isOver(): boolean {
    return this.#state === 'over'
  }

  /** Whether the chunk can belong to this transfer. If not, it belongs to the next one. */
  lacks(header: ChunkHeader): boolean {
    return this.#cover.lacks(header)
  }

  /**
   * Writes a part of a chunk. Resolves when the sink has taken it, and the connection may read more. Any error ends the transfer.
   * @throws `ERR_AMST_PROTOCOL`, `ERR_AMST_SINK`, or what the application's `onProgress` throws.
   */
  async take(part: ChunkPart): Promise<void> {
    if (this.#broken) throw this.#broken
    if (this.#isWhole) throw amstError('ERR_AMST_PROTOCOL', 'a v1 sender sent more than its transfer')
    try {
      if ('header' in part) this.#cover.add(part.header)
      else await this.#write(part.offset, part.bytes)
    } catch (error) {
      this.#finish(asError(error))
      throw error
    }
  }

  async saveTo(sink: Sink, options: V1SaveOptions = {}): Promise<V1Saved> {
    checkOptions(options)
    checkSink(sink, options.mode)
    const { mode = 0o600, onProgress, signal } = options
    this.#claim()
    using _abort = onAbort(signal, () => this.reject(signal?.reason))
    let open: OpenSink | undefined
    try {
      if (this.#broken) throw this.#broken
      const opened = await stored(() => openSink(sink, mode))
      open = opened
      this.#inOrder = opened.takesBlocks ? undefined : new InOrder(opened, this.#limits.reorderBytes)
      this.#target.resolve({ sink: this.#inOrder ?? opened, onProgress })
      await this.#whole.promise
      await stored(() => opened.commit())
      this.#finish(undefined)
      if (this.#broken) throw this.#broken
      return { ...V1_TERMS, from: this.from, lengthBytes: this.lengthBytes }
    } catch (error) {
      this.#finish(asError(error))
      // The caller gets the first error, not one from cleaning up.
      await open?.abandon(error).catch(() => undefined)
      throw signal?.aborted ? signal.reason : error
    }
  }

  async bytes(options: V1ReceiveOptions = {}): Promise<Uint8Array> {
    let whole: Uint8Array | undefined
    const room = (): Uint8Array => {
      // Not filled with zeros, so that memory is used only as bytes arrive. In the end every byte has been written.
      whole ??= Buffer.allocUnsafeSlow(this.lengthBytes)
      return whole
    }
    await this.saveTo({ write: (offset: number, bytes: Uint8Array) => room().set(bytes, offset) }, options)
    return room()
  }

  reject(reason: unknown = amstError('ERR_AMST_REJECTED', 'the application rejected the v1 transfer')): void {
    this.#finish(asError(reason))
  }

  /** Handles the loss of a connection. It ends the transfer unless all bytes are here. @returns whether the transfer has failed. */
  lose(reason: Error): boolean {
    if (!this.#isWhole) this.#finish(reason)
    return this.#broken !== undefined
  }

  get #isWhole(): boolean {
    return this.#doneBytes === this.lengthBytes
  }

  async #write(offset: number, bytes: Uint8Array): Promise<void> {
    const { sink, onProgress } = await this.#target.promise
    if (this.#broken) throw this.#broken
    this.#writing += 1
    try {
      await stored(() => sink.write(offset, bytes))
    } finally {
      this.#writing -= 1
    }
    this.#doneBytes += bytes.byteLength
    onProgress?.({ doneBytes: this.#doneBytes, lengthBytes: this.lengthBytes })
    if (!this.#isWhole) return
    this.#cover.verify()
    this.#whole.resolve()
  }

  #claim(): void {
    if (this.#broken) throw this.#broken
    if (this.#state !== 'announced') throw new TypeError('a v1 transfer can be taken only once')
    this.#state = 'taken'
  }

  #finish(broken: Error | undefined): void {
    if (this.#state === 'over') return
    this.#state = 'over'
    this.#broken = broken
    this.#timer[Symbol.dispose]()
    if (broken) this.#whole.reject(broken)
    this.#over.resolve(broken)
  }

  /** Ends the transfer if too few bytes arrive, unless the sender is waiting for this end. */
  #watch(before: number): Disposable {
    const { idleTimeoutMs, progressBytes } = this.#limits
    return this.#clock.after(idleTimeoutMs, () => {
      const isStoring = this.#writing > (this.#inOrder?.waiting ?? 0) || this.#isWhole
      if (this.isTaken && !isStoring && this.#doneBytes - before < progressBytes) {
        const what = `${this.#doneBytes} of ${this.lengthBytes} bytes came, and of these ${this.#doneBytes - before} in the last ${idleTimeoutMs} ms`
        return this.#finish(amstError('ERR_AMST_TIMEOUT', `a v1 transfer from ${this.from} is given up: ${what}`, { retryable: true }))
      }
      this.#timer = this.#watch(this.#doneBytes)
    })
  }
}

/** Runs a step of the sink, and gives its error the code `ERR_AMST_SINK`. */
async function stored<T>(step: () => Promise<T> | T): Promise<T> {
  try {
    return await step()
  } catch (cause) {
    throw amstError('ERR_AMST_SINK', `the v1 transfer could not be stored (${codeOf(cause)})`, { cause })
  }
}
