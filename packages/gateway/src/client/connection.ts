/* oxlint-disable unicorn/prefer-add-event-listener -- A socket has one listener of each kind, which must go when it is given up. */
import { readValue, writeValue } from '@dwcp/program/internal/wire'
import { BEAT_MS, ENDED, PROTOCOL, RESUME, RESUMING, SAYS_GOODBYE } from '../sockets/protocol.js'

/** Where a connection stands. `closed` is final. */
export type SocketState = 'connecting' | 'open' | 'reconnecting' | 'closed'

/** The options of `connect`. */
export interface ConnectOptions {
  /** Hears of each change. `isNewSession` says that the class has been asked to let the client join, and has not resumed a session. */
  readonly onState?: (state: SocketState, details: { readonly isNewSession: boolean; readonly error?: Error | undefined }) => void
  /** Ends the connection, as `disconnect` does. */
  readonly signal?: AbortSignal
  /** How long the first connection may take, in ms. Later ones are tried without a limit. @defaultValue 30000 */
  readonly timeoutMs?: number
  /** The class to use, such as that of `ws`. @defaultValue the global one */
  readonly WebSocket?: new (
    url: string,
    protocols: string[],
  ) => object
}

/** The options of a reader of a session's feed. */
export interface SocketFeedOptions {
  /** The position of the first event. `next` skips the events that the feed has already. @defaultValue 'oldest' */
  readonly from?: number | 'oldest' | 'next'
  /** Ends the reading, which then throws `signal.reason`. */
  readonly signal?: AbortSignal
}

/** An event with its position in its feed. */
export interface SocketEntry<Event = unknown> {
  readonly position: number
  readonly event: Event
}

interface Wire {
  onmessage: ((event: { readonly data: string }) => void) | null
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null
  onerror: (() => void) | null
  send(text: string): void
  close(code: number): void
}

interface Call {
  readonly method: string
  readonly args: string
  readonly resolve: (value: unknown) => void
  readonly reject: (error: unknown) => void
}

interface Reader {
  readonly feed: string
  readonly entries: SocketEntry[]
  readonly waiting: (() => void)[]
  next: number | 'oldest' | 'next'
  /** The gateway's number of the feed. It is 0 until the reader has caught up. */
  watch: number
  error?: unknown
}

const MAX_OPEN_CALLS = 256
const ATTEMPT_MS = 35_000
/** Room for the numbers that go along with a call. */
const CALL_BYTES = 64

/** Outside of a browser it has no events. */
const page: Partial<EventTarget> = Object(globalThis)

const errorOf = (code: string, message: string): Error => Object.assign(new Error(message), { code })
const thrownBy = (text: string): Error => Object.assign(new Error(), JSON.parse(text.slice(1)))

/** Keeps one session going over one socket after another. It numbers its calls and counts its events, so that both can be repeated. */
export class Connection {
  readonly opened: Promise<void>
  readonly #urls: readonly string[]
  readonly #options: ConnectOptions
  /** The calls that have been sent and have no result, by their numbers. */
  readonly #calls = new Map<number, Call>()
  readonly #unsent: Call[] = []
  readonly #readers = new Map<number, Reader>()
  readonly #abort = (): void => this.close(this.#options.signal?.reason)
  /** A page may come back from the browser's cache, and then joins again. */
  readonly #leave = (): void => this.#retry(1000)
  #received: number[] = []
  #state: SocketState = 'connecting'
  #wire: Wire | undefined
  #session: string | undefined
  #life: string | undefined
  #error: Error | undefined
  #maxBytes = 0
  #lastCall = 0
  #lastReader = 0
  #attempts = 0
  #failures = 0
  #isHeard = false
  #timer: ReturnType<typeof setTimeout> | undefined
  #settle: (error?: unknown) => void = () => {}

