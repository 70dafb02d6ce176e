import type { Clock } from '@dwcp/interface'
import { PathChangeDetector } from './path-change-detector.js'
import { PathRate } from './path-rate.js'
import type { Stream } from './stream.js'

export interface PathPacerEnvironment {
  readonly clock: Clock
  readonly streams: () => readonly Stream[]
  readonly isSending: () => boolean
  /** Called when the path of this stream has become longer, so that its streams should be replaced. */
  readonly moved: (stream: Stream) => void
  /** Called with each span of time after which the streams of a wide-area path had nothing left to send, although an object is open. */
  readonly starved: (spanMs: number) => void
}

/**
 * BBR is restarted on each stream once in this time, so that it never gets to its own search for the round-trip time (after 10 s). A stream
 * is not restarted within RENEW_LEAST_MS of the last time.
 */
const RENEW_ALL_MS = 7000
const RENEW_LEAST_MS = 3000
/** New streams have joined within this time, or will not come. */
const MOVE_MS = 2000
/** How often a near path is measured, only to notice when it becomes longer. */
const NEAR_TICK_MS = 50
/** A path on which no byte has waited for this long is measured as seldom, since an object that only trickles builds no queue. */
const TRICKLE_MS = 200

/** Paces the streams of one path while objects are being sent, and notices when the path becomes longer. */
class PathPacer {
  readonly #environment: PathPacerEnvironment
  readonly #change = new PathChangeDetector()
  #rate = new PathRate()
  #timer: Disposable | undefined
  #renewedMs = 0
  #steppedMs = 0
  #busyMs = 0
  #movedMs = Number.NEGATIVE_INFINITY
  /** The highest serial number of a stream that was opened before the last change of the path. */
  #former = 0

  constructor(environment: PathPacerEnvironment) {
    this.#environment = environment
  }

  /** Starts anew, because the streams have another mode or another path now. */
  reset(): void {
    this.#rate = new PathRate()
    // The old shares no longer apply.
    for (const stream of this.#environment.streams()) stream.congestion.pace(Number.POSITIVE_INFINITY)
  }

  begin(): void {
    this.#busyMs = this.#environment.clock.monotonicMs()
    if (this.#timer === undefined) this.#step()
  }

  stop(): void {
    this.#timer?.[Symbol.dispose]()
    this.#timer = undefined
  }

  #step(): void {
    const { clock, isSending, moved, starved, streams } = this.#environment
    const timeMs = clock.monotonicMs()
    const all = streams()
    const wide = all.filter((stream) => stream.congestion.isWideArea)
    const samples = all.flatMap((stream) => stream.pathSample() ?? [])
    const rttMs = Math.min(...samples.map((one) => one.rttMs))
    const minRttMs = Math.min(...samples.map((one) => one.minRttMs))
    if (samples.some(({ notSentBytes }) => notSentBytes > 0)) this.#busyMs = timeMs
    else if (wide.length > 0 && this.#timer) starved(timeMs - this.#steppedMs)
    this.#steppedMs = timeMs
    const [first] = all
    if (first && samples.length > 0 && this.#change.observe({ timeMs, rttMs, minRttMs })) {
      this.reset()
      this.#movedMs = timeMs
      this.#former = Math.max(...samples.map(({ serial }) => serial))
      moved(first)
    }
    // Streams from before the change report outdated round-trip times. They are ignored until they are replaced.
    const isOfUse = (stream: Stream): boolean => stream.serial > this.#former || timeMs > this.#movedMs + MOVE_MS
    const serials = new Set(wide.filter(isOfUse).map(({ serial }) => serial))
    const wasFree = this.#rate.isFree
    const parts = this.#rate.observe(
      timeMs,
      samples.filter(({ serial }) => serials.has(serial)),
    )
    for (const stream of wide) {
      const part = parts?.get(stream.serial)
      if (part !== undefined) stream.congestion.pace(part)
      // The path has more room than the streams were allowed. After a restart BBR doubles its rate every round trip until it finds the
      // limit.
      if (this.#rate.isFree && !wasFree) stream.congestion.renew()
    }
    this.#renew(wide, timeMs)
    const isPaced = wide.length > 0 && timeMs < this.#busyMs + TRICKLE_MS
    this.#timer = first && isSending() ? clock.after(isPaced ? this.#rate.tickMs : NEAR_TICK_MS, () => this.#step()) : undefined
  }

  /**
   * Restarts BBR on one stream at a time, and only while the path has no queue: the known round-trip time is then right, and no search is
   * needed.
   */
  #renew(streams: readonly Stream[], timeMs: number): void {
    const [oldest] = streams.toSorted((a, b) => a.congestion.renewedMs - b.congestion.renewedMs)
    if (!oldest || timeMs < oldest.congestion.renewedMs + RENEW_LEAST_MS || timeMs < this.#renewedMs + RENEW_ALL_MS / streams.length) return
    if (!this.#rate.isClear) return
    oldest.congestion.renew()
    this.#renewedMs = timeMs
  }
}

/** Paces the streams that carry objects, separately for each path. */
export class SessionPacer {
  readonly #environment: PathPacerEnvironment
  readonly #paths = new Map<string, PathPacer>()

  constructor(environment: PathPacerEnvironment) {
    this.#environment = environment
  }

  /** Starts pacing, or takes in a new stream. */
  begin(): void {
    const { streams } = this.#environment
    const paths = new Set(streams().map((stream) => stream.path))
    for (const path of this.#paths.keys()) if (!paths.has(path)) this.#drop(path)
    for (const path of paths) {
      const pacer =
        this.#paths.get(path) ?? new PathPacer({ ...this.#environment, streams: () => streams().filter((stream) => stream.path === path) })
      this.#paths.set(path, pacer)
      pacer.begin()
    }
  }

  /** Starts anew, because the streams have another mode now. */
  reset(): void {
    for (const pacer of this.#paths.values()) pacer.reset()
  }

  stop(): void {
    for (const path of this.#paths.keys()) this.#drop(path)
  }

  #drop(path: string): void {
    this.#paths.get(path)?.stop()
    this.#paths.delete(path)
  }
}
