import type { Duplex } from 'node:stream'
import { type Clock, isObjectName } from '@dwcp/interface/internal'
import type { SocketOrder } from '@dwcp/program/wire'
import type { WebSocket } from 'ws'
import { PROTOCOL } from './protocol.js'

/** What the sockets of one server share. */
export interface SocketLimits {
  readonly clock: Clock
  readonly messagesPerSecond: number
  readonly maxBufferedBytes: number
}

/** A socket is not read while this much of it waits for the program. */
const MAX_QUEUED_BYTES = 256 << 10
const MAX_LISTED_CALLS = 1024

/** Encodes a whole frame, so that an event is encoded once for all of its readers (RFC 6455, 5.2). */
export function frameOf(data: string | Uint8Array): Buffer {
  const length = Buffer.byteLength(data)
  const headBytes = length < 126 ? 2 : length < 65_536 ? 4 : 10
  const frame = Buffer.allocUnsafe(headBytes + length)
  frame[0] = typeof data === 'string' ? 0x81 : 0x82
  frame[1] = headBytes === 2 ? length : headBytes === 4 ? 126 : 127
  if (headBytes === 4) frame.writeUInt16BE(length, 2)
  if (headBytes === 10) frame.writeBigUInt64BE(BigInt(length), 2)
  if (typeof data === 'string') frame.write(data, headBytes)
  else frame.set(data, headBytes)
  return frame
}

/** One WebSocket with its limits. */
export class Socket {
  readonly webSocket: WebSocket
  readonly isPlain: boolean
  /** The feeds whose events it gets, by the numbers of its link. */
  readonly watches: number[] = []
  hasBeenHeard = true
  readonly #stream: Duplex
  readonly #limits: SocketLimits
  #frames: Buffer[] | undefined
  #queuedBytes = 0
  /** When the messages so far would have been sent at the allowed rate. */
  #paidUntilMs = 0
  #pause: Disposable | undefined

  constructor(webSocket: WebSocket, stream: Duplex, limits: SocketLimits) {
    this.webSocket = webSocket
    this.isPlain = webSocket.protocol !== PROTOCOL
    this.#stream = stream
    this.#limits = limits
  }

  /** Adds a frame to the next {@link flush}, and says whether it is the first. */
  add(frame: Buffer): boolean {
    if (this.#frames?.push(frame) !== undefined) return false
    this.#frames = [frame]
    return true
  }

  /** Writes past `ws`, which queues nothing as long as no message is compressed. A reader that is too slow loses its connection. */
  flush(): void {
    const frames = this.#frames
    this.#frames = undefined
    if (frames === undefined || this.webSocket.readyState !== this.webSocket.OPEN) return
    if (this.#stream.writableLength > this.#limits.maxBufferedBytes) return this.webSocket.terminate()
    this.#stream.write(frames.length === 1 ? frames[0] : Buffer.concat(frames))
  }

  close(code: number, reason: string): void {
    this.flush()
    // A frame has room for 123 bytes of a reason.
    const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(123))
    this.webSocket.close(code, reason.slice(0, read))
    this.webSocket.resume()
  }

  /** Counts a message against the rate, which allows the burst of one second. */
  countMessage(): void {
    const { clock, messagesPerSecond } = this.#limits
    const nowMs = clock.monotonicMs()
    this.hasBeenHeard = true
    this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs - 1000) + 1000 / messagesPerSecond
    if (this.#paidUntilMs > nowMs && this.#pause === undefined) this.#waitForRate()
  }

  countQueued(changeBytes: number): void {
    this.#queuedBytes += changeBytes
    this.#regulate()
  }

  stopTimer(): void {
    this.#pause?.[Symbol.dispose]()
  }

  #waitForRate(): void {
    const { clock } = this.#limits
    const leftMs = this.#paidUntilMs - clock.monotonicMs()
    this.#pause = leftMs > 0 ? clock.after(Math.ceil(leftMs), () => this.#waitForRate()) : undefined
    this.#regulate()
  }

  #regulate(): void {
    const mustWait = this.#pause !== undefined || this.#queuedBytes > MAX_QUEUED_BYTES
    if (mustWait === this.webSocket.isPaused) return
    this.hasBeenHeard = true
    if (mustWait) this.webSocket.pause()
    else this.webSocket.resume()
  }
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0
const areCounts = (value: unknown): value is number[] => Array.isArray(value) && value.length <= MAX_LISTED_CALLS && value.every(isCount)

/** Reads a message of our client. It gives nothing for any other. */
export function orderOf(slot: number, text: string): SocketOrder | readonly ['unwatch', number] | undefined {
  let list: unknown
  try {
    list = JSON.parse(text)
  } catch {
    return undefined
  }
  const [kind, first, second, third, fourth]: unknown[] = Array.isArray(list) ? list : []
  if (kind === 'keep') return areCounts(first) ? [kind, slot, first] : undefined
  if (!isCount(first)) return undefined
  if (kind === 'unwatch') return [kind, first]
  if (!isObjectName(second)) return undefined
  if (kind === 'call' && typeof third === 'string' && areCounts(fourth)) return [kind, slot, first, second, third, fourth]
  return kind === 'follow' && (isCount(third) || third === 'oldest' || third === 'next') ? [kind, slot, first, second, third] : undefined
}
