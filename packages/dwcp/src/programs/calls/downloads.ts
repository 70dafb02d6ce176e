// The connections of a program's `fetch` whose bodies are still arriving. docs/internals/wire/streams.md has the messages.
import { randomUUID } from 'node:crypto'
import timers from 'node:timers/promises'
import { asError, messageOf, Notifier, onAbort, readStreamLimited, TIMER_MS_MAX } from '@dwcp/base'
import {
  type Clock,
  DOWNLOAD_FUNCTION,
  DwcpError,
  MAX_MESSAGE_BYTES,
  MAX_PIECE_BYTES,
  MAX_STREAM_BYTES,
  STREAM_TIMEOUT_MS,
} from '@dwcp/interface/internal'
import { type Effect, encodeHttpResponse, encodePiece, encodeResult, type HttpResponse } from '@dwcp/program/internal/wire'
import type { EffectContext, EffectOptions } from './program-types.js'

// It is taken now, since a user's test may mock the module's timers later.
const { setImmediate: nextTurn } = timers

/** A class fetches 1 MiB and a piece ahead, and may hand all of that to a reader who still has one piece. It asks for no more meanwhile. */
const MAX_HELD_PIECES = MAX_MESSAGE_BYTES / MAX_PIECE_BYTES + 2

interface DownloadParts {
  readonly options: Pick<EffectOptions, 'maxStreamBytes' | 'streamTimeoutMs'> & { readonly effectTimeoutMs: number }
  readonly clock: Pick<Clock, 'after'>
  /** Aborts when the program has left. */
  readonly signal: AbortSignal
}

type StartContext = Omit<EffectContext, 'workload'>

/** The effect of a `fetch`. */
export type FetchEffect = Extract<Effect, { readonly kind: 'fetch' }>

/** A response whose body has not been read. */
export interface Fetched extends Omit<HttpResponse, 'body'> {
  readonly url: string
  readonly body: ReadableStream<Uint8Array> | null
}

/** The connection of a `fetch`. */
export interface Connection {
  /** Resolves when it is no longer needed. */
  readonly disconnected: PromiseWithResolvers<void>
  /** Whether the class has asked for the body on behalf of a reader, now or since this was last called. */
  takeIsWanted(): boolean
}

/** The downloads of one program on this node. Nothing of them has to survive: a class that finds its download gone repeats it or fails. */
export class Downloads {
  readonly #parts: DownloadParts
  /** By the class's name for their request. A request that a revert has repeated has more than one. */
  readonly #open = new Map<unknown, Set<Download>>()
  readonly #ofEffects = new WeakMap<Effect, Download>()

  constructor(parts: DownloadParts) {
    this.#parts = parts
  }

  /**
   * Carries out an effect that reads or cancels a download, and gives undefined for any other. Call it as soon as an effect is known, so
   * that a cancellation finds a `fetch` that still waits for its turn.
   */
  serve(effect: Effect): Promise<Uint8Array> | undefined {
    if (effect.kind === 'fetch') this.#downloadOf(effect)
    if (effect.kind !== 'function') return undefined
    const [name, token, position, gathers, isUnread] = effect.args
    const named = [...(this.#open.get(String(name)) ?? [])]
    if (effect.name === DOWNLOAD_FUNCTION.cancel) return Promise.all(named.map((one) => one.cancel())).then(() => encodeResult(undefined))
    if (effect.name !== DOWNLOAD_FUNCTION.read) return undefined
    // The class has taken one of the responses, perhaps that of a former node.
    for (const other of named) if (other.token !== token && other.hasHead) other.close()
    return named.find((one) => one.token === token)?.read(position, gathers === true, isUnread === true) ?? Promise.reject(gone())
  }

  /** Gives the result of the effect `fetch`. The signal of `context` counts until then, and `send` gets one that counts for the body too. */
  start(effect: FetchEffect, context: StartContext, send: (signal: AbortSignal) => Promise<Fetched>): Promise<Uint8Array> {
    return this.#downloadOf(effect).start(context, send)
  }

  /** The connection of an effect, if it is a `fetch`. */
  connectionOf(effect: Effect): Connection | undefined {
    return this.#ofEffects.get(effect)
  }

  #downloadOf(effect: FetchEffect): Download {
    const known = this.#ofEffects.get(effect)
    if (known !== undefined) return known
    const { stream } = effect
    const named = this.#open.get(stream) ?? new Set()
    const download = new Download(this.#parts, stream !== undefined, (closed) => {
      if (named.delete(closed) && named.size === 0) this.#open.delete(stream)
    })
    this.#open.set(stream, named.add(download))
    this.#ofEffects.set(effect, download)
    return download
  }
}

