import type { Clock } from '@dwcp/interface'

/** A stopwatch of `@dwcp/base`, which published declarations cannot name. */
export interface Silence {
  readonly elapsedMs: number
  reset(): void
  hasReached(limitMs: number): boolean
}

export interface StreamProgress {
  readonly receivedBytes: number
  readonly deliveredSegments: number
  /** Whether this end has more to send than the stream takes. */
  readonly isSending: boolean
}

/** Measures how long the peer has been silent on a stream, and the round trip of pings. */
export class Liveness {
  /** How long the peer has been silent, without the time in which the stream rested. */
  readonly silence: Silence
  readonly #clock: Clock
  #lastAliveMs: number
  #last: Pick<StreamProgress, 'receivedBytes' | 'deliveredSegments'> = { receivedBytes: 0, deliveredSegments: 0 }
  #awaitsPeer = false
  #pings = 0
  /** When the last ping was sent, until it is answered. */
  #pingSentMs: number | undefined
  /** The last round trip that a ping has measured. */
  rttMs: number | undefined
  minRttMs: number | undefined
  /** Whether the peer's kernel has acknowledged anything between the last two pings. It does so even while the peer's process is paused. */
  isDelivering = false
  /** How many pings in a row neither the peer nor its kernel has answered. */
  missedPings = 0

  constructor(clock: Clock, silence: Silence) {
    this.silence = silence
    this.#clock = clock
    this.#lastAliveMs = clock.monotonicMs()
  }

  heard(): void {
    this.#lastAliveMs = this.#clock.monotonicMs()
    this.silence.reset()
    this.#awaitsPeer = false
  }

  sent(): void {
    this.#awaitsPeer = true
  }

  /** Excuses the peer's silence, unless it has lasted `mostMs` or something was sent during it. @returns whether it is excused. */
  rest(mostMs: number): boolean {
    if (this.#awaitsPeer || this.#clock.monotonicMs() - this.#lastAliveMs >= mostMs) return false
    this.silence.reset()
    return true
  }

  /**
   * Begins a ping, and returns its number. On a slow path one chunk may take longer than the idle timeout, so parts of a chunk count as
   * signs of life too, in both directions.
   */
  ping({ deliveredSegments, isSending, receivedBytes }: StreamProgress): number {
    const last = this.#last
    if (receivedBytes > last.receivedBytes || (isSending && deliveredSegments > last.deliveredSegments)) this.heard()
    this.isDelivering = deliveredSegments > last.deliveredSegments
    this.missedPings = this.isDelivering || receivedBytes > last.receivedBytes ? 0 : this.missedPings + 1
    this.#last = { receivedBytes, deliveredSegments }
    this.#pings = (this.#pings + 1) >>> 0
    this.#pingSentMs = this.#clock.monotonicMs()
    return this.#pings
  }

  /** Takes the peer's answer to a ping. Only the answer to the last one counts. */
  pong(id: number): void {
    if (id !== this.#pings || this.#pingSentMs === undefined) return
    this.rttMs = this.#clock.monotonicMs() - this.#pingSentMs
    this.minRttMs = Math.min(this.minRttMs ?? this.rttMs, this.rttMs)
    this.#pingSentMs = undefined
  }
}