  constructor(urls: readonly (string | URL)[], options: ConnectOptions) {
    const { signal, timeoutMs = 30_000 } = options
    signal?.throwIfAborted()
    if (urls.length === 0) throw new TypeError('connect needs a URL')
    if (!options.WebSocket && !('WebSocket' in globalThis))
      throw new TypeError("there is no WebSocket here; pass that of 'ws' as an option")
    this.#urls = urls.map((url) => new URL(url, Reflect.get(globalThis, 'location')?.href).href.replace(/^http/, 'ws').replace(/#.*/, ''))
    this.#options = options
    this.#dial()
    this.opened = new Promise((resolve, reject) => {
      const giveUp = (): void =>
        this.close(this.#error ?? errorOf('ERR_GATEWAY_UNREACHABLE', `no socket could be opened at ${this.#urls.join(', ')}`))
      const timer = setTimeout(giveUp, Math.min(timeoutMs, 2 ** 31 - 1))
      this.#settle = (error) => {
        clearTimeout(timer)
        if (error === undefined) resolve()
        else reject(error)
      }
    })
    signal?.addEventListener('abort', this.#abort)
    page.addEventListener?.('pagehide', this.#leave)
    this.#tell('connecting')
  }

  call(method: string, values: readonly unknown[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#state === 'closed') throw this.#error
      const args = writeValue(values)
      const bytes = args.length * 6 < this.#maxBytes / 2 ? 0 : new TextEncoder().encode(JSON.stringify([method, args])).length + CALL_BYTES
      if (bytes > this.#maxBytes) throw errorOf('ERR_GATEWAY_TOO_LARGE', `the call takes ${bytes} bytes, and ${this.#maxBytes} are allowed`)
      this.#unsent.push({ method, args, resolve, reject })
      this.#sendCalls()
    })
  }

  follow<Value>(feed: string, { from = 'oldest', signal }: SocketFeedOptions, pick: (entry: SocketEntry) => Value): AsyncIterator<Value> {
    if (from !== 'oldest' && from !== 'next' && !(Number.isSafeInteger(from) && from >= 0))
      throw new RangeError(`from must be 'oldest', 'next' or a position from 0 on, not ${from}`)
    if (this.#state === 'closed') throw this.#error
    signal?.throwIfAborted()
    const id = ++this.#lastReader
    const reader: Reader = { feed, entries: [], waiting: [], next: from, watch: 0 }
    const stop = (): void => {
      signal?.removeEventListener('abort', stop)
      reader.entries.length = 0
      reader.error = signal?.reason
      this.#endReader(id, reader.error)
    }
    signal?.addEventListener('abort', stop)
    this.#readers.set(id, reader)
    this.#send('follow', id, feed, from)
    return {
      next: async () => {
        while (reader.entries.length === 0 && this.#readers.has(id)) await new Promise<void>((resolve) => reader.waiting.push(resolve))
        const entry = reader.entries.shift()
        if (entry !== undefined) return { done: false, value: pick(entry) }
        signal?.removeEventListener('abort', stop)
        if (reader.error !== undefined) throw reader.error
        return { done: true, value: undefined }
      },
      return: async () => {
        stop()
        return { done: true, value: undefined }
      },
    }
  }

  /** Without an error, loops over feeds end as they do at the end of a list. */
  close(error?: Error): void {
    if (this.#state === 'closed') return
    this.#hangUp(1000)
    this.#options.signal?.removeEventListener('abort', this.#abort)
    page.removeEventListener?.('pagehide', this.#leave)
    this.#error = error ?? errorOf('ERR_GATEWAY_SOCKET_CLOSED', 'the client has disconnected')
    this.#settle(this.#error)
    this.#tell('closed', false, error)
    for (const call of [...this.#calls.values(), ...this.#unsent.splice(0)]) call.reject(this.#error)
    for (const id of this.#readers.keys()) this.#endReader(id, error)
  }

  #dial(): void {
    const Socket = this.#options.WebSocket ?? Reflect.get(globalThis, 'WebSocket')
    const url = this.#urls[this.#attempts++ % this.#urls.length] ?? ''
    const wire: Wire = Object(new Socket(url, [PROTOCOL, SAYS_GOODBYE, ...(this.#session === undefined ? [] : [RESUME + this.#session])]))
    this.#wire = wire
    wire.onerror = () => {}
    wire.onmessage = ({ data }) => this.#take(JSON.parse(data))
    wire.onclose = ({ code, reason }) => {
      if (code === ENDED || code === 1008 || code === 1009)
        this.close(this.#error ?? errorOf('ERR_GATEWAY_SOCKET_CLOSED', reason || `closed with ${code}`))
      else this.#retry()
    }
    this.#watchSilence(this.#urls.length > 1 ? Math.min(ATTEMPT_MS, 5000 * (1 + this.#failures)) : ATTEMPT_MS)
  }

  #watchSilence(ms: number): void {
    clearTimeout(this.#timer)
    this.#isHeard = false
    this.#timer = setTimeout(() => (this.#isHeard ? this.#watchSilence(1.5 * BEAT_MS) : this.#retry()), ms)
  }

  #retry(code: number = RESUMING): void {
    this.#hangUp(code)
    // The waits differ, so that the clients of a dead gateway do not come back together.
    this.#timer = setTimeout(() => this.#dial(), Math.min(5000, 100 * 1.6 ** this.#failures++) * (0.5 + Math.random() / 2))
    if (this.#state === 'open') this.#tell('reconnecting')
  }

  #hangUp(code: number): void {
    clearTimeout(this.#timer)
    const wire = this.#wire
    this.#wire = undefined
    if (wire === undefined) return
    wire.onmessage = wire.onclose = null
    wire.close(code)
  }

  #take([kind, first, text, number, from, watch]: [string, never, string, number, number, number]): void {
    this.#isHeard = true
    if (kind === 'event') {
      for (const reader of this.#readers.values()) if (reader.watch === first && reader.next === number) give(reader, number, [text])
    } else if (kind === 'result') {
      const call = this.#calls.get(number)
      if (!this.#calls.delete(number)) return
      this.#received.push(number)
      if (text[0] === 'E') call?.reject(thrownBy(text))
      else call?.resolve(readValue(text))
      this.#sendCalls()
    } else if (kind === 'page') {
      const reader = this.#readers.get(number)
      if (reader === undefined) return this.#unwatch(watch)
      if (text[0] === 'E') return this.#endReader(number, thrownBy(text))
      give(reader, from, text === '' ? [] : text.split('\n'))
      reader.watch = watch
      if (watch === 0) this.#send('follow', number, reader.feed, reader.next)
    } else if (kind === 'hello') this.#begin(first, Number(text), String(number))
    else if (kind === 'refused') this.#error = Object.assign(new Error(), first)
  }

  #begin(session: string, maxBytes: number, life: string): void {
    // The feeds of a new workload count from 0 again, so a position would name another event.
    if ((this.#life ?? life) !== life)
      for (const [id, { next }] of this.#readers)
        if (typeof next === 'number') this.#endReader(id, errorOf('ERR_PROGRAM_FEED_GAP', 'the workload has been started anew'))
    this.#life = life
    const isNewSession = session !== this.#session
    this.#session = session
    this.#maxBytes = maxBytes
    this.#failures = 0
    this.#error = undefined
    this.#received = []
    this.#state = 'open'
    this.#watchSilence(1.5 * BEAT_MS)
    if (isNewSession) {
      const lost = errorOf('ERR_PROGRAM_INTERRUPTED', 'the session has ended before the result came; the call may have been carried out')
      for (const call of this.#calls.values()) call.reject(lost)
      this.#calls.clear()
      this.#lastCall = 0
    } else this.#send('keep', [...this.#calls.keys()])
    for (const [id, reader] of this.#readers) {
      reader.watch = 0
      this.#send('follow', id, reader.feed, reader.next)
    }
    for (const [number, { method, args }] of this.#calls) this.#send('call', number, method, args, [])
    this.#sendCalls()
    this.#settle()
    this.#tell('open', isNewSession)
  }

  #sendCalls(): void {
    while (this.#state === 'open' && this.#calls.size < MAX_OPEN_CALLS) {
      const call = this.#unsent.shift()
      if (call === undefined) return
      this.#calls.set(++this.#lastCall, call)
      // A large call has room for few numbers.
      const isSmall = call.args.length * 6 + 4096 < this.#maxBytes
      this.#send('call', this.#lastCall, call.method, call.args, this.#received.splice(0, isSmall ? MAX_OPEN_CALLS : 2))
    }
  }

  #endReader(id: number, error: unknown): void {
    const reader = this.#readers.get(id)
    if (reader === undefined) return
    this.#readers.delete(id)
    reader.error = error
    for (const wake of reader.waiting.splice(0)) wake()
    this.#unwatch(reader.watch)
  }

  /** A reader that has not caught up may be about to get this number. */
  #unwatch(watch: number): void {
    if (watch > 0 && ![...this.#readers.values()].some((other) => other.watch === watch || other.watch === 0)) this.#send('unwatch', watch)
  }

  #send(...message: unknown[]): void {
    if (this.#state === 'open') this.#wire?.send(JSON.stringify(message))
  }

  #tell(state: SocketState, isNewSession = false, error?: Error): void {
    this.#state = state
    // An error of the listener must not leave the connection half changed.
    queueMicrotask(() => this.#options.onState?.(state, { isNewSession, error }))
  }
}

function give(reader: Reader, from: number, texts: readonly string[]): void {
  let position = from
  for (const text of texts) reader.entries.push({ position: position++, event: readValue(text) })
  reader.next = position
  for (const wake of reader.waiting.splice(0)) wake()
}