/** One request, from before it is sent until the class has its last piece. */
class Download implements Connection {
  /** Tells this response from those of the request's repetitions, whose pieces must never be mixed. */
  readonly token: string = randomUUID()
  readonly disconnected: PromiseWithResolvers<void> = Promise.withResolvers<void>()
  hasHead = false
  readonly #parts: DownloadParts
  readonly #takesPieces: boolean
  readonly #onClose: (download: Download) => void
  readonly #abort = new AbortController()
  readonly #leaving: Disposable | undefined
  readonly #changed = new Notifier()
  readonly #answered = Promise.withResolvers<void>()
  #chunks: Uint8Array[] = []
  #queuedBytes = 0
  #position = 0
  #host = ''
  #isReading = false
  #isUnread = false
  #wasWanted = true
  #isClosed = false
  #end: 'done' | { readonly error: unknown } | undefined
  /** Limits the time of a read, or the time until the next one. */
  #pause: Disposable | undefined
  #deadline: Disposable | undefined

  constructor(parts: DownloadParts, takesPieces: boolean, onClose: (download: Download) => void) {
    this.#parts = parts
    this.#takesPieces = takesPieces
    this.#onClose = onClose
    this.#leaving = onAbort(parts.signal, () => this.close())
  }

  async start(context: StartContext, send: (signal: AbortSignal) => Promise<Fetched>): Promise<Uint8Array> {
    const { idempotencyKey, signal } = context
    using _link = onAbort(signal, () => this.#abort.abort(signal.reason))
    try {
      const { body, ...head } = await send(this.#abort.signal)
      this.#abort.signal.throwIfAborted()
      this.#host = new URL(head.url).host
      if (body === null || !this.#takesPieces) {
        const whole = body && (await readStreamLimited(body, `the response of ${this.#host}`, { maxBytes: MAX_MESSAGE_BYTES }))
        this.#end = 'done'
        this.close()
        return encodeHttpResponse({ ...head, body: whole ?? new Uint8Array(0) })
      }
      void this.#receive(body)
      // Most bodies come with their head, and then one result is enough.
      await nextTurn()
      if (this.#isClosed) throw gone()
      const { piece, isLast } = this.#take()
      this.hasHead = true
      return encodeHttpResponse({ ...head, body: piece }, isLast ? undefined : [this.token, idempotencyKey])
    } catch (error) {
      this.close()
      throw error
    } finally {
      this.#answered.resolve()
    }
  }

  /**
   * @param gathers - Whether to wait until a piece is full, and not only for its first byte.
   * @param isUnread - Whether the class only fetches ahead, and its code has not begun to read.
   */
  async read(position: unknown, gathers: boolean, isUnread: boolean): Promise<Uint8Array> {
    if (position !== this.#position || this.#isReading) {
      this.close()
      throw gone()
    }
    this.#isReading = true
    this.#isUnread = isUnread
    const { effectTimeoutMs } = this.#parts.options
    const what = gathers ? 'has not ended within' : 'has sent nothing for'
    this.#afterPause(1, () => this.#fail(timeout(`the response of ${this.#host} ${what} ${effectTimeoutMs} ms (effectTimeoutMs)`)))
    while (this.#end === undefined && this.#queuedBytes < (gathers ? MAX_PIECE_BYTES : 1)) await this.#changed.wait()
    this.#isReading = false
    this.#wasWanted ||= !isUnread
    if (this.#isClosed) throw gone()
    const end = this.#end
    if (typeof end === 'object' && this.#queuedBytes === 0) {
      this.close()
      throw end.error
    }
    const { piece, isLast } = this.#take()
    return encodePiece(piece, isLast)
  }

  takeIsWanted(): boolean {
    const isWanted = this.#wasWanted || (this.#isReading && !this.#isUnread)
    this.#wasWanted = false
    return isWanted
  }

  /** It ends after the effect `fetch` has, so that a next node which repeats the request is also told to cancel it. */
  async cancel(): Promise<void> {
    this.close()
    await this.#answered.promise
    await nextTurn()
  }

  close(): void {
    this.#isClosed = true
    if (this.#end === undefined) this.#fail(gone())
    else this.#finish(this.#end)
    this.#chunks = []
    this.#queuedBytes = 0
    this.#pause?.[Symbol.dispose]()
    this.#leaving?.[Symbol.dispose]()
    this.#onClose(this)
  }

  /** It reads one piece ahead. Then the connection fills up, and the server has to wait. */
  async #receive(body: ReadableStream<Uint8Array>): Promise<void> {
    const { maxStreamBytes = MAX_STREAM_BYTES, streamTimeoutMs = STREAM_TIMEOUT_MS } = this.#parts.options
    const what = `the response of ${this.#host}`
    const late = (): void => this.#fail(timeout(`${what} has not ended within ${streamTimeoutMs} ms (streamTimeoutMs)`))
    this.#deadline = this.#parts.clock.after(streamTimeoutMs, late)
    const reader = body.getReader()
    // The signal alone is not enough: a `Request` follows it only until the request is collected as garbage.
    using _cancel = onAbort(this.#abort.signal, () => void reader.cancel().catch(() => undefined))
    try {
      for (let chunk = (await reader.read()).value; chunk !== undefined; chunk = (await reader.read()).value) {
        if (this.#position + this.#queuedBytes + chunk.length > maxStreamBytes)
          this.#fail(new RangeError(`${what} is larger than the limit of ${maxStreamBytes} bytes (maxStreamBytes)`))
        if (this.#end !== undefined) return
        this.#chunks.push(chunk)
        this.#queuedBytes += chunk.length
        this.#changed.notify()
        while (this.#end === undefined && this.#queuedBytes > MAX_PIECE_BYTES) await this.#changed.wait()
        if (this.#end !== undefined) return
      }
      this.#abort.signal.throwIfAborted()
      this.#finish('done')
    } catch (error) {
      this.#fail(new TypeError(`${what} has broken off: ${messageOf(asError(error).cause ?? error)}`))
    }
  }

  #take(): { readonly piece: Uint8Array; readonly isLast: boolean } {
    const all = Buffer.concat(this.#chunks)
    const piece = all.subarray(0, MAX_PIECE_BYTES)
    this.#chunks = [all.subarray(piece.length)]
    this.#queuedBytes -= piece.length
    this.#position += piece.length
    this.#changed.notify()
    const isLast = this.#end === 'done' && this.#queuedBytes === 0
    // A class that was upgraded or has trapped never asks again. Any other gets the time for each piece that it may still hold.
    const heldPieces = Math.min(MAX_HELD_PIECES, Math.ceil(this.#position / MAX_PIECE_BYTES) || 1)
    if (isLast) this.close()
    else this.#afterPause(heldPieces, () => this.close())
    return { piece, isLast }
  }

  #afterPause(pieces: number, run: () => void): void {
    this.#pause?.[Symbol.dispose]()
    this.#pause = this.#parts.clock.after(Math.min(TIMER_MS_MAX, pieces * this.#parts.options.effectTimeoutMs), run)
  }

  #fail(error: Error): void {
    const isOpen = this.#end === undefined
    this.#finish({ error })
    if (isOpen) this.#abort.abort(error)
  }

  #finish(end: 'done' | { readonly error: unknown }): void {
    this.#end ??= end
    this.#deadline?.[Symbol.dispose]()
    this.disconnected.resolve()
    this.#changed.notify()
  }
}

const gone = (): DwcpError => new DwcpError('ERR_PROGRAM_INTERRUPTED', 'this node has no connection for that response')
const timeout = (message: string): Error => Object.assign(new Error(message), { name: 'TimeoutError' })
