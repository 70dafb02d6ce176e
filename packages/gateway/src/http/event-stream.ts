import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { LinkedAbort } from '@dwcp/base'
import type { ServerParts } from './server.js'

/** A comment this often keeps proxies from closing a quiet stream. */
const BEAT_MS = 10_000
/** A reader that takes nothing for this many beats is dropped. */
const MAX_STALLED_BEATS = 3

/** Server-sent events. The head goes out with the first of them, so that an early refusal still has its own status. */
export class EventStream implements Disposable {
  readonly #response: ServerResponse
  readonly #ended: LinkedAbort
  #timer: Disposable | undefined
  #stalledBeats = 0
  #drained: Promise<unknown> | undefined

  /** @param check - Is asked at each beat, and ends the stream by rejecting. */
  constructor(response: ServerResponse, { clock, closing }: Pick<ServerParts, 'clock' | 'closing'>, check?: () => Promise<unknown>) {
    this.#response = response
    this.#ended = new LinkedAbort(closing)
    if (response.destroyed) this.#ended.abort()
    response.once('close', () => this.#ended.abort())
    const beat = (): void => {
      check?.().catch((error: unknown) => this.#ended.abort(error))
      if (!this.isFull) void this.write(':\n\n')
      else if (++this.#stalledBeats >= MAX_STALLED_BEATS) response.destroy()
      this.#timer = clock.after(BEAT_MS, beat)
    }
    this.#timer = clock.after(BEAT_MS, beat)
  }

  /** Aborts when the reader leaves or the server closes. */
  get signal(): AbortSignal {
    return this.#ended.signal
  }

  get isFull(): boolean {
    return this.#response.writableNeedDrain
  }

  /** Writes whole events, and resolves when there is room for more or the stream has ended. */
  async write(events: string | Uint8Array): Promise<void> {
    const response = this.#response
    if (response.writableEnded) return
    if (!response.headersSent)
      response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store', 'x-accel-buffering': 'no' })
    if (response.write(events)) return
    this.#drained ??= once(response, 'drain', { signal: this.signal }).catch(() => undefined)
    await this.#drained
    this.#drained = undefined
    this.#stalledBeats = 0
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]()
    this.#ended[Symbol.dispose]()
  }
}
